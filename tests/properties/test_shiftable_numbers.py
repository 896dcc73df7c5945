"""Shifting numbers of which only order and successor matter is a bisimulation, and what the native search makes of it
is what the reference semantics does."""

from dataclasses import replace

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.reductions import ALWAYS_ARMED, DEAD_MESSAGES, REBASED, compute_reductions
from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, find_epochs, lower_epochs
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.arrays import copy_edges
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND
from oneleader.modelcheck.liveness.graphs.packed_graph import open_graph
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.native.states.labels import Action, action_of, list_actions
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model, Packet, State, Step
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from tests.compiler import needs_compiler
from tests.modelcheck.analysis.shiftable_numbers_support import COUNTER
from tests.modelcheck.liveness.specs import CLAIMS, RAFT, model, without_properties
from tests.properties.liveness_support import drawn
from tests.properties.protocols import Explored, models

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]
WANTED = (frozenset((REBASED,)), frozenset((REBASED, DEAD_MESSAGES, ALWAYS_ARMED)))
LIMIT = 600


def bare(of: Model) -> Model:
    """Without properties and leaders, so that more numbers are epochs."""
    return replace(of, protocol=replace(of.protocol, properties=(), leader=None))


def raised(of: Model, by: int) -> Model:
    """With higher bounds, also where a check needs none."""
    variables = {place: cap + by for place, cap in of.caps.variables.items()}
    arguments = {place: cap + by for place, cap in of.caps.arguments.items()}
    return replace(of, caps=replace(of.caps, variables=variables, arguments=arguments))


DEAF = """\
protocol deaf
process node:
    durable term: nat = 0
message unheard(term: nat, more: int 0..1)
message heard(term: nat)
action more:
    term := term + 1
    broadcast unheard(term, 1)
    broadcast heard(term)
on heard(t) from other if t > term:
    term := t
safety nothing: true
"""
"""A message that nobody handles is gone all the same, and not by being lost."""

SOME = [
    pytest.param(bare(without_properties(model(RAFT, "2 nodes, term <= 2"))), id="raft"),
    pytest.param(
        bare(model(RAFT, "2 nodes, term <= 1", network="reliable", faults="crash up to 1")), id="raft in queues"
    ),
    pytest.param(bare(model(DEAF, "2 nodes, term <= 1, channel <= 2", network="loss")), id="deaf"),
    pytest.param(bare(model(CLAIMS, "3 nodes, term <= 1")), id="claims"),
    pytest.param(bare(model(CLAIMS, "2 nodes, term <= 2", network="loss, reordering")), id="claims in bags"),
    pytest.param(
        bare(
            model(
                COUNTER.replace("ANYTHING", "if t > term + 1: level := 1"), "2 nodes, term <= 2, heard <= 1, seen <= 1"
            )
        ),
        id="counter",
    ),
]


def reachable(of: Model, limit: int = LIMIT) -> list[State]:
    start = take_initial_step(of).state
    assert start is not None
    found, waiting = {start: None}, [start]
    while waiting and len(found) < limit:
        for one in list_successors(of, waiting.pop(0)):
            if one.state is not None and one.beyond is None and one.state not in found:
                found[one.state] = None
                waiting.append(one.state)
    return list(found)


def shifted_step(step: Step, epochs: tuple[Epoch, ...], by: tuple[int, ...]) -> Step:
    def moved(packet: Packet) -> Packet:
        arguments = list(packet.arguments)
        for epoch, amount in zip(epochs, by, strict=True):
            for message, position in epoch.arguments:
                if message == packet.message:
                    arguments[position] += amount
        return packet._replace(arguments=tuple(arguments))

    return step if step.packet is None else step._replace(packet=moved(step.packet))


def steps_are_shifted(of: Model, state: State, by: tuple[int, ...]) -> None:
    """Every step of a state is one of the shifted state, to the shifted successor, and the other way round."""
    epochs = find_epochs(of)
    wide = raised(of, max(by) + 3)
    higher = lower_epochs(wide, state, epochs, [-amount for amount in by])
    assert higher is not None
    here = {(one.step, one.state, one.failure) for one in list_successors(wide, state) if one.beyond is None}
    there = {(one.step, one.state, one.failure) for one in list_successors(wide, higher) if one.beyond is None}
    expected = set()
    for step, after, failure in here:
        above = None if after is None else lower_epochs(wide, after, epochs, [-amount for amount in by])
        if after is None or above is not None:
            expected.add((shifted_step(step, epochs, by), above, failure))
    assert expected <= there
    assert len(there) <= len(here)


@pytest.mark.parametrize("of", SOME)
def test_shifting_commutes_with_steps(of: Model) -> None:
    epochs = find_epochs(of)
    assert epochs
    for number, state in enumerate(reachable(of, 150)):
        steps_are_shifted(of, state, tuple(1 + (number + at) % 2 for at in range(len(epochs))))


@drawn
@given(models(limit=250), st.data())
def test_shifting_commutes_with_steps_on_random_specs(found: Explored, data: st.DataObject) -> None:
    of = bare(found.model)
    epochs = find_epochs(of)
    assume(epochs)
    states = reachable(of, 60)
    by = tuple(data.draw(st.integers(0, 2)) for _ in epochs)
    event(f"{len(epochs)} epochs")
    for state in data.draw(st.lists(st.sampled_from(states), max_size=10)):
        steps_are_shifted(of, state, by)


def natively_the_same(of: Model, wanted: frozenset[str]) -> int:
    """Holds the native graph with shifts against one that is built of steps of the reference semantics, and says how
    many states they have."""
    native = compile_with_goals(of, Goals(), compute_reductions(of, wanted))
    explorer = native.explorer
    with open_graph(native, Limits(), symmetric=False) as built:
        built.add_reachable_states()
        built.explore(Phase.FAULTY)
        edges = copy_edges(built)
        actions = list_actions(explorer.emitted.layout)
        columns = (column.tolist() for column in (edges.origin, edges.target, edges.action))
        led: dict[int, set[tuple[int, Action]]] = {number: set() for number in range(len(built))}
        for origin, target, action in zip(*columns, strict=True):
            if target != origin:
                led[origin].add((target, actions[action]))
        start = take_initial_step(of).state
        assert start is not None and built.find(built.canonicalise(explorer.encode(start))) == 0
        for number in range(len(built)):
            expected = set[tuple[int, Action]]()
            for one in list_successors(of, explorer.decode(built.words(number))):
                if one.beyond is not None:
                    expected.add((BEYOND, action_of(of, one.step)))
                elif one.state is not None:
                    target = built.find(built.canonicalise(explorer.encode(one.state)))
                    assert target is not None
                    # A step that shifts the whole state, or whose messages have no effect, returns to that state.
                    expected |= {(target, action_of(of, one.step))} if target != number else set()
            assert led[number] == expected
        return len(built)


@pytest.mark.exhaustive_cases("raft-alone")
@needs_compiler
@pytest.mark.parametrize("wanted", WANTED, ids=["alone", "with others"])
@pytest.mark.parametrize("of", SOME)
def test_native_graph_matches_normalized_reference(of: Model, wanted: frozenset[str]) -> None:
    assert natively_the_same(of, wanted) > 1


@needs_compiler
@drawn
@given(models(limit=250), st.sampled_from(WANTED))
def test_native_graph_matches_reference_on_random_specs(found: Explored, wanted: frozenset[str]) -> None:
    of = bare(found.model)
    assume(find_epochs(of))
    assume(len(reachable(of)) < LIMIT)
    try:
        event("some states" if natively_the_same(of, wanted) > 1 else "one state")
    except UnsupportedModelError:
        assume(False)


@needs_compiler
@pytest.mark.parametrize("of", SOME)
def test_native_graph_contains_all_normalized_reachable_states(of: Model) -> None:
    """Every reachable state within the bounds is, counted from the least number on, one of the native graph."""
    native = compile_with_goals(of, Goals(), compute_reductions(of, WANTED[0]))
    with open_graph(native, Limits(), symmetric=False) as built:
        built.add_reachable_states()
        for state in reachable(of):
            assert built.find(built.canonicalise(native.explorer.encode(state))) is not None
