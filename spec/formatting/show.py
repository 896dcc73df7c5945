"""Print typed expressions and values in spec syntax."""

from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.compound import spell

# Precedence levels, from loosest to tightest. An operand is parenthesized if its level is lower than required.
IMPLIES, OR, AND, NOT, COMPARED, SUM, PRODUCT, NEGATIVE, POSTFIX = range(9)
LEVELS = {ir.Connective.IMPLIES: IMPLIES, ir.Connective.OR: OR, ir.Connective.AND: AND}


def show(expression: ir.Expression) -> str:
    """Return the expression in spec syntax. Parsing the result in the original scope gives an equivalent expression."""
    return _show_operand(expression, IMPLIES, True)


def show_duration(milliseconds: int) -> str:
    """Format a duration in the largest suitable unit: whole minutes, seconds with at most one decimal, or ms."""
    for unit, unit_ms in (("min", 60_000), ("s", 1_000)):
        if (
            milliseconds >= unit_ms
            and milliseconds % (unit_ms // 10) == 0
            and (unit == "s" or milliseconds % unit_ms == 0)
        ):
            return f"{milliseconds / unit_ms:.12g} {unit}"
    return f"{milliseconds} ms"


def show_value(value: types.Value, type_: types.Type) -> str:
    """Return a value in spec syntax.

    A process is shown as its type and 1-based number, such as `node1`. The language has no map literals, so a map is
    shown as `{node1: 0, node2: 3}`.
    """
    match type_:
        case types.OptionType(inner):
            return "none" if value is None else show_value(value, inner)
        case types.ProcessType(kind):
            return f"{kind}{value + 1}"
        case types.SetType(inner):
            return "{" + ", ".join(show_value(element, inner) for element in sorted(value)) + "}"
        case types.MapType(key, inner):
            entries = (f"{show_value(at, key)}: {show_value(entry, inner)}" for at, entry in enumerate(value))
            return "{" + ", ".join(entries) + "}"
        case types.BoolType() | types.EnumType() | types.NatType() | types.IntType() | types.NumberType():
            return str(value).lower() if isinstance(value, bool) else str(value)
        case _:
            assert_never(type_)


def _show_operand(expression: ir.Expression, min_level: int, last: bool) -> str:
    """Print an expression, in parentheses if its precedence is lower than `min_level`.

    `last` is true if nothing follows it. Otherwise a quantifier or conditional also needs parentheses, because it
    extends as far to the right as possible.
    """
    text, level = _show_bare(expression, last)
    if level < min_level:
        # Nothing follows the expression inside the parentheses.
        return f"({_show_bare(expression, True)[0]})"
    if (
        isinstance(expression, ir.Quantification | ir.MessageQuantification | ir.LeaderQuantification | ir.Conditional)
        and not last
    ):
        return f"({text})"
    return text


def _show_bare(expression: ir.Expression, last: bool) -> tuple[str, int]:
    """Return the text of an expression without outer parentheses, and its precedence level."""
    match expression:
        case ir.Constant():
            return _show_constant(expression)
        case ir.Local():
            return expression.name, POSTFIX
        case ir.Self():
            return "self", POSTFIX
        case ir.Read():
            return _qualify(expression.process, expression.variable), POSTFIX
        case ir.Entry(ir.Read(process, arms=str(timer)), key):
            return _qualify(process, f"armed({timer}[{show(key)}])"), POSTFIX
        case ir.Entry():
            return f"{_show_operand(expression.map, POSTFIX, False)}[{show(expression.key)}]", POSTFIX
        case ir.Not(ir.Member() as member):
            return _show_binary(member.element, "not in", member.set, COMPARED, last)
        case ir.Not(ir.OneOf() as one_of):
            return f"{_show_operand(one_of.value, SUM, False)} not in {_show_set(one_of.alternatives)}", COMPARED
        case ir.Not():
            return f"not {_show_operand(expression.operand, NOT, last)}", NOT
        case ir.Logical():
            return _show_connective(expression, last)
        case ir.Compare():
            return _show_binary(expression.left, expression.comparison.value, expression.right, COMPARED, last)
        case ir.Arithmetic() if expression.operator.notation is ir.Notation.CALL:
            return f"{expression.operator.value}({show(expression.left)}, {show(expression.right)})", POSTFIX
        case ir.Arithmetic(ir.Operator.MINUS, ir.Constant(0)):
            return f"-{_show_operand(expression.right, NEGATIVE, last)}", NEGATIVE
        case ir.Arithmetic():
            level = PRODUCT if expression.operator.notation is ir.Notation.PRODUCT else SUM
            return _show_binary(expression.left, expression.operator.value, expression.right, level, last)
        case ir.OneOf():
            return f"{_show_operand(expression.value, SUM, False)} in {_show_set(expression.alternatives)}", COMPARED
        case ir.Member():
            return _show_binary(expression.element, "in", expression.set, COMPARED, last)
        case ir.Subset():
            return _show_binary(expression.left, "<=", expression.right, COMPARED, last)
        case ir.SetOf():
            return _show_set(expression.elements), POSTFIX
        case ir.Everyone():
            return expression.type.of.kind, POSTFIX
        case ir.Comprehension():
            domain = _show_operand(expression.domain, SUM, False)
            return f"{{{expression.variable.name} in {domain} if {show(expression.condition)}}}", POSTFIX
        case ir.SetOperation():
            return _show_binary(expression.left, expression.operator.value, expression.right, SUM, last)
        case ir.Size():
            return f"size({show(expression.set)})", POSTFIX
        case ir.Quantification():
            variables, body = merge_quantifiers(expression)
            bound = ", ".join(variable.name for variable in variables)
            domain = show(expression.domain)
            return f"{expression.quantifier.value} {bound} in {domain}: {show(body)}", POSTFIX
        case ir.MessageQuantification() | ir.LeaderQuantification():
            over = f"{expression.quantifier.value} {show_over(expression)}"
            return f"{over}: {show(expression.body)}", POSTFIX
        case ir.Conditional():
            condition, yes = show(expression.condition), show(expression.yes)
            return f"if {condition} then {yes} else {_show_operand(expression.no, IMPLIES, last)}", POSTFIX
        case ir.Neighbour():
            name = "successor" if expression.offset == 1 else "predecessor"
            return f"{name}({show(expression.process)})", POSTFIX
        case ir.Apply():
            return _show_call(expression), POSTFIX
        case ir.ElapsedTicks():
            return _qualify(expression.process, f"elapsed({_show_timer(expression)})"), POSTFIX
        case ir.IsPaused():
            return f"paused({show(expression.process)})", POSTFIX
        case ir.IsArmed():
            return _qualify(expression.process, f"armed({_show_timer(expression)})"), POSTFIX
        case ir.IsUp():
            return f"up({show(expression.process)})", POSTFIX
        case ir.Next():
            return f"next({show(expression.operand)})", POSTFIX
        case _:
            assert_never(expression)


def show_over(expression: ir.MessageQuantification | ir.LeaderQuantification) -> str:
    """Return the binder of a quantifier over in-flight messages or past leaders."""
    if isinstance(expression, ir.LeaderQuantification):
        return f"{expression.process.name} led with {expression.token.name}"

    def show_pattern(message: str, parameters: tuple[ir.Local, ...]) -> str:
        names = dict.fromkeys(parameter.part_of or parameter.name for parameter in parameters)
        return f"{message}({', '.join(names)})"

    first = show_pattern(expression.message, expression.parameters)
    endpoints = f"from {expression.sender.name} to {expression.receiver.name}"
    relation = "beside" if expression.is_beside else "before"
    later = f" {relation} {show_pattern(*expression.later)}" if expression.later is not None else ""
    return f"{first} {endpoints}{later}"


def merge_quantifiers(expression: ir.Quantification) -> tuple[tuple[ir.Local, ...], ir.Expression]:
    """Merge nested quantifiers of one kind and domain, as in `forall n, m in node`, into their variables and body."""
    variables = [expression.variable]
    body = expression.body
    while (
        isinstance(body, ir.Quantification)
        and body.quantifier is expression.quantifier
        and body.domain == expression.domain
    ):
        variables.append(body.variable)
        body = body.body
    return tuple(variables), body


def _show_constant(expression: ir.Constant) -> tuple[str, int]:
    value = expression.value
    if value == frozenset() and isinstance(expression.type, types.SetType):
        return "{}", POSTFIX
    if value is None:
        return "none", POSTFIX
    if isinstance(expression.type, types.ProcessType):
        return show_value(value, expression.type), POSTFIX
    if isinstance(value, bool):
        return ("true" if value else "false"), POSTFIX
    if isinstance(value, int) and value < 0:
        return str(value), NEGATIVE
    return str(value), POSTFIX


def _show_connective(expression: ir.Logical, last: bool) -> tuple[str, int]:
    level = LEVELS[expression.connective]
    # `and` and `or` group to the left, `implies` to the right.
    to_the_right = expression.connective is ir.Connective.IMPLIES
    left = _show_operand(expression.left, level + to_the_right, False)
    right = _show_operand(expression.right, level + (not to_the_right), last)
    return f"{left} {expression.connective.value} {right}", level


def _show_binary(left: ir.Expression, operator: str, right: ir.Expression, level: int, last: bool) -> tuple[str, int]:
    """Print a binary operation. Sums and products are left-associative, and comparisons are non-associative."""
    on_the_left = level if level > COMPARED else level + 1
    return f"{_show_operand(left, on_the_left, False)} {operator} {_show_operand(right, level + 1, last)}", level


def _show_set(elements: tuple[ir.Expression, ...]) -> str:
    return "{" + ", ".join(show(element) for element in elements) + "}"


def _show_timer(query: ir.IsArmed | ir.ElapsedTicks) -> str:
    return query.timer if query.key is None else f"{query.timer}[{show(query.key)}]"


def _qualify(process: ir.Expression, what: str) -> str:
    return what if isinstance(process, ir.Self) else f"{_show_operand(process, POSTFIX, False)}.{what}"


def _show_call(expression: ir.Apply) -> str:
    # With several process types, the built-in majority is named `quorum:KIND`, but specs always write `quorum`.
    name = "quorum" if expression.definition.startswith("quorum:") else spell(expression.definition)
    call = f"{name}({', '.join(show(argument) for argument in expression.arguments)})"
    return call if expression.process is None else _qualify(expression.process, call)
