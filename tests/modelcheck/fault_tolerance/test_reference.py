"""The fault tolerance search, tested against known answers and against reachability in the whole graph."""

from dataclasses import replace

import networkx as nx
import pytest

from oneleader.modelcheck.fault_tolerance.reference import (
    ElectionOutcome,
    ElectionSearch,
    ReferenceEngine,
    impose_scenario,
)
from oneleader.modelcheck.fault_tolerance.scenarios import (
    Answer,
    Scenario,
    describe_group,
    describe_scenario,
    iter_crash_scenarios,
    iter_partition_scenarios,
    iter_scenarios,
)
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.reference import crash_process, get_leader_token, list_successors
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.fault_tolerance.reference_support import spec

pytestmark = pytest.mark.slow

S, K, D, U = Answer.SURVIVES, Answer.KEEPS, Answer.DOES_NOT, Answer.UNKNOWN


def classify_scenarios(name: str, row: str) -> dict[str, tuple[Answer, list[str]]]:
    """Return the answer and the winning sides for each scenario that has only crashes or only a partition."""
    protocol, bounds = spec(name, row)
    reference, sizes = ReferenceEngine(protocol, bounds), bounds.sizes[0]
    found = {}
    for scenario in dict.fromkeys([*iter_crash_scenarios(protocol, sizes), *iter_partition_scenarios(protocol, sizes)]):
        one = reference(protocol, sizes, scenario)
        assert one.scenario == scenario and one.reason
        found[describe_scenario(protocol, scenario)] = (
            one.answer,
            [describe_group(protocol, scenario.sides[i]) for i in one.winners],
        )
    return found


def test_three_node_raft_survives_with_a_majority() -> None:
    assert classify_scenarios("protocols/raft", "3 nodes, term <= 1") == {
        "no process down": (S, ["3 nodes"]),
        "1 node down": (S, ["2 nodes"]),
        "2 nodes down": (D, []),
        "3 nodes down": (D, []),
        "2 nodes | 1 node": (S, ["2 nodes"]),
        "1 node | 1 node | 1 node": (D, []),
    }


def test_two_node_raft_survives_no_failure() -> None:
    found = classify_scenarios("protocols/raft", "2 nodes, term <= 2")
    assert {scenario: answer for scenario, (answer, _) in found.items()} == {
        "no process down": S,
        "1 node down": D,
        "2 nodes down": D,
        "1 node | 1 node": D,
    }


def test_half_quorum_elects_on_both_sides_of_partition() -> None:
    protocol, row = spec("broken/half_is_enough", "4 nodes, term <= 1")
    apart = next(one for one in iter_partition_scenarios(protocol, (4,)) if [len(side) for side in one.sides] == [2, 2])
    found = ReferenceEngine(protocol, row)(protocol, (4,), apart)
    assert (found.answer, found.winners) == (S, (0, 1))


def test_lock_service_spec_survives_while_service_is_reachable() -> None:
    found = classify_scenarios(
        "protocols/lock_service", "2 clients, 1 lock_service, 1 storage, last_token <= 1, channel <= 1"
    )
    # A lone client that holds the lock gets a new token only if the application calls `give_up`.
    assert {scenario: answer for scenario, (answer, _) in found.items() if answer is not D} == {
        "no process down": S,
        "1 client down": K,
        "1 storage down": S,
        "1 client, 1 storage down": K,
        "2 clients, 1 lock_service | 1 storage": S,
        "1 client, 1 lock_service, 1 storage | 1 client": K,
        "1 client, 1 lock_service | 1 client, 1 storage": K,
        "1 client, 1 lock_service | 1 client | 1 storage": K,
    }
    assert {answer for answer, _ in found.values()} == {S, K, D}


def test_ring_elects_once_and_tolerates_no_failure() -> None:
    found = classify_scenarios("protocols/ring", "3 nodes, channel <= 2")
    assert found.pop("no process down") == (K, ["node1, node2, node3"])
    assert len(found) == 11
    assert all(one == (D, []) for one in found.values())


def test_unilateral_takeover_leads_on_both_sides_of_partition() -> None:
    found = classify_scenarios("broken/takeover", "2 nodes, term <= 1")
    assert found["1 node | 1 node"] == (K, ["1 node", "1 node"])


DUEL = """\
protocol duel

process node:
    role: waiting | ready | leader = waiting
    durable term: nat = 0
    timer patience: 1 s

message ask(term: nat)
message yes(term: nat)

network: NETWORK
faults: FAULTS

on start:
    reset patience

on timeout patience if role != leader:
    term := term + 1
    role := ready
    broadcast ask(term)
    reset patience

on ask(t) from other if t > term and MAY:
    term := t
    role := waiting
    send yes(t) to other

on yes(t) from other if role == ready and t == term:
    role := leader

leader if role == leader with token term

check small: 2 nodes, term <= 1
"""


def duel(may: str = "true", network: str = "reordering, loss, duplication", faults: str = "none") -> Protocol:
    text = DUEL.replace("MAY", may).replace("NETWORK", network).replace("FAULTS", faults)
    protocol, _ = check(Source("duel.elect", text))
    return protocol


def test_leader_that_cannot_be_replaced_is_reported() -> None:
    """Each node needs the other's consent, and a leader refuses it, so no second election can succeed."""
    stubborn = duel("role != leader")
    found = ReferenceEngine(stubborn, stubborn.checks[0].rows[0])(
        stubborn, (2,), next(iter_crash_scenarios(stubborn, (2,)))
    )
    assert found.answer is K
    assert "the latest leader can continue" in found.reason


def test_reached_bound_gives_unknown() -> None:
    """A node that needs the other's consent asks forever. Unknown numbers also make its goal possible, so neither
    answer can be shown.
    """
    text = DUEL.replace("MAY", "true").replace("NETWORK", "loss, duplication, reordering").replace("FAULTS", "none")
    late = text.replace("if role == ready and t == term:", "if role == ready and t == term and t > 7:")
    protocol, _ = check(Source("late.elect", late))
    found = ReferenceEngine(protocol, protocol.checks[0].rows[0])(
        protocol, (2,), next(iter_crash_scenarios(protocol, (2,)))
    )
    assert found.answer is U
    assert "term <= 3" in found.reason


@pytest.mark.parametrize("seconds", [3.0, 15.0])
def test_time_limit_gives_unknown(seconds: float) -> None:
    protocol = duel()
    clock = iter(range(1000))
    reference = ReferenceEngine(protocol, protocol.checks[0].rows[0], seconds=seconds, clock=lambda: float(next(clock)))
    found = reference(protocol, (2,), next(iter_crash_scenarios(protocol, (2,))))
    assert (found.answer, found.reason) == (U, f"the time limit of {seconds:g} s was reached")


# Against the whole graph ---------------------------------------------------------------------------------------------

FAULT_FREE_KINDS = {StepKind.DELIVER, StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT, StepKind.RECOVER}


def apply_scenario_to_state(model: Model, state: State, scenario: Scenario) -> State:
    """Impose a scenario with the model's own crashes and partitions."""
    processes = tuple(
        tuple(
            crash_process(model, model.kinds[name.kind], process, disk=False, up=False)
            if name in scenario.down
            else process
            for name, process in zip(names, of_kind, strict=True)
        )
        for names, of_kind in zip(model.names, state.processes, strict=True)
    )
    sides: tuple[tuple[bool, ...], ...] = ()
    if len(scenario.sides) == 2:
        sides = tuple(tuple(name in scenario.sides[1] for name in names) for names in model.names)
    packets = frozenset(packet for packet in state.packets if packet.sender not in scenario.down)
    links = frozenset(link for link in state.links if link.sender not in scenario.down)
    return state._replace(processes=processes, packets=packets, links=links, sides=sides, spent=())


def list_fault_free_successors(model: Model, scenario: Scenario, state: State) -> dict[State, Name]:
    """Return the successors by a step that is not a fault, each with the process that took the step."""
    return {
        after.state: after.step.process
        for after in list_successors(model, state)
        if after.state is not None
        and after.beyond is None
        and after.step.kind in FAULT_FREE_KINDS
        and after.step.process is not None
        and after.step.process not in scenario.down
    }


def find_electing_sides(model: Model, scenario: Scenario, starts: list[State]) -> dict[State, set[int]]:
    """Return for each state the sides that can elect a leader with a new token, by reachability in the whole graph."""
    graph: nx.DiGraph[State] = nx.DiGraph()
    graph.add_nodes_from(starts)
    waiting = list(starts)
    while waiting:
        state = waiting.pop()
        for after in list_fault_free_successors(model, scenario, state):
            if after not in graph:
                waiting.append(after)
            graph.add_edge(state, after)
    found: dict[State, set[int]] = {}
    for state in starts:
        floor = max((token for _, token in state.led), default=-1)
        found[state] = {
            index
            for after in nx.descendants(graph, state)
            for index, side in enumerate(scenario.sides)
            for name in side
            if (token := get_leader_token(model, after, name)) is not None and token > floor
        }
    return found


@pytest.mark.parametrize(
    ("protocol", "row"),
    [
        (duel(), "2 nodes, term <= 1"),
        (duel("role != leader", faults="restart, crash up to 1, partition"), "2 nodes, term <= 1"),
        (duel(network="loss", faults="restart"), "2 nodes, term <= 1, channel <= 1"),
        (spec("protocols/raft", "2 nodes, term <= 1")[0], "2 nodes, term <= 1"),
        (spec("broken/takeover", "2 nodes, term <= 1")[0], "2 nodes, term <= 1"),
    ],
)
def test_election_search_matches_graph_reachability(protocol: Protocol, row: str) -> None:
    bounds = check_from(row, protocol, "test").rows[0]
    sizes = bounds.sizes[0]
    model = build_model(protocol, bounds, sizes, Options())
    further = ReferenceEngine(protocol, bounds, further=1)._further(sizes)
    states = [state for level in explore_reachable(model).levels for state in level]
    compared = 0
    for scenario in iter_scenarios(protocol, sizes):
        plain = {state: apply_scenario_to_state(further, state, scenario) for state in states}
        known = find_electing_sides(further, scenario, list(dict.fromkeys(plain.values())))
        for index, side in enumerate(scenario.sides):
            search = ElectionSearch(further, side)
            for state in states:
                found = search.find_election(impose_scenario(further, state, side))
                assert (found is ElectionOutcome.YES) == (index in known[plain[state]]), (
                    describe_scenario(protocol, scenario),
                    state,
                )
                compared += 1
    assert compared > len(states)


def test_scenario_states_are_closed_under_successors() -> None:
    """Closure implies that a side that can elect from every reachable state can elect repeatedly."""
    protocol, row = spec("protocols/raft", "2 nodes, term <= 1")
    model = build_model(protocol, row, (2,), Options())
    fault_free = replace(model, faults=())
    states = [state for level in explore_reachable(model).levels for state in level]
    for scenario in iter_scenarios(protocol, (2,)):
        for side in scenario.sides:
            search = ElectionSearch(fault_free, side)
            all_imposed = {impose_scenario(model, state, side).state for state in states}
            for state in states:
                for after in search._following(impose_scenario(model, state, side)):
                    if not isinstance(after, ElectionOutcome):  # The network may lose the step's messages as well.
                        assert after.state._replace(packets=frozenset()) in all_imposed


ONLY_FOUNDERS_LEAD = """\
protocol only_founders_lead
process node:
    durable members: set of node = founders
    durable term: nat = 0
    leads: bool = false
action stand if self in members:
    term := term + 1
    leads := true
leader if leads with token term
faults: crash
"""


def test_crash_of_a_founder_is_checked_too() -> None:
    protocol, _ = check(Source("p.elect", ONLY_FOUNDERS_LEAD))
    engine = ReferenceEngine(protocol, check_from("2 nodes, 1 founders, term <= 1", protocol, "test").rows[0])
    answers = [engine(protocol, (2,), scenario).answer for scenario in iter_crash_scenarios(protocol, (2,))]
    assert answers == [Answer.SURVIVES, Answer.DOES_NOT, Answer.DOES_NOT]
