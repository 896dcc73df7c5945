"""Translate statements of the spec language to Python. The generated code calls the current step `now`."""

from collections.abc import Iterator, Mapping

from oneleader.codegen.python.expressions import (
    UNION,
    Names,
    UnsupportedConstructError,
    translate_expression,
    translate_negation,
)
from oneleader.codegen.python.names import attribute_name, class_name
from oneleader.codegen.python.quoting import INDENT
from oneleader.codegen.python.values import add_range_check
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.types import MapType, OptionType, Type


@immutable
class Emission:
    """The context for translating the statements of one process type. `python_names` names the procedures."""

    kind: ir.ProcessKind
    messages: Mapping[str, ir.Message]
    procedures: Mapping[str, ir.Procedure]
    python_names: Mapping[str, str]


def translate_block(
    statements: tuple[ir.Statement, ...], emission: Emission, names: Names, indent: int = 1
) -> Iterator[str]:
    """Yield the indented lines of a block. A local that a statement binds is in scope for the later statements."""
    has_lines = False
    for statement in statements:
        names, lines = _translate_statement(statement, emission, names)
        for line in lines:
            has_lines = True
            yield INDENT * indent + line
    if not has_lines:
        yield f"{INDENT * indent}pass"


def _translate_statement(statement: ir.Statement, emission: Emission, names: Names) -> tuple[Names, list[str]]:
    """Translate one statement, and return the scope after it and its lines."""

    def text(expression: ir.Expression) -> str:
        return translate_expression(expression, names)

    match statement:
        case ir.Assign(variable, key, value):
            lines = [_translate_assignment(statement, emission, names)]
            if (timer := emission.kind.variable(variable).arms) is not None:
                assert key is not None and isinstance(value, ir.Constant)
                lines.append(f'now.{"reset" if value.value else "stop"}(f"{timer}[{{{text(key)}}}]")')
            return names, lines
        case ir.If(arms):
            lines = []
            for index, arm in enumerate(arms):
                if arm.condition is None:
                    lines.append("else:")
                else:
                    lines.append(f"{'elif' if index else 'if'} {text(arm.condition)}:")
                lines += translate_block(arm.body, emission, names)
            return names, lines
        case ir.Send(message, arguments, receiver):
            declared = emission.messages[message]
            to = text(receiver)
            line = f'now.send("{declared.receiver}", {to}, {_construct_message(declared, arguments, names)})'
            if isinstance(receiver.type, OptionType) and _may_fail(declared, arguments, names):
                return names, [f"if {translate_expression(receiver, names, UNION)} is not None:", INDENT + line]
            return names, [line]
        case ir.Broadcast(message, arguments):
            declared = emission.messages[message]
            everyone = f'now.everyone["{declared.receiver}"]'
            is_own = declared.receiver == emission.kind.name
            others = everyone + (" - {now.me}" if is_own else "")
            line = f'now.broadcast("{declared.receiver}", {others}, {_construct_message(declared, arguments, names)})'
            if is_own and _may_fail(declared, arguments, names):
                return names, [f"if len({everyone}) > 1:", INDENT + line]
            return names, [line]
        case ir.Reset(timer) if emission.kind.timer(timer).index is not None:
            return names, []  # A node runs only the elements of an indexed timer.
        case ir.Reset(timer, _, since):
            since_argument = f', "{since}"' if since is not None else ""
            return names, [f'now.reset("{timer}"{since_argument})']
        case ir.Stop(timer):
            return names, [f'now.stop("{timer}")']
        case ir.Let(local, value):
            name, inner = names.bind(local)
            return inner, [f"{name} = {text(value)}"]
        case ir.For(variable, domain, body):
            name, inner = names.bind(variable)
            return names, [f"for {name} in sorted({text(domain)}):", *translate_block(body, emission, inner)]
        case ir.Call(procedure, arguments):
            parameters = emission.procedures[procedure].parameters
            values = [add_range_check(text(a), p.type, a) for a, p in zip(arguments, parameters, strict=True)]
            return names, [f"{emission.python_names[procedure]}({', '.join(('now', *values))})"]
        case ir.Assert(condition):
            description = f"assert {show(condition)}".replace('"', "'")
            return names, [f"if {translate_negation(condition, names)}:", f'{INDENT}raise Impossible("{description}")']
        case ir.Unreachable():
            return names, ['raise Impossible("unreachable")']
        case ir.Pass():
            return names, ["pass"]
        case ir.Wait() | ir.Choose():
            raise UnsupportedConstructError("waiting messages and nondeterministic choices")


def _translate_assignment(statement: ir.Assign, emission: Emission, names: Names) -> str:
    variable = emission.kind.variable(statement.variable)
    value = translate_expression(statement.value, names)
    target = f"now.{attribute_name(variable.name)}"
    stored: Type = variable.type
    if not isinstance(stored, MapType) or (statement.key is None and isinstance(statement.value.type, MapType)):
        return f"{target} = {add_range_check(value, stored, statement.value)}"
    entry = add_range_check(value, stored.value, statement.value)
    if statement.key is None:
        return f'{target} = ({entry},) * len(now.everyone["{stored.key.kind}"])'
    return f"{target} = replaced({target}, {translate_expression(statement.key, names)}, {entry})"


def _may_fail(message: ir.Message, arguments: tuple[ir.Expression, ...], names: Names) -> bool:
    """Return whether an argument needs a range check, which must not fail if the message has no recipient."""
    values = zip(arguments, message.parameters, strict=True)
    return any(
        add_range_check(text := translate_expression(argument, names), type_, argument) != text
        for argument, (_, type_) in values
    )


def _construct_message(message: ir.Message, arguments: tuple[ir.Expression, ...], names: Names) -> str:
    values = (
        f"{attribute_name(name)}={add_range_check(translate_expression(argument, names), type_, argument)}"
        for argument, (name, type_) in zip(arguments, message.parameters, strict=True)
    )
    return f"{class_name(message.name)}({', '.join(values)})"
