"""`check` does the quick work first, and only tests a `recovers` whose graph exceeds the budget."""

import json

import msgspec
import pytest

from oneleader import api
from oneleader.api import checking
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.render.summary import summarize_findings
from oneleader.modelcheck.render.verdict_schema import VerdictFile
from oneleader.modelcheck.search.schedule.stages import liveness
from oneleader.modelcheck.search.verdict import Result
from oneleader.report.applicability import Cluster, find_status, is_tested
from oneleader.report.evidence import Evidence
from oneleader.report.limits import list_exclusions
from oneleader.report.model import ClaimStatus
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.report.made import list_property_results
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler]
# The queues rule out a recovery proof.
DIALS = """protocol dials
process node:
    position: int 0..4 = 0
network: reliable
action turn if position < 4: position := position + 1
input clear(): position := 0
safety is_small: size(node) < 6
recovers is_cleared: position == 0
check first: 4, 2 nodes
check second: 5 nodes
"""
STUCK = DIALS.replace("clear():", "clear() if position < 4 or size(node) != 4:")


@pytest.fixture(autouse=True)
def _small_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checking, "RECOVERY_BUDGET_STATES", 50)
    monkeypatch.setattr(budgets, "LARGE_SEARCH_STATES", 50)
    monkeypatch.setattr(budgets, "SAMPLE_COUNT", 100)
    monkeypatch.setenv("ONELEADER_REUSE", "0")


def list_results(result: checking.CheckResult, name: str) -> dict[int, Result]:
    searches = result.findings.explorations
    return {
        search.model.sizes[0]: entry.result for search in searches for entry in search.properties if entry.name == name
    }


@pytest.mark.parametrize("jobs", [1, 2])
def test_property_beyond_the_budget_is_only_tested(jobs: int) -> None:
    result = api.check(api.parse(DIALS), jobs=jobs)
    assert list_results(result, "is_cleared") == {2: Result.HOLDS, 4: Result.TESTED, 5: Result.TESTED}
    assert (result.exit_status, result.tested, result.not_decided) == (0, ["is_cleared"], ["is_cleared"])
    document = result.to_json()[1]
    msgspec.convert(document, VerdictFile)
    (future,) = document["explorations"][0]["future"]
    assert (future["holds"], future["sampled"], future["needs_inputs"]) == (None, True, True)
    summary = summarize_findings(result.findings, "dials.elect")
    assert_golden(ROOT / "tests/cli/golden/check_tested.txt", "\n".join((*summary.context, *summary.conclusion, "")))


@pytest.mark.parametrize("arguments", [{"properties": ["is_cleared"]}, {"seconds": 10_000}])
def test_name_or_time_limit_lifts_the_budget(arguments, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("ONELEADER_REUSE")
    assert api.check(api.parse(DIALS), jobs=1).tested
    assert set(list_results(api.check(api.parse(DIALS), jobs=1, **arguments), "is_cleared").values()) == {Result.HOLDS}


@pytest.mark.parametrize(("spec", "expected"), [(DIALS, Result.HOLDS), (STUCK, Result.VIOLATED)], ids=["live", "stuck"])
def test_three_nodes_are_searched_whatever_the_budget(spec, expected, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checking, "RECOVERY_BUDGET_STATES", 1)
    result = api.check(api.parse(spec.replace("!= 4", "!= 3")), within="3 nodes", jobs=1)
    assert list_results(result, "is_cleared") == {3: expected}
    assert not result.findings.explorations[0].liveness[0].is_sampled


def test_sampled_dead_end_can_be_replayed(tmp_path) -> None:
    spec, trace = tmp_path / "dials.elect", tmp_path / "trace.json"
    spec.write_text(STUCK)
    checked = run_cli("check", str(spec), "--json", "--threads", "1", "--trace", str(trace))
    (document,) = json.loads(checked.stdout)
    assert (document["exit_status"], document["explorations"][0]["future"][0]["sampled"]) == (1, True)
    assert run_cli("replay", spec, trace).returncode == 0


def test_report_does_not_claim_a_tested_property() -> None:
    protocol = api.parse(DIALS)
    evidence = Evidence(protocol, api.check(protocol, jobs=1).verdicts[1:])
    assert find_status(evidence, "is_cleared", Cluster((5,))) is ClaimStatus.UNKNOWN
    assert is_tested(evidence, "is_cleared", Cluster((5,)))
    assert {row.name: row.answer for row in list_property_results(evidence)}["is_cleared"] == "tested"
    assert "not_claimed.tested" in [statement.kind for statement in list_exclusions(evidence)]


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize("constant", ["", "    given is_spare: bool\n"], ids=["plain", "constants"])
def test_sizes_are_announced_from_the_smallest_with_safety_first(constant: str) -> None:
    lines: list[str] = []
    text = DIALS.replace("network:", f"{constant}network:")
    checking.run_checks(checking.plan_checks(api.parse(text)), RunContext(jobs=1), announce=lines.append)
    assert [line[0] for line in lines] == list("24545")


def test_safety_violation_precedes_liveness_of_a_large_size() -> None:
    result = api.check(api.parse(STUCK.replace("< 6", "< 5")), jobs=1)
    assert result.counterexample.violated_property == "is_small"
    assert list_results(result, "is_cleared")[4] is Result.UNDECIDED
    assert [verdict.exit_status for verdict in result.verdicts] == [3, 1]


def test_interrupt_in_the_second_pass_keeps_all_safety_results(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr(liveness, "check_liveness", interrupt)
    result = checking.run_checks(checking.plan_checks(api.parse(DIALS.replace("4, 2", "4"))), RunContext(jobs=1))
    assert list_results(result, "is_small") == {4: Result.HOLDS, 5: Result.HOLDS}
    assert result.exit_status == 3 and result.verdicts[0].is_interrupted
