"""Start a command under a `guardian`, and control it together with all of its descendants."""

import contextlib
import json
import math
import os
import pkgutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from oneleader.runtime.hosting.supervision import guardian
from oneleader.runtime.hosting.supervision.process_inheritance import (
    IGNORED_BY_PYTHON,
    list_blocked_signals,
    list_ignored_signals,
    list_inherited_descriptors,
    read_environment,
)

FAULT_SIGNALS = frozenset(
    {signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGSYS, signal.SIGTRAP}
)
BACKGROUND_SIGNALS = frozenset({signal.SIGTTIN, signal.SIGTTOU})
"""The signals with which a terminal stops a background job that uses it."""
FORWARDED_SIGNALS = frozenset(signal.valid_signals()).difference(
    (signal.SIGKILL, signal.SIGSTOP, signal.SIGCHLD), FAULT_SIGNALS, BACKGROUND_SIGNALS, IGNORED_BY_PYTHON
)
"""The signals that a handler forwards to the command while it runs.

tini also forwards `IGNORED_BY_PYTHON`. A handler could not tell those from the ones that its own process causes.
"""
STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT)
"""The signals that ask a command and its supervisor to end."""
RUN_FROM_PIPE = "pipe = open({descriptor}, 'rb'); guardian = pipe.read({size}); pipe.close(); exec(guardian)"


@contextlib.contextmanager
def replace_handlers(numbers: Iterable[int], handler: Callable[[int, object], None] | int) -> Iterator[None]:
    """Install a handler during the block. Call this only in the main thread."""
    previous = {number: signal.signal(number, handler) for number in numbers}
    try:
        yield
    finally:
        for number, original in previous.items():
            signal.signal(number, signal.SIG_DFL if original is None else original)


def ignore_stray_stops() -> contextlib.AbstractContextManager[None]:
    """Ignore `BACKGROUND_SIGNALS` during the block, as tini does, unless a terminal can send them."""
    return replace_handlers(() if guardian.has_terminal() else BACKGROUND_SIGNALS, signal.SIG_IGN)


def suspend_process() -> None:
    """Take the default action of SIGTSTP, and return when this process continues."""
    with replace_handlers([signal.SIGTSTP], signal.SIG_DFL):
        signal.raise_signal(signal.SIGTSTP)


def _read_guardian() -> bytes:
    source = pkgutil.get_data(guardian.__name__, "guardian.py")
    assert source is not None
    return source


def _start_guardian(source: bytes, channel: int) -> subprocess.Popen[bytes]:
    """Pass the source through a pipe, because it would fill the process list as an argument."""
    reading, writing = os.pipe()
    with contextlib.suppress(BrokenPipeError), os.fdopen(writing, "wb") as pipe:
        try:
            process = subprocess.Popen(
                (sys.executable, "-ISc", RUN_FROM_PIPE.format(descriptor=reading, size=len(source)), str(channel)),
                pass_fds=(channel, reading, *list_inherited_descriptors()),
            )
        finally:
            os.close(reading)
        pipe.write(source)
    return process


@dataclass(frozen=True)
class Command:
    """A command line. When it is stopped, its processes have `grace` seconds to exit before they are killed."""

    line: tuple[str, ...]
    grace: float
    ignored_signals: frozenset[int] = field(default_factory=list_ignored_signals)
    """Create the command before any signal handler is installed, so that it inherits the original dispositions."""
    blocked_signals: frozenset[int] = field(default_factory=list_blocked_signals)
    guardian_source: bytes = field(default_factory=_read_guardian, repr=False)
    """Read in advance, because the package may be replaced or removed while the node waits to lead."""


class Ending(NamedTuple):
    """How a command ended."""

    returncode: int
    """The exit status, or the negative number of the signal that killed it."""
    was_stopped: bool
    """Whether `stop` or the deadline came before the command's own exit."""

    @property
    def status(self) -> int:
        """The exit status as a shell would report it."""
        return self.returncode if self.returncode >= 0 else 128 - self.returncode


class ProcessTree:
    """A running command. When it exits, its remaining descendants are stopped. If this process dies, all are killed.

    The command is also stopped at the monotonic time `deadline`, even if this process is paused then. Methods other
    than `poll` may be called from any thread and from signal handlers.
    """

    def __init__(self, command: Command, variables: Mapping[str, str], deadline: float = math.inf) -> None:
        self._channel, remote = socket.socketpair()
        self._reply = b""
        self.ignored_signals: list[int] = []
        """The forwarded signals that the command discarded, which are known once it has ended."""
        self._ending: Ending | None = None
        self._is_suspending = False
        """Whether SIGTSTP has been forwarded since the last SIGCONT."""
        blocked = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())  # the guardian inherits this mask
        try:
            self._guardian = _start_guardian(command.guardian_source, remote.fileno())
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
            remote.close()
        environment = read_environment() | {os.fsencode(name): os.fsencode(text) for name, text in variables.items()}
        # The guardian's Python may decode bytes differently, and Latin-1 carries any of them.
        program = {
            "line": [os.fsencode(word).decode("latin-1") for word in command.line],
            "environment": {name.decode("latin-1"): text.decode("latin-1") for name, text in environment.items()},
            "ignored": list(command.ignored_signals),
            "blocked": list(command.blocked_signals),
        }
        self._send("start", program, command.grace, deadline)

    def fileno(self) -> int:
        """Return a descriptor that becomes readable when `poll` has something to do."""
        return self._channel.fileno()

    def poll(self) -> Ending | None:
        """Return how the command ended, once none of its descendants is left.

        If a forwarded SIGTSTP has suspended the command, this process is suspended too, so that its shell notices.
        """
        while self._ending is None:
            try:
                data = self._channel.recv(4096, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return None
            except ConnectionError:  # the guardian did not read the last messages
                data = b""
            self._reply += data
            while self._reply.startswith(guardian.SUSPENDED):
                self._reply = self._reply.removeprefix(guardian.SUSPENDED)
                if self._is_suspending:
                    self._is_suspending = False
                    suspend_process()
            if not data:
                returncode, was_stopped, self.ignored_signals = json.loads(self._reply or b"[null, false, []]")
                self._ending = Ending(-signal.SIGKILL if returncode is None else returncode, was_stopped)
                self._guardian.wait()
        return self._ending

    def close(self) -> None:
        """Kill whatever is left, and wait until it has ended."""
        self._channel.close()
        self._guardian.wait()

    def forward(self, number: int) -> None:
        """Send a signal to the command alone, which decides what its descendants get."""
        if number in (signal.SIGTSTP, signal.SIGCONT):
            self._is_suspending = number == signal.SIGTSTP
        self._send("forward", number)

    def stop(self) -> None:
        """Send SIGTERM to every descendant, and SIGKILL to those that are left after the grace period."""
        self._send("stop")

    def kill(self) -> None:
        self._send("kill")

    def extend(self, deadline: float) -> None:
        self._send("extend", deadline)

    def _send(self, *message: object) -> None:
        with contextlib.suppress(OSError):  # the guardian has exited
            self._channel.sendall(json.dumps(message).encode() + b"\n")
