"""Run the workers of a search as Ray actors, which exchange batches through Ray's object store."""

import errno
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib import import_module
from itertools import cycle, islice
from typing import Any, Self

from oneleader.modelcheck.base.ray_cluster import ClusterError, Machine, list_machines, on
from oneleader.modelcheck.native.errors import BuildError
from oneleader.modelcheck.sharded.worker import Task, Worker
from oneleader.modelcheck.sharded.worker_pool import POLL_INTERVAL_SECONDS, Promise, WorkerLostError, WorkerPlacement

MAX_WORKERS_PER_CORE = 8
"""The maximum number of workers per core. Each is a process of at least 100 MB that no search limit accounts for."""


class _RemoteWorker(Worker):
    """A worker whose errors about the compiler name its machine, because the user's own may have a working one."""

    def __init__(self, host: str) -> None:
        super().__init__()
        self._host = host

    def open(self, task: Task) -> int:
        try:
            return super().open(task)
        except BuildError as problem:
            raise type(problem)(f"on the machine {self._host}, {problem}; install gcc or clang there") from None


class RayPool:
    """A pool of workers on the connected Ray cluster. Use it as a context manager.

    By default there is one worker per machine, and each worker gets an equal share of its machine's cores. Raises
    ClusterError if there are too few cores for `workers`.
    """

    def __init__(self, workers: int | None = None, threads: int | None = None) -> None:
        self._ray = import_module("ray")  # This module must be importable without Ray.
        available = list_machines()
        if workers is not None and workers > (
            most := MAX_WORKERS_PER_CORE * sum(machine.cores for machine in available)
        ):
            raise ClusterError(f"this cluster has enough cores for at most {most} workers; lower --workers")
        chosen = list(islice(cycle(available), workers or len(available)))
        self._actor = self._ray.remote(enable_task_events=False)(_RemoteWorker)
        self._threads = threads
        self._cores = {machine.name: machine.cores // sharers for machine, sharers in Counter(chosen).items()}
        """The number of cores that each worker on a machine may request from Ray."""
        self.places = [self._make_place(machine, chosen.count(machine)) for machine in chosen]
        self.actors = [
            self._start_actor(machine, place, self._cores[machine.name])
            for machine, place in zip(chosen, self.places, strict=True)
        ]

    def _make_place(self, machine: Machine, sharers: int) -> WorkerPlacement:
        return WorkerPlacement(machine.name, self._threads or max(machine.cores // sharers, 1))

    def _start_actor(self, machine: Machine, place: WorkerPlacement, cores: int) -> Any:
        actor = self._actor.options(num_cpus=min(cores, place.threads), scheduling_strategy=on(machine.name))
        return actor.remote(machine.host)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for actor in self.actors:
            with suppress(WorkerLostError), _translate_ray_errors():
                self._ray.kill(actor)

    @property
    def where(self) -> str:
        def pluralize(count: int, noun: str) -> str:
            return f"{count} {noun}{'' if count == 1 else 's'}"

        on_machines = pluralize(len({place.machine for place in self.places}), "machine")
        threads = pluralize(sum(place.threads for place in self.places), "thread")
        return f"{pluralize(len(self.places), 'Ray worker')} on {on_machines}, with {threads} in total"

    def call(self, worker: int, method: str, *arguments: object, results: int = 1) -> list[Promise]:
        with _translate_ray_errors():
            promised = getattr(self.actors[worker], method).options(num_returns=results).remote(*arguments)
        return [promised] if results == 1 else list(promised)

    def results(self, promises: Sequence[Promise], tick: Callable[[], None]) -> list[Any]:
        waiting = list(promises)
        while waiting:
            tick()
            with _translate_ray_errors():
                _, waiting = self._ray.wait(waiting, num_returns=len(waiting), timeout=POLL_INTERVAL_SECONDS)
        with _translate_ray_errors():
            return list(self._ray.get(list(promises)))

    def replace_lost(self, tick: Callable[[], None]) -> set[int]:
        lost = set()
        for worker, answer in enumerate([self.call(to, "is_there")[0] for to in range(len(self.actors))]):
            try:
                self.results([answer], tick)
            except WorkerLostError:
                lost.add(worker)
        with _translate_ray_errors():
            available = list_machines()
            if not available:
                raise WorkerLostError
            for worker in sorted(lost):
                self._ray.kill(self.actors[worker])  # A worker that is merely unreachable must not come back.
                self._replace(worker, available)
        return lost

    def _replace(self, worker: int, available: list[Machine]) -> None:
        """Start a replacement on the machine with the fewest workers, preferring the worker's previous machine."""
        sharers = Counter(place.machine for number, place in enumerate(self.places) if number != worker)
        previous = self.places[worker].machine
        machine = min(available, key=lambda candidate: (sharers[candidate.name], candidate.name != previous))
        self.places[worker] = self._make_place(machine, sharers[machine.name] + 1)
        # Request no cores, because those that other jobs have taken in the meantime might never become free.
        self.actors[worker] = self._start_actor(machine, self.places[worker], 0)

    def dismiss(self) -> None:
        for worker in range(len(self.actors)):
            with suppress(WorkerLostError):
                self.call(worker, "close")


@contextmanager
def _translate_ray_errors() -> Iterator[None]:
    """Re-raise a worker's own exception, and convert Ray's errors to Lost, or to OSError if storage is full."""
    from ray.exceptions import ObjectStoreFullError, OutOfDiskError, RayError, RayTaskError

    try:
        yield
    except (RayError, ConnectionError) as error:
        cause: BaseException = error
        while isinstance(cause, RayTaskError):
            cause = cause.cause
        if isinstance(cause, OutOfDiskError | ObjectStoreFullError):
            raise OSError(errno.ENOSPC, "Ray's object store is full") from error
        if isinstance(cause, RayError | ConnectionError):
            raise WorkerLostError from error
        raise cause from None
