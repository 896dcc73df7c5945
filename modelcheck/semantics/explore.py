"""Build the state graph of a model by breadth-first search over the reference semantics.

This explorer uses no reductions. The other engines are tested against it.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.immutable import immutable


@immutable
class Graph:
    """The reachable states, grouped by BFS depth, and the successors of each state."""

    levels: tuple[tuple[State, ...], ...]
    successors: dict[State, tuple[Successor, ...]]


def explore_reachable(model: Model, limit: int | None = None) -> Graph:
    """Return the reachable state graph. The initial step must not fail.

    If `limit` is given, the search stops after the first level that brings the number of states to at least `limit`.
    """
    start = take_initial_step(model).state
    assert start is not None
    seen: dict[State, tuple[Successor, ...]] = {}
    levels: list[tuple[State, ...]] = []
    frontier: dict[State, None] = {start: None}
    with pause_garbage_collector():
        while frontier and (limit is None or len(seen) < limit):
            levels.append(tuple(frontier))
            next_level: dict[State, None] = {}
            for state in frontier:
                seen[state] = tuple(list_successors(model, state))
                for successor in list_valid_targets(seen[state]):
                    next_level[successor] = None
            frontier = {state: None for state in next_level if state not in seen and state not in frontier}
    return Graph(tuple(levels), seen)


@contextmanager
def pause_garbage_collector() -> Iterator[None]:
    """Disable the cyclic garbage collector during a search.

    States are trees, so reference counting frees them. Scanning them repeatedly for cycles takes a third of the time.
    """
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


def list_valid_targets(successors: tuple[Successor, ...]) -> Iterator[State]:
    """Return the target states of the steps that neither fail nor exceed a bound."""
    return (s.state for s in successors if s.state is not None and s.beyond is None)
