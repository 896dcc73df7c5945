"""Search an explicit graph for a fair lasso. `modelcheck.liveness.searches.leads_to` builds the graph."""

import numpy as np

from oneleader.modelcheck.liveness.counterexamples.lassos import Lasso
from oneleader.modelcheck.liveness.graphs.fair_scc import (
    BEYOND,
    Edges,
    FairnessSets,
    Flags,
    build_subgraph,
    find_fair_cycle,
    find_reachable,
    iter_fair_sets,
)
from oneleader.modelcheck.liveness.graphs.timelock import find_timelocked_states
from oneleader.spec.immutable import immutable


@immutable
class GraphSearchResult:
    """The result of searching one graph for a counterexample to `leads_to`.

    Attributes:
        lasso: A fair run that violates the property.
        has_premise: Whether the premise holds in any state.
        has_fair_run: Whether any run is fair.
        has_timelock: Whether a timelock can occur before the goal holds.
        reaches_bound: Whether any step before the goal exceeds a bound, relevant or not.
        waits: Whether such a step exists in a state that awaits no recovery.
        blocked: A state of a potential counterexample and the action that a bound blocks there, if there is one.
        pending: The states between the premise and the goal, if there is no lasso.
    """

    lasso: Lasso | None
    has_premise: bool
    has_fair_run: bool
    has_timelock: bool = False
    reaches_bound: bool = False
    waits: bool = False
    blocked: tuple[int, int] | None = None
    pending: Flags | None = None


def find_fair_lasso(
    edges: Edges,
    faulty: Edges | None,
    premise: Flags,
    goal: Flags,
    promises: FairnessSets,
    expanded: Flags | None = None,
    forced: frozenset[int] = frozenset(),
    at_bound: Flags | None = None,
) -> GraphSearchResult:
    """Search for a fair lasso that starts where the premise holds and never reaches the goal.

    Args:
        edges: The steps that may repeat forever.
        faulty: The steps before faults stop, if they differ from `edges`.
        premise: The states in which the premise holds.
        goal: The states in which the goal holds.
        promises: The fairness assumptions.
        expanded: The states whose steps are known. By default, all are.
        forced: The actions that time waits for.
        at_bound: The states in which a blocking bound is relevant. By default, it is relevant in all.
    """
    sources = premise & ~goal
    before = sources if faulty is None else find_reachable(faulty, sources, ~goal)
    pending = find_reachable(edges, before, ~goal)
    for members in iter_fair_sets(edges, pending if expanded is None else pending & expanded, promises):
        stem = find_stem(edges if faulty is None else _concatenate_edges(faulty, edges), sources, ~goal, members)
        cycle = find_fair_cycle(edges, members, promises, stem[-1])
        return GraphSearchResult(Lasso(tuple(stem), tuple(cycle)), has_premise=True, has_fair_run=True)
    lasting = pending & ~_find_pending_recoveries(edges, promises)
    may_block = lasting if at_bound is None else lasting & at_bound
    is_blocked = may_block[edges.origin] & (edges.target == BEYOND)
    everything = np.ones(edges.count, np.bool_)
    fair = next(iter_fair_sets(edges, everything, promises), None) is not None
    timelocked = np.zeros(edges.count, np.bool_)
    if promises.tick is not None:
        timelocked = find_timelocked_states(edges, lasting, goal, promises.tick, forced)
        is_blocked |= timelocked[edges.origin] & (edges.target == BEYOND)  # the timelock is caused by a bound
    reaches_bound = bool((pending[edges.origin] & (edges.target == BEYOND)).any())
    blocked = next(((int(edges.origin[at]), int(edges.action[at])) for at in np.flatnonzero(is_blocked)), None)
    return GraphSearchResult(
        lasso=None,
        has_premise=bool(premise.any()),
        has_fair_run=fair,
        has_timelock=bool(timelocked.any()),
        reaches_bound=reaches_bound,
        waits=bool((lasting[edges.origin] & (edges.target == BEYOND)).any()),
        blocked=blocked,
        pending=pending,
    )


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
