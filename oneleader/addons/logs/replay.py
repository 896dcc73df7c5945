"""Check a run with the reference semantics, independently of the search that found it."""

from collections import deque
from collections.abc import Sequence

from oneleader.addons.logs.graph import Cluster, list_needs
from oneleader.addons.logs.search import RunStep
from oneleader.addons.logs.timeline import Event
from oneleader.modelcheck.semantics.model import Packet, ProcessState, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import get_leader_token, iter_candidate_steps, take_initial_step
from oneleader.modelcheck.traces.trace import Trace

CHART_STEPS = 12


class ReplayError(Exception):
    """The search has produced a run that the reference semantics does not confirm. This is a bug in Oneleader."""


def replay(
    cluster: Cluster, base: int, run: Sequence[RunStep], *, is_complete: bool = False
) -> tuple[Trace, set[tuple[int, int]]]:
    """Take the steps from the initial state, with its counters raised to `base`, and compare them with their events.

    If the run `is_complete`, it must also send the messages of `cluster.receipts`. Return the last steps as a
    trace, and the pairs of a leader and its token.
    """
    table = cluster.table
    model = table.model
    state, sent = _get_start(cluster, base)
    positions = [0] * len(table.names)
    leaderships: set[tuple[int, int]] = set()
    recent: deque[tuple[State, Successor]] = deque(maxlen=CHART_STEPS)
    for before, after, received, _, move, excuse in run:
        cluster.context.check()
        successor = None
        for need in list_needs(excuse):
            _require(
                not sent.isdisjoint(map(table.decode, need)), "an undone step receives a message before it is sent"
            )
        if move is not None:
            packet = move.step.packet if received is None else table.decode(received)
            _require(packet is None or packet in sent, "a message is received before it is sent")
            successor = _take_step(cluster, state, move.step._replace(packet=packet))
            assert successor.state is not None
            recent.append((state, successor))
            sent.update(successor.sent)
            leaderships |= successor.state.led
            state = successor.state
        _require(before.position == positions[after.node], "events are skipped")
        positions[after.node] = after.position
        for event in cluster.timelines[after.node].events[before.position : after.position]:
            is_undone = excuse is not None and excuse.undoes and event.claim.before_sync
            _require(is_undone or _is_true(cluster, event, after.node, state, successor), event.line.location)
    if is_complete:
        for need in (receipt.messages for receipt in cluster.receipts):
            _require(not sent.isdisjoint(map(table.decode, need)), "an undone step receives a message that is not sent")
    # In the chart, a message is in flight if one of the steps shown receives it.
    in_flight = frozenset(successor.step.packet for _, successor in recent if successor.step.packet)
    start = recent[0][0] if recent else state
    start = start._replace(packets=in_flight.difference(*(successor.sent for _, successor in recent)))
    packets = start.packets
    steps = []
    for _, successor in recent:
        assert successor.state is not None
        packets = packets.union(successor.sent)
        steps.append(successor._replace(state=successor.state._replace(packets=packets)))
    omitted = sum(step.move is not None for step in run) - len(steps)
    begins = f"after {omitted:,} earlier steps" if omitted else "at the start of the run"
    return Trace(model, start, tuple(steps), begins=begins), leaderships


def _require(condition: bool, problem: str) -> None:
    if not condition:
        raise ReplayError(f"the reference semantics does not confirm the run: {problem}")


def _get_start(cluster: Cluster, base: int) -> tuple[State, set[Packet]]:
    table = cluster.table
    initial = take_initial_step(table.model)
    assert initial.state is not None

    def shift(values: tuple[int, ...], index: int) -> tuple[int, ...]:
        return (*values[:index], values[index] + base - table.initial_counter, *values[index + 1 :])

    processes = tuple(
        state._replace(values=shift(state.values, table.counter_slot)) for state in initial.state.processes[0]
    )
    sent = {
        packet._replace(arguments=shift(packet.arguments, table.counter_positions[packet.message]))
        for packet in initial.sent
    }
    return initial.state._replace(processes=(processes,), packets=frozenset(), led=frozenset()), sent


def _take_step(cluster: Cluster, state: State, step: Step) -> Successor:
    assert step.process is not None
    node = step.process.number
    processes = state.processes[0]
    # A step reads only its own node. With the others down, the reference semantics does not list their steps too.
    alone = tuple([own if n == node else ProcessState(own.values, own.armed, False) for n, own in enumerate(processes)])
    offered = State((alone,), frozenset([step.packet] if step.packet else ()), frozenset(), (), (), frozenset())
    for candidate in iter_candidate_steps(cluster.table.model, offered):
        if candidate.step == step:
            successor = candidate.taken()
            if successor.state is None:
                break
            after = (*processes[:node], successor.state.processes[0][node], *processes[node + 1 :])
            return successor._replace(state=State((after,), frozenset(), frozenset(), (), (), successor.state.led))
    raise ReplayError(f"the reference semantics does not confirm the run: {step} is not enabled")


def _is_true(cluster: Cluster, event: Event, node: int, state: State, successor: Successor | None) -> bool:
    """Return whether an event describes a node's state, and the step that led to it."""
    table = cluster.table
    claim = event.claim
    values = state.processes[0][node].values

    def is_mentioned(packet: Packet | None, forms: frozenset[int], counter: int | None) -> bool:
        if packet is None:
            return False
        actual = packet.arguments[table.counter_positions[packet.message]] if counter is None else counter
        return any(table.decode(actual * table.form_count + form) == packet for form in forms)

    for slot, expected in claim.state:
        actual = values[slot] if slot >= 0 else get_leader_token(table.model, state, table.names[node]) is not None
        if actual != expected:
            return False
    if event.counter not in (None, values[table.counter_slot]):
        return False
    if successor is None:
        return not (claim.restart or claim.receives or claim.sends)
    return (
        (not claim.restart or successor.step.kind is StepKind.RESTART)
        and (claim.receives is None or is_mentioned(successor.step.packet, claim.receives, event.received_counter))
        and (claim.sends is None or any(is_mentioned(sent, claim.sends, event.sent_counter) for sent in successor.sent))
    )
