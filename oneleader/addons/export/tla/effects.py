"""Compute the effect of a handler as TLA+ expressions for the next state, by symbolic execution."""

import re
from dataclasses import dataclass, field, replace
from typing import assert_never

from oneleader.addons.export.instance import InexpressibleError, Names
from oneleader.addons.export.ranges import Ranges, exceeds_type
from oneleader.addons.export.tla.expressions import (
    ATOM,
    FALSE,
    NONE,
    OTHER,
    SUM,
    TRUE,
    Context,
    Text,
    TlaNames,
    all_of,
    binary,
    conditional,
    equal,
    implies,
    negate,
    translate_expression,
)
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.source import Span
from oneleader.spec.types import IntType, MapType, NatType, OptionType, Type, find_numeric_type, kind_of

NOBODY = Text("{}")
"""The empty set of messages."""


@immutable
class Assertion:
    """An assertion that must hold whenever a step is taken. `message` describes its failure."""

    condition: Text
    message: str


@dataclass
class Effects:
    """The symbolic state of a handler during its execution.

    Attributes:
        values: The current values of the variables that have changed.
        armed: The current states of the timers that have changed.
        sent: The set of sent messages, if the network is a monotonic set.
        out: Otherwise, the messages sent to the receiver `target`, by sender and receiver type.
        lets: The LET definitions introduced so far.
        within: The conditions that keep the sent messages within the bounds.
        path: The path condition of the current statement.
    """

    tla_names: TlaNames
    ranges: Ranges
    kind: str
    me: Text
    names: Names
    target: Text
    locals: dict[int, Text] = field(default_factory=dict)
    values: dict[str, Text] = field(default_factory=dict)
    armed: dict[str, Text] = field(default_factory=dict)
    sent: Text = NOBODY
    out: dict[tuple[str, str], Text] = field(default_factory=dict)
    lets: list[tuple[str, Text]] = field(default_factory=list)
    demands: list[Assertion] = field(default_factory=list)
    within: list[Text] = field(default_factory=list)
    path: Text = TRUE
    loop: int | None = None

    @property
    def place(self) -> Context:
        return Context(self.tla_names, self.me, self.locals, self.names, self.get_changed_value)

    def get_changed_value(self, variable: str) -> Text | None:
        """Return a variable's value if it has changed, and otherwise None. A complex value is bound to a LET name."""
        if variable not in self.values:
            return None
        self.values[variable] = self.let(f"new_{variable}", self.values[variable])
        return self.values[variable]

    def let(self, base_name: str, what: Text) -> Text:
        """Return a LET name for an expression, or the expression itself if it is trivial."""
        if re.fullmatch(r"\w+|\w+\[\w+\]|\w+\.\w+|\"\w+\"|\{\w*\}", what.text):
            return what
        known = self.get_let_name(what)
        if known is not what:
            return known
        name = self.names.allocate(base_name)
        self.lets.append((name, what))
        return Text(name)

    def get_let_name(self, what: Text) -> Text:
        """Return the LET name of an expression, or the expression itself if it has none."""
        return next((Text(name) for name, given in self.lets if given.text == what.text), what)

    def get_value(self, variable: str) -> Text:
        """Return the current value of one of the process's variables."""
        return self.values.get(variable, Text(f"{self.tla_names.variables[self.kind, variable]}[{self.me.text}]"))


def is_set(effects: Effects) -> bool:
    return effects.tla_names.instance.network.is_growing_set


def empty_link(effects: Effects) -> Text:
    """Return the empty contents of a link."""
    return Text("EmptyBag") if effects.tla_names.instance.network.reordering else Text("<<>>")


def run(statements: tuple[ir.Statement, ...], effects: Effects) -> None:
    """Execute statements symbolically, updating `effects`."""
    for statement in statements:
        _run_statement(statement, effects)


def _run_statement(statement: ir.Statement, effects: Effects) -> None:
    match statement:
        case ir.If():
            _run_if(statement, effects)
        case ir.Assign():
            _assign(statement, effects)
        case ir.Send():
            receiver = translate_expression(statement.receiver, effects.place)
            is_option = isinstance(statement.receiver.type, OptionType)
            given = _translate_arguments(statement.message, statement.arguments, effects)
            has_receiver = is_not_none(receiver) if is_option else TRUE
            _check_arguments(statement.message, statement.arguments, given, has_receiver, effects)
            _send(statement, given, receiver, has_receiver, effects)
        case ir.Broadcast():
            _broadcast(statement, effects)
        case ir.Reset(timer):
            effects.armed[timer] = TRUE
        case ir.Stop(timer):
            effects.armed[timer] = FALSE
        case ir.Let():
            effects.locals[statement.local.identity] = effects.let(
                statement.local.name, translate_expression(statement.value, effects.place)
            )
        case ir.For():
            _run_for(statement, effects)
        case ir.Call():
            procedure = effects.tla_names.instance.protocol.procedure(statement.procedure)
            for parameter, argument in zip(procedure.parameters, statement.arguments, strict=True):
                argument_value = translate_expression(argument, effects.place)
                interval = effects.ranges.passed.get((procedure.name, parameter.identity), (0, 0))
                reason = f"{parameter.name} is out of its range"
                _require_in_range(argument_value, parameter.type, interval, reason, statement.span, effects)
                effects.locals[parameter.identity] = effects.let(parameter.name, argument_value)
            run(procedure.body, effects)
        case ir.Pass():
            pass
        case ir.Assert():
            _demand(
                translate_expression(statement.condition, effects.place),
                "the assertion is false",
                statement.span,
                effects,
            )
        case ir.Unreachable():
            _demand(FALSE, "unreachable code was reached", statement.span, effects)
        case ir.Wait() | ir.Choose():
            raise TypeError(f"{type(statement).__name__} has been refused")
        case _:
            assert_never(statement)


def is_not_none(receiver: Text) -> Text:
    """Return the condition that the receiver is not `none`."""
    if receiver == NONE:
        return FALSE
    return binary(receiver, "#", NONE)


def _demand(condition: Text, reason: str, span: Span, effects: Effects) -> None:
    if condition != TRUE and effects.path != FALSE:
        where = f" (line {span.line})" if span.line else ""
        effects.demands.append(Assertion(guard_by_path(effects.path, condition), reason + where))


def guard_by_path(path: Text, condition: Text) -> Text:
    return negate(path) if condition == FALSE else implies(path, condition)


def _unless_none(value: Text, condition: Text) -> Text:
    """Guard a condition on an option with IF, because TLC evaluates both sides of a disjunction in an action."""
    return Text(f"(IF {value.as_operand()} = none THEN TRUE ELSE {condition.text})")


def _require_in_range(
    given: Text, type_: Type, interval: tuple[int, int], reason: str, span: Span, effects: Effects
) -> None:
    inner = find_numeric_type(type_)
    if not exceeds_type(interval, inner):
        return
    fits = binary(given, ">=", Text("0"))
    if isinstance(inner, IntType):
        fits = binary(given, "\\in", Text(f"{inner.low} .. {inner.high}", SUM))
    if isinstance(type_, OptionType):
        fits = _unless_none(given, fits)
    _demand(fits, reason, span, effects)


def _run_if(statement: ir.If, effects: Effects) -> None:
    """Execute each branch on a copy of the state, and merge the results under the branch conditions."""
    otherwise: list[Text] = []
    arms: list[tuple[Text, Effects]] = []
    outer = effects.path
    for arm in statement.arms:
        condition = TRUE if arm.condition is None else translate_expression(arm.condition, effects.place)
        if condition.level != ATOM:
            condition = effects.let("condition", condition) if len(condition.text) > 40 else condition
        inner = replace(_copy(effects), sent=NOBODY, out={})
        inner.path = all_of([outer, *(negate(c) for c in otherwise), condition])
        run(arm.body, inner)
        arms.append((condition, inner))
        otherwise.append(condition)
    merged = replace(_copy(effects), sent=NOBODY, out={})
    for condition, inner in reversed(arms):
        merged = _merge(condition, inner, merged, effects)
    effects.values, effects.armed = merged.values, merged.armed
    effects.sent = _union(effects.sent, merged.sent)
    for link, value in merged.out.items():
        _append_to_link(link, value, effects)


def _copy(effects: Effects) -> Effects:
    """Fork the symbolic state. Names, assertions and bounds remain shared."""
    return replace(
        effects, values=dict(effects.values), armed=dict(effects.armed), out=dict(effects.out), locals=effects.locals
    )


def _merge(condition: Text, yes: Effects, no: Effects, before: Effects) -> Effects:
    merged = replace(_copy(before), sent=NOBODY, out={})
    for variable in dict.fromkeys((*yes.values, *no.values)):
        merged.values[variable] = conditional(
            condition, before.get_let_name(yes.get_value(variable)), before.get_let_name(no.get_value(variable))
        )
    for timer in dict.fromkeys((*yes.armed, *no.armed)):
        now = Text(f"{before.tla_names.armed[before.kind, timer]}[{before.me.text}]")
        merged.armed[timer] = boolean_conditional(condition, yes.armed.get(timer, now), no.armed.get(timer, now))
    for link in dict.fromkeys((*yes.out, *no.out)):
        empty = empty_link(before)
        merged.out[link] = conditional(condition, yes.out.get(link, empty), no.out.get(link, empty))
    merged.sent = conditional(condition, yes.sent, no.sent)
    return merged


def boolean_conditional(condition: Text, yes: Text, no: Text) -> Text:
    """Return an IF over Boolean values, simplified to a disjunction where possible."""
    if yes == TRUE:
        return disjoin(condition, no)
    return conditional(condition, yes, no)


def disjoin(one: Text, other: Text) -> Text:
    if other == FALSE:
        return one
    return Text(f"{_parenthesize(one)} \\/ {_parenthesize(other)}", OTHER) if other != TRUE else TRUE


def _parenthesize(value: Text) -> str:
    return value.text if value.level < OTHER else f"({value.text})"


def _assign(statement: ir.Assign, effects: Effects) -> None:
    protocol = effects.tla_names.instance.protocol
    declared = protocol.kind(effects.kind).variable(statement.variable).type
    stored: Type = declared
    if isinstance(declared, MapType) and not (statement.key is None and isinstance(statement.value.type, MapType)):
        stored = declared.value
    given = translate_expression(statement.value, effects.place)
    interval = effects.ranges.assigned.get((effects.kind, statement), (0, 0))
    if not isinstance(stored, MapType):
        reason = f"{statement.variable} is out of its range"
        _require_in_range(given, stored, interval, reason, statement.span, effects)
    if stored is declared:
        effects.values[statement.variable] = given
        return
    assert isinstance(declared, MapType)
    if statement.key is None:
        name = effects.names.allocate(declared.key.kind[:1])
        kind = effects.tla_names.kinds[declared.key.kind]
        effects.values[statement.variable] = Text(f"[{name} \\in {kind} |-> {given.text}]")
        return
    key = translate_expression(statement.key, effects.place)
    before = effects.get_value(statement.variable)
    effects.values[statement.variable] = Text(f"[{before.text} EXCEPT ![{key.text}] = {given.text}]")


# Loops ---------------------------------------------------------------------------------------------------------------


def _run_for(statement: ir.For, effects: Effects) -> None:
    """Execute a loop for all elements at once.

    This is valid because the map entry of an element, and the messages sent to it, depend only on that element.
    """
    kind = kind_of(statement.domain.type)
    domain = effects.let("domain", translate_expression(statement.domain, effects.place))
    name = Text(effects.names.allocate(statement.variable.name))
    for variable in effects.values:
        effects.get_changed_value(variable)
    inner = replace(
        _copy(effects),
        locals={**effects.locals, statement.variable.identity: name},
        lets=[],
        demands=[],
        within=[],
        sent=NOBODY,
        out={},
        path=TRUE,
        loop=statement.variable.identity,
    )
    before = dict(effects.values)
    run(statement.body, inner)
    member = binary(name, "\\in", domain)
    everyone = effects.tla_names.kinds[kind]
    for variable, after in inner.values.items():
        if after == before.get(variable):
            continue
        old = effects.get_value(variable)
        entry = _entry_at(after, name)
        updated = conditional(member, bind_used_lets(inner, entry), Text(f"{old.as_operand()}[{name.text}]"))
        effects.values[variable] = Text(f"[{name.text} \\in {everyone} |-> {updated.text}]")
    for demand in inner.demands:
        condition = bind_used_lets(inner, demand.condition)
        every = Text(f"\\A {name.text} \\in {domain.as_operand()} : {condition.text}", OTHER)
        effects.demands.append(Assertion(guard_by_path(effects.path, every), demand.message))
    for bound in inner.within:
        every = Text(f"\\A {name.text} \\in {domain.as_operand()} : {bind_used_lets(inner, bound).text}", OTHER)
        effects.within.append(guard_by_path(effects.path, every))
    if inner.sent.text != "{}":
        each = bind_used_lets(inner, inner.sent)
        effects.sent = _union(effects.sent, Text(f"UNION {{{each.text} : {name.text} \\in {domain.text}}}", OTHER))
    for link, value in inner.out.items():
        # An iteration sends only to its own element, so the target receives what its iteration sends.
        each = bind_used_lets(inner, value)
        renamed = Text(f"LET {name.text} == {effects.target.text} IN {each.text}", OTHER)
        inside = binary(effects.target, "\\in", domain)
        _append_to_link(link, conditional(inside, renamed, empty_link(effects)), effects)


def _entry_at(after: Text, key: Text) -> Text:
    """Return the entry of a map at a key, extracting it from an EXCEPT expression where possible."""
    head, sign, rest = after.text.rpartition(f" EXCEPT ![{key.text}] = ")
    if sign and re.fullmatch(r"\[\w+(\[\w+\])?", head):
        return Text(rest[:-1], OTHER)
    return Text(f"{after.as_operand()}[{key.text}]")


def bind_used_lets(effects: Effects, value: Text) -> Text:
    """Wrap an expression in the LET definitions that it uses."""
    needed = find_used_lets(effects.lets, [value])
    if not needed:
        return value
    return Text("LET " + " ".join(f"{name} == {given.text}" for name, given in needed) + f" IN {value.text}", OTHER)


def find_used_lets(lets: list[tuple[str, Text]], used: list[Text]) -> list[tuple[str, Text]]:
    """Return the LET definitions that the expressions use, directly or indirectly."""
    kept: list[tuple[str, Text]] = []
    texts = [value.text for value in used]
    for name, given in reversed(lets):
        if any(re.search(rf"\b{name}\b", part) for part in texts):
            kept.insert(0, (name, given))
            texts.append(given.text)
    return kept


# Sending -------------------------------------------------------------------------------------------------------------


def _translate_arguments(message: str, arguments: tuple[ir.Expression, ...], effects: Effects) -> list[Text]:
    declared = effects.tla_names.instance.protocol.message(message)
    return [
        effects.let(name, translate_expression(argument, effects.place))
        if len(arguments) > 3
        else translate_expression(argument, effects.place)
        for argument, (name, _) in zip(arguments, declared.parameters, strict=True)
    ]


def _check_arguments(
    message: str, arguments: tuple[ir.Expression, ...], given: list[Text], has_receiver: Text, effects: Effects
) -> None:
    """Add the range checks and bounds for the arguments of a message that is sent if `there` holds."""
    instance = effects.tla_names.instance
    declared = instance.protocol.message(message)
    outer = effects.path
    effects.path = all_of((outer, has_receiver))
    for position, (value, (name, type_)) in enumerate(zip(given, declared.parameters, strict=True)):
        interval = effects.ranges.sent.get((message, position), (0, 0))
        if isinstance(type_, MapType):
            continue
        _require_in_range(value, type_, interval, f"{message}: {name} is out of its range", declared.span, effects)
        cap = instance.caps.arguments.get((message, position))
        if cap is not None and value.text.isdigit() and int(value.text) <= cap:
            continue
        if cap is not None and isinstance(find_numeric_type(type_), NatType) and interval[1] > cap:
            inside = binary(value, "<=", effects.tla_names.limit((message, position), f"{message}_{name}", cap))
            if isinstance(type_, OptionType):
                inside = _unless_none(value, inside)
            judged = guard_by_path(effects.path, inside)
            effects.within += [judged] if judged not in effects.within else []
    effects.path = outer


def record(message: ir.Message, given: list[Text], me: Text, receiver: Text | None, tla_names: TlaNames) -> Text:
    """Return the TLA+ record for a message."""
    fields = [f'type |-> "{message.name}"']
    if tla_names.instance.network.is_growing_set:
        fields.append(f"from |-> {me.text}")
        fields += [f"to |-> {receiver.text}"] if receiver is not None else []
    for what, (name, _) in zip(given, message.parameters, strict=True):
        fields.append(f"{tla_names.fields[message.name, name]} |-> {what.text}")
    own = {field.partition(" ")[0] for field in fields}
    fields += [f"{name} |-> {value or me.text}" for name, value in tla_names.padding.items() if name not in own]
    return Text(f"[{', '.join(fields)}]")


def _send(statement: ir.Send, given: list[Text], receiver: Text, has_receiver: Text, effects: Effects) -> None:
    message = effects.tla_names.instance.protocol.message(statement.message)
    if is_set(effects):
        messages = Text("{" + record(message, given, effects.me, receiver, effects.tla_names).text + "}")
        effects.sent = _union(effects.sent, conditional(has_receiver, messages, NOBODY))
        return
    if effects.loop is not None and not _is_local(statement.receiver, effects.loop):
        reason = "on a network with per-link queues, a loop can only send to its loop variable"
        source = effects.tla_names.instance.protocol.source
        raise InexpressibleError(source, f"this `send` of `{message.name}`", reason, statement.span)
    value = _make_singleton(record(message, given, effects.me, receiver, effects.tla_names), effects)
    is_target = TRUE if effects.loop is not None else equal(effects.target, receiver)
    _append_to_link((message.sender, message.receiver), conditional(is_target, value, empty_link(effects)), effects)


def _is_local(receiver: ir.Expression, identity: int) -> bool:
    return isinstance(receiver, ir.Local) and receiver.identity == identity


def _broadcast(statement: ir.Broadcast, effects: Effects) -> None:
    tla_names = effects.tla_names
    instance = tla_names.instance
    message = instance.protocol.message(statement.message)
    to_own = message.receiver == effects.kind
    if to_own and instance.size(message.receiver) == 1:
        return
    given = _translate_arguments(statement.message, statement.arguments, effects)
    _check_arguments(statement.message, statement.arguments, given, TRUE, effects)
    kind = tla_names.kinds[message.receiver]
    if is_set(effects):
        if message.name in tla_names.broadcast_only:
            messages = Text("{" + record(message, given, effects.me, None, tla_names).text + "}")
        else:
            name = effects.names.allocate("other")
            others = f"{kind} \\ {{{effects.me.text}}}" if to_own else kind
            each = record(message, given, effects.me, Text(name), tla_names).text
            messages = Text(f"{{{each} : {name} \\in {others}}}")
        effects.sent = _union(effects.sent, messages)
        return
    if effects.loop is not None:
        reason = "on a network with per-link queues, a loop can only send to its loop variable"
        raise InexpressibleError(instance.protocol.source, f"the broadcast of `{message.name}`", reason, statement.span)
    value = _make_singleton(record(message, given, effects.me, None, tla_names), effects)
    is_target = binary(effects.target, "#", effects.me) if to_own else TRUE
    _append_to_link((message.sender, message.receiver), conditional(is_target, value, empty_link(effects)), effects)


def _make_singleton(message: Text, effects: Effects) -> Text:
    return Text(
        f"SetToBag({{{message.text}}})" if effects.tla_names.instance.network.reordering else f"<<{message.text}>>"
    )


def _union(left: Text, other: Text) -> Text:
    if left.text == "{}":
        return other
    if other.text == "{}":
        return left
    if left.text.startswith("{[") and other.text.startswith("{[") and " : " not in left.text + other.text:
        return Text(f"{left.text[:-1]}, {other.text[1:]}")
    return binary(left, "\\cup", other, SUM)


def _append_to_link(link: tuple[str, str], value: Text, effects: Effects) -> None:
    """Append messages to those that were sent over a link."""
    if link not in effects.out or effects.out[link] == empty_link(effects):
        effects.out[link] = value
    elif value != empty_link(effects):
        sign = "(+)" if effects.tla_names.instance.network.reordering else "\\o"
        effects.out[link] = binary(effects.out[link], sign, value, SUM)
