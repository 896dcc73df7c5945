"""Manage the checkpoint file, or tape, from which a liveness check resumes.

See `modelcheck/native/liveness_checkpoint.c`.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from ctypes import c_char_p, c_double, c_int, c_uint64, c_void_p
from dataclasses import dataclass
from pathlib import Path

from oneleader.modelcheck.native.engine import Explorer


@dataclass
class _Tape:
    """A checkpoint file. The library of the first graph opens it, and the libraries of later graphs share it."""

    path: Path
    seconds: float
    closing: ExitStack
    failed: Callable[[str], None]
    was_there: bool
    handle: c_void_p | None = None


_tape: ContextVar[_Tape | None] = ContextVar("_tape", default=None)


@contextmanager
def checkpoint_graphs(path: Path | None, seconds: float, failed: Callable[[str], None]) -> Iterator[None]:
    """Checkpoint all graphs that are created in the block, which must belong to one property.

    Args:
        path: The checkpoint file, or None to disable checkpoints.
        seconds: The time limit, counted from when the file has been read. Zero means no limit.
        failed: Receives the reason if the file could not be written completely.
    """
    with ExitStack() as closing:
        tape = None if path is None else _Tape(path, seconds, closing, failed, path.exists())
        closing.callback(_tape.reset, _tape.set(tape))
        yield


def is_taped() -> bool:
    return _tape.get() is not None


def seconds_left(seconds: float, spent: float) -> float:
    """Return the time that remains for another search of the same property. Zero means no limit.

    When resuming, the whole limit is returned: reading the checkpoint does not count, and the graphs measure the time
    from its end themselves.
    """
    tape = _tape.get()
    return seconds if not seconds or (tape is not None and tape.was_there) else max(seconds - spent, 0.01)


def attach(explorer: Explorer, graph: c_void_p) -> None:
    """Attach a new graph to the current checkpoint, if there is one."""
    tape = _tape.get()
    library = explorer.core
    if tape is None:
        return
    library.tape_open.argtypes, library.tape_open.restype = [c_char_p, c_double], c_void_p
    library.tape_close.argtypes, library.tape_close.restype = [c_void_p], c_int
    library.graph_taped.argtypes, library.graph_taped.restype = [c_void_p, c_void_p, c_uint64], None
    if tape.handle is None:
        tape.handle = c_void_p(library.tape_open(os.fsencode(tape.path), tape.seconds))
        if tape.handle.value is not None:
            tape.closing.callback(_close, explorer, tape)
    model = int.from_bytes(hashlib.sha256(explorer.emitted.text.encode()).digest()[:8])
    library.graph_taped(graph, tape.handle, model)


def _close(explorer: Explorer, tape: _Tape) -> None:
    if error := explorer.core.tape_close(tape.handle):
        tape.failed(os.strerror(error))
