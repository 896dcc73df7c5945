"""Ctrl-C keeps a violation that a background worker has found."""

import multiprocessing
import time
from concurrent.futures import wait

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.search.schedule import background, plan, runner
from oneleader.modelcheck.search.schedule.tasks import Request, Round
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


def run_with_workers(text, options, wait_for_worker, interrupted_size, monkeypatch):
    """Check a spec, and press Ctrl-C when this process turns to a size."""
    visit = runner.Runner._visit

    def interrupt_one_model(self, current, task, own):
        wait_for_worker(self._own_workers)
        if task.model.sizes == (interrupted_size,):
            raise KeyboardInterrupt
        visit(self, current, task, own)

    monkeypatch.setattr(runner.Runner, "_visit", interrupt_one_model)
    monkeypatch.setattr(runner, "_needs_workers", lambda *_, **__: True)
    monkeypatch.setattr(background, "_allows_workers", lambda _: True)
    protocol = api.parse(text)
    parallel = Round(
        lambda agenda: agenda.tasks, (*plan.FIRST_SEARCHES, plan.FLOODING, plan.EXACT_SEARCH), is_parallel=True
    )
    return runner.Runner(Request(protocol, protocol.checks, options.with_limits(threads=2))).run((parallel,))


@pytest.mark.parametrize(
    "checks", ["check last: 1, 2 nodes\n", "check quick: 1 node\ncheck last: 2 nodes\n"], ids=["same", "later"]
)
def test_ctrl_c_keeps_the_violation_of_a_worker(checks, monkeypatch):
    options = Options(choice=EngineOptions(EngineKind.PYTHON))
    verdicts = run_with_workers(SPEC + checks, options, lambda workers: wait(workers._futures.values()), 1, monkeypatch)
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

    monkeypatch.setattr(Shrinker, "shrink", shrink_forever)
    options = Options(choice=EngineOptions(reduced_after=1, shortening_words=1))
    text = SPEC + "check last: 1, 2 nodes\n"
    (verdict,) = run_with_workers(text, options, lambda _: is_shortening.wait(), interrupted_size, monkeypatch)
    assert (verdict.answer, verdict.is_interrupted, len(verdict.explorations[-1].trace)) == (Answer.VIOLATED, True, 2)
