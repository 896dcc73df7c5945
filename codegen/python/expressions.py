"""Translate expressions of the spec language to Python."""

from collections.abc import Mapping
from dataclasses import replace

from oneleader.codegen.python.names import allocate_name, attribute_name
from oneleader.codegen.python.values import format_literal
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.types import kind_of

# Python's precedence levels, lowest first. An operand is parenthesized if its level is below that of its context.
CONDITIONAL, OR, AND, NOT, COMPARED, UNION, INTERSECTION, SUM, PRODUCT, NEGATIVE, POSTFIX = range(11)
COMPARISONS = {ir.Comparison.EQUAL: "==", ir.Comparison.DIFFERENT: "!="}
SETS = {"+": ("|", UNION), "-": ("-", SUM), "&": ("&", INTERSECTION)}


@immutable
class Names:
    """The Python names in scope for an expression.

    Locals are keyed by identity and definitions by name. `now` names the current state, and `taken` holds the names
    that a new local must avoid.
    """

    locals: Mapping[int, str]
    definitions: Mapping[str, str]
    taken: frozenset[str]
    now: str = "now"

    def bind(self, local: ir.Local) -> tuple[str, Names]:
        """Choose a name for a local, and return it with the extended scope."""
        name = allocate_name(local.name, {*self.taken, *self.locals.values()})
        return name, replace(self, locals={**self.locals, local.identity: name})


class UnsupportedConstructError(Exception):
    """The spec uses a construct that code generation does not support."""


def translate_expression(expression: ir.Expression, names: Names, place: int = CONDITIONAL) -> str:
    """Translate an expression, in parentheses if its precedence is lower than `place`."""
    text, level = _translate(expression, names)
    return f"({text})" if level < place else text


OPPOSITE = {"==": "!=", "!=": "==", "<": ">=", ">=": "<", ">": "<=", "<=": ">"}


def translate_negation(expression: ir.Expression, names: Names) -> str:
    """Translate the negation of a condition."""
    match expression:
        case ir.Not(operand):
            return translate_expression(operand, names)
        case ir.Compare(comparison, left, right, span):
            return translate_expression(ir.Compare(ir.Comparison(OPPOSITE[comparison.value]), left, right, span), names)
        case _:
            return f"not {translate_expression(expression, names, NOT)}"


def _translate(expression: ir.Expression, names: Names) -> tuple[str, int]:
    def translate(part: ir.Expression, place: int = CONDITIONAL) -> str:
        return translate_expression(part, names, place)

    match expression:
        case ir.Constant(value):
            return format_literal(value), NEGATIVE if isinstance(value, int) and value < 0 else POSTFIX
        case ir.Local():
            return names.locals[expression.identity], POSTFIX
        case ir.Self():
            return f"{names.now}.me", POSTFIX
        case ir.Read(ir.Self(), variable):
            return f"{names.now}.{attribute_name(variable)}", POSTFIX
        case ir.Read(process, variable):  # Only the constants of other processes can be read.
            place = f'"{kind_of(process.type)}", "{attribute_name(variable)}"'
            return f"given_to({names.now}.everyone, {place}, {translate(process)})", POSTFIX
        case ir.Entry(of_map, key):
            return f"{translate(of_map, POSTFIX)}[{translate(key)}]", POSTFIX
        case ir.Not(ir.Member(element, inside)):
            return f"{translate(element, UNION)} not in {translate(inside, UNION)}", COMPARED
        case ir.Not(operand):
            return f"not {translate(operand, NOT)}", NOT
        case ir.Logical(ir.Connective.IMPLIES, left, right):
            return f"not {translate(left, NOT)} or {translate(right, OR)}", OR
        case ir.Logical(connective, left, right):
            level = AND if connective is ir.Connective.AND else OR
            return f"{translate(left, level)} {connective.value} {translate(right, level)}", level
        case ir.Compare():
            return _translate_comparison(expression, names), COMPARED
        case ir.Arithmetic(operator, left, right) if operator.notation is ir.Notation.CALL:
            return f"{operator.value}({translate(left)}, {translate(right)})", POSTFIX
        case ir.Arithmetic(operator, left, right):
            level = PRODUCT if operator.notation is ir.Notation.PRODUCT else SUM
            return f"{translate(left, level)} {operator.value} {translate(right, level + 1)}", level
        case ir.OneOf(value, alternatives):
            among = ", ".join(translate(alternative) for alternative in alternatives)
            return f"{translate(value, UNION)} in ({among}{',' if len(alternatives) == 1 else ''})", COMPARED
        case ir.Member(element, inside):
            return f"{translate(element, UNION)} in {translate(inside, UNION)}", COMPARED
        case ir.Subset(left, right):
            return f"{translate(left, UNION)} <= {translate(right, UNION)}", COMPARED
        case ir.SetOf(elements):
            listed = ", ".join(translate(element) for element in elements)
            return f"frozenset({{{listed}}})" if elements else "frozenset()", POSTFIX
        case ir.Everyone(of_set):
            return f'{names.now}.everyone["{of_set.of.kind}"]', POSTFIX
        case ir.Comprehension(variable, domain, condition):
            name, inner = names.bind(variable)
            return (
                (
                    f"frozenset({name} for {name} in {translate(domain, OR)} if "
                    f"{translate_expression(condition, inner, OR)})"
                ),
                POSTFIX,
            )
        case ir.SetOperation(operation, left, right):
            sign, level = SETS[operation.value]
            return f"{translate(left, level)} {sign} {translate(right, level + 1)}", level
        case ir.Size(inside):
            return f"len({translate(inside)})", POSTFIX
        case ir.Quantification(quantifier, variable, domain, body):
            name, inner = names.bind(variable)
            builtin = "any" if quantifier is ir.Quantifier.EXISTS else "all"
            return f"{builtin}({translate_expression(body, inner, OR)} for {name} in {translate(domain, OR)})", POSTFIX
        case ir.Conditional(condition, yes, no):
            return f"{translate(yes, OR)} if {translate(condition, OR)} else {translate(no)}", CONDITIONAL
        case ir.Neighbour(process, offset, of_process):
            moved = f"{translate(process, SUM)} {'+' if offset > 0 else '-'} {abs(offset)}"
            return f'({moved}) % len({names.now}.everyone["{of_process.kind}"])', PRODUCT
        case ir.Apply(definition, None | ir.Self(), arguments):
            call_arguments = [names.now, *map(translate, arguments)]
            return f"{names.definitions[definition]}({', '.join(call_arguments)})", POSTFIX
        case ir.IsArmed(_, timer):
            return f'"{timer}" in {names.now}.armed', COMPARED
        case ir.IsUp():
            return "True", POSTFIX
        case _:
            raise UnsupportedConstructError(f"`{show(expression)}` in a handler")


def _translate_comparison(expression: ir.Compare, names: Names) -> str:
    left, right = expression.left, expression.right
    sign = COMPARISONS.get(expression.comparison, expression.comparison.value)
    for item, other in ((left, right), (right, left)):
        if isinstance(other, ir.Constant) and other.value is None and expression.comparison in COMPARISONS:
            return f"{translate_expression(item, names, UNION)} {'is' if sign == '==' else 'is not'} None"
    return f"{translate_expression(left, names, UNION)} {sign} {translate_expression(right, names, UNION)}"
