"""A simulated cluster of generated nodes in which a leader can be established and then crashed.

The application calls parameterless inputs at random while its node does not lead. It never calls an input with
parameters, so `tune` and `compare` name those beside their measurements.
"""

from collections.abc import Callable, Mapping
from functools import partial
from random import Random

from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.protocol.process import Name
from oneleader.sizing.trials.cluster import Processes, ReplicaCluster, Timings, TrialCluster
from oneleader.sizing.trials.compiled_cluster import CompiledCluster, CompiledProcesses
from oneleader.sizing.trials.distributions import draw
from oneleader.sizing.trials.world import World
from oneleader.spec.immutable import immutable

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
        self._wakings = 0
        cluster_seed = self.random.getrandbits(64)
        self.cluster: TrialCluster = (
            CompiledCluster(processes, sizes, world, timers, cluster_seed)
            if isinstance(processes, CompiledProcesses)
            else ReplicaCluster(processes, sizes, world, timers, cluster_seed)
        )
        # Stagger the starts, as operators do. Otherwise timers without randomness would never elect a first leader.
        members = self.cluster.processes
        self._longest_timer = max(
            (timer.longest for process in members.values() for timer in process.timers.values()), default=0.0
        )
        starts = {name: self.random.uniform(0.0, min(self._longest_timer, limit)) for name in members}
        for name, start in starts.items():
            self._call_later(start, partial(self.cluster.start, name))
        for name in members:
            self._schedule_pauses(name)
            self._schedule_requests(name)
        # A quorum can elect a leader long before the last start. A trial at that time would measure a smaller cluster.
        self.run(max(starts.values()))
        if world.given:  # The first leader may not be the preferred one.
            self.wait_for_stable_leader()
            self.settle()

    def run(self, seconds: float) -> None:
        self.cluster.run(seconds)

    def run_alone(self, until: float) -> None:
        """Run until the time `until`. Shortly after each new election, the deposed leaders are restarted."""
        cluster = self.cluster
        while cluster.now < until:
            if cluster.run_until_elected(until - cluster.now):
                self._call_later(self.period(cluster.newest_leader) + self.slow, self.restart_deposed_leaders)

    def wait_for_stable_leader(self) -> Name:
        """Wait for a confirmed leader that all nodes have heard from and return it, or raise `NoStableLeaderError`."""
        cluster = self.cluster
        end = cluster.now + self.limit
        while cluster.run_until_confirmed(end - cluster.now, 0):
            leader = cluster.newest_leader
            cluster.run(self.period(leader) + self.slow)
            self.restart_deposed_leaders()
            if leader == cluster.newest_leader and cluster.is_confirmed(leader):
                return leader
        raise NoStableLeaderError(f"no stable leader was elected within {self.limit:g} s of the start")

    def restart_deposed_leaders(self) -> None:
        """Restart the deposed leaders that still consider themselves leader, unless they are paused.

        Some protocols never notify a deposed leader, as with an expired lock. The application then finds out when
        storage rejects its old token.
        """
        cluster = self.cluster
        newest = cluster.newest_leader
        for name in cluster.processes:
            if name != newest and cluster.is_leader(name) and not cluster.is_paused(name):
                cluster.kill(name)
                cluster.start(name)

    def period(self, leader: Name) -> float:
        """Return the heartbeat period: the maximum duration of the leader's shortest armed timer, or 0 if it has
        none.
        """
        timers = self.cluster.processes[leader].timers
        return min((timers[timer].longest for timer in self.cluster.get_armed_timers(leader)), default=0.0)

    def to_heartbeat(self, leader: Name) -> None:
        """Run until the leader's shortest timer has fired once more and has been handled."""
        timers = self.cluster.processes[leader].timers
        timer = min(sorted(self.cluster.get_armed_timers(leader)), key=lambda name: timers[name].longest, default=None)
        if timer is not None:
            self.cluster.run_until_timeout(self.limit, leader, timer)

    def crash(self, leader: Name, down: int) -> Election:
        """Crash the leader and `down` other processes of its type, and wait for a new leader."""
        cluster = self.cluster
        tokens, messages, start_time, old = cluster.tokens, cluster.messages, cluster.now, cluster.highest_token
        others = [name for name in cluster.processes if name.kind == leader.kind and name != leader]
        for name in (leader, *self.random.sample(others, down)):
            cluster.kill(name, seen=self.world.seen)
        elected = cluster.run_until_elected(self.limit)
        leads_after = cluster.now - start_time
        elected = elected and cluster.run_until_confirmed(self.limit - leads_after, tokens)
        seconds = cluster.now - start_time
        rounds = cluster.highest_token - old if elected else 0
        carried = cluster.messages - messages
        return Election(seconds, rounds, leads_after, rounds > 1 or not elected, carried, limited=not elected)

    def restart(self) -> None:
        """Start all processes that are down, and let the cluster settle."""
        for name in self.cluster.processes:
            self.cluster.start(name)
        self.settle()

    def settle(self) -> None:
        """Run until a recent start or election cannot affect the next failover.

        A process that has restarted grants no lease for the length of a promise. If the leader crashed in that time,
        the process would then grant the dead leader's last request, and delay the successor by a second promise. In a
        spec with priorities, a preferred process takes over within its longest timer.
        """
        lease = self.world.lease
        if lease is not None:
            self.run(LeaseTerms(self._longest_timer, lease.cleanup, lease.drift).promise + self.slow)
        elif self.world.given:
            self.run(self._longest_timer + self.slow)

    def close(self) -> None:
        self.cluster.close()

    # Environment events ---------------------------------------------------------------------------------------------

    def _call_later(self, seconds: float, callback: Callable[[], None]) -> None:
        self.cluster.call_at(self.cluster.now + seconds, callback)

    def pause_at(self, name: Name, after: float, seconds: float) -> None:
        """Pause a process for `seconds`, starting `after` seconds from now. Pauses may overlap."""
        cluster, until, wakings = self.cluster, self._paused_until, self._wakings

        def pause() -> None:
            ends = cluster.now + seconds
            if wakings == self._wakings and ends > until.get(name, 0.0):
                until[name] = ends
                cluster.pause(name)
                cluster.call_at(ends, partial(resume, ends))

        def resume(ends: float) -> None:
            if until.get(name) == ends:
                del until[name]
                cluster.resume(name)

        self._call_later(after, pause)

    def wake(self) -> None:
        """End all pauses and cancel those that `pause_at` has scheduled."""
        self._wakings += 1
        for name in list(self._paused_until):
            del self._paused_until[name]
            self.cluster.resume(name)

    def _schedule_pauses(self, name: Name) -> None:
        pauses = self.world.pauses
        if pauses is None:
            return
        random = Random(self.random.getrandbits(64))

        def pause_and_reschedule() -> None:
            self.pause_at(name, 0.0, draw(pauses.lasting, random))
            self._call_later(random.expovariate(1 / pauses.apart), pause_and_reschedule)

        self._call_later(random.expovariate(1 / pauses.apart), pause_and_reschedule)

    def _schedule_requests(self, name: Name) -> None:
        """Trigger random actions and parameterless inputs whenever the process is not the leader."""
        process = self.cluster.processes[name]
        requests = (*(event for event in process.inputs if event not in process.arguments), *process.actions)
        if not requests:
            return
        self.asks = True
        random = Random(self.random.getrandbits(64))

        def ask() -> None:
            if self.cluster.is_up(name) and not self.cluster.is_leader(name):
                self.cluster.request(name, random.choice(requests))
            self._call_later(random.expovariate(1 / self.world.asks), ask)

        self._call_later(random.expovariate(1 / self.world.asks), ask)
