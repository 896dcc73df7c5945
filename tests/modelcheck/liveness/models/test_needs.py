"""A positive verdict on a `recovers` names the inputs that it needs."""

import json
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from oneleader.api.checking import check as check_protocol
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, iter_crash_scenarios
from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, Attempt, Need, find_needs, merge_needs
from oneleader.modelcheck.liveness.results import GoalResult
from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.proof.search.recovery.bounded import _list_results
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.report.earlier.wordings import load_wording_for
from oneleader.report.evidence import Evidence
from oneleader.report.verify import compare_reports, parse_report
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import claim_of, edit_spec, model, recovered
from tests.modelcheck.proof.controls_support import expect_refutation
from tests.support.commands import HOLDS, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
engines = pytest.mark.parametrize("native", [True, False], ids=["native", "python"])

BOARD = """\
protocol board
process node:
    ready: bool = false
    done: bool = false
message ping()
input idle(): ready := ready
recovers goal: done
"""
PINGS = "on start: broadcast ping()\non ping() from peer: "
CASES = {
    "unneeded": ("action finish: done := true\ninput hurry(): done := true", []),
    "parameters": ("input finish(value: bool, peer: node) if peer != self: done := value", [{"finish"}]),
    "both": ("input arm(): ready := true\ninput finish() if ready: done := true", [{"arm"}, {"finish"}]),
    "either": ("input this(): done := true\ninput that(): done := true", [{"this", "that"}]),
    "and_old": (f"{PINGS}ready := true\ninput finish() if ready: done := true", [{OLD_MESSAGES}, {"finish"}]),
    "or_old": (f"{PINGS}done := true\ninput finish(): done := true", [{OLD_MESSAGES, "finish"}]),
}
CORDON = """\
protocol cordon
process node ordered:
    durable term: nat = 0
    durable cordoned: bool = false
    leads: bool = false
    timer election: 1 s
on start: reset election
input cordon(on_off: bool):
    cordoned := on_off
on timeout election:
    if not cordoned and (forall n in node: self <= n):
        term := term + 1
        leads := true
    reset election
leader if leads with token term
recovers somebody_leads: exists n in node: n.leads
check small: 2 nodes, term <= 1
"""
DEADLINE = """\
protocol deadline
process node:
    done: bool = false
    timer backup: 5 s
timed: tick 1 s, delay 1 s
network: loss
fairness: weak input
on start: reset backup
on timeout backup: done := true
input finish(): done := true
input idle(): done := done
recovers soon within 2 s: done
recovers later within 6 s: done
"""


def parse(text: str) -> Protocol:
    return check(Source("p.elect", text))[0]


def list_certain(result: GoalResult) -> list[frozenset[str]]:
    assert result.holds and all(need.is_certain for need in result.needs)
    return [need.aids for need in result.needs]


@engines
@pytest.mark.parametrize("case", CASES)
def test_recovers_names_exactly_the_aids_that_it_needs(case: str, native: bool) -> None:
    handlers, expected = CASES[case]
    assert list_certain(recovered(model(f"{BOARD}{handlers}\n", "2 nodes"), "goal", native=native)) == expected


@engines
def test_recovers_needs_input_of_another_process_type(native: bool) -> None:
    text = """\
protocol served
process client:
    done: bool = false
process server:
    up_to_date: bool = true
message grant() from server to client
input approve(who: client) at server: send grant() to who
on grant() from approver: done := true
recovers goal with one client: exists c in client: c.done
"""
    assert list_certain(recovered(model(text, "2 clients, 1 server"), "goal", native=native)) == [{"approve"}]


@pytest.mark.parametrize("options", [{"native": False}, {}, {"may_reduce": True}], ids=["python", "native", "local"])
def test_need_is_certain_although_a_number_grows(options: dict[str, bool]) -> None:
    text = edit_spec(BOARD, ("    done:", "    count: nat = 0\n    done:"))
    text += "action wait: count := count + 1\ninput finish() if count > 0: done := true\n"
    checked = model(text, "2 nodes, count <= 1")
    result = check_recovers(checked, claim_of(checked, "goal"), Limits(), **options)  # type: ignore[arg-type]
    assert list_certain(result) == [{"finish"}]
    assert result.ignores_messages is ("may_reduce" in options)


@engines
def test_need_is_uncertain_if_the_other_way_exceeds_a_bound(native: bool) -> None:
    text = edit_spec(BOARD, ("    done:", "    count: nat = 0\n    done:"))
    text += "action wait:\n    count := count + 1\n    done := done or count > 9\ninput finish(): done := true\n"
    result = recovered(model(text, "1 node, count <= 1"), "goal", native=native)
    assert result.needs == (Need(frozenset({"finish"}), is_certain=False),)
    assert result.needs_inputs is None and result.needs_old_messages is False


@engines
def test_blocked_step_of_withheld_input_leaves_the_need_certain(native: bool) -> None:
    text = edit_spec(BOARD, ("    done:", "    count: nat = 0\n    done:"), ("recovers", "timed: tick 1 s\nrecovers"))
    text += "input finish(grow: bool):\n    done := true\n    if grow:\n        count := count + 3\n"
    assert list_certain(recovered(model(text, "1 node, count <= 0"), "goal", native=native)) == [{"finish"}]


@engines
def test_deadline_names_the_fair_input_that_it_needs(native: bool) -> None:
    checked = model(DEADLINE, "1 node")
    soon, later = (
        check_bounded_response(checked, claim_of(checked, name), Limits(), native=native) for name in ("soon", "later")
    )
    assert list_certain(soon) == [{"finish"}] and list_certain(later) == []


def test_likely_needs_save_attempts_and_change_no_result() -> None:
    def find(likely: str) -> tuple[tuple[Need, ...], int]:
        attempts = []

        def try_without(withheld: frozenset[str]) -> Attempt:
            attempts.append(withheld)
            return Attempt("a" not in withheld and not {"b", "c"} <= withheld)

        return find_needs(frozenset("abcde"), try_without, frozenset(likely)), len(attempts)

    assert find("")[0] == find("a")[0] == find("bd")[0]
    assert find("a")[1] < find("")[1]


def test_find_needs_searches_once_if_nothing_is_needed() -> None:
    asked = []

    def try_without(withheld: frozenset[str]) -> Attempt:
        asked.append(withheld)
        return Attempt(True)

    assert find_needs(frozenset("abc"), try_without) == () and asked == [frozenset("abc")]


def test_find_needs_assumes_every_aid_if_no_search_finishes() -> None:
    needs = find_needs(frozenset("ab"), lambda _: Attempt(None))
    assert needs == (Need(frozenset("a"), False), Need(frozenset("b"), False))


def test_merge_needs_drops_only_implied_needs() -> None:
    one, either = Need(frozenset("a")), Need(frozenset("ab"))
    perhaps = Need(frozenset("a"), False)
    assert merge_needs([either, perhaps, one]) == (one,)
    assert merge_needs([perhaps, either]) == (either, perhaps)


@pytest.mark.parametrize("case", ["unneeded", "either"])
def test_verdict_line_json_and_api_agree(case: str) -> None:
    handlers, expected = CASES[case]
    result = check_protocol(parse(f"{BOARD}{handlers}\ncheck small: 2 nodes\n"))
    document = result.to_json()
    assert result.exit_status == HOLDS and isinstance(document, dict)
    needs = [{"inputs": sorted(aids), "old_messages": False, "certain": True} for aids in expected]
    (found,) = document["explorations"][0]["future"]
    assert (found["needs"], found["needs_inputs"], found["needs_old_messages"]) == (needs, bool(needs), False)
    assert document.get("needs") == ({"goal": needs} if needs else None)
    assert list(result.conditions) == (["goal"] if needs else [])
    assert ("`that` or `this`" in " ".join(" ".join(result.summarize()).split())) is bool(needs)
    assert ("goal is subject to a condition" in result.summarize()[-1]) is bool(needs)


def test_resumed_check_keeps_the_needs(tmp_path: Path) -> None:
    spec = tmp_path / "cordon.elect"
    spec.write_text(CORDON)
    for _ in range(2):
        result = run_cli("check", spec, "--resume", tmp_path / "work", "--json")
        assert result.returncode == HOLDS
        assert json.loads(result.stdout)["needs"]["somebody_leads"][0]["inputs"] == ["cordon"]


def test_recovery_prover_does_not_call_inputs() -> None:
    for head, is_proved in (("action finish", True), ("input finish()", False)):
        checked = model(
            edit_spec(BOARD, (": done", ": exists n in node: n.done")) + f"{head}: done := true\n", "2 nodes"
        )
        _list_results.cache_clear()
        with nullcontext() if is_proved else expect_refutation():
            assert ScheduleProver()(checked, claim_of(checked, "goal")) is is_proved


@engines
@pytest.mark.parametrize("is_needed", [True, False])
def test_fault_tolerance_names_the_input(is_needed: bool, native: bool) -> None:
    protocol = parse(CORDON if is_needed else edit_spec(CORDON, ("not cordoned and ", "")))
    scenario = next(iter_crash_scenarios(protocol, (2,)))
    with NativeEngine(protocol, protocol.checks[0].rows[0]) as engine:
        result = (engine if native else engine.plain)(protocol, (2,), scenario)
    assert result.answer is Answer.SURVIVES
    assert result.needs == ((Need(frozenset({"cordon"})),) if is_needed else ())


@engines
def test_cluster_only_keeps_a_leader_that_only_an_input_replaces(native: bool) -> None:
    text = edit_spec(CORDON, ("not cordoned", "not leads"), ("cordoned := on_off", "leads := false"))
    protocol = parse(text)
    scenario = next(iter_crash_scenarios(protocol, (2,)))
    with NativeEngine(protocol, protocol.checks[0].rows[0]) as engine:
        result = (engine if native else engine.plain)(protocol, (2,), scenario)
    assert (result.answer, result.needs) == (Answer.KEEPS, ())


@pytest.mark.exhaustive_cases("rolling")
@pytest.mark.parametrize("options", [(), ("--stop",)], ids=["rolling", "stop"])
def test_upgrade_names_the_input_as_the_specs_do(options: tuple[str, ...], tmp_path: Path) -> None:
    old, new = tmp_path / "old.elect", tmp_path / "new.elect"
    old.write_text(CORDON)
    new.write_text(edit_spec(CORDON, ("cordoned := on_off", "cordoned := not on_off")))
    result = run_cli("upgrade", old, new, *options, "--json")
    assert result.returncode == HOLDS
    (need,) = json.loads(result.stdout)["needs"]
    assert all(call.startswith("cordon(") for call in need.pop("calls", []))
    assert need == {"inputs": ["cordon"], "old_messages": False, "certain": True}
    assert "`cordon`" in run_cli("upgrade", old, new, *options).stdout.splitlines()[-1]


def test_compare_names_the_input(tmp_path: Path) -> None:
    spec = tmp_path / "cordon.elect"
    spec.write_text(CORDON)
    arguments = ("compare", spec, "--nodes", "2", "--trials", "1", "--no-prove")
    (size,) = json.loads(run_cli(*arguments, "--json").stdout)["sizes"]
    needs = [{"inputs": ["cordon"], "old_messages": False, "certain": True}]
    assert size["crashes"]["scenarios"][0]["needs"] == needs
    assert size["check"]["needs"] == {"somebody_leads": [{**needs[0], "calls": ["cordon(false)"]}]}
    assert any("failures tolerated" in line and "`cordon`" in line for line in run_cli(*arguments).stdout.splitlines())


def test_report_states_the_need_and_rejects_a_report_that_omits_it(tmp_path: Path) -> None:
    spec, page = tmp_path / "cordon.elect", tmp_path / "report.html"
    spec.write_text(CORDON)
    assert run_cli("report", spec, "--out", page).returncode == HOLDS
    received = parse_report(page.read_text(encoding="utf-8"))
    (row,) = (row for row in received.report.properties if row.name == "somebody_leads")
    assert "`cordon`" in received.wording.format(row.remark)
    assert any("`cordon`" in received.wording.format(text) for text in received.report.not_claimed)
    earlier = replace(
        received,
        report=msgspec.structs.replace(received.report, made_by="Oneleader 0.2.0", format=2),
        wording=load_wording_for(2),
    )
    (problem,) = compare_reports(earlier, received.report, Evidence(parse(CORDON))).wrong
    assert "`cordon`" in problem
