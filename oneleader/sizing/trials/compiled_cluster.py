"""Run trials in `cluster.c`, which gives the same results as `ReplicaCluster` in a fraction of the time."""

import ctypes
import weakref
from array import array
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from ctypes import POINTER, c_double, c_int, c_int64, c_void_p
from dataclasses import replace
from itertools import count
from pathlib import Path
from random import Random
from typing import Any

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.native.compilation.build import (
    QUICKLY_COMPILED,
    CompilationError,
    CompilerNotFoundError,
    Target,
    clamp_level,
    load,
)
from oneleader.modelcheck.native.compilation.precompile import finish_build, start_build
from oneleader.modelcheck.native.errors import BuildError
from oneleader.runtime.configuration.lease_terms import MAX_PROMISE_SECONDS, LeaseTerms
from oneleader.runtime.protocol.process import Name, Process, Timer
from oneleader.runtime.replica.fast_failover import PREVOTE_STAGGER_FRACTION, STAGGER_FRACTION
from oneleader.runtime.replica.lease.confirmation import MAX_SENT_MESSAGES
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.sizing.trials.cluster import Processes, Timings, TrialCluster
from oneleader.sizing.trials.distributions import Constant, Distribution, Uniform
from oneleader.sizing.trials.step_cache import MAX_TIMERS, NONE, StepCache
from oneleader.sizing.trials.world import World

MAX_CACHED_STEPS = 200_000
"""A cache with more steps is replaced when the next trial starts. Specs with counters keep reaching new states."""

# These constants and the layouts below are repeated in cluster.c.
MAX_MEMBERS, RANDOM_BYTES = 32, 1024
NO_GOAL, ELECTED, CONFIRMED, DEPOSED, TIMED_OUT = range(5)
REACHED, FAILED = -2, -3

type _Configuration = tuple[dict[Name, Process[Any, Any]], "array[float]"]
_ComputeStep = ctypes.CFUNCTYPE(c_void_p, c_int64, c_int64, c_int64)
_FillRandom = ctypes.CFUNCTYPE(c_int, c_int, c_void_p)
_ComputeQuantile = ctypes.CFUNCTYPE(c_int, c_int, POINTER(c_double))


class _Status(ctypes.Structure):
    _fields_ = (("now", c_double), *((name, c_int64) for name in ("carried", "tokens", "highest_token", "newest")))


class UnsupportedRunError(Exception):
    """A run needs real replicas, because a process or a safety property failed, or `cluster.c` lacks a feature."""


def _make_target() -> Target:
    text = Path(__file__).with_name("cluster.c").read_text(encoding="utf-8")
    return Target(text, clamp_level(QUICKLY_COMPILED))


def precompile_simulator(run: RunContext) -> None:
    """Start the work of `build_simulator` in the background, if `run` allows that."""
    with suppress(CompilerNotFoundError):
        start_build(_make_target(), run)


def build_simulator(run: RunContext) -> Path | None:
    """Return the library of `cluster.c`, or None if it cannot be compiled."""
    try:
        return finish_build(_make_target(), run)
    except BuildError:
        return None


def compile_processes(processes: Processes) -> CompiledProcesses | None:
    """Return `processes` for use with the compiled simulator, or None if that cannot be compiled or loaded."""
    path = build_simulator(DEFAULT_RUN)
    try:
        return None if path is None else CompiledProcesses(processes, load(path))
    except CompilationError:
        return None


class CompiledProcesses(dict[str, Process[Any, Any]]):
    """Process types whose trials run in the library of `cluster.c`, and share their computed steps."""

    def __init__(self, processes: Processes, library: ctypes.CDLL) -> None:
        super().__init__(processes)
        self.library = library
        library.create_cache.restype = library.create_cluster.restype = c_void_p
        library.get_draws.restype = POINTER(c_double)
        self._caches: dict[object, tuple[StepCache, c_void_p]] = {}
        self._latest: tuple[object, _Configuration] | None = None

    def get_cache(self, sizes: Mapping[str, int], world: World) -> tuple[StepCache, c_void_p]:
        """Return the steps of a cluster, and the hash table in which the library looks them up."""
        key = tuple(sizes.items()), repr(world.given)
        if key not in self._caches or len(self._caches[key][0]) > MAX_CACHED_STEPS:
            cluster = cluster_of(self, sizes, 0, started=False, given=world.given)
            members = {name: member.process.expand_timers(cluster.everyone) for name, member in cluster.members.items()}
            steps = StepCache(members, cluster.everyone)
            table = _require_memory(self.library.create_cache())
            weakref.finalize(steps, self.library.free_cache, table)
            self._caches[key] = steps, table
        return self._caches[key]

    def configure(self, sizes: Mapping[str, int], world: World, timers: Timings, steps: StepCache) -> _Configuration:
        """Return the process of each member and the library's parameters, which consecutive trials share."""
        key = steps, world, dict(timers)
        if self._latest is None or self._latest[0] != key:
            kinds = {
                kind: _override_timers(process, timers).expand_timers(steps.everyone) for kind, process in self.items()
            }
            members = {name: kinds[name.kind] for name in steps.names}
            self._latest = key, (members, _encode_parameters(members, sizes, world, steps))
        return self._latest[1]


def _require_memory(address: int | None) -> c_void_p:
    if address is None:
        raise MemoryError
    return c_void_p(address)


class _Callbacks:
    """The functions that the library calls. An exception cannot pass through C, so it is kept in `errors`."""

    def __init__(self, steps: StepCache, world: World, seed: int) -> None:
        self.errors: list[Exception] = []
        self._steps, self._distributions = steps, (world.delay, world.store)
        random = Random(seed)
        self.seeds: list[int | str] = [random.getrandbits(64)]
        """The seed of each random stream: the network's, and then those of each process's disk and replica."""
        for _ in steps.names:
            self.seeds += random.getrandbits(64), 0
        self.streams: dict[int, Random] = {}

    def compute_step(self, state: int, event: int, argument: int) -> int:
        try:
            return self._steps.compute_step(state, event, argument)
        except Exception as error:
            self.errors.append(error)
            return 0

    def fill_random(self, stream: int, address: int) -> int:
        if stream not in self.streams:
            self.streams[stream] = Random(self.seeds[stream])
        ctypes.memmove(address, self.streams[stream].randbytes(RANDOM_BYTES), RANDOM_BYTES)
        return 1

    def compute_quantile(self, distribution: int, value: ctypes._Pointer[c_double]) -> int:
        try:
            value[0] = self._distributions[distribution].quantile(value[0])
        except Exception as error:
            self.errors.append(error)
            return 0
        return 1


class CompiledCluster(TrialCluster):
    """A cluster in `cluster.c`. Its constructor and its `run` methods may raise `UnsupportedRunError`."""

    def __init__(
        self, processes: CompiledProcesses, sizes: Mapping[str, int], world: World, timers: Timings, seed: int
    ) -> None:
        self._library = library = processes.library
        self._steps, table = processes.get_cache(sizes, world)
        self._indices, self._seed = self._steps.indices, seed
        self.processes, parameters = processes.configure(sizes, world, timers, self._steps)
        self._callbacks = callbacks = _Callbacks(self._steps, world, seed)
        self._functions = (
            _ComputeStep(callbacks.compute_step),
            _FillRandom(callbacks.fill_random),
            _ComputeQuantile(callbacks.compute_quantile),
        )
        address = library.create_cluster(c_void_p(parameters.buffer_info()[0]), table, *self._functions)
        self._handle = _require_memory(address)
        self._status = _Status.from_address(address)
        weakref.finalize(self, library.free_cluster, self._handle)
        self._starts = dict.fromkeys(self.processes, 0)
        self._calls: dict[int, Callable[[], None]] = {}
        self._call_numbers = count()

    @property
    def now(self) -> float:
        return float(self._status.now)

    @property
    def messages(self) -> int:
        return int(self._status.carried)

    @property
    def tokens(self) -> int:
        return int(self._status.tokens)

    @property
    def highest_token(self) -> int:
        return int(self._status.highest_token)

    @property
    def newest_leader(self) -> Name:
        return self._steps.names[int(self._status.newest)]

    def is_up(self, name: Name) -> bool:
        return bool(self._library.is_up(self._handle, self._indices[name]))

    def is_leader(self, name: Name) -> bool:
        return bool(self._library.is_leader(self._handle, self._indices[name]))

    def is_confirmed(self, name: Name) -> bool:
        return bool(self._library.is_confirmed(self._handle, self._indices[name]))

    def is_paused(self, name: Name) -> bool:
        return bool(self._library.is_paused(self._handle, self._indices[name]))

    def get_armed_timers(self, name: Name) -> frozenset[str]:
        _, state = self._steps.states.get(self._library.get_state(self._handle, self._indices[name]))
        return frozenset(state.armed if self.is_up(name) else ())

    def start(self, name: Name) -> None:
        if self.is_up(name):
            return
        self._starts[name] += 1
        stream = 2 + 2 * self._indices[name]
        self._callbacks.seeds[stream] = f"{self._seed} {name} {self._starts[name]}"
        self._callbacks.streams.pop(stream, None)
        self._library.start_member(self._handle, self._indices[name])

    def kill(self, name: Name, *, seen: bool = False) -> None:
        self._library.kill_member(self._handle, self._indices[name], seen)

    def pause(self, name: Name) -> None:
        self._library.pause_member(self._handle, self._indices[name])

    def resume(self, name: Name) -> None:
        self._library.resume_member(self._handle, self._indices[name])

    def request(self, name: Name, event: str) -> None:
        self._library.request_step(self._handle, self._indices[name], self._steps.events.add(event))

    def call_at(self, when: float, callback: Callable[[], None]) -> None:
        number = next(self._call_numbers)
        self._calls[number] = callback
        self._library.schedule_call(self._handle, number, c_double(when))

    def run(self, seconds: float) -> None:
        self._run(seconds, NO_GOAL)

    def run_until_elected(self, seconds: float) -> bool:
        return self._run(seconds, ELECTED, self.tokens)

    def run_until_confirmed(self, seconds: float, tokens: int) -> bool:
        return self._run(seconds, CONFIRMED, tokens)

    def run_until_deposed(self, seconds: float, leader: Name) -> bool:
        return self._run(seconds, DEPOSED, self.tokens, self._indices[leader])

    def run_until_timeout(self, seconds: float, name: Name, timer: str) -> bool:
        where = self._indices[name], self._steps.timers[name].index(timer)
        return self._run(seconds, TIMED_OUT, self._library.count_timeouts(self._handle, *where), *where)

    def _run(self, seconds: float, goal: int, before: int = 0, member: int = 0, timer: int = 0) -> bool:
        until = c_double(self._status.now + seconds)
        while (result := self._library.run_events(self._handle, goal, before, member, timer, until)) >= 0:
            self._calls.pop(result)()
        if result == FAILED:
            raise next(iter(self._callbacks.errors), UnsupportedRunError())
        return bool(result == REACHED)

    def watch_link(self, sender: Name, receiver: Name, first: int = 0, forced: Sequence[float] = ()) -> None:
        numbers = array("d", forced)
        link = self._indices[sender], self._indices[receiver]
        self._library.watch_link(self._handle, *link, first, len(numbers), c_void_p(numbers.buffer_info()[0]))

    def unwatch_link(self, sender: Name, receiver: Name) -> list[float]:
        size = self._library.unwatch_link(self._handle, self._indices[receiver])
        return list(self._library.get_draws(self._handle, self._indices[receiver])[1 : 2 * size : 2]) if size else []

    def close(self) -> None:
        self._calls.clear()
        self.run(-1.0)  # runs no event, but reports a failure since the last run


def _override_timers(process: Process[Any, Any], timers: Timings) -> Process[Any, Any]:
    overrides = {name: Timer(name, *times) for name, times in timers.items() if name in process.timers}
    return replace(process, timers={**process.timers, **overrides}) if overrides else process


def _encode_parameters(
    processes: Mapping[Name, Process[Any, Any]], sizes: Mapping[str, int], world: World, steps: StepCache
) -> array[float]:
    """Return a `World` of `cluster.c`, followed by the `Configuration` of each process."""
    if len(processes) > MAX_MEMBERS or any(len(names) > MAX_TIMERS for names in steps.timers.values()):
        raise UnsupportedRunError
    lease = world.lease or LeaseSettings()
    terms = LeaseTerms(0.0, lease.cleanup, lease.drift)
    values = [len(processes), world.loss, world.duplication, world.in_order, terms.cleanup, terms.rate_ratio]
    values += STAGGER_FRACTION, PREVOTE_STAGGER_FRACTION, MAX_SENT_MESSAGES
    values += *_encode_distribution(world.delay), *_encode_distribution(world.store)
    for index, (name, process) in enumerate(processes.items()):
        names, timers = steps.timers[name], list(process.timers.values())
        within = NONE if process.confirmation is None else names.index(process.confirmation.within)
        until = NONE if process.until is None else names.index(process.until)
        promise = 0.0
        if world.lease is not None and within != NONE:
            promise = LeaseTerms(timers[within].shortest, lease.cleanup, lease.drift).promise
            if lease.runs_blocks or not 0 < promise <= MAX_PROMISE_SECONDS:
                raise UnsupportedRunError
        values += index - name.number, sizes[name.kind], steps.initial_states[index], within, until, promise
        values += _pad([timer.shortest for timer in timers], MAX_TIMERS)
        values += _pad([timer.longest for timer in timers], MAX_TIMERS)
        values += _pad([world.get_distance(name, other) for other in processes if world.distances], MAX_MEMBERS)
    return array("d", values)


def _encode_distribution(distribution: Distribution) -> tuple[float, float, float]:
    if isinstance(distribution, Uniform):
        return True, distribution.shortest, distribution.longest
    if isinstance(distribution, Constant):
        return True, distribution.seconds, distribution.seconds
    return False, 0.0, 0.0


def _pad(values: list[float], length: int) -> list[float]:
    return values + [0.0] * (length - len(values))
