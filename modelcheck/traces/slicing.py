"""Compute the dynamic backward slice of a counterexample: the steps on which its violation depends.

A step is in the slice if it writes a value, or sends a message, that the property or a later step of the slice uses.
Guards and conditions count as uses. As in relevant slicing, a step is also in it if it keeps such a value from being
overwritten: it loses a message, or stops or restarts a timer, that would have changed the value in time.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import accumulate, chain

from oneleader.modelcheck.semantics.model import Name, Packet, State, Step, StepKind
from oneleader.modelcheck.semantics.properties import FAILURE, is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.reference import get_leader_token, is_paused, process_state
from oneleader.modelcheck.traces.step_effects import (
    Location,
    find_step_reads,
    find_writes,
    imagine_writes,
    iter_running_timers,
    list_slots,
    watch_state,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import walk_with_callees


@immutable
class SlicedStep:
    """A step on which the violation depends.

    Attributes:
        writes: The locations that it changes.
        used: Those of its writes on which the violation depends.
    """

    writes: frozenset[Location]
    used: frozenset[Location]


@immutable
class Slice:
    """The steps of a slice by their 1-based number, what the property reads, and what it or any of them reads."""

    steps: Mapping[int, SlicedStep]
    criterion: frozenset[Location]
    reads: frozenset[Location]


def count_ticks(trace: Trace) -> list[int]:
    """Return the number of ticks that have passed at the start and after each step."""
    return list(accumulate((int(item.step.kind is StepKind.TICK) for item in trace.steps), initial=0))


def find_senders(trace: Trace, known: Mapping[int, int | None]) -> dict[int, int]:
    """Map each delivery or loss to the step that sent its message: the `known` one, or else the latest that fits."""
    senders, latest = {}, dict[Packet, int]()
    for number, successor in enumerate(trace.steps, 1):
        if (packet := successor.step.packet) is not None:
            sender = known.get(number)
            senders[number] = latest.get(_drop_age(trace, packet), 0) if sender is None else sender
        latest |= {_drop_age(trace, sent): number for sent in successor.sent}
    return senders


def _drop_age(trace: Trace, packet: Packet) -> Packet:
    clocks = trace.model.protocol.clocks
    return packet if clocks is None or clocks.delay is None else packet._replace(arguments=packet.arguments[:-1])


def slice_trace(trace: Trace, senders: Mapping[int, int]) -> Slice:
    """Return the slice of a trace that ends in a violation. `senders` is the result of `find_senders`."""
    model, states, ticks = trace.model, trace.states, count_ticks(trace)
    uses, needed = _find_criterion(trace, senders)
    criterion = frozenset(chain(*uses.values()))
    # A value lasts only because the timers of its process have not expired yet.
    owners = {location.process for location in criterion}
    running = chain(*(iter_running_timers(model, states[-1], name) for name in owners))
    live = {timer: ticks[-1] for timer, elapsed, _ in running if elapsed}  # Each has the tick of its last use.
    steps, reads = {}, set(criterion)
    for number in range(len(trace), 0, -1):
        successor, before = trace.steps[number - 1], states[number - 1]
        step, after, now = successor.step, successor.state or before, ticks[number]
        live = dict.fromkeys(uses[number], now) | live
        if step.kind is StepKind.TICK and number < len(trace):
            continue
        writes: set[Location] = set()
        if (actor := step.process) is not None:
            writes = find_writes(model, actor, process_state(model, before, actor), process_state(model, after, actor))
        used = (writes & live.keys()) | set(_iter_averted_timeouts(trace, before, step, writes, live, now))
        is_needed = number in needed or _changes_who_can_act(trace, before, after, actor)
        if used or is_needed or _find_lost_writes(trace, before, step) & live.keys():
            steps[number] = SlicedStep(frozenset(writes), frozenset(used))
            step_reads = find_step_reads(model, before, step)
            live = dict.fromkeys(step_reads, now) | {item: tick for item, tick in live.items() if item not in writes}
            reads |= step_reads
            needed.add(senders.get(number, 0))
    return Slice(dict(reversed(steps.items())), criterion, frozenset(reads))


def _find_lost_writes(trace: Trace, before: State, step: Step) -> set[Location]:
    """Return what the message that a step loses would have changed."""
    if step.kind is not StepKind.LOSE or step.packet is None:
        return set()
    return imagine_writes(trace.model, before, Step(StepKind.DELIVER, step.packet.receiver, packet=step.packet))


def _iter_averted_timeouts(
    trace: Trace, before: State, step: Step, writes: set[Location], live: Mapping[Location, int], now: int
) -> Iterator[Location]:
    """Yield each timer that a step stops or restarts, and that would have changed a live location before its use."""
    for timer, _, remaining in iter_running_timers(trace.model, before, step.process) if step.process else ():
        has_fired = step.kind is StepKind.TIMEOUT and step.name == timer.name
        if timer in writes and not has_fired:
            at_risk = {location for location, tick in live.items() if tick > now + remaining and location != timer}
            if at_risk and at_risk & imagine_writes(trace.model, before, Step(StepKind.TIMEOUT, *timer)):
                yield timer


def _changes_who_can_act(trace: Trace, before: State, after: State, actor: Name | None) -> bool:
    """Return whether a step changes which processes run or can reach each other, on which all later steps depend."""
    if actor is None:
        return before.sides != after.sides
    old, new = ((process_state(trace.model, s, actor).up, is_paused(trace.model, s, actor)) for s in (before, after))
    return old != new


def _find_criterion(trace: Trace, senders: Mapping[int, int]) -> tuple[defaultdict[int, set[Location]], set[int]]:
    """Return what the violated property reads after each step, and the steps that it depends on directly."""
    assert trace.violation is not None
    model, states, last = trace.model, trace.states, len(trace)
    uses: defaultdict[int, set[Location]] = defaultdict(set)
    needed = {last, trace.violation.critical_step or last}
    if trace.violation.property == FAILURE:
        return uses, needed
    checked = next((item for item in list_checked_properties(model) if item.name == trace.violation.property), None)
    if checked is None:  # What can happen from the last state on depends on all of it.
        uses[last] = {location for name in chain(*model.names) for location in list_slots(model, name)}
        # A request that has led to nothing leaves no trace in that state, but its fate can be the cause.
        requests = {number for number, item in enumerate(trace.steps, 1) if item.step.kind is StepKind.INPUT}
        return uses, needed | {number for number, sender in senders.items() if sender in requests}
    final = watch_state(model, states[-1], uses[last])
    if checked.in_step:
        is_hit_in_step(model, checked, watch_state(model, states[-2], uses[last - 1]), final)
    else:
        is_hit_in_state(model, checked, final)
    nodes = list(walk_with_callees(model.protocol, checked.declared.expression)) if checked.declared else []
    reads_history = not checked.declared or any(isinstance(node, ir.LeaderQuantification) for node in nodes)
    messages = {node.message for node in nodes if isinstance(node, ir.MessageQuantification)}
    for number, (before, successor) in enumerate(zip(states, trace.steps, strict=False), 1):
        after, actor = successor.state or before, successor.step.process
        if reads_history and actor is not None and after.led != before.led:
            get_leader_token(model, watch_state(model, after, uses[number]), actor)
        if any(packet.message in messages for packet in successor.sent):
            needed.add(number)
    return uses, needed
