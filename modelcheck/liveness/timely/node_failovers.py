"""Measure the failover of generated nodes, which shorten some timers and wait for leases that the spec does not model.

`compare` simulates the generated code itself, which takes too long for every check. Tests compare the two.
"""

import math
from collections.abc import Iterator, Mapping
from contextlib import suppress
from random import Random

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import DisturbedRun
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.runs import MAX_DELAY, Start
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.semantics.model import Model, Name

CLUSTERS, FAILOVERS_PER_CLUSTER = 4, 40
SETTLING_TIMEOUTS = 12
"""For how many timeouts per process a leader must have stayed before its first crash."""
MAX_STEPS = 20_000
"""The steps after which a cluster is taken not to settle, or not to elect another leader."""
ACTION_RATE = 0.5
STAGGER_FRACTION = 0.1
"""As in the runtime's fast failover."""


class NodeRun(DisturbedRun):
    """A run in which a node that ignores a pre-vote waits for its silent leader only as long as it must.

    `leases` has the number of the timer of `confirmed by` for each process that can lead.
    """

    def __init__(
        self, cluster: Cluster, start: Start, rng: Random, leases: Mapping[int, int], *, is_quick: bool = False
    ) -> None:
        super().__init__(cluster, start, rng, is_quick=is_quick)
        self.leases = leases
        self.sent_at = [0.0] * len(cluster.names)
        self._awaited: dict[int, tuple[int, float]] = {}
        """For a process, the peer whose message has reset its timer, and the earliest time at which that may fire."""

    def take(self, event: int) -> bool:
        if not super().take(event):
            return False
        cluster, effect = self.cluster, self.last_effect
        assert effect is not None
        sender, actor = cluster.links[event]
        if effect.deliveries:
            self.sent_at[actor] = self.now
        if (timer := self.leases.get(actor)) is None or cluster.tick or cluster.model.pace.cleanup is None:
            return True
        if timer in (*effect.resets, *effect.stops):
            self._awaited.pop(actor, None)
            if sender != actor and all(cluster.actors[sent] == sender for sent in effect.deliveries):
                self._awaited[actor] = sender, self.now + cluster.timers[timer].shortest
        elif not effect.is_handled and sender != actor and actor in self._awaited:
            self._hasten(timer, sender, actor)
        return True

    def _hasten(self, number: int, sender: int, actor: int) -> None:
        timer, names, (awaited, earliest) = self.cluster.timers[number], self.cluster.names, self._awaited[actor]
        is_rival = sender != awaited and names[sender].kind == names[actor].kind
        if is_rival and self.due[number] < math.inf and not self._writes_disk(actor, timer.event):
            rank = self._rank_after(names[awaited], names[actor])
            rank -= self._rank_after(names[awaited], names[sender]) < rank
            self.due[number] = min(self.due[number], max(self.now, earliest) + STAGGER_FRACTION * timer.shortest * rank)

    def _rank_after(self, peer: Name, name: Name) -> int:
        if peer.kind != name.kind:
            return name.number
        return (name.number - peer.number - 1) % self.cluster.model.size(peer.kind)

    def _writes_disk(self, process: int, event: int) -> bool:
        cluster, local = self.cluster, self.locals[process]
        variables = cluster.model.kinds[cluster.names[process].kind].variables
        return any(
            variable.durable and old != new
            for effect in cluster.list_effects(local, event)
            for variable, old, new in zip(
                variables, cluster.states[local].values, cluster.states[effect.local].values, strict=True
            )
        )


def find_lease_timers(cluster: Cluster) -> dict[int, int]:
    """Return the number of the timer of `confirmed by` for each process that can lead, if the spec has that clause."""
    leader = cluster.model.protocol.leader
    if leader is None or leader.confirmed_by is None:
        return {}
    steps = (cluster.steps[own.event] for own in cluster.timers)
    return {
        cluster.numbers[step.process]: number
        for number, step in enumerate(steps)
        if step.process is not None and (step.process.kind, step.name) == (leader.kind, leader.confirmed_by.timer)
    }


def measure_node_failovers(model: Model) -> tuple[int, ...]:
    """Return the milliseconds from the crash of a leader until another acts, or nothing unless every run has an end.

    The spec must have `confirmed by`. The shortest duration of that timer is the lease.
    """
    cluster, initial = Cluster(model), get_initial_state(model)
    leases = find_lease_timers(cluster)
    leaders, start = Leaders(cluster), read_state(cluster, initial, may_lose=False)
    with suppress(UndecidedRunError):
        runs = (NodeRun(cluster, start, Random(seed), leases) for seed in range(CLUSTERS))
        return tuple(round(time) for run in runs for time in _iter_failovers(run, leaders))
    return ()


def _iter_failovers(run: NodeRun, leaders: Leaders) -> Iterator[float]:
    """Crash the leader in copies of a run. Raises UndecidedRunError."""
    cluster, pace = run.cluster, run.cluster.model.pace
    _wait_for_stable_leader(run, leaders, SETTLING_TIMEOUTS * len(cluster.names))
    for _ in range(FAILOVERS_PER_CLUSTER):
        _wait_for_stable_leader(run, leaders, 1)
        crashed, old = run.fork(Random(run.random())), leaders.find(run.locals)
        crashed.idle(crashed.random())
        leader, began = cluster.numbers[max(old, key=lambda pair: pair[1])[0]], crashed.now
        crashed.crash([cluster.names[leader]])
        next(None for _ in _iter_steps(crashed) if leaders.find(crashed.locals) - old)
        promise = pace.compute_promise(cluster.timers[run.leases[leader]].shortest) or 0.0
        # The new leader acts a round trip after its election, and after the promise to the old one.
        yield max(crashed.now, crashed.sent_at[leader] + promise) + (pace.round_trip or 1.5 * MAX_DELAY) - began


def _wait_for_stable_leader(run: NodeRun, leaders: Leaders, timeouts: int) -> None:
    known, end = leaders.find(run.locals), run.timeouts + timeouts
    for _ in _iter_steps(run):
        if (current := leaders.find(run.locals)) != known or not current:
            known, end = current, run.timeouts + timeouts
        elif run.timeouts >= end and run.is_quiet:
            return


def _iter_steps(run: NodeRun) -> Iterator[None]:
    for _ in range(MAX_STEPS):
        actions = run.cluster.actions if run.is_quiet and run.random() < ACTION_RATE else ()
        if not (actions and run.request(actions)) and not run.advance() and not run.cluster.actions:
            break
        yield
    raise UndecidedRunError
