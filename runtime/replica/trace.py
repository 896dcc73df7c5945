"""Record a node's steps as NDJSON, one line per step, so that they can be validated against the model."""

import contextlib
import logging
from collections.abc import Callable, Iterator, Mapping
from io import SEEK_END, FileIO
from pathlib import Path
from typing import Any

import msgspec

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.replica.replica import TakenStep

log = logging.getLogger("oneleader")

VERSION = 2
STREAMS = ("/dev/stdout", "/dev/stderr", "/dev/fd/", "/proc/self/fd/")
"""The names of inherited descriptors, which may lead to a log file."""
LINE_STARTS = (b'{"cluster":', b'{"oneleader-trace":', b'{"event":', b'{"arguments":')
"""How a trace can start. After a rotation of the file, its first line is a step."""


@contextlib.contextmanager
def record_trace(path: Path, settings: Settings, process: Process[Any, Any]) -> Iterator[Callable[[TakenStep], None]]:
    """Yield a callback that appends each step to the trace file. Each run starts with a header line.

    A line is written after its step's disk write and messages. A killed process therefore leaves at most one step
    without a line, and at most one truncated line. Enter this only while the state file is locked, or a second process
    that was started by mistake would interleave its lines.

    If a later write fails, the trace ends there and the node keeps running.

    Raises:
        OSError: The file holds something else, or cannot be opened, or its header cannot be written.
    """
    _require_trace(path)
    encode = msgspec.json.Encoder(order="deterministic").encode
    with path.open("a+b", buffering=0) as file:
        header = (
            encode(header_of(process, settings.config.cluster, settings.me, settings.sizes, settings.founders)) + b"\n"
        )
        try:
            _append(file, (b"" if _ends_with_newline(file) else b"\n") + header)
        except OSError as error:
            raise OSError(f"cannot write the trace {path}: {error.strerror}") from error
        is_writable, has_steps = True, False

        def record(took: TakenStep) -> None:
            nonlocal is_writable, has_steps
            if not is_writable:
                return
            is_new_run = has_steps and took.number == 1  # the process has restarted, as after a crash
            has_steps = True
            try:
                _append(file, (header if is_new_run else b"") + encode(line_of(took)) + b"\n")
            except OSError as error:
                is_writable = False
                log.error("stopped recording; the trace %s ends before step %d: %s", path, took.number, error)

        yield record


def _require_trace(path: Path) -> None:
    """Raise `OSError` if appending would damage a file of another kind, such as a configuration or a state file."""
    if not path.is_file() or str(path).startswith(STREAMS):
        return
    # Closing a descriptor of the state file would release SQLite's lock, but the node then stops in any case.
    with path.open("rb") as file:
        start = file.readline(max(map(len, LINE_STARTS))).rstrip(b"\n")
    is_torn = start.startswith(b'{"') and any(known.startswith(start) for known in LINE_STARTS)
    if not start.startswith(LINE_STARTS) and not is_torn and path.stat().st_size > 0:
        raise OSError(f"{path} already exists, and is not a trace; move it, or set `trace` to another path")


def _append(file: FileIO, line: bytes) -> None:
    """Write all of `line`, retrying after partial writes. May raise `OSError`."""
    written = file.write(line)
    while written < len(line):  # the disk is almost full, or a signal interrupted the write
        line = line[written:]
        written = file.write(line)


def _ends_with_newline(file: FileIO) -> bool:
    """Return whether the file ends with a complete line. A killed process may have left a partial one."""
    if not file.seekable() or file.seek(0, SEEK_END) == 0:  # a pipe cannot hold an earlier partial line
        return True
    file.seek(-1, SEEK_END)
    return file.read(1) == b"\n"


def header_of(
    process: Process[Any, Any], cluster: str, me: Name, sizes: Mapping[str, int], founders: frozenset[int] = frozenset()
) -> dict[str, Any]:
    """Return the header line that precedes the steps of a run."""
    return {
        "oneleader-trace": VERSION,
        "protocol": process.protocol,
        "spec_sha256": process.spec_sha256,
        "spec_identity": process.spec[0],
        "cluster": cluster,
        "process": [me.kind, me.number],
        "sizes": sizes,
        **({"founders": sorted(founders)} if founders else {}),
    }


class Line(msgspec.Struct, omit_defaults=True, gc=False):
    """One recorded step: the event, the resulting state, and the messages sent."""

    event: str
    state: Any
    step: int
    arguments: tuple[Any, ...] = ()
    sender: Name | None = msgspec.field(name="from", default=None)
    letter: int | None = None
    message: Any = None
    name: str = ""
    sent: tuple[tuple[str, int, int, Any], ...] = ()


def line_of(took: TakenStep) -> Line:
    """Convert a step to its trace line.

    The first line of a run gives the sequence number of the run's first message. Later messages are numbered
    consecutively.
    """
    received = took.letter
    sent = tuple([(to.kind, to.number, letter.number, letter.message) for to, letter in took.sent])
    if received is not None:
        event, name, message = took.event, "", received.message
        number: int | None = received.number
    else:
        event, name, message = took.event, took.name, None
        number = took.first if took.number == 1 else None
    return Line(event, took.after, took.number, took.arguments, took.sender, number, message, name, sent)
