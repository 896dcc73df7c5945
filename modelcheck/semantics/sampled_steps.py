"""Sample single-process steps from the reachable states of a model, as test cases for other implementations.

A novelty-guided search collects the steps, so that a few states are enough to cover most handlers.
"""

from collections import deque
from itertools import zip_longest
from typing import NamedTuple, assert_never

from oneleader.modelcheck.semantics.explore import pause_garbage_collector
from oneleader.modelcheck.semantics.handlers import EventEffect, on_packet, on_request, on_start, on_timeout
from oneleader.modelcheck.semantics.model import (
    Failure,
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    Step,
    StepKind,
    Successor,
)
from oneleader.modelcheck.semantics.reference import (
    attempt_all_steps,
    crash_process,
    get_leader_token,
    process_at_first,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import OnAction, OnInput

SAME = {StepKind.DELIVER_AND_KEEP: StepKind.DELIVER, StepKind.RECOVER: StepKind.RESTART}
"""Step kinds that a process cannot distinguish from another kind, mapped to that kind."""


class Sample(NamedTuple):
    """One step of one process, with its expected result.

    Attributes:
        step: A delivery, timeout, input, action, restart, crash or disk loss. A disk loss also represents the first
            start of a process.
        after: The resulting local state, or None if the step fails.
        taken: The coverage points hit. Empty if no handler accepts the event.
        reset: The timers that the step resets, whether or not they were armed.
        stopped: The timers that the step stops, whether or not they were armed.
        tokens: The fencing tokens with which the process leads before and after the step.
    """

    name: Name
    before: ProcessState
    step: Step
    after: ProcessState | None
    failure: Failure | None
    sent: tuple[Packet, ...]
    taken: frozenset[int]
    reset: tuple[str, ...]
    stopped: tuple[str, ...]
    tokens: tuple[int | None, int | None]


class Event(NamedTuple):
    """A process, its local state and a step. Together they determine the result of the step."""

    name: Name
    before: ProcessState
    step: Step


@immutable
class SampleSet:
    """The samples and the number of states they came from. `whole` is true if those are all reachable states."""

    samples: tuple[Sample, ...]
    states: int
    whole: bool

    @property
    def covered_points(self) -> frozenset[int]:
        """The coverage points that the samples hit."""
        return frozenset(point for sample in self.samples for point in sample.taken)


def sample_steps(model: Model, most: int, states: int) -> SampleSet:
    """Return at most `most` samples, collected from at most `states` states.

    The result is deterministic. Every path through the handlers that the search found gets a sample, unless there are
    more than `most` paths.
    """
    events, visited, is_exhaustive = _collect_events(model, states)
    by_path: dict[object, list[Event]] = {}
    for event, taken in events.items():
        by_path.setdefault((event.name.kind, event.step.kind, _step_label(event.step), taken), []).append(event)
    order = [event for turn in zip_longest(*by_path.values()) for event in turn if event is not None]
    return SampleSet(tuple(_make_sample(model, event) for event in order[:most]), visited, is_exhaustive)


def _step_label(step: Step) -> str:
    return step.packet.message if step.packet is not None else step.name


# Search --------------------------------------------------------------------------------------------------------------


def _collect_events(model: Model, limit: int) -> tuple[dict[Event, frozenset[int]], int, bool]:
    """Search up to `limit` states, and collect their events with the coverage points that each one hits.

    States are prioritized by novelty instead of depth. First come states reached through a new coverage point, then
    those with a new combination of local state and in-flight message types, then those with a new local state. A few
    states then cover what breadth-first search needs thousands for.

    Returns:
        The events, the number of states visited, and whether the search was exhaustive.
    """
    events: dict[Event, frozenset[int]] = {}
    for name in (name for names in model.names for name in names):
        event = Event(name, process_at_first(model, name), Step(StepKind.DISK_LOSS, name))
        events[event] = _handle(model, event, event.before).taken
    start = take_initial_step(model)
    if start.state is None:
        return events, 0, True
    covered = set(start.taken)
    seen_keys = set[object]()
    seen_states = {start.state}
    visited = 0
    queues: tuple[deque[State], ...] = (deque([start.state]), deque(), deque(), deque())
    with pause_garbage_collector():
        while visited < limit and any(queues):
            state = next(queue for queue in queues if queue).popleft()
            visited += 1
            for successor in attempt_all_steps(model, state):
                step_event = _to_event(model, state, successor)
                if step_event is not None:
                    events.setdefault(step_event, successor.taken)
                after = successor.state
                if after is None or successor.beyond is not None or after in seen_states:
                    continue
                seen_states.add(after)
                local_key = None if step_event is None else _local_state_key(model, after, step_event.name)
                network_key = local_key, _in_flight_message_names(after)
                novelty = (
                    not successor.taken <= covered,
                    network_key not in seen_keys,
                    local_key is not None and local_key not in seen_keys,
                    True,
                )
                queues[novelty.index(True)].append(after)
                covered |= successor.taken
                seen_keys |= {local_key, network_key}
    return events, visited, not any(queues)


def _local_state_key(model: Model, state: State, name: Name) -> object:
    """Return a key for the local state of a process that ignores its index."""
    return name.kind, process_state(model, state, name)


def _in_flight_message_names(state: State) -> frozenset[str]:
    """Return the names of the messages on links.

    A monotonic message set is ignored, because its messages stay forever and do not indicate novelty.
    """
    return frozenset(packet.message for link in state.links for packet in link.queue)


def _to_event(model: Model, state: State, successor: Successor) -> Event | None:
    """Return a step as its acting process sees it, or None for a step of the environment."""
    step = successor.step
    if step.process is None:
        return None
    if step.kind is StepKind.DISK_LOSS:  # The previous local state is irrelevant.
        return Event(step.process, process_at_first(model, step.process), Step(step.kind, step.process))
    return Event(
        step.process, process_state(model, state, step.process), step._replace(kind=SAME.get(step.kind, step.kind))
    )


# Steps ---------------------------------------------------------------------------------------------------------------


def _make_sample(model: Model, event: Event) -> Sample:
    name, before, step = event
    result = _handle(model, event, _state_before_handler(model, event))
    timers = [timer.node_name for timer in list_timers(model, name.kind)]
    reset = tuple(timer for timer, on in zip(timers, _compute_timer_flags(model, event, False), strict=True) if on)
    stopped = tuple(timer for timer, on in zip(timers, _compute_timer_flags(model, event, True), strict=True) if not on)
    tokens = (
        _leader_token(model, name, before),
        None if result.process is None else _leader_token(model, name, result.process),
    )
    sent = result.sent if result.process is not None else ()
    return Sample(name, before, step, result.process, result.failure, sent, result.taken, reset, stopped, tokens)


def _compute_timer_flags(model: Model, event: Event, armed: bool) -> tuple[bool, ...]:
    """Return which timers are armed after a step if all of them start with the flag `armed`.

    Handlers cannot read these flags. So a timer that ends up armed when none was has been reset, and a timer that ends
    up disarmed when all were armed has been stopped.
    """
    process, timers = _state_before_handler(model, event), list_timers(model, event.name.kind)
    for timer in timers:
        process = timer.set_flag(process, is_armed=armed or timer.fires_in(event.step))
    after = _handle(model, event, process).process
    if event.step.kind is StepKind.CRASH or after is None:
        return (armed,) * len(timers)
    # Firing already disarms a timer, so it does not matter whether the handler also stops it.
    return tuple(timer.is_armed(after) or (armed and timer.fires_in(event.step)) for timer in timers)


def _state_before_handler(model: Model, event: Event) -> ProcessState:
    """Return the local state that the handler starts from, after any crash or disk loss."""
    if event.step.kind in (StepKind.RESTART, StepKind.CRASH):
        return crash_process(model, model.kinds[event.name.kind], event.before, disk=False, up=True)
    return process_at_first(model, event.name) if event.step.kind is StepKind.DISK_LOSS else event.before


def _handle(model: Model, event: Event, process: ProcessState) -> EventEffect:
    """Run an event on the local state `process` with the reference semantics."""
    name, _, step = event
    match step.kind:
        case StepKind.DELIVER:
            assert step.packet is not None
            return on_packet(model, process, step.packet)
        case StepKind.TIMEOUT:
            fired = on_timeout(model, name, process, step.name, step.chosen)
            assert fired is not None, "only what is armed fires"
            return fired
        case StepKind.INPUT | StepKind.ACTION:
            event_type = OnInput if step.kind is StepKind.INPUT else OnAction
            request = next(e for e in model.spontaneous[name.kind] if isinstance(e, event_type) and e.name == step.name)
            return on_request(model, name, process, request, step.arguments)
        case StepKind.RESTART | StepKind.DISK_LOSS:
            return on_start(model, name, process)
        case StepKind.CRASH:
            return EventEffect(process, (), frozenset())
        case (
            StepKind.DELIVER_AND_KEEP
            | StepKind.LOSE
            | StepKind.RECOVER
            | StepKind.PARTITION
            | StepKind.HEAL
            | StepKind.PAUSE
            | StepKind.RESUME
            | StepKind.TICK
        ):
            raise TypeError(f"a process takes no part in {step.kind}")
        case _:
            assert_never(step.kind)


def _leader_token(model: Model, name: Name, process: ProcessState) -> int | None:
    """Return the fencing token with which a process leads, or None.

    The token depends only on the process itself, so the other processes are left in their initial states.
    """
    processes = tuple(
        tuple(process if other == name else process_at_first(model, other) for other in names) for names in model.names
    )
    return get_leader_token(model, State(processes, frozenset(), frozenset(), (), (), frozenset()), name)
