"""Delay the default action of SIGTERM until the process has left its lock blocks and released the locks.

An application that handles or ignores SIGTERM itself is left alone.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator

GRACE_SECONDS = 5.0
"""Seconds after which the process terminates even if a block is still running. That lock then expires."""
EXIT_STATUS = 128 + signal.SIGTERM
SIGNAL_CHECK_SECONDS = 0.5
"""The longest time for which a lock blocks a thread without letting signal handlers run.

A signal does not wake the main thread if it arrives just before that thread blocks, or if another thread receives it.
`signal.set_wakeup_fd` would solve this, but it belongs to the application's event loop."""

_interrupts: list[Callable[[], bool]] = []
_terminating: set[int] = set()
"""Holds the process ID once SIGTERM has arrived."""

os.register_at_fork(after_in_child=_interrupts.clear)


def install_handler() -> None:
    """Handle SIGTERM if nothing else does. Python allows this only in the main thread."""
    if threading.current_thread() is threading.main_thread() and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:
        with contextlib.suppress(ValueError):  # a subinterpreter
            signal.signal(signal.SIGTERM, _handle_sigterm)


@contextlib.contextmanager
def delay_termination(interrupt: Callable[[], bool]) -> Iterator[None]:
    """Call `interrupt` on SIGTERM, and terminate the process once all such blocks have ended.

    `interrupt` runs in the signal handler, and returns whether to raise `SystemExit` in the main thread.
    """
    install_handler()
    _interrupts.append(interrupt)
    try:
        yield
    finally:
        with contextlib.suppress(ValueError):  # after a fork
            _interrupts.remove(interrupt)
        if os.getpid() in _terminating and not _interrupts:
            _send_sigterm()


def wait_interruptibly(wait: Callable[[float], object], seconds: float = math.inf) -> None:
    """Call `wait` with short timeouts until it returns a true value or `seconds` have passed."""
    deadline = time.monotonic() + seconds
    while (remaining := deadline - time.monotonic()) > 0:
        if wait(min(remaining, SIGNAL_CHECK_SECONDS)):
            return


@contextlib.contextmanager
def wake_periodically(loop: asyncio.AbstractEventLoop) -> Iterator[None]:
    """Wake an event loop regularly during the block, so that pending signal handlers run."""
    timer: asyncio.TimerHandle

    def reschedule() -> None:
        nonlocal timer
        timer = loop.call_later(SIGNAL_CHECK_SECONDS, reschedule)

    timer = loop.call_later(SIGNAL_CHECK_SECONDS, reschedule)
    try:
        yield
    finally:
        timer.cancel()


def _send_sigterm() -> None:
    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)


def _handle_sigterm(*_: object) -> None:
    if os.getpid() in _terminating or not _interrupts:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTERM)
        raise SystemExit(EXIT_STATUS)  # process 1 of a container survives the signal
    _terminating.add(os.getpid())
    deadline = threading.Timer(GRACE_SECONDS, _send_sigterm)
    deadline.daemon = True
    deadline.start()
    exits = [interrupt() for interrupt in tuple(_interrupts)]
    if any(exits):
        raise SystemExit(EXIT_STATUS)
