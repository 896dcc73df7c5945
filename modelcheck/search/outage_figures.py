"""Combine the outages that the timely runs have measured in several models."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property
from statistics import median_low

from oneleader.modelcheck.liveness.results import OutageTimes, TimelyResult
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.spec.analysis.renewal import find_heartbeat_timer
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property, Protocol

MIN_FAILOVERS = 5
SLOW_FACTOR = 4
"""By how much the longest recovery must exceed the usual one for its timer to be named."""


@immutable
class OutageFigures:
    """The times of one property, in milliseconds.

    Attributes:
        typical: The median of the failovers, or of all recoveries if there were too few failovers.
        failovers: The number of failovers behind that figure, all of which have the `sizes`.
        runs: The number of all measured runs, with any size.
        slowest: The result with the longest run.
        is_slow: Whether that run is several times as long as both `typical` and a failover.
        omits_stalls: Whether other runs did not reach the goal by themselves.
        first: The first result with the `sizes`.
    """

    claim: Property
    sizes: tuple[int, ...]
    typical: int
    failovers: int
    runs: int
    slowest: TimelyResult
    is_slow: bool = False
    omits_stalls: bool = False
    first: TimelyResult | None = None

    @property
    def times(self) -> OutageTimes:
        assert self.slowest.times is not None
        return self.slowest.times

    @property
    def timer(self) -> str:
        """The timer for which a slow recovery has waited, or an empty string."""
        return self.times.timer if self.is_slow else ""

    @cached_property
    def lapsing_lease(self) -> int | None:
        model = (self.first or self.slowest).model
        return find_lapsing_lease(model.protocol, model.pace, model)

    @cached_property
    def node_failovers(self) -> tuple[int, ...]:
        """The times from a crash until a generated node has a lease. They are measured on first use."""
        if self.first is None or not self.failovers or self.lapsing_lease is not None:
            return ()
        leader = self.first.model.protocol.leader
        if leader is None or leader.confirmed_by is None:
            return ()
        from oneleader.modelcheck.liveness.timely.node_failovers import measure_node_failovers

        return measure_node_failovers(self.first.model)

    @property
    def node_failover(self) -> int | None:
        """The median time until a generated node acts as the new leader, if that needs a lease."""
        return median_low(times) if (times := self.node_failovers) else None


def find_lapsing_lease(protocol: Protocol, pace: Pace, model: Model | None = None) -> int | None:
    """Return the lease of `confirmed by` if, in a stated deployment, it ends before the next heartbeat is answered.

    The spec does not model that lease, so it may keep a leader although no generated node could work as one.
    The interval between heartbeats is measured in the `model`. Without one, each timeout is taken to send a heartbeat.
    """
    leader = protocol.leader
    if leader is None or leader.confirmed_by is None or not (pace.delays or pace.timers):
        return None
    timers = protocol.kind(leader.kind).timers
    durations = {timer.name: pace.get_duration(timer.name, (timer.low, timer.high)) for timer in timers}
    lease, heartbeat = durations[leader.confirmed_by.timer][0], find_heartbeat_timer(protocol)
    is_separate = heartbeat is not None and heartbeat.name != leader.confirmed_by.timer
    interval = durations[heartbeat.name][0] if heartbeat is not None and is_separate else 0
    if model is not None:
        from oneleader.modelcheck.liveness.timely.heartbeats import measure_heartbeat_interval

        interval = measure_heartbeat_interval(model) or interval
    return lease if interval + pace.round_trip >= lease else None


def summarize_outages(results: Iterable[TimelyResult]) -> list[OutageFigures]:
    """Return the figures of each property that has no failing run, starting with those that have failovers."""
    groups: dict[str, list[TimelyResult]] = {}
    for result in results:
        groups.setdefault(result.claim.name, []).append(result)
    figures = []
    for group in groups.values():
        timed = [(result, result.times) for result in group if result.times is not None]
        if not timed or any(result.fails_strictly for result in group):
            continue
        first = next((result for result, times in timed if times.failovers), timed[0][0])
        own = [times for result, times in timed if result.model.sizes == first.model.sizes]
        failovers = [length for times in own for length in times.failovers]
        lengths = [length for times in own for length in (*times.failovers, *times.recoveries)]
        failovers = failovers if len(failovers) >= MIN_FAILOVERS else []
        typical = median_low(failovers or lengths)
        runs = sum(len(times.failovers) + len(times.recoveries) for _, times in timed)
        slowest, _ = max(timed, key=lambda pair: pair[1].longest)
        measured = OutageFigures(first.claim, first.model.sizes, typical, len(failovers), runs, slowest, first=first)
        figures.append(replace(measured, omits_stalls=any(times.omits_stalls for _, times in timed)))
    figures.sort(key=lambda item: not item.failovers)
    limits = (SLOW_FACTOR * max(item.typical, figures[0].typical) for item in figures)
    return [replace(item, is_slow=item.times.longest > limit) for item, limit in zip(figures, limits, strict=True)]


def count_given_up(results: Iterable[TimelyResult]) -> dict[str, int]:
    """Return the number of runs without a result for each property that has some."""
    counts = Counter[str]()
    for result in results:
        counts[result.claim.name] += result.given_up
    return dict(+counts)


def list_endless_messages(results: Iterable[TimelyResult]) -> tuple[str, ...]:
    return tuple(sorted({name for result in results for name in result.endless_messages}))


def list_broken_links(results: Iterable[TimelyResult]) -> list[TimelyResult]:
    """Return the first result of each property that fails with some lasting pattern of broken links."""
    found: dict[str, TimelyResult] = {}
    for result in results:
        if result.broken_links is not None:
            found.setdefault(result.claim.name, result)
    return list(found.values())
