"""Run checks in a forked process.

A process pool would start a thread, and the engines do not fork their own workers while there is one.
"""

from __future__ import annotations

import json
import os
import select
import signal
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import BinaryIO, NoReturn, TextIO

from oneleader.modelcheck.base.run import POLL_INTERVAL_SECONDS, RunContext, is_only_thread
from oneleader.modelcheck.base.signals import defer_interrupts, ignore_ctrl_c


class Child:
    """The results of a forked process. There is no `pipe` if the system has refused to fork."""

    def __init__(self, pipe: BinaryIO | None, run: RunContext) -> None:
        self._pipe = pipe
        self._run = run
        self._lines: list[bytes] = []

    def has_output(self, seconds: float = 0.0) -> bool:
        """Return whether the next task has ended, or does so within `seconds`."""
        if self._pipe is None:
            return True
        poller = select.poll()
        poller.register(self._pipe)
        return bool(poller.poll(1000 * seconds))

    def read_result(self, index: int) -> str:
        """Wait for a task, and return its result as JSON, or "" after a failure. Raises like `run.check`."""
        if self._pipe is None:
            return ""
        while len(self._lines) <= index:
            if self.has_output(POLL_INTERVAL_SECONDS):
                self._lines.append(self._pipe.readline())
            else:
                self._run.check()
        return self._lines[index].decode() if self._lines[index].endswith(b"\n") else ""


def may_fork(run: RunContext) -> bool:
    """Return whether the user allows a second process, and forking is safe."""
    is_main_thread = threading.current_thread() is threading.main_thread()
    return run.jobs > 1 and sys.platform == "linux" and is_main_thread and is_only_thread()


@contextmanager
def start_child(tasks: Sequence[Callable[[], object]], run: RunContext) -> Iterator[Child]:
    """Fork a process that runs some tasks in order, and stop it at the end of the block."""
    with ExitStack() as cleanup:
        try:
            reader, writer = os.pipe()
            pipe = cleanup.enter_context(os.fdopen(reader, "rb", buffering=0))
            with defer_interrupts(), os.fdopen(writer, "w", encoding="utf-8") as output:
                if (child := os.fork()) == 0:
                    _run_child(tasks, output)
                cleanup.callback(_stop_child, child)
        except OSError:  # The system refuses to fork.
            pipe = None
        yield Child(pipe, run)


def _run_child(tasks: Sequence[Callable[[], object]], output: TextIO) -> NoReturn:
    try:
        ignore_ctrl_c()
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        for task in tasks:
            output.write(json.dumps(task()) + "\n")
            output.flush()
    finally:
        os._exit(0)


def _stop_child(child: int) -> None:
    with suppress(ChildProcessError):  # An embedding program may have collected it.
        if os.waitpid(child, os.WNOHANG)[0] == 0:
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
