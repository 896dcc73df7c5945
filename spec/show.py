"""Print typed expressions and values in spec syntax."""

from __future__ import annotations

from typing import assert_never

from oneleader.spec.protocol import (
    Apply,
    Arithmetic,
    Compare,
    Comprehension,
    Conditional,
    Connective,
    Constant,
    ElapsedTicks,
    Entry,
    Everyone,
    Expression,
    IsArmed,
    IsPaused,
    IsUp,
    LeaderQuantification,
    Local,
    Logical,
    Member,
    MessageQuantification,
    Neighbour,
    Next,
    Not,
    Notation,
    OneOf,
    Operator,
    Quantification,
    Read,
    Self,
    SetOf,
    SetOperation,
    Size,
    Subset,
)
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
    Value,
)

# Precedence levels, from loosest to tightest. An operand is parenthesized if its level is lower than required.
IMPLIES, OR, AND, NOT, COMPARED, SUM, PRODUCT, NEGATIVE, POSTFIX = range(9)
LEVELS = {Connective.IMPLIES: IMPLIES, Connective.OR: OR, Connective.AND: AND}


def show(expression: Expression) -> str:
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


def show_value(value: Value, of: Type) -> str:
    """Return a value in spec syntax.

    A process is shown as its type and 1-based number, such as `node1`. The language has no map literals, so a map is
    shown as `{node1: 0, node2: 3}`.
    """
    match of:
        case OptionType(inner):
            return "none" if value is None else show_value(value, inner)
        case ProcessType(kind):
            return f"{kind}{value + 1}"
        case SetType(inner):
            return "{" + ", ".join(show_value(element, inner) for element in sorted(value)) + "}"
        case MapType(key, inner):
            entries = (f"{show_value(at, key)}: {show_value(entry, inner)}" for at, entry in enumerate(value))
            return "{" + ", ".join(entries) + "}"
        case BoolType() | EnumType() | NatType() | IntType() | NumberType():
            return str(value).lower() if isinstance(value, bool) else str(value)
        case _:
            assert_never(of)


def _show_operand(expression: Expression, min_level: int, last: bool) -> str:
    """Print an expression, in parentheses if its precedence is lower than `min_level`.

    `last` is true if nothing follows it. Otherwise a quantifier or conditional also needs parentheses, because it
    extends as far to the right as possible.
    """
    text, level = _show_bare(expression, last)
    if level < min_level:
        # Nothing follows the expression inside the parentheses.
        return f"({_show_bare(expression, True)[0]})"
    if isinstance(expression, Quantification | MessageQuantification | LeaderQuantification | Conditional) and not last:
        return f"({text})"
    return text


def _show_bare(expression: Expression, last: bool) -> tuple[str, int]:
    """Return the text of an expression without outer parentheses, and its precedence level."""
    match expression:
        case Constant():
            return _show_constant(expression)
        case Local():
            return expression.name, POSTFIX
        case Self():
            return "self", POSTFIX
        case Read():
            return _qualify(expression.process, expression.variable), POSTFIX
        case Entry():
            return f"{_show_operand(expression.map, POSTFIX, False)}[{show(expression.key)}]", POSTFIX
        case Not(Member() as member):
            return _show_binary(member.element, "not in", member.set, COMPARED, last)
        case Not(OneOf() as one_of):
            return f"{_show_operand(one_of.value, SUM, False)} not in {_show_set(one_of.alternatives)}", COMPARED
        case Not():
            return f"not {_show_operand(expression.operand, NOT, last)}", NOT
        case Logical():
            return _show_connective(expression, last)
        case Compare():
            return _show_binary(expression.left, expression.comparison.value, expression.right, COMPARED, last)
        case Arithmetic() if expression.operator.notation is Notation.CALL:
            return f"{expression.operator.value}({show(expression.left)}, {show(expression.right)})", POSTFIX
        case Arithmetic(Operator.MINUS, Constant(0)):
            return f"-{_show_operand(expression.right, NEGATIVE, last)}", NEGATIVE
        case Arithmetic():
            level = PRODUCT if expression.operator.notation is Notation.PRODUCT else SUM
            return _show_binary(expression.left, expression.operator.value, expression.right, level, last)
        case OneOf():
            return f"{_show_operand(expression.value, SUM, False)} in {_show_set(expression.alternatives)}", COMPARED
        case Member():
            return _show_binary(expression.element, "in", expression.set, COMPARED, last)
        case Subset():
            return _show_binary(expression.left, "<=", expression.right, COMPARED, last)
        case SetOf():
            return _show_set(expression.elements), POSTFIX
        case Everyone():
            return expression.type.of.kind, POSTFIX
        case Comprehension():
            domain = _show_operand(expression.domain, SUM, False)
            return f"{{{expression.variable.name} in {domain} if {show(expression.condition)}}}", POSTFIX
        case SetOperation():
            return _show_binary(expression.left, expression.operator.value, expression.right, SUM, last)
        case Size():
            return f"size({show(expression.set)})", POSTFIX
        case Quantification():
            variables, body = merge_quantifiers(expression)
            bound = ", ".join(variable.name for variable in variables)
            domain = show(expression.domain)
            return f"{expression.quantifier.value} {bound} in {domain}: {show(body)}", POSTFIX
        case MessageQuantification() | LeaderQuantification():
            over = f"{expression.quantifier.value} {show_over(expression)}"
            return f"{over}: {show(expression.body)}", POSTFIX
        case Conditional():
            condition, yes = show(expression.condition), show(expression.yes)
            return f"if {condition} then {yes} else {_show_operand(expression.no, IMPLIES, last)}", POSTFIX
        case Neighbour():
            name = "successor" if expression.offset == 1 else "predecessor"
            return f"{name}({show(expression.process)})", POSTFIX
        case Apply():
            return _show_call(expression), POSTFIX
        case ElapsedTicks():
            return _qualify(expression.process, f"elapsed({expression.timer})"), POSTFIX
        case IsPaused():
            return f"paused({show(expression.process)})", POSTFIX
        case IsArmed():
            return _qualify(expression.process, f"armed({expression.timer})"), POSTFIX
        case IsUp():
            return f"up({show(expression.process)})", POSTFIX
        case Next():
            return f"next({show(expression.operand)})", POSTFIX
        case _:
            assert_never(expression)


def show_over(expression: MessageQuantification | LeaderQuantification) -> str:
    """Return the binder of a quantifier over in-flight messages or past leaders."""
    if isinstance(expression, LeaderQuantification):
        return f"{expression.process.name} led with {expression.token.name}"

    def show_pattern(message: str, parameters: tuple[Local, ...]) -> str:
        names = dict.fromkeys(parameter.part_of or parameter.name for parameter in parameters)
        return f"{message}({', '.join(names)})"

    first = show_pattern(expression.message, expression.parameters)
    endpoints = f"from {expression.sender.name} to {expression.receiver.name}"
    relation = "beside" if expression.is_beside else "before"
    later = f" {relation} {show_pattern(*expression.later)}" if expression.later is not None else ""
    return f"{first} {endpoints}{later}"


def merge_quantifiers(expression: Quantification) -> tuple[tuple[Local, ...], Expression]:
    """Merge nested quantifiers of one kind and domain, as in `forall n, m in node`, into their variables and body."""
    variables = [expression.variable]
    body = expression.body
    while (
        isinstance(body, Quantification)
        and body.quantifier is expression.quantifier
        and body.domain == expression.domain
    ):
        variables.append(body.variable)
        body = body.body
    return tuple(variables), body


def _show_constant(expression: Constant) -> tuple[str, int]:
    value = expression.value
    if value == frozenset() and isinstance(expression.type, SetType):
        return "{}", POSTFIX
    if value is None:
        return "none", POSTFIX
    if isinstance(value, bool):
        return ("true" if value else "false"), POSTFIX
    if isinstance(value, int) and value < 0:
        return str(value), NEGATIVE
    return str(value), POSTFIX


def _show_connective(expression: Logical, last: bool) -> tuple[str, int]:
    level = LEVELS[expression.connective]
    # `and` and `or` group to the left, `implies` to the right.
    to_the_right = expression.connective is Connective.IMPLIES
    left = _show_operand(expression.left, level + to_the_right, False)
    right = _show_operand(expression.right, level + (not to_the_right), last)
    return f"{left} {expression.connective.value} {right}", level


def _show_binary(left: Expression, operator: str, right: Expression, level: int, last: bool) -> tuple[str, int]:
    """Print a binary operation. Sums and products are left-associative, and comparisons are non-associative."""
    on_the_left = level if level > COMPARED else level + 1
    return f"{_show_operand(left, on_the_left, False)} {operator} {_show_operand(right, level + 1, last)}", level


def _show_set(elements: tuple[Expression, ...]) -> str:
    return "{" + ", ".join(show(element) for element in elements) + "}"


def _qualify(process: Expression, what: str) -> str:
    return what if isinstance(process, Self) else f"{_show_operand(process, POSTFIX, False)}.{what}"


def _show_call(expression: Apply) -> str:
    # With several process types, the built-in majority is named `quorum:KIND`, but specs always write `quorum`.
    name = expression.definition.partition(":")[0]
    call = f"{name}({', '.join(show(argument) for argument in expression.arguments)})"
    return call if expression.process is None else _qualify(expression.process, call)
