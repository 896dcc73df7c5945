"""Say why a cluster is stuck: who survives, what keeps happening, and which guards reject it.

The explanation comes from one timely run. It never decides a verdict.
"""

import math
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, UNTIMELY_TIMEOUTS
from oneleader.modelcheck.liveness.timely.cluster import Cluster, Effect, UndecidedRunError
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.outages import Outage
from oneleader.modelcheck.liveness.timely.runs import Run, Start
from oneleader.modelcheck.liveness.timely.trials import BRIEF, THOROUGH, Trials
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.semantics import handlers, reference
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.timers import find_fired_timer
from oneleader.modelcheck.traces.explain import explain_guard
from oneleader.modelcheck.traces.step_text import describe_broken_links, describe_call, describe_packet, describe_step
from oneleader.modelcheck.traces.trace import LastingFaults, Trace
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show_duration

QUOTED_SOURCE = re.compile(r"`[^`]*`|line \d+")
"""The parts of a description that name its reason, and not the values or the processes."""
MAX_EVENTS = 10
"""The most kinds of event that are described."""


class Occurrence(NamedTuple):
    event: int
    local: int
    effect: Effect


def explain_aftermath(trace: Trace) -> Trace:
    """Add the explanation to a trace that ends in a dead end or a stall. Return any other trace as it is."""
    violation = trace.violation
    if violation is None or violation.lasting is None or violation.aftermath:
        return trace
    claim = next(claim for claim in trace.model.protocol.properties if claim.name == violation.property)
    trials, faults = Trials(Cluster(trace.model), claim), violation.lasting
    sentences: list[str] = []
    with suppress(UndecidedRunError):
        sentences += describe_future(
            trials, Run(trials.cluster, _begin(trials, trace.states[-1], faults), Random(0)), faults
        )
    critical_step = None if trials.is_stays else _find_critical_step(trials, trace)
    if critical_step is not None:
        step = describe_step(trace.model, trace.steps[critical_step - 1].step)
        sentences.insert(0, f"the cluster can still recover before step {critical_step} ({step})")
    return replace(trace, violation=replace(violation, aftermath=tuple(sentences), critical_step=critical_step))


def _begin(trials: Trials, state: State, faults: LastingFaults) -> Start:
    return trials.crash(read_state(trials.cluster, resume_survivors(trials.cluster.model, state, faults.down)), faults)


def resume_survivors(model: Model, state: State, down: Sequence[Name]) -> State:
    """Return the state after every other process has recovered from its crash or its pause."""
    for offer in reference.iter_environment_steps(model, state, list):
        if offer.step.kind in (StepKind.RECOVER, StepKind.RESUME) and offer.step.process not in down:
            after = offer.taken().state
            return state if after is None else resume_survivors(model, after, down)
    return state


def _find_critical_step(trials: Trials, trace: Trace) -> int | None:
    """Return the last step before which a run recovers with the same survivors, as MaceMC does."""
    assert trace.violation is not None and trace.violation.lasting is not None
    faults = trace.violation.lasting
    others = {UNTIMELY_TIMEOUTS} if trials.cluster.may_lose else {OLD_MESSAGES, UNTIMELY_TIMEOUTS}
    aids = trials.inputs if trace.violation.is_stall else trials.inputs | others
    for number in reversed(range(len(trace))):
        start = _begin(trials, trace.states[number], faults)
        effort = THOROUGH if number >= len(trace) - 2 else BRIEF
        undecided = trials.undecided_count
        if not trials.fails(start, faults, BRIEF) or not trials.fails(start, faults, effort, aids):
            return number + 1 if trials.undecided_count == undecided else None
    return None


def describe_future(trials: Trials, run: Run, faults: LastingFaults) -> Iterator[str]:
    """Continue a run that is stuck, and yield sentences about what happens in it. Raises UndecidedRunError."""
    cluster = trials.cluster
    actions = [lambda: run.request(cluster.actions)] if cluster.actions else []
    occurrences: list[Occurrence] = []
    run.on_step = lambda event, effect: occurrences.append(Occurrence(event, run.locals[cluster.actors[event]], effect))
    for _ in trials.follow(run, 1, actions, 0.1):
        pass
    settled = len(occurrences)
    run.cut = {(cluster.numbers[sender], cluster.numbers[receiver]) for sender, receiver in faults.cut}
    leaders = _list_leaders(cluster, run.locals)
    before, subjects = trials.condition.evaluate(run.locals), trials.condition.subjects
    losses: dict[int, str] = {}

    def iter_changes() -> Iterator[None]:
        yield from trials.follow(run, 2, actions, 0.1)
        if run.cut:
            run.cut = ()
            yield from trials.follow(run, 2, actions, 0.1)

    for _ in iter_changes():
        lost, before = before & ~(after := trials.condition.evaluate(run.locals)), after
        leaders &= _list_leaders(cluster, run.locals)
        if trials.is_stays and lost and occurrences:
            subject = subjects[lost.bit_length() - 1]
            losses.setdefault(len(occurrences) - 1, "" if subject is None else f" for {subject}")
            if faults.cut or len(losses) == 2:
                break
    survivors = _describe_survivors(cluster, faults, sorted(leaders))
    if losses:
        when = "follow" if run.cut else "follow once the links heal" if faults.cut else "repeat forever"
        yield f"{survivors}; these steps {when}:"
        yield from _describe_loss(cluster, occurrences, *list(losses.items())[-1])
    elif len(occurrences) > settled:
        yield f"{survivors}; these steps repeat forever:"
        yield from _describe_events(cluster, occurrences[settled:])
        yield from _describe_starved_timers(cluster, occurrences[settled:], run)
    else:
        yield survivors
        yield from _describe_events(cluster, occurrences[-MAX_EVENTS:])
        yield "in the end, no timer can fire and no message can arrive, so nothing happens any more"


def describe_timeouts(outage: Outage, faults: LastingFaults) -> Iterator[str]:
    """Yield who survives an outage that has ended, and when each kind of timer has fired in it."""
    cluster, groups = outage.trials.cluster, dict[int, list[float]]()
    yield _describe_survivors(cluster, faults, ())
    for moment, timer in outage.timeouts:
        groups.setdefault(timer.event, []).append(moment)
    for event, moments in list(groups.items())[-MAX_EVENTS:]:
        step, last = cluster.steps[event], show_duration(math.ceil(moments[-1]))
        when = f"after {last}" if len(moments) == 1 else f"{len(moments)} times, last after {last}"
        yield f"the timer `{step.name}` of {step.process} fires {when}"
    yield f"the goal is reached after {show_duration(outage.milliseconds)}"


def _list_leaders(cluster: Cluster, locals_: Sequence[int]) -> set[Name]:
    return {name for name, _ in Leaders(cluster).find(locals_)}


def _describe_survivors(cluster: Cluster, faults: LastingFaults, leaders: Sequence[Name]) -> str:
    survivors = [name for name in cluster.names if name not in faults.down]
    parts = [f"{_join(survivors)} {'keeps' if len(survivors) == 1 else 'keep'} running"]
    if faults.down:
        parts.append(f"{_join(faults.down)} {'is' if len(faults.down) == 1 else 'are'} permanently down")
    parts += describe_broken_links(faults.cut)
    if leaders:
        parts.append(f"{_join(leaders)} {'remains' if len(leaders) == 1 else 'remain'} leader")
    return ", ".join(parts[:-1]) + (", and " if len(parts) > 1 else "") + parts[-1]


def _describe_loss(cluster: Cluster, occurrences: Sequence[Occurrence], position: int, subject: str) -> Iterator[str]:
    """Yield the chain of messages from a timeout to the step that falsifies the condition."""
    chain = [occurrences[position]]
    for earlier in reversed(occurrences[:position]):
        if chain[0].event in earlier.effect.deliveries and len(chain) < MAX_EVENTS:
            chain.insert(0, earlier)
    for occurrence in chain:
        ending = f", which makes the condition false{subject}" if occurrence is chain[-1] else ""
        yield describe_occurrence(cluster, occurrence) + ending


def _describe_events(cluster: Cluster, occurrences: Sequence[Occurrence]) -> Iterator[str]:
    """Yield one example of each kind of event, with the other processes to which it happens for the same reason."""
    groups: dict[object, list[Occurrence]] = {}
    for item in {(item.local, item.event): item for item in occurrences}.values():
        step = cluster.steps[item.event]
        sent = tuple(
            dict.fromkeys(packet.message for event in item.effect.deliveries if (packet := cluster.steps[event].packet))
        )
        key = (
            step.name or (step.packet and step.packet.message),
            cluster.owners[item.local].kind,
            item.effect.is_handled,
            sent,
            () if sent else tuple(QUOTED_SOURCE.findall(describe_occurrence(cluster, item))),
        )
        groups.setdefault(key, []).append(item)
    # If there are too many, the rejections say the most.
    shown = sorted(groups.values(), key=lambda group: group[0].effect.is_handled)[:MAX_EVENTS]
    for group in (group for group in groups.values() if group in shown):
        others = sorted({cluster.owners[item.local] for item in group} - {cluster.owners[group[0].local]})
        likewise = f"; likewise {_join(others)}" if others else ""
        yield f"{describe_occurrence(cluster, group[0])}{likewise}"


def describe_occurrence(cluster: Cluster, occurrence: Occurrence, *, explains_silence: bool = True) -> str:
    """Say which handler takes an event and what it sends, or else why none does or why it sends nothing."""
    model, step, effect = cluster.model, cluster.steps[occurrence.event], occurrence.effect
    name, written = cluster.owners[occurrence.local], model.protocol.written or model.protocol
    if step.packet is not None:
        subject = f"{describe_packet(model, step.packet)} from {step.packet.sender}"
    elif step.kind is StepKind.TIMEOUT:
        subject = f"timeout {find_fired_timer(model, step).label}"
    elif step.kind is StepKind.INPUT:
        subject = f"the input {describe_call(model, step)}"
    else:
        subject = f"action {step.name}"
    rejections: list[str] = []
    points = {handler.point for handler in written.handlers}  # The translation of clocks adds handlers.
    candidates = [candidate for candidate in cluster.match_handlers(step) if candidate[0].point in points]
    for handler, arguments in candidates:
        execution = handlers.HandlerExecution(model, name, cluster.states[occurrence.local])
        execution.locals.update(arguments)
        if handler.guard is not None and not evaluate(handler.guard, execution.scope):
            rejections.append(explain_guard(handler.guard, execution.scope))
            continue
        packets = (packet for event in effect.deliveries if (packet := cluster.steps[event].packet))
        sent = _join(dict.fromkeys(describe_packet(model, packet) for packet in packets))
        text = f"{name} handles {subject} (line {handler.span.line})" + (f" and sends {sent}" if sent else "")
        if not explains_silence:
            return text
        if not sent and handler.guard is not None and handler is not candidates[-1][0]:  # It hides a later handler.
            return (
                f"{name} handles {subject} and sends nothing, because {explain_guard(handler.guard, execution.scope)}"
            )
        skipped = None if sent or handler.choices else _find_skipped_branch(handler, execution)
        return text if skipped is None else f"{text}, but {skipped}"
    return f"{name} ignores {subject}, because {', and '.join(rejections) or 'it has no handler for that'}"


def _find_skipped_branch(handler: ir.Handler, execution: handlers.HandlerExecution) -> str | None:
    """Describe the last `if` of a handler of which no branch runs."""
    description = None
    for statement in handler.body:
        if isinstance(statement, ir.If):
            conditions = [arm.condition for arm in statement.arms]
            if conditions[0] and all(item is not None and not evaluate(item, execution.scope) for item in conditions):
                description = explain_guard(conditions[0], execution.scope)
        handlers.execute((statement,), execution, handler.point)
    return description


def _describe_starved_timers(cluster: Cluster, occurrences: Sequence[Occurrence], run: Run) -> Iterator[str]:
    """Yield the timers that stay armed, but are always reset before they expire."""
    fired = {item.event for item in occurrences}
    starved: dict[tuple[str, str], list[Name]] = {}
    for number, timer in enumerate(cluster.timers):
        steps = (cluster.steps[item.event] for item in occurrences if number in item.effect.resets)
        causes = Counter(step.packet.message if step.packet else step.name for step in steps)
        if causes and timer.event not in fired and run.due[number] < math.inf:
            key = timer.single.label, causes.most_common(1)[0][0]
            starved.setdefault(key, []).append(cluster.names[timer.process])
    for (timer_name, cause), names in starved.items():
        yield f"the timer `{timer_name}` of {_join(names)} never expires, because `{cause}` keeps resetting it"


def _join(items: Iterable[object]) -> str:
    *earlier, last = [*map(str, items)] or [""]
    return f"{', '.join(earlier)} and {last}" if earlier else last
