"""Run one copy of the user's program across restarts, and collect its activity reports."""

import asyncio
import contextlib
import os
import re
import signal
import sys
import time
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from oneleader.addons.fault_injection.activity import Line
from oneleader.addons.fault_injection.listeners import Endpoint, Server
from oneleader.runtime.hosting.supervision import exec_with_parent
from oneleader.spec.immutable import immutable

POLL_HISTORY_LENGTH = 6
"""The number of poll times to keep. A call is noticed a few event loop iterations late, each with at most one poll."""


@immutable
class ActivityPatterns:
    """The output patterns that show activity.

    Either each line that matches `now` is a report, or a match of `since` starts activity that lasts until the process
    exits or prints a match of `until`.
    """

    now: re.Pattern[bytes] | None = None
    since: re.Pattern[bytes] | None = None
    until: re.Pattern[bytes] | None = None


@dataclass
class Copy:
    number: int
    command: tuple[str, ...]
    server: Server
    front: Endpoint
    folder: Path
    printed: ActivityPatterns | None
    """If None, the program reports activity by writing to a file or with an HTTP call."""
    calls: str
    """The URL that receives activity reports."""
    starts: int = 0
    process: asyncio.subprocess.Process | None = None
    lines: list[Line] = field(default_factory=list)
    _paused: bool = False
    _leads: bool = False
    _read: int = 0
    _rest: bytes = b""
    _known: tuple[int, int] = (0, 0)
    _looks: deque[float] = field(default_factory=lambda: deque([time.monotonic()], POLL_HISTORY_LENGTH))

    @property
    def name(self) -> str:
        return f"copy-{self.number}"

    def record_report(self, start: int) -> None:
        """Record an HTTP activity report from the process with the start number `start`."""
        if self.printed is None:
            self.lines.append(Line(self.number, start, self._looks[0], time.monotonic()))

    def _log_path(self) -> Path:
        return self.folder / f"{self.name}.log"

    def _work_path(self) -> Path:
        return self.folder / f"{self.name}.{self.starts}.{'out' if self.printed else 'work'}"

    def is_running(self) -> bool:
        return self.process is not None and self.process.returncode is None

    async def start(self) -> None:
        self.starts += 1
        self._read, self._rest, self._leads, self._paused = 0, b"", False, False
        self._looks.append(time.monotonic())
        work = self._work_path()
        work.touch()
        self._known = (0, work.stat().st_mtime_ns)
        around = self.server.build_launch_settings(self.front, self.command, self.folder)
        environment = {name: value for name, value in os.environ.items() if name not in around.removed}
        environment |= {**around.added, **dict(_environment(self, work))}
        with (work if self.printed else self._log_path()).open("ab") as output:
            self.process = await asyncio.create_subprocess_exec(
                *(sys.executable, "-I", exec_with_parent.__file__, str(os.getpid())),
                *around.command,
                env=environment,
                stdin=asyncio.subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

    def signal(self, number: signal.Signals, *, whole: bool = True) -> None:
        """Send a signal to the process group, or only to the process if `whole` is false."""
        if self.process is None:
            return
        self._paused = number is signal.SIGSTOP
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.process.pid, number) if whole else self.process.send_signal(number)

    async def kill(self) -> None:
        """Kill the process and its children, as a container ends with its first process."""
        if self.process is not None:
            self.signal(signal.SIGKILL)
            await self.process.wait()

    def poll_activity(self) -> None:
        """Record whether the copy has been active since the last poll."""
        before = time.monotonic()
        was_active = self._has_printed(self.printed) if self.printed else self._has_written()
        if was_active:
            self.lines.append(Line(self.number, self.starts, self._looks[-1], time.monotonic()))
        self._looks.append(before)

    def _has_written(self) -> bool:
        try:
            state = self._work_path().stat()
        except FileNotFoundError:
            return False
        known, self._known = self._known, (state.st_size, state.st_mtime_ns)
        return known != self._known

    def _has_printed(self, printed: ActivityPatterns) -> bool:
        with self._work_path().open("rb") as file:
            file.seek(self._read)
            new = file.read()
        self._read += len(new)
        *whole, self._rest = (self._rest + new).split(b"\n")
        if printed.now is not None:
            return any(printed.now.search(line) for line in whole)
        for line in whole:
            if printed.since is not None and printed.since.search(line):
                self._leads = True
            if printed.until is not None and printed.until.search(line):
                self._leads = False
        return self._leads and not self._paused and self._is_alive()  # it was alive when it had printed nothing more

    def _is_alive(self) -> bool:
        """Ask the OS whether the process is alive, because the event loop learns of an exit slightly later."""
        if self.process is None or self.process.returncode is not None:
            return False
        try:
            return os.waitid(os.P_PID, self.process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None
        except ChildProcessError:
            return False

    def read_output(self) -> str:
        """Return the output of the copy."""
        files = sorted(self.folder.glob(f"{self.name}.*.out")) if self.printed else [self._log_path()]
        return "".join(file.read_text("utf-8", "replace") for file in files if file.exists())


def _environment(copy: Copy, work: Path) -> Iterator[tuple[str, str]]:
    yield "HOSTNAME", copy.name
    yield "POD_NAME", copy.name
    yield "POD_NAMESPACE", "default"
    yield "ONELEADER_COPY", str(copy.number)
    yield "ONELEADER_WORK", os.devnull if copy.printed else str(work)
    yield "ONELEADER_WORK_URL", f"{copy.calls}/{copy.number}/{copy.starts}"
    yield "PYTHONUNBUFFERED", "1"
