"""Translate the expressions of the spec language to symbolic values."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import product
from typing import assert_never

from oneleader.modelcheck.proof.encode import ballots
from oneleader.modelcheck.proof.encode.logic import (
    BOOL,
    FALSE,
    INTEGER,
    NUMBER,
    POSITION,
    TRUE,
    Term,
    apply,
    arithmetic,
    at_most,
    choice,
    conjunction,
    disjunction,
    equal,
    exists,
    for_all,
    implication,
    less,
    negation,
    number,
    rebuild,
    substitute,
)
from oneleader.modelcheck.proof.encode.setting import (
    Setting,
    UnprovableError,
    View,
    fresh_variable,
    process_sort,
    quorum_sort,
)
from oneleader.modelcheck.proof.encode.values import (
    Entries,
    Members,
    Symbolic,
    as_members,
    as_term,
    coerce_to_type,
    encode_equal_values,
    from_columns,
    from_constant,
    merge_values,
    read_variable,
    unify_sorts,
)
from oneleader.modelcheck.semantics.evaluate import kind_of
from oneleader.spec.immutable import immutable
from oneleader.spec.pairs import expand_pair_quantifier
from oneleader.spec.protocol import (
    Apply,
    Arithmetic,
    Compare,
    Comparison,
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
    OneOf,
    Operator,
    Quantification,
    Quantifier,
    Read,
    Self,
    SetOf,
    SetOperation,
    SetOperator,
    Size,
    Subset,
)
from oneleader.spec.types import IntType, ProcessType, SetType


@immutable
class Scope:
    """The context in which an expression is encoded.

    `own` holds the variables of the running process at the current point of a handler. Properties read everything from
    `view` instead. `after` is the post-state, for step properties.
    """

    setting: Setting
    view: View
    me: Term | None
    locals: Mapping[int, Symbolic]
    own: Mapping[str, Symbolic] | None = None
    after: View | None = None

    def bind(self, local: Local, value: Symbolic) -> Scope:
        return Scope(self.setting, self.view, self.me, {**self.locals, local.identity: value}, self.own, self.after)


def encode_condition(expression: Expression, scope: Scope) -> Term:
    """Encode a Boolean expression as a formula."""
    return as_term(encode_expression(expression, scope))


def encode_expression(expression: Expression, scope: Scope) -> Symbolic:
    """Encode an expression as a symbolic value. Raises UnprovableError if the encoding does not support it."""
    setting = scope.setting
    match expression:
        case Constant(value, of):
            return from_constant(value, of)
        case Local():
            return scope.locals[expression.identity]
        case Self():
            assert scope.me is not None
            return scope.me
        case Read():
            return _read(expression, scope)
        case Entry(map_expression, key):
            entries = encode_expression(map_expression, scope)
            assert isinstance(entries, Entries)
            return entries.at(as_term(encode_expression(key, scope)))
        case Not(operand):
            return negation(encode_condition(operand, scope))
        case Logical(connective, left, right):
            first, second = encode_condition(left, scope), encode_condition(right, scope)
            match connective:
                case Connective.AND:
                    return conjunction((first, second))
                case Connective.OR:
                    return disjunction((first, second))
                case Connective.IMPLIES:
                    return implication(first, second)
                case _:
                    assert_never(connective)
        case Compare():
            return _encode_comparison(expression, scope)
        case Arithmetic():
            return _encode_arithmetic(expression, scope)
        case OneOf(value, alternatives):
            subject = encode_expression(value, scope)
            return disjunction(encode_equal_values(setting, subject, encode_expression(a, scope)) for a in alternatives)
        case Member(element, of_set):
            inside = as_members(encode_expression(of_set, scope))
            element_value = encode_expression(element, scope)
            if isinstance(element_value, Term):
                return inside.has(element_value)
            optional = as_members(element_value)
            return setting.some(optional.kind, lambda p: conjunction((optional.has(p), inside.has(p))))
        case Subset(left, right):
            smaller, larger = as_members(encode_expression(left, scope)), as_members(encode_expression(right, scope))
            return setting.each(smaller.kind, lambda p: implication(smaller.has(p), larger.has(p)))
        case SetOf(elements, of):
            element_terms = [as_term(encode_expression(element, scope)) for element in elements]
            return Members(of.of.kind, lambda p: disjunction(equal(p, first) for first in element_terms))
        case Everyone(of):
            return Members(of.of.kind, lambda _: TRUE)
        case Comprehension(variable, domain, predicate, of):
            domain_set = as_members(encode_expression(domain, scope))
            return Members(
                of.of.kind,
                lambda p: conjunction((domain_set.has(p), encode_condition(predicate, scope.bind(variable, p)))),
            )
        case SetOperation(operator, left, right, of):
            return _encode_set_operation(
                operator, as_members(encode_expression(left, scope)), as_members(encode_expression(right, scope)), of
            )
        case Size(of_set):
            return _encode_size(expression, as_members(encode_expression(of_set, scope)), setting)
        case Quantification(quantifier, variable, domain, body):
            return _encode_quantifier(quantifier, variable, as_members(encode_expression(domain, scope)), body, scope)
        case Conditional(test, yes, no, of):
            return merge_values(
                encode_condition(test, scope),
                coerce_to_type(encode_expression(yes, scope), of),
                coerce_to_type(encode_expression(no, scope), of),
            )
        case Neighbour():
            return _encode_neighbour(expression, as_term(encode_expression(expression.process, scope)), setting)
        case Apply():
            return _encode_call(expression, scope)
        case IsArmed(process, timer):
            kind = kind_of(process.type)
            return scope.view(f"{kind}/armed/{timer}", (_encode_process(process, scope),))
        case IsUp(process):
            return is_up(setting, scope.view, kind_of(process.type), _encode_process(process, scope))
        case Next(operand):
            assert scope.after is not None
            return encode_expression(operand, replace(scope, view=scope.after, after=None))
        case MessageQuantification():
            return _encode_message_quantifier(expression, scope)
        case LeaderQuantification(quantifier, process, token, body):
            led = fresh_variable(token.name, NUMBER)

            def holds_for(p: Term) -> Term:
                inside = encode_condition(body, scope.bind(process, p).bind(token, led))
                recorded = scope.view("led", (p, led))
                if quantifier is Quantifier.FORALL:
                    return for_all((led,), implication(recorded, inside))
                return exists((led,), conjunction((recorded, inside)))

            quantify = setting.every if quantifier is Quantifier.FORALL else setting.some
            return quantify(kind_of(process.type), holds_for, process.name)
        case ElapsedTicks() | IsPaused():
            raise TypeError(f"no variable, see spec.clocks: {expression}")
        case _:
            assert_never(expression)


def is_up(setting: Setting, view: View, kind: str, process: Term) -> Term:
    return view(f"{kind}/up", (process,)) if setting.crashes else TRUE


def encode_leadership(setting: Setting, view: View, process: Term) -> tuple[Term, Term]:
    """Return the formula that `process` is a leader, and the term for its fencing token."""
    leader = setting.protocol.leader
    assert leader is not None
    scope = Scope(setting, view, process, {})
    holds = conjunction((is_up(setting, view, leader.kind, process), encode_condition(leader.condition, scope)))
    return holds, as_term(encode_expression(leader.token, scope))


def _encode_process(expression: Expression, scope: Scope) -> Term:
    return as_term(encode_expression(expression, scope))


def _read(expression: Read, scope: Scope) -> Symbolic:
    if scope.own is not None:
        return scope.own[expression.variable]  # A handler reads only its own process.
    kind = kind_of(expression.process.type)
    name = f"{kind}.{expression.variable}"
    of = scope.setting.kinds[kind].variable(expression.variable).type
    return read_variable(scope.setting, scope.view, name, of, (_encode_process(expression.process, scope),))


def _encode_comparison(expression: Compare, scope: Scope) -> Term:
    left, right = encode_expression(expression.left, scope), encode_expression(expression.right, scope)
    if expression.comparison in (Comparison.EQUAL, Comparison.DIFFERENT):
        equality = encode_equal_values(scope.setting, left, right)
        return equality if expression.comparison is Comparison.EQUAL else negation(equality)
    lower, upper = unify_sorts(as_term(left), as_term(right))
    if expression.comparison in (Comparison.GREATER, Comparison.GREATER_EQUAL):
        lower, upper = upper, lower
    strict = expression.comparison in (Comparison.LESS, Comparison.GREATER)
    of = expression.left.type
    if isinstance(of, ProcessType):
        precedes = scope.setting.precedes
        return negation(precedes(of.kind, upper, lower)) if strict else precedes(of.kind, lower, upper)
    return less(lower, upper) if strict else at_most(lower, upper)


def _encode_arithmetic(expression: Arithmetic, scope: Scope) -> Term:
    left, right = unify_sorts(
        as_term(encode_expression(expression.left, scope)), as_term(encode_expression(expression.right, scope))
    )
    match expression.operator:
        case Operator.MINIMUM:
            return choice(at_most(left, right), left, right)
        case Operator.MAXIMUM:
            return choice(at_most(left, right), right, left)
        case Operator.PLUS | Operator.MINUS | Operator.TIMES:
            pass
        case _:
            assert_never(expression.operator)
    literals = [operand.operator == "number" for operand in (left, right)]
    if all(literals) or (expression.operator is Operator.PLUS and any(literals)):
        return arithmetic(expression.operator.value, left, right)
    setting = scope.setting
    is_abstract_order = setting.any_number and left.sort != INTEGER
    if (is_abstract_order or setting.spells_out) and (
        result := _encode_by_cases(expression, left, right, setting)
    ) is not None:
        return result
    if is_abstract_order and expression.operator is not Operator.MINUS:
        result = (ballots.add_ballots if expression.operator is Operator.PLUS else ballots.multiply_ballots)(
            left, right
        )
        if result is not None:
            return result
    if is_abstract_order and expression.operator is Operator.PLUS:
        raise UnprovableError("a sum of two non-constant numbers", expression.span)
    if is_abstract_order:
        raise UnprovableError(f"`{expression.operator.value}` on numbers", expression.span)
    return arithmetic(expression.operator.value, left, right)


MAX_ARITHMETIC_CASES = 16
"""The largest number of operand pairs for which an operation on small ranges is expanded into cases."""


def _encode_by_cases(expression: Arithmetic, left: Term, right: Term, setting: Setting) -> Term | None:
    """Encode arithmetic on small ranges as a case split, or return None if there are too many cases.

    This is needed when numbers are only an order, or when formulas become propositional. It is sound in well-typed
    states, and well-typedness is part of every invariant.
    """
    left_values, right_values = (
        _find_value_range(expression.left, left, setting),
        _find_value_range(expression.right, right, setting),
    )
    if left_values is None or right_values is None or len(left_values) * len(right_values) > MAX_ARITHMETIC_CASES:
        return None
    result: Term | None = None
    for v, w in product(left_values, right_values):
        value = arithmetic(expression.operator.value, number(v), number(w))
        is_this_case = conjunction((equal(left, number(v)), equal(right, number(w))))
        result = value if result is None else choice(is_this_case, value, result)
    return result


def _find_value_range(expression: Expression, encoded: Term, setting: Setting) -> range | None:
    if encoded.operator == "number":
        return range(encoded.value, encoded.value + 1)
    if not isinstance(expression, Read | Entry | Local):
        return None  # A computed value may exceed the range of its operands.
    if isinstance(expression, Local) and expression.identity in setting.computed:
        return None
    of = expression.type
    return range(of.low, of.high + 1) if isinstance(of, IntType) and of.low >= 0 else None


def _encode_set_operation(operator: SetOperator, left: Members, right: Members, of: SetType) -> Members:
    def has(process: Term) -> Term:
        in_left, in_right = left.has(process), right.has(process)
        match operator:
            case SetOperator.UNION:
                return disjunction((in_left, in_right))
            case SetOperator.DIFFERENCE:
                return conjunction((in_left, negation(in_right)))
            case SetOperator.INTERSECTION:
                return conjunction((in_left, in_right))
            case _:
                assert_never(operator)

    return Members(of.of.kind, has)


def _encode_size(expression: Size, counted: Members, setting: Setting) -> Term:
    if counted.kind not in setting.processes:
        result = ballots.encode_set_size(setting, counted)
        if result is None:
            raise UnprovableError("`size` of a set outside the definition of `quorum`", expression.span)
        return result
    total = number(0)
    for process in setting.processes[counted.kind]:
        total = arithmetic("+", total, choice(counted.has(process), number(1), number(0)))
    return total


def _encode_quantifier(
    quantifier: Quantifier, variable: Local, domain: Members, body: Expression, scope: Scope
) -> Term:
    def holds_for(process: Term) -> Term:
        inside = encode_condition(body, scope.bind(variable, process))
        in_domain = domain.has(process)
        return implication(in_domain, inside) if quantifier is Quantifier.FORALL else conjunction((in_domain, inside))

    quantify = scope.setting.every if quantifier is Quantifier.FORALL else scope.setting.some
    return quantify(domain.kind, holds_for, variable.name)


def _encode_neighbour(expression: Neighbour, process: Term, setting: Setting) -> Term:
    kind = expression.type.kind
    if kind not in setting.processes:
        name = "successor" if expression.offset == 1 else "predecessor"
        return apply(f"{name}/{kind}", process_sort(kind), process)
    everyone = setting.processes[kind]
    if process in everyone:
        return everyone[(everyone.index(process) + expression.offset) % len(everyone)]
    result = everyone[(len(everyone) - 1 + expression.offset) % len(everyone)]
    for index in reversed(range(len(everyone) - 1)):
        result = choice(equal(process, everyone[index]), everyone[(index + expression.offset) % len(everyone)], result)
    return result


def _encode_call(expression: Apply, scope: Scope) -> Symbolic:
    setting = scope.setting
    definition = setting.protocol.definition(expression.definition)
    arguments = [
        coerce_to_type(encode_expression(argument, scope), parameter.type)
        for parameter, argument in zip(definition.parameters, expression.arguments, strict=True)
    ]
    if definition.kind is None and definition.name.partition(":")[0] == "quorum":
        return encode_is_quorum(setting, as_members(arguments[0]))
    if definition.name in setting.quorum_systems:
        return _contains_quorum(setting, as_members(arguments[0]), setting.quorum_systems[definition.name].called)
    me = scope.me if expression.process is None else _encode_process(expression.process, scope)
    bound = {parameter.identity: value for parameter, value in zip(definition.parameters, arguments, strict=True)}
    # A definition may read its own process's variables in the middle of a handler, so `own` is kept.
    return encode_expression(definition.body, replace(scope, me=me, locals=bound))


def encode_is_quorum(setting: Setting, of: Members) -> Term:
    """Return the formula that the set `of` is a quorum.

    At a fixed size, this is a function of the membership bits. For any number of processes, it says that the set
    contains some quorum.
    """
    if of.kind in setting.processes:
        return apply(f"quorum/{of.kind}", BOOL, *(of.has(process) for process in setting.processes[of.kind]))
    return _contains_quorum(setting, of, of.kind)


def _contains_quorum(setting: Setting, of: Members, system: str) -> Term:
    """Return the formula that the set `of` contains a quorum of `system`."""
    witness = fresh_variable("q", quorum_sort(system))
    within = setting.every(of.kind, lambda p: implication(apply(f"member/{system}", BOOL, p, witness), of.has(p)), "m")
    return exists((witness,), within)


def _encode_message_quantifier(expression: MessageQuantification, scope: Scope) -> Term:
    setting = scope.setting
    universal = expression.quantifier is Quantifier.FORALL
    if expression.is_beside and not setting.has_positions:
        expression = expand_pair_quantifier(expression)
    if expression.later is not None and setting.network.reordering and not expression.is_beside:
        return TRUE if universal else FALSE  # An unordered network has no ordered pairs.

    def encode_link(sender: Term, receiver: Term) -> Term:
        def encode_first(positions: tuple[Term, ...], inner: Scope) -> Term:
            if expression.later is None:
                return encode_condition(expression.body, inner)
            message, parameters = expression.later

            def encode_second(later: tuple[Term, ...], innermost: Scope) -> Term:
                position, later_position = positions[0], later[0]
                paired = (
                    negation(equal(position, later_position))
                    if expression.is_beside
                    else less(position, later_position)
                )
                body = encode_condition(expression.body, innermost)
                return implication(paired, body) if universal else conjunction((paired, body))

            return quantify_over_messages(
                setting, message, parameters, sender, receiver, universal, inner, encode_second
            )

        ends = scope.bind(expression.sender, sender).bind(expression.receiver, receiver)
        return quantify_over_messages(
            setting, expression.message, expression.parameters, sender, receiver, universal, ends, encode_first
        )

    quantify = setting.every if universal else setting.some
    return quantify(
        kind_of(expression.sender.type),
        lambda sender: quantify(
            kind_of(expression.receiver.type), lambda receiver: encode_link(sender, receiver), expression.receiver.name
        ),
        expression.sender.name,
    )


def quantify_over_messages(
    setting: Setting,
    message: str,
    parameters: tuple[Local, ...],
    sender: Term,
    receiver: Term,
    universal: bool,
    scope: Scope,
    body: Callable[[tuple[Term, ...], Scope], Term],
) -> Term:
    """Quantify over the messages of one type on a link. `body` receives the message's position, if it has one."""
    positions = (fresh_variable("k", POSITION),) if setting.has_positions else ()
    bound: list[Term] = [*positions]
    all_columns: list[Term] = []
    for parameter in parameters:
        columns = tuple(fresh_variable(parameter.name, sort) for sort in setting.columns(parameter.type))
        all_columns += columns
        scope = scope.bind(parameter, from_columns(setting, columns, parameter.type))
    bound += all_columns
    sent = scope.view(f"sent/{message}", (sender, receiver, *positions, *all_columns))
    inside = body(positions, scope)
    if universal:
        return quantify_with_expansion(setting, tuple(bound), implication(sent, inside), True)
    return quantify_with_expansion(setting, tuple(bound), conjunction((sent, inside)), False)


def quantify_with_expansion(setting: Setting, variables: tuple[Term, ...], body: Term, universal: bool) -> Term:
    """Quantify over `variables`, expanding those of small finite sorts unless the setting is `quantified`."""
    if setting.quantified:
        return for_all(variables, body) if universal else exists(variables, body)
    return _expand_quantifier(setting, variables, body, universal)


def _expand_quantifier(setting: Setting, variables: tuple[Term, ...], body: Term, universal: bool) -> Term:
    for variable in variables:
        values = finite_values(setting, variable.sort)
        if values is not None:
            parts = [substitute(body, {variable: value}) for value in values]
            body = conjunction(parts) if universal else disjunction(parts)
        else:
            body = for_all((variable,), body) if universal else exists((variable,), body)
    return body


def expand_finite_quantifiers(setting: Setting, term: Term) -> Term:
    """Expand all quantifiers over small finite sorts, as a setting that is not `quantified` would have done."""
    cache: dict[Term, Term] = {}

    def expand(part: Term) -> Term:
        result = cache.get(part)
        if result is None:
            result = rebuild(part, tuple(map(expand, part.arguments))) if part.arguments else part
            if result.operator in ("forall", "exists"):
                *variables, body = result.arguments
                result = _expand_quantifier(setting, tuple(variables), body, result.operator == "forall")
            cache[part] = result
        return result

    return expand(term)


def finite_values(setting: Setting, sort: str) -> tuple[Term, ...] | None:
    """Return all values of a sort, or None if they are unknown or too many."""
    if sort == BOOL:
        return FALSE, TRUE
    if sort.startswith("process/"):
        return setting.processes.get(sort.removeprefix("process/"))
    # At a fixed size, only numbers may remain quantified.
    return None if setting.any_number else setting.enumerations.get(sort)
