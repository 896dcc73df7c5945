"""A check that has skipped some assignments of the constants says nothing about their size as a whole."""

from functools import cache

from oneleader import api
from oneleader.api.checking import CheckResult
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.render.columns import group_by_column, tabulate_column
from oneleader.report.applicability import Cluster, find_status
from oneleader.report.evidence import Evidence
from oneleader.report.model import ClaimStatus
from tests.report.made import build_claims

SITES = """protocol sites
process node:
    given site: main | standby
    tried: bool = false
    waited: bool = false
action wait if site == standby: waited := true
action attempt: tried := true
safety never_waits: not waited
reachable has_waited: exists n in node: n.waited
recovers can_try_again: exists n in node: not n.tried
check small: 2 nodes
"""


@cache
def check_sites() -> CheckResult:
    result = api.check(api.parse(SITES), jobs=1)
    assert len(result.verdicts[0].explorations) == 1 and result.answer == "violated"
    return result


def test_coverage_is_not_judged_if_a_model_was_skipped() -> None:
    coverage = check_sites().verdicts[0].coverage
    assert (coverage.complete, coverage.missing, coverage.unwitnessed) == (False, (), ())


def test_size_has_no_result_from_only_some_constants() -> None:
    (searches,) = group_by_column(check_sites().verdicts).values()
    marks = [tabulate_column(searches)[name] for name in ("never_waits", "has_waited", "can_try_again")]
    assert marks == [Mark.UNKNOWN, Mark.UNKNOWN, Mark.VIOLATED]


def test_report_claims_nothing_from_only_some_constants() -> None:
    verdicts = check_sites().verdicts
    evidence = Evidence(verdicts[0].protocol, verdicts)
    assert find_status(evidence, "never_waits", Cluster((2,))) is ClaimStatus.UNKNOWN
    assert [claim.standing for claim in build_claims(evidence, "1")] == [ClaimStatus.REFUTED]


def test_check_that_did_not_run_decides_nothing() -> None:
    text = SITES.replace("given site: main | standby", "site: main | standby = main") + "check large: 3 nodes\n"
    assert "never_waits" in api.check(api.parse(text), jobs=1).not_decided
