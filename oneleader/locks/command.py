"""Run a command under a `Lock` or a `Once`, as `oneleader run URL` does."""

from __future__ import annotations

import contextlib
import logging
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence

from oneleader.locks.jobs import Once
from oneleader.locks.lock import Lock, LockLostError
from oneleader.runtime import exec_with_parent
from oneleader.runtime.command import FORWARDED_SIGNALS, STOP_SIGNALS

log = logging.getLogger("oneleader")

CHECK_INTERVAL_SECONDS = 0.02


class _ExitError(Exception):
    """Leaves a block without completing its claim."""

    def __init__(self, status: int) -> None:
        self.status = status


def run_with_lock(lock: Lock, line: Sequence[str], grace: float) -> int:
    """Run a command whenever the lock is held, until it exits by itself, and return its exit status.

    When the lock is lost, the command gets SIGTERM, and SIGKILL after `grace` seconds.
    """
    supervisor, status = _Supervisor(line), None
    try:
        with supervisor.handle_signals():
            while status is None:
                with contextlib.suppress(LockLostError), lock as lease:
                    status = supervisor.run({"ONELEADER_TOKEN": str(lease.token)}, lease.held, grace)
    except _ExitError as stopped:
        return stopped.status
    return status


def run_once(job: Once, line: Sequence[str]) -> int:
    """Run a command if the current slot can be claimed, and return its exit status, or 0 if it is skipped."""
    supervisor = _Supervisor(line)
    try:
        with supervisor.handle_signals(), job as claim:
            if claim is not None:
                variables = {"ONELEADER_TOKEN": str(claim.token), "ONELEADER_SLOT": claim.slot.isoformat()}
                if status := supervisor.run(variables, lambda: True, 0.0):
                    raise _ExitError(status)
    except _ExitError as stopped:
        return stopped.status
    return 0


class _Supervisor:
    """Runs a command in its own process group, and forwards signals to it."""

    def __init__(self, line: Sequence[str]) -> None:
        self._line = line
        self._child: subprocess.Popen[bytes] | None = None
        self._is_waiting = True
        self._stop_signal: int | None = None
        self._must_suspend = False

    @contextlib.contextmanager
    def handle_signals(self) -> Iterator[None]:
        """Forward signals to the command. A stopping signal raises `_ExitError` while waiting to start it."""
        previous = {number: signal.signal(number, self._handle_signal) for number in FORWARDED_SIGNALS}
        try:
            yield
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

    def run(self, variables: Mapping[str, str], may_run: Callable[[], bool], grace: float) -> int | None:
        """Return the command's exit status as a shell would, or None if it was stopped and should run again."""
        self._is_waiting = self._must_suspend = False
        previous = signal.signal(signal.SIGTSTP, self._request_suspension)
        try:
            return self._run(variables, may_run, grace)
        finally:
            signal.signal(signal.SIGTSTP, previous)

    def _run(self, variables: Mapping[str, str], may_run: Callable[[], bool], grace: float) -> int | None:
        launcher = sys.executable, "-IS", exec_with_parent.__file__, str(os.getpid())
        child = subprocess.Popen((*launcher, *self._line), env={**os.environ, **variables}, start_new_session=True)
        self._child = child
        try:
            if self._stop_signal is not None:  # it arrived while the command was starting
                self._signal_group(self._stop_signal)
            while child.poll() is None and may_run():
                with contextlib.suppress(subprocess.TimeoutExpired):
                    child.wait(CHECK_INTERVAL_SECONDS)
                if self._must_suspend:
                    self._suspend(may_run)
            if child.returncode is not None:
                return child.returncode if child.returncode >= 0 else 128 - child.returncode
            self._signal_group(signal.SIGTERM)
            with contextlib.suppress(subprocess.TimeoutExpired):
                child.wait(grace)
        finally:
            self._signal_group(signal.SIGKILL)  # also kills any processes it left behind
            child.wait()
            self._child = None
        # This comes last, because logging blocks while nobody reads the standard error stream.
        log.warning("stopped %s, because the lock was lost", self._line[0])
        self._is_waiting = True
        return None if self._stop_signal is None else 128 + self._stop_signal

    def _request_suspension(self, *_: object) -> None:
        self._must_suspend = True

    def _suspend(self, may_run: Callable[[], bool]) -> None:
        """Suspend the command and this process for Ctrl-Z, which does not reach the command's session by itself."""
        self._must_suspend = False
        self._signal_group(signal.SIGSTOP)
        signal.signal(signal.SIGTSTP, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTSTP)
        signal.signal(signal.SIGTSTP, self._request_suspension)
        if may_run():
            self._signal_group(signal.SIGCONT)

    def _handle_signal(self, number: int, _: object) -> None:
        self._signal_group(number)
        if number in STOP_SIGNALS:
            self._stop_signal = number
            if self._is_waiting:
                self._is_waiting = False
                raise _ExitError(128 + number)

    def _signal_group(self, number: int) -> None:
        if self._child is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._child.pid, number)
