"""Run `oneleader check` and `oneleader explore` as subprocesses of the language server."""

import asyncio
import os
import re
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import msgspec

from oneleader.modelcheck.base.run import ORIGIN_VARIABLE
from oneleader.modelcheck.evidence.table import BAD_INPUT, EXIT_STATUS, Answer
from oneleader.modelcheck.render.verdict_schema import VerdictFile
from oneleader.spec.immutable import immutable
from oneleader.spec.source import TextDecodeError, read_text

KILL_AFTER_SECONDS = 5.0
"""The seconds that a cancelled subprocess has to exit before it is killed."""
ADDRESS = re.compile(r"https?://\S+")
COUNTED = re.compile(r": ([\d,]+ states, |(safety )?holds\b)")
"""Matches a progress line of `oneleader check`, or the line for a size that it has decided."""


class CommandError(Exception):
    """A command failed. The message is its error output."""


@immutable
class CheckOutput:
    """The result of checking `text`.

    There is a verdict for each check that ran, and `answer` is that of the whole command.
    `copy` is the temporary file that was checked, `trace` is the counterexample file, if any, and `file` is the
    document's own path.
    """

    text: str
    verdicts: tuple[VerdictFile, ...]
    answer: Answer
    copy: Path
    trace: Path | None
    file: Path | None

    def choose_file(self) -> Path:
        """Return the editor's file if it has the checked text, so that edits are saved there, or else the copy."""
        with suppress(OSError, TextDecodeError):
            if self.file is not None and read_text(self.file) == self.text:
                return self.file
        return self.copy


def command(*arguments: str) -> tuple[str, ...]:
    """Return the command that runs Oneleader with this interpreter, without the current directory on `sys.path`."""
    return sys.executable, "-P", "-m", "oneleader", *arguments


class Workbench:
    """A temporary directory for checked texts, and the subprocesses that use it. `close` removes both."""

    def __init__(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="oneleader-lsp-"))
        self.running: set[int] = set()
        self.file_count = 0

    def close(self) -> None:
        for pid in tuple(self.running):
            _signal_group(pid, signal.SIGKILL)
        shutil.rmtree(self.folder, ignore_errors=True)

    async def start(
        self, *arguments: str, together: bool = False, origin: Path | None = None
    ) -> asyncio.subprocess.Process:
        """Start Oneleader in its own process group, so that it can be killed with its children.

        If `together` is true, standard error is merged into standard output. `origin` is the file of a checked copy.
        """
        process = await asyncio.create_subprocess_exec(
            *command(*arguments),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT if together else asyncio.subprocess.PIPE,
            start_new_session=True,
            env=None if origin is None else os.environ | {ORIGIN_VARIABLE: str(origin)},
        )
        self.running.add(process.pid)
        return process

    async def stop(self, process: asyncio.subprocess.Process) -> None:
        """Interrupt a process with SIGINT, and kill it if it does not exit in time."""
        if process.returncode is None:
            _signal_group(process.pid, signal.SIGINT)
            try:
                await asyncio.wait_for(process.wait(), KILL_AFTER_SECONDS)
            except TimeoutError:
                _signal_group(process.pid, signal.SIGKILL)
                await process.wait()
        self.running.discard(process.pid)

    async def check(self, text: str, file: Path | None, notify: Callable[[str], None]) -> CheckOutput:
        """Run plain `check` on `text`, reporting progress to `notify`. Cancellation stops the subprocess first.

        Raises:
            CommandError: The command produced no verdict.
        """
        self.file_count += 1
        folder = self.folder / str(self.file_count)
        folder.mkdir(parents=True)  # the system may have cleaned its temporary directory
        spec, trace = folder / (file.name if file is not None else "spec.elect"), folder / "counterexample.json"
        spec.write_bytes(text.encode(errors="replace"))
        process = await self.start("check", str(spec), "--json", "--trace", str(trace), "--progress", origin=file)
        assert process.stdout is not None and process.stderr is not None
        try:
            errors, printed = await asyncio.gather(_read_errors(process.stderr, notify), process.stdout.read())
            status = await process.wait()
        finally:
            await self.stop(process)
        if status not in EXIT_STATUS.values():
            raise CommandError(errors if status == BAD_INPUT else f"the check exited with status {status}\n{errors}")
        if not printed:
            raise CommandError(errors)
        decoded = msgspec.json.decode(printed, type=VerdictFile | tuple[VerdictFile, ...])
        verdicts = decoded if isinstance(decoded, tuple) else (decoded,)
        answer = next(answer for answer, own in EXIT_STATUS.items() if own == status)
        has_counterexample = answer is Answer.VIOLATED and trace.exists()
        return CheckOutput(text, verdicts, answer, spec, trace if has_counterexample else None, file)

    async def explore(self, checked: CheckOutput, *options: str) -> Explorer:
        """Open a counterexample in the explorer, or raise `CommandError`."""
        process = await self.start("explore", str(checked.choose_file()), str(checked.trace), *options, together=True)
        assert process.stdout is not None
        output = ""
        async for line in process.stdout:
            output += line.decode(errors="replace")
            match = ADDRESS.search(output)
            if match is not None:
                return Explorer(process, match[0], asyncio.create_task(_drain(process.stdout)))
        await self.stop(process)
        raise CommandError(output.strip() or "the explorer exited immediately")


@immutable
class Explorer:
    """A running explorer. Its output is drained, so that it never blocks on a full pipe."""

    process: asyncio.subprocess.Process
    address: str
    listening: asyncio.Task[None]


async def _drain(stream: asyncio.StreamReader) -> None:
    while await stream.read(1 << 16):
        pass


async def _read_errors(stream: asyncio.StreamReader, notify: Callable[[str], None]) -> str:
    """Pass progress lines to the callback as they arrive, and return all other output."""
    lines: list[str] = []
    async for line in stream:
        text = line.decode(errors="replace").rstrip()
        if text.startswith("oneleader: ["):  # The periodic status repeats the last line of progress.
            continue
        if COUNTED.search(text):
            notify(text)
        else:
            lines.append(text)
    return "\n".join(lines).strip()


def _signal_group(pid: int, number: signal.Signals) -> None:
    """Send a signal to a process group."""
    with suppress(ProcessLookupError):
        os.killpg(pid, number)
