"""Search a model breadth-first in pure Python, using the reference semantics and no reductions.

This engine is the fallback for machines without a C compiler, and the oracle for testing the native engine.
"""

import math
import sys
import time
from collections.abc import Callable, Iterator

from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Hit, Limits, Outcome, Progress, Status
from oneleader.modelcheck.semantics.explore import pause_garbage_collector
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.properties import FAILURE, is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import Trace

PROGRESS_SECONDS = 0.2


class PythonSearch:
    """A single breadth-first search, which stores every state with the step that first reached it.

    The search ends with `Status.DEPTH`, even within a level, when it has more than `state_limit` states.
    """

    resume_remarks: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()

    def __init__(self, model: Model, limits: Limits, state_limit: float = math.inf) -> None:
        self._state_limit = state_limit
        self.model = model
        self.limits = limits
        self._parents: dict[State, tuple[State, Successor] | None] = {}
        self._items = list_checked_properties(model)
        self._hits: dict[str, Hit] = {}
        self._covered: set[int] = set()
        self._reached: set[str] = set()
        self._steps = 0
        self._levels: list[int] = []
        self._bytes = 0

    def run(self, watch: Callable[[Progress], None] | None = None) -> Outcome:
        """Search until the state space is exhausted, a limit is reached, or the user presses Ctrl-C."""
        start_time = time.monotonic()
        try:
            with pause_garbage_collector():
                status = self._search(start_time, watch)
        except STOP_ERRORS as error:
            status = Status.from_error(error)
        return Outcome(
            status=status,
            states=len(self._parents),
            steps=self._steps,
            levels=tuple(self._levels),
            hits=tuple(self._hits[item.name] for item in self._items if item.name in self._hits),
            covered=frozenset(self._covered),
            reached=frozenset(self._reached),
            seconds=time.monotonic() - start_time,
            bytes=self._bytes,
        )

    def trace(self, hit: Hit) -> Trace:
        """Return the trace that leads to a hit. If a step is the violation, the trace ends with that step."""
        taken: list[Successor] = []
        state: State = hit.state
        while (parent := self._parents[state]) is not None:
            state, step = parent
            taken.append(step)
        taken.reverse()
        if hit.checked.in_step:
            violating = (s for s in list_successors(self.model, hit.state) if self._violates(hit, s))
            taken.append(next(violating))
        return Trace(self.model, state, tuple(taken))

    def _violates(self, hit: Hit, successor: Successor) -> bool:
        if hit.checked.name == FAILURE and hit.checked.declared is None:
            return successor.failure is not None
        if successor.state is None or successor.beyond is not None:
            return False
        return is_hit_in_step(self.model, hit.checked, hit.state, successor.state)

    def _search(self, start_time: float, watch: Callable[[Progress], None] | None) -> Status:
        start = take_initial_step(self.model)
        self._covered |= start.taken
        if start.state is None:
            raise AssertionError("the initial step fails; the caller has to look at that first")
        frontier = [start.state]
        self._parents[start.state] = None
        self._check_state(start.state, 0)
        last_report = start_time
        deadline = min(start_time + (self.limits.seconds or math.inf), self.limits.run.deadline)
        while frontier:
            depth = len(self._levels)
            self._levels.append(len(frontier))
            if self.limits.stop_at_violation and any(hit.checked.is_violation for hit in self._hits.values()):
                return Status.VIOLATION
            if self.limits.max_depth is not None and depth >= self.limits.max_depth:
                return Status.DEPTH
            if 0 < self.limits.max_states < len(self._parents):
                return Status.DEPTH
            next_level: list[State] = []
            for state in frontier:
                self._expand(state, depth, next_level, deadline)
                now = time.monotonic()
                if now > deadline:
                    return Status.TIME
                if len(self._parents) > self._state_limit:
                    return Status.DEPTH
                if now - last_report > PROGRESS_SECONDS:
                    last_report = now
                    self.limits.run.check()
                    self._bytes = len(self._parents) * _estimate_bytes(state)
                    if self.limits.memory_bytes and self._bytes > self.limits.memory_bytes:
                        return Status.MEMORY
                    if watch is not None:
                        watch(Progress(len(self._parents), len(next_level), depth, self._bytes))
            self._bytes = len(self._parents) * _estimate_bytes(frontier[0])
            frontier = next_level
        if any(hit.checked.is_violation for hit in self._hits.values()):
            return Status.VIOLATION
        return Status.EXHAUSTED

    def _expand(self, state: State, depth: int, next_level: list[State], deadline: float) -> None:
        """Add the new successors of a state to `next_level`.

        The deadline is checked for each successor, because a single state can have very many.
        """
        for successor in self._iter_successors(state):
            if time.monotonic() > deadline:
                return
            if successor.beyond is not None:
                self._reached.add(successor.beyond)
                continue
            self._covered |= successor.taken
            if successor.state == state:
                continue
            if successor.failure is not None:
                self._record_hit(FAILURE, depth + 1, state)
                continue
            after = successor.state
            assert after is not None
            self._steps += 1
            for name in self._list_step_hits(state, after):
                self._record_hit(name, depth + 1, state)
            if after not in self._parents:
                self._parents[after] = (state, successor)
                next_level.append(after)
                self._check_state(after, depth + 1)

    def _iter_successors(self, state: State) -> Iterator[Successor]:
        return (offer.taken() for offer in iter_candidate_steps(self.model, state))

    def _list_step_hits(self, before: State, after: State) -> list[str]:
        return [item.name for item in self._items if item.in_step and is_hit_in_step(self.model, item, before, after)]

    def _check_state(self, state: State, depth: int) -> None:
        for item in self._items:
            if not item.in_step and item.name not in self._hits and is_hit_in_state(self.model, item, state):
                self._record_hit(item.name, depth, state)

    def _record_hit(self, name: str, length: int, state: State) -> None:
        item = next(item for item in self._items if item.name == name)
        self._hits.setdefault(name, Hit(item, length, state))


def _estimate_bytes(state: State) -> int:
    """Estimate the memory that a state uses, counting objects shared with other states in full."""
    total = 0
    stack: list[object] = [state]
    while stack:
        part = stack.pop()
        total += sys.getsizeof(part)
        if isinstance(part, tuple | frozenset):
            stack.extend(part)
    return total
