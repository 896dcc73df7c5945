"""Renaming processes, on states whose orbits are known."""

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Link, Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.semantics.renaming import (
    canonicalize,
    count_orbits,
    list_permutations,
    orbit,
    permute_state,
    permute_successor,
    state_order,
)
from oneleader.spec.protocol import Bound, Network
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.paths import ROOT

ORACLE = ROOT / "tests" / "oracles" / "raft_election.elect"

SPEC = """
protocol named
process node:
    friend: node? = none
    circle: set of node = {}
    heard: map from node to node? = none
process server ordered:
    first: node? = none
message hello(about: node, count: int 0..3) from node to node
input greet(who: node) at node:
    friend := who
leader at node if friend == self with token 1
"""


def build_named_model(network: Network | None = None) -> Model:
    protocol, _ = check(Source("named.elect", SPEC))
    return Model(protocol, (3, 2), compute_caps(protocol, (3, 2), ()), network or protocol.network, (), 2)


def make_start_state(model: Model) -> State:
    state = take_initial_step(model).state
    assert state is not None
    return state


def test_orbit_count_matches_tlc() -> None:
    """Four nodes and one term: TLC counts 845 states, 67 up to symmetry."""
    protocol, _ = load(ORACLE)
    limits = compute_caps(protocol, (4,), (Bound("node", "term", 1),))
    model = Model(protocol, (4,), limits, protocol.network, protocol.faults, 1)
    states = explore_reachable(model).successors
    assert len(states) == 845
    assert count_orbits(model, states) == 67


def test_only_unordered_processes_are_permuted() -> None:
    found = list_permutations(build_named_model())
    assert len(found) == 6
    assert found[0] == {"node": (0, 1, 2), "server": (0, 1)}
    assert all(to["server"] == (0, 1) for to in found)


def test_every_name_in_a_state_is_renamed() -> None:
    model = build_named_model()
    to = {"node": (1, 2, 0), "server": (0, 1)}
    before = make_start_state(model)
    nodes, servers = before.processes
    nodes = (
        nodes[0]._replace(values=(1, frozenset({0, 2}), (None, 0, 2))),
        nodes[1]._replace(up=False),
        nodes[2],
    )
    servers = (servers[0]._replace(values=(2,)), servers[1])
    packet = Packet("hello", Name("node", 0), Name("node", 2), (1, 3))
    state = before._replace(
        processes=(nodes, servers),
        packets=frozenset({packet}),
        sides=((False, True, True), (True, False)),
        led=frozenset({(0, 1)}),
    )
    after = permute_state(model, state, to)
    assert after.processes[0][1].values == (2, frozenset({1, 0}), (0, None, 1))
    assert [process.up for process in after.processes[0]] == [True, True, False]
    assert [process.values for process in after.processes[1]] == [(0,), (None,)]
    assert after.packets == {Packet("hello", Name("node", 1), Name("node", 0), (2, 3))}
    # The very first process, which was the third, is now on the side that is called False.
    assert after.sides == ((False, True, False), (False, True))
    assert after.led == {(1, 1)}
    back = {"node": (2, 0, 1), "server": (0, 1)}
    assert permute_state(model, after, back) == state


def test_permutation_resorts_bags_and_keeps_queue_order() -> None:
    to = {"node": (1, 0, 2), "server": (0, 1)}
    one, other = (Packet("hello", Name("node", 0), Name("node", 2), (about, 0)) for about in (0, 1))
    for network, expected in ((Network(True, False, True), (0, 1)), (Network(True, False, False), (1, 0))):
        model = build_named_model(network)
        state = make_start_state(model)._replace(links=frozenset({Link(one.sender, one.receiver, (one, other))}))
        (link,) = permute_state(model, state, to).links
        assert (link.sender, link.receiver) == (Name("node", 1), Name("node", 2))
        assert tuple(packet.arguments[0] for packet in link.queue) == expected


def test_permutation_renames_input_arguments_and_choices() -> None:
    model = build_named_model()
    step = Step(StepKind.INPUT, Name("node", 0), "greet", (2, Name("node", 1)))
    successor = Successor(step, make_start_state(model), None, None, frozenset(), ())
    renamed = permute_successor(model, successor, {"node": (1, 2, 0), "server": (0, 1)})
    assert renamed.step == Step(StepKind.INPUT, Name("node", 1), "greet", (0, Name("node", 2)))


def test_canonical_state_is_minimum_of_orbit() -> None:
    model = build_named_model()
    before = make_start_state(model)
    nodes, servers = before.processes
    state = before._replace(processes=((nodes[0]._replace(values=(0, frozenset(), (None,) * 3)), *nodes[1:]), servers))
    assert len(orbit(model, state)) == 3
    assert {canonicalize(model, other) for other in orbit(model, state)} == {min(orbit(model, state), key=state_order)}
    assert count_orbits(model, orbit(model, state)) == 1
    assert count_orbits(model, [before, state]) == 2
