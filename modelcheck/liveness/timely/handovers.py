"""Measure for how long a settled cluster has no leader after a call of an input has ended a leadership.

The runs have fixed seeds and numbers, so every command states the same figure for one model.
"""

import math
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from itertools import islice
from random import Random
from statistics import median_low
from typing import NamedTuple

from oneleader.modelcheck.liveness.results import Handover
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import DisturbedRun
from oneleader.modelcheck.liveness.timely.experiment import Experiment, prepare_experiment
from oneleader.modelcheck.liveness.timely.node_failovers import NodeRun, find_lease_timers, measure_node_failovers
from oneleader.modelcheck.liveness.timely.runs import MAX_DELAY
from oneleader.modelcheck.liveness.timely.timeline import Timeline

CLUSTERS, RUNS_PER_CLUSTER = 3, 13
PROBES = 4
"""The first calls of an input, one of which has to end the leadership."""
WATCH = 2
"""The periods within which the leadership has to end."""
MAX_COST = 30_000
"""The steps after which an input gets no further runs."""


class _Gap(NamedTuple):
    """One run. Its length is infinite if nobody has taken over."""

    milliseconds: float
    timeline: Timeline
    ending: str


def measure_handovers(cluster: Cluster, check_stop: Callable[[], None]) -> tuple[Handover, ...]:
    """Return the figures of each input that has ended the leadership in a cluster that keeps a leader by itself."""
    try:
        experiment = prepare_experiment(cluster) if cluster.inputs else None
    except UndecidedRunError:  # The count of the needless elections states that.
        return ()
    if experiment is None:
        return ()
    experiment = replace(experiment, make_run=partial(NodeRun, leases=find_lease_timers(cluster)))
    measure_crash = cache(partial(_measure_crash, experiment))
    handovers = []
    for name in cluster.inputs:
        gaps = _measure_input(experiment, name, check_stop, is_at_leader=True)
        if gaps := gaps or _measure_input(experiment, name, check_stop, is_at_leader=False):
            handovers.append(_summarize(name, gaps, measure_crash()))
    return tuple(handovers)


def _summarize(name: str, gaps: list[_Gap], crash: int | None) -> Handover:
    lengths = tuple(math.ceil(gap.milliseconds) for gap in gaps if gap.milliseconds < math.inf)
    handover = Handover(name, lengths, len(gaps) - len(lengths), crash)
    typical = sorted(gaps, key=lambda gap: gap.milliseconds)[(len(gaps) - 1) // 2]
    return replace(handover, example=typical.timeline.explain(typical.ending)) if handover.is_slow else handover


def _iter_settled(experiment: Experiment) -> Iterator[tuple[DisturbedRun, int]]:
    """Yield copies of some settled clusters at random moments, each with its leader."""
    for seed in range(CLUSTERS):
        with suppress(UndecidedRunError):
            run, leader = experiment.settle(seed)
            for _ in range(RUNS_PER_CLUSTER):
                if experiment.loses(run, leader, run.random() / 4):
                    break
                yield run.fork(Random(run.random())), leader


def _measure_input(
    experiment: Experiment, name: str, check_stop: Callable[[], None], *, is_at_leader: bool
) -> list[_Gap]:
    everyone, gaps, steps = set(range(len(experiment.cluster.names))), list[_Gap](), 0
    for number, (run, leader) in enumerate(_iter_settled(experiment)):
        if number >= PROBES and (not gaps or steps > MAX_COST):
            break
        check_stop()
        with suppress(UndecidedRunError):
            if (call := run.choose_call(name, {leader} if is_at_leader else everyone - {leader})) is not None:
                timeline = Timeline(run)
                gaps += filter(None, [_hand_over(experiment, run, leader, call, timeline)])
                steps += len(timeline)
    return gaps


def _hand_over(experiment: Experiment, run: DisturbedRun, old: int, call: int, timeline: Timeline) -> _Gap | None:
    """Return None if the leader stays."""
    names, others = experiment.cluster.names, [other for other in experiment.find_leaders(run.locals) if other != old]
    timeline.mark(f"the cluster has settled around {names[old]}")
    timeline.call(call)
    if not experiment.loses(run, old, WATCH):
        return None
    ended = run.now
    timeline.mark(f"{names[old]} no longer leads")
    if (leader := experiment.await_leader(run, others)) is None:
        return _Gap(math.inf, timeline, "nobody takes over")
    # A generated node that steps down releases its lease, so its successor only waits for the first confirmation.
    declared, pace = experiment.cluster.model.protocol.leader, experiment.cluster.model.pace
    confirmation = (pace.round_trip or 1.5 * MAX_DELAY) if declared and declared.confirmed_by else 0
    return _Gap(run.now - ended + confirmation, timeline, f"that makes {names[leader]} the leader")


def _measure_crash(experiment: Experiment) -> int | None:
    """Return the median time without a leader after a crash. With a lease, that is the failover time of a node."""
    cluster, times = experiment.cluster, list[float]()
    if leases := measure_node_failovers(cluster.model) if find_lease_timers(cluster) else ():
        return median_low(leases)
    for run, leader in islice(_iter_settled(experiment), RUNS_PER_CLUSTER):
        began, earlier = run.now, experiment.find_leaders(run.locals)
        run.crash([cluster.names[leader]])
        with suppress(UndecidedRunError):
            if experiment.await_leader(run, earlier) is None:
                return None
            times.append(run.now - began)
    return math.ceil(median_low(times)) if times else None
