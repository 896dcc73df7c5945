"""What was promised to end by the clock ends, whatever runs then."""

from __future__ import annotations

import ctypes
import signal
import subprocess
import time
from threading import Event

import pytest

from oneleader.modelcheck.base.timeout import interrupt_after, suspend_alarms
from oneleader.modelcheck.native.engine import run_cancellable


@pytest.fixture(autouse=True, params=[signal.default_int_handler, signal.SIG_IGN], ids=["foreground", "background"])
def sigint_handler(request):
    """Run each test also as a background job of a shell script, which ignores SIGINT."""
    previous = signal.signal(signal.SIGINT, request.param)
    yield
    assert signal.signal(signal.SIGINT, previous) is request.param


def test_outer_alarm_rings_during_and_after_an_inner_one() -> None:
    with interrupt_after(0.2) as outer:
        with pytest.raises(KeyboardInterrupt), interrupt_after(1000) as inner:
            time.sleep(1000)
        with pytest.raises(KeyboardInterrupt):
            time.sleep(1000)
    assert outer.has_rung
    assert not inner.has_rung


def test_alarm_interrupts_blocking_call() -> None:
    with subprocess.Popen(["sleep", "1000"]) as process:
        with pytest.raises(KeyboardInterrupt), interrupt_after(0.01) as alarm:
            process.wait()
        process.kill()
    assert alarm.has_rung
    assert signal.getsignal(signal.SIGALRM) is signal.SIG_DFL


def test_alarm_waits_for_a_destructor_to_finish() -> None:
    released = []

    class Resource:
        def __del__(self):
            while not alarm.has_rung:
                time.sleep(0.01)
            released.append(True)

    def release_and_wait():
        Resource()
        time.sleep(1000)

    with pytest.raises(KeyboardInterrupt), interrupt_after(0.2) as alarm:
        release_and_wait()
    assert released


def test_alarm_interrupts_the_conversion_of_a_native_argument() -> None:
    class SlowArgument:
        @classmethod
        def from_param(cls, value):
            time.sleep(value)

    function = ctypes.CDLL(None).abs
    function.argtypes = [SlowArgument]
    with pytest.raises(KeyboardInterrupt), interrupt_after(0.2) as alarm:
        function(1000)
    assert alarm.has_rung
    with pytest.raises(ctypes.ArgumentError), interrupt_after(1000):
        function(None)


def test_alarm_cancels_cancellable_call() -> None:
    cancelled = Event()
    with interrupt_after(0.01) as alarm:
        assert run_cancellable(lambda: int(cancelled.wait()), cancelled.set)
    assert alarm.has_rung


def test_suspended_alarm_does_not_fire() -> None:
    with interrupt_after(0.01) as alarm, suspend_alarms():
        time.sleep(0.03)
    assert not alarm.has_rung


def test_zero_timeout_sets_no_alarm() -> None:
    with interrupt_after(0) as alarm:
        assert signal.getsignal(signal.SIGALRM) is signal.SIG_DFL
    assert not alarm.has_rung


@pytest.fixture
def callers_handler():
    def expire(*_):
        raise TimeoutError

    previous = signal.signal(signal.SIGALRM, expire)
    timer = signal.getitimer(signal.ITIMER_REAL)
    yield
    signal.setitimer(signal.ITIMER_REAL, *timer)
    signal.signal(signal.SIGALRM, previous)


def test_callers_timer_survives_an_alarm(callers_handler):
    signal.setitimer(signal.ITIMER_REAL, 5000)
    with interrupt_after(1000):
        pass
    assert signal.getitimer(signal.ITIMER_REAL)[0] > 1000


def test_callers_timer_expires_during_an_alarm(callers_handler):
    def wait():
        signal.setitimer(signal.ITIMER_REAL, 0.1)
        with interrupt_after(1000):
            time.sleep(1000)

    with pytest.raises(TimeoutError):
        wait()
