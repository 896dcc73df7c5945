"""Combine the counts of needless elections, and the hand-overs, that the timely runs have found in several models."""

from collections.abc import Iterable, Sequence

from oneleader.modelcheck.liveness.results import Disturbance, DisturbanceCount, Handover, SlowEvent, TimelyResult
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable

MILDER = {
    Disturbance.BROKEN_LINK: (Disturbance.LOST_MESSAGE,),
    Disturbance.ISOLATED_FOLLOWER: (Disturbance.LOST_MESSAGE, Disturbance.BROKEN_LINK),
    Disturbance.LOST_DISK: (Disturbance.RETURNING_FOLLOWER,),
    Disturbance.LATE_MESSAGES: (Disturbance.FAILOVER,),
    Disturbance.SLOW_FAILOVER: (Disturbance.FAILOVER,),
}
"""The disturbances that each one contains. If one of those already deposes a leader, it gets the blame."""
EXPLAINED_SHARE = 0.25
"""How often the milder one must do so in comparison. If it is rarer, the other has a further cause."""


@immutable
class NeedlessElections:
    """The sums for one disturbance in the clusters of one size. `model` is that of the example, if there is one."""

    model: Model
    count: DisturbanceCount


def sum_needless_elections(results: Iterable[TimelyResult]) -> list[NeedlessElections]:
    """Return the sums, ordered by their sizes and then by their disturbances."""
    sums: dict[tuple[tuple[int, ...], int, str], NeedlessElections] = {}
    for result in results:
        for count in result.disturbances:
            key = result.model.sizes, list(Disturbance).index(count.disturbance), count.input
            blank = DisturbanceCount(count.disturbance, input=count.input)
            known = sums.get(key, NeedlessElections(result.model, blank))
            sums[key] = NeedlessElections(known.model if known.count.example else result.model, known.count.add(count))
    return [sums[key] for key in sorted(sums)]


def select_deposing(sums: Iterable[NeedlessElections]) -> list[NeedlessElections]:
    """Return the smallest cluster in which each disturbance has deposed a leader, unless a milder one suffices."""
    found: dict[tuple[Disturbance, str], NeedlessElections] = {}
    for item in sums:
        if item.count.deposed:
            found.setdefault((item.count.disturbance, item.count.input), item)

    def is_explained(count: DisturbanceCount) -> bool:
        milder = (found[kind, ""].count for kind in MILDER.get(count.disturbance, ()) if (kind, "") in found)
        return any(other.deposed / other.runs >= EXPLAINED_SHARE * count.deposed / count.runs for other in milder)

    return [item for item in found.values() if not is_explained(item.count)]


def list_harmless(sums: Sequence[NeedlessElections]) -> list[DisturbanceCount]:
    """Return a count of each disturbance that was tried, and has deposed no leader in any cluster."""
    deposing = {(item.count.disturbance, item.count.input) for item in sums if item.count.deposed}
    tried = {(item.count.disturbance, item.count.input): item.count for item in sums if item.count.runs}
    return [count for key, count in tried.items() if key not in deposing]


def select_handovers(results: Iterable[TimelyResult]) -> list[tuple[Model, Handover]]:
    """Return the first quick and the first slow measurement of each input. A larger cluster may split its vote."""
    found: dict[tuple[str, bool], tuple[Model, Handover]] = {}
    for result in results:
        for handover in result.handovers:
            found.setdefault((handover.input, handover.is_slow), (result.model, handover))
    return list(found.values())


def select_slow_events(results: Iterable[TimelyResult]) -> list[tuple[Model, SlowEvent]]:
    """Return the first event that makes each goal wait for each timer. Further ones would repeat its cause."""
    found: dict[tuple[str, str], tuple[Model, SlowEvent]] = {}
    for result in results:
        for event in result.slow_events:
            found.setdefault((event.goal, event.timer), (result.model, event))
    return list(found.values())
