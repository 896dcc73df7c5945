"""Translate expressions to Lean. Booleans become propositions, sets become predicates, and numbers are naturals.

A value is coerced to the expected type, so `p` becomes `some p` where an option is required.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import assert_never

from oneleader.addons.export.instance import Names
from oneleader.addons.export.lean.names import LeanNames
from oneleader.addons.export.lean.text import (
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
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.pairs import expand_pair_quantifier
from oneleader.spec.protocol import Protocol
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

    lean_names: LeanNames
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

    def bind_fresh_name(self, base_name: str) -> tuple[Context, str]:
        """Return a nested context with a fresh name that nothing inside it can capture, and that name."""
        inner = replace(self, names=self.names.open_scope())
        return inner, inner.names.allocate(base_name)

    def field(self, *what: str) -> str:
        return f"{self.state}.{self.lean_names.fields[what]}"


def translate_expression(expression: ir.Expression, context: Context, wanted: types.Type | None = None) -> Text:
    """Translate an expression to a value of the type `wanted`, or raise `InexpressibleError`."""
    if isinstance(wanted, types.OptionType) and not isinstance(expression.type, types.OptionType):
        return application("some", _translate(expression, context))
    return _translate(expression, context)


def _translate(expression: ir.Expression, context: Context) -> Text:
    lean_names = context.lean_names
    match expression:
        case ir.Constant(value, type_):
            return _translate_constant(expression, context)
        case ir.Local(identity):
            return Text((context.locals or {})[identity])
        case ir.Self():
            return Text(context.me)
        case ir.Read(process, variable, _):
            assert isinstance(process.type, types.ProcessType)
            where = (process.type.kind, variable)
            name = lean_names.given[where] if where in lean_names.given else context.field("variable", *where)
            return application(name, _translate(process, context))
        case ir.Entry(of_map, key, _):
            entries = _translate(of_map, context)
            return Text(
                f"{entries.parenthesize_below(APPLIED)} {_translate(key, context).parenthesize_below(ATOM)}", APPLIED
            )
        case ir.Not(operand):
            return negation(_translate(operand, context))
        case ir.Logical(connective, left, right):
            item, other = _translate(left, context), _translate(right, context)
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
            return _translate_comparison(comparison, left, right, context)
        case ir.Arithmetic():
            return _translate_arithmetic(expression, context)
        case ir.OneOf(value, alternatives):
            return disjunction(*(translate_equality(value, alternative, context) for alternative in alternatives))
        case ir.Member(element, of_set):
            if not isinstance(element.type, types.OptionType):
                return translate_membership(of_set, _translate(element, context), context)
            inner, called = context.bind_fresh_name("it")
            assert isinstance(element.type.of, types.ProcessType)
            is_it = apply_comparison(_translate(element, context), "=", Text(f"some {called}", APPLIED))
            binders = (Bound(called, lean_names.translate_type(element.type.of)),)
            return quantify("∃", binders, conjunction(is_it, translate_membership(of_set, Text(called), inner)))
        case ir.Subset(left, right):
            return _of_each(
                left.type,
                context,
                lambda n, at: implication(translate_membership(left, n, at), translate_membership(right, n, at)),
            )
        case ir.SetOf() | ir.Everyone() | ir.Comprehension() | ir.SetOperation():
            inner, name = context.bind_fresh_name("n")
            return function((name,), translate_membership(expression, Text(name), inner))
        case ir.Size(ir.Everyone(types.SetType(types.ProcessType(kind)))) if kind in lean_names.ordered:
            return Text(f"many {lean_names.kinds[kind]}", APPLIED)
        case ir.Size(
            ir.Comprehension(item, ir.Everyone(), ir.Compare(ir.Comparison.LESS, ir.Local(identity), process))
        ) if item.identity == identity:
            return application("rank", _translate(process, context))
        case ir.Size():
            raise lean_names.refuse(
                f"`{show(expression)}`", "the Lean export does not support the size of a set here", expression.span
            )
        case ir.Quantification(quantifier, variable, domain, body):
            within, (name,) = context.bind_locals(variable)
            named = (Bound(name, lean_names.translate_type(variable.type)),)
            return _quantify(
                quantifier, named, translate_membership(domain, Text(name), context), _translate(body, within)
            )
        case ir.Conditional(condition, yes, no, type_):
            return choice(
                _translate(condition, context),
                translate_expression(yes, context, type_),
                translate_expression(no, context, type_),
            )
        case ir.Neighbour(process, offset):
            return application("successor" if offset == 1 else "predecessor", _translate(process, context))
        case ir.Apply():
            return _translate_application(expression, context)
        case ir.IsArmed(process, timer):
            assert isinstance(process.type, types.ProcessType)
            return application(context.field("timer", process.type.kind, timer), _translate(process, context))
        case ir.IsUp(process):
            assert isinstance(process.type, types.ProcessType)
            return is_up(process.type.kind, _translate(process, context), context)
        case ir.ElapsedTicks() | ir.IsPaused():
            raise lean_names.refuse("time", "the Lean export does not model time", expression.span)
        case ir.Next(operand):
            assert context.after is not None
            return _translate(operand, replace(context, state=context.after, after=None))
        case ir.MessageQuantification():
            return _translate_in_flight(expression, context)
        case ir.LeaderQuantification(quantifier, process, token, body):
            within, (who, what) = context.bind_locals(process, token)
            led = application(context.field("led"), Text(who), Text(what))
            pair = (Bound(who, lean_names.translate_type(process.type)), Bound(what, "Nat"))
            return _quantify(quantifier, pair, led, _translate(body, within))
        case _:
            assert_never(expression)


def _translate_constant(expression: ir.Constant, context: Context) -> Text:
    value = expression.value
    if value is None:
        return Text("none")
    if isinstance(value, bool):
        return TRUE if value else FALSE
    if isinstance(value, int):
        if value < 0:
            raise context.lean_names.refuse(
                f"`{value}`", "the Lean export supports only natural numbers", expression.span
            )
        return Text(str(value))
    if isinstance(value, frozenset):
        return Text("fun _ => False", BINDER)
    type_ = expression.type.of if isinstance(expression.type, types.OptionType) else expression.type
    assert isinstance(type_, types.EnumType)
    return Text(f"{context.lean_names.enumerations[type_.values]}.{value_name(value)}")


def _quantify(quantifier: ir.Quantifier, bound: tuple[Bound, ...], domain: Text, body: Text) -> Text:
    match quantifier:
        case ir.Quantifier.FORALL:
            return quantify("∀", bound, implication(domain, body))
        case ir.Quantifier.EXISTS:
            return quantify("∃", bound, conjunction(domain, body))
        case _:
            assert_never(quantifier)


def is_up(kind: str, process: Text, context: Context) -> Text:
    """Return the proposition that a process is up, which is `True` if no fault can take it down."""
    return application(context.field("up", kind), process) if ("up", kind) in context.lean_names.fields else TRUE


# Comparisons ---------------------------------------------------------------------------------------------------------


def _translate_comparison(
    comparison: ir.Comparison, left: ir.Expression, right: ir.Expression, context: Context
) -> Text:
    match comparison:
        case ir.Comparison.EQUAL:
            return translate_equality(left, right, context)
        case ir.Comparison.DIFFERENT:
            if isinstance(left.type, types.SetType | types.BoolType | types.MapType):
                return negation(translate_equality(left, right, context))
            return _compare_coerced(left, "≠", right, context)
        case ir.Comparison.LESS | ir.Comparison.LESS_EQUAL | ir.Comparison.GREATER | ir.Comparison.GREATER_EQUAL:
            first, second = _translate(left, context), _translate(right, context)
            if types.is_number(left.type):
                return apply_comparison(first, SIGNS[comparison], second)
            return apply_comparison(application("rank", first), SIGNS[comparison], application("rank", second))
        case _:
            assert_never(comparison)


def translate_equality(left: ir.Expression, right: ir.Expression, context: Context) -> Text:
    """Return the proposition that two values are equal. Sets are compared extensionally."""
    match left.type:
        case types.SetType():
            return _of_each(
                left.type,
                context,
                lambda n, at: _make_iff(translate_membership(left, n, at), translate_membership(right, n, at)),
            )
        case types.BoolType() if not isinstance(right.type, types.OptionType):
            return _make_iff(_translate(left, context), _translate(right, context))
        case types.MapType():
            raise context.lean_names.refuse(
                "a comparison of maps", "the Lean export can compare only map entries", left.span
            )
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
            | types.OptionType()
        ):
            return _compare_coerced(left, "=", right, context)
        case _:
            assert_never(left.type)


def _compare_coerced(left: ir.Expression, sign: str, right: ir.Expression, context: Context) -> Text:
    option_type = next((type_ for type_ in (left.type, right.type) if isinstance(type_, types.OptionType)), None)
    return apply_comparison(
        translate_expression(left, context, option_type), sign, translate_expression(right, context, option_type)
    )


def _make_iff(left: Text, right: Text) -> Text:
    if TRUE in (left, right):
        return right if left == TRUE else left
    if FALSE in (left, right):
        return negation(right if left == FALSE else left)
    return Text(f"{left.parenthesize_below(IFF + 1)} ↔ {right.parenthesize_below(IFF + 1)}", IFF)


# Sets ----------------------------------------------------------------------------------------------------------------


def _of_each(type_: types.Type, context: Context, body: Callable[[Text, Context], Text]) -> Text:
    assert isinstance(type_, types.SetType)
    inner, name = context.bind_fresh_name("n")
    return quantify("∀", (Bound(name, context.lean_names.translate_type(type_.of)),), body(Text(name), inner))


def translate_membership(of_set: ir.Expression, element: Text, context: Context) -> Text:
    """Return the proposition that a process is in a set. The process must not be optional."""
    match of_set:
        case ir.Everyone():
            return TRUE
        case ir.SetOf(elements):
            return disjunction(*(apply_comparison(element, "=", _translate(item, context)) for item in elements))
        case ir.Constant():
            return FALSE
        case ir.Comprehension(variable, domain, condition, _):
            bound = {**(context.locals or {}), variable.identity: element.parenthesize_below(ATOM)}
            return conjunction(
                translate_membership(domain, element, context), _translate(condition, replace(context, locals=bound))
            )
        case ir.SetOperation(operator, left, right, _):
            item, other = translate_membership(left, element, context), translate_membership(right, element, context)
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
                _translate(condition, context),
                translate_membership(yes, element, context),
                translate_membership(no, element, context),
            )
        case ir.Read() | ir.Local() | ir.Entry() | ir.Apply() | ir.Next():
            members = _translate(of_set, context)
            return Text(f"{members.parenthesize_below(APPLIED)} {element.parenthesize_below(ATOM)}", APPLIED)
        case _:
            raise TypeError(f"`{show(of_set)}` is no set")


# Numbers -------------------------------------------------------------------------------------------------------------


def _translate_arithmetic(expression: ir.Arithmetic, context: Context) -> Text:
    lean_names = context.lean_names
    if (pair := match_ballot(expression, lean_names)) is not None:
        return application("ballot", _translate(pair[0], context), _translate(pair[1], context))
    left, right = _translate(expression.left, context), _translate(expression.right, context)
    match expression.operator:
        case ir.Operator.PLUS:
            return apply_left_associative(left, "+", right, SUM)
        case ir.Operator.TIMES:
            return apply_left_associative(left, "*", right, PRODUCT)
        case ir.Operator.MINUS:
            raise lean_names.refuse(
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


def _translate_application(expression: ir.Apply, context: Context) -> Text:
    lean_names = context.lean_names
    definition = lean_names.protocol.definition(expression.definition)
    arguments = [
        translate_expression(a, context, p.type)
        for a, p in zip(expression.arguments, definition.parameters, strict=True)
    ]
    if definition.name not in lean_names.definitions:
        type_ = definition.parameters[0].type
        assert isinstance(type_, types.SetType)
        return application(
            lean_names.quorums[type_.of.kind],
            *(set_of(lean_names.kinds[type_.of.kind], argument) for argument in arguments),
        )
    implicit_arguments = [Text(context.state)] if reads_state(definition, lean_names.protocol) else []
    if definition.kind is not None:
        implicit_arguments = [
            Text(context.state),
            Text(context.me) if expression.process is None else _translate(expression.process, context),
        ]
    return application(lean_names.definitions[definition.name], *implicit_arguments, *arguments)


def reads_state(definition: ir.Definition, protocol: Protocol) -> bool:
    """Return whether a definition that belongs to no process type nevertheless reads the state."""
    if definition.kind is not None:
        return False
    return contains_node(inline_definitions(definition.body, protocol), ir.Read | ir.IsArmed | ir.IsUp)


def _translate_in_flight(expression: ir.MessageQuantification, context: Context) -> Text:
    if expression.is_beside:
        expression = expand_pair_quantifier(expression)
    if expression.later is not None:  # a monotonic set is unordered, so no message is ahead of another
        return TRUE if expression.quantifier is ir.Quantifier.FORALL else FALSE
    locals = (expression.sender, expression.receiver, *expression.parameters)
    inside, names = context.bind_locals(*locals)
    substitution, rest = _apply_one_point_rule(expression, locals, inside)
    bound = {
        **(inside.locals or {}),
        **{identity: value.parenthesize_below(ATOM) for identity, value in substitution.items()},
    }
    inside = replace(inside, locals=bound)
    remaining = tuple(
        Bound(name, context.lean_names.translate_type(item.type))
        for name, item in zip(names, locals, strict=True)
        if item.identity not in substitution
    )
    carried = (substitution.get(item.identity, Text(name)) for name, item in zip(names, locals, strict=True))
    sent = application(context.field("message", expression.message), *carried)
    return _quantify(
        expression.quantifier, remaining, sent, conjunction(*(_translate(conjunct, inside) for conjunct in rest))
    )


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
