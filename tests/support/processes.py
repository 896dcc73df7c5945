"""Inspect running processes: through /proc on Linux, where `ps` may not be installed, and through `ps` elsewhere."""

import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from tests.support.waiting import eventually


def process_state(pid: int) -> str:
    """Return a process's state letter, such as T (stopped) or Z (zombie), or "" if there is no such process."""
    if sys.platform != "linux":
        return _run_ps("-o", "stat=", "-p", str(pid)).strip()[:1]
    try:
        return Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()[0]
    except OSError:
        return ""


def wait_until_blocked(pid: int) -> None:
    """Wait until all threads of a process sleep.

    If a signal arrives just before a call such as `time.sleep` blocks, CPython runs its handler only after the call."""

    def is_blocked() -> bool:
        threads = [int(path.name) for path in Path(f"/proc/{pid}/task").glob("*")]
        return all(process_state(thread) in ("S", "I") for thread in (*threads, pid))

    eventually(is_blocked, "the process to block")


def command_lines() -> dict[int, str]:
    """Return the command line of every process, by process ID."""
    if sys.platform != "linux":
        rows = (line.strip().partition(" ") for line in _run_ps("-eo", "pid=,args=").splitlines())
        return {int(pid): line for pid, _, line in rows}
    lines = {}
    for directory in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # the process has exited
            lines[int(directory.name)] = (directory / "cmdline").read_text(errors="replace").replace("\0", " ")
    return lines


def _run_ps(*options: str) -> str:
    return subprocess.run(["ps", *options], capture_output=True, text=True, check=False).stdout
