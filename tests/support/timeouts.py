"""A timer for pytest-timeout that fails one test and does not use SIGALRM, which the product's time limits need.

The built-in thread method would kill the process without running the test's cleanup, which leaves its servers running.
Here it is only the last resort, for a test that is stuck in native code; xdist then replaces the worker.

The product does not fork beside a program's threads. The timer, xdist's receiver and the threads that earlier tests
left behind would thus turn off the forking paths, so only the threads that a test starts count as its program's.
"""

import signal
import sys
import threading
from collections.abc import Generator
from types import FrameType

import pytest
import pytest_timeout

from oneleader.modelcheck.base import threads

ATTEMPTS = 5
"""A test is interrupted again if it swallows the exception, or if its cleanup hangs too."""
MAX_RETRY_SECONDS = 10.0

_CANCELLED = pytest.StashKey[threading.Event]()
_HAS_EXPIRED = pytest.StashKey[bool]()
_TIMER = pytest.StashKey[threading.Thread]()


class Timeout(BaseException):
    """Not an `Exception`, so that the code under test does not handle it and Hypothesis does not retry the example."""


def pytest_timeout_set_timer(item: pytest.Item, settings: pytest_timeout.Settings) -> bool:
    cancelled = item.stash[_CANCELLED] = threading.Event()

    def interrupt(_: int, __: FrameType | None) -> None:
        __tracebackhide__ = True
        if not cancelled.is_set():
            item.stash[_HAS_EXPIRED] = True
            raise Timeout(f"the test did not finish within {settings.timeout:g} seconds")

    def watch() -> None:
        if cancelled.wait(settings.timeout) or pytest_timeout.is_debugging():
            return
        for _ in range(ATTEMPTS):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR2)
            if cancelled.wait(min(settings.timeout, MAX_RETRY_SECONDS)):
                return
        pytest_timeout.timeout_timer(item, settings)

    signal.signal(signal.SIGUSR2, interrupt)
    item.stash[_TIMER] = threads.mark_fork_safe(threading.Thread(target=watch, name="test timeout", daemon=True))
    item.stash[_TIMER].start()
    return True


def pytest_timeout_cancel_timer(item: pytest.Item) -> bool:
    if _CANCELLED in item.stash:
        item.stash[_CANCELLED].set()
        item.stash[_TIMER].join()
    return True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Fail a test that has swallowed its timeout, as `asyncio.gather(return_exceptions=True)` does."""
    report = yield
    if item.stash.get(_HAS_EXPIRED, False) and not report.failed:
        report.outcome, report.longrepr = "failed", "The test continued only because its timeout interrupted it."
    item.stash[_HAS_EXPIRED] = False
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Generator[None, object, object]:
    # A new thread can get the ID of one that has ended, but not its outermost frame.
    earlier, find_all = _find_outermost_frames(), threads.find_foreign_threads
    del earlier[threading.get_ident()]

    def find_threads_of_test() -> set[int]:
        return {ident for ident, _ in _find_outermost_frames().items() - earlier.items()} & find_all()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(threads, "find_foreign_threads", find_threads_of_test)
        return (yield)


def _find_outermost_frames() -> dict[int, FrameType]:
    outermost = {}
    for ident in list(sys._current_frames()):
        frame = sys._current_frames().get(ident)
        while frame is not None:
            outermost[ident], frame = frame, frame.f_back
    return outermost
