"""A runtime monitor that validates the steps of a whole cluster one at a time, in the order in which they occur."""

from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from itertools import islice
from typing import NamedTuple

from oneleader.modelcheck.semantics.handlers import EventEffect, on_packet, on_request, on_start, on_timeout
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments, list_literals, list_nearby_numbers
from oneleader.modelcheck.semantics.model import Name, State, Step, StepKind
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import crash_process
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.trace_validation.causal_order import (
    ClusterReplay,
    Progress,
    ReplayedStep,
    StepNotAllowedError,
    TokenConflictError,
    advance,
    start_replay,
)
from oneleader.modelcheck.trace_validation.missing_steps import infer_missing_step, needs_unrecorded_step
from oneleader.modelcheck.trace_validation.mixed_versions import Side
from oneleader.modelcheck.trace_validation.trace_file import Address, History, Run, Traces, line_from, parse_packet
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import walk_nodes

MAX_CACHED_STEPS = 1_000_000
"""The caches are reused for the next run only while they hold fewer steps than this."""


class ProcessStep(NamedTuple):
    """A step of one process. For a start step, `restart` is the fault that precedes it."""

    process: int
    step: Step
    restart: StepKind | None = None


class PropertyViolatedError(Exception):
    """The model allows all steps, but the last one violates a property."""

    def __init__(self, item: CheckedProperty, steps: tuple[ProcessStep, ...], reason: str) -> None:
        super().__init__(reason)
        self.item = item
        self.steps = steps


@dataclass
class Monitor:
    """The monitor's state.

    Properties are checked after each step, except those about in-flight messages, because message loss is not
    recorded. Once a node has rejoined, only the properties of tokens are checked, because the spec's own properties
    need not survive that.
    """

    replay: ClusterReplay
    properties: tuple[CheckedProperty, ...]
    passed: set[object] = field(default_factory=set)
    """The transitions that have already passed the property checks."""
    led: frozenset[tuple[int, int]] = frozenset()
    """The leadership history, as (process number, token) pairs."""
    started: set[int] = field(default_factory=set)

    def validate_step(self, process: Address, text: bytes, side: Side | None = None) -> None:
        """Validate the next step, given as the line that its node recorded. `side` is its version during an upgrade.

        Raises:
            StepNotAllowedError: The model does not allow the step.
            PropertyViolatedError: The step violates a property.
        """
        replay = self.replay
        progress = replay.processes[replay.by_address[process]]
        line = line_from(text) if side is None else side.translate_line(progress.history.process, line_from(text))
        before = self._get_state_numbers()
        taken = len(replay.taken)
        runs = progress.history.runs
        assert isinstance(runs, list)
        try:
            if line.step == 1:
                last = runs[-1] if runs else None
                runs.append(Run(last.header + last.length + 1 if last is not None else 1))
            runs[-1].append(line)
            if line.step == 1 and len(runs) > 1:
                self._start_next_run(progress)
            advance(replay, progress, deque())
        except TokenConflictError as error:
            item = next(item for item in list_checked_properties(replay.model) if item.name == error.property)
            raise PropertyViolatedError(item, (*self.list_steps(), _to_process_step(error.taken)), str(error)) from None
        for number in range(taken, len(replay.taken)):
            before = self._check_properties(before, number)

    def report_failure(self, process: Address, reason: str) -> None:
        """Report a runtime error in a process.

        Raises PropertyViolatedError if some enabled step of the model fails too, and StepNotAllowedError otherwise.
        """
        replay = self.replay
        progress = replay.processes[replay.by_address[process]]
        for step, handled in _iter_possible_steps(replay, progress):
            if handled is not None and handled.process is None:
                item = next(item for item in list_checked_properties(replay.model) if item.name == FAILURE)
                raise PropertyViolatedError(item, (*self.list_steps(), ProcessStep(progress.index, step)), reason)
        raise StepNotAllowedError(progress.index, f"the process failed: {reason}")

    def list_steps(self, count: int | None = None) -> tuple[ProcessStep, ...]:
        """Return all steps so far, or the first `count`."""
        return tuple(_to_process_step(taken) for taken in islice(self.replay.taken, count))

    @cached_property
    def _reads_history(self) -> bool:
        """Whether any checked property reads the leadership history."""
        return any(
            isinstance(part, ir.LeaderQuantification) for item in self.properties for part in walk_nodes(item.declared)
        )

    @property
    def steps(self) -> int:
        """The number of steps replayed so far."""
        return len(self.replay.taken)

    def _start_next_run(self, progress: Progress) -> None:
        """Move to a restarted process's next run, inferring its last step if that was stored but not recorded."""
        if needs_unrecorded_step(self.replay, progress):
            infer_missing_step(self.replay, progress, deque())
        progress.start_next_run()

    def _get_state_numbers(self) -> tuple[int, ...]:
        return tuple(progress.state for progress in self.replay.processes)

    def _check_properties(self, before: tuple[int, ...], number: int) -> tuple[int, ...]:
        """Check the properties for one step, and return the states after it. Raises PropertyViolatedError."""
        taken = self.replay.taken[number]
        after = (*before[: taken.process], taken.after, *before[taken.process + 1 :])
        if taken.expected.token is not None:
            self.led |= {(self.replay.processes[taken.process].history.process.number, taken.expected.token)}
        has_started = taken.process in self.started
        self.started.add(taken.process)
        key = before, after, taken.restart, has_started, self.led if self._reads_history else None
        if (
            key in self.passed
            or not self.properties
            or self.replay.assumed
            or not all(progress.has_started for progress in self.replay.processes)
        ):
            return after
        for first, then in split_step(self.replay, taken.process, taken.restart, before, after):
            earlier, later = (build_global_state(self.replay, states, self.led) for states in (first, then))
            for item in self.properties:
                if item.in_step:
                    is_false = has_started and is_hit_in_step(self.replay.model, item, earlier, later)
                else:
                    is_false = is_hit_in_state(self.replay.model, item, later)
                if is_false:
                    raise PropertyViolatedError(item, self.list_steps(number + 1), f"{item.name} is false")
        self.passed.add(key)
        return after


def create_monitor(
    protocol: Protocol,
    sizes: tuple[int, ...],
    earlier: Monitor | None = None,
    founders: frozenset[int] | None = None,
    changes: Mapping[str, str] | None = None,
    given: Beginning = (),
) -> Monitor:
    """Create a monitor that must be given every step of a cluster, from the first start.

    The caches of an `earlier` monitor of the same cluster are reused. See `Traces` for `changes`.
    """
    names = [
        Name(kind.name, number) for kind, size in zip(protocol.kinds, sizes, strict=True) for number in range(size)
    ]
    histories = tuple(History(name, str(name), []) for name in names)
    traces = Traces("simulated", sizes, histories, founders, changes or {}, given)
    if earlier is not None and len(earlier.passed) + _count_cached_steps(earlier) < MAX_CACHED_STEPS:
        return Monitor(start_replay(protocol, traces, earlier.replay), earlier.properties, earlier.passed)
    replay = start_replay(protocol, traces)
    checked_elsewhere = {FAILURE, ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS}
    properties = tuple(
        item
        for item in list_checked_properties(replay.model)
        if item.is_violation and item.name not in checked_elsewhere and not _is_uncheckable(protocol, item.declared)
    )
    return Monitor(replay, properties)


def _count_cached_steps(monitor: Monitor) -> int:
    return sum(len(progress.local.known) for progress in monitor.replay.processes)


def list_unchecked_properties(protocol: Protocol) -> tuple[str, ...]:
    """Return the names of the state and step properties that a monitor cannot check."""
    kinds = (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP)
    return tuple(
        claim.name for claim in protocol.properties if claim.kind in kinds and _is_uncheckable(protocol, claim)
    )


def _is_uncheckable(protocol: Protocol, declared: ir.Property | None) -> bool:
    """Return whether a property reads messages or time, which a monitor does not track, or excludes some faults."""
    pending: list[object] = [declared]
    while pending:
        for part in walk_nodes(pending.pop()):
            if isinstance(part, ir.MessageQuantification | ir.ElapsedTicks | ir.IsPaused):
                return True
            if isinstance(part, ir.Apply):
                pending.append(protocol.definition(part.definition).body)
    return declared is not None and bool(declared.without)


def split_step(
    replay: ClusterReplay, process: int, restart: StepKind | None, before: tuple[int, ...], after: tuple[int, ...]
) -> tuple[tuple[tuple[int, ...], tuple[int, ...]], ...]:
    """Split a recorded step into model steps, and return the states before and after each.

    If the model has no atomic restart, a restart becomes a crash followed by a recovery.
    """
    if restart is not StepKind.RESTART or replay.model.fault(ir.FaultKind.RESTART) is not None:
        return ((before, after),)
    local = replay.processes[process].local
    declared, held = replay.model.kinds[local.name.kind], local.states.values[before[process]]
    down = local.states.number(crash_process(replay.model, declared, held, disk=False, up=False))
    between = (*before[:process], down, *before[process + 1 :])
    return (before, between), (between, after)


def build_global_state(replay: ClusterReplay, numbers: tuple[int, ...], led: frozenset[tuple[int, int]]) -> State:
    """Build a global state from state numbers and the leadership history, with no messages in flight."""
    at = iter(zip(replay.processes, numbers, strict=True))
    processes = []
    for names in replay.model.names:
        pairs = [next(at) for _ in names]
        processes.append(tuple(progress.local.states.values[number] for progress, number in pairs))
    return State(tuple(processes), frozenset(), frozenset(), (), (), led)


def _to_process_step(taken: ReplayedStep) -> ProcessStep:
    return ProcessStep(taken.process, taken.expected.step, taken.restart)


def _iter_possible_steps(replay: ClusterReplay, progress: Progress) -> Iterator[tuple[Step, EventEffect | None]]:
    """Yield every step that a process could take next, with its outcome."""
    model, name = replay.model, progress.history.process
    state = progress.local.states.values[progress.state]
    if not progress.has_started:
        yield Step(StepKind.ACTION, name, "start"), on_start(model, name, state)
    for letter in replay.iter_letters_to(progress, newest_first=True):
        packet = parse_packet(model, replay.names[letter.sender], name, letter.message)
        yield Step(StepKind.DELIVER, name, packet=packet), on_packet(model, state, packet)
    for step in (timer.make_timeout(name) for timer in list_timers(model, name.kind)):
        yield step, on_timeout(model, name, state, step.name, step.chosen)
    numbers = list_nearby_numbers(state, (*list_literals(model.protocol), 2**62))  # The last exceeds every range.
    for event in model.spontaneous[name.kind]:
        kind = StepKind.INPUT if isinstance(event, ir.OnInput) else StepKind.ACTION
        for arguments in combine_arguments(model, numbers, event):
            yield Step(kind, name, event.name, arguments), on_request(model, name, state, event, arguments)
    for kind, number in progress.local.list_restarts(progress.state):
        yield Step(kind, name), on_start(model, name, progress.local.states.values[number])
