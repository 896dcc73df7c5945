"""Summarize a long counterexample: list the steps of its backward slice, without the periodic traffic."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.semantics.evaluate import make_reader
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.describe import StepDescription, Tone, TraceDescription
from oneleader.modelcheck.traces.slicing import Slice, SlicedStep, count_ticks, find_senders, slice_trace
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_effects import Location, match_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show_duration, show_value
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import walk_with_callees

MIN_SCENES = 15
"""The length from which a chart no longer fits on a screen or two."""
ENOUGH_STEPS = 12
"""A longer list leaves out the intermediate steps of its earliest exchanges of messages."""
MAX_REPEATS_NAMED = 3
TRAFFIC = (StepKind.DELIVER, StepKind.TIMEOUT)


@immutable
class KeyStep:
    """The summary of one step. `time` is empty unless time passes in the trace."""

    number: int
    time: str
    text: str


def list_key_steps(trace: Trace, description: TraceDescription, min_scenes: int = MIN_SCENES) -> tuple[KeyStep, ...]:
    """Return the steps on which the violation depends, or none for a short run or one that violates nothing.

    A delivery or a timeout that only passes a message on is left out, and repetitions are folded.
    """
    if trace.violation is None or len(description.scenes) < min_scenes:
        return ()
    scenes = {scene.number: scene for scene in description.scenes}
    senders = find_senders(trace, {number: scene.sent_in for number, scene in scenes.items()})
    steps = _fold_repetitions(_summarize_slice(trace, scenes, senders))
    # A step is implied by a later one that its message has led to. Those that lead to the last step show a race.
    implied = {cause for step in steps for cause in _iter_causes(step.number, senders)}
    implied -= set(_iter_causes(len(trace), senders))
    optional = [step for step in steps if step.number in implied and _is_routine(scenes[step.number])]
    # Where time passes, a timeout says what a process has waited for.
    optional = [step for step in optional if not step.time or scenes[step.number].kind is not StepKind.TIMEOUT]
    omitted = optional[: max(len(steps) - ENOUGH_STEPS, 0)]
    return tuple(step for step in steps if step not in omitted)


def _iter_causes(number: int, senders: Mapping[int, int]) -> Iterator[int]:
    """Yield the step that sent a step's message, then the one that sent that step's message, and so on."""
    while number := senders.get(number, 0):
        yield number


def _is_routine(scene: StepDescription) -> bool:
    return scene.kind in TRAFFIC and not _list_notes(scene)


def _list_notes(scene: StepDescription) -> list[str]:
    return [note.text.removeprefix(f"{scene.actor} ") for note in scene.notes if note.tone is not Tone.PLAIN]


def _summarize_slice(
    trace: Trace, scenes: Mapping[int, StepDescription], senders: Mapping[int, int]
) -> Iterator[KeyStep]:
    model, states, ticks = trace.model, trace.states, count_ticks(trace)
    sliced = slice_trace(trace, senders)
    transient = _find_transient_writes(trace, sliced, senders)
    tick = model.protocol.clocks.timing.tick if model.protocol.clocks is not None and ticks[-1] else 0
    for number, step in sliced.steps.items():
        if (scene := scenes.get(number)) is None:
            continue
        successor, before = trace.steps[number - 1], states[number - 1]
        effects = _list_effects(model, before, successor, step, sliced.reads, transient[number])
        if scene.kind is StepKind.DELIVER and not step.writes:
            effects += _describe_kept_values(model, trace.start, before, successor, sliced.reads)
        if effects or not _is_routine(scene) or number == len(trace):
            age = ticks[number] - ticks[senders[number]] if number in senders and scene.actor is not None else 0
            title = scene.title + (f" (sent {show_duration(age * tick)} earlier)" if age > 1 else "")
            text = "; ".join(filter(None, (title, ", ".join((*effects, *_list_notes(scene))))))
            time = show_duration(ticks[number] * tick) if ticks[number] else "0 s"
            yield KeyStep(number, time if tick else "", text)


def _find_transient_writes(trace: Trace, sliced: Slice, senders: Mapping[int, int]) -> dict[int, set[Location]]:
    """Return the writes of each step that a reply to it undoes, such as a flag that is set while a request is open."""
    model, states = trace.model, trace.states
    origins: dict[int, int] = {}  # The step that has begun each step's exchange of messages.
    writers: dict[tuple[int, Location], list[int]] = defaultdict(list)
    transient: dict[int, set[Location]] = defaultdict(set)
    for number, step in sliced.steps.items():
        origins[number] = origins.get(senders.get(number, 0), number)
        if number < len(states):
            for location in step.writes - sliced.criterion:
                earlier = writers[origins[number], location]
                earlier.append(number)
                was, now = (_get_value(model, states[at], location) for at in (earlier[0] - 1, number))
                if len(earlier) > 1 and was == now:
                    for writer in writers.pop((origins[number], location)):
                        transient[writer].add(location)
    return transient


def _get_value(model: Model, state: State, location: Location) -> object:
    """Return the value of a variable, or whether a timer is armed."""
    process, place = process_state(model, state, location.process), (location.process.kind, location.name)
    if place in model.timer_index:
        return [timer.is_armed(process) for timer in list_timers(model, place[0]) if timer.declared.name == place[1]]
    return process.values[model.variable_index[place]]


def _list_effects(
    model: Model,
    before: State,
    successor: Successor,
    step: SlicedStep,
    reads: Collection[Location],
    transient: Collection[Location],
) -> list[str]:
    """Describe the lasting changes that a step makes to the variables and timers that matter."""
    actor, after = successor.step.process, successor.state or before
    if actor is None:
        return []
    # A record or a list is shown as a whole, and a variable matters if any process reads its own.
    kind = model.kinds[actor.kind]
    wholes = {item.name: item.whole or item.name for item in kind.variables}
    read = {wholes.get(item.name) for item in reads if item.process.kind == actor.kind}
    changed = {wholes[item.name] for item in step.writes if item not in transient and item.name in wholes}
    shown = {name for name, whole in wholes.items() if whole in changed & read}
    effects = list(describe_changes(model, before, _restrict_changes(model, before, after, actor, shown)))
    old, new = process_state(model, before, actor), process_state(model, after, actor)
    for timer in list_timers(model, kind.name):
        was_armed, is_armed, location = timer.is_armed(old), timer.is_armed(new), Location(actor, timer.declared.name)
        is_changed = timer.key is None or was_armed != is_armed or timer.count_ticks(old) != timer.count_ticks(new)
        if location in step.used and location not in transient and is_changed and not timer.fires_in(successor.step):
            effects.append(f"{timer.label} {'disarmed' if not is_armed else 'restarted' if was_armed else 'armed'}")
    return effects


def _describe_kept_values(
    model: Model, start: State, state: State, successor: Successor, reads: Collection[Location]
) -> Iterator[str]:
    """Name the values that matter and that an earlier step has set, if this delivery could have changed them."""
    actor = successor.step.process
    assert actor is not None
    bodies = tuple(handler.body for handler, _ in match_step(model, successor.step))
    assigned = {node.variable for node in walk_with_callees(model.protocol, bodies) if isinstance(node, ir.Assign)}
    for variable in model.kinds[actor.kind].variables:
        if variable.name in assigned and variable.whole is None and Location(actor, variable.name) in reads:
            initial, value = (make_reader(model, at)(actor, variable.name) for at in (start, state))
            if value != initial:
                yield f"{variable.name} stays {show_value(value, variable.type)}"


def _restrict_changes(model: Model, before: State, after: State, actor: Name, names: Collection[str]) -> State:
    """Return `before` with the new values of some variables of one process."""
    old, new = process_state(model, before, actor), process_state(model, after, actor)
    variables = zip(model.kinds[actor.kind].variables, old.values, new.values, strict=True)
    changed = old._replace(values=tuple(now if item.name in names else was for item, was, now in variables))
    groups = zip(model.names, before.processes, strict=True)
    processes = (tuple(changed if n == actor else p for n, p in zip(*group, strict=True)) for group in groups)
    return before._replace(processes=tuple(processes))


def _fold_repetitions(steps: Iterable[KeyStep]) -> list[KeyStep]:
    """Keep the first and the last of the steps that differ only in their numbers. The last names those in between."""
    groups: dict[str, list[KeyStep]] = defaultdict(list)
    for step in steps:
        groups[re.sub(r"\b\d+", "", step.text)].append(step)
    kept = []
    for first, *later in groups.values():
        kept.append(first)
        if later:
            *between, last = later
            kept.append(replace(last, text=last.text + _describe_repetitions([step.number for step in between])))
    return sorted(kept, key=lambda step: step.number)


def _describe_repetitions(numbers: Sequence[int]) -> str:
    if len(numbers) > MAX_REPEATS_NAMED:
        return f" (likewise {len(numbers)} times from step {numbers[0]} on)"
    return f" (likewise in step{'s' if len(numbers) > 1 else ''} {', '.join(map(str, numbers))})" if numbers else ""
