"""Translate a `timed` protocol into one with explicit discrete clocks.

The clocks become ordinary protocol state, so back ends handle time like any other variable:
    - Each timer gets a variable that counts the ticks since its reset, or is -1 while it is not armed. For an indexed
      timer it is a map, and the handler chooses only among the elements that have run long enough.
    - Each process that can be paused gets a flag and, if pauses are bounded, a counter for their length.
    - If delays are bounded, each message gets an extra argument, its age.

`Protocol.clocks` describes the rest, which back ends must implement. A tick advances all counters at once and is
disabled while a deadline requires some process to act. A timer cannot fire before its shortest duration, and a paused
process takes no steps.

Counting whole ticks is sound because all limits are closed intervals with integer endpoints, rounded outwards. Rounding
the times of any dense-time behaviour therefore gives a discrete one with the same steps in the same order (Henzinger,
Manna and Pnueli, "What good are digital clocks?", 1992). Drift only widens the limits: at a rate between 1 - r and 1 +
r, a local duration `d` takes from `d / (1 + r)` to `d / (1 - r)` of real time. Each reset can have a different rate,
which covers clocks whose rate varies.

Counters are finite. Handlers only test whether a counter has reached a limit, and properties compare it with constants,
so it saturates above the largest of these. A comparison of two counters is supported only if both are bounded, which is
not the case under pauses: the timers of a paused process can stay armed indefinitely.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.lowering.clock_limits import (
    LASTED,
    NOT_ARMED,
    PAUSED,
    UnsupportedTimingError,
    compute_clocks,
    name_clock_variable,
    refuse_what_stops_time,
)
from oneleader.spec.lowering.indexed_timers import name_armed_variable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span
from oneleader.spec.traversal import transform_tree
from oneleader.spec.types import BOOL, IntType, MapType, ProcessType, Type

AGE = "age"
MAX_NAMES = 1_000_000
"""The base for the identities of generated locals. It exceeds the number of locals in the longest possible spec."""


def hidden_variables(kind: ir.ProcessKind) -> tuple[str, ...]:
    """Return the variable names that are reserved for the clocks of a process type."""
    return (*(name_clock_variable(timer.name) for timer in kind.timers), PAUSED, LASTED)


def list_unwritten_variables(protocol: Protocol, kind: ir.ProcessKind) -> tuple[str, ...]:
    """Return the variables that stand for timers and pauses, which are not shown as variables."""
    maps = tuple(variable.name for variable in kind.variables if variable.arms is not None)
    return maps if protocol.clocks is None else (*maps, *hidden_variables(kind))


def restore_time_syntax(text: str, protocol: Protocol) -> str:
    """Rewrite the clock variables in `text` in spec syntax, such as `elapsed(lease)` and `paused(client1)`.

    Textual replacement is safe because a spec cannot declare variables with these names.
    """
    element = r"(\[(?:[^][]|\[[^][]*\])*\])?"
    for timer in {timer.name for kind in protocol.kinds for timer in kind.timers if timer.index is not None}:
        text = re.sub(rf"\b{name_armed_variable(timer)}\b{element}", rf"armed({timer}\1)", text)
    if protocol.clocks is None:
        return text
    for clock in protocol.clocks.timers:
        text = re.sub(rf"\b{clock.variable}\b{element}", rf"elapsed({clock.timer}\1)", text)
    return re.sub(rf"\b(\w+)\.{PAUSED}\b", r"paused(\1)", text) if protocol.clocks.pauses else text


def with_clocks(protocol: Protocol, faults: tuple[ir.Fault, ...], network: ir.Network | None = None) -> Protocol:
    """Return the protocol with explicit clock variables.

    A protocol that is not timed, or that already has clocks, is returned unchanged.

    Args:
        protocol: The protocol to translate.
        faults: The faults to model, which determine whether clocks drift and processes pause.
        network: The network to model. The default is the protocol's own.

    Raises:
        UnsupportedTimingError: The protocol uses a construct that discrete clocks cannot model.
    """
    if protocol.timing is None or protocol.clocks is not None:
        return protocol
    clocks = compute_clocks(protocol, protocol.timing, faults)
    if clocks.delay is not None and (network or protocol.network).is_growing_set:
        raise UnsupportedTimingError(
            Diagnostic(
                "E0509",
                "`delay` cannot be used on a network that both duplicates and reorders messages",
                protocol.timing.span,
                "a duplicate may arrive at any later time",
                "use `network: loss`, which keeps messages in order as TCP does, or remove `delay`",
            )
        )
    refuse_what_stops_time(protocol, clocks)
    rewriter = _Rewriting(protocol, clocks)
    return replace(
        protocol,
        kinds=tuple(_add_clock_variables(kind, clocks) for kind in protocol.kinds),
        messages=tuple(_add_age_parameter(message, clocks) for message in protocol.messages),
        definitions=rewriter.rewrite(protocol.definitions),
        procedures=tuple(
            replace(procedure, body=rewriter.body(procedure.body, procedure.kind)) for procedure in protocol.procedures
        ),
        handlers=tuple(rewriter.handlers()),
        leader=rewriter.rewrite(protocol.leader),
        properties=rewriter.rewrite(protocol.properties),
        points=(*protocol.points, ir.CoveragePoint("a timer fires and no handler accepts it", True)),
        clocks=clocks,
        written=protocol,
    )


def without_time(protocol: Protocol) -> Protocol:
    """Return an untimed abstraction of the protocol, in which an armed timer can fire at any time.

    The properties of a timed protocol are dropped, because they may refer to time.
    """
    if protocol.timing is None:
        return protocol
    handlers, procedures = transform_tree((protocol.handlers, protocol.procedures), _drop_since)
    return replace(protocol, timing=None, properties=(), handlers=handlers, procedures=procedures)


def freeze_clocks(protocol: Protocol) -> Protocol:
    """Return a protocol that keeps the clock variables, but in which no time passes and any armed timer can fire."""
    clocks = protocol.clocks
    assert clocks is not None

    def release(handler: ir.Handler) -> ir.Handler:
        clock = clocks.timer(handler.kind, handler.event.timer) if isinstance(handler.event, ir.OnTimeout) else None
        if clock is None or clock.index is None:
            return handler
        return replace(handler, body=(_choose_armed(handler.body[0]), *handler.body[1:]))

    return replace(protocol, handlers=tuple(map(release, protocol.handlers)), clocks=None, timing=None, written=None)


def _drop_since(part: Any) -> Any:
    return replace(part, since=None) if isinstance(part, ir.Reset) else part


# Rewriting the protocol ----------------------------------------------------------------------------------------------


def _add_clock_variables(kind: ir.ProcessKind, clocks: ir.Clocks) -> ir.ProcessKind:
    counts = tuple(
        ir.Variable(clock.variable, _get_counter_type(clock), NOT_ARMED, False, timer.span)
        for timer in kind.timers
        if (clock := clocks.timer(kind.name, timer.name)) is not None
    )
    pause = clocks.pause(kind.name)
    paused: tuple[ir.Variable, ...] = ()
    if pause is not None:
        paused = (ir.Variable(pause.variable, BOOL, False, False, kind.span),)
        if pause.lasted is not None:
            paused += (ir.Variable(pause.lasted, IntType(0, pause.longest), 0, False, kind.span),)
    added = {variable.name for variable in (*counts, *paused)}
    for variable in kind.variables:  # Some liveness checks add clocks to a spec that is not `timed`.
        if variable.name in added:
            problem, label = f"`{variable.name}` is reserved in a check with clocks", "a built-in time variable"
            raise UnsupportedTimingError(Diagnostic("E0209", problem, variable.span, label, "rename this variable"))
    return replace(kind, variables=(*kind.variables, *counts, *paused))


def _get_counter_type(clock: ir.TimerClock) -> Type:
    count = IntType(NOT_ARMED, clock.top)
    return count if clock.index is None else MapType(ProcessType(clock.index), count)


def _read_counter(clock: ir.TimerClock, process: ir.Expression, key: ir.Expression | None, span: Span) -> ir.Expression:
    counter = ir.Read(process, clock.variable, _get_counter_type(clock), span)
    return counter if key is None else ir.Entry(counter, key, IntType(NOT_ARMED, clock.top), span)


def _choose_expired(clock: ir.TimerClock, choice: ir.Statement) -> ir.Choose:
    """Restrict the choice of an indexed timer to the elements that have run for the shortest duration."""
    assert isinstance(choice, ir.Choose) and isinstance(choice.domain, ir.Comprehension)
    armed = choice.domain
    count = _read_counter(clock, ir.Self(ProcessType(clock.kind), choice.span), armed.variable, choice.span)
    has_expired = ir.Compare(ir.Comparison.GREATER_EQUAL, count, ir.Constant(clock.shortest, count.type), choice.span)
    condition = ir.Logical(ir.Connective.AND, armed.condition, has_expired, choice.span)
    return replace(choice, domain=replace(armed, condition=condition))


def _choose_armed(choice: ir.Statement) -> ir.Choose:
    """Undo `_choose_expired`."""
    assert isinstance(choice, ir.Choose) and isinstance(choice.domain, ir.Comprehension)
    assert isinstance(choice.domain.condition, ir.Logical)
    return replace(choice, domain=replace(choice.domain, condition=choice.domain.condition.left))


def _add_age_parameter(message: ir.Message, clocks: ir.Clocks) -> ir.Message:
    if clocks.delay is None:
        return message
    return replace(message, parameters=(*message.parameters, (AGE, IntType(0, clocks.delay))))


class _Rewriting:
    """A rewriter that makes handlers and expressions use the clock variables."""

    def __init__(self, protocol: Protocol, clocks: ir.Clocks) -> None:
        self.protocol = protocol
        self.clocks = clocks
        self.largest = {(clock.kind, clock.timer): clock.top for clock in clocks.timers if clock.index is None}
        self.indexed = {(clock.kind, name_armed_variable(clock.timer)): clock for clock in clocks.timers if clock.index}
        self.identity = MAX_NAMES

    def handlers(self) -> Iterator[ir.Handler]:
        """Yield the rewritten handlers, then a counter-clearing fallback for each timer with no unguarded handler."""
        written = self.protocol.handlers
        for handler in written:
            event = handler.event
            body = self.body(handler.body, handler.kind)
            match event:
                case ir.OnTimeout(timer) if (handler.kind, timer) in self.largest:
                    body = (self._assign_counter(handler.kind, timer, None), *body)
                case ir.OnTimeout(timer) if clock := self.indexed.get((handler.kind, name_armed_variable(timer))):
                    body = (_choose_expired(clock, body[0]), *body[1:])
                case ir.OnMessage() if self.clocks.delay is not None:
                    event = replace(event, parameters=(*event.parameters, self._new_age_local()))
                case ir.OnStart() | ir.OnTimeout() | ir.OnMessage() | ir.OnInput() | ir.OnAction():
                    pass
                case _:
                    assert_never(event)
            yield replace(handler, event=event, guard=self.rewrite(handler.guard), body=body)
        for clock in self.clocks.timers:
            event = ir.OnTimeout(clock.timer)
            timeout_handlers = [
                candidate for candidate in written if candidate.kind == clock.kind and candidate.event == event
            ]
            if all(candidate.guard is not None for candidate in timeout_handlers):
                cleared = (self._assign_counter(clock.kind, clock.timer, None),)
                yield ir.Handler(clock.kind, event, None, cleared, len(self.protocol.points))

    def body(self, body: tuple[ir.Statement, ...], kind: str) -> tuple[ir.Statement, ...]:
        return tuple(rewritten for statement in body for rewritten in self._rewrite_statement(statement, kind))

    def _rewrite_statement(self, statement: ir.Statement, kind: str) -> Iterator[ir.Statement]:
        match statement:
            case ir.Reset(timer, since=None) | ir.Stop(timer) if (kind, timer) not in self.largest:
                pass
            case ir.Reset(timer, span, since):
                if since is None:
                    yield replace(self._assign_counter(kind, timer, 0), span=span)
                else:
                    yield from self._rewrite_reset_since(kind, timer, since, span)
            case ir.Stop(timer):
                yield self._assign_counter(kind, timer, None)
            case ir.Assign(variable, key, ir.Constant(is_armed), span) if clock := self.indexed.get((kind, variable)):
                count = ir.Constant(0 if is_armed else NOT_ARMED, IntType(NOT_ARMED, clock.top))
                yield ir.Assign(clock.variable, key, count, span)
            case ir.Send() | ir.Broadcast() if self.clocks.delay is not None:
                zero_age = ir.Constant(0, IntType(0, self.clocks.delay), statement.span)
                yield replace(statement, arguments=(*self.rewrite(statement.arguments), zero_age))
                return
            case ir.If(arms, span):
                yield ir.If(
                    tuple(
                        replace(arm, condition=self.rewrite(arm.condition), body=self.body(arm.body, kind))
                        for arm in arms
                    ),
                    span,
                )
                return
            case ir.For():
                yield replace(statement, domain=self.rewrite(statement.domain), body=self.body(statement.body, kind))
                return
            case (
                ir.Send()
                | ir.Broadcast()
                | ir.Assign()
                | ir.Let()
                | ir.Call()
                | ir.Pass()
                | ir.Assert()
                | ir.Unreachable()
                | ir.Wait()
                | ir.Choose()
            ):
                pass
            case _:
                assert_never(statement)
        yield self.rewrite(statement) if not isinstance(statement, ir.Reset) else replace(statement, since=None)

    def _assign_counter(self, kind: str, timer: str, count: int | None) -> ir.Assign:
        type_ = IntType(NOT_ARMED, self.largest[kind, timer])
        return ir.Assign(name_clock_variable(timer), None, ir.Constant(NOT_ARMED if count is None else count, type_))

    def _rewrite_reset_since(self, kind: str, timer: str, since: str, span: Any) -> Iterator[ir.Statement]:
        """Copy the counter of `since`, capped at this timer's maximum, after asserting that `since` is armed."""
        me = ir.Self(ProcessType(kind), span)
        type_ = IntType(NOT_ARMED, self.largest[kind, since])
        count = ir.Read(me, name_clock_variable(since), type_, span)
        armed = ir.Compare(ir.Comparison.GREATER_EQUAL, count, ir.Constant(0, type_), span)
        yield ir.Assert(armed, span, f"cannot count from `{since}`, because it is not armed")
        if (kind, timer) not in self.largest:
            return
        largest = self.largest[kind, timer]
        limited: Any = count
        if largest < self.largest[kind, since]:
            counter_type = IntType(NOT_ARMED, largest)
            limited = ir.Arithmetic(ir.Operator.MINIMUM, count, ir.Constant(largest, counter_type), counter_type, span)
        yield ir.Assign(name_clock_variable(timer), None, limited, span)

    def _new_age_local(self) -> ir.Local:
        assert self.clocks.delay is not None
        self.identity += 1
        return ir.Local(self.identity, AGE, IntType(0, self.clocks.delay))

    def rewrite(self, part: Any) -> Any:
        """Replace time queries in `part` with reads of the clock variables. Use `body` for blocks of statements."""

        def changed(node: Any) -> Any:
            match node:
                case ir.ElapsedTicks(process, timer, _, span):
                    kind = process.type.kind  # type: ignore[union-attr]
                    if timer in self.clocks.timing.free:
                        problem = f"`elapsed` cannot be used with the `free` timer `{timer}`"
                        raise UnsupportedTimingError(
                            Diagnostic("E0509", problem, span, "the age of a free timer is not tracked")
                        )
                    clock = self.clocks.timer(kind, timer)
                    assert clock is not None
                    return _read_counter(clock, process, node.key, span)
                case ir.IsPaused(process, span):
                    kind = process.type.kind  # type: ignore[union-attr]
                    pause = self.clocks.pause(kind)
                    return (
                        ir.Constant(False, BOOL, span)
                        if pause is None
                        else ir.Read(process, pause.variable, BOOL, span)
                    )
                case ir.MessageQuantification() if self.clocks.delay is not None:
                    later = node.later
                    if later is not None:
                        later = (later[0], (*later[1], self._new_age_local()))
                    return replace(node, parameters=(*node.parameters, self._new_age_local()), later=later)
                case _:
                    return node

        return transform_tree(part, changed)
