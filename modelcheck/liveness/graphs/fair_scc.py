"""Find the strongly connected components (SCCs) in which a fair run can stay forever.

The module works on arrays, in which states and actions are integers.

An infinite run eventually stays within one SCC and visits some of its states infinitely often. It is *weakly fair* to
an action if the action is disabled in one of those states, or is taken between two of them. It is *strongly fair* if
the action is disabled in all of them, or is taken. A self-loop can be taken at any time, and satisfies fairness without
making progress. A run may also stop in a state, provided that the only fair actions enabled there are self-loops.

Under `timers apart`, an armed timer may have to wait for messages. If no other handler resets it, it still counts as
*due*. A run is then weakly fair to it only if it fires, is not due in some state, or is never enabled because there is
always a message to wait for.

In a timed model, time advances infinitely often in every run. A run can therefore stay only in an SCC that contains a
tick, or stop in a state where a tick is a self-loop. See `modelcheck.liveness.graphs.timelock` for the underlying
assumption.
"""

from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import field
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.native.bindings.components import find_strong_components
from oneleader.spec.immutable import immutable

BEYOND = 2**32 - 1
"""The target of a step that exceeds a bound."""
WAITS = 2**32 - 2
"""The target of a timeout or tick that must wait until no message is in flight."""

Numbers = NDArray[np.uint32]
Flags = NDArray[np.bool_]


@immutable
class Edges:
    """The edges of a graph, as parallel arrays. `target` is `BEYOND` for a step that exceeds a bound."""

    count: int
    """The number of states."""
    origin: Numbers
    target: Numbers
    action: Numbers
    shifts: Numbers
    """One bit for each epoch that the step shifts (see `modelcheck.analysis.shiftable_numbers`)."""
    waiting: tuple[Numbers, Numbers] = field(default_factory=lambda: (np.zeros(0, np.uint32), np.zeros(0, np.uint32)))
    """Parallel arrays of the states in which a timeout must wait, and of those timeouts."""

    def select(self, keep: Flags) -> Edges:
        """Return the graph with only the marked edges, and without waiting timeouts."""
        return Edges(self.count, self.origin[keep], self.target[keep], self.action[keep], self.shifts[keep])

    def waits(self, action: int) -> Numbers:
        """Return the states in which an action must wait."""
        states, actions = self.waiting
        selected: Numbers = states[actions == action]
        return selected


@immutable
class FairnessSets:
    """The fairness assumptions, as disjoint sets of weakly and strongly fair actions."""

    weak: frozenset[int]
    strong: frozenset[int]
    moving: Mapping[int, int] = field(default_factory=dict)
    """For each action, one bit for each epoch that it mentions.

    Messages with different terms are different messages. If a run shifts the term infinitely often, each of them
    eventually becomes stale and disappears, which satisfies its fairness assumption.
    """
    lone: frozenset[int] = frozenset()
    """The timeouts that stay due while they wait, because no other handler resets their timers."""
    tick: int | None = None
    """In a timed model, the tick action, which every run takes infinitely often."""
    returns: frozenset[int] = frozenset()
    """The fair recovery actions, by which a process is certain to come back permanently."""


def compute_components(edges: Edges, inside: Flags) -> tuple[int, NDArray[np.int32], NDArray[np.bool_]]:
    """Compute the SCCs of the subgraph `inside`.

    Returns:
        The number of SCCs, the SCC of each state (-1 if outside), and whether each edge stays within one SCC.
    """
    number, component = find_strong_components(edges.origin, edges.target, inside)
    within = inside[edges.origin] & (edges.target != BEYOND)
    within[within] = component[edges.origin[within]] == component[edges.target[within]]
    return number, component, within


def iter_fair_sets(edges: Edges, inside: Flags, promises: FairnessSets) -> Iterator[Flags]:
    """Yield the maximal sets of states that a fair run can visit infinitely often, or a state in which it can stop.

    Sets with lower state indices come first, except for those that strong fairness forces to be decomposed again.
    """
    waiting = [inside]
    while waiting:
        number, component, within = compute_components(edges, waiting.pop())
        number, component = _drop_transient(edges, number, component, within, promises)
        if not number:
            continue
        mask = component >= 0
        steps_of = _steps_by_action(edges, np.flatnonzero(mask[edges.origin]))
        fair_actions = sorted((promises.weak | promises.strong) & steps_of.keys())
        sizes = np.bincount(component[component >= 0], minlength=number)
        good = np.ones(number, np.bool_)
        if promises.tick is not None:
            ticks = steps_of.get(promises.tick, np.zeros(0, np.int64))
            good &= np.bincount(component[edges.origin[ticks[within[ticks]]]], minlength=number) > 0
        unsatisfied: dict[int, list[int]] = {}
        shifts = np.zeros(number, np.uint32)
        np.bitwise_or.at(shifts, component[edges.origin[within]], edges.shifts[within])
        for action in fair_actions:
            steps = steps_of[action]
            origins = edges.origin[steps]
            possible = _distinct(origins)
            enabled = np.bincount(component[possible], minlength=number)
            taken = np.bincount(component[origins[within[steps]]], minlength=number) > 0
            taken |= (shifts & promises.moving.get(action, 0)) > 0
            owed = (enabled > 0) & ~taken
            if action in promises.weak:
                good &= (enabled < sizes) | taken
                waits = edges.waits(action) if action in promises.lone else np.zeros(0, np.uint32)
                due = _distinct(np.concatenate((possible, waits[mask[waits]])))
                owed &= (enabled < sizes) & (np.bincount(component[due], minlength=number) == sizes)
            for scc in np.flatnonzero(owed).tolist():
                unsatisfied.setdefault(scc, []).append(action)
        nearest = np.full(number, edges.count)
        np.minimum.at(nearest, component[mask], np.flatnonzero(mask))
        for scc in sorted(np.flatnonzero(good).tolist(), key=nearest.tolist().__getitem__):
            members = component == scc
            if scc not in unsatisfied:
                yield members
                continue
            # A fair run that stays in this SCC must avoid the states that enable such an action.
            for action in unsatisfied[scc]:
                members[edges.origin[steps_of[action]]] = False
            if members.any():
                waiting.append(members)


def _drop_transient(
    edges: Edges, number: int, component: NDArray[np.int32], within: Flags, promises: FairnessSets
) -> tuple[int, NDArray[np.int32]]:
    """Remove the components that a fair run must leave at once, and renumber the rest.

    These are single states without a self-loop in which a fair action is enabled. Most components are like that."""
    fair_actions = np.fromiter(promises.weak | promises.strong, np.uint32)
    keep = np.ones(number + 1, np.bool_)  # the last entry is for -1, the states that are in no component
    keep[component[edges.origin[np.isin(edges.action, fair_actions)]]] = False
    keep[component[edges.origin[within]]] = True
    keep[-1] = False
    renumbered = np.where(keep, np.cumsum(keep) - 1, -1).astype(np.int32)
    return int(keep.sum()), renumbered[component]


def _steps_by_action(edges: Edges, steps: NDArray[np.intp]) -> dict[int, NDArray[np.intp]]:
    """Group the indices of some edges by their action."""
    order = steps[np.argsort(edges.action[steps], kind="stable")]
    actions, first = np.unique(edges.action[order], return_index=True)
    return dict(zip(actions.tolist(), np.split(order, first[1:]), strict=False))


def _distinct(numbers: Numbers) -> Numbers:
    """Return the sorted distinct values. `np.unique` is several times slower here, because it uses a hash table."""
    ordered = np.sort(numbers)
    is_first = np.ones(len(ordered), np.bool_)
    is_first[1:] = ordered[1:] != ordered[:-1]
    return ordered[is_first]


def find_reachable(edges: Edges, sources: Flags, inside: Flags) -> Flags:
    """Return the states that are reachable from `sources` without leaving `inside`."""
    keep = inside[edges.origin] & (edges.target != BEYOND)
    keep[keep] &= inside[edges.target[keep]]
    first, targets = _build_adjacency(edges.count, edges.origin[keep], edges.target[keep])
    visited = sources & inside
    frontier = np.flatnonzero(visited)
    while len(frontier):
        following = _distinct(_list_neighbours(first, targets, frontier))
        frontier = following[~visited[following]].astype(np.intp)
        visited[frontier] = True
    return visited


def find_attractor(edges: Edges, goals: Flags, is_chosen: Flags) -> Flags:
    """Return the least set with the `goals`, and with each state that has a chosen edge into it, or no edge out of it.

    `is_chosen` marks the edges that can be chosen. A state without edges belongs to the set only if it is a goal.
    """
    taken = np.flatnonzero(edges.target != BEYOND).astype(np.uint32)
    first, incoming = _build_adjacency(edges.count, edges.target[taken], taken)
    open_counts = np.bincount(edges.origin, minlength=edges.count)
    visited, frontier = goals.copy(), np.flatnonzero(goals)
    while len(frontier):
        closed = _list_neighbours(first, incoming, frontier)
        origins = edges.origin[closed]
        np.subtract.at(open_counts, origins, 1)
        following = _distinct(origins[is_chosen[closed] | (open_counts[origins] == 0)])
        frontier = following[~visited[following]].astype(np.intp)
        visited[frontier] = True
    return visited


def _list_neighbours(first: NDArray[np.int64], targets: Numbers, states: NDArray[np.intp]) -> Numbers:
    """Return the joined adjacency lists of at least one state."""
    counts = first[states + 1] - first[states]
    starts = np.repeat(first[states] - np.concatenate(([0], np.cumsum(counts)[:-1])), counts)
    neighbours: Numbers = targets[starts + np.arange(int(counts.sum()))]
    return neighbours


def _build_adjacency(count: int, origin: Numbers, target: Numbers) -> tuple[NDArray[np.int64], Numbers]:
    """Return the adjacency lists in compressed sparse row form: the offset of each state, and the targets."""
    order = np.argsort(origin, kind="stable")
    first = np.zeros(count + 1, np.int64)
    np.cumsum(np.bincount(origin, minlength=count), out=first[1:])
    return first, target[order]


@immutable
class Subgraph:
    """The adjacency lists of a subgraph, for finding shortest paths."""

    first: NDArray[np.int64]
    targets: Numbers
    actions: Numbers
    shifts: Numbers

    def steps(self, state: int) -> Iterator[tuple[int, int, int]]:
        """Yield the action, the target and the shifted epochs of each edge from a state."""
        begin, end = int(self.first[state]), int(self.first[state + 1])
        parts = (self.actions, self.targets, self.shifts)
        yield from zip(*(part[begin:end].tolist() for part in parts), strict=True)

    def find_shortest_path(self, start: int, wanted: Flags) -> list[int] | None:
        """Return a shortest path to a wanted state, including both ends, or None if there is none."""
        before = {start: start}
        waiting = deque([start])
        while waiting:
            state = waiting.popleft()
            if wanted[state]:
                path = [state]
                while path[-1] != start:
                    path.append(before[path[-1]])
                return path[::-1]
            for _, after, _ in self.steps(state):
                if after not in before:
                    before[after] = state
                    waiting.append(after)
        return None


def build_subgraph(edges: Edges, inside: Flags) -> Subgraph:
    keep = inside[edges.origin] & (edges.target != BEYOND)
    keep[keep] &= inside[edges.target[keep]]
    origin = edges.origin[keep]
    order = np.argsort(origin, kind="stable")
    first = np.zeros(edges.count + 1, np.int64)
    np.cumsum(np.bincount(origin, minlength=edges.count), out=first[1:])
    kept = (part[keep][order] for part in (edges.target, edges.action, edges.shifts))
    return Subgraph(first, *kept)


def find_fair_cycle(edges: Edges, members: Flags, promises: FairnessSets, start: int) -> list[tuple[int, int]]:
    """Return a fair cycle from `start` through a set that `iter_fair_sets` found, as pairs of action and target state.

    Each fair action is taken on the cycle, or is disabled somewhere (weak fairness) or everywhere (strong fairness).
    The result is empty if the run can stop at `start`. Ticks that change nothing are omitted.
    """
    paths = build_subgraph(edges, members)
    enabled: dict[int, set[int]] = {}
    due: dict[int, set[int]] = {}
    for action in promises.weak | promises.strong:
        of_action = edges.origin[(edges.action == action) & members[edges.origin]]
        enabled[action] = set(np.unique(of_action).tolist())
        due[action] = enabled[action] | (set(edges.waits(action).tolist()) if action in promises.lone else set())
    path: list[tuple[int, int, int]] = []
    current = start

    def is_satisfied(action: int) -> bool:
        moving = promises.moving.get(action, 0)
        if any(item == action or shifted & moving for item, _, shifted in path):
            return True
        if action in promises.weak and any(state not in due[action] for state in (start, *(s for _, s, _ in path))):
            return True
        return not enabled[action]

    def walk_to(wanted: Flags) -> int:
        way = paths.find_shortest_path(current, wanted)
        assert way is not None
        for item, other in pairwise(way):
            path.append(next(step for step in paths.steps(item) if step[1] == other))
        return way[-1]

    ticks = edges.action == promises.tick
    can_stop = promises.tick is None or bool((ticks & (edges.origin == start) & (edges.target == start)).any())
    if can_stop and not any(start in states for states in enabled.values()):
        return []
    if promises.tick is not None:
        enabled[promises.tick] = set(np.unique(edges.origin[ticks & members[edges.origin]]).tolist())
    while (unsatisfied := next((item for item in sorted(enabled) if not is_satisfied(item)), None)) is not None:
        wanted = np.zeros(edges.count, np.bool_)
        if unsatisfied in promises.weak:
            wanted |= members
            wanted[list(due[unsatisfied])] = False
        moving = promises.moving.get(unsatisfied, 0)
        is_step = ((edges.action == unsatisfied) | ((edges.shifts & moving) > 0)) & members[edges.origin]
        is_step &= edges.target != BEYOND
        is_step[is_step] &= members[edges.target[is_step]]
        wanted[edges.origin[is_step]] = True
        current = walk_to(wanted)
        if not is_satisfied(unsatisfied):
            path.append(next(step for step in paths.steps(current) if step[0] == unsatisfied or step[2] & moving))
            current = path[-1][1]
    if not path:
        path.append(next(paths.steps(start)))
        current = path[-1][1]
    if current != start:
        back = np.zeros(edges.count, np.bool_)
        back[start] = True
        walk_to(back)
    before = [start, *(state for _, state, _ in path)]
    steps = zip(before, path, strict=False)
    return [(action, state) for was, (action, state, _) in steps if action != promises.tick or state != was]
