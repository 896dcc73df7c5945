"""Show in a log that a command is still running while a solver or a search reports nothing."""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

MAX_SILENCE_SECONDS = 10.0

_lock = threading.RLock()
# A forked process must not inherit a stream in the middle of a write.
os.register_at_fork(before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_lock.release)


@contextmanager
def report_with_heartbeat(report: Callable[[str], None]) -> Iterator[Callable[[str], None]]:
    """Yield a function that calls `report`, and report the elapsed time whenever it has not been called for a while.

    A terminal gets no heartbeat, because its status line shows the elapsed time.
    """
    if sys.stderr is None or (sys.stderr.isatty() and os.environ.get("TERM") != "dumb"):
        yield report
        return
    start = last_report = time.monotonic()
    finished = threading.Event()

    def report_now(line: str) -> None:
        nonlocal last_report
        with _lock:
            last_report = time.monotonic()
            report(line)

    def beat() -> None:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGALRM, signal.SIGTERM})  # for the main thread
        with suppress(OSError):  # the log was closed
            while not finished.wait(last_report + MAX_SILENCE_SECONDS - time.monotonic()):
                if time.monotonic() >= last_report + MAX_SILENCE_SECONDS:
                    report_now(f"still running after {time.monotonic() - start:.0f} s")

    thread = threading.Thread(target=beat, daemon=True)
    thread.start()
    try:
        yield report_now
    finally:
        finished.set()
        thread.join()
