"""Manage the checkpoint file, or tape, from which a liveness check resumes.

See `modelcheck/native/c/liveness_checkpoint.c`.
"""

import hashlib
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from ctypes import c_void_p
from dataclasses import field
from pathlib import Path

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.native.source import declare_functions
from oneleader.spec.immutable import immutable


class Tape:
    """A checkpoint file. The library of the first graph opens it, and the libraries of later graphs share it."""

    def __init__(self, path: Path, seconds: float, cleanup: ExitStack, on_error: Callable[[str], None]) -> None:
        self._path = path
        self._seconds = seconds
        self._cleanup = cleanup
        self._on_error = on_error
        self._handle: int | None = None
        self.is_resumed = path.exists()

    def attach(self, explorer: Explorer, graph: c_void_p) -> None:
        """Make a new graph replay and record its steps."""
        declare_functions(explorer.core, "liveness_checkpoint.c")
        if self._handle is None and (handle := explorer.core.tape_open(os.fsencode(self._path), self._seconds)):
            self._handle = handle
            self._cleanup.callback(self._close, explorer)
        model_digest = int.from_bytes(hashlib.sha256(explorer.emitted.text.encode()).digest()[:8])
        explorer.core.graph_taped(graph, self._handle, model_digest)

    def _close(self, explorer: Explorer) -> None:
        if error := explorer.core.tape_close(self._handle):
            self._on_error(os.strerror(error))


@immutable
class TapedLimits(Limits):
    """The limits of the searches for one property, whose graphs share a checkpoint."""

    tape: Tape | None = field(default=None, compare=False)


def get_tape(limits: Limits) -> Tape | None:
    return limits.tape if isinstance(limits, TapedLimits) else None


@contextmanager
def checkpoint_graphs(path: Path | None, limits: Limits, on_error: Callable[[str], None]) -> Iterator[Limits]:
    """Yield the limits with which the graphs of one property are checkpointed in `path`, unless that is None.

    The time limit counts from when the file has been read. `on_error` receives the reason if the file could not be
    written completely.
    """
    with ExitStack() as cleanup:
        yield (
            limits if path is None else TapedLimits(**vars(limits), tape=Tape(path, limits.seconds, cleanup, on_error))
        )


def seconds_left(limits: Limits, spent: float) -> float:
    """Return the time that remains for another search of the same property. Zero means no limit.

    When resuming, the whole limit is returned: reading the checkpoint does not count, and the graphs measure the time
    from its end themselves.
    """
    if not limits.seconds or ((tape := get_tape(limits)) is not None and tape.is_resumed):
        return limits.seconds
    return max(limits.seconds - spent, sys.float_info.min)  # A limit that has run out must not turn into no limit.
