"""Translate expressions to Lean. Booleans become propositions, sets become predicates, and numbers are naturals.

A value is coerced to the expected type, so `p` becomes `some p` where an option is required.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import assert_never

from oneleader.codegen.instance import Names
from oneleader.codegen.lean.names import LeanNames
from oneleader.codegen.lean.text import (
    APPLIED,
    ATOM,
    BINDER,
    FALSE,
    IFF,
    PRODUCT,
    SUM,
    TRUE,
    Bound,
    Text,
    application,
    apply_comparison,
    apply_left_associative,
    choice,
    conjunction,
    disjunction,
    function,
    implication,
    negation,
    quantify,
    set_of,
    value_name,
)
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.conditions import conjuncts
from oneleader.spec.immutable import immutable
from oneleader.spec.pairs import expand_pair_quantifier
from oneleader.spec.protocol import Protocol
from oneleader.spec.show import show
from oneleader.spec.traversal import contains_node, inline_definitions, list_free_locals

SIGNS = {
    ir.Comparison.LESS: "<",
    ir.Comparison.LESS_EQUAL: "≤",
    ir.Comparison.GREATER: ">",
    ir.Comparison.GREATER_EQUAL: "≥",
}


@immutable
class Context:
    """The context of an expression: the state, the names of `self` and the locals, and the identifier allocator.

    `after` names the state after a step, if there is one.
    """

    known: LeanNames
    names: Names
    me: str = "self"
    state: str = "s"
    after: str | None = None
    locals: Mapping[int, str] | None = None

    def bind_locals(self, *locals: ir.Local) -> tuple[Context, tuple[str, ...]]:
        """Return a nested context that binds the locals, and their names."""
        names = self.names.open_scope()
        bound_names = tuple(names.allocate(local.name) for local in locals)
        bound = {
            **(self.locals or {}),
            **{local.identity: name for local, name in zip(locals, bound_names, strict=True)},
        }
        return replace(self, names=names, locals=bound), bound_names

    def bind_fresh_name(self, wanted: str) -> tuple[Context, str]:
        """Return a nested context with a fresh name that nothing inside it can capture, and that name."""
        inner = replace(self, names=self.names.open_scope())
        return inner, inner.names.allocate(wanted)

    def field(self, *what: str) -> str:
        return f"{self.state}.{self.known.fields[what]}"


def translate_expression(expression: ir.Expression, place: Context, wanted: types.Type | None = None) -> Text:
    """Translate an expression to a value of the type `wanted`, or raise `InexpressibleError`."""
    if isinstance(wanted, types.OptionType) and not isinstance(expression.type, types.OptionType):
        return application("some", _translate(expression, place))
    return _translate(expression, place)


def _translate(expression: ir.Expression, place: Context) -> Text:
    known = place.known
    match expression:
        case ir.Constant(value, of):
            return _translate_constant(expression, place)
        case ir.Local(identity):
            return Text((place.locals or {})[identity])
        case ir.Self():
            return Text(place.me)
        case ir.Read(process, variable, _):
            assert isinstance(process.type, types.ProcessType)
            where = (process.type.kind, variable)
            name = known.given[where] if where in known.given else place.field("variable", *where)
            return application(name, _translate(process, place))
        case ir.Entry(of_map, key, _):
            whole = _translate(of_map, place)
            return Text(
                f"{whole.parenthesize_below(APPLIED)} {_translate(key, place).parenthesize_below(ATOM)}", APPLIED
            )
        case ir.Not(operand):
            return negation(_translate(operand, place))
        case ir.Logical(connective, left, right):
            item, other = _translate(left, place), _translate(right, place)
            match connective:
                case ir.Connective.AND:
                    return conjunction(item, other)
                case ir.Connective.OR:
                    return disjunction(item, other)
                case ir.Connective.IMPLIES:
                    return implication(item, other)
                case _:
                    assert_never(connective)
        case ir.Compare(comparison, left, right):
            return _translate_comparison(comparison, left, right, place)
        case ir.Arithmetic():
            return _translate_arithmetic(expression, place)
        case ir.OneOf(value, alternatives):
            return disjunction(*(translate_equality(value, item, place) for item in alternatives))
        case ir.Member(element, of_set):
            if not isinstance(element.type, types.OptionType):
                return translate_membership(of_set, _translate(element, place), place)
            inner, called = place.bind_fresh_name("it")
            assert isinstance(element.type.of, types.ProcessType)
            is_it = apply_comparison(_translate(element, place), "=", Text(f"some {called}", APPLIED))
            some = (Bound(called, known.translate_type(element.type.of)),)
            return quantify("∃", some, conjunction(is_it, translate_membership(of_set, Text(called), inner)))
        case ir.Subset(left, right):
            return _of_each(
                left.type,
                place,
                lambda n, at: implication(translate_membership(left, n, at), translate_membership(right, n, at)),
            )
        case ir.SetOf() | ir.Everyone() | ir.Comprehension() | ir.SetOperation():
            inner, name = place.bind_fresh_name("n")
            return function((name,), translate_membership(expression, Text(name), inner))
        case ir.Size(ir.Everyone(types.SetType(types.ProcessType(kind)))) if kind in known.ordered:
            return Text(f"many {known.kinds[kind]}", APPLIED)
        case ir.Size(
            ir.Comprehension(item, ir.Everyone(), ir.Compare(ir.Comparison.LESS, ir.Local(identity), process))
        ) if item.identity == identity:
            return application("rank", _translate(process, place))
        case ir.Size():
            raise known.refuse(
                f"`{show(expression)}`", "the Lean export does not support the size of a set here", expression.span
            )
        case ir.Quantification(quantifier, variable, domain, body):
            within, (name,) = place.bind_locals(variable)
            named = (Bound(name, known.translate_type(variable.type)),)
            return _quantify(
                quantifier, named, translate_membership(domain, Text(name), place), _translate(body, within)
            )
        case ir.Conditional(condition, yes, no, of):
            return choice(
                _translate(condition, place), translate_expression(yes, place, of), translate_expression(no, place, of)
            )
        case ir.Neighbour(process, offset):
            return application("successor" if offset == 1 else "predecessor", _translate(process, place))
        case ir.Apply():
            return _translate_application(expression, place)
        case ir.IsArmed(process, timer):
            assert isinstance(process.type, types.ProcessType)
            return application(place.field("timer", process.type.kind, timer), _translate(process, place))
        case ir.IsUp(process):
            assert isinstance(process.type, types.ProcessType)
            return is_up(process.type.kind, _translate(process, place), place)
        case ir.ElapsedTicks() | ir.IsPaused():
            raise known.refuse("time", "the Lean export does not model time", expression.span)
        case ir.Next(operand):
            assert place.after is not None
            return _translate(operand, replace(place, state=place.after, after=None))
        case ir.MessageQuantification():
            return _translate_in_flight(expression, place)
        case ir.LeaderQuantification(quantifier, process, token, body):
            within, (who, what) = place.bind_locals(process, token)
            led = application(place.field("led"), Text(who), Text(what))
            pair = (Bound(who, known.translate_type(process.type)), Bound(what, "Nat"))
            return _quantify(quantifier, pair, led, _translate(body, within))
        case _:
            assert_never(expression)


def _translate_constant(expression: ir.Constant, place: Context) -> Text:
    value = expression.value
    if value is None:
        return Text("none")
    if isinstance(value, bool):
        return TRUE if value else FALSE
    if isinstance(value, int):
        if value < 0:
            raise place.known.refuse(f"`{value}`", "the Lean export supports only natural numbers", expression.span)
        return Text(str(value))
    if isinstance(value, frozenset):
        return Text("fun _ => False", BINDER)
    of = expression.type.of if isinstance(expression.type, types.OptionType) else expression.type
    assert isinstance(of, types.EnumType)
    return Text(f"{place.known.enumerations[of.values]}.{value_name(value)}")


def _quantify(quantifier: ir.Quantifier, bound: tuple[Bound, ...], domain: Text, body: Text) -> Text:
    match quantifier:
        case ir.Quantifier.FORALL:
            return quantify("∀", bound, implication(domain, body))
        case ir.Quantifier.EXISTS:
            return quantify("∃", bound, conjunction(domain, body))
        case _:
            assert_never(quantifier)


def is_up(kind: str, process: Text, place: Context) -> Text:
    """Return the proposition that a process is up, which is `True` if no fault can take it down."""
    return application(place.field("up", kind), process) if ("up", kind) in place.known.fields else TRUE


# Comparisons ---------------------------------------------------------------------------------------------------------


def _translate_comparison(comparison: ir.Comparison, left: ir.Expression, right: ir.Expression, place: Context) -> Text:
    match comparison:
        case ir.Comparison.EQUAL:
            return translate_equality(left, right, place)
        case ir.Comparison.DIFFERENT:
            if isinstance(left.type, types.SetType | types.BoolType | types.MapType):
                return negation(translate_equality(left, right, place))
            return _compare_coerced(left, "≠", right, place)
        case ir.Comparison.LESS | ir.Comparison.LESS_EQUAL | ir.Comparison.GREATER | ir.Comparison.GREATER_EQUAL:
            first, second = _translate(left, place), _translate(right, place)
            if types.is_number(left.type):
                return apply_comparison(first, SIGNS[comparison], second)
            return apply_comparison(application("rank", first), SIGNS[comparison], application("rank", second))
        case _:
            assert_never(comparison)


def translate_equality(left: ir.Expression, right: ir.Expression, place: Context) -> Text:
    """Return the proposition that two values are equal. Sets are compared extensionally."""
    match left.type:
        case types.SetType():
            return _of_each(
                left.type,
                place,
                lambda n, at: _make_iff(translate_membership(left, n, at), translate_membership(right, n, at)),
            )
        case types.BoolType() if not isinstance(right.type, types.OptionType):
            return _make_iff(_translate(left, place), _translate(right, place))
        case types.MapType():
            raise place.known.refuse("a comparison of maps", "the Lean export can compare only map entries", left.span)
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
            | types.OptionType()
        ):
            return _compare_coerced(left, "=", right, place)
        case _:
            assert_never(left.type)


def _compare_coerced(left: ir.Expression, sign: str, right: ir.Expression, place: Context) -> Text:
    wanted = next((of for of in (left.type, right.type) if isinstance(of, types.OptionType)), None)
    return apply_comparison(translate_expression(left, place, wanted), sign, translate_expression(right, place, wanted))


def _make_iff(left: Text, right: Text) -> Text:
    if TRUE in (left, right):
        return right if left == TRUE else left
    if FALSE in (left, right):
        return negation(right if left == FALSE else left)
    return Text(f"{left.parenthesize_below(IFF + 1)} ↔ {right.parenthesize_below(IFF + 1)}", IFF)


# Sets ----------------------------------------------------------------------------------------------------------------


def _of_each(of: types.Type, place: Context, body: Callable[[Text, Context], Text]) -> Text:
    assert isinstance(of, types.SetType)
    inner, name = place.bind_fresh_name("n")
    return quantify("∀", (Bound(name, place.known.translate_type(of.of)),), body(Text(name), inner))


def translate_membership(of_set: ir.Expression, element: Text, place: Context) -> Text:
    """Return the proposition that a process is in a set. The process must not be optional."""
    match of_set:
        case ir.Everyone():
            return TRUE
        case ir.SetOf(elements):
            return disjunction(*(apply_comparison(element, "=", _translate(item, place)) for item in elements))
        case ir.Constant():
            return FALSE
        case ir.Comprehension(variable, domain, condition, _):
            bound = {**(place.locals or {}), variable.identity: element.parenthesize_below(ATOM)}
            return conjunction(
                translate_membership(domain, element, place), _translate(condition, replace(place, locals=bound))
            )
        case ir.SetOperation(operator, left, right, _):
            item, other = translate_membership(left, element, place), translate_membership(right, element, place)
            match operator:
                case ir.SetOperator.UNION:
                    return disjunction(item, other)
                case ir.SetOperator.DIFFERENCE:
                    return conjunction(item, negation(other))
                case ir.SetOperator.INTERSECTION:
                    return conjunction(item, other)
                case _:
                    assert_never(operator)
        case ir.Conditional(condition, yes, no, _):
            return choice(
                _translate(condition, place),
                translate_membership(yes, element, place),
                translate_membership(no, element, place),
            )
        case ir.Read() | ir.Local() | ir.Entry() | ir.Apply() | ir.Next():
            whole = _translate(of_set, place)
            return Text(f"{whole.parenthesize_below(APPLIED)} {element.parenthesize_below(ATOM)}", APPLIED)
        case _:
            raise TypeError(f"`{show(of_set)}` is no set")


# Numbers -------------------------------------------------------------------------------------------------------------


def _translate_arithmetic(expression: ir.Arithmetic, place: Context) -> Text:
    known = place.known
    if (pair := match_ballot(expression, known)) is not None:
        return application("ballot", _translate(pair[0], place), _translate(pair[1], place))
    left, right = _translate(expression.left, place), _translate(expression.right, place)
    match expression.operator:
        case ir.Operator.PLUS:
            return apply_left_associative(left, "+", right, SUM)
        case ir.Operator.TIMES:
            return apply_left_associative(left, "*", right, PRODUCT)
        case ir.Operator.MINUS:
            raise known.refuse(
                f"`{show(expression)}`",
                "the Lean export supports only natural numbers, without subtraction",
                expression.span,
            )
        case ir.Operator.MINIMUM:
            return application("min", left, right)
        case ir.Operator.MAXIMUM:
            return application("max", left, right)
        case _:
            assert_never(expression.operator)


def match_ballot(expression: ir.Expression, lean_names: LeanNames) -> tuple[ir.Expression, ir.Expression] | None:
    """Match the ballot `number * size(KIND) + size({n in KIND if n < process})`, and return the number and process."""
    match inline_definitions(
        expression, lean_names.protocol, keep=frozenset(lean_names.definitions) - _find_rank_definitions(lean_names)
    ):
        case ir.Arithmetic(
            ir.Operator.PLUS,
            ir.Arithmetic(ir.Operator.TIMES, number, ir.Size(ir.Everyone(types.SetType(types.ProcessType(kind))))),
            ir.Size(
                ir.Comprehension(
                    element,
                    ir.Everyone(types.SetType(types.ProcessType(same))),
                    ir.Compare(ir.Comparison.LESS, ir.Local(identity), process),
                )
            ),
        ) if kind == same and element.identity == identity:
            return number, process
        case _:
            return None


def _find_rank_definitions(lean_names: LeanNames) -> frozenset[str]:
    """Return the definitions whose body is the size of a set, such as the rank of a process."""
    return frozenset(
        definition.name for definition in lean_names.protocol.definitions if isinstance(definition.body, ir.Size)
    )


# Definitions, messages -----------------------------------------------------------------------------------------------


def _translate_application(expression: ir.Apply, place: Context) -> Text:
    known = place.known
    definition = known.protocol.definition(expression.definition)
    arguments = [
        translate_expression(a, place, p.type) for a, p in zip(expression.arguments, definition.parameters, strict=True)
    ]
    if definition.name not in known.definitions:
        of = definition.parameters[0].type
        assert isinstance(of, types.SetType)
        return application(
            known.quorums[of.of.kind], *(set_of(known.kinds[of.of.kind], argument) for argument in arguments)
        )
    implicit_arguments = [Text(place.state)] if reads_state(definition, known.protocol) else []
    if definition.kind is not None:
        implicit_arguments = [
            Text(place.state),
            Text(place.me) if expression.process is None else _translate(expression.process, place),
        ]
    return application(known.definitions[definition.name], *implicit_arguments, *arguments)


def reads_state(definition: ir.Definition, protocol: Protocol) -> bool:
    """Return whether a definition that belongs to no process type nevertheless reads the state."""
    if definition.kind is not None:
        return False
    return contains_node(inline_definitions(definition.body, protocol), ir.Read | ir.IsArmed | ir.IsUp)


def _translate_in_flight(expression: ir.MessageQuantification, place: Context) -> Text:
    if expression.is_beside:
        expression = expand_pair_quantifier(expression)
    if expression.later is not None:  # a monotonic set is unordered, so no message is ahead of another
        return TRUE if expression.quantifier is ir.Quantifier.FORALL else FALSE
    locals = (expression.sender, expression.receiver, *expression.parameters)
    inside, names = place.bind_locals(*locals)
    substitution, rest = _apply_one_point_rule(expression, locals, inside)
    bound = {
        **(inside.locals or {}),
        **{identity: value.parenthesize_below(ATOM) for identity, value in substitution.items()},
    }
    inside = replace(inside, locals=bound)
    remaining = tuple(
        Bound(name, place.known.translate_type(item.type))
        for name, item in zip(names, locals, strict=True)
        if item.identity not in substitution
    )
    carried = (substitution.get(item.identity, Text(name)) for name, item in zip(names, locals, strict=True))
    sent = application(place.field("message", expression.message), *carried)
    return _quantify(expression.quantifier, remaining, sent, conjunction(*(_translate(item, inside) for item in rest)))


def _apply_one_point_rule(
    expression: ir.MessageQuantification, locals: tuple[ir.Local, ...], inside: Context
) -> tuple[dict[int, Text], list[ir.Expression]]:
    """Apply the one-point rule to an existential quantifier over messages.

    For example, a message whose sender equals `n` is stated directly in terms of `n`. This helps Lean, which finds such
    messages by matching terms.

    Returns:
        The values of the eliminated variables by identity, and the remaining conjuncts.
    """
    if expression.quantifier is ir.Quantifier.FORALL:
        return {}, [expression.body]
    bound_identities = {variable.identity for variable in locals}
    substitution: dict[int, Text] = {}
    rest: list[ir.Expression] = []
    for part in conjuncts(expression.body):
        if isinstance(part, ir.Compare) and part.comparison is ir.Comparison.EQUAL:
            sides = ((part.left, part.right), (part.right, part.left))
            for variable, value in sides:
                is_free = isinstance(variable, ir.Local) and variable.identity in bound_identities - substitution.keys()
                is_known = not bound_identities & {other.identity for other in list_free_locals(value)}
                if (
                    is_free
                    and is_known
                    and variable.type == value.type
                    and isinstance(variable.type, types.NatType | types.ProcessType)
                ):
                    assert isinstance(variable, ir.Local)
                    substitution[variable.identity] = _translate(value, inside)
                    break
            else:
                rest.append(part)
        else:
            rest.append(part)
    return substitution, rest
