"""Select the steps that tell the story of a long counterexample."""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Model, ProcessState, State, StepKind
from oneleader.modelcheck.semantics.properties import LEADER_HOLDS_QUORUM
from oneleader.modelcheck.traces.describe import Tone, TraceDescription
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.step_properties import add_sibling_parts
from oneleader.spec.protocol import ProcessKind
from oneleader.spec.traversal import find_reads

MIN_SCENES = 15
"""The length from which a chart no longer fits on a screen or two."""
ALWAYS_LISTED = (StepKind.INPUT, StepKind.RECOVER, StepKind.RESUME, StepKind.HEAL)


def list_key_steps(trace: Trace, description: TraceDescription) -> Iterator[tuple[int, str]]:
    """Yield the number and a summary of each new leader, input, fault, and change to what the violated property reads.

    If that leaves room, add the messages that have caused the last two of those changes, which show a race. Nothing is
    yielded for a short run, or for one that violates nothing.
    """
    if trace.violation is None or len(description.scenes) < MIN_SCENES:
        return
    steps = dict(_iter_effects(trace, description, trace.violation.property))
    scenes = {scene.number: scene for scene in description.scenes}
    causes = {}
    for scene in [scenes[number] for number in steps if not scenes[number].is_fault][-2:]:
        cause = scene
        while (sender := scenes.get(cause.sent_in or 0)) is not None and sender.arrow is not None:
            cause, causes[sender.number] = sender, sender.title
    has_room = 2 * len(causes | steps) <= len(scenes)
    yield from sorted((causes | steps if has_room else steps).items())


def _iter_effects(trace: Trace, description: TraceDescription, name: str) -> Iterator[tuple[int, str]]:
    model, states = trace.model, trace.states
    reads = _find_property_reads(model, name)
    for scene in description.scenes:
        before = states[scene.number - 1]
        after = _restrict_changes(model, before, trace.steps[scene.number - 1].state or before, reads)
        notes = (note.text for note in scene.notes if note.tone is not Tone.PLAIN)
        effects = ", ".join((*describe_changes(model, before, after), *notes))
        if scene.is_fault or scene.kind in ALWAYS_LISTED or scene.number == len(trace):
            yield scene.number, f"{scene.title}; {effects}" if effects else scene.title
        elif effects:
            yield scene.number, effects if effects.startswith(f"{scene.actor} ") else f"{scene.actor}: {effects}"


def _find_property_reads(model: Model, name: str) -> set[tuple[str, str]]:
    """Return the variables and timers that a property reads. A record or a list counts as one variable."""
    protocol = model.protocol
    roots = [part for claim in protocol.properties if claim.name == name for part in (claim.expression, claim.then)]
    if name == LEADER_HOLDS_QUORUM and protocol.leader is not None:
        roots.append(protocol.leader.elected_by)
    return set(add_sibling_parts(protocol, find_reads(protocol, tuple(filter(None, roots)))))


def _restrict_changes(model: Model, before: State, after: State, reads: set[tuple[str, str]]) -> State:
    """Return `after` with the old values of all variables and timers that are not in `reads`."""

    def restrict(kind: ProcessKind, old: ProcessState, new: ProcessState) -> ProcessState:
        values = ((new if (kind.name, item.name) in reads else old).values[i] for i, item in enumerate(kind.variables))
        armed = ((new if (kind.name, item.name) in reads else old).armed[i] for i, item in enumerate(kind.timers))
        return ProcessState(tuple(values), tuple(armed), new.up)

    groups = zip(model.protocol.kinds, before.processes, after.processes, strict=True)
    processes = (tuple(restrict(kind, *pair) for pair in zip(old, new, strict=True)) for kind, old, new in groups)
    return after._replace(processes=tuple(processes))
