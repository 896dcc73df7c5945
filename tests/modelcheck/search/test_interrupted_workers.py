"""Ctrl-C keeps a violation that a background worker has found."""

import multiprocessing
import time
from concurrent.futures import wait

import pytest

from oneleader import api
from oneleader.modelcheck.search import background, series
from oneleader.modelcheck.search.checks import explore
from oneleader.modelcheck.search.exploration import report_unstarted
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.search.verdict import Answer
from oneleader.modelcheck.traces.shrink import Shrinker
from tests.compiler import needs_compiler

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


@needs_compiler
@pytest.mark.parametrize("interrupted_size", [1, 2], ids=["searching", "waiting for the worker"])
def test_ctrl_c_keeps_a_violation_that_a_worker_is_shortening(interrupted_size, monkeypatch, quickly_compiled):
    is_shortening = multiprocessing.Event()

    def shrink_forever(*_):
        is_shortening.set()
        while True:
            time.sleep(0.01)

    def interrupt_one_model(model, options, **arguments):
        if (workers := arguments.get("background")) is None:
            return explore(model, options, **arguments)
        workers.claim(model)
        workers.start()
        is_shortening.wait()
        return report_unstarted(model) if model.sizes == (interrupted_size,) else explore(model, options)

    monkeypatch.setattr(Shrinker, "shrink", shrink_forever)
    monkeypatch.setattr(series, "explore", interrupt_one_model)
    monkeypatch.setattr(background, "_allows_workers", lambda _: True)
    protocol = api.parse(SPEC + "check last: 1, 2 nodes\n")
    options = Options(choice=EngineOptions(reduced_after=1, shortening_words=1)).with_limits(threads=2)
    (verdict,) = series.run_series(protocol, protocol.checks, options, print, print)
    assert (verdict.answer, verdict.is_interrupted, len(verdict.explorations[-1].trace)) == (Answer.VIOLATED, True, 2)
