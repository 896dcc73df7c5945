"""Search for a difference between two protocols in Python, using the reference semantics.

This is the fallback when there is no C compiler, and the native search is tested against it.
"""

import math
import time
from collections.abc import Callable

from oneleader.addons.diff.result import DivergentRun, SearchResult
from oneleader.addons.diff.trace_inclusion import (
    Event,
    InclusionProblem,
    StatePair,
    build_initial_event,
    iter_events,
)
from oneleader.modelcheck.evidence.outcome import Limits, Progress, Status
from oneleader.modelcheck.semantics.explore import pause_garbage_collector

PROGRESS_SECONDS = 0.2


def search(problem: InclusionProblem, limits: Limits, watch: Callable[[Progress], None] | None = None) -> SearchResult:
    """Search breadth-first for a run that only `two.mine` has. The memory limit is not enforced."""
    began = time.monotonic()
    product_search = _ProductSearch(problem, began + (limits.seconds or math.inf), watch)
    try:
        with pause_garbage_collector():
            status = product_search.go(limits.max_depth)
    except KeyboardInterrupt:
        status = Status.CANCELLED
    seconds = time.monotonic() - began
    reached = frozenset((*product_search.reached, *problem.subject.caps.input_bounds))
    states = len(product_search.parents)
    out_of_sight = product_search.is_other_cut_off
    return SearchResult(
        problem,
        product_search.found,
        status,
        states,
        product_search.depth,
        reached,
        seconds,
        "python",
        False,
        out_of_sight,
    )


class _ProductSearch:
    def __init__(self, problem: InclusionProblem, deadline: float, watch: Callable[[Progress], None] | None) -> None:
        self.problem = problem
        self.deadline = deadline
        self.watch = watch
        self.known: set[StatePair] = set()
        self.parents: dict[StatePair, tuple[StatePair, Event] | None] = {}
        self.found: DivergentRun | None = None
        self.reached: set[str] = set()
        self.is_other_cut_off = False
        self.depth = 0
        self._last_report = time.monotonic()

    def go(self, deepest: int | None) -> Status:
        start = build_initial_event(self.problem).both
        if start is None:
            self.found = DivergentRun(self.problem, 0, ())
            return Status.VIOLATION
        frontier: list[StatePair] = []
        self._add(start, None, frontier)
        while frontier:
            if deepest is not None and self.depth >= deepest:
                return Status.DEPTH
            following: list[StatePair] = []
            for both in frontier:
                self._expand(both, following)
                if self.found is not None:
                    return Status.VIOLATION
                now = time.monotonic()
                if now > self.deadline:
                    return Status.TIME
                if self.watch is not None and now - self._last_report > PROGRESS_SECONDS:
                    self._last_report = now
                    self.watch(Progress(len(self.parents), len(following), self.depth, 0))
            frontier = following
            self.depth += bool(following)
        return Status.EXHAUSTED

    def _expand(self, both: StatePair, following: list[StatePair]) -> None:
        for event in iter_events(self.problem, both):
            if event.has_diverged:
                taken = (*self._reconstruct_path(both), event)
                self.found = DivergentRun(self.problem, len(taken), taken)
                return
            for successor in (event.subject, event.other):
                if successor is not None and successor.beyond is not None:
                    self.reached.add(successor.beyond)
            self.is_other_cut_off |= (
                event.subject.beyond is None and event.other is not None and event.other.beyond is not None
            )
            if event.both is not None:
                self._add(event.both, (both, event), following)

    def _add(self, both: StatePair, parent: tuple[StatePair, Event] | None, frontier: list[StatePair]) -> None:
        settled = self.problem.remove_dead_state(both)
        if settled not in self.known:
            self.known.add(settled)
            self.parents[both] = parent
            frontier.append(both)

    def _reconstruct_path(self, both: StatePair) -> tuple[Event, ...]:
        """Return the sequence of events that leads to a pair of states."""
        taken: list[Event] = []
        while (parent := self.parents[both]) is not None:
            both, event = parent
            taken.append(event)
        return tuple(reversed(taken))
