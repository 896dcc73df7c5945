"""Merge the recorded steps of all nodes into one trace, with the messages in flight."""

from oneleader.modelcheck.semantics.handlers import EventEffect, on_packet, on_request, on_start, on_timeout
from oneleader.modelcheck.semantics.model import Link, Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import process_at_first, process_state
from oneleader.modelcheck.trace_validation.causal_order import ClusterReplay, ReplayedStep
from oneleader.modelcheck.trace_validation.mismatch import with_process
from oneleader.modelcheck.traces.trace import Trace

START = "start"


def build_merged_trace(replay: ClusterReplay, last: int) -> Trace:
    """Return the last `last` replayed steps as a trace.

    This is not strictly a behaviour of the model, in which all processes start at once. Here a process is down until
    it starts.
    """
    model = replay.model
    at_first = tuple(tuple(process_at_first(model, name)._replace(up=False) for name in names) for names in model.names)
    state = State(at_first, frozenset(), frozenset(), (), (), frozenset())
    in_flight: tuple[Packet, ...] = ()
    steps: list[Successor] = []
    left_out = max(len(replay.taken) - last, 0)
    start = state
    for number, taken in enumerate(replay.taken):
        name = replay.processes[taken.process].history.process
        packet = taken.expected.step.packet
        if packet in in_flight:
            at = in_flight.index(packet)
            in_flight = in_flight[:at] + in_flight[at + 1 :]
        # A node does not transmit messages to itself.
        sent = (message for message in taken.expected.sent if message.receiver != name)
        in_flight = (*in_flight, *sent)[-MAX_IN_FLIGHT_MESSAGES:]
        before = state
        state = _apply_step(replay, state, name, taken, in_flight)
        if number < left_out:
            start = state
            continue
        points = _find_coverage_points(model, before, name, taken)
        steps.append(Successor(_get_display_step(name, taken), state, None, None, points, taken.expected.sent))
    begins = f"after {left_out:,} omitted steps" if left_out else "before any process has started"
    return Trace(model, start, tuple(steps), begins=begins)


MAX_IN_FLIGHT_MESSAGES = 200
"""Only this many recent messages count as in flight. Older ones are assumed lost, because loss is not recorded."""


def _apply_step(
    replay: ClusterReplay, state: State, name: Name, taken: ReplayedStep, in_flight: tuple[Packet, ...]
) -> State:
    after = replay.processes[taken.process].local.states.values[taken.after]
    queues: dict[tuple[Name, Name], tuple[Packet, ...]] = {}
    for packet in in_flight:
        between = packet.sender, packet.receiver
        queues[between] = (*queues.get(between, ()), packet)
    token = taken.expected.token
    led = state.led if token is None else state.led | {(name.number, token)}
    links = frozenset(Link(*between, queue) for between, queue in queues.items())
    return with_process(replay, state, name, after)._replace(links=links, led=led)


def _get_display_step(name: Name, taken: ReplayedStep) -> Step:
    """Return the step to display. A start after a crash is shown as the fault that caused it."""
    return taken.expected.step if taken.restart is None else Step(taken.restart, name)


def _is_start(step: Step) -> bool:
    return step.kind is StepKind.ACTION and step.name == START


def _find_coverage_points(model: Model, before: State, name: Name, taken: ReplayedStep) -> frozenset[int]:
    """Return the coverage points that a step reaches."""
    step = taken.expected.step
    process = process_state(model, before, name)
    handled: EventEffect | None
    if _is_start(step):
        handled = on_start(model, name, process)
    elif step.packet is not None:
        handled = on_packet(model, process, step.packet)
    elif step.kind is StepKind.TIMEOUT:
        handled = on_timeout(model, name, process, step.name, step.chosen)
    else:
        event = next(event for event in model.spontaneous[name.kind] if event.name == step.name)
        handled = on_request(model, name, process, event, step.arguments)
    return frozenset() if handled is None else handled.taken
