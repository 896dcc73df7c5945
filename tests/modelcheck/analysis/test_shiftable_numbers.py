"""Which numbers may be shifted, and what shifting them does."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, find_epochs, lower_epochs, sum_offsets
from oneleader.modelcheck.semantics.model import Packet
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.analysis.shiftable_numbers_support import COUNTER
from tests.modelcheck.liveness.specs import CLAIMS, RAFT, edit_spec, model, without_properties


def find_shiftable_variables(
    text: str, anything: str = "other := max(o, other)", row: str = "term <= 2", faults: str = "none"
) -> set[str]:
    of = model(text.replace("ANYTHING", anything), f"2 nodes, {row}", faults=faults)
    return {name for epoch in find_epochs(of) for _, name in epoch.variables}


def test_raft_term_is_detected_as_epoch() -> None:
    # A property that counts terms from 0 on is no hindrance to another one.
    of = without_properties(model(RAFT, "3 nodes, term <= 2"), "a_second_term_is_led")
    assert not find_epochs(of), "who has led is kept by number"
    (epoch,) = find_epochs(replace(of, protocol=replace(of.protocol, leader=None)))
    assert epoch.variables == (("node", "term"),)
    assert {message for message, _ in epoch.arguments} == {"request_vote", "vote", "heartbeat", "heartbeat_ack"}


def test_independent_counters_form_separate_epochs() -> None:
    of = model(COUNTER.replace("ANYTHING", "other := o"), "2 nodes, term <= 2", faults="none")
    assert find_epochs(of) == (
        Epoch((("node", "other"),), (("tell", 1),)),
        Epoch((("node", "term"),), (("tell", 0),)),
    )


def test_given_constants_are_not_shifted() -> None:
    text = edit_spec(COUNTER, ("    durable other: nat = 0\n", "    given other: distinct nat\n"))
    assert find_shiftable_variables(text, "level := 0", "term <= 2, other <= 2") == {"term"}


def test_variables_linked_by_data_flow_share_an_epoch() -> None:
    of = model(COUNTER.replace("ANYTHING", "other := t"), "2 nodes, term <= 2", faults="none")
    (epoch,) = find_epochs(of)
    assert [name for _, name in epoch.variables] == ["other", "term"]
    assert epoch.arguments == (("tell", 0), ("tell", 1))


@pytest.mark.parametrize(
    "anything",
    [
        "if t == 1: level := 1",
        "if t > 0: level := 1",
        "if t in {1, 2}: level := 1",
        "if t - 1 > term: level := 1",
        "if t * 2 > term: level := 1",
        "if t + term > term: level := 1",
        "if min(t, 1) == term: level := 1",
        "if t > level: level := 1",
        "if t > size(node): level := 1",
        "seen := t",
        "heard[sender] := t",
        "if t == heard[sender]: level := 1",
        "term := if level == 0 then t else 0",
        "term := 0",
        "level := t",
    ],
)
def test_number_is_not_shiftable_if_absolute_value_matters(anything: str) -> None:
    assert "term" not in find_shiftable_variables(COUNTER, anything)


@pytest.mark.parametrize(
    "anything",
    [
        "if t == term + 1: level := 1",
        "if 2 + t > term: level := 1",
        "term := max(t, term + 3)",
        "if t in {term, term + 1}: level := 1",
        "term := if level == 0 then t else term",
        "level := 2",
    ],
)
def test_comparison_increment_and_selection_are_shiftable(anything: str) -> None:
    assert "term" in find_shiftable_variables(COUNTER, anything)


def test_number_reset_by_a_fault_is_not_shiftable() -> None:
    volatile = COUNTER.replace("durable term", "term")
    assert "term" in find_shiftable_variables(volatile)
    assert "term" not in find_shiftable_variables(volatile, faults="restart")
    assert "term" not in find_shiftable_variables(volatile, faults="crash up to 1")
    assert "term" in find_shiftable_variables(COUNTER, faults="restart, crash")
    assert "term" not in find_shiftable_variables(COUNTER, faults="disk loss up to 1")


def test_property_can_prevent_shifting() -> None:
    assert "term" not in find_shiftable_variables(f"{COUNTER}reachable far: exists n in node: n.term >= 2\n")
    assert "term" in find_shiftable_variables(f"{COUNTER}reachable apart: exists n, m in node: n.term > m.term + 1\n")
    assert "term" not in find_shiftable_variables(
        f"{COUNTER}safety looked: forall tell(t, o) from a to b: t <= a.term\n"
    )


def test_number_set_by_input_is_not_shiftable() -> None:
    asked = f"{COUNTER}input jump(to: int 0..3):\n    term := to\n"
    assert "term" not in find_shiftable_variables(asked)


def test_analysis_follows_definitions_and_procedures() -> None:
    more = "define later(n: nat): n + 1\nprocedure go(n: nat):\n    term := later(n)\n"
    assert "term" in find_shiftable_variables(COUNTER + more, "go(t)")
    assert "term" not in find_shiftable_variables(COUNTER + more, "go(1)")


def test_sum_offsets_counts_every_call() -> None:
    more = "define later(n: nat): n + 3\nprocedure go(n: nat):\n    term := later(later(n))\n"
    protocol, _ = check(Source("p.elect", (COUNTER + more).replace("ANYTHING", "go(t)")))
    assert sum_offsets(protocol) == 1 + 2 * 3


def test_lower_epochs_round_trips_within_bounds() -> None:
    of = model(CLAIMS, "2 nodes, term <= 3", network="reordering, duplication")
    (epoch,) = find_epochs(of)
    state = take_initial_step(of).state
    assert state is not None
    for _ in range(2):
        state = next(
            s.state for s in list_successors(of, state) if s.step.process == of.names[0][0] and s.step.name == "claim"
        )
        assert state is not None
    assert lower_epochs(of, state, (epoch,), (0,)) == state
    assert lower_epochs(of, state, (epoch,), (1,)) is None, "node2 would be below 0"
    higher = lower_epochs(of, state, (epoch,), (-1,))
    assert higher is not None
    assert [process.values[0] for process in higher.processes[0]] == [3, 1]
    assert {packet.arguments for packet in higher.packets} == {(2,), (3,)}
    back = lower_epochs(of, higher, (epoch,), (1,))
    assert back == state
    assert lower_epochs(of, state, (epoch,), (-2,)) is None, "beyond the bound"


def test_lower_epochs_drops_stale_messages_from_message_set() -> None:
    of = model(CLAIMS, "2 nodes, term <= 3")
    (epoch,) = find_epochs(of)
    state = take_initial_step(of).state
    assert state is not None
    one, other = of.names[0]
    up = tuple(process._replace(values=(2, False)) for process in state.processes[0])
    state = state._replace(
        processes=(up,), packets=frozenset({Packet("mine", one, other, (1,)), Packet("mine", one, other, (3,))})
    )
    lower = lower_epochs(of, state, (epoch,), (2,))
    assert lower is not None
    assert lower.packets == frozenset({Packet("mine", one, other, (1,))})


def test_unrelated_variable_range_does_not_affect_shifting() -> None:
    assert "term" in find_shiftable_variables(edit_spec(COUNTER, ("level: int 0..3", "level: int 0..9")))


@pytest.mark.parametrize(("type_", "is_shiftable"), [("nat", True), ("int 0..3", False), ("int 0..3?", False)])
def test_number_is_not_shiftable_if_a_call_checks_its_range(type_: str, is_shiftable: bool) -> None:
    text = f"{COUNTER}procedure note(value: {type_}): pass\n"
    assert ("term" in find_shiftable_variables(text, "note(t)")) is is_shiftable
