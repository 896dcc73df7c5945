"""Infer an upper bound for every `nat` of a bounded model by interval analysis.

A check bounds some variables, as in `term <= 3`. The other bounds are a fixpoint over all assignments and sends, which
widens each variable, parameter and message argument until nothing changes. Anything that keeps growing is reported as
an error that asks the user for a bound.

A bound applies to the result of a step. A handler can therefore raise a variable above its bound, copy or send that
value, and lower the variable again. Such handlers are also analysed statement by statement, because a derived bound
that is too low would drop a step that the check's own bounds allow.

Unless the check bounds it, a `nat` argument of an input goes up to one more than the variables that store it, or else
than the numbers that it is compared with. The extra value lets it exceed them in every state, as it can on a real node.
If it is only compared with constants, a search tries only the values around them. See `argument_thresholds`.

The bounds on arguments are inferred once, from the whole spec. A model that keeps only some properties gets them
through `derive_caps`, so it never lacks a call of the checked model.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache, partial
from typing import assert_never

from oneleader.modelcheck.analysis.argument_thresholds import Thresholds, find_argument_thresholds, list_values_around
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.input_flow import Uses, find_nat_parameters, find_uses
from oneleader.spec.analysis.intervals import ZERO_INTERVAL, Interval, hull, initial_interval, interval_of
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps, Instance
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, Span
from oneleader.spec.traversal import contains_node, find_nodes, inline_all_definitions, walk_with_callees
from oneleader.spec.typechecking.size_limits import check_argument_counts
from oneleader.spec.types import IntType, Type, find_numeric_type, is_nat

MAX_ROUNDS = 64
"""The number of rounds, plus one per variable and message, after which a growing value counts as unbounded.

Each round propagates a value through at least one assignment or send.
"""
UNBOUNDED_THRESHOLD = 1 << 4096
"""A value this large also counts as unbounded, because products can double the number of digits in each round."""

MAX_TRIED_THRESHOLD = 16
"""The largest number in a comparison that raises the bound of an argument above that of its variable."""
MAX_ENUMERATED_THRESHOLD = 100
"""The largest number in a property that may more than double the bound of an argument whose values are all tried."""

type Floors = Mapping[tuple[str, str], int]
"""The least bounds of some arguments."""
type Trace = list[tuple[ir.Statement, frozenset[str], frozenset[str]]]
"""The statements of a handler and its procedures in order, each with the bounded variables that may still be lowered
before and after it."""


class _MissingBoundsError(SpecError):
    """Some numbers have no bound. The analysis can go on once each of the `places` has one."""

    def __init__(
        self, source: Source, diagnostics: tuple[Diagnostic, ...], places: tuple[tuple[str, str], ...] = ()
    ) -> None:
        super().__init__(source, diagnostics)
        self.places = places


@dataclass
class _Ranges:
    """The intervals found so far.

    Locals are keyed by identity, variables by (process type, name), and arguments by (message, position).
    """

    protocol: Protocol
    sizes: tuple[int, ...]
    limits: dict[tuple[str, str], int]
    floors: Floors
    variables: dict[tuple[str, str], Interval] = field(default_factory=dict)
    arguments: dict[tuple[str, int], Interval] = field(default_factory=dict)
    locals: dict[int, Interval] = field(default_factory=dict)
    computed: dict[int, Interval] = field(default_factory=dict)
    """The intervals of `let` bindings. They are not range-checked, so they can exceed their types."""
    thresholds: dict[tuple[str, str], Thresholds] = field(default_factory=dict)
    """The constants of each argument that is compared with nothing else, if any of them is large."""
    peaks: dict[object, Interval] = field(default_factory=dict)
    """The intervals of locals, by identity, and of variables, by name, while a handler exceeds a bound."""
    grown: set[object] = field(default_factory=set)

    @property
    def largest(self) -> int:
        known = (*self.variables.values(), *self.arguments.values(), *self.locals.values(), *self.computed.values())
        return max((high for _, high in known), default=0)


def compute_caps(protocol: Protocol, sizes: tuple[int, ...], bounds: tuple[ir.Bound, ...]) -> Caps:
    """Return the largest value of every `nat` under the bounds of a check.

    Raises:
        SpecError: A `nat` variable or message argument is unbounded, or an initial value exceeds its bound.
    """
    return _infer_bounds(protocol, id(protocol), tuple(sizes), tuple(bounds))


def derive_caps(caps: Caps, protocol: Protocol, sizes: tuple[int, ...], bounds: tuple[ir.Bound, ...]) -> Caps:
    """Return the caps of a model that is derived from one with `caps`, and has the same bounds or higher ones."""
    return replace(_build_caps(_derive_ranges(caps, protocol, sizes, bounds)), representatives=caps.representatives)


@lru_cache(maxsize=64)  # A comparison asks for each scenario. Equality ignores some fields of a spec, so `id` counts.
def _infer_bounds(protocol: Protocol, _identity: int, sizes: tuple[int, ...], bounds: tuple[ir.Bound, ...]) -> Caps:
    thresholds = {}
    for place, parameter in find_nat_parameters(protocol).items():
        own = find_argument_thresholds(protocol, parameter)
        if own is not None and max(own.everywhere, default=0) > MAX_TRIED_THRESHOLD:
            thresholds[place] = own

    def infer(places: Iterable[tuple[str, str]]) -> _Ranges:
        assumed = (_assume_bound(protocol, place) for place in places)
        return _infer_with_definitions(protocol, sizes, (*bounds, *assumed), thresholds, {})

    stated = {(bound.kind, bound.variable) for bound in bounds}
    missing: dict[tuple[str, str], Diagnostic] = {}
    others: tuple[Diagnostic, ...] = ()
    while not others:
        try:
            ranges = infer(missing)
        except _MissingBoundsError as error:
            # One missing bound hides those that depend on it, so the analysis goes on as if the check had it.
            if set(error.places) <= {*stated, *missing}:
                others = error.diagnostics
            else:
                missing |= zip(error.places, error.diagnostics, strict=True)
        else:
            if not missing:
                return _build_caps(ranges)
            break
    for place in reversed(list(missing)):  # A variable that is computed from bounded ones needs no bound of its own.
        with suppress(SpecError):
            infer(other for other in missing if other != place)
            del missing[place]
    problems = dict.fromkeys((*missing.values(), *others))
    raise SpecError(protocol.source, tuple(sorted(problems, key=lambda problem: problem.span)))


def _assume_bound(protocol: Protocol, place: tuple[str, str]) -> ir.Bound:
    """Return a bound that lets a variable, or the parameter of an input, grow a little."""
    starts = (variable.initial for variable in protocol.kind(place[0]).variables if variable.name == place[1])
    return ir.Bound(*place, (next(starts, None) or 0) + 1)


def _derive_ranges(caps: Caps, protocol: Protocol, sizes: tuple[int, ...], bounds: tuple[ir.Bound, ...]) -> _Ranges:
    if any(bound.limit > caps.declared.get((bound.kind, bound.variable), bound.limit) for bound in bounds):
        return _infer_with_definitions(protocol, sizes, bounds, {}, caps.inputs)
    return _infer_ranges(protocol, sizes, bounds, {}, caps.inputs)


def _infer_with_definitions(
    protocol: Protocol,
    sizes: tuple[int, ...],
    bounds: tuple[ir.Bound, ...],
    thresholds: dict[tuple[str, str], Thresholds],
    floors: Floors,
) -> _Ranges:
    """Infer ranges in which an argument also exceeds the numbers that it meets in properties and through definitions.

    These raise a bound only once, because two arguments that a property compares would raise each other forever.
    """
    infer = partial(_infer_ranges, protocol, sizes, bounds, thresholds)
    stated = {(bound.kind, bound.variable) for bound in bounds}
    parameters = {place: item for place, item in find_nat_parameters(protocol).items() if place not in stated}
    if not parameters:
        return infer(floors)
    ranges, inlined = infer({**dict.fromkeys(parameters, 0), **floors}), inline_all_definitions(protocol)
    raised = dict(floors)
    for place, parameter in parameters.items():
        # An inherited bound already allows for all properties, and must not depend on which of them are left.
        uses = find_uses(inlined, parameter, stated, () if place in floors else (inlined.properties, inlined.leader))
        if numbers := _list_affordable_numbers(place, parameter, uses, ranges):
            raised[place] = max(floors.get(place, 0), max(numbers) + 1)
    ranges = infer(raised)
    return infer(floors) if any(check_argument_counts(protocol, sizes, _build_caps(ranges))) else ranges


def _list_affordable_numbers(place: tuple[str, str], parameter: ir.Local, uses: Uses, ranges: _Ranges) -> list[int]:
    """Return the numbers that an argument meets, without those that would make a search far larger."""
    if not ranges.limits.keys().isdisjoint(uses.variables):
        return _list_small_constants(uses)
    if place in ranges.thresholds:
        return list(ranges.thresholds[place].everywhere)
    others = (other for other in uses.compared if not contains_node(other, ir.ElapsedTicks))
    limit = max(MAX_ENUMERATED_THRESHOLD, 2 * ranges.locals[parameter.identity][1])
    return [number for other in others if (number := _interval_in(other, place[0], ranges)[1]) <= limit]


def _list_small_constants(uses: Uses) -> list[int]:
    constants = (int(other.value) for other in uses.compared if isinstance(other, ir.Constant))
    return [value for value in constants if value <= MAX_TRIED_THRESHOLD]


def _build_caps(ranges: _Ranges) -> Caps:
    protocol = ranges.protocol
    token = 0
    if protocol.leader is not None:
        token = _interval_in(protocol.leader.token, protocol.leader.kind, ranges)[1]
    inputs = {place: ranges.locals[item.identity][1] for place, item in find_nat_parameters(protocol).items()}
    return Caps(
        {place: high for place, (_, high) in ranges.variables.items() if is_nat(_variable_type(protocol, place))},
        {place: high for place, (_, high) in _all_arguments(ranges) if is_nat(_argument_type(protocol, place))},
        token,
        ranges.limits,
        inputs,
        {place: values for place, cap in inputs.items() if (values := _choose_arguments(place, cap, ranges))},
    )


def _choose_arguments(place: tuple[str, str], cap: int, ranges: _Ranges) -> tuple[int, ...]:
    """Return a few values that stand for all arguments up to a cap, or none if each must be tried."""
    if (thresholds := ranges.thresholds.get(place)) is None:
        return ()
    protocol, parameter = ranges.protocol, find_nat_parameters(ranges.protocol)[place]
    uses = find_uses(protocol, parameter, ranges.limits)
    # Otherwise a threshold lies beyond a bound, and only the largest argument shows that a run is cut short there.
    covered = thresholds.in_handlers if ranges.limits.keys().isdisjoint(uses.variables) else thresholds.everywhere
    is_worthwhile = cap > MAX_TRIED_THRESHOLD + 1 and cap > max(covered, default=0)
    return list_values_around(thresholds.everywhere, cap) if is_worthwhile else ()


def list_caps_of_checks(protocol: Protocol) -> list[Caps]:
    """Return the caps of each valid row of the spec's checks, at its first size."""
    caps = []
    for row in (row for check in protocol.checks for row in check.rows):
        with suppress(SpecError):  # The check reports this when it runs.
            caps.append(compute_caps(protocol, row.sizes[0], row.bounds))
    return caps


def list_inferred_bounds(protocol: Protocol, row: ir.Row) -> tuple[ir.Bound, ...]:
    """Return the bounds that the models of a row put on arguments beyond those that it states. Raises `SpecError`.

    If a bound depends on the size, this is the lowest.
    """
    stated = {(bound.kind, bound.variable) for bound in row.bounds}
    places = [place for place in find_nat_parameters(protocol) if place not in stated]
    caps = [compute_caps(protocol, sizes, row.bounds) for sizes in row.sizes if places]
    return tuple(ir.Bound(*place, min(own.inputs[place] for own in caps)) for place in places)


def find_untried_numbers(model: Instance) -> dict[str, int]:
    """Return for each argument the largest literal that it meets, if its inferred bound is too low to reach that."""
    caps, numbers = model.caps, {}
    for place, parameter in find_nat_parameters(model.protocol).items():
        if place in caps.inputs and place not in caps.declared:
            inlined = inline_all_definitions(model.protocol)
            uses = find_uses(inlined, parameter, caps.declared, (inlined.properties, inlined.leader))
            largest = max((int(other.value) for other in uses.compared if isinstance(other, ir.Constant)), default=0)
            if largest > caps.inputs[place] and caps.declared.keys().isdisjoint(uses.variables):
                numbers[place[1]] = largest
    return numbers


def find_restrictive_input_caps(model: Instance, claim: ir.Property, raised_by: int) -> dict[tuple[str, str], int]:
    """Return the bounds of the arguments for which a larger value may do something that no smaller one does.

    The largest argument stands for all larger ones if it is only copied, if it exceeds every number that it meets and
    the bound of every variable that stores it, and if `claim` reads no copy of it. Replacing each larger number in a
    run with it then changes no comparison. It can make a run unfair, though. See `liveness.models.untried_calls`.
    """
    bounds = tuple(ir.Bound(*place, limit + raised_by) for place, limit in model.caps.attainable.items())
    protocol = replace(model.protocol, properties=(), leader=None)
    ranges, inlined = _derive_ranges(model.caps, protocol, model.sizes, bounds), inline_all_definitions(protocol)
    parts = list(walk_with_callees(protocol, claim))
    read = {part.variable for part in parts if isinstance(part, ir.Read)}
    reads_more = any(isinstance(part, ir.MessageQuantification | ir.LeaderQuantification) for part in parts)
    # A bound applies at the end of a step, so it does not stop an argument that is stored and then lowered.
    ends = ranges.limits.keys() - {
        (handler.kind, item.variable)
        for handler in protocol.handlers
        for item, _, lowered in _trace_handler(handler, ranges)
        if isinstance(item, ir.Assign) and item.variable in lowered and not isinstance(item.value, ir.Constant)
    }
    restrictive = {}
    for (kind, name), parameter in find_nat_parameters(protocol).items():
        uses, cap = find_uses(inlined, parameter, ends), ranges.locals[parameter.identity][1]
        met = [_find_widest_interval(other, kind, ranges)[1] for other in uses.compared]
        met += [ranges.limits[place] for place in uses.variables if place in ranges.limits]
        is_read = reads_more or any(place[1] in read for place in uses.variables if place not in ranges.limits)
        if not uses.is_only_copied or is_read or cap <= max(met, default=-1):
            restrictive[kind, name] = cap
    return restrictive


def _infer_ranges(
    protocol: Protocol,
    sizes: tuple[int, ...],
    bounds: tuple[ir.Bound, ...],
    thresholds: dict[tuple[str, str], Thresholds],
    floors: Floors,
) -> _Ranges:
    if exceeded := tuple(_check_initial_values(protocol, bounds)):
        raise SpecError(protocol.source, exceeded)
    ranges = _Ranges(protocol, sizes, {(b.kind, b.variable): b.limit for b in bounds}, floors, thresholds=thresholds)
    for kind in protocol.kinds:
        for variable in kind.variables:
            if find_numeric_type(variable.type) is not None:
                ranges.variables[kind.name, variable.name] = initial_interval(variable)
    _bound_given_constants(ranges)
    rounds_left = MAX_ROUNDS + len(ranges.variables) + len(protocol.messages)
    traces = [(handler.kind, _trace_handler(handler, ranges)) for handler in protocol.handlers]
    parameters = find_nat_parameters(protocol)
    uses = {place: find_uses(protocol, parameter, ranges.limits) for place, parameter in parameters.items()}
    while rounds_left:
        ranges.grown.clear()
        for place, parameter in parameters.items():
            _widen_local(parameter, (0, _infer_input_cap(place, parameter, uses[place], ranges)), ranges)
        _widen_once(ranges)
        for kind_name, trace in traces:
            _widen_trace(trace, kind_name, ranges)
        if not ranges.grown:
            break
        rounds_left = rounds_left - 1 if ranges.largest < UNBOUNDED_THRESHOLD else 0
    if not rounds_left:
        raise _report_unbounded(ranges)
    return ranges


def _infer_input_cap(place: tuple[str, str], parameter: ir.Local, uses: Uses, ranges: _Ranges) -> int:
    """Return the largest argument to try for a `nat` parameter of an input. Raise `SpecError` if nothing bounds it."""
    protocol = ranges.protocol
    if place in ranges.limits:
        return ranges.limits[place]
    floor = ranges.floors.get(place, 0)
    if limits := [ranges.limits[variable] for variable in uses.variables if variable in ranges.limits]:
        return max(floor, max(limits + _list_small_constants(uses)) + 1)
    stored = (find_numeric_type(_variable_type(protocol, variable)) for variable in uses.variables)
    limits = [type_.high for type_ in stored if isinstance(type_, IntType)]
    limits += [_interval_in(other, place[0], ranges)[1] for other in uses.compared]
    limits += ranges.thresholds[place].in_handlers if place in ranges.thresholds else ()
    if limits:
        return max(floor, max(0, *limits) + 1)
    code = tuple((handler.guard, handler.body) for handler in protocol.handlers)
    if place in ranges.floors or all(local.identity != parameter.identity for local in find_nodes(code, ir.Local)):
        return floor
    bounded = uses.variables[0] if uses.variables else place
    problem = _ask_for_bound(f"`{place[1]}` can be any number", parameter.span, f"{bounded[1]} <= 2")
    raise _MissingBoundsError(protocol.source, (problem,), (bounded,))


def _ask_for_bound(reason: str, span: Span, example: str) -> Diagnostic:
    hint = f"add a bound such as `{example}` to the check"
    return Diagnostic("E0501", f"{reason}, and this check does not bound it", span, "a `nat` without a bound", hint)


def _all_arguments(ranges: _Ranges) -> Iterator[tuple[tuple[str, int], Interval]]:
    """Yield the interval of every numeric argument. It is (0, 0) for a message that is never sent."""
    for message in ranges.protocol.messages:
        for position, (_, type_) in enumerate(message.parameters):
            if find_numeric_type(type_) is not None:
                yield (message.name, position), ranges.arguments.get((message.name, position), (0, 0))


def _check_initial_values(protocol: Protocol, bounds: tuple[ir.Bound, ...]) -> Iterator[Diagnostic]:
    for bound in (bound for bound in bounds if not bound.is_on_input):
        variable = protocol.kind(bound.kind).variable(bound.variable)
        if variable.initial is not None and variable.initial > bound.limit:
            yield Diagnostic(
                "E0501",
                f"`{variable.name}` starts at {variable.initial}, but this check bounds it by {bound.limit}",
                variable.span,
                "the initial value exceeds the bound",
                f"raise the bound to at least `{variable.name} <= {variable.initial}`",
            )


def _bound_given_constants(ranges: _Ranges) -> None:
    """Give each `given` `nat` the full range up to its bound. Raise `SpecError` if some have no bound."""
    missing = {}
    for kind in ranges.protocol.kinds:
        for variable in kind.variables:
            place, name = (kind.name, variable.name), variable.name
            if variable.given is None or not is_nat(variable.type):
                continue
            if place in ranges.limits:
                ranges.variables[place] = (0, ranges.limits[place])
            else:
                missing[place] = _ask_for_bound(f"`{name}` can be any number", variable.span, f"{name} <= 3")
    if missing:
        raise _MissingBoundsError(ranges.protocol.source, tuple(missing.values()), tuple(missing))


def _report_unbounded(ranges: _Ranges) -> _MissingBoundsError:
    """Return the error for the variables that still grow, or else for such parameters, or else for all messages."""
    protocol = ranges.protocol
    missing = {
        (kind.name, item.name): _ask_for_bound(f"`{item.name}` can grow without limit", item.span, f"{item.name} <= 3")
        for kind in protocol.kinds
        for item in kind.variables
        if (kind.name, item.name) in ranges.grown
    } or {
        (kind, name): _ask_for_bound(f"`{name}` can be any number", parameter.span, f"{name} <= 2")
        for (kind, name), parameter in find_nat_parameters(protocol).items()
        if parameter.identity in ranges.grown
    }
    problems = tuple(missing.values()) or tuple(
        Diagnostic("E0501", f"an argument of `{message.name}` can grow without limit", message.span, "here")
        for message in protocol.messages
    )
    return _MissingBoundsError(protocol.source, problems, tuple(missing))


def _widen_once(ranges: _Ranges) -> None:
    for handler in ranges.protocol.handlers:
        if isinstance(handler.event, ir.OnMessage):
            for position, parameter in enumerate(handler.event.parameters):
                if find_numeric_type(parameter.type) is not None:
                    known = ranges.arguments.get((handler.event.message, position))
                    if known is not None:
                        _widen_local(parameter, known, ranges)
        _widen_statements(handler.body, handler.kind, ranges)
    for procedure in ranges.protocol.procedures:
        _widen_statements(procedure.body, procedure.kind, ranges)


def _widen_statements(statements: tuple[ir.Statement, ...], kind: str, ranges: _Ranges) -> None:
    for statement in statements:
        match statement:
            case ir.If():
                for arm in statement.arms:
                    _widen_statements(arm.body, kind, ranges)
            case ir.For():
                _widen_statements(statement.body, kind, ranges)
            case ir.Assign():
                place = (kind, statement.variable)
                if place in ranges.variables and find_numeric_type(statement.value.type) is not None:
                    _widen_variable(place, _interval_in(statement.value, kind, ranges), ranges)
            case ir.Let():
                if find_numeric_type(statement.value.type) is not None:
                    _widen(
                        ranges.computed, statement.local.identity, _interval_in(statement.value, kind, ranges), ranges
                    )
            case ir.Call():
                parameters = ranges.protocol.procedure(statement.procedure).parameters
                for parameter, argument in zip(parameters, statement.arguments, strict=True):
                    if find_numeric_type(parameter.type) is not None:
                        _widen_local(parameter, _interval_in(argument, kind, ranges), ranges)
            case ir.Send() | ir.Broadcast():
                _widen_arguments(statement, _IntervalScope(kind, ranges))
            case ir.Reset() | ir.Stop() | ir.Pass() | ir.Assert() | ir.Unreachable() | ir.Wait() | ir.Choose():
                pass
            case _:
                assert_never(statement)


def _widen_arguments(send: ir.Send | ir.Broadcast, scope: _IntervalScope) -> None:
    ranges = scope.ranges
    for position, argument in enumerate(send.arguments):
        slot = send.message, position
        if (number_type := find_numeric_type(_argument_type(ranges.protocol, slot))) is not None:
            _widen(ranges.arguments, slot, _clip_to_type(interval_of(argument, scope), number_type), ranges)


def _trace_handler(handler: ir.Handler, ranges: _Ranges) -> Trace:
    """Return the trace of a handler, or an empty one if no variable can exceed its bound only during the handler."""
    backwards: Trace = []

    def visit(statements: tuple[ir.Statement, ...], lowered: frozenset[str]) -> frozenset[str]:
        for statement in reversed(statements):
            after = lowered
            if isinstance(statement, ir.If):
                lowered = after.union(*(visit(arm.body, after) for arm in reversed(statement.arms)))
            elif isinstance(statement, ir.For):  # An iteration reads only the map entries that it writes itself.
                lowered = visit(statement.body, after)
            elif isinstance(statement, ir.Call):
                after = lowered = visit(ranges.protocol.procedure(statement.procedure).body, after)
            elif isinstance(statement, ir.Assign) and (handler.kind, statement.variable) in ranges.limits:
                lowered |= set() if _is_increment(statement) else {statement.variable}
            backwards.append((statement, lowered, after))
        return lowered

    visit(handler.body, frozenset())
    is_needed = any(isinstance(item, ir.Assign) and item.variable in after for item, _, after in backwards)
    return backwards[::-1] if is_needed else []


def _is_increment(statement: ir.Assign) -> bool:
    match statement.value:
        case ir.Arithmetic(ir.Operator.PLUS, ir.Read(_, variable), ir.Constant(amount)):
            return variable == statement.variable and amount >= 0
        case _:
            return False


def _widen_trace(trace: Trace, kind: str, ranges: _Ranges) -> None:
    """Widen the places that can receive a value from a variable while it is above its bound."""
    bound: dict[int, Interval] = {}
    held: dict[str, Interval] = {}
    for statement, lowered, lowered_after in trace:
        # A variable that is not lowered again is within its bound, or else the step is skipped.
        scope = _IntervalScope(kind, ranges, bound, {name: held[name] for name in held.keys() & lowered})
        if isinstance(statement, ir.Assign) and (place := (kind, statement.variable)) in ranges.variables:
            if find_numeric_type(statement.value.type) is not None:
                interval = interval_of(statement.value, scope)
                if statement.variable in lowered_after:
                    held[statement.variable] = hull(held.get(statement.variable, ranges.variables[place]), interval)
                _widen_variable(place, interval, ranges)
        elif isinstance(statement, ir.Let) and find_numeric_type(statement.value.type) is not None:
            bound[statement.local.identity] = interval_of(statement.value, scope)
        elif isinstance(statement, ir.Call):
            parameters = ranges.protocol.procedure(statement.procedure).parameters
            for parameter, argument in zip(parameters, statement.arguments, strict=True):
                if (number_type := find_numeric_type(parameter.type)) is not None:
                    bound[parameter.identity] = _clip_to_type(interval_of(argument, scope), number_type)
        elif isinstance(statement, ir.Send | ir.Broadcast):
            _widen_arguments(statement, scope)
        for key, interval in (*bound.items(), *held.items()):
            ranges.peaks[key] = hull(ranges.peaks.get(key, interval), interval)


def _widen_variable(place: tuple[str, str], interval: Interval, ranges: _Ranges) -> None:
    type_ = find_numeric_type(_variable_type(ranges.protocol, place))
    low, high = _clip_to_type(interval, type_)
    if place in ranges.limits:
        # Jump straight to a declared bound, because counting up to it would take one round per value.
        high = ranges.limits[place] if high > ranges.variables[place][1] else ranges.variables[place][1]
    _widen(ranges.variables, place, (low, high), ranges)


def _widen_local(local: ir.Local, interval: Interval, ranges: _Ranges) -> None:
    _widen(ranges.locals, local.identity, _clip_to_type(interval, find_numeric_type(local.type)), ranges)


def _widen[Key](table: dict[Key, Interval], key: Key, interval: Interval, ranges: _Ranges) -> None:
    widened = hull(table.get(key, interval), interval)
    if widened != table.get(key):
        table[key] = widened
        ranges.grown.add(key)


@immutable
class _IntervalScope:
    """The intervals of everything that a process of one type can read. No explored state exceeds a declared bound."""

    kind: str
    ranges: _Ranges
    arguments: dict[int, Interval] = field(default_factory=dict)
    """The intervals of the arguments of definitions. Like `let` bindings, they can exceed their types."""
    held: dict[str, Interval] = field(default_factory=dict)
    """The intervals of the variables that may be above their bounds in the middle of a handler."""

    def local(self, local: ir.Local) -> Interval:
        if local.identity in self.arguments:
            return self.arguments[local.identity]
        if local.identity in self.ranges.computed:
            return self.ranges.computed[local.identity]
        return _apply_declared_range(self.ranges.locals.get(local.identity, ZERO_INTERVAL), local.type)

    def variable(self, read: ir.Read) -> Interval:
        if read.variable in self.held:
            return self.held[read.variable]
        return self.ranges.variables.get((getattr(read.process.type, "kind", self.kind), read.variable), ZERO_INTERVAL)

    def call_interval(self, definition: ir.Apply) -> Interval:
        defined = self.ranges.protocol.definition(definition.definition)
        given = {
            parameter.identity: interval_of(argument, self)
            for parameter, argument in zip(defined.parameters, definition.arguments, strict=True)
            if find_numeric_type(parameter.type) is not None
        }
        return interval_of(defined.body, replace(self, arguments=self.arguments | given))

    def max_size(self, size: ir.Size) -> int:
        return max(self.ranges.sizes)


def _interval_in(expression: ir.Expression, kind: str, ranges: _Ranges) -> Interval:
    return interval_of(expression, _IntervalScope(kind, ranges))


def _find_widest_interval(expression: ir.Expression, kind: str, ranges: _Ranges) -> Interval:
    """Return the interval of an expression without definitions at any point of a handler."""
    scope, locals_ = _IntervalScope(kind, ranges), tuple(find_nodes(expression, ir.Local))
    held = {
        read.variable: hull(scope.variable(read), ranges.peaks[read.variable])
        for read in walk_with_callees(ranges.protocol, expression)
        if isinstance(read, ir.Read) and read.variable in ranges.peaks
    }
    arguments = {
        local.identity: hull(scope.local(local), ranges.peaks[local.identity])
        for local in locals_
        if local.identity in ranges.peaks
    }
    return interval_of(expression, _IntervalScope(kind, ranges, arguments, held))


def _apply_declared_range(interval: Interval, type_: Type) -> Interval:
    inner = find_numeric_type(type_)
    return (inner.low, inner.high) if isinstance(inner, IntType) else interval


def _clip_to_type(interval: Interval, type_: Type | None) -> Interval:
    """Return the interval that a place of type `type_` can store. A value out of range fails the step instead."""
    if isinstance(type_, IntType):
        return type_.low, type_.high
    return max(interval[0], 0), max(interval[1], 0)


def _variable_type(protocol: Protocol, place: tuple[str, str]) -> Type:
    return protocol.kind(place[0]).variable(place[1]).type


def _argument_type(protocol: Protocol, place: tuple[str, int]) -> Type:
    return protocol.message(place[0]).parameters[place[1]][1]
