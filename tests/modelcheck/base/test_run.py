"""Deadlines and cancellation of a run context. The work here would not end by itself, so no test measures time."""

import math
import pickle
import signal
from concurrent.futures import Future, ThreadPoolExecutor
from threading import Event

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunCancelledError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.evidence.outcome import Limits, Status


def make_cancelled_run() -> RunContext:
    cancellation = Event()
    cancellation.set()
    return RunContext(cancellation=cancellation)


def test_part_of_a_run_never_outlives_it() -> None:
    assert DEFAULT_RUN.within(-1).within(1000).is_expired
    assert not DEFAULT_RUN.within(-1).without_deadline().is_expired
    assert make_cancelled_run().within(1000).without_deadline().is_cancelled


def test_deadline_and_cancellation_end_a_wait_in_any_thread() -> None:
    with ThreadPoolExecutor(2) as threads:
        late = threads.submit(DEFAULT_RUN.within(0.05).wait, Future())
        cancelled = threads.submit(make_cancelled_run().wait, Future())
    assert isinstance(late.exception(), OutOfTimeError)
    assert isinstance(cancelled.exception(), RunCancelledError)


@pytest.mark.parametrize("handler", [signal.default_int_handler, signal.SIG_IGN], ids=["foreground", "background"])
def test_deadline_cancels_a_native_call_and_leaves_the_handlers_alone(handler) -> None:
    signal.signal(signal.SIGINT, handler)
    stopped = Event()
    assert DEFAULT_RUN.within(0.01).call_native(stopped.wait, stopped.set, lambda: None)
    assert signal.getsignal(signal.SIGINT) is handler


def test_ctrl_c_cancels_a_native_call_and_waits_for_it() -> None:
    stopped = Event()
    assert DEFAULT_RUN.call_native(stopped.wait, stopped.set, lambda: signal.raise_signal(signal.SIGINT))


def test_cancelled_native_call_is_a_timeout_only_after_the_deadline() -> None:
    code = Status.CANCELLED.value
    assert Status.from_native(code, DEFAULT_RUN.within(-1)) is Status.TIME
    assert Status.from_native(code, DEFAULT_RUN.within(1000)) is Status.CANCELLED
    assert Status.from_native(code, make_cancelled_run().within(-1)) is Status.CANCELLED


def test_only_the_limits_are_sent_to_another_process() -> None:
    run = RunContext(cancellation=Event(), report=lambda _: None).within(1000).limit_optimization("-O1")
    copy = pickle.loads(pickle.dumps(run))
    assert (copy.cancellation, copy.max_optimization) == (None, "-O1")
    assert 0 < copy.seconds_left <= 1000
    assert pickle.loads(pickle.dumps(DEFAULT_RUN)).deadline == math.inf


def test_run_is_not_part_of_a_cache_key() -> None:
    assert digest(Limits(run=make_cancelled_run())) == digest(Limits())


def wait_forever(_, run):
    return run.wait(Future())


def test_scheduler_reports_each_strategy_that_it_tries_until_one_has_a_result() -> None:
    lines: list[str] = []
    strategies = [
        Strategy("ruled out", lambda *_: 1, applies=lambda _: False),
        Strategy("too late", lambda *_: 2, deadline=lambda _: -math.inf),
        Strategy("inconclusive", lambda *_: Reason.INCONCLUSIVE),
        Strategy("decisive", lambda task, _: task),
        Strategy("needless", lambda *_: 4),
    ]
    assert run_strategies(strategies, 3, RunContext(report=lines.append)) == 3
    assert lines == ["inconclusive", "decisive"]
    assert run_strategies(strategies[:1], 3, DEFAULT_RUN) is Reason.NOT_APPLICABLE
    assert run_strategies(strategies[2:3], 3, DEFAULT_RUN) is Reason.INCONCLUSIVE


def test_scheduler_goes_on_after_the_deadline_of_a_strategy_but_not_after_that_of_the_run() -> None:
    last = Strategy("last", lambda *_: 1)
    limited = Strategy("limited", wait_forever, deadline=lambda _: DEFAULT_RUN.within(0.05).deadline)
    assert run_strategies([limited, last], None, DEFAULT_RUN) == 1
    endless = Strategy("endless", wait_forever)
    assert run_strategies([endless, last], None, DEFAULT_RUN.within(0.05)) is Reason.OUT_OF_TIME
    with pytest.raises(RunCancelledError):
        run_strategies([limited, last], None, make_cancelled_run())
