"""Compute the clock limits of a `timed` protocol: when each timer can fire, and where its counter saturates.

`spec.lowering.clocks` uses these limits and explains why they are sound.
"""

from dataclasses import replace
from typing import Any, Final

from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span
from oneleader.spec.traversal import field_names, find_nodes
from oneleader.spec.types import ProcessType

PAUSED: Final = "paused"
LASTED: Final = "paused_for"
NOT_ARMED: Final = -1


class UnsupportedTimingError(Exception):
    """A use of time that discrete clocks cannot model. `problem` holds the diagnostic."""

    def __init__(self, problem: Diagnostic) -> None:
        super().__init__(problem.message)
        self.problem = problem


def refuse_what_stops_time(protocol: Protocol, clocks: ir.Clocks) -> None:
    """Reject handlers that could cause a timelock.

    Time cannot advance while a message has reached its maximum delay or a timer its longest duration. If the handler
    could then be disabled, by `wait` or by a `choose` from an empty set, time would stop permanently and later
    behaviour would never be explored.

    Raises:
        UnsupportedTimingError: Such a handler exists.
    """
    # The choice of an indexed timer is never empty while one of its elements is due.
    counted = {(clock.kind, clock.timer) for clock in clocks.timers if clock.index is None}
    for handler in protocol.handlers:
        has_message_deadline = isinstance(handler.event, ir.OnMessage) and clocks.delay is not None
        has_timer_deadline = isinstance(handler.event, ir.OnTimeout) and (handler.kind, handler.event.timer) in counted
        if has_message_deadline and handler.waits:
            problem, label = (
                "`wait` cannot be combined with a bounded message delay",
                "its receiver may not be ready in time",
            )
            help = "remove `delay` from `timed` to allow any message delay"
        elif (has_message_deadline or has_timer_deadline) and any(
            not isinstance(choice.domain, ir.Everyone) for choice in handler.choices
        ):
            problem, label = (
                "a handler with a deadline cannot `choose` from a set that may be empty",
                "an empty set would stop time",
            )
            help = "choose from all processes of the type, and handle the unwanted ones with `if`"
        else:
            continue
        raise UnsupportedTimingError(Diagnostic("E0509", problem, handler.span, label, help))


def name_clock_variable(timer: str) -> str:
    """Return the name of the variable that counts how long a timer has been armed."""
    return f"elapsed_{timer}"


def true_duration(timer: ir.Timer, timing: ir.Timing, drifts: bool) -> tuple[int, int]:
    """Return a timer's shortest and longest duration in ticks of real time, rounded outwards."""
    (low, high), numerator, denominator = timing.duration(timer), 0, 1
    if drifts:
        numerator, denominator = timing.drift or (0, 1)
        low = max(low - timing.offset, 0)
        high = high + timing.offset
    shortest = low * denominator // ((denominator + numerator) * timing.tick)
    return shortest, max(_ceil_divide(high * denominator, (denominator - numerator) * timing.tick), 1)


def _ceil_divide(number: int, by: int) -> int:
    return -(-number // by)


def compute_clocks(protocol: Protocol, timing: ir.Timing, faults: tuple[ir.Fault, ...]) -> ir.Clocks:
    """Compute the clocks of a protocol under the given faults.

    Raise `UnsupportedTimingError` if a counter cannot be bounded.
    """
    drifting = tuple(fault for fault in faults if fault.kind is ir.FaultKind.DRIFT)
    limits: dict[tuple[str, str], tuple[int, int]] = {}
    for kind in protocol.kinds:
        for timer in (timer for timer in kind.timers if timer.name not in timing.free):
            drifts = any(fault.happens_to(kind.name) for fault in drifting)
            limits[kind.name, timer.name] = true_duration(timer, timing, drifts)
    tops = _tops(protocol, {place: longest for place, (_, longest) in limits.items()}, faults)
    timers = tuple(
        # A free timer has a counter only if another timer counts from it. It never has to fire, so its deadline is set
        # above the counter's cap.
        ir.TimerClock(*place, name_clock_variable(place[1]), *limits.get(place, (0, top + 1)), top, index)
        for place, top in tops.items()
        for index in [protocol.kind(place[0]).timer(place[1]).index]
    )
    limit = None if timing.pause is None else _ceil_divide(timing.pause, timing.tick)
    pauses = tuple(
        ir.PauseClock(kind.name, PAUSED) if limit is None else ir.PauseClock(kind.name, PAUSED, LASTED, limit)
        for kind in protocol.kinds
        if any(fault.kind is ir.FaultKind.PAUSE and fault.happens_to(kind.name) for fault in faults)
    )
    delay = None if timing.delay is None else _ceil_divide(timing.delay, timing.tick)
    return ir.Clocks(timing, timers, pauses, delay)


type Place = tuple[str, str]
"""A timer, identified by its process type and its name."""


def _tops(protocol: Protocol, longest: dict[Place, int], faults: tuple[ir.Fault, ...]) -> dict[Place, int]:
    """Return the value at which each timer's counter saturates.

    The cap covers the timer's longest duration and that of every timer that counts from its reset. A counter can
    overrun its duration if the process is paused or the timer counts from another one; the cap then also exceeds every
    constant that properties compare it with. A free timer has a counter only if another timer counts from it.

    Raises:
        UnsupportedTimingError: A property needs the exact value of an unbounded counter.
    """
    since_edges = [
        ((routine.kind, statement.since), (routine.kind, statement.timer))
        for routine in protocol.routines
        for statement in find_nodes(routine.body, ir.Reset)
        if statement.since is not None
    ]
    tops = {**longest, **{since: longest.get(since, 0) for since, _ in since_edges}}
    paused = {kind.name for kind in protocol.kinds for f in faults if _can_pause(f) and f.happens_to(kind.name)}
    derived_timers = {timer for _, timer in since_edges}
    for place, usage in _find_counter_uses(protocol, faults).items():
        if place in longest and (place[0] in paused or place in derived_timers):
            sources = [since for since, timer in since_edges if timer == place]
            bounded = place[0] not in paused and all(
                source in longest and source not in derived_timers for source in sources
            )
            if usage.else_at is not None and not bounded:
                raise UnsupportedTimingError(_make_unbounded_counter_error(place[1], usage.else_at, place[0] in paused))
            exact = [tops[source] for source in sources] if usage.else_at is not None else []
            tops[place] = max(tops[place], usage.number + 1, *exact)
    for _ in since_edges:
        for since, timer in since_edges:
            tops[since] = max(tops[since], tops.get(timer, 0))
    in_order = ((kind.name, timer.name) for kind in protocol.kinds for timer in kind.timers)
    return {place: tops[place] for place in in_order if place in tops}


def _can_pause(fault: ir.Fault) -> bool:
    return fault.kind is ir.FaultKind.PAUSE and fault.up_to != 0


@immutable
class _CounterUsage:
    """How properties use a timer's counter.

    `number` is the largest constant that it is compared with. `else_at` is the location of any other kind of use.
    """

    number: int = NOT_ARMED
    else_at: Span | None = None


def _make_unbounded_counter_error(timer: str, at: Span, paused: bool) -> Diagnostic:
    return Diagnostic(
        "E0509",
        f"`elapsed({timer})` can only be compared with a constant here",
        at,
        "the elapsed time is unbounded, because "
        f"{'the process may be paused' if paused else 'the timer counts from another timer'}",
        "compare it with a number of ticks" + (", or add `without pause` to the property" if paused else ""),
    )


def _find_counter_uses(protocol: Protocol, faults: tuple[ir.Fault, ...]) -> dict[Place, _CounterUsage]:
    """Return how each counter is used by the properties that apply under these faults."""
    active_faults = {fault.kind for fault in faults if fault.up_to != 0}
    usages: dict[Place, _CounterUsage] = {}
    definitions = {definition.name: definition for definition in protocol.definitions}
    pending: list[Any] = [claim for claim in protocol.properties if not claim.without & active_faults]

    def record(elapsed_ticks: ir.ElapsedTicks, number: int | None) -> None:
        assert isinstance(elapsed_ticks.process.type, ProcessType)
        place = (elapsed_ticks.process.type.kind, elapsed_ticks.timer)
        previous = usages.get(place, _CounterUsage())
        if number is None:
            usages[place] = replace(previous, else_at=previous.else_at or elapsed_ticks.span)
        else:
            usages[place] = replace(previous, number=max(previous.number, number))

    while pending:
        match pending.pop():
            case ir.Compare(_, ir.ElapsedTicks() as count, ir.Constant(int(number))) | ir.Compare(
                _, ir.Constant(int(number)), ir.ElapsedTicks() as count
            ):
                record(count, number)
                pending += [count.process, count.key]
            case ir.Compare(
                _,
                ir.ElapsedTicks() as count,
                ir.Arithmetic(ir.Operator.MINUS, ir.Constant(0), ir.Constant(int(number))),
            ):
                record(count, -number)  # `elapsed(timer) == -1` tests that the timer is not armed.
                pending += [count.process, count.key]
            case ir.ElapsedTicks() as count:
                record(count, None)
                pending += [count.process, count.key]
            case ir.Apply(name) as applied:
                pending += [applied.process, applied.arguments]
                if name in definitions:  # Visit each definition only once.
                    pending.append(definitions.pop(name))
            case tuple() as parts:
                pending += parts
            case part if not isinstance(part, Span):
                pending += [getattr(part, name) for name in field_names(type(part)) or ()]
    return usages
