"""Every verdict names the properties that it does not decide, and `--total-time` limits a whole check."""

import json
from concurrent.futures import Future

import pytest

from oneleader.modelcheck.search.safety import exploration
from tests.released.today import answer

pytestmark = pytest.mark.slow

SPEC = """protocol stuck

process node:
    busy: bool = false

action take if not busy:
    busy := true

recovers idle_again: forall n in node: not n.busy
safety trivial: busy or not busy

check small: 1 node
check larger: 2 nodes
"""


@pytest.fixture
def spec(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "stuck.elect").write_text(SPEC)
    # `prove` would find the dead end, and prove a true `recovers`. It leaves a `leads_to` alone.
    (tmp_path / "idle.elect").write_text(SPEC.replace("recovers idle_again:", "leads_to idle_again: true ~>"))


@pytest.mark.parametrize(
    ("command", "not_decided"),
    [
        ("prove idle.elect --sizes 2 --no-search", ["idle_again"]),
        ("bmc stuck.elect --depth 2", ["idle_again"]),
        ("check stuck.elect -c small -p trivial", ["idle_again"]),
        ("check stuck.elect -c small -p failure", ["idle_again", "trivial"]),
        ("simulate stuck.elect --runs 1 --seconds 1", ["idle_again"]),
        ("refines stuck.elect --core stuck.elect --sizes 1", ["idle_again"]),
    ],
)
def test_verdict_lists_undecided_properties(spec, command, not_decided):
    status, output = answer(f"{command} --json")
    assert (status, json.loads(output)["not_decided"]) == (0, not_decided)
    assert all(name in answer(command)[1] for name in not_decided)


def test_recheck_lists_properties_outside_the_certificate(spec):
    assert answer("prove idle.elect --sizes 2 --no-search --out certificate")[0] == 0
    assert json.loads(answer("recheck certificate --json")[1])["not_decided"] == ["idle_again"]
    assert "idle_again" in answer("recheck certificate")[1]


def test_upgrade_lists_the_properties_of_both_specs():
    status, output = answer("upgrade raft prevote --within '2 nodes, term <= 1' --no-back --json")
    assert status == 0
    assert "a_leader_voted_for_itself" in json.loads(output)["not_decided"]


def test_violated_property_is_decided(spec):
    status, output = answer("check stuck.elect -c small --json")
    assert (status, json.loads(output)["not_decided"]) == (1, [])


def test_total_time_stops_every_check_and_reports_each(spec, monkeypatch):
    monkeypatch.setattr(exploration, "prepare_engine", lambda _, options: options.run.wait(Future()))
    status, output = answer("check stuck.elect --total-time 200ms --json")
    verdicts = json.loads(output)
    assert status == 3
    assert [(verdict["check"], verdict["answer"]) for verdict in verdicts] == [
        ("small", "unknown"),
        ("larger", "unknown"),
    ]
    for verdict in verdicts:
        assert verdict["not_decided"] == ["idle_again", "trivial", "failure"]
        assert "time limit" in verdict["reason"]


def test_total_time_stops_a_native_search():
    status, output = answer("check raft --within '9 nodes, term <= 9' --total-time 3 --json")
    assert (status, json.loads(output)["answer"]) == (3, "unknown")


ELECTED = """protocol {name}

process node ordered:
    durable begun: nat = 0

faults: restart
network: loss, duplication, reordering

on start:
    begun := begun + {step}

leader if successor(self) <= self with token begun{backers}

check quick: 2 nodes, begun <= 2
"""


@pytest.mark.exhaustive_cases("upgrade old.elect new.elect")
@pytest.mark.parametrize("command", ["upgrade old.elect new.elect", "refines new.elect --core old.elect --sizes 2"])
def test_standard_property_that_a_comparison_skips_is_listed(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "old.elect").write_text(ELECTED.format(name="old", backers="", step=1))
    step = 2 if command.startswith("upgrade") else 1  # nodes of identical specs need no upgrade
    (tmp_path / "new.elect").write_text(ELECTED.format(name="new", backers=", elected by {self}", step=step))
    assert answer("check new.elect -p leader_holds_quorum")[0] == 1
    not_decided = json.loads(answer(f"{command} --json")[1])["not_decided"]
    assert "leader_holds_quorum" in not_decided
    assert "one_leader_per_token" not in not_decided


def test_bmc_decides_only_the_violated_property():
    status, output = answer("bmc vote_forgotten --within '3 nodes' --depth 7 --json")
    not_decided = json.loads(output)["not_decided"]
    assert status == 1
    assert "one_leader_per_token" not in not_decided
    assert "token_never_goes_backwards" in not_decided


def test_simulate_does_not_decide_quorum_intersection():
    assert "quorums_intersect" in json.loads(answer("simulate raft --runs 1 --seconds 1 --json")[1])["not_decided"]
