"""Coordinate the workers of a sharded breadth-first search.

The result equals that of a single-table search: no level starts before all workers have finished the previous one,
and the smallest state is chosen whenever several violate or witness a property.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import msgspec

from oneleader.modelcheck.base.signals import intercept_interrupts
from oneleader.modelcheck.evidence.outcome import Hit, Limits, Outcome, Progress, Status
from oneleader.modelcheck.native.bindings.checkpoint import RESUMED_REMARK, CheckpointError, get_checkpoint_path
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.native.bindings.shard import ShardStatistics
from oneleader.modelcheck.sharded.journal import Journal
from oneleader.modelcheck.sharded.replication import ReplicaMap
from oneleader.modelcheck.sharded.totals import Totals
from oneleader.modelcheck.sharded.worker import Round, Task
from oneleader.modelcheck.sharded.worker_pool import Promise, WorkerLostError, WorkerPool
from oneleader.spec.immutable import immutable

CHECKPOINT_INTERVAL_SECONDS = 60.0
"""The minimum time in seconds between `--resume` checkpoints. A checkpoint is taken only at the end of a level."""
PROGRESS_INTERVAL_SECONDS = 0.2
MAX_WORKER_FAILURES = 5
"""The search gives up after this many worker failures without completing a new level."""


@immutable
class Distribution:
    """The workers of a search and the directory for their files. If `folder` is None, each worker chooses its own."""

    pool: WorkerPool
    folder: Path | None = None


@dataclass
class Traffic:
    """Counters for the data that workers have exchanged, excluding replication."""

    rounds: int = 0
    batches: int = 0
    bytes: int = 0


class _SearchStoppedError(Exception):
    def __init__(self, status: Status) -> None:
        self.status = status


class ShardedSearch:
    """One run of an explorer that was compiled with `add_sharding`. Use it as a context manager.

    If `directory` is given, the search is checkpointed there and resumes from it; CheckpointError is raised if that
    fails. The memory limit applies to each machine and defaults to its free memory.
    """

    def __init__(
        self,
        explorer: Explorer,
        limits: Limits,
        distribution: Distribution,
        directory: Path | None = None,
        every: float = CHECKPOINT_INTERVAL_SECONDS,
    ) -> None:
        self.explorer = explorer
        self._limits = limits
        self._run = limits.run
        self._distribution = distribution
        self._pool = distribution.pool
        self._checkpoint_seconds = every
        self.resume_remarks: tuple[str, ...] = ()
        self._remarks: tuple[str, ...] = ()
        self.traffic = Traffic()
        self._totals = Totals()
        """The results of the committed levels."""
        self._next: list[ShardStatistics] = []
        """Each worker's results for the level in progress."""
        self._journal = None if directory is None else self._open_journal(directory)
        self._replicas = ReplicaMap(self._pool, self._task, self._journal, self._tick)
        self._is_cancelled = self._is_repaired = False
        self._began = self._last_checkpoint = self._last_report = time.monotonic()
        self._watch: Callable[[Progress], None] | None = None
        self._memory_bytes = self._disk_bytes = self._lost = self._restarts = 0
        self._on_disk_from: int | None = None

    def _open_journal(self, folder: Path) -> Journal:
        path = get_checkpoint_path(self.explorer.emitted, folder)
        try:
            journal = Journal.open_at(path)
        except OSError as error:
            raise CheckpointError(f"{path} cannot be used: {error.strerror}") from error
        try:
            if (note := journal.read_last_note()) is not None:
                self._totals = msgspec.json.decode(note, type=Totals)
                self.resume_remarks = (f"{RESUMED_REMARK} {len(self._totals.levels) - 1}",)
        except CheckpointError:
            journal.close()
            raise
        return journal

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with intercept_interrupts(lambda: None):
            self._pool.dismiss()
            if self._journal is not None:
                self._journal.close()

    def _task(self, worker: int) -> Task:
        places, text = self._pool.places, self.explorer.emitted.text
        sharers = sum(place.machine == places[worker].machine for place in places)
        threads, memory = places[worker].threads, self._limits.memory_bytes
        return Task(text, worker, len(places), threads, memory, sharers, self._distribution.folder)

    def cancel(self) -> None:
        """Ask the search to stop. This is thread-safe."""
        self._is_cancelled = True

    def _tick(self) -> None:
        now = time.monotonic()
        if self._is_cancelled or self._run.is_cancelled:
            raise _SearchStoppedError(Status.CANCELLED)
        if self._run.is_expired or (self._limits.seconds and now - self._began > self._limits.seconds):
            raise _SearchStoppedError(Status.TIME)
        if self._watch is not None and self._totals.levels and now - self._last_report > PROGRESS_INTERVAL_SECONDS:
            self._last_report, levels = now, self._totals.levels
            states = sum(levels) + sum(part.fresh for part in self._next)
            self._watch(Progress(states, levels[-1], len(levels) - 1, self._memory_bytes))

    def run(self, watch: Callable[[Progress], None] | None = None) -> Outcome:
        """Run the search, like `NativeSearch.run`. Raises NumberOverflowError, CheckpointError, or a worker's
        CompilerNotFoundError or CompilationError.
        """
        self._watch = watch
        self._began = time.monotonic()
        with intercept_interrupts(self.cancel):
            try:
                status = self._retry_on_worker_loss(self._search_levels)
            except _SearchStoppedError as stop:
                status = stop.status
            except MemoryError:
                status = Status.MEMORY
            except OSError as error:
                status = Status.DISK
                self._remarks += (f"states could not be written to or read from disk: {error.strerror}",)
            seconds = time.monotonic() - self._began
            self._watch = None
            totals = self._totals.add_level(self._next) if self._next else self._totals
            if self._limits.stop_at_violation and totals.is_violated(self.explorer.emitted):
                status = Status.VIOLATION
            self._remarks += tuple(self._save_final_checkpoint(status))
        return totals.outcome(self.explorer.emitted, status, seconds, self._memory_bytes)

    def _retry_on_worker_loss[T](self, work: Callable[[], T]) -> T:
        losses = farthest = 0
        is_lost = False
        while True:
            try:
                if is_lost:
                    lost = self._pool.replace_lost(self._tick)
                    self._replicas.lose(lost)
                    self._lost += len(lost)
                if not self._is_repaired and not self._replicas.restore_workers(self._totals.levels):
                    self._totals = Totals()
                    self._restarts += 1
                self._is_repaired = True
                return work()
            except WorkerLostError:
                depth = len(self._totals.levels)
                losses = 1 if depth > farthest else losses + 1
                farthest = max(depth, farthest)
                self._next = []
                self._is_repaired = False
                is_lost = True
                if losses == MAX_WORKER_FAILURES:
                    raise _SearchStoppedError(Status.LOST) from None

    def _search_levels(self) -> Status:
        emitted, limits = self.explorer.emitted, self._limits
        while limits.max_depth is None or len(self._totals.levels) <= limits.max_depth:
            if 0 < limits.max_states < sum(self._totals.levels):
                break
            self._search_level()
            totals = self._totals.add_level(self._next)
            if limits.stop_at_violation and totals.is_violated(emitted):
                return Status.VIOLATION
            if not totals.levels[-1]:
                with suppress(OSError):  # The answer does not depend on this checkpoint.
                    self._checkpoint()
                self._totals = msgspec.structs.replace(totals, levels=totals.levels[:-1])
                self._next = []
                return Status.VIOLATION if totals.is_violated(emitted) else Status.EXHAUSTED
            self._replicas.add([part.fresh for part in self._next])
            self._totals, self._next = totals, []
            if time.monotonic() - self._last_checkpoint >= self._checkpoint_seconds:
                self._checkpoint()
        return Status.DEPTH

    def _search_level(self) -> None:
        """Compute the next level in pipelined rounds.

        The batches from round n are transferred while round n + 1 is computed, and round n + 2 consumes them.
        """
        workers = range(len(self._pool.places))
        if len(workers) == 1:
            while self._collect_rounds(self._pool.call(0, "alone"))[0].figures.left:
                pass
            return
        empty_inboxes: list[list[Promise]] = [[] for _ in workers]

        def start_round(inboxes: list[list[Promise]]) -> list[list[Promise]]:
            return [self._pool.call(to, "step", *inboxes[to], results=1 + len(workers)) for to in workers]

        in_flight = deque(start_round(empty_inboxes) for _ in range(2))
        while True:
            promised = in_flight.popleft()
            rounds = self._collect_rounds([outputs[0] for outputs in promised])
            inboxes = [[promised[by][1 + to] for by in workers if rounds[by].sent[to]] for to in workers]
            self.traffic.rounds += 1
            self.traffic.batches += sum(map(len, inboxes))
            self.traffic.bytes += sum(sum(result.sent) for result in rounds)
            if not any(result.figures.left for result in rounds):
                break
            in_flight.append(start_round(inboxes))
        finished = [self._pool.call(to, "finish", *inboxes[to])[0] for to in workers]
        for promised in in_flight:  # These rounds had nothing to expand, but their input batches may have been lost.
            self._collect_rounds([outputs[0] for outputs in promised])
        self._collect_rounds(finished)

    def _collect_rounds(self, promises: list[Promise]) -> list[Round]:
        rounds: list[Round] = self._pool.results(promises, self._tick)
        self._next = [result.figures for result in rounds]
        self._memory_bytes = max(self._memory_bytes, sum(part.memory_bytes for part in self._next))
        self._disk_bytes = max(self._disk_bytes, sum(part.disk_bytes for part in self._next))
        if self._on_disk_from is None and any(part.is_on_disk for part in self._next):
            self._on_disk_from = len(self._totals.levels)
        return rounds

    def _checkpoint(self) -> None:
        if self._journal is not None and self._totals.levels:
            self._journal.commit(len(self._totals.levels), msgspec.json.encode(self._totals))
        self._last_checkpoint = time.monotonic()

    @property
    def remarks(self) -> tuple[str, ...]:
        """Notes for the user about how the search ran."""
        return (*self._remarks, *self._describe_execution())

    def _describe_execution(self) -> Iterator[str]:
        if self._pool.where:
            yield f"searched by {self._pool.where}"
        if self._lost:
            lost = "1 worker was" if self._lost == 1 else f"{self._lost} workers were"
            yield f"{lost} lost and replaced" + (", and the search was restarted" if self._restarts else "")
        if self._on_disk_from is not None:
            files = f"{self._disk_bytes / 2**20:,.1f} MiB of files"
            yield f"states were spilled to disk from depth {self._on_disk_from}: {files}"

    def _save_final_checkpoint(self, status: Status) -> Iterator[str]:
        if self._journal is None or status in (Status.EXHAUSTED, Status.VIOLATION):
            return
        try:
            self._checkpoint()
            yield f"a checkpoint is saved in {self._journal.name}"
        except OSError as error:
            yield f"the latest progress could not be saved to {self._journal.name}: {error.strerror}"

    def trace(self, hit: Hit) -> tuple[Words, ...] | None:
        """Reconstruct the same path as `NativeSearch.trace` by following the smallest predecessor in each level."""
        depth = hit.length - int(hit.checked.in_step)
        path: list[Words] = [hit.state]

        def walk_back() -> None:
            while len(self._totals.levels) < depth:  # Recompute the levels that were lost with their workers.
                self._search_level()
                self._replicas.add([part.fresh for part in self._next])
                self._totals = self._totals.add_level(self._next)
            while len(path) <= depth:
                workers = range(len(self._pool.places))
                requests = [self._pool.call(to, "before", depth - len(path), path[-1])[0] for to in workers]
                path.append(min(state for state in self._pool.results(requests, self._tick) if state is not None))

        self._is_cancelled = False
        self._run = self._run.without_deadline()
        self._began = time.monotonic()
        with intercept_interrupts(self.cancel):
            try:
                self._retry_on_worker_loss(walk_back)
            except _SearchStoppedError, MemoryError, OSError:
                return None
        return tuple(reversed(path))
