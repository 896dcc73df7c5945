"""Run the `oneleader` command. Prefer `run_cli`: starting an interpreter costs more than most commands do."""

import gc
import logging
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import BinaryIO

import pytest

from oneleader.cli.main import app, main
from oneleader.cli.output.status_line import LOGGED_STATUS
from tests.paths import PYTHONPATH

HOLDS, VIOLATED, BAD_INPUT, UNKNOWN = 0, 1, 2, 3
DEPRECATION_FILTERS = (
    "error::DeprecationWarning",
    "error::PendingDeprecationWarning",
    "error::FutureWarning",
    # Ray's own agents call this function, and a cluster cannot start without them.
    "ignore:'asyncio.get_event_loop_policy' is deprecated:DeprecationWarning:ray._common.utils",
)
"""The warning filters of a new interpreter, to which those of pytest do not apply."""


@dataclass(frozen=True)
class Result:
    """The exit status and output of a command. A traceback fails the test, because no command may print one.

    The periodic status of a slow command is omitted, because it depends on the speed of the machine."""

    returncode: int
    stdout: str
    stderr: str

    def __post_init__(self) -> None:
        assert "Traceback" not in self.stderr, self.stderr

    @property
    def output(self) -> str:
        """Standard output followed by standard error."""
        return self.stdout + self.stderr


def run_cli(
    *arguments: str | Path, cwd: Path | None = None, env: Mapping[str, str] | None = None, stdin: str | bytes = ""
) -> Result:
    """Run a command in this process, through the same entry point as the installed script.

    `env` is added to the environment. Variables that are read at startup, such as PYTHONPATH, need `run_cli_process`.
    """
    with ExitStack() as files:
        source, stdout, stderr = (files.enter_context(tempfile.TemporaryFile()) for _ in range(3))
        source.write(stdin.encode() if isinstance(stdin, str) else stdin)
        source.seek(0)
        with (
            pytest.MonkeyPatch.context() as patch,
            _preserve_process_state(),
            _redirect("stdin", 0, source),
            _redirect("stdout", 1, stdout),
            _redirect("stderr", 2, stderr),
        ):
            patch.setattr(sys, "argv", ["oneleader", *map(str, arguments)])
            patch.setitem(vars(app), "main", partial(app.main, prog_name="oneleader"))
            for name, value in (env or {}).items():
                patch.setenv(name, value)
            if cwd is not None:
                patch.chdir(cwd)
            with pytest.raises(SystemExit) as exited:
                main()
        return Result(exited.value.code or 0, _read(stdout), LOGGED_STATUS.sub("", _read(stderr)))


def run_cli_process(*arguments: str | Path, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> Result:
    """Run a command in a new interpreter. `env` is added to the environment."""
    process = subprocess.run(
        cli_command(*arguments),
        cwd=cwd,
        env=cli_environment(**(env or {})),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    return Result(process.returncode, process.stdout, LOGGED_STATUS.sub("", process.stderr))


def cli_command(*arguments: str | Path) -> list[str]:
    """Return the command line for a test that manages the process itself, for example to send it signals."""
    return [sys.executable, "-m", "oneleader", *map(str, arguments)]


def cli_environment(**changes: str) -> dict[str, str]:
    """Return an environment in which a new interpreter imports this checkout."""
    return {**os.environ, "PYTHONPATH": PYTHONPATH, "PYTHONWARNINGS": ",".join(DEPRECATION_FILTERS), **changes}


@contextmanager
def _redirect(name: str, descriptor: int, file: BinaryIO) -> Iterator[None]:
    """Redirect the descriptor as well as the stream, so that the output of child processes is captured."""
    saved_stream, saved_descriptor = getattr(sys, name), os.dup(descriptor)
    os.dup2(file.fileno(), descriptor)
    mode, errors = ("w" if descriptor else "r"), ("backslashreplace" if name == "stderr" else "strict")
    try:
        with open(descriptor, mode, buffering=1, encoding="utf-8", errors=errors, closefd=False) as stream:
            setattr(sys, name, stream)
            yield
    finally:
        setattr(sys, name, saved_stream)
        os.dup2(saved_descriptor, descriptor)
        os.close(saved_descriptor)


@contextmanager
def _preserve_process_state() -> Iterator[None]:
    """Undo the changes that commands make because they expect to own the process."""
    signal_handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    log_handlers, log_level = logging.root.handlers, logging.root.level
    gc_was_enabled = gc.isenabled()
    logging.root.handlers = []
    try:
        yield
    finally:
        for number, handler in signal_handlers.items():
            signal.signal(number, handler)
        logging.root.handlers = log_handlers
        logging.root.setLevel(log_level)
        if gc_was_enabled:
            gc.enable()


def _read(file: BinaryIO) -> str:
    file.seek(0)
    return file.read().decode()
