"""Ctrl-C keeps a violation that a background worker has found."""

from concurrent.futures import wait

import pytest

from oneleader import api
from oneleader.modelcheck.search import background, series
from oneleader.modelcheck.search.checks import explore
from oneleader.modelcheck.search.exploration import report_unstarted
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.search.verdict import Answer

pytestmark = pytest.mark.slow

SPEC = """protocol pair
process node:
    is_set: bool = false
action choose_self:
    is_set := true
safety alone: size({n in node if n.is_set}) < 2
"""


@pytest.mark.parametrize(
    "checks", ["check last: 1, 2 nodes\n", "check quick: 1 node\ncheck last: 2 nodes\n"], ids=["same", "later"]
)
def test_ctrl_c_keeps_the_violation_of_a_worker(checks, monkeypatch):
    def interrupt_first_model(model, options, **arguments):
        if (workers := arguments.get("background")) is None:
            return explore(model, options, **arguments)
        workers.claim(model)
        workers.start()
        wait(workers._futures.values())
        return report_unstarted(model)

    monkeypatch.setattr(series, "explore", interrupt_first_model)
    monkeypatch.setattr(background, "_allows_workers", lambda _: True)
    protocol = api.parse(SPEC + checks)
    options = Options(choice=EngineOptions(EngineKind.PYTHON)).with_limits(threads=2)
    verdicts = list(series.run_series(protocol, protocol.checks, options, print, print))
    assert verdicts[0].is_interrupted
    assert (verdicts[-1].check, verdicts[-1].answer) == ("last", Answer.VIOLATED)
    assert len(verdicts[-1].explorations[-1].trace) == 2
