"""A simulated cluster of generated nodes in which a leader can be established and then crashed."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import permutations
from random import Random
from typing import Any

from oneleader.runtime.process import Name, Process
from oneleader.runtime.simulation.cluster import Member, cluster_of
from oneleader.runtime.simulation.loop import ScheduledCall
from oneleader.runtime.simulation.world import Link
from oneleader.spec.immutable import immutable
from oneleader.tools.tune.distributions import draw
from oneleader.tools.tune.world import World

Processes = Mapping[str, Process[Any, Any]]
"""The process types of a generated package, by name."""
Timings = Mapping[str, tuple[float, float]]
"""The minimum and maximum duration in seconds of each timer that overrides the spec's."""

LIMIT_SECONDS = 60.0
LATENCY_QUANTILE = 0.99
"""The latency quantile to wait for before a leader counts as stable."""


class NoStableLeaderError(Exception):
    """No stable leader was elected, although nothing crashed."""


@immutable
class Election:
    """The outcome of one leader crash.

    `seconds` runs from the crash until a new leader is confirmed. If the spec has `confirmed by`, that takes replies
    from a quorum, and with the lease layer also their grants. Otherwise it is enough that the leader condition holds.
    """

    seconds: float
    rounds: int
    """The increase of the fencing token, or 0 if no leader was elected.

    If the token is a term or ballot, this is the number of election rounds.
    """
    leads_after: float
    """The seconds until another process first satisfied the leader condition, possibly still unconfirmed."""
    split: bool
    """Whether one round was not enough, because votes were split or lost."""
    messages: int
    """The number of messages delivered since the crash."""
    limited: bool = False
    """Whether no leader was confirmed within the time limit. `seconds` then equals the limit."""


def _build_link(world: World, distance: float) -> Link:
    return Link(
        duplication=world.duplication,
        in_order=world.in_order,
        draw=lambda random: distance + world.delay_of(random.random()),
    )


class Trial:
    """A simulated cluster, with methods to establish, observe and crash its leader."""

    def __init__(
        self, processes: Processes, sizes: Mapping[str, int], world: World, timers: Timings, seed: str, limit: float
    ) -> None:
        self.random = Random(f"trial {seed}")
        self.world = world
        self.limit = limit
        latency = world.delay.quantile(LATENCY_QUANTILE) + max(map(max, world.distances), default=0.0)
        self.slow = 4 * latency + 2 * world.store.quantile(LATENCY_QUANTILE)
        """The time within which almost all messages in flight arrive."""
        self.asks = False
        """Whether applications request leadership."""
        self._paused_until: dict[Name, float] = {}
        self._to_come: list[ScheduledCall] = []
        self.cluster = cluster_of(
            processes,
            sizes,
            self.random.getrandbits(64),
            _build_link(world, 0.0),
            timers,
            lambda random: draw(world.store, random),
            started=False,
            lease=world.lease,
        )
        for sender, receiver in permutations(self.cluster.members, 2) if world.distances else ():
            distance = world.distances[sender.number][receiver.number]
            self.cluster.network.links[sender, receiver] = _build_link(world, distance)
        # Stagger the starts, as operators do. Otherwise timers without randomness would never elect a first leader.
        longest = max(
            (timer.longest for node in self.cluster.members.values() for timer in node.process.timers.values()),
            default=0.0,
        )
        for name in self.cluster.members:
            self.cluster.loop.call_at(self.random.uniform(0.0, longest), self.cluster.start, name)
        for member in self.cluster.members.values():
            member.loop.timers_last = True  # as in a node: see runtime/transport/connection.py
            self._schedule_pauses(member)
            self._schedule_requests(member)

    def run(self, seconds: float) -> None:
        self.cluster.run(seconds)

    def run_alone(self, until: float) -> None:
        """Run until the time `until`. Shortly after each new election, the deposed leaders are restarted."""
        cluster = self.cluster
        while cluster.loop.time() < until:
            tokens = len(cluster.led)
            if cluster.run(until - cluster.loop.time(), lambda: len(cluster.led) > tokens):  # noqa: B023 - called at once
                cluster.loop.call_later(self.period(self._newest_leader()) + self.slow, self.restart_deposed_leaders)

    def wait_for_stable_leader(self) -> Name:
        """Wait for a confirmed leader that all nodes have heard from and return it, or raise `NoStableLeaderError`."""
        cluster = self.cluster
        end = cluster.loop.time() + self.limit
        while self._wait_for_leader(0, end - cluster.loop.time()):
            leader = self._newest_leader()
            cluster.run(self.period(leader) + self.slow)
            self.restart_deposed_leaders()
            if leader == self._newest_leader() and self.knows(leader):
                return leader
        raise NoStableLeaderError(f"no stable leader was elected within {self.limit:g} s of the start")

    def restart_deposed_leaders(self) -> None:
        """Restart the deposed leaders that still consider themselves leader, unless they are paused.

        Some protocols never notify a deposed leader, as with an expired lock. The application then finds out when
        storage rejects its old token.
        """
        cluster = self.cluster
        newest = self._newest_leader()
        for name in cluster.leaders():
            if name != newest and not cluster.members[name].loop.is_paused:
                cluster.kill(name)
                cluster.start(name)

    def knows(self, name: Name) -> bool:
        member = self.cluster.members[name]
        return member.replica is not None and not member.loop.is_paused and member.replica.leading() is not None

    def period(self, leader: Name) -> float:
        """Return the heartbeat period: the maximum duration of the leader's shortest armed timer, or 0 if it has
        none.
        """
        member = self.cluster.members[leader]
        armed = member.replica.state.armed if member.replica is not None else ()
        return min((member.process.timers[timer].longest for timer in armed), default=0.0)

    def to_heartbeat(self, leader: Name) -> None:
        """Run until the leader's shortest timer has fired once more and has been handled."""
        replica = self.cluster.members[leader].replica
        assert replica is not None
        timer = min(replica.state.armed, key=lambda name: replica.process.timers[name].longest, default=None)
        if timer is not None:
            before = replica.counts.timeouts[timer]
            self.cluster.run(self.limit, lambda: replica.counts.timeouts[timer] > before)

    def crash(self, leader: Name, down: int) -> Election:
        """Crash the leader and `down` other processes of its type, and wait for a new leader."""
        cluster = self.cluster
        tokens = len(cluster.led)
        messages = cluster.network.carried
        start_time = cluster.loop.time()
        old = max(cluster.led)
        others = [name for name in cluster.members if name.kind == leader.kind and name != leader]
        for name in (leader, *self.random.sample(others, down)):
            cluster.kill(name, seen=self.world.seen)
        elected = cluster.run(self.limit, lambda: len(cluster.led) > tokens)
        leads_after = cluster.loop.time() - start_time
        elected = elected and self._wait_for_leader(tokens, self.limit - leads_after)
        seconds = cluster.loop.time() - start_time
        rounds = max(cluster.led) - old if elected else 0
        carried = cluster.network.carried - messages
        return Election(seconds, rounds, leads_after, rounds > 1 or not elected, carried, limited=not elected)

    def restart(self) -> None:
        """Start all processes that are down."""
        self.cluster.start_all()

    def close(self) -> None:
        self.cluster.close()

    def _newest_leader(self) -> Name:
        led = self.cluster.led
        return led[next(reversed(led))]

    def _wait_for_leader(self, tokens: int, seconds: float) -> bool:
        """Wait until more than `tokens` tokens have been used and the newest leader is confirmed. Return whether it
        is.
        """
        led = self.cluster.led

        def is_confirmed() -> bool:
            return len(led) > tokens and self.knows(self._newest_leader())

        return self.cluster.run(seconds, is_confirmed)

    # Environment events ---------------------------------------------------------------------------------------------

    def pause_at(self, name: Name, after: float, seconds: float) -> None:
        """Pause a process for `seconds`, starting `after` seconds from now. Pauses may overlap."""
        loop, until = self.cluster.loop, self._paused_until

        def pause() -> None:
            ends = loop.time() + seconds
            if ends > until.get(name, 0.0):
                until[name] = ends
                self.cluster.members[name].loop.pause()
                loop.call_at(ends, resume, ends)

        def resume(ends: float) -> None:
            if until.get(name) == ends:
                del until[name]
                self.cluster.members[name].loop.resume()

        self._to_come.append(loop.call_later(after, pause))

    def wake(self) -> None:
        """End all pauses and cancel those that `pause_at` has scheduled."""
        for due in self._to_come:
            due.cancel()
        self._to_come.clear()
        for name in list(self._paused_until):
            del self._paused_until[name]
            self.cluster.members[name].loop.resume()

    def _schedule_pauses(self, member: Member) -> None:
        pauses = self.world.pauses
        if pauses is None:
            return
        random = Random(self.random.getrandbits(64))
        loop = self.cluster.loop

        def pause_and_reschedule() -> None:
            self.pause_at(member.name, 0.0, draw(pauses.lasting, random))
            self._to_come.clear()
            loop.call_later(random.expovariate(1 / pauses.apart), pause_and_reschedule)

        loop.call_later(random.expovariate(1 / pauses.apart), pause_and_reschedule)

    def _schedule_requests(self, member: Member) -> None:
        """Trigger random actions and parameterless inputs whenever the process is not the leader."""
        requests = tuple(name for name in member.process.inputs if name not in member.process.arguments)
        requests += tuple(member.process.actions)
        if not requests:
            return
        self.asks = True
        random = Random(self.random.getrandbits(64))
        loop = self.cluster.loop

        def ask() -> None:
            if member.replica is not None and member.replica.token is None:
                self.cluster.ask(member.name, random.choice(requests))
            loop.call_later(random.expovariate(1 / self.world.asks), ask)

        loop.call_later(random.expovariate(1 / self.world.asks), ask)
