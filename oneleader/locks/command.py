"""Run a command under a `Lock` or a `Once`, as `oneleader run URL` does.

While it waits, a signal has its default effect, as on `flock`. While the command runs, it is forwarded, as by `tini`.
"""

import contextlib
import logging
import math
import os
import select
import signal
import sys
import time
from collections.abc import Callable, Iterator, Mapping

from oneleader.locks.jobs import Once
from oneleader.locks.lock import Lock, LockLostError
from oneleader.runtime.hosting.supervision.guardian import has_terminal
from oneleader.runtime.hosting.supervision.process_inheritance import IGNORED_BY_PYTHON
from oneleader.runtime.hosting.supervision.process_tree import (
    FORWARDED_SIGNALS,
    STOP_SIGNALS,
    Command,
    ProcessTree,
    ignore_stray_stops,
    replace_handlers,
    suspend_process,
)
from oneleader.runtime.hosting.supervision.stop_requests import StopRequests

log = logging.getLogger("oneleader")

CHECK_INTERVAL_SECONDS = 0.02
HARMLESS_SIGNALS = frozenset(
    number for number in signal.Signals if number.name in ("SIGCONT", "SIGINFO", "SIGURG", "SIGWINCH")
)
"""The forwarded signals that neither end nor suspend a process by default."""


class _ExitError(BaseException):
    """Leaves a block without completing its claim. `logging` would swallow an `Exception` from a signal handler."""

    def __init__(self, status: int) -> None:
        self.status = status


def run_with_lock(lock: Lock, command: Command) -> int:
    """Run a command whenever the lock is held, until it exits by itself, and return its exit status."""
    supervisor = _Supervisor(command)
    status = None
    try:
        with supervisor.handle_signals():
            while status is None:
                with contextlib.suppress(LockLostError), lock as lease:
                    status = supervisor.run({"ONELEADER_TOKEN": str(lease.token)}, lease.read_deadline)
    except _ExitError as stopped:
        return stopped.status
    return status


def run_once(job: Once, command: Command) -> int:
    """Run a command if the current slot can be claimed, and return its exit status, or 0 if it is skipped."""
    supervisor = _Supervisor(command)
    try:
        with supervisor.handle_signals(), job.claim_or_none() as claim:
            if claim is not None:
                variables = {"ONELEADER_TOKEN": str(claim.token), "ONELEADER_SLOT": claim.slot.isoformat()}
                if status := supervisor.run(variables, lambda: math.inf):
                    raise _ExitError(status)
    except _ExitError as stopped:
        return stopped.status
    return 0


class _Supervisor:
    """Runs a command, and forwards signals to it."""

    def __init__(self, command: Command) -> None:
        self._command = command
        self._signals: list[int] = []
        """The signals that have arrived since the command was due to start, and have not been passed on yet."""
        self._is_waiting = True
        self._was_interrupted = False
        self._exit: _ExitError | None = None
        self._polled = IGNORED_BY_PYTHON | (command.blocked_signals & FORWARDED_SIGNALS)
        """The signals that are blocked, and that are therefore fetched instead of being handled."""

    @contextlib.contextmanager
    def handle_signals(self) -> Iterator[None]:
        """Forward signals to the command. A fatal signal raises `_ExitError` while waiting to start it."""
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, self._polled)  # the background thread inherits this
        try:
            with replace_handlers(FORWARDED_SIGNALS, self._handle_signal):
                yield
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            if self._was_interrupted and has_terminal():  # a shell script goes on after Ctrl-C unless its child dies
                signal.signal(signal.SIGINT, signal.SIG_DFL)
                signal.raise_signal(signal.SIGINT)

    def run(self, variables: Mapping[str, str], read_deadline: Callable[[], float]) -> int | None:
        """Return the command's exit status as a shell would, or None if it was stopped and should run again."""
        self._is_waiting = False
        if self._exit is not None:  # Python discards an exception that interrupts a finalizer
            raise self._exit
        self._fetch_blocked_signals()  # these came while waiting
        deadline, saw_interrupt = read_deadline(), False
        with ignore_stray_stops(), contextlib.closing(ProcessTree(self._command, variables, deadline)) as tree:
            requests = StopRequests(self._command, tree)
            while True:
                self._signals += self._fetch_blocked_signals()
                while self._signals:
                    requests.forward(number := self._signals.pop(0), is_late=read_deadline() <= time.monotonic())
                    saw_interrupt |= number == signal.SIGINT
                if (ending := tree.poll()) is not None:
                    break
                if (current := read_deadline()) != deadline:
                    deadline = current
                    if deadline > -math.inf:
                        tree.extend(deadline)
                    else:
                        tree.stop()
                select.select([tree], [], [], CHECK_INTERVAL_SECONDS)
        if ending.was_stopped:
            # This comes last, because logging blocks while nobody reads the standard error stream.
            log.warning("stopped %s, because the lock was lost", self._command.line[0])
        if (status := requests.find_status(ending) if ending.was_stopped else ending.status) is None:
            self._resume_waiting()
            return None
        saw_interrupt |= signal.SIGINT in self._signals
        has_died = ending.was_stopped or ending.returncode == -signal.SIGINT
        self._was_interrupted = saw_interrupt and has_died and status == 128 + signal.SIGINT
        return status

    def _resume_waiting(self) -> None:
        """Act on the requests to stop that came after the command had ended."""
        self._is_waiting = True
        unsent, self._signals = self._signals, []
        for number in unsent:
            if number in STOP_SIGNALS:
                self._handle_signal(number, None)

    def _fetch_blocked_signals(self) -> list[int]:
        """Return the pending signals that other processes have sent. A write to a closed socket also raises one."""
        numbers = []
        if sys.platform == "linux":
            while (pending := signal.sigtimedwait(self._polled, 0)) is not None:
                if pending.si_pid != os.getpid():
                    numbers.append(pending.si_signo)
        return numbers

    def _handle_signal(self, number: int, _: object) -> None:
        if not self._is_waiting:
            self._signals.append(number)
        elif number in self._command.ignored_signals or number in HARMLESS_SIGNALS:
            pass
        elif number == signal.SIGTSTP:
            suspend_process()
        else:
            self._is_waiting, self._was_interrupted = False, number == signal.SIGINT
            self._exit = _ExitError(128 + number)
            raise self._exit
