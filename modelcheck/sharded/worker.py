"""A worker that owns one shard of a search and stores replicas of others. It executes one call at a time."""

import os
import tempfile
from dataclasses import replace
from pathlib import Path

from oneleader.modelcheck.base.memory import get_default_memory_limit, is_in_memory
from oneleader.modelcheck.native.bindings.engine import Words
from oneleader.modelcheck.native.bindings.shard import PackedStates, Shard, ShardStatistics
from oneleader.modelcheck.sharded.journal import Journal, JournalRecord
from oneleader.spec.immutable import immutable

BATCH_BYTES = 16 << 20
"""The maximum size of the batch that a worker produces for each other worker in one round."""
MAX_BUFFERED_ROUNDS = 8
"""The number of rounds of batches that can be in memory at once, while being built, copied, sent and received."""
ROUND_SECONDS = 0.25
MAX_BATCHES_PER_SECOND = 2000
"""The maximum batch rate of all workers together, because the coordinator schedules every batch."""
FOR_LARGE_FILES = Path("/var/tmp")


@immutable
class Task:
    """The configuration of a worker.

    `text` is the model's C source. `memory_bytes`, or the free memory if it is 0, is divided among the `sharers`
    workers on the machine. If `folder` is None, the worker uses `temporary_folder()`.
    """

    text: str
    number: int
    parts: int
    threads: int
    memory_bytes: int
    sharers: int
    folder: Path | None


@immutable
class Round:
    """A worker's report after a round. `sent` is the size in bytes of its batch for each worker."""

    figures: ShardStatistics
    sent: tuple[int, ...] = ()


def temporary_folder() -> Path:
    """Return the temporary directory, or /var/tmp if that is on disk and the temporary directory is in memory."""
    usual = Path(tempfile.gettempdir())
    is_better = is_in_memory(usual) and os.access(FOR_LARGE_FILES, os.W_OK) and not is_in_memory(FOR_LARGE_FILES)
    return FOR_LARGE_FILES if is_better else usual


class Worker:
    def __init__(self) -> None:
        self._part: Shard | None = None
        self._copies: dict[int, Journal] = {}

    @property
    def part(self) -> Shard:
        assert self._part is not None
        return self._part

    def is_there(self) -> bool:
        return True

    def open(self, task: Task) -> int:
        """Start with an empty shard, and return the preferred number of states per read request."""
        self.close()
        if task.folder is not None and not task.folder.is_dir():
            raise NotADirectoryError(0, f"the directory {task.folder} does not exist on a worker's machine")
        self._folder = task.folder or temporary_folder()
        self._part = Shard(task.text, task.number, task.parts, task.threads, self._folder)
        self.back_to(0, task)
        return min(self._batch_bytes, BATCH_BYTES) // self._part.state_bytes + 1

    def close(self) -> None:
        part, self._part = self._part, None
        if part is not None:
            part.close()
        for of in list(self._copies):
            self.forget(of)

    def cancel(self) -> None:
        """Interrupt the current call. This is thread-safe."""
        if (part := self._part) is not None:
            part.cancel()

    def back_to(self, levels: int, task: Task) -> None:
        """Discard all but the first `levels` levels, and recompute the memory budget, as sharing may have changed."""
        self._task = task
        self.part.forget_tables()
        memory = -(-(task.memory_bytes or get_default_memory_limit()) // task.sharers)
        self._batch_bytes = min(memory // (4 * MAX_BUFFERED_ROUNDS) or BATCH_BYTES, BATCH_BYTES * task.parts)
        if memory and task.parts > 1:
            memory = max(memory - MAX_BUFFERED_ROUNDS * self._batch_bytes, 1)
        self.part.roll_back(levels, memory)
        for copy in self._copies.values():
            copy.roll_back(levels)

    def step(self, *batches: PackedStates) -> tuple[Round | PackedStates, ...]:
        """Receive batches and expand more of the level. Return a Round followed by one batch for each worker."""
        for batch in batches:
            self.part.take(batch)
        seconds = max(ROUND_SECONDS, self._task.parts**2 / MAX_BATCHES_PER_SECOND)
        outgoing = self.part.expand(seconds, self._batch_bytes)
        return Round(self._collect_figures(), tuple(map(len, outgoing))), *outgoing

    def alone(self) -> Round:
        """Expand more of the level as the only worker, and finish the level once nothing is left."""
        self.part.expand(ROUND_SECONDS, self._batch_bytes)
        figures = self._collect_figures()
        return Round(figures) if figures.left else self.finish()

    def finish(self, *batches: PackedStates) -> Round:
        """Receive the last batches and finish the level."""
        for batch in batches:
            self.part.take(batch)
        self.part.finish()
        return Round(self._collect_figures())

    def _collect_figures(self) -> ShardStatistics:
        figures = self.part.read_statistics()
        return replace(figures, disk_bytes=figures.disk_bytes + sum(copy.size for copy in self._copies.values()))

    def before(self, level: int, state: Words) -> Words | None:
        return self.part.find_predecessor(level, state)

    def read(self, level: int, first: int, count: int) -> PackedStates:
        return self.part.read(level, first, count)

    def restore(self, states: PackedStates) -> None:
        self.part.restore(states)

    def restored(self) -> int:
        return self.part.finish_restore()

    # Replicas of other workers' shards
    # -----------------------------------------------------------------------------------

    def keep(self, of: int, level: int, states: PackedStates) -> None:
        if of not in self._copies:
            self._copies[of] = Journal.open_temporary(self._folder)
        self._copies[of].add(level, of, self._task.parts, states)

    def pieces(self, of: int) -> list[JournalRecord]:
        return self._copies[of].pieces if of in self._copies else []

    def copied(self, piece: JournalRecord) -> bytes:
        return self._copies[piece.part].read(piece)

    def forget(self, of: int) -> None:
        if of in self._copies:
            self._copies.pop(of).close()
