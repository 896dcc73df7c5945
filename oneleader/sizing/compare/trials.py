"""Simulate generated nodes to measure failover after a leader crash and the message load when idle."""

import math
from collections.abc import Iterator, Mapping

from oneleader.modelcheck.semantics.properties import NO_RUNTIME_ERRORS, ONE_LEADER_PER_TOKEN
from oneleader.runtime.simulation.cluster import ImpossibleStepError, TwoLeadersError
from oneleader.sizing.trials.estimates import Estimate, estimate_mean, estimate_probability, estimate_quantile
from oneleader.sizing.trials.trials import (
    Election,
    NoStableLeaderError,
    Processes,
    Timings,
    measure_failover,
    measure_idle_run,
)
from oneleader.sizing.trials.trials import Idle as Stretch
from oneleader.sizing.trials.world import World
from oneleader.spec.environment import StateLoss, list_faults_losing
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

TRIALS_PER_TASK = 50
"""The number of crash trials per task."""


@immutable
class Plan:
    """The simulations to run for each size.

    There are `trials` leader crashes with consecutive seeds starting at `seed`, each limited to `limit` simulated
    seconds, and `stretches` crash-free runs of `seconds` simulated seconds each.
    """

    trials: int = 1000
    seed: int = 1
    limit: float = 60.0
    stretches: int = 10
    seconds: float = 20.0


@immutable
class Elections:
    """Statistics of `trials` leader crashes.

    Times are simulated seconds until a new leader is confirmed. They are infinite for the `limited` trials that reached
    the time limit. Among the other trials, `split` is the fraction that needed more than one round and `messages` is
    the mean number of delivered messages. Both are None if no trial succeeded.
    """

    trials: int
    limited: int
    limit: float
    median: Estimate
    percentile_99: Estimate
    worst: float
    split: Estimate | None
    messages: Estimate | None


@immutable
class IdleStatistics:
    """The rate of delivered messages and the number of spurious elections in `seconds` of crash-free simulation."""

    seconds: float
    messages_per_second: Estimate
    false_elections: int


@immutable
class SimulationResult:
    """The simulation results for one size. If they are None, `problem` gives the reason.

    `violated` is the standard property that was false in a trial, if any. `is_unstable` tells that a trial had no
    stable leader even before the crash.
    """

    elections: Elections | None
    idle: IdleStatistics | None
    problem: str = ""
    violated: str = ""
    is_unstable: bool = False


@immutable
class CrashTask:
    """A task that simulates one leader crash per seed."""

    sizes: Mapping[str, int]
    world: World
    timers: Timings
    seeds: range
    limit: float

    def __call__(self, processes: Processes) -> list[Election]:
        arguments = processes, self.sizes, self.world, self.timers
        return [measure_failover(*arguments, seed, limit=self.limit) for seed in self.seeds]


@immutable
class IdleTask:
    """A task that simulates `seconds` without crashes."""

    sizes: Mapping[str, int]
    world: World
    timers: Timings
    seed: int
    seconds: float

    def __call__(self, processes: Processes) -> Stretch:
        return measure_idle_run(processes, self.sizes, self.world, self.timers, self.seed, self.seconds)


def plan_tasks(sizes: Mapping[str, int], world: World, timers: Timings, plan: Plan) -> list[CrashTask | IdleTask]:
    """Split the simulations of one size into tasks that can run in parallel."""
    quiet = [IdleTask(sizes, world, timers, plan.seed + number, plan.seconds) for number in range(plan.stretches)]
    end = plan.seed + plan.trials
    starts = range(plan.seed, end, TRIALS_PER_TASK)
    return [
        *quiet,
        *(
            CrashTask(sizes, world, timers, range(start, min(start + TRIALS_PER_TASK, end)), plan.limit)
            for start in starts
        ),
    ]


def aggregate_results(results: Iterator[list[Election] | Stretch], plan: Plan) -> SimulationResult:
    """Aggregate the task results into statistics, or report why a simulation failed."""
    stretches: list[Stretch] = []
    elections: list[Election] = []
    try:
        for result in results:
            if isinstance(result, Stretch):
                stretches.append(result)
            else:
                elections += result
    except (NoStableLeaderError, TwoLeadersError, ImpossibleStepError) as problem:
        properties: dict[type, str] = {TwoLeadersError: ONE_LEADER_PER_TOKEN, ImpossibleStepError: NO_RUNTIME_ERRORS}
        is_unstable = isinstance(problem, NoStableLeaderError)
        return SimulationResult(None, None, str(problem), properties.get(type(problem), ""), is_unstable)
    return SimulationResult(_summarize_elections(elections, plan), _summarize_idle(stretches) if stretches else None)


def allows_all_trials(protocol: Protocol) -> bool:
    """Return whether the spec's assumptions allow every trial, which may delay messages and restart any process."""
    restarts = [
        fault for fault in protocol.faults if fault.kind in list_faults_losing(StateLoss.MEMORY) and fault.up_to is None
    ]
    may_restart = all(any(fault.happens_to(kind.name) for fault in restarts) for kind in protocol.kinds)
    return may_restart and protocol.network.is_growing_set and not protocol.timed


def _summarize_idle(stretches: list[Stretch]) -> IdleStatistics:
    return IdleStatistics(
        sum(stretch.seconds for stretch in stretches),
        estimate_mean([stretch.messages_per_second for stretch in stretches]),
        sum(stretch.false_elections for stretch in stretches),
    )


def _summarize_elections(elections: list[Election], plan: Plan) -> Elections:
    times = sorted(math.inf if election.limited else election.seconds for election in elections)
    elected = [election for election in elections if not election.limited]
    return Elections(
        len(elections),
        len(elections) - len(elected),
        plan.limit,
        estimate_quantile(times, 0.5),
        estimate_quantile(times, 0.99),
        times[-1],
        estimate_probability(sum(election.split for election in elected), len(elected)) if elected else None,
        estimate_mean([float(election.messages) for election in elected]) if elected else None,
    )
