"""Delay the default action of SIGTERM until the process has left its lock blocks and released the locks.

An application that handles or ignores SIGTERM itself is left alone.
"""

from __future__ import annotations

import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator

GRACE_SECONDS = 5.0
"""Seconds after which the process terminates even if a block is still running. That lock then expires."""
EXIT_STATUS = 128 + signal.SIGTERM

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
