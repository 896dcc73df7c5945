"""The native explorer against the reference semantics."""

from functools import cache
from itertools import permutations, product
from math import factorial, prod

import pytest

from oneleader.modelcheck.analysis.reductions import ALL, SYMMETRY, Reductions, compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, build_explorer
from oneleader.modelcheck.semantics.explore import explore_reachable, list_valid_targets
from oneleader.modelcheck.semantics.model import Link, Model, Name, Packet, ProcessState, State, packet_order
from oneleader.spec.types import MapType, OptionType, ProcessType, SetType, Type, Value
from tests.modelcheck.native.generation.emit_support import CASES

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

LIMIT = 600


@cache
def explore_case(name):
    return explore_reachable(CASES[name], LIMIT)


@pytest.mark.gate_cases(
    "voting",
    "voting, two terms",
    "maps",
    "conditions",
    "ring",
    "lock",
    "failing",
    "ordered link",
    "negative numbers",
    "sets in flight, in several words",
)
@pytest.mark.parametrize("name", CASES)
def test_native_states_and_steps_match_reference(name: str) -> None:
    model = CASES[name]
    native = build_explorer(model, Reductions())
    graph = explore_case(name)
    for state, successors in graph.successors.items():
        packed = native.encode(state)
        assert native.decode(packed) == state
        found = sorted(native.successors(packed))
        expected = sorted(native.encode(after) for after in list_valid_targets(successors))
        assert found == expected
    whole = len(graph.successors) < LIMIT
    with NativeSearch(
        native, Limits(stop_at_violation=False, max_depth=None if whole else len(graph.levels) - 1)
    ) as search:
        outcome = search.run()
        # An interrupted reference has expanded all of its levels.
        assert outcome.levels[: len(graph.levels)] == tuple(len(level) for level in graph.levels)
        if whole:
            assert outcome.status in (Status.EXHAUSTED, Status.VIOLATION)
            assert {native.decode(words) for words in search.states()} == set(graph.successors)


@pytest.mark.exhaustive_cases("maps of three", "voting over bags, with crashes")
@pytest.mark.parametrize("name", CASES)
def test_canonical_form_is_unique_per_orbit(name: str) -> None:
    model = CASES[name]
    native = build_explorer(model, Reductions(symmetry=True))
    for state in list(explore_reachable(model, 300).successors)[
        : 6000 // prod(factorial(size) for size in model.sizes)
    ]:
        canonical = native.canonicalise(native.encode(state))
        orbit = [native.encode(other) for other in list_renamings(model, state)]
        assert canonical in orbit
        assert {native.canonicalise(other) for other in orbit} == {canonical}


@pytest.mark.exhaustive_cases("maps of three")
@pytest.mark.parametrize("name", CASES)
def test_orbit_counts_match_for_any_thread_count(name: str) -> None:
    model = CASES[name]
    graph = explore_case(name)
    native = build_explorer(model, Reductions(symmetry=True))
    orbits = [len({native.canonicalise(native.encode(s)) for s in level}) for level in graph.levels]
    outcomes = []
    for threads in (1, 2):
        limits = Limits(threads=threads, stop_at_violation=False, max_depth=len(graph.levels) - 1)
        with NativeSearch(native, limits) as search:
            outcomes.append(search.run())
    one, two = outcomes
    assert list(one.levels) == orbits
    assert (one.levels, one.steps, one.hits, one.covered, one.reached) == (
        two.levels,
        two.steps,
        two.hits,
        two.covered,
        two.reached,
    )


@pytest.mark.exhaustive_cases("maps of three")
@pytest.mark.parametrize("name", CASES)
def test_bounds_and_runtime_errors_match_reference(name: str) -> None:
    """What stops a step is found where the reference finds it, and at the same depth."""
    model = CASES[name]
    graph = explore_case(name)
    beyond = {s.beyond for found in graph.successors.values() for s in found if s.beyond is not None}
    failures = [
        depth + 1
        for depth, level in enumerate(graph.levels)
        if any(s.failure is not None for state in level for s in graph.successors[state])
    ]
    depth = len(graph.levels)
    for symmetry in (False, True):
        with NativeSearch(
            build_explorer(model, Reductions(symmetry=symmetry)), Limits(stop_at_violation=False, max_depth=depth)
        ) as search:
            outcome = search.run()
            found = [hit.length for hit in outcome.hits if hit.checked.name == "failure"]
            assert found == failures[:1]
            for hit in outcome.hits:
                trace = search.trace(hit)
                assert trace is not None
                assert is_path(search.explorer, trace)
        assert outcome.reached == beyond


@pytest.mark.exhaustive_cases("False-maps of three", "True-maps of three")
@pytest.mark.parametrize("name", CASES)
@pytest.mark.parametrize("symmetry", [False, True])
def test_reductions_change_no_verdict(name: str, symmetry: bool) -> None:
    """With all reductions the same is found at the same depth, and the states are those of the reference, reduced."""
    model = CASES[name]
    graph = explore_case(name)
    native = build_explorer(model, compute_reductions(model, ALL if symmetry else ALL - {SYMMETRY}))
    limits = Limits(stop_at_violation=False, max_depth=len(graph.levels) - 1)
    with NativeSearch(native, limits) as search, NativeSearch(build_explorer(model, Reductions()), limits) as plain:
        outcome, expected = search.run(), plain.run()
        states = set(search.states())
    seen: set[tuple[int, ...]] = set()
    for depth, level in enumerate(graph.levels):
        new = {native.canonicalise(native.encode(state)) for state in level} - seen
        seen |= new
        if depth < len(outcome.levels):
            assert len(new) == outcome.levels[depth]
        else:
            assert not new
    assert seen == states
    assert {(h.checked.name, h.length) for h in outcome.hits} == {(h.checked.name, h.length) for h in expected.hits}
    assert outcome.covered == expected.covered


def is_path(native: Explorer, trace: tuple[tuple[int, ...], ...]) -> bool:
    steps = zip((None, *trace), trace, strict=False)
    return all(after in native.successors(before) for before, after in steps)


# All renamings of the processes of a state ------------------------------------------------------------------------


def list_renamings(model: Model, state: State) -> list[State]:
    choices = [
        [tuple(range(size))] if kind.ordered else list(permutations(range(size)))
        for kind, size in zip(model.protocol.kinds, model.sizes, strict=True)
    ]
    return [
        rename(model, state, {k.name: p for k, p in zip(model.protocol.kinds, chosen, strict=True)})
        for chosen in product(*choices)
    ]


def rename(model: Model, state: State, to: dict[str, tuple[int, ...]]) -> State:
    def value(of: Type, old: Value) -> Value:
        match of:
            case ProcessType(kind):
                return to[kind][old]
            case OptionType(inner):
                return None if old is None else value(inner, old)
            case SetType(ProcessType(kind)):
                return frozenset(to[kind][member] for member in old)
            case MapType(ProcessType(kind), inner):
                entries = list(old)
                for key, entry in enumerate(old):
                    entries[to[kind][key]] = value(inner, entry)
                return tuple(entries)
            case _:
                return old

    def name(old: Name) -> Name:
        return Name(old.kind, to[old.kind][old.number])

    def packet(old: Packet) -> Packet:
        types = [of for _, of in model.protocol.message(old.message).parameters]
        arguments = tuple(value(of, a) for of, a in zip(types, old.arguments, strict=True))
        return Packet(old.message, name(old.sender), name(old.receiver), arguments)

    processes = []
    for kind, states in zip(model.protocol.kinds, state.processes, strict=True):
        moved: list[ProcessState] = list(states)
        for number, process in enumerate(states):
            values = tuple(value(v.type, old) for v, old in zip(kind.variables, process.values, strict=True))
            moved[to[kind.name][number]] = process._replace(values=values)
        processes.append(tuple(moved))
    links = []
    for link in state.links:
        queue = [packet(old) for old in link.queue]
        if model.network.reordering:
            queue.sort(key=packet_order)
        links.append(Link(name(link.sender), name(link.receiver), tuple(queue)))
    sides = state.sides
    if sides:
        cut = []
        for kind, old in zip(model.protocol.kinds, state.sides, strict=True):
            new = list(old)
            for number, side in enumerate(old):
                new[to[kind.name][number]] = side
            cut.append(tuple(new))
        sides = tuple(tuple(side != cut[0][0] for side in of_kind) for of_kind in cut)
    leader = model.protocol.leader
    led = frozenset((to[leader.kind][number], token) for number, token in state.led) if leader else state.led
    return State(
        tuple(processes), frozenset(packet(p) for p in state.packets), frozenset(links), sides, state.spent, led
    )
