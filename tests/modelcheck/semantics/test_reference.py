"""Each rule of the reference semantics, on protocols that are small enough to analyse by hand."""

import pytest

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import attempt_all_steps, list_successors, take_initial_step
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check

PING = """
protocol ping

process node:
    durable asked: nat = 0
    heard: set of node = {}
    timer patience: 100 ms

message hello(n: nat)

network: NETWORK
faults: FAULTS

on start:
    reset patience

on timeout patience if asked == 0:
    asked := 1
    broadcast hello(asked)

on hello(n) from other if n > 0:
    heard := heard + {other}

safety nothing: asked <= 1
"""


def model(network: str = "loss, duplication, reordering", faults: str = "none", row: str = "2 nodes") -> Model:
    protocol, _ = check(Source("ping.elect", PING.replace("NETWORK", network).replace("FAULTS", faults)))
    return build_models(protocol, check_from(row, protocol, "test"), Options())[0]


def start(of: Model) -> State:
    state = take_initial_step(of).state
    assert state is not None
    return state


def list_steps(of: Model, state: State) -> list[tuple[StepKind, Name | None]]:
    return [(s.step.kind, s.step.process) for s in list_successors(of, state)]


def after(of: Model, state: State, kind: StepKind, process: Name | None = None) -> State:
    found = [s for s in list_successors(of, state) if s.step.kind is kind and process in (None, s.step.process)]
    assert len(found) >= 1
    assert found[0].state is not None
    return found[0].state


ONE, TWO = Name("node", 0), Name("node", 1)


def test_start_arms_the_timers_it_resets() -> None:
    state = start(model())
    assert [process.armed for process in state.processes[0]] == [(True,), (True,)]
    assert list_steps(model(), state) == [(StepKind.TIMEOUT, ONE), (StepKind.TIMEOUT, TWO)]


def test_firing_disarms_and_runs_the_handler_whose_guard_holds() -> None:
    of = model()
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    assert fired.processes[0][0].values == (1, frozenset())
    assert fired.processes[0][0].armed == (False,)
    assert {(p.sender, p.receiver, p.arguments) for p in fired.packets} == {(ONE, TWO, (1,))}


def test_timeout_without_matching_guard_only_disarms() -> None:
    of = model(faults="restart")
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    again = after(of, fired, StepKind.RESTART, ONE)
    assert again.processes[0][0].values[0] == 1
    assert again.processes[0][0].armed == (True,)
    assert after(of, again, StepKind.TIMEOUT, ONE) == fired


def test_redelivery_from_message_set_is_idempotent() -> None:
    of = model()
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    heard = after(of, fired, StepKind.DELIVER, TWO)
    assert heard.packets == fired.packets
    assert (StepKind.DELIVER, TWO) not in list_steps(of, heard)
    assert (StepKind.DELIVER, TWO) in [(s.step.kind, s.step.process) for s in attempt_all_steps(of, heard)]


@pytest.mark.parametrize("network", ["reordering", "reliable"])
def test_delivery_consumes_message_without_duplication(network: str) -> None:
    of = model(network)
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    assert [len(link.queue) for link in fired.links] == [1]
    assert StepKind.LOSE not in [kind for kind, _ in list_steps(of, fired)]
    assert after(of, fired, StepKind.DELIVER, TWO).links == frozenset()


@pytest.mark.parametrize("network", ["loss, reordering", "loss"])
def test_loss_takes_a_message_away(network: str) -> None:
    of = model(network)
    lost = after(of, after(of, start(of), StepKind.TIMEOUT, ONE), StepKind.LOSE)
    assert lost.links == frozenset()
    assert lost.processes[0][1].values[1] == frozenset()


def test_fifo_duplication_can_deliver_and_keep_message() -> None:
    of = model("duplication")
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    kept = after(of, fired, StepKind.DELIVER_AND_KEEP, TWO)
    assert kept.links == fired.links
    assert kept.processes[0][1].values[1] == {0}


def test_crash_clears_volatile_state_and_disables_steps() -> None:
    of = model(faults="crash")
    heard = after(of, after(of, start(of), StepKind.TIMEOUT, ONE), StepKind.DELIVER, TWO)
    down = after(of, heard, StepKind.CRASH, TWO)
    assert not down.processes[0][1].up
    assert down.processes[0][1].values == (0, frozenset())
    assert down.processes[0][1].armed == (False,)
    assert {(kind, who) for kind, who in list_steps(of, down) if who == TWO} == {(StepKind.RECOVER, TWO)}
    assert after(of, down, StepKind.RECOVER, TWO).processes[0][1].armed == (True,)


def test_durable_state_survives_restart_but_not_disk_loss() -> None:
    of = model(faults="restart, disk loss")
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    assert after(of, fired, StepKind.RESTART, ONE).processes[0][0].values == (1, frozenset())
    assert after(of, fired, StepKind.DISK_LOSS, ONE).processes[0][0].values == (0, frozenset())


def test_bounded_faults_are_counted_and_run_out() -> None:
    of = model(faults="restart up to 1")
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    restarted = after(of, fired, StepKind.RESTART, ONE)
    assert (fired.spent, restarted.spent) == ((0,), (1,))
    assert StepKind.RESTART not in [kind for kind, _ in list_steps(of, after(of, restarted, StepKind.TIMEOUT, TWO))]


def test_no_op_restart_is_not_a_step() -> None:
    of = model(faults="restart up to 1")
    assert StepKind.RESTART not in [kind for kind, _ in list_steps(of, start(of))]


def test_nothing_crosses_a_partition_until_it_heals() -> None:
    of = model(faults="partition up to 1")
    cut = after(of, after(of, start(of), StepKind.TIMEOUT, ONE), StepKind.PARTITION)
    assert StepKind.DELIVER not in [kind for kind, _ in list_steps(of, cut)]
    healed = after(of, cut, StepKind.HEAL)
    assert (StepKind.DELIVER, TWO) in list_steps(of, healed)
    assert StepKind.PARTITION not in [kind for kind, _ in list_steps(of, healed)]


def test_each_partition_is_a_separate_step() -> None:
    of = model(faults="partition", row="3 nodes")
    splits = [s.step.sides for s in list_successors(of, start(of)) if s.step.kind is StepKind.PARTITION]
    assert len(splits) == len(set(splits)) == 3


COUNTER = """
protocol counter

process node:
    count: nat = 0
    small: int 0..2 = 0
    other: node? = none

message take(n: nat)

action more:
    count := count + 1

action less if count > 2:
    count := count - 4

action widen:
    small := small + 1

action call:
    let next_one = count + 1
    send take(next_one) to other

on take(n) from giver:
    count := n

safety nothing: true
"""


def counter() -> Model:
    protocol, _ = check(Source("counter.elect", COUNTER))
    return build_models(protocol, check_from("1 node, count <= 3", protocol, "test"), Options())[0]


def map_successors_by_name(of: Model, count: int, small: int = 0) -> dict[str, Successor]:
    state = next(s for s in explore_reachable(of).successors if s.processes[0][0].values[:2] == (count, small))
    return {s.step.name: s for s in attempt_all_steps(of, state)}


def test_a_step_beyond_a_bound_is_named_and_not_explored() -> None:
    more = map_successors_by_name(counter(), 3)["more"]
    assert more.beyond == "count <= 3"
    assert all(state.processes[0][0].values[0] <= 3 for state in explore_reachable(counter()).successors)


@pytest.mark.parametrize(("count", "small", "name"), [(3, 0, "less"), (0, 2, "widen")])
def test_out_of_range_value_is_a_runtime_error(count: int, small: int, name: str) -> None:
    failed = map_successors_by_name(counter(), count, small)[name]
    assert failed.state is None
    assert failed.failure is not None


def test_a_send_to_none_sends_nothing() -> None:
    called = map_successors_by_name(counter(), 0)["call"]
    assert called.sent == ()
    assert called.taken


ELECTED = """
protocol elected

process node:
    role: follower | leader = follower

faults: restart

action lead if role == follower:
    role := leader

leader if role == leader with token if role == leader then 1 else 0

check quick: 2 nodes
"""


def test_history_records_past_leaders() -> None:
    protocol, _ = check(Source("elected.elect", ELECTED))
    of = build_models(protocol, protocol.checks[0], Options())[0]
    led = after(of, start(of), StepKind.ACTION, ONE)
    assert led.led == {(0, 1)}
    restarted = after(of, led, StepKind.RESTART, ONE)
    assert restarted.processes == start(of).processes
    assert restarted.led == {(0, 1)}
    assert after(of, restarted, StepKind.ACTION, TWO).led == {(0, 1), (1, 1)}


def test_steps_name_their_message_and_processes() -> None:
    of = model()
    fired = after(of, start(of), StepKind.TIMEOUT, ONE)
    (delivered,) = [s.step for s in list_successors(of, fired) if s.step.kind is StepKind.DELIVER]
    assert isinstance(delivered, Step)
    assert delivered.packet is not None
    assert (delivered.packet.message, str(delivered.packet.sender), str(delivered.process)) == (
        "hello",
        "node1",
        "node2",
    )
