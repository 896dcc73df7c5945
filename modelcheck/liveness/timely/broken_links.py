"""Test whether a connected quorum keeps a leader while the other processes run behind broken links."""

from collections.abc import Iterator
from itertools import combinations, permutations
from random import Random

from oneleader.modelcheck.liveness.results import BrokenLinks
from oneleader.modelcheck.liveness.timely.cluster import UndecidedRunError
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.outages import Outage
from oneleader.modelcheck.liveness.timely.runs import DelayedRun, Start
from oneleader.modelcheck.liveness.timely.trials import Trials
from oneleader.modelcheck.traces.trace import LastingFaults

PERIOD = 4
"""The failover times for which a cluster may adapt to the links. It is then watched for as long again."""
CONFIRMATIONS, CONFIRMING_PERIOD = 6, 20
MAX_LINKS = 4
"""The most links that the processes outside a quorum may have, so that all patterns can be tried."""
MAX_COST = 80_000
"""The most work for all patterns. Slow failovers with frequent heartbeats would otherwise take too long."""

type Links = frozenset[tuple[int, int]]


def find_broken_links(trials: Trials, settled: Start, failover: float) -> BrokenLinks | None:
    """Return the first pattern with which every run from a settled state fails. Raises UndecidedRunError."""
    leaders, limit = Leaders(trials.cluster), trials.cluster.cost + MAX_COST

    def watch(cut: Links, period: float, seed: int) -> tuple[bool, int]:
        """Return whether the goal holds at some time in the second period, and the number of its new leaders."""
        if trials.cluster.cost > limit:
            raise UndecidedRunError
        outage = Outage(trials, DelayedRun(trials.cluster, settled, Random(seed)))
        run = outage.run
        run.cut = cut
        old = leaders.find(run.locals)
        for _ in outage.iter_changes(lambda: run.now < period * failover):
            old |= leaders.find(run.locals)
        has_goal, seen = outage.is_over, set(old)
        for _ in outage.iter_changes(lambda: run.now < 2 * period * failover):
            has_goal = has_goal or outage.is_over
            seen |= leaders.find(run.locals)
        return has_goal, len(seen - old)

    def fails(cut: Links, period: float, seed: int) -> bool:
        has_goal, changes = watch(cut, period, seed)
        return not has_goal or changes >= period / PERIOD

    if fails(frozenset(), PERIOD, 0):
        return None
    for cut in _list_patterns(trials, settled):
        if fails(cut, PERIOD, 0) and all(fails(cut, CONFIRMING_PERIOD, seed) for seed in range(CONFIRMATIONS)):
            names = trials.cluster.names
            links = tuple((names[sender], names[receiver]) for sender, receiver in sorted(cut))
            return BrokenLinks(links, has_leaders=watch(cut, CONFIRMING_PERIOD, 0)[0])
    return None


def can_break_links(trials: Trials, settled: Start) -> bool:
    return not trials.claim.one_is_enough and bool(_list_patterns(trials, settled))


def _list_patterns(trials: Trials, settled: Start) -> list[Links]:
    """Return the sets of links that spare a quorum which recovers on its own, from the smallest to the largest."""
    cluster = trials.cluster

    def iter_patterns() -> Iterator[Links]:
        for faults in map(LastingFaults, trials.groups):
            outside = {cluster.numbers[name] for name in faults.down}
            links = [link for link in permutations(range(len(cluster.names)), 2) if outside & set(link)]
            if 0 < len(links) <= MAX_LINKS and trials.is_covered(settled, faults):
                yield from (frozenset(some) for size in range(len(links)) for some in combinations(links, size + 1))

    return sorted(dict.fromkeys(iter_patterns()), key=len)
