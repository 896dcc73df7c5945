"""Replicate the shards of a search, and restore them to the replacements of lost workers.

A level is committed once each shard is stored by its owner and by one other worker, on another machine if possible.
Committed levels therefore survive any failure that does not take both a shard and its replica. After such a failure,
the search restarts from scratch or from the `--resume` checkpoint.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import groupby
from typing import Any

from oneleader.modelcheck.sharded.journal import Journal, JournalRecord
from oneleader.modelcheck.sharded.worker import Task
from oneleader.modelcheck.sharded.worker_pool import Promise, WorkerPlacement, WorkerPool


def assign_replicas(places: Sequence[WorkerPlacement]) -> dict[int, int]:
    """Map each worker to the holder of its replica: the next worker on another machine, or else just the next one."""
    keepers_by_owner = {}
    for worker, place in enumerate(places):
        others = [*range(worker + 1, len(places)), *range(worker)]
        if others:
            keepers_by_owner[worker] = next(
                (other for other in others if places[other].machine != place.machine), others[0]
            )
    return keepers_by_owner


class ReplicaMap:
    """Tracks where the committed levels are stored.

    Any method may raise WorkerLostError, after which `restore_workers` repairs them.
    """

    def __init__(
        self, pool: WorkerPool, task: Callable[[int], Task], journal: Journal | None, tick: Callable[[], None]
    ) -> None:
        self._pool, self._task, self._journal, self._tick = pool, task, journal, tick
        self._workers = range(len(pool.places))
        self._shares: list[list[int]] = []
        """For each level, the number of states that each worker owns."""
        self._empty_workers = set(self._workers)
        """The workers whose own states have not been loaded."""
        self._keepers: dict[int, int] = {}
        """For each worker, the worker that holds a complete replica of its shard."""
        self._chunk_size = 1

    def _call(self, worker: int, method: str, *arguments: object) -> Promise:
        return self._pool.call(worker, method, *arguments)[0]

    def _wait(self, promises: Iterable[Promise]) -> list[Any]:
        return self._pool.results(list(promises), self._tick)

    def lose(self, lost: set[int]) -> None:
        """Record that these workers were replaced by empty ones."""
        self._empty_workers |= lost
        self._keepers = {owner: keeper for owner, keeper in self._keepers.items() if keeper not in lost}

    def restore_workers(self, levels: Sequence[int]) -> bool:
        """Restore the workers to exactly the levels with the given sizes.

        Return False, leaving the workers empty, if neither the replicas nor the journal can supply them. Raises
        CheckpointError if a copy is corrupt.
        """
        is_whole = self._empty_workers <= self._keepers.keys()
        if not is_whole:
            self._empty_workers = set(self._workers)
            self._keepers = {}
            self._shares = []
        del self._shares[len(levels) :]
        others = (worker for worker in self._workers if worker not in self._empty_workers)
        self._wait(self._call(worker, "back_to", len(self._shares), self._task(worker)) for worker in others)
        if self._empty_workers:
            opened = self._wait(self._call(worker, "open", self._task(worker)) for worker in self._empty_workers)
            self._chunk_size = min(opened)
        if self._journal is not None:
            self._journal.roll_back(len(levels))
        if is_whole:
            for worker in sorted(self._empty_workers):
                self._restore_from_replica(worker)
                self._empty_workers.remove(worker)
        else:
            if self._journal is not None:
                self._restore_from_journal(self._journal, levels)
            self._empty_workers.clear()
        self._rebalance_replicas()
        return len(self._shares) == len(levels)

    def _restore_from_replica(self, worker: int) -> None:
        keeper = self._keepers[worker]
        by_level = _group_by_level(self._wait([self._call(keeper, "pieces", worker)])[0])
        for level, shares in enumerate(self._shares):
            for piece in by_level.get(level, ()):
                self._wait([self._call(worker, "restore", self._call(keeper, "copied", piece))])
            (count,) = self._wait([self._call(worker, "restored")])
            assert count == shares[worker], "a copy is whole before it counts"

    def _restore_from_journal(self, journal: Journal, levels: Sequence[int]) -> None:
        by_level = _group_by_level(journal.pieces)
        for level, size in enumerate(levels):
            for piece in by_level.get(level, ()):
                states = journal.read(piece)
                owners = [piece.part] if piece.parts == len(self._workers) else self._workers
                self._wait(self._call(worker, "restore", states) for worker in owners)
            self._shares.append(self._wait(self._call(worker, "restored") for worker in self._workers))
            if sum(self._shares[-1]) != size:
                raise journal.make_corruption_error()

    def _rebalance_replicas(self) -> None:
        """Replicate the shards whose replica is missing or is not on the preferred worker."""
        wanted = {
            owner: holder
            for owner, holder in assign_replicas(self._pool.places).items()
            if self._keepers.get(owner) != holder
        }
        self._wait(self._call(holder, "forget", owner) for owner, holder in wanted.items())
        for level, shares in enumerate(self._shares):
            self._copy(level, shares, wanted, None)
        before = {owner: self._keepers[owner] for owner in wanted if owner in self._keepers}
        self._keepers |= wanted
        self._wait(self._call(holder, "forget", owner) for owner, holder in before.items())

    def add(self, shares: list[int]) -> None:
        """Commit a finished level, given the number of states that each worker owns."""
        self._copy(len(self._shares), shares, self._keepers, self._journal)
        self._shares.append(shares)

    def _copy(self, level: int, shares: list[int], keepers: dict[int, int], journal: Journal | None) -> None:
        if not keepers and journal is None:
            return
        for first in range(0, max(shares), self._chunk_size):
            read = {
                worker: self._call(worker, "read", level, first, self._chunk_size)
                for worker, share in enumerate(shares)
                if first < share and (worker in keepers or journal is not None)
            }
            kept = [
                self._call(keepers[owner], "keep", owner, level, states)
                for owner, states in read.items()
                if owner in keepers
            ]
            for worker, states in read.items():
                if journal is not None:
                    journal.add(level, worker, len(shares), self._wait([states])[0])
            self._wait(kept)


def _group_by_level(pieces: Iterable[JournalRecord]) -> dict[int, list[JournalRecord]]:
    return {level: list(group) for level, group in groupby(pieces, lambda piece: piece.level)}
