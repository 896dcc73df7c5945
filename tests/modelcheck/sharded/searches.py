"""Searches in parts, and in one table, with all that has to be the same of them."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, Words, compile_model
from oneleader.modelcheck.native.bindings.shard import add_sharding
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.sharded.search import Distribution, ShardedSearch
from oneleader.modelcheck.sharded.worker import Worker
from oneleader.modelcheck.sharded.worker_pool import LocalPool, Promise, WorkerLostError, WorkerPlacement, WorkerPool

Found = tuple[Outcome, list[tuple[Words, ...] | None]]
"""With the way to each hit."""


def parted_explorer(model: Model, reductions: Reductions) -> Explorer:
    return compile_model(add_sharding(emit(model, reductions)))


def summarize_search(search: NativeSearch | ShardedSearch) -> Found:
    outcome = search.run()
    return replace(outcome, seconds=0, bytes=0), [search.trace(hit) for hit in outcome.hits]


def in_one_table(explorer: Explorer, limits: Limits) -> Found:
    with NativeSearch(explorer, replace(limits, memory_bytes=0)) as search:
        return summarize_search(search)


def by_team(explorer: Explorer, limits: Limits, team: WorkerPool, kept: Path | None = None) -> tuple[Found, str]:
    """With its remarks."""
    with ShardedSearch(explorer, limits, Distribution(team), kept) as search:
        return summarize_search(search), "\n".join((*search.resume_remarks, *search.remarks))


def by_workers(explorer: Explorer, limits: Limits, workers: int = 1, kept: Path | None = None) -> tuple[Found, str]:
    with LocalPool(limits.threads, workers) as team:
        return by_team(explorer, limits, team, kept)


class Gone:
    """In the place of a worker that is lost."""

    def __getattr__(self, method: str) -> Callable[..., None]:
        def called(*_: object) -> None:
            if method not in ("cancel", "close"):
                raise WorkerLostError

        return called


class Mortal(LocalPool):
    """Workers on machines as named. `fate` says, of each call's number and method, who is lost before it."""

    def __init__(self, machines: str, fate: Callable[[int, str], Sequence[int]]) -> None:
        super().__init__(1, len(machines))
        self.places = [WorkerPlacement(machine, 1) for machine in machines]
        self.calls: list[str] = []
        self._fate = fate

    def call(self, worker: int, method: str, *arguments: object, results: int = 1) -> list[Promise]:
        for lost in self._fate(len(self.calls), method):
            self._executors[lost].submit(self.workers[lost].close)
            gone: Any = Gone()
            self.workers[lost] = gone
        self.calls.append(method)
        return super().call(worker, method, *arguments, results=results)

    def replace_lost(self, tick: Callable[[], None]) -> set[int]:
        lost = {number for number, worker in enumerate(self.workers) if isinstance(worker, Gone)}
        for number in lost:
            self.workers[number] = Worker()
        return lost
