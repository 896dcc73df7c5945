"""Search all timely runs from one state for the goal of a `recovers`.

Time advances in units that divide every duration. All limits are closed intervals, so this omits no order of events
(Henzinger, Manna and Pnueli, "What good are digital clocks?", 1992). Actions and the allowed inputs may happen at any
time. The search ends only if the cluster is stuck in a small loop, as when a useless leader keeps sending heartbeats.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

from oneleader.modelcheck.analysis.every_argument import list_argument_bounds
from oneleader.modelcheck.liveness.timely.cluster import Locals, UndecidedRunError
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.trials import Trials

MAX_STATES = 20_000
MAX_IN_FLIGHT = 24
NOT_ARMED = -1


class _Node(NamedTuple):
    """A state of the search. `ages` has the units of time since each timer was reset."""

    locals: Locals
    ages: tuple[int, ...]
    in_flight: tuple[int, ...]


def can_recover(trials: Trials, start: Start, withheld: frozenset[str] = frozenset()) -> bool | None:
    """Return whether some timely run without the `withheld` inputs reaches the goal, or None if that is unknown."""
    search = _Search(trials, trials.inputs - withheld)
    first = search.begin(start)
    seen, queue, is_complete = {first}, [first], not trials.has_endless_burst
    for node in queue:
        if trials.condition.evaluate(node.locals) == trials.condition.everyone:
            return True if search.is_exact else None
        try:
            successors = [after for after in dict.fromkeys(search.iter_successors(node)) if after not in seen]
        except UndecidedRunError:
            return None
        seen.update(successors)
        queue += successors
        if len(seen) > MAX_STATES or len(node.in_flight) > MAX_IN_FLIGHT:
            return None
    omits_calls = list_argument_bounds(trials.cluster.model, trials.claim.without_inputs | withheld)
    return False if is_complete and not omits_calls else None


class _Search:
    def __init__(self, trials: Trials, inputs: frozenset[str]) -> None:
        self._cluster = cluster = trials.cluster
        durations = [duration for timer in cluster.timers for duration in (timer.shortest, timer.longest)]
        self._unit = cluster.tick or math.gcd(*durations) or 1
        self.is_exact = all(duration % self._unit == 0 for duration in durations)
        # A timer of 0 ms that resets itself does not stop the clocks of a real cluster.
        self._limits = [(t.shortest // self._unit, max(-(-t.longest // self._unit), 1)) for t in cluster.timers]
        names = (*cluster.actions, *sorted(inputs))
        self._requests = [event for name in names for events in cluster.requests[name] for event in events]
        self._accepted: dict[int, list[int]] = {}

    def begin(self, start: Start) -> _Node:
        cluster = self._cluster
        ages = tuple(
            cluster.measure_age(local, timer) // self._unit
            if timer.single.is_armed(cluster.states[local])
            else NOT_ARMED
            for timer in cluster.timers
            for local in [start.locals[timer.process]]
        )
        return _Node(start.locals, ages, start.in_flight)

    def iter_successors(self, node: _Node) -> Iterator[_Node]:
        cluster, is_urgent = self._cluster, False
        is_ordered = not cluster.model.network.reordering
        for position, event in enumerate(node.in_flight):
            earlier, later = node.in_flight[:position], node.in_flight[position + 1 :]
            if not (is_ordered and any(cluster.links[other] == cluster.links[event] for other in earlier)):
                for after in self._take(node._replace(in_flight=earlier + later), event):
                    is_urgent = True
                    yield after
        for timer, age, (shortest, longest) in zip(cluster.timers, node.ages, self._limits, strict=True):
            for after in self._take(node, timer.event) if age >= shortest else ():
                is_urgent |= age >= longest
                yield after
        for process, local in enumerate(node.locals):
            for event in self._list_requests(process, local):
                yield from self._take(node, event)
        if not is_urgent:
            locals_ = tuple(cluster.advance_clocks(local, 1) for local in node.locals) if cluster.tick else node.locals
            ages = (age + (0 <= age < longest) for age, (_, longest) in zip(node.ages, self._limits, strict=True))
            yield _Node(locals_, tuple(ages), node.in_flight)

    def _list_requests(self, process: int, local: int) -> list[int]:
        cluster = self._cluster
        if local not in self._accepted:
            own = (event for event in self._requests if cluster.actors[event] == process and cluster.states[local].up)
            self._accepted[local] = [e for e in own if any(item.is_handled for item in cluster.list_effects(local, e))]
        return self._accepted[local]

    def _take(self, node: _Node, event: int) -> Iterator[_Node]:
        cluster, actor = self._cluster, self._cluster.actors[event]
        for effect in cluster.list_effects(node.locals[actor], event):
            ages = list(node.ages)
            for timer in effect.stops:
                ages[timer] = NOT_ARMED
            for timer in effect.resets:
                ages[timer] = cluster.measure_age(effect.local, cluster.timers[timer]) // self._unit
            sent = (item for item in effect.deliveries if cluster.states[node.locals[cluster.actors[item]]].up)
            # The sort is stable, so it keeps the order within each link.
            key = None if cluster.model.network.reordering else cluster.links.__getitem__
            in_flight = tuple(sorted((*node.in_flight, *sent), key=key))
            yield _Node((*node.locals[:actor], effect.local, *node.locals[actor + 1 :]), tuple(ages), in_flight)
