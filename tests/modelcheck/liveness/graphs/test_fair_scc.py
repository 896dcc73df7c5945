"""Fair sets and closed walks against a search of all sets of states of small graphs."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations

import numpy as np
from hypothesis import event, given
from hypothesis import strategies as st

from oneleader.modelcheck.liveness.graphs.fair_scc import (
    BEYOND,
    WAITS,
    Edges,
    FairnessSets,
    build_subgraph,
    find_fair_cycle,
    find_reachable,
    iter_fair_sets,
)

STATES, ACTIONS = 5, 3
Step = tuple[int, int, int, int]
"""Origin, target, action, epochs shifted."""
targets = st.one_of(*(st.integers(0, STATES - 1) for _ in range(4)), st.just(BEYOND), st.just(WAITS))
steps_of = st.lists(
    st.tuples(st.integers(0, STATES - 1), targets, st.integers(0, ACTIONS - 1), st.sampled_from((0, 0, 0, 1, 2, 3))),
    max_size=12,
)
some = st.frozensets(st.integers(0, STATES - 1), min_size=1)


@st.composite
def promised(draw: st.DrawFn) -> FairnessSets:
    strengths = draw(st.lists(st.sampled_from("-ws"), min_size=ACTIONS, max_size=ACTIONS))
    moving = draw(st.lists(st.sampled_from((0, 0, 1, 2)), min_size=ACTIONS, max_size=ACTIONS))
    weak, strong = (frozenset(a for a in range(ACTIONS) if strengths[a] == one) for one in "ws")
    return FairnessSets(weak, strong, dict(enumerate(moving)), draw(st.frozensets(st.integers(0, ACTIONS - 1))))


def edges_of(steps: list[Step]) -> Edges:
    rows = np.array(steps, np.uint32).reshape(-1, 4)
    waits = rows[:, 1] == WAITS
    origin, target, action, shifts = rows[~waits].T
    return Edges(STATES, origin, target, action, shifts, (rows[waits, 0], rows[waits, 2]))


def flags(states: frozenset[int]) -> np.ndarray[tuple[int], np.dtype[np.bool_]]:
    return np.array([state in states for state in range(STATES)])


def around(steps: list[Step], inside: frozenset[int], start: int) -> set[int]:
    """What can be reached from a state without leaving some."""
    found, waiting = {start}, [start]
    while waiting:
        here = waiting.pop()
        for origin, target, _, _ in steps:
            if origin == here and target in inside and target not in found:
                found.add(target)
                waiting.append(target)
    return found


def is_fair(steps: list[Step], inside: frozenset[int], promises: FairnessSets) -> bool:
    """Return whether a fair run can visit exactly these states forever, which must then be strongly connected."""
    if any(around(steps, inside, state) != inside for state in inside):
        return False
    within = [step for step in steps if step[0] in inside and step[1] in inside]
    shifted = {bit for _, _, _, shifts in within for bit in (1, 2) if shifts & bit}
    for action in promises.weak | promises.strong:
        enabled = {origin for origin, to, of, _ in steps if of == action and origin in inside and to != WAITS}
        waits = {origin for origin, to, of, _ in steps if of == action and origin in inside and to == WAITS}
        due = enabled | (waits if action in promises.lone else set())
        taken = any(of == action for _, _, of, _ in within) or bool(shifted & {promises.moving.get(action, 0)})
        wanted = not enabled or (action in promises.weak and due < inside)
        if not (taken or wanted):
            return False
    return True


def all_fair(steps: list[Step], inside: frozenset[int], promises: FairnessSets) -> Iterator[frozenset[int]]:
    for size in range(len(inside), 0, -1):
        for chosen in combinations(sorted(inside), size):
            if is_fair(steps, frozenset(chosen), promises):
                yield frozenset(chosen)


@given(steps_of, some, promised())
def test_iter_fair_sets_finds_maximal_fair_sets(
    steps: list[Step], inside: frozenset[int], promises: FairnessSets
) -> None:
    expected: list[frozenset[int]] = []
    for one in all_fair(steps, inside, promises):
        if not any(one < other for other in expected):
            expected.append(one)
    found = [
        frozenset(np.flatnonzero(one).tolist()) for one in iter_fair_sets(edges_of(steps), flags(inside), promises)
    ]
    event(f"{len(expected)} sets, strong" if promises.strong else f"{len(expected)} sets")
    assert sorted(map(sorted, found)) == sorted(map(sorted, expected))
    if not promises.strong and all(target != WAITS for _, target, _, _ in steps):
        assert [min(one) for one in found] == sorted(min(one) for one in found), "the nearest first"


@given(steps_of, some, promised(), st.data())
def test_closed_walk_satisfies_all_fairness_assumptions(
    steps: list[Step], inside: frozenset[int], promises: FairnessSets, data: st.DataObject
) -> None:
    edges = edges_of(steps)
    for members in iter_fair_sets(edges, flags(inside), promises):
        own = frozenset(np.flatnonzero(members).tolist())
        start = data.draw(st.sampled_from(sorted(own)))
        walk = find_fair_cycle(edges, members, promises, start)
        within = [step for step in steps if step[0] in own and step[1] in own]
        possible = {action for origin, to, action, _ in steps if origin == start and to != WAITS}
        assert (not walk) is not bool(possible & (promises.weak | promises.strong)), "it stops where it can"
        here, visited, shifted, acted = start, {start}, 0, set[int]()
        for action, state in walk:
            fitting = [one for one in within if one[:3] == (here, state, action)]
            assert fitting, "each step is one of the graph, and stays within the set"
            shifted |= max(one[3] for one in fitting) | min(one[3] for one in fitting)
            here = state
            visited.add(state)
            acted.add(action)
        assert here == start
        for action in promises.weak | promises.strong:
            enabled = {origin for origin, to, of, _ in steps if of == action and to != WAITS}
            due = {o for o, to, of, _ in steps if of == action and (to != WAITS or action in promises.lone)}
            moved = bool(shifted & promises.moving.get(action, 0))
            away = not visited & enabled or (action in promises.weak and bool(visited - due))
            assert action in acted or moved or away


@given(steps_of, some, some)
def test_find_reachable_stays_within_subset(steps: list[Step], sources: frozenset[int], inside: frozenset[int]) -> None:
    found = find_reachable(edges_of(steps), flags(sources), flags(inside))
    assert set(np.flatnonzero(found).tolist()) == {
        state for source in sources & inside for state in around(steps, inside, source)
    }


@given(steps_of, some, st.integers(0, STATES - 1), some)
def test_find_shortest_path_matches_bfs(
    steps: list[Step], inside: frozenset[int], start: int, wanted: frozenset[int]
) -> None:
    inside |= {start}
    way = build_subgraph(edges_of(steps), flags(inside)).find_shortest_path(start, flags(wanted))
    level, seen, length = {start}, {start}, 0
    while level and not level & wanted:
        level = {t for o, t, _, _ in steps if o in level and t in inside} - seen
        seen |= level
        length += 1
    assert (way is None) is not bool(level & wanted)
    assert way is None or (len(way) == length + 1 and way[0] == start and way[-1] in wanted)


def test_run_may_stop_where_no_fair_action_is_enabled() -> None:
    edges = edges_of([(0, 1, 0, 0), (1, 1, 1, 0)])
    inside = flags(frozenset({0, 1}))
    assert [
        np.flatnonzero(one).tolist() for one in iter_fair_sets(edges, inside, FairnessSets(frozenset(), frozenset()))
    ] == [
        [0],
        [1],
    ]
    assert [
        np.flatnonzero(one).tolist() for one in iter_fair_sets(edges, inside, FairnessSets(frozenset({0}), frozenset()))
    ] == [[1]]


def test_step_beyond_a_bound_counts_as_enabled() -> None:
    edges = edges_of([(0, BEYOND, 0, 0)])
    assert not list(iter_fair_sets(edges, flags(frozenset({0})), FairnessSets(frozenset({0}), frozenset())))


def test_intermittently_waiting_action_is_eventually_taken() -> None:
    """In state 1 it has to wait, and a run cannot stay there."""
    steps = [(0, 1, 0, 0), (1, 0, 0, 0), (0, 2, 1, 0), (1, WAITS, 1, 0)]
    inside, both = flags(frozenset({0, 1})), FairnessSets(frozenset({0, 1}), frozenset(), lone=frozenset({1}))
    assert not list(iter_fair_sets(edges_of(steps), inside, both))
    assert list(iter_fair_sets(edges_of(steps[:3]), inside, both)), "where it is not due in one of them it need not be"
    assert list(iter_fair_sets(edges_of(steps), inside, replace(both, lone=frozenset()))), "nor where others set it"


def test_strong_fairness_excludes_states_that_enable_action() -> None:
    steps = [(0, 1, 0, 0), (1, 0, 0, 0), (1, 2, 1, 0), (0, 0, 2, 0)]
    edges, inside = edges_of(steps), flags(frozenset({0, 1}))
    weak = list(iter_fair_sets(edges, inside, FairnessSets(frozenset({1}), frozenset())))
    assert [np.flatnonzero(one).tolist() for one in weak] == [[0, 1]]
    strong = list(iter_fair_sets(edges, inside, FairnessSets(frozenset(), frozenset({1}))))
    assert [np.flatnonzero(one).tolist() for one in strong] == [[0]]
