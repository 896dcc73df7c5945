"""List the enabled steps of a state under stable keys, and replay a run from its keys."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.semantics.model import Model, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.describe import describe_trace_step
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.tools.explorer.frames import message_id
from oneleader.tools.explorer.schema import EnabledStep, Note

OF_MESSAGES = (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE)
OF_ALL = (StepKind.PARTITION, StepKind.HEAL, StepKind.TICK)


def assign_step_keys(model: Model, found: Sequence[Successor]) -> Iterator[tuple[str, Successor]]:
    """Yield each step with its description as the key. Duplicate descriptions get a number."""
    seen: Counter[str] = Counter()
    for successor in found:
        words = describe_step(model, successor.step)
        seen[words] += 1
        yield words if seen[words] == 1 else f"{words} ({seen[words]})", successor


@immutable
class ReplayedRun:
    """A replayed run. If it stopped early, `stuck` holds the key of the failing step and the reason."""

    trace: Trace
    keys: tuple[str, ...]
    stuck: tuple[str, str] | None = None


@dataclass
class Replayer:
    """Replays runs of one model from step keys. Prefixes are cached, as most requests differ only in the last step."""

    model: Model
    _known: dict[tuple[str, ...], Successor] = field(default_factory=dict)

    def replay(self, keys: Sequence[str]) -> ReplayedRun:
        """Replay the steps as far as possible. Raise `ValueError` if there is no initial state."""
        start = take_initial_step(self.model)
        if start.state is None:
            raise ValueError(f"there is no initial state: {start.failure.reason if start.failure else start.beyond}")
        state: State = start.state
        successors: list[Successor] = []
        for number, key in enumerate(keys):
            prefix = tuple(keys[: number + 1])
            successor = self._known.get(prefix) or dict(
                assign_step_keys(self.model, list_successors(self.model, state))
            ).get(key)
            if successor is None or successor.beyond is not None:
                reason = "it is not enabled" if successor is None else f"it exceeds the bound {successor.beyond}"
                return ReplayedRun(Trace(self.model, start.state, tuple(successors)), prefix[:-1], (key, reason))
            self._known[prefix] = successor
            successors.append(successor)
            if successor.state is None:
                rest = keys[number + 1 :]
                stuck = (rest[0], "the previous step causes a runtime error") if rest else None
                return ReplayedRun(Trace(self.model, start.state, tuple(successors)), prefix, stuck)
            state = successor.state
        return ReplayedRun(Trace(self.model, start.state, tuple(successors)), tuple(keys))


def keys_of(trace: Trace) -> tuple[str, ...]:
    """Return the step keys that replay a trace."""
    state, keys = trace.start, []
    for wanted in trace.steps:
        enabled = assign_step_keys(trace.model, list_successors(trace.model, state))
        keys.append(
            next(key for key, candidate in enabled if candidate.step == wanted.step and candidate.state == wanted.state)
        )
        state = wanted.state or state
    return tuple(keys)


def conclude_run(trace: Trace) -> Trace:
    """Return the trace with the violation that its last step or state shows, if there is one."""
    model, states = trace.model, trace.states
    for item in list_checked_properties(model):
        if trace.steps and trace.steps[-1].state is None:
            is_hit = trace.steps[-1].failure is not None
        elif not item.is_violation or item.name == FAILURE or not is_said_here(model, item):
            continue
        elif item.in_step:
            is_hit = bool(trace.steps) and is_hit_in_step(model, item, states[-2], states[-1])
        else:
            is_hit = is_hit_in_state(model, item, states[-1])
        if is_hit:
            return replace(trace, violation=explain_violation(trace, item))
    return trace


def list_next_steps(trace: Trace) -> tuple[EnabledStep, ...]:
    """Return the steps that are enabled at the end of a trace. There are none after a failed step."""
    if trace.steps and trace.steps[-1].state is None:
        return ()
    model, state = trace.model, trace.states[-1]
    here = Trace(model, state, (), begins="here")
    return tuple(
        _describe_step(here, key, successor)
        for key, successor in assign_step_keys(model, list_successors(model, state))
    )


def _describe_step(here: Trace, key: str, successor: Successor) -> EnabledStep:
    model, state = here.model, here.start
    seen = describe_trace_step(here, 1, state, successor)
    return EnabledStep(
        key=key,
        title=seen.title,
        group=_classify_step(successor.step),
        about=_find_target(model, successor.step),
        changes=seen.changes,
        sends=seen.sends,
        notes=tuple(Note(text=note.text, tone=note.tone.value) for note in seen.notes),
        violates=tuple(_list_violations(model, state, successor)),
        blocked="" if successor.beyond is None else f"it exceeds the bound {successor.beyond}",
    )


def _classify_step(step: Step) -> str:
    if step.kind in OF_MESSAGES:
        return "messages"
    if step.kind in (StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT):
        return "processes"
    return "time" if step.kind is StepKind.TICK else "faults"


def _find_target(model: Model, step: Step) -> str:
    """Return the element of the diagram that the user selects to take a step."""
    if step.packet is not None:
        return message_id(model, step.packet)
    if step.kind in OF_ALL or step.process is None:
        return "network" if step.kind is not StepKind.TICK else "time"
    return str(step.process)


def is_said_here(model: Model, item: CheckedProperty) -> bool:
    """Return whether a property applies to all runs of a model, which it does not if it excludes one of its faults."""
    without = frozenset() if item.declared is None else item.declared.without
    return not any(fault.kind in without and fault.up_to != 0 for fault in model.faults)


def _list_violations(model: Model, before: State, successor: Successor) -> Iterator[str]:
    """Yield the properties that the step newly violates, or a single name if the step fails."""
    after = successor.state
    for item in list_checked_properties(model):
        if after is None:
            if successor.failure is not None:
                yield item.name
            return
        if not item.is_violation or not is_said_here(model, item):
            continue
        if item.in_step:
            if is_hit_in_step(model, item, before, after):
                yield item.name
        elif is_hit_in_state(model, item, after) and not is_hit_in_state(model, item, before):
            yield item.name
