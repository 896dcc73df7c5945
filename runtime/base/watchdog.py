"""An optional watchdog that exits the process if a leadership block keeps running after leadership is lost.

A block may swallow its cancellation, or keep the event loop so busy that it is never cancelled. The watchdog is
therefore a thread, and nothing in the process can intercept its exit.
"""

import contextlib
import logging
import os
import threading
import time
from collections.abc import Callable, Iterator

log = logging.getLogger("oneleader")

EXIT_STATUS = 70
"""The exit status, which is EX_SOFTWARE in BSD's sysexits.h."""
LOG_TIMEOUT_SECONDS = 1.0
CHECKS_PER_DEADLINE = 10
"""How many times the watchdog checks leadership within the time limit."""


def end_process(after: float) -> None:
    """Exit immediately, without running the application's handlers or finishing its work.

    Even a log that blocks delays this by at most `LOG_TIMEOUT_SECONDS` seconds.
    """
    log_thread = threading.Thread(target=_log_exit, args=(after,), daemon=True)
    log_thread.start()
    log_thread.join(LOG_TIMEOUT_SECONDS)
    os._exit(EXIT_STATUS)


def _log_exit(after: float) -> None:
    log.critical(
        "exiting with status %d: a leadership block was still running %g s after leadership was lost",
        EXIT_STATUS,
        after,
    )


@contextlib.contextmanager
def enforce_exit_deadline(
    seconds: float, leads: Callable[[], bool], end: Callable[[float], None] = end_process
) -> Iterator[None]:
    """Call `end` if the `with` block is still running `seconds` after `leads()` was last true.

    Both `leads` and `end` are called from the watchdog's own thread.
    """
    finished = threading.Event()

    def watch() -> None:
        last_led_at = time.monotonic()
        while not finished.wait(seconds / CHECKS_PER_DEADLINE):
            now = time.monotonic()
            if leads():
                last_led_at = now
            elif now - last_led_at > seconds:
                end(seconds)
                return

    thread = threading.Thread(target=watch, name="leadership is over", daemon=True)
    thread.start()
    try:
        yield
    finally:
        finished.set()
