"""Manage one shard of a disk-based or distributed search. This is the binding of `shard.c`.

The shard's files are anonymous, so nothing is left behind however the process ends.
"""

import ctypes
import errno
import os
import tempfile
from contextlib import ExitStack
from ctypes import byref, c_int, c_uint32, c_uint64, c_void_p
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING

from oneleader.modelcheck.native.bindings.engine import NumberOverflowError, Words
from oneleader.modelcheck.native.compilation.build import build, load
from oneleader.modelcheck.native.generation.emit import ModelSource
from oneleader.modelcheck.native.source import declare_functions, read_c_source
from oneleader.spec.immutable import immutable

if TYPE_CHECKING:
    from numpy import uint8
    from numpy.typing import NDArray

type PackedStates = bytes | NDArray[uint8]
"""Concatenated packed states. Ray copies an array only into its object store, but copies bytes again on the way out."""

BUCKETS = 64
_Counts = c_uint64 * BUCKETS


class _Options(ctypes.Structure):
    _fields_ = [("memory_bytes", c_uint64), ("threads", c_uint32), ("number", c_uint32), ("parts", c_uint32)]


class _Figures(ctypes.Structure):
    _fields_ = [
        *((name, c_uint64) for name in ("fresh", "steps", "left", "bounds", "memory_bytes", "disk_bytes", "on_disk")),
        ("logged", _Counts),
    ]


@immutable
class ShardStatistics:
    """A shard's statistics for the level under construction.

    `left` is the number of states still to expand. `bounds` and `covered` are bitsets. `hits` maps the index of a
    property to the smallest state that violates or witnesses it.
    """

    fresh: int
    steps: int
    left: int
    bounds: int
    covered: int
    hits: dict[int, Words]
    memory_bytes: int
    disk_bytes: int
    is_on_disk: bool


def add_sharding(emitted: ModelSource) -> ModelSource:
    """Return the model extended with the code for a sharded search."""
    return emitted.extend(read_c_source("shard.c"))


def _check_errno(error: int) -> None:
    if error == errno.ENOMEM:
        raise MemoryError
    if error:
        raise OSError(error, os.strerror(error))


def _allocate(length: int) -> NDArray[uint8]:
    import numpy  # Imported late, because it is slow to load and most commands do not need it.

    return numpy.empty(length, numpy.uint8)


def _as_pointer(states: PackedStates) -> bytes | int:
    """Return a value that ctypes accepts as a pointer to the states."""
    return states if isinstance(states, bytes) else states.ctypes.data


class Shard:
    """One shard of the state space, stored by BFS level. It must be closed.

    Any method may raise OSError or MemoryError. The constructor may also raise CompilerNotFoundError or
    CompilationError.
    """

    def __init__(self, text: str, number: int, parts: int, threads: int, folder: Path) -> None:
        self._core = load(build(text))
        declare_functions(self._core, "shard.c")
        sizes = (c_uint32 * 4)()
        self._core.search_sizes(sizes)
        self._words, self._properties, self._covers, _ = sizes
        self.state_bytes: int = 8 * self._words
        self._options = _Options(0, threads, number, parts)
        self._level_ends: list[tuple[int, ...]] = [(0,) * BUCKETS]
        """The number of states in each log, initially and after each level."""
        self._part: c_void_p | None = None
        self._free_lock = Lock()
        with ExitStack() as stack:
            self._files = [
                stack.enter_context(tempfile.TemporaryFile(buffering=0, dir=folder)).fileno()
                for _ in range(2 * BUCKETS + 2)
            ]
            self._logs = self._files[: 2 * BUCKETS : 2]
            self._exit_stack = stack.pop_all()

    def close(self) -> None:
        self.forget_tables()
        self._exit_stack.close()

    def forget_tables(self) -> None:
        """Free the in-memory tables. Call `roll_back` before using the shard again."""
        with self._free_lock:
            if self._part is not None:
                self._core.part_free(self._part)
            self._part = None

    def cancel(self) -> None:
        """Stop the current operation soon, after which the shard is unusable. This may be called from any thread."""
        with self._free_lock:
            if self._part is not None:
                self._core.part_cancel(self._part)

    def roll_back(self, levels: int, memory_bytes: int) -> None:
        """Start or restart the shard with only its first `levels` levels, and a memory limit (0 for none)."""
        self._options.memory_bytes = memory_bytes
        self.forget_tables()
        del self._level_ends[levels + 1 :]
        counts = dict(zip(self._logs, self._level_ends[-1], strict=True))
        for file in self._files:
            os.ftruncate(file, counts.get(file, 0) * self.state_bytes)
        files = (c_int * len(self._files))(*self._files)
        part = self._core.part_new(byref(self._options), files, _Counts(*self._level_ends[-1]))
        if part is None:
            raise MemoryError
        self._part = c_void_p(part)
        self._is_loaded = self._is_begun = False

    # Restoring a saved level -----------------------------------------------------------------------------------------

    def restore(self, states: PackedStates) -> None:
        """Add the states that belong to this shard to the next level. They must be new."""
        _check_errno(self._core.part_restore(self._part, _as_pointer(states), len(states) // self.state_bytes))

    def finish_restore(self) -> int:
        """End the restored level, and return its number of states."""
        return self._end_level()

    def read(self, level: int, first: int, count: int) -> PackedStates:
        """Return up to `count` states of a level, starting at index `first`, in the format of `restore`."""
        available = max(sum(self._level_ends[level + 1]) - sum(self._level_ends[level]) - first, 0)
        states = _allocate(min(count, available) * self.state_bytes)
        offset = 0
        for log, begin, end in zip(self._logs, self._level_ends[level], self._level_ends[level + 1], strict=True):
            skipped = min(first, end - begin)
            taken = min(count, end - begin - skipped)
            first, count = first - skipped, count - taken
            chunk = states[offset : offset + taken * self.state_bytes].data
            if chunk and os.preadv(log, [chunk], (begin + skipped) * self.state_bytes) != len(chunk):
                _check_errno(errno.EIO)
            offset += len(chunk)
        return states

    # Building the next level -----------------------------------------------------------------------------------------

    def _begin_level(self) -> None:
        if self._is_begun:
            return
        if not self._is_loaded:
            _check_errno(self._core.part_load(self._part))
        self._is_loaded = self._is_begun = True
        if len(self._level_ends) == 1:
            _check_errno(self._core.part_initial(self._part))
        else:
            self._select_level(len(self._level_ends) - 2)

    def _select_level(self, level: int) -> None:
        self._core.part_level(self._part, _Counts(*self._level_ends[level]), _Counts(*self._level_ends[level + 1]))

    def take(self, batch: PackedStates) -> None:
        """Add a batch of states that another shard found for this one."""
        self._begin_level()
        _check_errno(self._core.part_take(self._part, _as_pointer(batch), len(batch) // self.state_bytes))

    def expand(self, seconds: float, batch_bytes: int) -> list[PackedStates]:
        """Continue to expand the last level, and return the batch of outgoing states for each shard.

        The call returns after about `seconds`, or when about `batch_bytes` are waiting for other shards.
        """
        self._begin_level()
        _check_errno(self._core.part_expand(self._part, seconds, batch_bytes))
        _check_errno(self._core.part_settle(self._part, 0))
        return [self._outbox(number) for number in range(self._options.parts)]

    def _outbox(self, number: int) -> PackedStates:
        if not (length := self._core.part_outbox(self._part, number, None)):
            return b""
        out = _allocate(length)
        self._core.part_outbox(self._part, number, _as_pointer(out))
        return out

    def finish(self) -> None:
        """End the level. All shards must have finished expanding, and this one must have taken all their batches."""
        self._begin_level()
        _check_errno(self._core.part_settle(self._part, 1))
        self._end_level()
        self._is_begun = False

    def _end_level(self) -> int:
        self._level_ends.append(tuple(self._figures()[0].logged))
        return sum(self._level_ends[-1]) - sum(self._level_ends[-2])

    def _figures(self) -> tuple[_Figures, int, list[int]]:
        figures = _Figures()
        covered = (c_uint64 * (self._covers // 64 + 1))()
        hits = (c_uint64 * (self._properties * self._words))()
        self._core.part_figures(self._part, byref(figures), covered, hits)
        return figures, sum(word << 64 * i for i, word in enumerate(covered)), list(hits)

    def read_statistics(self) -> ShardStatistics:
        """Return the current statistics. Raises NumberOverflowError if a multiplication overflowed."""
        if self._core.search_too_large():
            raise NumberOverflowError("a computation in this spec overflows 64 bits")
        counters, covered, words = self._figures()
        states = (tuple(words[i : i + self._words]) for i in range(0, len(words), self._words))
        hits = {number: state for number, state in enumerate(states) if state[0]}
        taken = counters.memory_bytes, counters.disk_bytes, bool(counters.on_disk)
        return ShardStatistics(counters.fresh, counters.steps, counters.left, counters.bounds, covered, hits, *taken)

    def find_predecessor(self, level: int, state: Words) -> Words | None:
        """Return this shard's smallest predecessor of `state` in a level, or None.

        No further level can be built after this until `roll_back` is called.
        """
        array = c_uint64 * self._words
        out = array()
        self._select_level(level)
        _check_errno(self._core.part_before(self._part, array(*state), out))
        return tuple(out) if out[0] else None
