"""Wall-clock time limits for arbitrary work: a search, a compilation, or the analyses between them.

Each search has its own time limit, but the work between searches has none. An alarm interrupts all of it in the same
way as Ctrl-C, which every stage already handles. It uses SIGALRM and does not depend on the handler of SIGINT, which
a shell ignores in background jobs."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from ctypes import ArgumentError
from dataclasses import dataclass
from threading import current_thread, main_thread
from types import FrameType
from typing import Any

REPEAT_SECONDS = 0.25
"""An expired alarm rings again at this interval, because it cannot interrupt a destructor."""


@dataclass(eq=False)
class Alarm:
    """One time limit. `has_rung` distinguishes its interruption from the user's Ctrl-C."""

    deadline: float
    has_rung: bool = False


_alarms: list[Alarm] = []
_callers_timer: list[tuple[float, float, Any]] = []
"""The deadline, interval and handler of a timer that the embedding program set before the outermost alarm."""
_cancellers: list[Callable[[], None]] = []
_suspensions = 0


def _reset_after_fork() -> None:
    """Forget the parent's alarms, because a forked process does not inherit its timer."""
    global _suspensions
    _alarms.clear()
    _callers_timer.clear()
    _cancellers.clear()
    _suspensions = 0


os.register_at_fork(after_in_child=_reset_after_fork)


def _ring(number: int, frame: FrameType | None) -> None:
    now = time.monotonic()
    if _callers_timer and _callers_timer[0][0] <= now:
        _, interval, handler = _callers_timer.pop()
        if interval:
            _callers_timer.append((now + interval, interval, handler))
        _restart_timer()
        if callable(handler):
            handler(number, frame)
        elif handler == signal.SIG_DFL:
            signal.signal(number, handler)
            signal.raise_signal(number)
    expired = [alarm for alarm in _alarms if alarm.deadline <= now]
    if not expired or _suspensions:
        return
    for alarm in expired:
        alarm.has_rung = True
    if _cancellers:
        _cancellers[0]()  # as with Ctrl-C, the outermost block decides
    elif not _is_in_destructor(frame):
        raise KeyboardInterrupt


def _is_in_destructor(frame: FrameType | None) -> bool:
    """Return whether an exception in `frame` would be printed and lost, and leave an object half released."""
    while frame is not None and frame.f_code.co_name != "__del__":
        frame = frame.f_back
    return frame is not None


def _restart_timer() -> None:
    deadlines = [alarm.deadline for alarm in _alarms] + [deadline for deadline, _, _ in _callers_timer]
    remaining = min(max(min(deadlines) - time.monotonic(), 1e-3), 1e8) if deadlines else 0
    interval = REPEAT_SECONDS if _alarms else sum(interval for _, interval, _ in _callers_timer)
    signal.setitimer(signal.ITIMER_REAL, remaining, interval)


@contextmanager
def interrupt_after(seconds: float) -> Iterator[Alarm]:
    """Raise KeyboardInterrupt in the block after `seconds`, or never if `seconds` is 0.

    Alarms can be nested, and a timer of the embedding program, such as that of pytest-timeout, keeps running.
    Outside the main thread this does nothing, and only the limits of each search apply."""
    alarm = Alarm(time.monotonic() + seconds)
    if not seconds or current_thread() is not main_thread():
        yield alarm
        return
    previous_handler = signal.signal(signal.SIGALRM, _ring)
    remaining, interval = signal.getitimer(signal.ITIMER_REAL)
    if remaining and not _alarms:
        _callers_timer.append((time.monotonic() + remaining, interval, previous_handler))
    try:
        _alarms.append(alarm)
        _restart_timer()
        yield alarm
    except ArgumentError as error:
        # ctypes wraps an exception that is raised while it converts an argument, and keeps only its name.
        if KeyboardInterrupt.__name__ in str(error):
            raise KeyboardInterrupt from None
        raise
    finally:
        _alarms.remove(alarm)
        _restart_timer()
        signal.signal(signal.SIGALRM, previous_handler)
        if not _alarms:
            _callers_timer.clear()


@contextmanager
def cancel_on_interrupt(cancel: Callable[[], None]) -> Iterator[None]:
    """Make Ctrl-C and alarms call `cancel` in the block instead of raising KeyboardInterrupt.

    Use this around native code, whose memory must not be freed while another thread is using it."""
    if current_thread() is not main_thread():
        yield
        return
    handles_ctrl_c = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    _cancellers.append(cancel)
    if handles_ctrl_c:
        signal.signal(signal.SIGINT, lambda *_: cancel())
    try:
        yield
    finally:
        if handles_ctrl_c:
            signal.signal(signal.SIGINT, signal.default_int_handler)
        _cancellers.pop()


@contextmanager
def suspend_alarms() -> Iterator[None]:
    """Suspend all alarms in the block, so that a result that was found in time is reported."""
    global _suspensions
    _suspensions += 1
    try:
        yield
    finally:
        _suspensions -= 1


@contextmanager
def defer_interrupts() -> Iterator[None]:
    """Postpone Ctrl-C and time limits until the end of the block."""
    interrupts: list[None] = []
    with suspend_alarms(), cancel_on_interrupt(lambda: interrupts.append(None)):
        yield
    if interrupts:
        raise KeyboardInterrupt
