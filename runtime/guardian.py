"""Run a command, and end all of its descendants. `process_tree` runs this file as a script: `guardian.py DESCRIPTOR`.

The guardian is a process of its own, so it still acts if its supervisor is killed or paused. On Linux it is a
subreaper: an orphan becomes its child, whatever session, process group or user the orphan has moved to. It forks once,
and the outer process cleans up if the inner one is killed. Other systems can only signal the command's process group.

With a controlling terminal, the command stays in the supervisor's process group, so that job control works as it does
without a supervisor. Otherwise it gets a group of its own, so that a signal to the supervisor's group arrives once.

Messages on the socket `DESCRIPTOR` are lines of JSON. The socket closes when no descendant is left.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import json
import math
import os
import select
import signal
import sys
import time
from collections.abc import Iterable
from typing import Any, NoReturn

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
SI_KERNEL = 0x80
KILL_INTERVAL_SECONDS = 0.02
MAX_WAIT_SECONDS = 1.0
CANNOT_EXECUTE, NOT_FOUND = 126, 127


def list_descendants() -> list[int] | None:
    """Return this process's descendants, parents first, or None if the system does not show them."""
    children: dict[int, list[int]] = {}
    try:
        if os.readlink("/proc/self") != str(os.getpid()):  # noqa: PTH115 (importing pathlib would delay the command)
            return None
    except OSError:
        return None
    for name in filter(str.isdecimal, os.listdir("/proc")):  # noqa: PTH208
        with contextlib.suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as status:  # noqa: PTH123
            children.setdefault(int(status.read().rpartition(b")")[2].split()[1]), []).append(int(name))
    descendants = children.pop(os.getpid(), [])
    for pid in descendants:
        descendants += children.pop(pid, [])
    return descendants


def send_signal(pids: Iterable[int], number: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(pid, number)


def reap_children() -> tuple[dict[int, int], bool]:
    """Return the wait status of each child that has ended, and whether any child is left."""
    statuses = {}
    with contextlib.suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            statuses[child[0]] = child[1]
        return statuses, True
    return statuses, False


def set_process_option(option: int, value: int) -> None:
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(option, ctypes.c_ulong(value), 0, 0, 0)


def has_terminal() -> bool:
    try:
        os.close(os.open("/dev/tty", os.O_RDONLY | os.O_NONBLOCK))
    except OSError:
        return False
    return True


def execute(line: list[str], ignored: list[int], blocked: list[int]) -> NoReturn:
    """Replace this process with the command, as a shell would."""
    for number in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
        with contextlib.suppress(OSError):
            signal.signal(number, signal.SIG_IGN if number in ignored else signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
    try:
        os.execvp(line[0], line)
    except OSError as error:
        if error.errno == errno.ENOEXEC:  # a script without a #! line
            os.execv("/bin/sh", ["sh", "-c", 'exec "$@"', "sh", *line])
        print(f"oneleader: {line[0]}: {error.strerror}", file=sys.stderr, flush=True)
        os._exit(NOT_FOUND if error.errno == errno.ENOENT else CANNOT_EXECUTE)


class Guardian:
    """The inner process, which starts the command and follows the supervisor's messages."""

    def __init__(self, channel: int) -> None:
        self._channel, self._received = channel, b""
        self._shares_group = has_terminal()
        self._pid = 0
        self._grace = 0.0
        self._deadline = math.inf
        """When the command must be stopped, unless the supervisor extends this."""
        self._kill_at = math.inf
        self._status: int | None = None
        self._is_stopped = self._is_terminated = self._is_suspended = self._is_orphaned = False

    def run(self) -> None:
        if not self._shares_group:
            os.setpgid(0, 0)
        woken, wake = os.pipe()
        os.set_blocking(wake, False)
        while not self._pid and not self._is_orphaned:
            self._receive()
        signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
        while self._reap():
            now = time.monotonic()
            if now >= self._kill_at:
                self._signal_all(signal.SIGKILL)
            next_at = min(self._deadline, max(self._kill_at, now + KILL_INTERVAL_SECONDS), now + MAX_WAIT_SECONDS)
            sources = [woken] if self._is_orphaned else [woken, self._channel]
            ready = select.select(sources, [], [], max(0.0, next_at - now))[0]
            if woken in ready:
                os.read(woken, 4096)
            if self._channel in ready:
                self._receive()
            elif time.monotonic() >= self._deadline:
                self._stop()
        with contextlib.suppress(OSError):
            os.write(self._channel, json.dumps([self._status, self._is_stopped]).encode())

    def _reap(self) -> bool:
        """Collect the children that have ended, and return whether any descendant is left."""
        statuses, has_children = reap_children()
        if self._status is None and self._pid in statuses:
            self._status = os.waitstatus_to_exitcode(statuses[self._pid])
            self._terminate()
        if has_children or self._status is None or list_descendants() is not None:
            return has_children
        with contextlib.suppress(OSError):  # without a subreaper, orphans can be found only through their group
            os.killpg(self._pid, 0 if time.monotonic() < self._kill_at else signal.SIGKILL)
            return time.monotonic() < self._kill_at
        return False

    def _receive(self) -> None:
        data = b""
        with contextlib.suppress(ConnectionError):
            data = os.read(self._channel, 65536)
        if not data:  # the supervisor has died, and its successor may start at any moment
            self._is_orphaned, self._kill_at = True, 0.0
        *lines, self._received = (self._received + data).split(b"\n")
        messages = [json.loads(line) for line in lines]
        if messages and messages[0][0] == "start" and ["stop"] not in messages:
            # Starting this process can take longer than the first deadline.
            messages[0][-1] = [message[-1] for message in messages if message[0] in ("start", "extend")][-1]
        for message in messages:
            self._handle(message)

    def _handle(self, message: list[Any]) -> None:
        match message:
            case ["start", line, ignored, blocked, grace, deadline]:
                self._grace, self._deadline = grace, deadline
                self._start(line, ignored, blocked)
            case ["extend", deadline]:
                self._deadline = deadline if self._kill_at == math.inf else math.inf
            case ["forward", number]:
                self._forward(number)
            case ["stop"]:
                self._stop()
            case ["kill"]:
                self._kill_at = 0.0
            case ["suspend", is_suspended]:
                self._is_suspended = is_suspended
                self._signal_all(signal.SIGSTOP if self._is_suspended else signal.SIGCONT)

    def _start(self, line: list[str], ignored: list[int], blocked: list[int]) -> None:
        guardian = os.getpid()
        if time.monotonic() >= self._deadline:
            self._pid, self._is_stopped = guardian, True
            return
        if (pid := os.fork()) == 0:
            set_process_option(PR_SET_PDEATHSIG, signal.SIGKILL)  # in case both guardian processes are killed
            if os.getppid() != guardian:
                os._exit(CANNOT_EXECUTE)
            if not self._shares_group:
                os.setpgid(0, 0)
            execute(line, ignored, blocked)
        self._pid = pid
        if not self._shares_group:
            with contextlib.suppress(OSError):  # here too, because a signal may be forwarded before the child runs
                os.setpgid(pid, pid)

    def _stop(self) -> None:
        self._is_stopped = self._is_stopped or self._status is None
        self._terminate()

    def _terminate(self) -> None:
        """Send SIGTERM to every descendant, unless that has been done, and start the grace period."""
        grace = 0.0 if self._is_suspended else self._grace
        self._kill_at = min(self._kill_at, min(time.monotonic(), self._deadline) + grace)
        self._deadline = math.inf
        if not self._is_terminated and not self._is_suspended:
            self._forward(signal.SIGTERM)

    def _forward(self, number: int) -> None:
        if number == signal.SIGTERM:
            self._is_terminated = True
            self._signal_all(number)
            if not self._is_suspended:  # a stopped process could not use its grace period
                self._signal_all(signal.SIGCONT)
        elif not self._shares_group:
            send_signal([-self._pid], number)
        elif not _was_sent_by_terminal(number):
            for pid in list_descendants() or [self._pid]:
                with contextlib.suppress(OSError):
                    if pid == self._pid or os.getpgid(pid) == os.getpgrp():
                        os.kill(pid, number)

    def _signal_all(self, number: int) -> None:
        descendants = list_descendants()
        send_signal([self._pid if self._shares_group else -self._pid] if descendants is None else descendants, number)


def _was_sent_by_terminal(number: int) -> bool:
    """Return whether the whole process group has got a signal. This process blocks it, so it would be pending."""
    if sys.platform == "linux":
        pending = signal.sigtimedwait([number], 0)
        return pending is not None and pending.si_code == SI_KERNEL
    else:
        return number in signal.sigpending() and signal.sigwait([number]) == number


def main(channel: int) -> None:
    """Run both guardian processes. All signals are already blocked."""
    os.set_inheritable(channel, False)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    set_process_option(PR_SET_CHILD_SUBREAPER, 1)
    if (inner := os.fork()) == 0:
        set_process_option(PR_SET_CHILD_SUBREAPER, 1)
        Guardian(channel).run()
    else:
        os.setsid()  # out of reach of a SIGKILL to the supervisor's process group
        os.waitpid(inner, 0)
        while reap_children()[1]:
            send_signal(list_descendants() or [], signal.SIGKILL)
            time.sleep(KILL_INTERVAL_SECONDS)
    os._exit(0)


if __name__ == "__main__":
    main(int(sys.argv[1]))
