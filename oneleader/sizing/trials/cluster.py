"""The operations that a trial needs from a simulated cluster, and their implementation with real replicas."""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from itertools import permutations
from random import Random
from typing import Any

from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.simulation.cluster import cluster_of
from oneleader.runtime.simulation.world import Link
from oneleader.sizing.trials.distributions import draw
from oneleader.sizing.trials.world import World

type Processes = Mapping[str, Process[Any, Any]]
"""The process types of a generated package, by name."""
type Timings = Mapping[str, tuple[float, float]]
"""The minimum and maximum duration in seconds of each timer that overrides the spec's."""


class TrialCluster(ABC):
    """A cluster whose processes are all down at first.

    Each `run_until` method runs for at most `seconds`, and returns whether its condition became true.
    """

    processes: Mapping[Name, Process[Any, Any]]
    """The type of each process, with the trial's timers."""

    @property
    @abstractmethod
    def now(self) -> float: ...

    @property
    @abstractmethod
    def messages(self) -> int:
        """The number of delivered messages."""

    @property
    @abstractmethod
    def tokens(self) -> int:
        """The number of fencing tokens that leaders have used."""

    @property
    @abstractmethod
    def highest_token(self) -> int: ...

    @property
    @abstractmethod
    def newest_leader(self) -> Name:
        """The process that was the last to lead with a new token."""

    @abstractmethod
    def is_leader(self, name: Name) -> bool:
        """Return whether the protocol considers a process leader."""

    @abstractmethod
    def is_confirmed(self, name: Name) -> bool:
        """Return whether a process is not paused and may act as the leader."""

    @abstractmethod
    def is_paused(self, name: Name) -> bool: ...

    @abstractmethod
    def get_armed_timers(self, name: Name) -> frozenset[str]: ...

    @abstractmethod
    def start(self, name: Name) -> None:
        """Start a process if it is down."""

    @abstractmethod
    def kill(self, name: Name, *, seen: bool = False) -> None: ...

    @abstractmethod
    def pause(self, name: Name) -> None: ...

    @abstractmethod
    def resume(self, name: Name) -> None: ...

    @abstractmethod
    def request(self, name: Name, event: str) -> None:
        """Invoke an action or a parameterless input of a process, if it is up."""

    @abstractmethod
    def is_up(self, name: Name) -> bool: ...

    @abstractmethod
    def call_at(self, when: float, callback: Callable[[], None]) -> None: ...

    @abstractmethod
    def run(self, seconds: float) -> None: ...

    @abstractmethod
    def run_until_elected(self, seconds: float) -> bool:
        """Run until a leader uses a new token."""

    @abstractmethod
    def run_until_confirmed(self, seconds: float, tokens: int) -> bool:
        """Run until more than `tokens` tokens have been used and the newest leader is confirmed."""

    @abstractmethod
    def run_until_deposed(self, seconds: float, leader: Name) -> bool:
        """Run until `leader` steps down or a leader uses a new token."""

    @abstractmethod
    def run_until_timeout(self, seconds: float, name: Name, timer: str) -> bool: ...

    @abstractmethod
    def watch_link(self, sender: Name, receiver: Name, first: int = 0, forced: Sequence[float] = ()) -> None:
        """Record the uniform numbers from which the delays on a link are computed. Watched links share one sender.

        From the message with the index `first`, the numbers are taken from `forced`, except where that has a NaN.
        """

    @abstractmethod
    def unwatch_link(self, sender: Name, receiver: Name) -> list[float]:
        """Stop watching a link, and return the numbers of the messages that were sent before the present moment."""

    @abstractmethod
    def close(self) -> None: ...


class ReplicaCluster(TrialCluster):
    """A cluster of the replicas that a deployed node runs."""

    def __init__(
        self, processes: Processes, sizes: Mapping[str, int], world: World, timers: Timings, seed: int
    ) -> None:
        self._world = world
        self._cluster = cluster = cluster_of(
            processes,
            sizes,
            seed,
            self._build_link(0.0),
            timers,
            lambda random: draw(world.store, random),
            started=False,
            lease=world.lease,
            given=world.given,
        )
        self.processes = {
            name: member.process.expand_timers(cluster.everyone) for name, member in cluster.members.items()
        }
        self._draws: dict[Name, list[tuple[float, float]]] = {}
        if world.distances:
            for sender, receiver in permutations(cluster.members, 2):
                cluster.network.links[sender, receiver] = self._build_link(world.get_distance(sender, receiver))
        for member in cluster.members.values():
            member.loop.timers_last = True  # as in a node: see runtime/transport/connection.py

    def _build_link(self, distance: float, draw_number: Callable[[Random], float] = Random.random) -> Link:
        world = self._world
        return Link(
            duplication=world.duplication,
            in_order=world.in_order,
            draw=lambda random: distance + world.delay_of(draw_number(random)),
        )

    @property
    def now(self) -> float:
        return self._cluster.loop.time()

    @property
    def messages(self) -> int:
        return self._cluster.network.carried

    @property
    def tokens(self) -> int:
        return len(self._cluster.led)

    @property
    def highest_token(self) -> int:
        return max(self._cluster.led)

    @property
    def newest_leader(self) -> Name:
        return next(reversed(self._cluster.led.values()))

    def is_up(self, name: Name) -> bool:
        return self._cluster.members[name].replica is not None

    def is_leader(self, name: Name) -> bool:
        replica = self._cluster.members[name].replica
        return replica is not None and replica.token is not None

    def is_confirmed(self, name: Name) -> bool:
        replica = self._cluster.members[name].replica
        return replica is not None and not self.is_paused(name) and replica.leading() is not None

    def is_paused(self, name: Name) -> bool:
        return self._cluster.members[name].loop.is_paused

    def get_armed_timers(self, name: Name) -> frozenset[str]:
        replica = self._cluster.members[name].replica
        return frozenset(() if replica is None else replica.state.armed)

    def start(self, name: Name) -> None:
        self._cluster.start(name)

    def kill(self, name: Name, *, seen: bool = False) -> None:
        self._cluster.kill(name, seen=seen)

    def pause(self, name: Name) -> None:
        self._cluster.members[name].loop.pause()

    def resume(self, name: Name) -> None:
        self._cluster.members[name].loop.resume()

    def request(self, name: Name, event: str) -> None:
        self._cluster.ask(name, event)

    def call_at(self, when: float, callback: Callable[[], None]) -> None:
        self._cluster.loop.call_at(when, callback)

    def run(self, seconds: float) -> None:
        self._cluster.run(seconds)

    def run_until_elected(self, seconds: float) -> bool:
        tokens = self.tokens
        return self._cluster.run(seconds, lambda: self.tokens > tokens)

    def run_until_confirmed(self, seconds: float, tokens: int) -> bool:
        return self._cluster.run(seconds, lambda: self.tokens > tokens and self.is_confirmed(self.newest_leader))

    def run_until_deposed(self, seconds: float, leader: Name) -> bool:
        tokens = self.tokens
        return self._cluster.run(seconds, lambda: self.tokens > tokens or not self.is_leader(leader))

    def run_until_timeout(self, seconds: float, name: Name, timer: str) -> bool:
        replica = self._cluster.members[name].replica
        assert replica is not None
        before = replica.counts.timeouts[timer]
        return self._cluster.run(seconds, lambda: replica.counts.timeouts[timer] > before)

    def watch_link(self, sender: Name, receiver: Name, first: int = 0, forced: Sequence[float] = ()) -> None:
        draws = self._draws[receiver] = []
        numbers = {index: number for index, number in enumerate(forced, first) if not math.isnan(number)}

        def draw_number(random: Random) -> float:
            number = numbers[len(draws)] if len(draws) in numbers else random.random()
            draws.append((self.now, number))
            return number

        distance = self._world.get_distance(sender, receiver)
        self._cluster.network.links[sender, receiver] = self._build_link(distance, draw_number)

    def unwatch_link(self, sender: Name, receiver: Name) -> list[float]:
        self._cluster.network.links[sender, receiver] = self._build_link(self._world.get_distance(sender, receiver))
        return [number for at, number in self._draws.pop(receiver) if at < self.now]

    def close(self) -> None:
        self._cluster.close()
