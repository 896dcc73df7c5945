"""Search an explicit graph for a fair lasso. `modelcheck.liveness.leads_to` builds the graph."""

from __future__ import annotations

import numpy as np

from oneleader.modelcheck.liveness.fair_scc import (
    BEYOND,
    Edges,
    FairnessSets,
    Flags,
    build_subgraph,
    find_fair_cycle,
    find_reachable,
    iter_fair_sets,
)
from oneleader.modelcheck.liveness.lassos import Lasso
from oneleader.modelcheck.liveness.timelock import find_timelocked_states
from oneleader.spec.immutable import immutable


@immutable
class GraphSearchResult:
    """The result of searching one graph for a counterexample to `leads_to`.

    Attributes:
        lasso: A fair run that violates the property.
        cut: Whether a potential counterexample exceeds a bound.
        begins: Whether the premise holds in any state.
        fair: Whether any run is fair.
        held_up: Whether a timelock can occur before the goal holds.
        stopped: Whether any step before the goal exceeds a bound, relevant or not.
        blocked: If `cut` is true, a state and the action that a bound blocks there.
    """

    lasso: Lasso | None
    cut: bool
    begins: bool
    fair: bool
    held_up: bool = False
    stopped: bool = False
    blocked: tuple[int, int] | None = None


def find_fair_lasso(
    edges: Edges,
    faulty: Edges | None,
    first: Flags,
    then: Flags,
    promises: FairnessSets,
    expanded: Flags | None = None,
    forced: frozenset[int] = frozenset(),
    short: Flags | None = None,
) -> GraphSearchResult:
    """Search for a fair lasso that starts where the premise holds and never reaches the goal.

    Args:
        edges: The steps that may repeat forever.
        faulty: The steps before faults stop, if they differ from `edges`.
        first: The states in which the premise holds.
        then: The states in which the goal holds.
        promises: The fairness assumptions.
        expanded: The states whose steps are known. By default, all are.
        forced: The actions that time waits for.
        short: The states in which a blocking bound is relevant. By default, it is relevant in all.
    """
    sources = first & ~then
    before = sources if faulty is None else find_reachable(faulty, sources, ~then)
    pending = find_reachable(edges, before, ~then)
    for members in iter_fair_sets(edges, pending if expanded is None else pending & expanded, promises):
        way = find_stem(edges if faulty is None else _concatenate_edges(faulty, edges), sources, ~then, members)
        return GraphSearchResult(
            Lasso(tuple(way), tuple(find_fair_cycle(edges, members, promises, way[-1]))), False, True, True
        )
    lasting = pending & ~_find_pending_recoveries(edges, promises)
    at_bound = lasting if short is None else lasting & short
    is_blocked = at_bound[edges.origin] & (edges.target == BEYOND)
    everything = np.ones(edges.count, np.bool_)
    fair = next(iter_fair_sets(edges, everything, promises), None) is not None
    held = np.zeros(edges.count, np.bool_)
    if promises.tick is not None:
        held = find_timelocked_states(edges, lasting, then, promises.tick, forced)
        is_blocked |= held[edges.origin] & (edges.target == BEYOND)  # the timelock is caused by a bound
    passed = bool((pending[edges.origin] & (edges.target == BEYOND)).any())
    blocked = next(((int(edges.origin[at]), int(edges.action[at])) for at in np.flatnonzero(is_blocked)), None)
    return GraphSearchResult(None, blocked is not None, bool(first.any()), fair, bool(held.any()), passed, blocked)


def _find_pending_recoveries(edges: Edges, promises: FairnessSets) -> Flags:
    """Return the states in which a recovery is enabled that is certain to happen.

    No fair run stays in them, so the fault-free suffix may be taken to start after them. A bound that blocks a step
    there then belongs to the phase with faults.
    """
    is_awaiting = np.zeros(edges.count, np.bool_)
    sure = np.fromiter(promises.returns, np.uint32, len(promises.returns))
    is_awaiting[edges.origin[np.isin(edges.action, sure)]] = True
    return is_awaiting


def find_stem(edges: Edges, sources: Flags, allowed: Flags, members: Flags) -> list[int]:
    """Return a path from a premise state to the cycle that avoids the goal. It is shortest for its source."""
    ways = build_subgraph(edges, allowed & find_reachable(edges, sources, allowed))
    at_once = np.flatnonzero(sources & members)
    if len(at_once):
        return [int(at_once[0])]
    for source in np.flatnonzero(sources).tolist():
        way = ways.find_shortest_path(source, members)
        if way is not None:
            return way
    raise AssertionError("no path leads to a state that was reached")


def _concatenate_edges(left: Edges, right: Edges) -> Edges:
    return Edges(
        right.count,
        np.concatenate((left.origin, right.origin)),
        np.concatenate((left.target, right.target)),
        np.concatenate((left.action, right.action)),
        np.concatenate((left.shifts, right.shifts)),
    )
