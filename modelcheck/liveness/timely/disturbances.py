"""Derive one ordinary event of each kind from a spec, and count how often it deposes a settled leader."""

import math
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from random import Random
from typing import NamedTuple, assert_never

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.liveness.results import Disturbance, DisturbanceCount, TimelyResult
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import DisturbedRun
from oneleader.modelcheck.liveness.timely.experiment import (
    Deposal,
    Experiment,
    Outcome,
    PassingFault,
    can_restart,
    prepare_experiment,
)
from oneleader.modelcheck.liveness.timely.handovers import measure_handovers
from oneleader.modelcheck.liveness.timely.slow_events import find_slow_events
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.protocol import FaultKind

MIN_RUNS = 4
"""The runs of each disturbance that are taken whatever they cost."""
MAX_GIVEN_UP = 2


class Plan(NamedTuple):
    """The effort for one disturbance: its share of the steps, its most runs, and the runs from each settled cluster."""

    share: float
    runs: int
    batch: int
    min_runs: int = MIN_RUNS


BRIEF_PLAN = Plan(0.03, 12, 6)
PLANS = {
    Disturbance.RETURNING_FOLLOWER: Plan(0.2, 20, 2),
    Disturbance.LATE_MESSAGES: Plan(0.1, 20, 2),
    Disturbance.SLOW_FAILOVER: Plan(0.2, 400, 25),  # It finds races, which are rare, and its runs are short.
    Disturbance.LOST_MESSAGE: BRIEF_PLAN._replace(min_runs=8),  # Each run loses only one type of message.
    Disturbance.FAILOVER: Plan(0.05, 20, 5),
}
FAULTS = {
    FaultKind.DRIFT: Disturbance.DRIFT,
    FaultKind.PAUSE: Disturbance.PAUSED_FOLLOWER,
    FaultKind.CUT: Disturbance.BROKEN_LINK,
    FaultKind.PARTITION: Disturbance.ISOLATED_FOLLOWER,
    FaultKind.DISK_LOSS: Disturbance.LOST_DISK,
    FaultKind.RESTART: Disturbance.RESTARTED_SERVICE,
    FaultKind.CRASH: Disturbance.RESTARTED_SERVICE,
}
"""The disturbance that each declared fault adds. The last two also let a follower return."""


def disturb_settled_cluster(
    result: TimelyResult, cluster: Cluster, steps: int, check_stop: Callable[[], None], seed: int
) -> TimelyResult:
    """Add the needless elections, the hand-overs and the slow events of a model to one of its results."""
    counts = count_needless_elections(cluster, steps, check_stop, seed)
    handovers = measure_handovers(cluster, check_stop)
    is_small = max(cluster.model.sizes) <= SMALL_SIZE  # Such a wait rarely depends on the size.
    slow_events = find_slow_events(cluster, handovers, steps, check_stop) if is_small else ()
    return replace(result, disturbances=counts, handovers=handovers, slow_events=slow_events)


def count_needless_elections(
    cluster: Cluster, steps: int, check_stop: Callable[[], None], seed: int
) -> tuple[DisturbanceCount, ...]:
    """Return a count for each disturbance that applies to a model, given about `steps` steps for its other tests."""
    try:
        experiment = prepare_experiment(cluster)
    except UndecidedRunError:
        return tuple(replace(blank, given_up=1) for blank in _iter_disturbances(cluster))
    if experiment is None:
        return ()
    counts = (_count(experiment, blank, steps, check_stop, Random(seed)) for blank in _iter_disturbances(cluster))
    return tuple(count for count in counts if count.runs or count.given_up)


def _iter_disturbances(cluster: Cluster) -> Iterator[DisturbanceCount]:
    """Yield an empty count for each disturbance that the model's assumptions allow.

    The number of runs depends on the effects that are already known, so a stored report relies on this order.
    """
    model, timing, leader = cluster.model, cluster.model.protocol.timing, cluster.model.protocol.leader
    kinds = [Disturbance.RETURNING_FOLLOWER]
    if timing is None or timing.delay is None or model.fault(FaultKind.PARTITION) is not None:
        kinds.append(Disturbance.LATE_MESSAGES)
    if not cluster.tick:  # A model with clocks has no times below a tick.
        kinds.append(Disturbance.SLOW_FAILOVER)
    kinds.append(Disturbance.FAILOVER)
    if cluster.may_lose:
        kinds.append(Disturbance.LOST_MESSAGE)
    kinds += (FAULTS[fault.kind] for fault in model.faults if fault.up_to != 0)
    has_services = leader is not None and any(name.kind != leader.kind for name in cluster.names)
    kinds = [kind for kind in kinds if has_services or kind is not Disturbance.RESTARTED_SERVICE]
    yield from map(DisturbanceCount, dict.fromkeys(kinds))
    yield from (DisturbanceCount(Disturbance.INPUT, input=name) for name in cluster.inputs)


def _count(
    experiment: Experiment, count: DisturbanceCount, steps: int, check_stop: Callable[[], None], rng: Random
) -> DisturbanceCount:
    cluster, plan = experiment.cluster, PLANS.get(count.disturbance, BRIEF_PLAN)
    limit, settled = cluster.cost + plan.share * steps, None
    for number in range(plan.runs):
        check_stop()
        is_spent = cluster.cost > limit or not (count.runs or count.given_up)
        if (number >= plan.min_runs and is_spent) or count.given_up >= max(MAX_GIVEN_UP, count.runs):
            break
        try:
            # The settled run goes on between its copies, so that the disturbance comes at a random moment.
            if settled is None or not number % plan.batch or experiment.loses(*settled, rng.random() / 4):
                settled = experiment.settle(math.floor(rng.random() * 2**32))
            outcome = _disturb(experiment, count, settled[0].fork(Random(rng.random())), settled[1], number)
        except UndecidedRunError:
            settled, count = None, replace(count, given_up=count.given_up + 1)
            continue
        count = replace(count, runs=count.runs + (outcome is not False))
        if isinstance(outcome, Deposal):
            example = count.example or outcome.timeline.explain(f"that deposes {cluster.names[outcome.leader]}")
            count = replace(count, deposed=count.deposed + 1, example=example)
    return count


def _disturb(experiment: Experiment, count: DisturbanceCount, run: DisturbedRun, leader: int, turn: int) -> Outcome:
    disturbance, names = count.disturbance, experiment.cluster.names
    victims = _list_victims(experiment, disturbance, run, leader)
    match disturbance:
        case Disturbance.LOST_MESSAGE:
            return experiment.lose_message(run, leader, turn)
        case Disturbance.DRIFT:
            return _let_clocks_drift(experiment, run, leader, turn)
        case Disturbance.PAUSED_FOLLOWER | Disturbance.BROKEN_LINK | Disturbance.ISOLATED_FOLLOWER:
            return bool(victims) and experiment.interrupt(run, leader, _plan_fault(disturbance, run, victims, turn))
        case Disturbance.RETURNING_FOLLOWER:
            return bool(victims) and experiment.return_follower(run, leader, run.choose(victims))
        case Disturbance.LOST_DISK | Disturbance.RESTARTED_SERVICE:
            if not victims:
                return False
            victim, is_wiped = victims[turn % len(victims)], disturbance is Disturbance.LOST_DISK
            restart = partial(run.restart, victim, StepKind.DISK_LOSS if is_wiped else StepKind.RESTART)
            return experiment.strike(run, leader, f"{names[victim]} restarts" + is_wiped * " without its disk", restart)
        case Disturbance.FAILOVER:
            return experiment.fail_over(run, leader)
        case Disturbance.LATE_MESSAGES:
            return experiment.delay_old_leader(run, leader)
        case Disturbance.SLOW_FAILOVER:
            return experiment.fail_over_slowly(run, leader)
        case Disturbance.INPUT:
            groups = ({leader}, set(range(len(names))) - {leader})
            calls = (run.choose_call(count.input, group) for group in (groups[turn % 2], groups[1 - turn % 2]))
            call = next((call for call in calls if call is not None), None)
            return call is not None and experiment.call_input(run, leader, call)
        case _:
            assert_never(disturbance)


def _list_victims(experiment: Experiment, disturbance: Disturbance, run: DisturbedRun, leader: int) -> list[int]:
    """Return the processes to which a disturbance may happen: the followers, or else those of the other types."""
    model, names, leaders = experiment.cluster.model, experiment.cluster.names, experiment.find_leaders(run.locals)
    faults = [fault for fault in model.faults if FAULTS[fault.kind] is disturbance and fault.up_to != 0]
    is_service = disturbance is Disturbance.RESTARTED_SERVICE
    return [
        process
        for process, name in enumerate(names)
        if process not in leaders and (name.kind != names[leader].kind) == is_service
        if (any(fault.happens_to(name.kind) for fault in faults) if faults else can_restart(model, name))
    ]


def _plan_fault(disturbance: Disturbance, run: DisturbedRun, victims: list[int], turn: int) -> PassingFault:
    names, timing, victim = run.cluster.names, run.cluster.model.protocol.timing, run.choose(victims)
    name = names[victim]
    if disturbance is Disturbance.PAUSED_FOLLOWER:
        longest = math.inf if timing is None or timing.pause is None else timing.pause
        return PassingFault(f"{name} pauses", partial(run.pause, victim), f"{name} resumes", run.resume, longest)
    links = [link for peer in range(len(names)) if peer != victim for link in ((peer, victim), (victim, peer))]
    beginning, ending = f"{name} is cut off", "the partition heals"
    if disturbance is Disturbance.BROKEN_LINK:
        links = [links[turn % len(links)]]
        beginning, ending = f"the link from {names[links[0][0]]} to {names[links[0][1]]} breaks", "the link heals"
    return PassingFault(beginning, partial(run.break_links, links), ending, partial(run.break_links, ()))


def _let_clocks_drift(experiment: Experiment, run: DisturbedRun, leader: int, turn: int) -> Outcome:
    """Let the leader's clock run as slowly as it may and the others as fast, or the other way round."""
    model, names = experiment.cluster.model, experiment.cluster.names
    if (timing := model.protocol.timing) is None or timing.drift is None:
        return False
    drift = timing.drift[0] / timing.drift[1] * (1 if turn % 2 else -1)
    faults = [fault for fault in model.faults if fault.kind is FaultKind.DRIFT]
    rates = [
        1 + (drift if process == leader else -drift) * any(fault.happens_to(name.kind) for fault in faults)
        for process, name in enumerate(names)
    ]
    event = f"its clock runs {'faster' if turn % 2 else 'slower'} than the others from now on"
    return experiment.strike(run, leader, event, partial(run.set_rates, rates))
