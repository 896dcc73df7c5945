"""Explain a rejected step: what was recorded, what the model expected, and which steps led up to it."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import process_at_first
from oneleader.modelcheck.trace_validation.causal_order import (
    ClusterReplay,
    Location,
    Progress,
    ReplayedStep,
    StepNotAllowedError,
)
from oneleader.modelcheck.trace_validation.local_steps import ExpectedResult
from oneleader.modelcheck.trace_validation.trace_file import (
    InvalidTraceError,
    InvalidValueError,
    Line,
    parse_packet,
    parse_state,
)
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import describe_sends, describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.types import MapType

CONTEXT_STEPS = 12
"""The number of preceding steps that are shown."""
MAX_LISTED_STEPS = 20
"""The maximum number of enabled steps that are listed. Recently sent messages are preferred."""
UNRECORDED = "nothing, but a later restart or message shows that the process took a step after this line"


@immutable
class Refusal:
    """The explanation of a rejected step.

    `recorded`, `given` (the model's result) and `possible` are descriptions. `trace` ends just before the rejected
    step, and `leading_up` has the location of each of its steps, or None for an inferred one.
    """

    place: Location
    process: Name
    reason: str
    recorded: str
    given: str
    possible: tuple[str, ...]
    leading_up: tuple[Location | None, ...]
    trace: Trace


def explain_rejection(replay: ClusterReplay, problem: StepNotAllowedError) -> Refusal:
    """Build the full explanation of a rejected step."""
    progress = replay.processes[problem.process]
    if problem.place is None and not progress.has_steps_left:  # The step is an inferred one.
        place, line = progress.last_place(), None
    else:
        place, run = problem.place or progress.place(), progress.current
        line = next(item for at, item in enumerate(run.iter_steps()) if run.line_of(at) == place.line)
    trace, places = _find_causal_past(replay, progress, line)
    try:
        recorded = UNRECORDED if line is None else _describe_recorded(replay, progress, line)
    except InvalidValueError as wrong:
        raise InvalidTraceError(place.file, place.line, str(wrong)) from None
    given = "" if problem.expected is None else _describe_step(replay, progress, problem.expected)
    return Refusal(
        place,
        progress.history.process,
        problem.reason,
        recorded,
        given,
        tuple(_list_enabled(replay, progress)),
        places,
        trace,
    )


# In words ------------------------------------------------------------------------------------------------------------


def _embed_process(replay: ClusterReplay, name: Name, process: ProcessState) -> State:
    """Build a state that has the given process, with all others in their initial state."""
    at_first = [[process_at_first(replay.model, each) for each in names] for names in replay.model.names]
    at_first[replay.model.kind_index[name.kind]][name.number] = process
    return State(tuple(map(tuple, at_first)), frozenset(), frozenset(), (), (), frozenset())


def _describe_recorded(replay: ClusterReplay, progress: Progress, line: Line) -> str:
    name = progress.history.process
    after = parse_state(replay.model, name.kind, bytes(line.state))
    sent = tuple(
        parse_packet(replay.model, name, replay.names[kind, number], bytes(raw))
        for kind, number, _, raw in line.sent
        if (kind, number) in replay.names
    )
    description = line.event
    if line.sender is not None and line.message and line.sender in replay.names:
        packet = parse_packet(replay.model, replay.names[line.sender], name, bytes(line.message))
        description = (
            describe_step(replay.model, Step(StepKind.DELIVER, name, packet=packet)) + f" (message {line.letter})"
        )
    elif line.name or line.event:
        description = f"{name}: {line.event} {line.name}".rstrip()
    return f"{description}: " + _result(
        replay, name, progress.local.states.values[progress.state], after, tuple(describe_sends(replay.model, sent))
    )


def _describe_step(replay: ClusterReplay, progress: Progress, expected: ExpectedResult) -> str:
    """Describe a step and its effect."""
    after = progress.local.states.values[expected.after]
    sends = tuple(describe_sends(replay.model, expected.sent))
    before = progress.local.states.values[progress.state]
    return (
        f"{describe_step(replay.model, expected.step)}: "
        f"{_result(replay, progress.history.process, before, after, sends)}"
    )


def _result(
    replay: ClusterReplay, name: Name, before: ProcessState, after: ProcessState, sends: tuple[str, ...]
) -> str:
    changes = describe_changes(replay.model, _embed_process(replay, name, before), _embed_process(replay, name, after))
    return ", ".join((*changes, *sends)) or "no effect"


def _list_enabled(replay: ClusterReplay, progress: Progress) -> Iterator[str]:
    """Describe the steps that the process could have taken instead."""
    if progress.next_step == 0:
        starts = (
            progress.local.evaluate_event(state, event)
            for _, state, event in progress.local.iter_first_steps(progress.state, progress.has_started)
        )
        yield from (
            _describe_step(replay, progress, expected) for expected in starts if isinstance(expected, ExpectedResult)
        )
        return
    descriptions = [
        _describe_step(replay, progress, expected) for expected in progress.local.iter_local_steps(progress.state)
    ]
    tried = set()
    for letter in replay.iter_letters_to(progress, newest_first=True):
        if len(descriptions) > MAX_LISTED_STEPS:
            break
        if (event := (letter.sender, letter.message)) not in tried:
            tried.add(event)
            expected = progress.local.evaluate_event(progress.state, event)
            descriptions += [_describe_step(replay, progress, expected)] if isinstance(expected, ExpectedResult) else []
    yield from descriptions[:MAX_LISTED_STEPS]
    if len(descriptions) > MAX_LISTED_STEPS:
        yield "or receive another message that was sent to it earlier"


# What led to it ------------------------------------------------------------------------------------------------------


def _shrink_model(replay: ClusterReplay) -> Model:
    """Shrink the model for display by dropping trailing processes that have no trace.

    With an external lock service, the number of clients is unknown, so the recorded size is a large upper limit.
    """
    model = replay.model
    maps = any(isinstance(variable.type, MapType) for kind in model.protocol.kinds for variable in kind.variables)
    if not replay.outside or maps:  # A map has an entry for every possible process, so the sizes cannot change.
        return model
    there = [progress.history.process for progress in replay.processes]
    sizes = (
        max((name.number + 1 for name in there if name.kind == kind.name), default=1) for kind in model.protocol.kinds
    )
    return replace(model, sizes=tuple(map(min, sizes, model.sizes)))


def _find_causal_past(
    replay: ClusterReplay, progress: Progress, line: Line | None
) -> tuple[Trace, tuple[Location | None, ...]]:
    """Return the last steps that causally precede the rejected one, as a trace and their locations."""
    frontier = {progress.index: len(replay.taken)}
    if line is not None and line.sender is not None and (letter := replay.find_letter(line.sender, line.letter or 0)):
        _add_dependency(frontier, replay.by_address[line.sender], letter.sent_in)
    kept: list[ReplayedStep] = []
    states: dict[int, int] = {}
    for at in range(len(replay.taken) - 1, -1, -1):
        taken = replay.taken[at]
        if at > frontier.get(taken.process, -1):
            continue
        if len(kept) < CONTEXT_STEPS:
            kept.append(taken)
            states[taken.process] = taken.before
        elif taken.process not in states:
            states[taken.process] = taken.after
            if len(states) == len(replay.processes):
                break
        if taken.sent_in is not None and taken.expected.step.packet is not None:
            sender = taken.expected.step.packet.sender
            _add_dependency(frontier, replay.by_address[sender.kind, sender.number], taken.sent_in)
    kept.reverse()
    model = _shrink_model(replay)
    begun = {replay.processes[index].history.process: state for index, state in states.items()}
    started = {taken.process for taken in kept if taken.expected.step.name == "start" and taken.restart is None}
    down = {replay.processes[index].history.process for index in started}
    at_first = tuple(tuple(process_at_first(model, name) for name in names) for names in model.names)
    start = State(at_first, frozenset(), frozenset(), (), (), frozenset())
    for name in (name for names in model.names for name in names):
        process = process_at_first(model, name)
        if name in begun:
            index = replay.by_address[name.kind, name.number]
            process = replay.processes[index].local.states.values[begun[name]]
        if name in down or name not in begun:
            process = process._replace(up=False)
        start = with_process(replay, start, name, process)
    steps: list[Successor] = []
    state = start
    for taken in kept:
        progress = replay.processes[taken.process]
        name = progress.history.process
        after = progress.local.states.values[taken.after]
        state = with_process(replay, state, name, after)
        step = taken.expected.step
        if step.name == "start" and step.kind is StepKind.ACTION:
            step = Step(taken.restart or StepKind.RECOVER, name)
        steps.append(Successor(step, state, None, None, frozenset({0}), taken.expected.sent))
    places = tuple(
        None if taken.place is None else Location(replay.processes[taken.process].history.file, taken.place)
        for taken in kept
    )
    return Trace(model, start, tuple(steps), begins="before these steps"), places


def _add_dependency(frontier: dict[int, int], sender: int, sent_in: int) -> None:
    frontier[sender] = max(frontier.get(sender, -1), sent_in)


def with_process(replay: ClusterReplay, state: State, name: Name, process: ProcessState) -> State:
    """Return `state` with the local state of one process replaced."""
    at = replay.model.kind_index[name.kind]
    kind = state.processes[at]
    kind = (*kind[: name.number], process, *kind[name.number + 1 :])
    return state._replace(processes=(*state.processes[:at], kind, *state.processes[at + 1 :]))
