"""Run a compiler so that stopping it leaves neither processes nor files behind."""

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.native.compilation.library_cache import SCRATCH_PREFIX

Process = subprocess.Popen[bytes]


@contextmanager
def scratch_directory(parent: Path) -> Iterator[Path]:
    """Create a temporary directory. Only this process removes it, never a forked child."""
    owner = os.getpid()
    path = tempfile.mkdtemp(prefix=SCRATCH_PREFIX, dir=parent)
    try:
        yield Path(path)
    finally:
        if os.getpid() == owner:
            with defer_interrupts():
                shutil.rmtree(path, ignore_errors=True)


@contextmanager
def run_compiler(command: Sequence[str], log: Path) -> Iterator[Process]:
    """Start a compiler, and kill it together with its subprocesses if it is still running after the block.

    Its diagnostics go to `log`, and its temporary files to the same directory."""
    with ExitStack() as cleanup:
        with defer_interrupts(), log.open("wb") as errors:
            process = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=errors,
                env={**os.environ, "TMPDIR": str(log.parent.absolute())},
                process_group=0,
            )
            cleanup.callback(_stop, process, os.getpid())
        yield process


def has_exited(process: Process, seconds: float = 0) -> bool:
    """Return whether a process has exited, after waiting for at most `seconds`."""
    with defer_interrupts(), suppress(subprocess.TimeoutExpired):
        process.wait(seconds)
    return process.returncode is not None


def _stop(process: Process, owner: int) -> None:
    if process.returncode is None and os.getpid() == owner:
        with defer_interrupts():
            # macOS reports a group that has only zombies with PermissionError.
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
