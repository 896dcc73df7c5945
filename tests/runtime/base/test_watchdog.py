"""A process that ends when its service goes on without the leadership."""

import subprocess
import sys
import threading

from oneleader.runtime.base.watchdog import EXIT_STATUS, enforce_exit_deadline

SECONDS = 20.0
"""For anything that has to happen at all."""


def test_watchdog_fires_after_leadership_loss() -> None:
    ended = threading.Event()
    with enforce_exit_deadline(0.01, lambda: False, lambda _: ended.set()):
        assert ended.wait(SECONDS)


def test_watchdog_spares_leader_and_block_that_exits_in_time() -> None:
    ended = threading.Event()
    with enforce_exit_deadline(0.01, lambda: True, lambda _: ended.set()):
        assert not ended.wait(0.1)
    with enforce_exit_deadline(SECONDS, lambda: False, lambda _: ended.set()):
        pass
    assert not ended.is_set()


def test_watchdog_kills_blocked_process() -> None:
    text = """
import time
from oneleader.runtime.base.watchdog import enforce_exit_deadline
with enforce_exit_deadline(0.05, lambda: False):
    while True:
        try:
            time.sleep(60)
        except BaseException:
            pass
"""
    done = subprocess.run([sys.executable, "-c", text], capture_output=True, text=True, timeout=60)
    assert done.returncode == EXIT_STATUS
    assert "still running 0.05 s after leadership was lost" in done.stderr
