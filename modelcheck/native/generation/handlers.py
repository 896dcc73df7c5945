"""Translate handlers to C, with one function per event that tries the event's handlers in order.

A function works on a copy `y` of the acting process's row, and keeps its variables in C locals until the handler ends.
Bounds are checked only then, because the language applies them to the result of a step.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import NamedTuple, assert_never

from oneleader.modelcheck.native.generation.expressions import Context, emit_expression, emit_map_entry, emit_set_loop
from oneleader.modelcheck.native.generation.rows import emit_set_bit, flat_cell
from oneleader.modelcheck.native.generation.values import (
    c_type,
    emit_none,
    field_name,
    fresh_name,
    kind_name,
    local_name,
    to_code,
)
from oneleader.modelcheck.native.states.state_layout import Layout, UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import get_index
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    is_number,
)


@immutable
class Bounds:
    """The names of the bounds that can cut off a step, in the order of the flags of `bound_reached`."""

    names: tuple[str, ...]

    def index(self, name: str) -> int:
        return self.names.index(name)


def bounds_of(layout: Layout) -> Bounds:
    names = tuple(dict.fromkeys(name_bounds(layout.model).values()))
    if len(names) > 64:
        raise UnsupportedModelError(f"{len(names)} bounds are too many for the native engine")
    return Bounds(names)


def name_bounds(model: Model) -> dict[tuple[str, str | int], str]:
    """Return the name of each bound as in `Successor.beyond`, by (process type, variable) or (message, position)."""
    names: dict[tuple[str, str | int], str] = {}
    for (kind, variable), cap in model.caps.variables.items():
        names[kind, variable] = f"{variable} <= {cap}"
    for (message, position), cap in model.caps.arguments.items():
        parameter, _ = model.protocol.message(message).parameters[position]
        names[message, position] = f"{message}.{parameter} <= {cap}"
    if not model.network.is_growing_set:
        names["", "channel"] = f"channel <= {model.channel}"
    return names


@immutable
class ReturnTemplates:
    """C templates for the ways in which an event function can end.

    A handler `ran`, none did (`idle`), the step went `beyond` a bound, or it `failed`. `{kind}` stands for the process
    type, and `{bound}` for the index of the bound.
    """

    result: str = "void"
    ran: str = "commit_{kind}(w, from, base, me, y, taken, step);\n    return;"
    idle: str = "return;"
    beyond: str = "{{ bound_reached(w, {bound}); return; }}"
    failed: str = "fail(w, taken);"


@immutable
class Emitter:
    """The context in which statements are translated."""

    layout: Layout
    bounds: Bounds
    kind: ir.ProcessKind
    context: Context
    ending: ReturnTemplates = ReturnTemplates()

    def translate(self, part: ir.Expression) -> str:
        return emit_expression(part, self.context)


# Statements ------------------------------------------------------------------------------------------------------


def take(point: int) -> str:
    return f"taken[{point // 64}] |= UINT64_C(1) << {point % 64};"


def emit_block(body: tuple[ir.Statement, ...], emitter: Emitter, point: int) -> str:
    lines = []
    for statement in body:
        lines.append(_emit_statement(statement, emitter, point))
        if isinstance(statement, ir.Let) and isinstance(statement.value.type, MapType):
            emitter = _with_map(statement.local, emitter)
    return "\n".join(lines)


def _with_map(local: ir.Local, emitter: Emitter) -> Emitter:
    maps = {**emitter.context.maps, local.identity: local_name(local)}
    return replace(emitter, context=replace(emitter.context, maps=maps))


def _emit_statement(statement: ir.Statement, emitter: Emitter, point: int) -> str:
    match statement:
        case ir.If():
            text = ""
            for arm in statement.arms:
                body = f"{{ {take(point)} {take(arm.point)}\n{emit_block(arm.body, emitter, arm.point)}\n}}"
                text += f"if ({emitter.translate(arm.condition)}) {body} else " if arm.condition is not None else body
            return text.removesuffix(" else ")
        case ir.Assign():
            return f"{_emit_assign(statement, emitter)} {take(point)}"
        case ir.Send():
            name = fresh_name("to")
            receiver = emitter.translate(statement.receiver)
            sent = _emit_send(statement.message, statement.arguments, name, emitter)
            return f"{{ int64_t {name} = {receiver}; if ({name} >= 0) {{ {sent} }} }} {take(point)}"
        case ir.Broadcast():
            return f"{_emit_broadcast(statement, emitter)} {take(point)}"
        case ir.Reset():
            return f"set_{kind_name(emitter.kind.name)}___armed_{statement.timer}(y, 1); {take(point)}"
        case ir.Stop():
            return f"set_{kind_name(emitter.kind.name)}___armed_{statement.timer}(y, 0); {take(point)}"
        case ir.Let():
            return _emit_let(statement.local, statement.value, emitter)
        case ir.For():
            assert isinstance(statement.variable.type, ProcessType)
            size = emitter.layout.model.size(statement.variable.type.kind)
            body = emit_block(statement.body, emitter, point)
            loop = emit_set_loop(local_name(statement.variable), emitter.translate(statement.domain), size, body)
            return f"{{ {loop} }}"
        case ir.Call():
            return _emit_call(statement, emitter, point)
        case ir.Pass():
            return take(point)
        case ir.Assert():
            return f"if (!{emitter.translate(statement.condition)}) goto failed; {take(point)}"
        case ir.Unreachable():
            return "goto failed;"
        case ir.Wait():
            return emitter.ending.idle
        case ir.Choose():
            raise TypeError("what is chosen is an argument")
        case _:
            assert_never(statement)


def _emit_let(local: ir.Local, value: ir.Expression, emitter: Emitter) -> str:
    name = local_name(local)
    if isinstance(value.type, MapType):
        size = emitter.layout.model.size(value.type.key.kind)
        key = fresh_name("k")
        loop = f"for (int64_t {key} = 0; {key} < {size}; {key}++)"
        return (
            f"{c_type(value.type.value)} {name}[{size}]; {loop} {name}[{key}] = "
            f"{emit_map_entry(value, key, emitter.context)};"
        )
    return f"{c_type(value.type)} {name} = {emitter.translate(value)}; (void){name};"


def _emit_call(statement: ir.Call, emitter: Emitter, point: int) -> str:
    procedure = emitter.layout.model.protocol.procedure(statement.procedure)
    lines = []
    inner = emitter
    for parameter, argument in zip(procedure.parameters, statement.arguments, strict=True):
        lines.append(_emit_let(parameter, argument, emitter))
        if isinstance(parameter.type, MapType):
            inner = _with_map(parameter, inner)
        else:
            lines.append(_emit_range_check(local_name(parameter), parameter.type, argument))
    return "{\n" + "\n".join(lines) + emit_block(procedure.body, inner, point) + "\n}"


def _emit_range_check(value: str, type_: Type, source: ir.Expression | None) -> str:
    """Return C code that fails the step if a value is outside the range of its type."""
    optional = isinstance(type_, OptionType)
    inner = type_.of if isinstance(type_, OptionType) else type_
    match inner:
        case NatType():
            if isinstance(source, ir.Read | ir.Entry) and _is_nat(source.type):
                return ""  # It was range-checked when it was stored.
            test = f"{value} < 0"
        case IntType(low, high):
            test = f"({value} < {low} || {value} > {high})"
        case BoolType() | EnumType() | NumberType() | ProcessType() | SetType() | MapType():
            return ""
        case _:
            assert_never(inner)
    return f"if ({value} != {emit_none(type_)} && {test}) goto failed;" if optional else f"if ({test}) goto failed;"


def _is_nat(type_: Type) -> bool:
    return isinstance(type_.of if isinstance(type_, OptionType) else type_, NatType)


def _emit_assign(statement: ir.Assign, emitter: Emitter) -> str:
    variable = emitter.kind.variable(statement.variable)
    assert emitter.context.mine is not None
    target = emitter.context.mine[variable.name]
    type_ = variable.type
    if not isinstance(type_, MapType):
        return f"{target} = {emitter.translate(statement.value)}; {_emit_range_check(target, type_, statement.value)}"
    size = emitter.layout.model.size(type_.key.kind)
    value, key = fresh_name("v"), fresh_name("k")
    if statement.key is not None:
        check = _emit_range_check(value, type_.value, statement.value)
        # Evaluate the key last, as the reference semantics does, although the order has no effect.
        return (
            f"{{ {c_type(type_.value)} {value} = {emitter.translate(statement.value)}; {check} "
            f"{target}[{emitter.translate(statement.key)}] = {value}; }}"
        )
    loop = f"for (int64_t {key} = 0; {key} < {size}; {key}++)"
    if isinstance(statement.value.type, MapType):
        copied = fresh_name("m")
        read = f"{copied}[{key}] = {emit_map_entry(statement.value, key, emitter.context)};"
        check = _emit_range_check(f"{copied}[{key}]", type_.value, None)
        return (
            f"{{ {c_type(type_.value)} {copied}[{size}]; {loop} {{ {read} {check} }} "
            f"{loop} {target}[{key}] = {copied}[{key}]; }}"
        )
    check = _emit_range_check(value, type_.value, statement.value)
    declaration = f"{c_type(type_.value)} {value} = {emitter.translate(statement.value)};"
    return f"{{ {declaration} {check} {loop} {target}[{key}] = {value}; }}"


class _MessageArguments(NamedTuple):
    """The C code that evaluates the arguments of a message."""

    declarations: str
    codes: list[str]
    fit_condition: str


def _emit_arguments(message: str, arguments: tuple[ir.Expression, ...], emitter: Emitter) -> _MessageArguments:
    """Return C declarations of a message's arguments, their codes, and a condition that all of them fit.

    If an argument exceeds its cap, the step is marked as beyond a bound and the message is not sent.
    """
    declared = emitter.layout.model.protocol.message(message)
    lines, codes, fits = [], [], []
    for position, (argument, (parameter, type_)) in enumerate(zip(arguments, declared.parameters, strict=True)):
        name = fresh_name("a")
        lines.append(
            f"{c_type(type_)} {name} = {emitter.translate(argument)}; {_emit_range_check(name, type_, argument)}"
        )
        codes.append(to_code(type_, name))
        cap = emitter.layout.model.caps.arguments.get((message, position))
        if cap is not None:
            bound = emitter.bounds.index(f"{message}.{parameter} <= {cap}")
            limit = emit_limit(cap, emitter.layout.model.faulty_caps.arguments.get((message, position)))
            exceeded, within = f"{name} > {limit}", f"{name} <= {cap}"
            if isinstance(type_, OptionType):
                within = f"({name} == {emit_none(type_)} || {within})"
            lines.append(f"if (beyond < 0 && {exceeded}) beyond = {bound};")
            fits.append(within)
    return _MessageArguments(" ".join(lines), codes, " && ".join(fits) or "1")


def _emit_send(message: str, arguments: tuple[ir.Expression, ...], receiver: str, emitter: Emitter) -> str:
    declarations, codes, fits = _emit_arguments(message, arguments, emitter)
    return f"{declarations} if ({fits}) {{ {_emit_enqueue(message, codes, receiver, emitter)} }}"


def _emit_enqueue(message: str, codes: list[str], receiver: str, emitter: Emitter) -> str:
    sending = emitter.layout.sending(message)
    assert sending is not None
    row = emitter.layout.rows[emitter.layout.model.kind_index[emitter.kind.name]]
    if emitter.layout.model.network.is_growing_set:
        sent = row.blocks[f"sent_{message}"]
        cell = flat_cell(sent, codes if sending.broadcast_only else [*codes, receiver])
        return emit_set_bit(sent, "y", cell)
    kind = sending.message.receiver
    first = next(f for m, f, _ in emitter.layout.code_ranges(emitter.kind.name, kind) if m.name == message)
    index = "0"
    for position, code in enumerate(codes):
        size = emitter.layout.argument_size(sending.message, position)
        index = f"({index}) * {size} + (uint64_t)({code})"
    return f"overflow |= !put_{kind_name(emitter.kind.name)}___{kind}(y, {receiver}, {first} + {index});"


def _emit_broadcast(statement: ir.Broadcast, emitter: Emitter) -> str:
    layout = emitter.layout
    sending = layout.sending(statement.message)
    assert sending is not None
    kind = sending.message.receiver
    size = layout.model.size(kind)
    others = size - 1 if kind == emitter.kind.name else size
    if others == 0:
        return ";"
    declarations, codes, fits = _emit_arguments(statement.message, statement.arguments, emitter)
    if sending.broadcast_only and layout.model.network.is_growing_set:
        sent = _emit_enqueue(statement.message, codes, "0", emitter)
        return f"{{ {declarations} if ({fits}) {{ {sent} }} }}"
    to = fresh_name("to")
    skip = f"if ({to} != me) " if kind == emitter.kind.name else ""
    sent = _emit_enqueue(statement.message, codes, to, emitter)
    return f"{{ {declarations} if ({fits}) for (int64_t {to} = 0; {to} < {size}; {to}++) {skip}{{ {sent} }} }}"


# Events ----------------------------------------------------------------------------------------------------------


@immutable
class EventFunction:
    """The C function for one event. Its parameters are those of the event, preceded by the sender for a message."""

    name: str
    kind: ir.ProcessKind
    handlers: tuple[ir.Handler, ...]
    parameters: tuple[Type, ...]


def iter_assigned_variables(body: tuple[ir.Statement, ...], emitter: Emitter) -> Iterator[str]:
    """Yield the variables that `body` assigns, including those in the procedures that it calls."""
    nodes = walk_with_callees(emitter.layout.model.protocol, body)
    return (node.variable for node in nodes if isinstance(node, ir.Assign))


def emit_event_function(function: EventFunction, emitter: Emitter) -> str:
    kind, ending = function.kind, emitter.ending
    arguments = "".join(f", {c_type(type_)} x{i}" for i, type_ in enumerate(function.parameters))
    choosing = {
        position: _emit_choosing_handler(function, position, emitter) for position in range(len(function.handlers))
    }
    lines = [
        *(helper for helper, _ in choosing.values() if helper),
        (
            f"static {ending.result} {function.name}(struct worker *w, const uint64_t *from, const uint64_t *base, "
            f"uint64_t *y, int64_t me, uint32_t step{arguments})"
        ),
        "{",
        "    uint64_t taken[COVER_WORDS] = {0};",
        "    int beyond = -1, overflow = 0;",
        "    (void)beyond; (void)overflow; (void)me;",
    ]
    mine = {variable.name: f"v_{variable.name}" for variable in kind.variables}
    lines += ["    " + emit_load(variable, emitter) for variable in kind.variables]
    inner = replace(emitter, context=replace(emitter.context, kind=kind.name, me="me", mine=mine))
    for position, handler in enumerate(function.handlers):
        lines += ["    {", *(_emit_bindings(handler.event))]
        guard = "1" if handler.guard is None else inner.translate(handler.guard)
        lines.append(f"    if ({guard}) {{")
        if handler.choices:
            lines += [choosing[position][1](inner), "    return;", "    }", "    }"]
            continue
        lines.append(emit_block(handler.body, inner, handler.point))
        changed = dict.fromkeys(iter_assigned_variables(handler.body, emitter))
        for variable in kind.variables:
            if variable.name in changed:
                lines.append(_emit_store(variable, emitter))
        lines += ["    goto done;", "    }", "    }"]
    channel = ""
    if not emitter.layout.model.network.is_growing_set:
        channel = (
            f"    if (overflow && beyond < 0) beyond = "
            f"{emitter.bounds.index(f'channel <= {emitter.layout.model.channel}')};\n"
        )
    event = function.handlers[0].event
    if isinstance(event, ir.OnAction | ir.OnInput) or (
        isinstance(event, ir.OnMessage) and emitter.layout.model.network.is_growing_set
    ):
        lines.append(f"    {ending.idle} /* no handler runs, so the state is unchanged */")
    lines += [
        "done: __attribute__((unused));",
        f"{channel}    if (beyond >= 0) {ending.beyond.format(bound='(uint32_t)beyond')}",
        f"    {ending.ran.format(kind=kind_name(kind.name))}",
        "failed: __attribute__((unused));",
        f"    {ending.failed}",
        "}",
    ]
    return "\n".join(lines)


def _emit_choosing_handler(
    function: EventFunction, position: int, emitter: Emitter
) -> tuple[str, Callable[[Emitter], str]]:
    """Translate a handler that contains `choose`.

    Returns:
        A separate C function that takes the choices as extra arguments, and a generator of the loops that call it for
        each choice from the same starting row. Both are empty for a handler without `choose`.
    """
    handler = function.handlers[position]
    if not handler.choices:
        return "", lambda _: ""
    chosen = tuple(choice.local for choice in handler.choices)
    name = f"choice{position}_{function.name}"
    match handler.event:
        case ir.OnMessage():
            event: ir.Event = replace(handler.event, parameters=(*handler.event.parameters, *chosen))
        case ir.OnInput():
            event = replace(handler.event, parameters=(*handler.event.parameters, *chosen))
        case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
            event = ir.OnInput(name, chosen)
        case _:
            assert_never(handler.event)
    rest = tuple(statement for statement in handler.body if not isinstance(statement, ir.Choose))
    plain_handler = replace(handler, event=event, guard=None, body=rest)
    helper = EventFunction(
        name, function.kind, (plain_handler,), (*function.parameters, *(local.type for local in chosen))
    )
    arguments = "".join(f", x{i}" for i in range(len(function.parameters)))
    arguments += "".join(f", {local_name(local)}" for local in chosen)
    row = emitter.layout.rows[emitter.layout.model.kind_index[function.kind.name]]
    words = row.words

    def loops(inner: Emitter) -> str:
        text = f"copy_words(y, whole, {words}); {name}(w, from, base, y, me, step{arguments});"
        if (index := get_index(emitter.layout.model.protocol, handler)) is not None:
            # Each element of a timer is an action of its own. See `list_actions`.
            offset = f"(uint32_t){local_name(index)} * {emitter.layout.model.size(function.kind.name)}"
            add, subtract = (f"\n#ifdef MODEL_LIVENESS\nmodel_label {sign}= {offset};\n#endif\n" for sign in "+-")
            text = add + text + subtract
        for choice in reversed(handler.choices):
            assert isinstance(choice.local.type, ProcessType)
            size = emitter.layout.model.size(choice.local.type.kind)
            text = emit_set_loop(local_name(choice.local), inner.translate(choice.domain), size, text)
        return f"    uint64_t whole[{max(row.words, 1)}]; copy_words(whole, y, {words});\n    {{ {text} }}"

    return emit_event_function(helper, emitter), loops


def _emit_bindings(event: ir.Event) -> Iterator[str]:
    match event:
        case ir.OnMessage():
            locals_ = (event.sender, *event.parameters)
        case ir.OnInput():
            locals_ = event.parameters
        case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
            return
        case _:
            assert_never(event)
    for i, local in enumerate(locals_):
        yield f"    {c_type(local.type)} {local_name(local)} = x{i}; (void){local_name(local)};"


def emit_load(variable: ir.Variable, emitter: Emitter) -> str:
    """Return a C declaration that loads a variable from row `y`."""
    type_ = variable.type
    getter = field_name(emitter.kind.name, variable.name)
    name = f"v_{variable.name}"
    if isinstance(type_, MapType):
        size = emitter.layout.model.size(type_.key.kind)
        loop = f"for (int64_t key = 0; key < {size}; key++)"
        return f"{c_type(type_.value)} {name}[{size}]; {loop} {name}[key] = {getter}(y, key); (void){name};"
    return f"{c_type(type_)} {name} = {getter}(y); (void){name};"


def emit_limit(cap: int, lower: int | None) -> str:
    """Return a C expression for a bound, which may be lower while faults occur."""
    limits = (min(limit, 2**63 - 1) for limit in (cap if lower is None else lower, cap))
    return f"LIMIT({', '.join(map(str, limits))})"


def _emit_store(variable: ir.Variable, emitter: Emitter) -> str:
    """Return C code that stores a variable back into row `y`.

    A value beyond its bound ends the step, so the first such variable determines which bound is reported.
    """
    type_ = variable.type
    name, setter = f"v_{variable.name}", f"set_{field_name(emitter.kind.name, variable.name)}"
    place = emitter.kind.name, variable.name
    cap = emitter.layout.model.caps.variables.get(place)
    limit = emit_limit(cap or 0, emitter.layout.model.faulty_caps.variables.get(place))
    if not isinstance(type_, MapType):
        stored = f"{setter}(y, {name});"
        if (
            cap is None
            or isinstance(type_, SetType)
            or not is_number(type_.of if isinstance(type_, OptionType) else type_)
        ):
            return "    " + stored
        bound = emitter.bounds.index(f"{variable.name} <= {cap}")
        return f"    if ({name} > {limit}) {emitter.ending.beyond.format(bound=bound)} {stored}"
    size = emitter.layout.model.size(type_.key.kind)
    loop = f"for (int64_t key = 0; key < {size}; key++)"
    check = ""
    if cap is not None:
        bound = emitter.bounds.index(f"{variable.name} <= {cap}")
        check = f"if ({name}[key] > {limit}) {emitter.ending.beyond.format(bound=bound)} "
    return f"    {loop} {{ {check}{setter}(y, key, {name}[key]); }}"
