"""Run an adaptive sweep: sample every setting briefly, then keep sampling the promising ones until they are precise."""

import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

from oneleader.sizing.trials.estimates import Estimate
from oneleader.sizing.trials.measurements import COUNTED, NONE_SEEN, Measurement
from oneleader.sizing.trials.pool import Workers, run_tasks
from oneleader.sizing.trials.probe import TRIALS_PER_CLUSTER, Probe, SweepParameters
from oneleader.sizing.trials.settings import Setting
from oneleader.spec.immutable import immutable

MEAN_WITHIN, SLOW_WITHIN = 0.03, 0.12
"""The target half-widths of the intervals of the mean and the p99 failover time, relative to the estimate."""
RATE_PRECISION_FACTOR = 2.0
"""The target precision of the spurious election rate, as a factor in either direction."""
FAILOVERS, WINDOWS = 400, 240
"""The minimum sample sizes for a recommended setting.

The interval of a p99 is unbounded with fewer than 368 failovers, and that of the spurious election rate has less than
its nominal coverage with fewer windows.
"""
MAX_ROUNDS = 7
FIRST_FAILOVERS, FIRST_WINDOWS = 100, 60
MOST_FAILOVERS, MOST_WINDOWS = 1600, 1920
WINDOWS_PER_PROBE = 30


@immutable
class Progress:
    """The progress of a sweep: the current round and the number of its completed tasks."""

    round: int
    settings: int
    done: int
    tasks: int


def explore(
    work: Workers,
    ground: SweepParameters,
    settings: Sequence[Setting],
    allowed: float,
    notify: Callable[[Progress], None],
    on_front: Callable[[Sequence[Measurement]], None] = lambda _: None,
) -> tuple[Measurement, ...]:
    """Measure all settings and return the results in the same order.

    `allowed` is the acceptable number of interruptions per day. Each round adds samples for the settings that are
    on the Pareto front or could be recommended, unless they are already precise. The others keep wide intervals.
    `on_front` receives the Pareto front after each round.
    """
    measurements = [ground.start_measurement(setting) for setting in settings]
    parts = [0] * len(measurements)
    budgets = [(FIRST_FAILOVERS, FIRST_WINDOWS, 1)] * len(measurements)
    for number in range(MAX_ROUNDS):
        probes: list[tuple[int, Probe]] = []
        for index, (failovers, windows, stretches) in enumerate(budgets):
            for probe in _split_into_probes(
                ground, measurements[index].setting, parts[index], failovers, windows, stretches
            ):
                probes.append((index, probe))
                parts[index] += 1
        if not probes:
            break
        concerned = len({index for index, _ in probes})
        notify(Progress(number, concerned, 0, len(probes)))
        results = run_tasks(work, [probe for _, probe in probes])
        for count, ((index, _), sample) in enumerate(zip(probes, results, strict=True), 1):
            measurements[index] = replace(measurements[index], sample=measurements[index].sample + sample)
            notify(Progress(number, concerned, count, len(probes)))
        on_front(best := find_pareto_front(measurements))
        front = {result.setting for result in best}
        budgets = [
            _plan_next_round(result, measurements, allowed, on_front=result.setting in front) for result in measurements
        ]
    return tuple(measurements)


def measure_setting(
    work: Workers, ground: SweepParameters, setting: Setting, failovers: int, windows: int, stretches: int, part: int
) -> Measurement:
    """Measure a setting from scratch, with the seeds that `part` selects."""
    probes = _split_into_probes(ground, setting, part, failovers, windows, stretches)
    result = ground.start_measurement(setting)
    for sample in run_tasks(work, probes):
        result = replace(result, sample=result.sample + sample)
    return result


def _split_into_probes(
    ground: SweepParameters, setting: Setting, part: int, failovers: int, windows: int, stretches: int
) -> list[Probe]:
    """Split a setting's trials into probes that are short, so that all cores stay busy."""
    probes = []
    for number in range(max(-(-failovers // TRIALS_PER_CLUSTER), -(-windows // WINDOWS_PER_PROBE), stretches)):
        failover_count = min(TRIALS_PER_CLUSTER, failovers - number * TRIALS_PER_CLUSTER)
        window_count = min(WINDOWS_PER_PROBE, windows - number * WINDOWS_PER_PROBE)
        probes.append(
            Probe(ground, setting, part + number, max(failover_count, 0), max(window_count, 0), int(number < stretches))
        )
    return probes


class _RoundPlan(NamedTuple):
    """How many more samples of each kind a setting needs."""

    failovers: int
    windows: int
    crash_free_runs: int


def _plan_next_round(
    result: Measurement, results: Sequence[Measurement], allowed: float, *, on_front: bool
) -> _RoundPlan:
    """Return how many more failovers, windows and crash-free runs a setting needs."""
    if result.is_unstable or not (_is_candidate(result, results, allowed) or on_front):
        return _RoundPlan(0, 0, 0)
    failovers = windows = 0
    count = len(result.sample.elections)
    is_precise = (
        count >= FAILOVERS and result.failover.half_width <= MEAN_WITHIN and _is_precise(result.slow, SLOW_WITHIN)
    )
    if not is_precise and count < MOST_FAILOVERS and result.limited <= count // 4:
        failovers = count
    window_count = result.windows
    needs_more = not _is_rate_precise(result, allowed) or (on_front and window_count < WINDOWS)
    if (
        needs_more
        and result.false_elections.how != COUNTED
        and window_count < MOST_WINDOWS
        and not result.sample.nothing_rare
    ):
        windows = max(window_count, WINDOWS_PER_PROBE)
    return _RoundPlan(failovers, windows, int(windows > 0))


def _is_precise(estimate: Estimate, part: float) -> bool:
    most = part * estimate.value
    return estimate.high - estimate.value <= most and estimate.value - estimate.low <= most


def _is_rate_precise(result: Measurement, allowed: float) -> bool:
    rate = result.false_elections.per_day
    if result.false_elections.how == COUNTED or rate.low > allowed:
        return True
    if result.false_elections.how == NONE_SEEN or result.windows < WINDOWS:
        return False
    near = rate.low <= RATE_PRECISION_FACTOR * allowed and rate.high >= allowed / RATE_PRECISION_FACTOR
    return not near or (
        rate.high <= RATE_PRECISION_FACTOR * rate.value and rate.low >= rate.value / RATE_PRECISION_FACTOR
    )


def _is_candidate(result: Measurement, results: Sequence[Measurement], allowed: float) -> bool:
    """Return whether a setting may be acceptable and no acceptable setting is significantly faster."""
    if max(result.false_elections.per_day.low, result.lapses_per_day) > allowed:
        return False
    return not any(is_acceptable(other, allowed) and other.slow.high < result.slow.low for other in results)


def find_pareto_front(results: Sequence[Measurement]) -> tuple[Measurement, ...]:
    """Return the Pareto front of p99 failover time and interruptions, by point estimates, fastest first."""
    stable = [result for result in results if not result.is_unstable]
    best: list[Measurement] = []
    for result in sorted(stable, key=lambda result: (result.slow.value, result.interruptions_per_day)):
        if not best or result.interruptions_per_day < best[-1].interruptions_per_day:
            best.append(result)
    return tuple(best)


def is_acceptable(measurement: Measurement, allowed: float) -> bool:
    """Return whether a setting has enough samples and at most `allowed` interruptions per day at the upper bound."""
    enough = measurement.sample.nothing_rare or measurement.windows >= WINDOWS
    return (
        not measurement.is_unstable
        and enough
        and bound_interruption_rate(measurement) <= allowed
        and measurement.slow.high < math.inf
    )


def bound_interruption_rate(measurement: Measurement) -> float:
    """Return the upper bound on interruptions per day. Without rare events, only observed elections count."""
    spurious = measurement.false_elections
    elections = 0.0 if spurious.how == NONE_SEEN and measurement.sample.nothing_rare else spurious.per_day.high
    return max(elections, measurement.lapses_per_day)
