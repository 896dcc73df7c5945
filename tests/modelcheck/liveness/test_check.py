"""Ctrl-C while the future is looked at takes nothing away that was found before."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness import check as liveness
from oneleader.modelcheck.liveness.searches import leads_to
from oneleader.modelcheck.render.report import report
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Result
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

SPEC = """protocol p
process node:
    n: int 0..1 = 0
network: loss
action step if n == 0: n := 1
safety small: n < 2
CLAIM
check small: 2 nodes
"""
CLAIMS = (
    "recovers there: forall m in node: m.n == 1",
    "recovers there with a quorum: exists m in node: m.n == 1",
    "leads_to there: true ~> exists m in node: m.n == 1",
)


@pytest.mark.parametrize("claim", CLAIMS)
def test_interrupted_liveness_check_keeps_safety_results(claim: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def pressed(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(liveness, "check_recovers", pressed)
    monkeypatch.setattr(leads_to, "check_leads_to", pressed)
    protocol = check(Source("p", SPEC.replace("CLAIM", claim)))[0]
    verdict = run_check(protocol, protocol.checks[0], Options(choice=EngineOptions(EngineKind.PYTHON)))
    (explored,) = verdict.explorations
    assert verdict.answer is Answer.UNKNOWN and explored.is_interrupted
    assert {one.name: one.result for one in explored.properties}["small"] is Result.HOLDS
    assert "interrupted" in report(verdict)
