"""Shrink a monitored run that violates a property to a short counterexample, by delta debugging."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.replay.run import ReplayError, explain_violation
from oneleader.modelcheck.semantics.handlers import on_packet, on_request, on_timeout
from oneleader.modelcheck.semantics.model import Model, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import FAILURE, CheckedProperty, is_hit_in_state, is_hit_in_step
from oneleader.modelcheck.semantics.reference import attempt_step, take_initial_step
from oneleader.modelcheck.trace_validation.causal_order import ClusterReplay
from oneleader.modelcheck.trace_validation.local_steps import ExpectedResult, LocalSteps
from oneleader.modelcheck.trace_validation.monitor import (
    ProcessStep,
    PropertyViolatedError,
    build_global_state,
    split_step,
)
from oneleader.modelcheck.traces.trace import Trace, fit_input_bounds
from oneleader.spec.protocol import Bound, FaultKind
from oneleader.spec.types import Value, is_nat

DELIVERIES = (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP)


def build_violation_trace(replay: ClusterReplay, problem: PropertyViolatedError) -> Trace | None:
    """Return a behaviour of the model that violates the same property, replayed on the reference semantics.

    The shrunk steps are tried first. If the network's ordering makes them invalid, all steps are used. Return None
    if those are not a behaviour either.
    """
    model = replace(replay.model, faults=tuple(replace(fault, up_to=None) for fault in replay.model.faults))
    violation_test = _ViolationTest(replay, problem.item)
    acts = list(_skip_first_starts(problem.steps))
    for candidate in (_minimize(acts, violation_test.is_false_after), acts):
        trace = _replay(model, replay, candidate, problem.item)
        if trace is not None:
            return trace
    return None


def _skip_first_starts(acts: Sequence[ProcessStep]) -> Iterator[ProcessStep]:
    """Drop the first step of each process, because in the model's initial state all processes have started."""
    started_processes: set[int] = set()
    for act in acts:
        if act.process in started_processes:
            yield act
        started_processes.add(act.process)


def _minimize(acts: list[ProcessStep], fails: Callable[[Sequence[ProcessStep]], bool]) -> list[ProcessStep]:
    """Remove steps while `fails` remains true, in chunks of decreasing size and from the end."""
    size = len(acts) // 2
    while size:
        before = len(acts)
        end = len(acts)
        while end > 0:
            rest = acts[: max(end - size, 0)] + acts[end:]
            if fails(rest):
                acts = rest
            end -= size
        if size > 1 or len(acts) == before:
            size //= 2
    return acts


# Fast replay with per-process semantics


@dataclass
class _ViolationTest:
    """Tests whether a sequence of steps is executable and ends in a violation, ignoring the order of messages."""

    whole: ClusterReplay
    item: CheckedProperty
    known: dict[tuple[int, int, Step, StepKind | None], ExpectedResult | str | None] = field(default_factory=dict)

    def is_false_after(self, acts: Sequence[ProcessStep]) -> bool:
        whole = self.whole
        states, sent = self._start_processes()
        before = list(states)
        led: set[tuple[int, int]] = set()
        for position, act in enumerate(acts):
            before = list(states)
            packet = act.step.packet
            if packet is not None:
                if not sent[packet]:
                    return False
                if not whole.model.network.duplication:
                    sent[packet] -= 1
            key = act.process, states[act.process], act.step, act.restart
            if key not in self.known:
                self.known[key] = _replay_step(whole.processes[act.process].local, states[act.process], act)
            expected = self.known[key]
            if isinstance(expected, str):
                return self.item.name == FAILURE and position == len(acts) - 1
            if expected is None:
                return False
            states[act.process] = expected.after
            sent.update(expected.sent)
            if expected.token is not None:
                led.add((whole.processes[act.process].history.process.number, expected.token))
        last = acts[-1] if acts else ProcessStep(0, Step(StepKind.ACTION))
        for each in split_step(whole, last.process, last.restart, tuple(before), tuple(states)):
            first, then = (build_global_state(whole, numbers, frozenset(led)) for numbers in each)
            if self.item.in_step and is_hit_in_step(whole.model, self.item, first, then):
                return True
            if not self.item.in_step and is_hit_in_state(whole.model, self.item, then):
                return True
        return False

    def _start_processes(self) -> tuple[list[int], Counter[Packet]]:
        states: list[int] = []
        sent: Counter[Packet] = Counter()
        for entry in self.whole.processes:
            started = entry.local.evaluate_event(entry.local.get_initial_state(), ("start", b""))
            assert isinstance(started, ExpectedResult)
            states.append(started.after)
            sent.update(started.sent)
        return states, sent


def _replay_step(local: LocalSteps, state: int, act: ProcessStep) -> ExpectedResult | str | None:
    """Replay a step in another state. Return its result, an error message if it fails, or None if it is disabled."""
    model, step = local.model, act.step
    process = local.states.values[state]
    if act.restart is not None:
        for kind, from_state in local.list_restarts(state):
            if kind is act.restart:
                return local.evaluate_event(from_state, ("start", b""))
        return None
    if step.packet is not None:
        return local.convert_outcome(step, on_packet(model, process, step.packet))
    if step.kind is StepKind.TIMEOUT:
        handled = on_timeout(model, local.name, process, step.name, step.chosen)
        return None if handled is None else local.convert_outcome(step, handled)
    event = next(event for event in model.spontaneous[local.name.kind] if event.name == step.name)
    return local.convert_outcome(step, on_request(model, local.name, process, event, step.arguments))


# Authoritative replay with the full semantics


def _replay(model: Model, replay: ClusterReplay, acts: Sequence[ProcessStep], item: CheckedProperty) -> Trace | None:
    """Replay steps on the reference semantics, or return None if they are not a counterexample."""
    start = take_initial_step(model).state
    if start is None:
        return None
    state: State = start
    taken: list[Successor] = []
    for position, act in enumerate(acts):
        for step in _to_model_steps(model, replay, act):
            again = any(later.step.packet == step.packet for later in acts[position + 1 :])
            while (found := _take_step(model, state, step, again=again)) is None:
                lost = _drop_head(model, state, step.packet)
                if lost is None or lost.state is None:
                    return None
                taken.append(lost)
                state = lost.state
            if found.state == state:
                continue
            taken.append(found)
            if found.state is None:
                break
            state = found.state
            if position == len(acts) - 1 and (trace := _to_counterexample(model, start, taken, item)) is not None:
                return trace
    return _to_counterexample(model, start, taken, item)


def _to_counterexample(model: Model, start: State, taken: Sequence[Successor], item: CheckedProperty) -> Trace | None:
    """Return the steps as a counterexample to `item`, or None if they do not violate it."""
    try:
        trace = _fit_bounds(Trace(model, start, tuple(taken)))
        return replace(trace, violation=explain_violation(trace, item.name))
    except ReplayError:
        return None


def _fit_bounds(trace: Trace) -> Trace:
    """Set the model's bounds to the largest values in the trace, because a saved trace must state its bounds."""
    model = trace.model
    bounds = list(fit_input_bounds(trace))
    for kind in model.protocol.kinds:
        processes = [entry for state in trace.states for entry in state.processes[model.kind_index[kind.name]]]
        for position, variable in enumerate(kind.variables):
            if is_nat(variable.type):
                most = max((_largest(process.values[position]) for process in processes), default=0)
                bounds.append(Bound(kind.name, variable.name, most))
    return replace(trace, model=replace(model, caps=compute_caps(model.protocol, model.sizes, tuple(bounds))))


def _largest(value: Value) -> int:
    """Return the largest number in the value of a `nat` variable."""
    if isinstance(value, tuple):
        return max(map(_largest, value), default=0)
    return value if isinstance(value, int) else 0


def _to_model_steps(model: Model, replay: ClusterReplay, act: ProcessStep) -> tuple[Step, ...]:
    """Convert a recorded step to model steps. Without atomic restarts, a restart is a crash and a recovery."""
    if act.restart is None:
        return (act.step,)
    name = replay.processes[act.process].history.process
    if act.restart is StepKind.RESTART and model.fault(FaultKind.RESTART) is None:
        return Step(StepKind.CRASH, name), Step(StepKind.RECOVER, name)
    return (Step(act.restart, name),)


def _take_step(model: Model, state: State, step: Step, *, again: bool) -> Successor | None:
    """Take a step if it is enabled. If its message is needed `again`, prefer a delivery that keeps a duplicate."""
    violation_test = [step]
    if step.packet is not None:
        violation_test = [step._replace(kind=kind) for kind in (reversed(DELIVERIES) if again else DELIVERIES)]
    return next((results[-1] for entry in violation_test if (results := attempt_step(model, state, entry))), None)


def _drop_head(model: Model, state: State, packet: Packet | None) -> Successor | None:
    """Return the step that drops the head of the link on which `packet` is waiting, or None if there is none."""
    for link in state.links:
        if packet is not None and (link.sender, link.receiver) == (packet.sender, packet.receiver):
            step = Step(StepKind.LOSE, packet=link.queue[0])
            lost = iter(attempt_step(model, state, step))
            return next(lost, None) if packet in link.queue[1:] else None
    return None
