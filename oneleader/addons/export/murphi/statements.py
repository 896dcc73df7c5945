"""Translate statements to Murphi code that updates the state in place."""

from dataclasses import dataclass, field
from typing import assert_never

from oneleader.addons.export.instance import Names, format_comment, quote
from oneleader.addons.export.murphi.expressions import Scope, translate_scalar, translate_set, translate_value
from oneleader.addons.export.murphi.names import Tables, translate_type
from oneleader.addons.export.murphi.text import FALSE, TRUE, Code
from oneleader.addons.export.murphi.values import MapCode, OptionCode, SetCode, ValueCode, read_variable
from oneleader.addons.export.ranges import exceeds_type
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.source import Span
from oneleader.spec.traversal import contains_node, find_nodes, inline_definitions, walk_expression
from oneleader.spec.types import is_scalar, kind_of


@dataclass
class Body:
    """The body of a rule or procedure under construction, with its process type and its local declarations."""

    tables: Tables
    kind: str
    names: Names
    locals: dict[int, ValueCode] = field(default_factory=dict)
    declarations: list[str] = field(default_factory=list)

    @property
    def scope(self) -> Scope:
        return Scope(self.tables, Code("self"), self.locals, self.names)

    def declare(self, base_name: str, type_: types.Type) -> str:
        """Declare a local variable of a spec type, and return its name."""
        name = self.names.allocate(base_name)
        self.declarations.append(f"{name}: {translate_type(type_, None, self.tables)};")
        return name


def indent_lines(lines: list[str]) -> list[str]:
    return [f"  {line}" if line else line for line in lines]


def format_body(header: str, body: Body, lines: list[str], end: str = "end;") -> str:
    """Return the source of a rule or procedure, including its declarations."""
    declared = ["var", *indent_lines(body.declarations)] if body.declarations else []
    return "\n".join([header, *declared, "begin", *indent_lines(lines), end, ""])


def emit_error(reason: str, span: Span) -> str:
    where = f" (line {span.line})" if span.line else ""
    return f'error "{reason}{where}";'


def translate_block(these: tuple[ir.Statement, ...], body: Body) -> list[str]:
    """Translate a block of statements to lines."""
    lines: list[str] = []
    for statement in these:
        lines += _translate_statement(statement, body)
    return lines


def _translate_statement(statement: ir.Statement, body: Body) -> list[str]:
    tables, scope = body.tables, body.scope
    match statement:
        case ir.If():
            lines: list[str] = []
            for position, arm in enumerate(statement.arms):
                if arm.condition is None:
                    lines.append("else")
                else:
                    keyword = "elsif" if position else "if"
                    lines.append(f"{keyword} {translate_scalar(arm.condition, scope).text} then")
                lines += indent_lines(translate_block(arm.body, body))
            return [*lines, "end;"]
        case ir.Assign():
            return _assign(statement, body)
        case ir.Send():
            return _send(statement, body)
        case ir.Broadcast():
            return _broadcast(statement, body)
        case ir.Reset(timer):
            return [f"{tables.kinds[body.kind].states}[self].{tables.kinds[body.kind].armed[timer]} := true;"]
        case ir.Stop(timer):
            return [f"{tables.kinds[body.kind].states}[self].{tables.kinds[body.kind].armed[timer]} := false;"]
        case ir.Let():
            type_ = statement.local.type
            place = body.declare(statement.local.name, type_)
            lines = store(place, type_, translate_value(statement.value, scope), body)
            body.locals[statement.local.identity] = read_variable(place, type_)
            return lines
        case ir.For():
            return _translate_for(statement, body)
        case ir.Call():
            return _call(statement, body)
        case ir.Pass():
            return []
        case ir.Assert():
            condition = translate_scalar(statement.condition, scope)
            if condition == TRUE:
                return []
            lines = [f"if !{condition.as_operand()} then", f"  {emit_error('the assertion is false', statement.span)}"]
            return [*lines, "end;"]
        case ir.Unreachable():
            return [emit_error("unreachable code was reached", statement.span)]
        case ir.Wait() | ir.Choose():
            raise TypeError(f"{type(statement).__name__} has been refused")
        case _:
            assert_never(statement)


# Storing -------------------------------------------------------------------------------------------------------------


def store(place: str, type_: types.Type, what: ValueCode, body: Body) -> list[str]:
    """Return the lines that store a value. Each entry may depend on the same entry of `place`, but on no other."""
    match type_:
        case types.OptionType():
            option = OptionCode(TRUE, what) if isinstance(what, Code) else what
            assert isinstance(option, OptionCode)
            if option.is_present == TRUE:
                return [f"{place} := {option.value.text};"]
            if option.is_present == FALSE:
                return [f"undefine {place};"]
            some = [f"if {option.is_present.text} then", f"  {place} := {option.value.text};"]
            return [*some, "else", f"  undefine {place};", "end;"]
        case types.SetType(types.ProcessType(kind)):
            assert isinstance(what, SetCode)
            if what.place is not None:
                return [f"{place} := {what.place};"]
            name = body.names.open_scope().allocate(kind[:1])
            contains = what.contains(Code(name))
            loop = f"for {name}: {body.tables.kinds[kind].type} do"
            return [loop, f"  {place}[{name}] := {contains.text};", "end;"]
        case types.MapType(types.ProcessType(kind), inner):
            assert isinstance(what, MapCode)
            name = body.names.allocate(kind[:1])
            entry = store(f"{place}[{name}]", inner, what.entry(Code(name)), body)
            return [f"for {name}: {body.tables.kinds[kind].type} do", *indent_lines(entry), "end;"]
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
        ):
            assert isinstance(what, Code)
            return [f"{place} := {what.text};"]
        case _:
            assert_never(type_)


def emit_range_check(
    given: Code | OptionCode, type_: types.Type, interval: tuple[int, int], reason: str, span: Span
) -> list[str]:
    """Return the lines that report an error if a number is outside its type, unless `interval` rules that out."""
    inner = types.find_numeric_type(type_)
    if not exceeds_type(interval, inner):
        return []
    option = OptionCode(TRUE, given) if isinstance(given, Code) else given
    if option.is_present == FALSE:
        return []
    number = option.value.as_operand()
    violation = f"{number} < 0"
    if isinstance(inner, types.IntType):
        violation = f"{number} < {inner.low} | {number} > {inner.high}"
    if option.is_present != TRUE:
        violation = f"{option.is_present.as_operand()} & ({violation})"
    return [f"if {violation} then", f"  {emit_error(reason, span)}", "end;"]


def _assign(statement: ir.Assign, body: Body) -> list[str]:
    tables = body.tables
    protocol = tables.instance.protocol
    declared = protocol.kind(body.kind).variable(statement.variable).type
    stored: types.Type = declared
    if isinstance(declared, types.MapType) and not (
        statement.key is None and isinstance(statement.value.type, types.MapType)
    ):
        stored = declared.value
    place = f"{tables.kinds[body.kind].states}[self].{tables.kinds[body.kind].fields[statement.variable]}"
    lines: list[str] = []
    if statement.key is not None:
        place = f"{place}[{_translate_key(statement, stored, lines, body)}]"
    if isinstance(stored, types.SetType) and (statement.key is not None or not isinstance(declared, types.MapType)):
        return lines + _assign_set(statement, stored, place, body)
    written = inline_definitions(statement.value, protocol)
    new_value = translate_value(statement.value, body.scope)
    given = tables.ranges.assigned.get((body.kind, statement), (0, 0))
    if isinstance(new_value, Code | OptionCode):
        reason = f"{statement.variable} is out of its range"
        lines += emit_range_check(new_value, stored, given, reason, statement.span)
    if stored is not declared and statement.key is None:
        # The same value is stored under every key, so it must not change during the loop.
        if _reads_variable(written, statement.variable):
            copy = body.declare(f"new_{statement.variable}", stored)
            lines += store(copy, stored, new_value, body)
            new_value = read_variable(copy, stored)
        assert isinstance(declared, types.MapType)
        name = body.names.allocate(declared.key.kind[:1])
        entry = store(f"{place}[{name}]", stored, new_value, body)
        return [*lines, f"for {name}: {tables.kinds[declared.key.kind].type} do", *indent_lines(entry), "end;"]
    return lines + store(place, stored, new_value, body)


def _translate_key(statement: ir.Assign, stored: types.Type, lines: list[str], body: Body) -> str:
    """Translate the key of a map. It is copied first if storing a set under it could change it."""
    assert statement.key is not None
    key = translate_scalar(statement.key, body.scope)
    if isinstance(stored, types.SetType) and _reads_variable(
        inline_definitions(statement.key, body.tables.instance.protocol), statement.variable
    ):
        copy = body.declare("key", types.ProcessType(kind_of(statement.key.type)))
        lines.append(f"{copy} := {key.text};")
        return copy
    return key.text


def _assign_set(statement: ir.Assign, type_: types.SetType, place: str, body: Body) -> list[str]:
    protocol = body.tables.instance.protocol
    own: ir.Expression = ir.Read(ir.Self(types.ProcessType(body.kind)), statement.variable, type_)
    if statement.key is not None:
        set_type = protocol.kind(body.kind).variable(statement.variable).type
        own = ir.Entry(
            ir.Read(ir.Self(types.ProcessType(body.kind)), statement.variable, set_type), statement.key, type_
        )
    match statement.value:
        case ir.SetOperation(operator=operator, left=left, right=ir.SetOf(elements=(element,))) if left == own:
            if operator is not ir.SetOperator.INTERSECTION:
                held_now = "true" if operator is ir.SetOperator.UNION else "false"
                return [f"{place}[{translate_scalar(element, body.scope).text}] := {held_now};"]
        case _:
            pass
    written = inline_definitions(statement.value, protocol)
    new_value = translate_set(statement.value, body.scope)
    if new_value.place is None and not _is_pointwise(written, statement.variable, own):
        copy = body.declare(f"new_{statement.variable}", type_)
        lines = store(copy, type_, new_value, body)
        return [*lines, f"{place} := {copy};"]
    return store(place, type_, new_value, body)


def _is_pointwise(tree: ir.Expression, variable: str, own: ir.Expression) -> bool:
    """Return whether each element's membership in the new set reads only that element's membership in the old set."""
    if tree == own:
        return True
    if isinstance(tree, ir.SetOperation):
        return _is_pointwise(tree.left, variable, own) and _is_pointwise(tree.right, variable, own)
    return not _reads_variable(tree, variable)


# Loops and calls -----------------------------------------------------------------------------------------------------


def _translate_for(statement: ir.For, body: Body) -> list[str]:
    tables = body.tables
    kind = kind_of(statement.domain.type)
    domain = translate_set(statement.domain, body.scope)
    lines: list[str] = []
    written = inline_definitions(statement.domain, tables.instance.protocol)
    if any(isinstance(part, ir.Read) for part in walk_expression(written)) and _may_assign(statement.body, written):
        # The loop iterates over the value that the set had when the loop started.
        copy = body.declare("domain", statement.domain.type)
        lines += store(copy, statement.domain.type, domain, body)
        domain = read_set(copy, statement.domain.type)
    name = body.names.allocate(statement.variable.name)
    body.locals[statement.variable.identity] = Code(name)
    inner = translate_block(statement.body, body)
    contains = domain.contains(Code(name))
    if contains != TRUE:
        inner = [f"if {contains.text} then", *indent_lines(inner), "end;"]
    return [*lines, f"for {name}: {tables.kinds[kind].type} do", *indent_lines(inner), "end;"]


def read_set(place: str, type_: types.Type) -> SetCode:
    """Return the set that a Murphi variable holds."""
    stored_set = read_variable(place, type_)
    assert isinstance(stored_set, SetCode)
    return stored_set


def _may_assign(block: tuple[ir.Statement, ...], read: ir.Expression) -> bool:
    assignments = find_nodes(block, ir.Assign)
    return contains_node(block, ir.Call) or any(
        _reads_variable(read, assignment.variable) for assignment in assignments
    )


def _call(statement: ir.Call, body: Body) -> list[str]:
    tables = body.tables
    procedure = tables.instance.protocol.procedure(statement.procedure)
    lines: list[str] = []
    arguments = ["self"]
    for parameter, argument in zip(procedure.parameters, statement.arguments, strict=True):
        given = translate_value(argument, body.scope)
        if isinstance(given, Code | OptionCode):
            interval = tables.ranges.passed.get((procedure.name, parameter.identity), (0, 0))
            reason = f"{parameter.name} is out of its range"
            lines += emit_range_check(given, parameter.type, interval, reason, statement.span)
        arguments.append(translate_argument(parameter.type, given, parameter.name, lines, body))
    return [*lines, f"{tables.procedures[procedure.name]}({', '.join(arguments)});"]


def translate_argument(type_: types.Type, given: ValueCode, base_name: str, lines: list[str], body: Body) -> str:
    """Translate an argument of a procedure call, and append any setup to `lines`.

    A non-scalar is first copied to a variable, because a procedure must not see its argument change, and because Murphi
    can pass only variables.
    """
    if is_scalar(type_):
        assert isinstance(given, Code | OptionCode)
        return given.value.text if isinstance(given, OptionCode) else given.text
    copy = body.declare(base_name, type_)
    lines += store(copy, type_, given, body)
    return copy


def declare_parameters(parameters: list[tuple[str, types.Type]], body: Body) -> list[str]:
    """Return the Murphi declarations of parameters. Non-scalars are passed by reference."""
    return [
        f"{'' if is_scalar(type_) else 'var '}{name}: {translate_type(type_, None, body.tables)}"
        for name, type_ in parameters
    ]


def translate_procedure(
    name: str, kind: str, parameters: tuple[ir.Local, ...], these: tuple[ir.Statement, ...], tables: Tables
) -> str:
    """Translate a procedure of the spec."""
    body = Body(tables, kind, tables.names.open_scope())
    named = []
    for parameter in parameters:
        parameter_name = body.names.allocate(parameter.name)
        named.append((parameter_name, parameter.type))
        body.locals[parameter.identity] = read_variable(parameter_name, parameter.type)
    header = "; ".join([f"self: {tables.kinds[kind].type}", *declare_parameters(named, body)])
    return format_body(f"procedure {name}({header});", body, translate_block(these, body))


# Sending -------------------------------------------------------------------------------------------------------------


def _send(statement: ir.Send, body: Body) -> list[str]:
    receiver = translate_value(statement.receiver, body.scope)
    option = OptionCode(TRUE, receiver) if isinstance(receiver, Code) else receiver
    assert isinstance(option, OptionCode)
    if option.is_present == FALSE:
        return []
    lines: list[str] = []
    arguments = _translate_message_arguments(statement.message, statement.arguments, lines, body)
    call = f"{body.tables.senders[statement.message]}({', '.join(['self', option.value.text, *arguments])});"
    if option.is_present == TRUE:
        return [*lines, call]
    return [*lines, f"if {option.is_present.text} then", f"  {call}", "end;"]


def _broadcast(statement: ir.Broadcast, body: Body) -> list[str]:
    tables = body.tables
    receiver = tables.instance.protocol.message(statement.message).receiver
    to_own_kind = receiver == body.kind
    if to_own_kind and tables.instance.size(receiver) == 1:
        return []
    lines: list[str] = []
    arguments = _translate_message_arguments(statement.message, statement.arguments, lines, body)
    sender = tables.senders[statement.message]
    if statement.message in tables.broadcast_only:
        return [*lines, f"{sender}({', '.join(['self', *arguments])});"]
    name = body.names.allocate("receiver")
    call = f"{sender}({', '.join(['self', name, *arguments])});"
    inner = [f"if {name} != self then", f"  {call}", "end;"] if to_own_kind else [call]
    return [*lines, f"for {name}: {tables.kinds[receiver].type} do", *indent_lines(inner), "end;"]


def _translate_message_arguments(
    message: str, given: tuple[ir.Expression, ...], lines: list[str], body: Body
) -> list[str]:
    declared = body.tables.instance.protocol.message(message)
    return [
        translate_argument(type_, translate_value(argument, body.scope), name, lines, body)
        for argument, (name, type_) in zip(given, declared.parameters, strict=True)
    ]


def quote_source(span: Span, tables: Tables) -> str:
    """Return comment lines that quote the spec's source."""
    return format_comment("--", quote(tables.instance.protocol.source, span))


def _reads_variable(expression: ir.Expression, variable: str) -> bool:
    """Return whether an inlined expression from a handler reads the given variable of its process."""
    return any(read.variable == variable for read in find_nodes(expression, ir.Read))
