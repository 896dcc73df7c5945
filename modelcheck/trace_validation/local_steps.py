"""Evaluate the steps of a single process with the reference semantics, memoized because runs repeat their states."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import msgspec

from oneleader.modelcheck.semantics.handlers import EventEffect, on_packet, on_request, on_start, on_timeout
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments, list_nearby_numbers
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State, Step, StepKind
from oneleader.modelcheck.semantics.reference import crash_process, get_leader_token, process_at_first
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.trace_validation.spool import Log
from oneleader.modelcheck.trace_validation.trace_file import (
    Address,
    InvalidValueError,
    Line,
    parse_arguments,
    parse_packet,
    parse_state,
)
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
)
from oneleader.spec.protocol import OnInput

Event = tuple[str | Address, bytes]
"""A recorded event: a sender and a message, or an event name and either a timer's name or a JSON argument list."""

Sent = tuple[str, int, bytes]
"""A recorded send: the receiver's type and number, and the encoded message."""


START: Event = "start", b""


class FirstStep(NamedTuple):
    """A possible first step of a run: the preceding fault, the source state and the event."""

    restart: StepKind | None
    state: int
    event: Event


@dataclass(slots=True)
class ExpectedResult:
    """The model's result for a step.

    `after` is a state number from `StateTable`, and `token` is the process's token if it then leads. `as_sent` caches
    a recorded encoding that is known to equal `sent`.
    """

    step: Step
    after: int
    sent: tuple[Packet, ...]
    token: int | None
    as_sent: tuple[Sent, ...] | None = None


@dataclass
class StateTable:
    """An interning table that numbers the states of one process type.

    After `forget`, the old numbers stay valid, but their states get new ones.
    """

    values: Log[ProcessState] = field(default_factory=list)
    by_value: dict[ProcessState, int] = field(default_factory=dict)
    by_text: dict[bytes, int] = field(default_factory=dict)

    def number(self, state: ProcessState) -> int:
        index = self.by_value.setdefault(state, len(self.values))
        if index == len(self.values):
            self.values.append(state)
        return index

    def forget(self) -> None:
        self.by_value.clear()
        self.by_text.clear()


@dataclass
class LocalSteps:
    """One process and the cache of its evaluated steps."""

    model: Model
    name: Name
    states: StateTable
    names: dict[Address, Name]
    change: str | None = None
    """The action by which the process restarts with another spec, if it can."""
    known: dict[tuple[int, Event], ExpectedResult] = field(default_factory=dict)

    def intern_recorded_state(self, text: bytes) -> int:
        """Return the number of a recorded state. Raises InvalidValueError if it is invalid."""
        index = self.states.by_text.get(text)
        if index is None:
            index = self.states.number(parse_state(self.model, self.name.kind, text))
            self.states.by_text[text] = index
        return index

    def evaluate_event(self, before: int, event: Event) -> ExpectedResult | str:
        """Return the result of an event, or why it cannot occur.

        Raises InvalidValueError if the protocol has no such event.
        """
        result = self.known.get((before, event))
        if result is None:
            evaluated = self._evaluate(self.states.values[before], event)
            if isinstance(evaluated, str):
                return evaluated
            result = self.known[before, event] = evaluated
        return result

    def _evaluate(self, state: ProcessState, event: Event) -> ExpectedResult | str:
        source, detail = event
        if isinstance(source, tuple):
            return self.convert_outcome(
                *self.receive(state, parse_packet(self.model, self.names[source], self.name, detail))
            )
        if source == "start" and not detail:
            return self.convert_outcome(*self.start(state))
        if source == "timeout" and not detail.startswith(b"["):
            timers = {timer.node_name: timer for timer in list_timers(self.model, self.name.kind)}
            if (timer := timers.get(detail.decode())) is None:
                raise InvalidValueError(f"a {self.name.kind} has no timer `{detail.decode()}`")
            step = timer.make_timeout(self.name)
            handled = on_timeout(self.model, self.name, state, step.name, step.chosen)
            return f"the timer {timer.label} is not armed" if handled is None else self.convert_outcome(step, handled)
        raw_arguments = msgspec.json.decode(detail)
        for declared in self.model.spontaneous[self.name.kind]:
            if declared.name == source:
                types = [p.type for p in declared.parameters] if isinstance(declared, OnInput) else []
                arguments = parse_arguments(self.model, raw_arguments, types)
                kind = StepKind.INPUT if isinstance(declared, OnInput) else StepKind.ACTION
                step = Step(kind, self.name, source, arguments)
                return self.convert_outcome(step, on_request(self.model, self.name, state, declared, arguments))
        raise InvalidValueError(f"a {self.name.kind} has no event `{source}`")

    def receive(self, state: ProcessState, packet: Packet) -> tuple[Step, EventEffect]:
        return Step(StepKind.DELIVER, self.name, packet=packet), on_packet(self.model, state, packet)

    def start(self, state: ProcessState) -> tuple[Step, EventEffect]:
        return Step(StepKind.ACTION, self.name, "start"), on_start(self.model, self.name, state)

    def convert_outcome(self, step: Step, handled: EventEffect) -> ExpectedResult | str:
        """Convert a handler's outcome to an `ExpectedResult`, or to an error message if it failed."""
        if handled.process is None:
            assert handled.failure is not None
            return f"runtime error: {handled.failure.reason}"
        return ExpectedResult(step, self.states.number(handled.process), handled.sent, self.token(handled.process))

    def token(self, state: ProcessState) -> int | None:
        """Return the process's token if it leads in `state`. This depends only on its own variables."""
        if self.model.protocol.leader is None or self.model.protocol.leader.kind != self.name.kind:
            return None
        processes = tuple((state,) * size for size in self.model.sizes)
        return get_leader_token(self.model, State(processes, frozenset(), frozenset(), (), (), frozenset()), self.name)

    def get_initial_state(self) -> int:
        """Return the number of the state before the process first starts."""
        return self.states.number(process_at_first(self.model, self.name))

    def keep_durable(self, state: int) -> int:
        """Return the number of the state from which a process starts if `state` is on its disk."""
        declared, before = self.model.kinds[self.name.kind], self.states.values[state]
        return self.states.number(crash_process(self.model, declared, before, disk=False, up=True))

    def parse_rejoined_state(self, line: Line) -> int:
        """Return the number of the state from which a process starts after rejoining. Raises InvalidValueError."""
        arguments = msgspec.json.decode(bytes(line.arguments) or b"[]")
        if not isinstance(arguments, list) or len(arguments) != 1:
            raise InvalidValueError("the argument of a start after rejoining must be the state that it starts from")
        return self.keep_durable(self.intern_recorded_state(msgspec.json.encode(arguments[0])))

    def list_restarts(self, state: int) -> list[tuple[StepKind, int]]:
        """Return each fault that the spec allows at a restart, with the state that it leaves behind."""
        losses = find_state_losses(self.model.faults)
        results = []
        if StateLoss.MEMORY in losses:
            results.append((StepKind.RESTART, self.keep_durable(state)))
        if StateLoss.DISK in losses:
            results.append((StepKind.DISK_LOSS, self.get_initial_state()))
        return results

    def iter_first_steps(self, state: int, has_started: bool) -> Iterator[FirstStep]:
        """Yield the ways in which a run can begin: after one that ended in `state`, or as the first run."""
        for restart, left in self.list_restarts(state) if has_started else [(None, state)]:
            yield FirstStep(restart, left, START)
        if self.change is None:
            return
        change = self.change, b"[]"
        if not has_started and isinstance(started := self.evaluate_event(state, START), ExpectedResult):
            state = started.after
        yield FirstStep(None, state, change)
        # Stored state is migrated when it is opened, so a node that dies then and switches back records no line for it.
        if has_started and isinstance(there := self.evaluate_event(state, change), ExpectedResult):
            yield FirstStep(None, there.after, change)

    def iter_local_steps(self, before: int, numbers: Sequence[int] = ()) -> Iterator[ExpectedResult]:
        """Yield the steps that are enabled in a state without receiving a message, starting with timeouts.

        A `nat` argument of an input is one of `numbers`, which by default are those near the state's own.
        """
        state = self.states.values[before]
        results = [
            self.convert_outcome(step, handled)
            for step in (timer.make_timeout(self.name) for timer in list_timers(self.model, self.name.kind))
            if (handled := on_timeout(self.model, self.name, state, step.name, step.chosen)) is not None
        ]
        yield from (result for result in results if isinstance(result, ExpectedResult))
        for event in self.model.spontaneous[self.name.kind]:
            kind = StepKind.INPUT if isinstance(event, OnInput) else StepKind.ACTION
            for arguments in combine_arguments(self.model, numbers or list_nearby_numbers(state), event):
                step = Step(kind, self.name, event.name, arguments)
                result = self.convert_outcome(step, on_request(self.model, self.name, state, event, arguments))
                if isinstance(result, ExpectedResult):
                    yield result


def parse_event(line: Line, first: bool) -> Event:
    """Extract the event from a line. `first` is true for the first line of a run. Raises InvalidValueError."""
    if line.sender is not None:
        if line.event != "receive" or line.letter is None or not line.message or line.name or line.arguments:
            raise InvalidValueError("only a `receive` event has a sender, and it needs a `letter` and a `message`")
        return line.sender, bytes(line.message)
    if line.message or (line.letter is not None) != first:
        raise InvalidValueError(
            "`letter` is only valid in a `receive` event or the first step of a run, and `message` only in a "
            "`receive` event"
        )
    if first and not (line.name or line.arguments):
        return line.event, b""
    if line.event == "timeout" and line.name and not line.arguments:
        return "timeout", line.name.encode()
    arguments = bytes(line.arguments) or b"[]"
    if line.name or not arguments.startswith(b"["):
        raise InvalidValueError(f"the fields of this line are not valid for the event `{line.event}`")
    return line.event, arguments
