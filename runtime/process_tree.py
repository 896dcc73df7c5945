"""Start a command under a `guardian`, and control it together with all of its descendants."""

from __future__ import annotations

import contextlib
import json
import math
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from oneleader.runtime import guardian

FORWARDED_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT, signal.SIGUSR1, signal.SIGUSR2)
"""The signals that are forwarded to the command while it runs."""
STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT)
"""The signals that stop the supervisor while the command is not running."""


def list_ignored_signals() -> frozenset[int]:
    """Return the signals that are ignored, as under `nohup`, except for those that Python ignores by itself."""
    ignored = {number for number in signal.valid_signals() if signal.getsignal(number) is signal.SIG_IGN}
    return frozenset(ignored - {signal.SIGPIPE, signal.SIGXFSZ})


def _list_inherited_descriptors() -> list[int]:
    """Return the open files that the caller has passed on. Those that Python opens are not inheritable."""
    descriptors = []
    for path in Path("/dev/fd").glob("*"):
        with contextlib.suppress(OSError):  # the one that lists the directory has been closed
            if os.get_inheritable(int(path.name)):
                descriptors.append(int(path.name))
    return descriptors


@dataclass(frozen=True)
class Command:
    """A command line. When it is stopped, its processes have `grace` seconds to exit before they are killed."""

    line: tuple[str, ...]
    grace: float
    ignored_signals: frozenset[int] = field(default_factory=list_ignored_signals)
    """Create the command before any signal handler is installed, so that it inherits the original dispositions."""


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
        self._ending: Ending | None = None
        blocked = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())  # the guardian inherits this mask
        try:
            self._guardian = subprocess.Popen(
                (sys.executable, "-IS", guardian.__file__, str(remote.fileno())),
                env={**os.environ, **variables},
                pass_fds=(remote.fileno(), *_list_inherited_descriptors()),
            )
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
            remote.close()
        self._send("start", command.line, list(command.ignored_signals), list(blocked), command.grace, deadline)

    def fileno(self) -> int:
        """Return a descriptor that becomes readable when `poll` has something to do."""
        return self._channel.fileno()

    def poll(self) -> Ending | None:
        """Return how the command ended, once none of its descendants is left."""
        while self._ending is None:
            try:
                data = self._channel.recv(4096, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return None
            except ConnectionError:  # the guardian did not read the last messages
                data = b""
            self._reply += data
            if not data:
                returncode, was_stopped = json.loads(self._reply or b"[null, false]")
                self._ending = Ending(-signal.SIGKILL if returncode is None else returncode, was_stopped)
                self._guardian.wait()
        return self._ending

    def close(self) -> None:
        """Kill whatever is left, and wait until it has ended."""
        self._channel.close()
        self._guardian.wait()

    def forward(self, number: int) -> None:
        """Send SIGTERM to every descendant, or another signal to those in the command's process group."""
        self._send("forward", number)

    def stop(self) -> None:
        """Send SIGTERM to every descendant, and SIGKILL to those that are left after the grace period."""
        self._send("stop")

    def kill(self) -> None:
        self._send("kill")

    def extend(self, deadline: float) -> None:
        self._send("extend", deadline)

    def set_suspended(self, is_suspended: bool) -> None:
        """Suspend or resume every descendant. Suspended ones get no grace period."""
        self._send("suspend", is_suspended)

    def _send(self, *message: object) -> None:
        with contextlib.suppress(OSError):  # the guardian has exited
            self._channel.sendall(json.dumps(message).encode() + b"\n")
