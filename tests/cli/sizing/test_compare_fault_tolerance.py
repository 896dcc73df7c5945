"""The proofs, the recommendation and the zones of `oneleader compare`."""

import json
import re
from itertools import combinations
from types import SimpleNamespace

import pytest
from jsonschema import Draft202012Validator

from oneleader import api
from oneleader.sizing.compare import timers as timer_search
from tests.compiler import needs_compiler
from tests.docs.schemas import build_exact_schema
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import BAD_INPUT, run_cli

pytestmark = [pytest.mark.slow, needs_compiler]
SCHEMA = Draft202012Validator(build_exact_schema("compare"))
QUICK = {"bounds": "term <= 1", "trials": 20, "samples": 300, "jobs": 1}


@pytest.fixture(scope="module")
def raft():
    zones = [(2, 2, 1), (1, 1, 1), (2, 1, 1)]
    parts = []
    arguments = {"zones": zones, "zone_round_trips": ["2 ms", "30 ms", "30 ms"], "on_tolerance": parts.append}
    result = api.compare(api.load("raft"), nodes=[3, 4, 5], **arguments, **QUICK)
    assert sorted(result.to_text().splitlines()) == sorted((parts[0] + result.conclude()).splitlines())
    return result


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_fault_tolerance_is_proved(raft):
    result = raft.to_json()
    SCHEMA.validate(result)
    assert (result["exit_status"], result["any_number"]) == (0, "quorum-can-elect")
    assert [size["crashes"]["survived"] for size in result["sizes"]] == [1, 1, 2]
    for size in result["sizes"]:
        assert size["proof"]["status"] == "proved"
        for scenario in size["crashes"]["scenarios"] + size["partitions"]["scenarios"]:
            has_majority = any(2 * len(side) > size["nodes"] for side in scenario["sides"])
            assert (scenario["answer"], scenario["proved"]) == (
                ("survives", True) if has_majority else ("does not", False)
            )


def test_summary_matches_golden(raft):
    assert_golden(ROOT / "tests" / "cli" / "golden" / "compare_raft.txt", raft.to_text())


@pytest.mark.parametrize("width", [70, 80, 100])
def test_summary_fits_the_terminal_without_losing_a_word(raft, width):
    text = raft.to_text(columns=width, table_width=width)
    assert max(map(len, text.splitlines())) <= width
    assert re.findall(r"\w+", text) == re.findall(r"\w+", raft.to_text())


def test_proof_agrees_with_search(raft):
    def list_answers(size):
        return [
            (one["answer"], one["winners"]) for one in size["crashes"]["scenarios"] + size["partitions"]["scenarios"]
        ]

    searched = api.compare(api.load("raft"), nodes=[3, 4], prove=False, **QUICK).to_json()
    assert searched["any_number"] is None
    assert list(map(list_answers, searched["sizes"])) == list(map(list_answers, raft.to_json()["sizes"][:2]))


def test_zone_with_half_of_the_nodes_is_not_tolerated(raft):
    placements = raft.to_json()["placements"]
    assert [placement["tolerates_any_zone"] for placement in placements] == [True, True, False]
    assert [zone["loss"] for zone in placements[2]["zones"]] == ["does not", "survives", "survives"]
    assert [zone["isolation"] for zone in placements[2]["zones"]] == ["does not", "survives", "survives"]


def test_one_node_per_zone_fails_independently(raft):
    up = 0.99 * 0.999
    assert raft.to_json()["placements"][1]["availability"]["least"] == pytest.approx(up**3 + 3 * up**2 * (1 - up))


def test_leader_in_distant_zone_writes_slowly(raft):
    near, _, far = (zone["write"]["mean"]["value"] for zone in raft.to_json()["placements"][0]["zones"])
    assert 0.002 < near < 0.006
    assert 0.030 < far < 0.034


def test_recommendation_names_only_placements_that_tolerate_any_zone(raft):
    assert re.findall(r"\d(?:,\d)+", raft.to_json()["recommendation"]) == ["1,1,1", "2,2,1"]


def test_two_zones_are_simulated_with_their_round_trip_and_not_recommended():
    arguments = {"zones": [(2, 1), (1, 1)], "zone_round_trips": ["60 ms"], "nodes": [4], "prove": False}
    result = api.compare(api.load("raft"), **arguments, **QUICK | {"trials": 60})
    assert_golden(ROOT / "tests" / "cli" / "golden" / "compare_two_zones.txt", result.to_text())
    found = result.to_json()
    (local,) = [size["election"] for size in found["sizes"] if size["nodes"] == 3]
    assert found["placements"][0]["election"]["median"]["value"] > local["median"]["value"] + 0.03


def test_tolerance_does_not_depend_on_messages_of_crashed_nodes():
    (size,) = api.compare(api.load("witness"), nodes=[3], **(QUICK | {"bounds": "term <= 2"})).to_json()["sizes"]
    crashes = {tuple(one["down"]): one["answer"] for one in size["crashes"]["scenarios"]}
    assert (size["crashes"]["survived"], crashes["node3",]) == (0, "does not")


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_default_spec_is_proved_for_all_sizes():
    done = run_cli("compare", "--json", "--trials", "20")
    result = json.loads(done.stdout)
    assert (done.returncode, result["any_number"]) == (0, "quorum-can-elect")
    assert [(size["crashes"]["survived"], size["crashes"]["exact"]) for size in result["sizes"]] == [
        (1, True),
        (1, True),
        (2, True),
    ]


@pytest.mark.parametrize(
    "arguments",
    [
        ("--zones", "3"),
        ("--zones", "2,0,1"),
        ("--zones", "a,b"),
        ("--zones", "5,5"),
        ("--zone-availability", "2", "--zones", "1,1,1"),
        ("--zone-round-trips", "1ms,2ms", "--zones", "1,1,1"),
        ("--zone-round-trips", "soon", "--zones", "1,1,1"),
        ("--memory", "lots"),
    ],
    ids=" ".join,
)
def test_invalid_option_is_named(arguments):
    done = run_cli("compare", "raft", *arguments)
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")
    assert f"{arguments[0]}:" in done.stderr


@pytest.mark.external("quoracle")
def test_quorum_figures_match_quoracle(raft):
    import quoracle

    result = raft.to_json()
    for size in result["sizes"]:
        system = quoracle.QuorumSystem(reads=quoracle.majority([quoracle.Node(n) for n in range(size["nodes"])]))
        assert size["crashes"]["survived"] == system.read_resilience()
        assert size["quorum"]["smallest"] == min(map(len, system.read_quorums()))
        nodes = set(range(size["nodes"]))
        groups = (set(group) for count in range(len(nodes) + 1) for group in combinations(nodes, count))
        uptime = sum(0.99 ** len(up) * 0.01 ** len(nodes - up) for up in groups if system.is_read_quorum(up))
        assert size["availability"]["least"] == pytest.approx(uptime, abs=1e-12)
    for placement in result["placements"]:
        zones = [{(index, n) for n in range(zone["nodes"])} for index, zone in enumerate(placement["zones"])]
        nodes = set().union(*zones)
        system = quoracle.QuorumSystem(reads=quoracle.majority([quoracle.Node(node) for node in nodes]))
        tolerated = [zone["loss"] == "survives" for zone in placement["zones"]]
        assert tolerated == [system.is_read_quorum(nodes - zone) for zone in zones]


EVERYBODY_LEADS = """\
protocol split
process node ordered:
    durable term: nat = 0
    leads: bool = false
    timer election: 300 ms .. 500 ms
message hello(term: nat)
on start:
    reset election
on timeout election:
    term := term + 1
    leads := true
    broadcast hello(term)
    reset election
on hello(t) from c if t > term:
    term := t
    leads := false
leader if leads with token (term, self)
check quick: 3 nodes, term <= 2
"""


def test_split_brain_is_neither_tolerant_nor_recommended():
    result = api.compare(api.parse(EVERYBODY_LEADS, "split"), nodes=[2, 3], zones=[(1, 1, 1)], **QUICK).to_json()
    assert (result["placements"][0]["tolerates_any_zone"], result["recommendation"]) == (False, None)


def test_property_without_a_fault_is_not_checked_under_it():
    claim = "step keeps_leading without restart: leads and not next(leads) implies next(term) > term"
    text = f"{EVERYBODY_LEADS}faults: restart\n{claim}\n"
    result = api.compare(api.parse(text, "split"), nodes=[2], **QUICK).to_json()
    assert result["sizes"][0]["check"]["answer"] == "holds within bounds"


def test_trials_that_elect_nobody_prevent_a_recommendation():
    timers = {"election": "100 ms", "heartbeat": "30 ms"}
    arguments = {"nodes": [3, 4], "delay": "1 ms", "store": "0 ms", "prove": False, **QUICK}
    assert api.compare(api.load("raft"), **arguments).to_json()["recommendation"] is not None
    assert api.compare(api.load("raft"), timers=timers, **arguments).to_json()["recommendation"] is None


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_timers_that_suit_the_pauses_are_kept():
    result = api.compare(api.load("raft"), nodes=[3], round_trips="2ms", pauses="50ms", prove=False, **QUICK).to_json()
    SCHEMA.validate(result)
    assert result["timer_advice"]["recommended"]["own"]


def test_timers_with_a_failover_that_elects_nobody_are_not_recommended(monkeypatch):
    failed = SimpleNamespace(is_unstable=False, limited=1)
    monkeypatch.setattr(timer_search, "measure_again", lambda *_: failed)
    monkeypatch.setattr(timer_search, "explore", lambda *_: ())
    monkeypatch.setattr(timer_search, "choose_and_validate", lambda *_: SimpleNamespace(again=failed))
    advice = api.compare(api.load("raft"), nodes=[3], pauses="50ms", prove=False, **QUICK).comparison.timers
    assert (advice.current, advice.recommended) == (failed, None)


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@pytest.mark.parametrize("asks_tune", [False, pytest.param(True, marks=pytest.mark.exhaustive)])
def test_timers_that_let_the_lease_lapse_are_replaced_by_those_of_tune(asks_tune):
    environment = "--nodes", "3", "--round-trips", "40ms", "--pauses", "200ms", "--json"
    advice = json.loads(run_cli("compare", "--trials", "20", *environment).stdout)["timer_advice"]
    assert advice["current"]["lease_lapses_per_day"] > 1 >= advice["recommended"]["lease_lapses_per_day"]
    assert advice["timers"]["election"][0] > advice["timers"]["heartbeat"][0] + 0.34
    if asks_tune:
        tuned = json.loads(run_cli("tune", *environment, "--pauses", "300ms").stdout)["measured_anew"]
        assert all(advice["recommended"][key] == tuned[key] for key in ("start_seconds", "heartbeat_seconds"))


def test_timers_are_not_blamed_for_a_cluster_that_tolerates_no_crash():
    options = "--nodes", "2", "--pauses", "1ms", "--trials", "1", "--no-prove", "--bounds", "term <= 1", "--json"
    advice = json.loads(run_cli("compare", "raft", *options).stdout)["timer_advice"]
    assert advice["problem"] and not advice.get("current")


@pytest.mark.exhaustive_cases("2 ms-False")
@pytest.mark.parametrize(("round_trip", "is_slow"), [("2 ms", False), ("250 ms", True)])
def test_timers_are_checked_against_the_round_trip_without_pauses(round_trip, is_slow, monkeypatch):
    monkeypatch.setattr(timer_search, "explore", lambda *_: ())
    monkeypatch.setattr(timer_search, "choose_and_validate", lambda *_: SimpleNamespace(again=None))
    result = api.compare(api.load("production"), zones=[(1, 1, 1)], zone_round_trips=[round_trip], trials=2, samples=10)
    SCHEMA.validate(document := result.to_json())
    assert ("timer_advice" in document) is ("do not suit" in result.to_text()) is is_slow
    assert not is_slow or document["timer_advice"]["current"]["lease_lapses_per_day"] > 86_400
