"""Translate the expressions of the spec language to symbolic values."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import product
from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import ballots, logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.member_majorities import encode_majority
from oneleader.modelcheck.proof.trusted.encode.numbers import OTHERS
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view, finite_values, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort, quorum_sort
from oneleader.modelcheck.proof.trusted.encode.values import (
    Entries,
    Members,
    Symbolic,
    as_members,
    as_sort,
    as_term,
    coerce_to_type,
    encode_equal_values,
    from_columns,
    from_constant,
    merge_values,
    read_variable,
    unify_sorts,
)
from oneleader.modelcheck.proof.trusted.set_sizes import expand_small_count, match_majority_of, split_conditional
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.pairs import expand_pair_quantifier
from oneleader.spec.traversal import contains_node, find_nodes, walk_with_callees
from oneleader.spec.types import IntType, ProcessType, SetType, is_number, kind_of


@immutable
class Scope:
    """The context in which an expression is encoded.

    `own` holds the variables of the running process at the current point of a handler. Properties read everything from
    `view` instead. `after` is the post-state, for step properties.
    """

    setting: Setting
    view: View
    me: logic.Term | None
    locals: Mapping[int, Symbolic]
    own: Mapping[str, Symbolic] | None = None
    after: View | None = None

    def bind(self, local: ir.Local, value: Symbolic) -> Scope:
        return Scope(self.setting, self.view, self.me, {**self.locals, local.identity: value}, self.own, self.after)


def encode_condition(expression: ir.Expression, scope: Scope) -> logic.Term:
    """Encode a Boolean expression as a formula."""
    return as_term(encode_expression(expression, scope))


def encode_expression(expression: ir.Expression, scope: Scope) -> Symbolic:
    """Encode an expression as a symbolic value. Raises UnprovableError if the encoding does not support it."""
    setting = scope.setting
    match expression:
        case ir.Constant(value, type_):
            return from_constant(value, type_)
        case ir.Local():
            return scope.locals[expression.identity]
        case ir.Self():
            assert scope.me is not None
            return scope.me
        case ir.Read():
            return _read(expression, scope)
        case ir.Entry(map_expression, key):
            entries = encode_expression(map_expression, scope)
            assert isinstance(entries, Entries)
            return entries.at(as_term(encode_expression(key, scope)))
        case ir.Not(operand):
            return logic.negation(encode_condition(operand, scope))
        case ir.Logical(connective, left, right):
            first, second = encode_condition(left, scope), encode_condition(right, scope)
            match connective:
                case ir.Connective.AND:
                    return logic.conjunction((first, second))
                case ir.Connective.OR:
                    return logic.disjunction((first, second))
                case ir.Connective.IMPLIES:
                    return logic.implication(first, second)
                case _:
                    assert_never(connective)
        case ir.Compare():
            return _encode_comparison(expression, scope)
        case ir.Arithmetic():
            return _encode_arithmetic(expression, scope)
        case ir.OneOf(value, alternatives):
            subject = encode_expression(value, scope)
            return logic.disjunction(
                encode_equal_values(setting, subject, encode_expression(a, scope)) for a in alternatives
            )
        case ir.Member(element, of_set):
            inside = as_members(encode_expression(of_set, scope))
            element_value = encode_expression(element, scope)
            if isinstance(element_value, logic.Term):
                return inside.has(element_value)
            optional = as_members(element_value)
            return setting.some(optional.kind, lambda p: logic.conjunction((optional.has(p), inside.has(p))))
        case ir.Subset(left, right):
            smaller, larger = as_members(encode_expression(left, scope)), as_members(encode_expression(right, scope))
            return setting.each(smaller.kind, lambda p: logic.implication(smaller.has(p), larger.has(p)))
        case ir.SetOf(elements, type_):
            element_terms = [as_term(encode_expression(element, scope)) for element in elements]
            return Members(type_.of.kind, lambda p: logic.disjunction(logic.equal(p, first) for first in element_terms))
        case ir.Everyone(type_):
            return Members(type_.of.kind, lambda _: logic.TRUE)
        case ir.Comprehension(variable, domain, predicate, type_):
            domain_set = as_members(encode_expression(domain, scope))
            return Members(
                type_.of.kind,
                lambda p: logic.conjunction((domain_set.has(p), encode_condition(predicate, scope.bind(variable, p)))),
            )
        case ir.SetOperation(operator, left, right, type_):
            return _encode_set_operation(
                operator, as_members(encode_expression(left, scope)), as_members(encode_expression(right, scope)), type_
            )
        case ir.Size(of_set):
            return _encode_size(expression, as_members(encode_expression(of_set, scope)), setting)
        case ir.Quantification(quantifier, variable, domain, body):
            return _encode_quantifier(quantifier, variable, as_members(encode_expression(domain, scope)), body, scope)
        case ir.Conditional(test, yes, no, type_):
            return merge_values(
                encode_condition(test, scope),
                coerce_to_type(encode_expression(yes, scope), type_),
                coerce_to_type(encode_expression(no, scope), type_),
            )
        case ir.Neighbour():
            return _encode_neighbour(expression, as_term(encode_expression(expression.process, scope)), setting)
        case ir.Apply():
            return _encode_call(expression, scope)
        case ir.IsArmed(process, timer):
            kind = kind_of(process.type)
            return scope.view(f"{kind}/armed/{timer}", (_encode_process(process, scope),))
        case ir.IsUp(process):
            return is_up(setting, scope.view, kind_of(process.type), _encode_process(process, scope))
        case ir.Next(operand):
            assert scope.after is not None
            return encode_expression(operand, replace(scope, view=scope.after, after=None))
        case ir.MessageQuantification():
            return _encode_message_quantifier(expression, scope)
        case ir.LeaderQuantification(quantifier, process, token, body):
            led = fresh_variable(token.name, logic.NUMBER)

            def holds_for(p: logic.Term) -> logic.Term:
                inside = encode_condition(body, scope.bind(process, p).bind(token, led))
                recorded = scope.view("led", (p, led))
                if quantifier is ir.Quantifier.FORALL:
                    return logic.for_all((led,), logic.implication(recorded, inside))
                return logic.exists((led,), logic.conjunction((recorded, inside)))

            quantify = setting.every if quantifier is ir.Quantifier.FORALL else setting.some
            return quantify(kind_of(process.type), holds_for, process.name)
        case ir.ElapsedTicks() | ir.IsPaused():
            raise TypeError(f"no variable, see spec.clocks: {expression}")
        case _:
            assert_never(expression)


def is_up(setting: Setting, view: View, kind: str, process: logic.Term) -> logic.Term:
    return view(f"{kind}/up", (process,)) if setting.crashes else logic.TRUE


def encode_leadership(setting: Setting, view: View, process: logic.Term) -> tuple[logic.Term, logic.Term]:
    """Return the formula that `process` is a leader, and the term for its fencing token."""
    leader = setting.protocol.leader
    assert leader is not None
    scope = Scope(setting, view, process, {})
    holds = logic.conjunction((is_up(setting, view, leader.kind, process), encode_condition(leader.condition, scope)))
    return holds, as_sort(as_term(encode_expression(leader.token, scope)), logic.NUMBER)


def _encode_process(expression: ir.Expression, scope: Scope) -> logic.Term:
    return as_term(encode_expression(expression, scope))


def _read(expression: ir.Read, scope: Scope) -> Symbolic:
    if scope.own is not None and isinstance(expression.process, ir.Self):
        return scope.own[expression.variable]
    # A handler gets here only for a constant, which `quorum` may read of any process and which no statement changes.
    kind = kind_of(expression.process.type)
    name = f"{kind}.{expression.variable}"
    type_ = scope.setting.kinds[kind].variable(expression.variable).type
    return read_variable(scope.setting, scope.view, name, type_, (_encode_process(expression.process, scope),))


def _encode_size_test(test: ir.Compare, scope: Scope) -> logic.Term | None:
    """Encode a comparison that counts any number of processes, or return None unless it has a supported form."""
    setting, protocol = scope.setting, scope.setting.protocol
    sizes = (node for node in walk_with_callees(protocol, test) if isinstance(node, ir.Size))
    if not is_number(test.left.type) or all(kind_of(size.set.type) in setting.processes for size in sizes):
        return None
    if (majority := match_majority_of(protocol, test)) is not None:
        sets = (as_members(encode_expression(part, scope)) for part in (majority.counted, majority.electorate))
        holds = encode_majority(setting, *sets)
        return logic.negation(holds) if majority.is_negated else holds
    restated = expand_small_count(protocol, test) or split_conditional(protocol, test)
    return None if restated is None else encode_condition(restated, scope)


def _encode_comparison(expression: ir.Compare, scope: Scope) -> logic.Term:
    if scope.setting.any_number and (counting := _encode_size_test(expression, scope)) is not None:
        return counting
    left, right = encode_expression(expression.left, scope), encode_expression(expression.right, scope)
    if expression.comparison in (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT):
        equality = encode_equal_values(scope.setting, left, right)
        return equality if expression.comparison is ir.Comparison.EQUAL else logic.negation(equality)
    lower, upper = unify_sorts(as_term(left), as_term(right))
    if expression.comparison in (ir.Comparison.GREATER, ir.Comparison.GREATER_EQUAL):
        lower, upper = upper, lower
    strict = expression.comparison in (ir.Comparison.LESS, ir.Comparison.GREATER)
    type_ = expression.left.type
    if isinstance(type_, ProcessType):
        precedes = scope.setting.precedes
        return logic.negation(precedes(type_.kind, upper, lower)) if strict else precedes(type_.kind, lower, upper)
    return logic.less(lower, upper) if strict else logic.at_most(lower, upper)


def _encode_arithmetic(expression: ir.Arithmetic, scope: Scope) -> logic.Term:
    left, right = unify_sorts(
        as_term(encode_expression(expression.left, scope)), as_term(encode_expression(expression.right, scope))
    )
    match expression.operator:
        case ir.Operator.MINIMUM:
            return logic.choice(logic.at_most(left, right), left, right)
        case ir.Operator.MAXIMUM:
            return logic.choice(logic.at_most(left, right), right, left)
        case ir.Operator.PLUS | ir.Operator.MINUS | ir.Operator.TIMES:
            pass
        case _:
            assert_never(expression.operator)
    literals = [operand.operator == "number" for operand in (left, right)]
    if all(literals) or (expression.operator is ir.Operator.PLUS and any(literals)):
        return logic.arithmetic(expression.operator.value, left, right)
    setting = scope.setting
    is_abstract_order = setting.any_number and left.sort != logic.INTEGER
    if (is_abstract_order or setting.spells_out) and (
        result := encode_by_cases(expression, left, right, setting)
    ) is not None:
        return result
    if is_abstract_order and expression.operator is not ir.Operator.MINUS:
        result = (ballots.add_ballots if expression.operator is ir.Operator.PLUS else ballots.multiply_ballots)(
            left, right
        )
        if result is not None:
            return result
    if (is_abstract_order or setting.spells_out) and (
        result := add_by_cases(expression, left, right, setting)
    ) is not None:
        return result
    if is_abstract_order and expression.operator is ir.Operator.PLUS:
        raise UnprovableError("a sum of two non-constant numbers", expression.span)
    if is_abstract_order and not (expression.operator is ir.Operator.MINUS and literals[1] and right.value >= 0):
        raise UnprovableError(f"`{expression.operator.value}` on numbers", expression.span)
    return logic.arithmetic(expression.operator.value, left, right)


MAX_ARITHMETIC_CASES = 16
"""The largest number of operand pairs for which an operation on small ranges is expanded into cases."""


def encode_by_cases(
    expression: ir.Arithmetic, left: logic.Term, right: logic.Term, setting: Setting
) -> logic.Term | None:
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
    result: logic.Term | None = None
    for v, w in product(left_values, right_values):
        value = logic.arithmetic(expression.operator.value, logic.number(v), logic.number(w))
        # A parameter keeps the sort of its argument, which may be a signed number.
        is_this_case = logic.conjunction(
            (logic.equal(left, logic.number(v, left.sort)), logic.equal(right, logic.number(w, right.sort)))
        )
        result = value if result is None else logic.choice(is_this_case, value, result)
    return result


def add_by_cases(expression: ir.Arithmetic, left: logic.Term, right: logic.Term, setting: Setting) -> logic.Term | None:
    """Encode a sum such as `term + skip` as a case split on a small addend, or return None if it has no such form."""
    # A ballot such as `round * size(node) + rank` has its own encoding.
    has_product = any(node.operator is ir.Operator.TIMES for node in find_nodes(expression, ir.Arithmetic))
    if expression.operator is not ir.Operator.PLUS or has_product or contains_node(expression, ir.Size | ir.Apply):
        return None
    for addend, encoded, other in ((expression.right, right, left), (expression.left, left, right)):
        values = _find_value_range(addend, encoded, setting)
        if values is not None and values[-1] <= MAX_ARITHMETIC_CASES and other.sort == logic.NUMBER:
            result = logic.arithmetic("+", other, logic.number(values[0]))
            for value in values[1:]:
                total = logic.arithmetic("+", other, logic.number(value))
                result = logic.choice(logic.equal(encoded, logic.number(value)), total, result)
            return result
    return None


def _find_value_range(expression: ir.Expression, encoded: logic.Term, setting: Setting) -> range | None:
    if encoded.operator == "number":
        return range(encoded.value, encoded.value + 1)
    if not isinstance(expression, ir.Read | ir.Entry | ir.Local):
        return None  # A computed value may exceed the range of its operands.
    if isinstance(expression, ir.Local) and expression.identity in setting.computed:
        return None
    type_ = expression.type
    return range(type_.low, type_.high + 1) if isinstance(type_, IntType) and type_.low >= 0 else None


def _encode_set_operation(operator: ir.SetOperator, left: Members, right: Members, type_: SetType) -> Members:
    def has(process: logic.Term) -> logic.Term:
        in_left, in_right = left.has(process), right.has(process)
        match operator:
            case ir.SetOperator.UNION:
                return logic.disjunction((in_left, in_right))
            case ir.SetOperator.DIFFERENCE:
                return logic.conjunction((in_left, logic.negation(in_right)))
            case ir.SetOperator.INTERSECTION:
                return logic.conjunction((in_left, in_right))
            case _:
                assert_never(operator)

    return Members(type_.of.kind, has)


def _encode_size(expression: ir.Size, counted: Members, setting: Setting) -> logic.Term:
    if counted.kind not in setting.processes:
        result = ballots.encode_set_size(setting, counted)
        if result is None and isinstance(expression.set, ir.Everyone):
            return logic.arithmetic("+", logic.apply(OTHERS + counted.kind, logic.NUMBER), logic.number(1))
        if result is None:
            raise UnprovableError("`size` of a set outside the definition of `quorum`", expression.span)
        return result
    total = logic.number(0)
    for process in setting.processes[counted.kind]:
        total = logic.arithmetic("+", total, logic.choice(counted.has(process), logic.number(1), logic.number(0)))
    return total


def _encode_quantifier(
    quantifier: ir.Quantifier, variable: ir.Local, domain: Members, body: ir.Expression, scope: Scope
) -> logic.Term:
    def holds_for(process: logic.Term) -> logic.Term:
        inside = encode_condition(body, scope.bind(variable, process))
        in_domain = domain.has(process)
        return (
            logic.implication(in_domain, inside)
            if quantifier is ir.Quantifier.FORALL
            else logic.conjunction((in_domain, inside))
        )

    quantify = scope.setting.every if quantifier is ir.Quantifier.FORALL else scope.setting.some
    return quantify(domain.kind, holds_for, variable.name)


def _encode_neighbour(expression: ir.Neighbour, process: logic.Term, setting: Setting) -> logic.Term:
    kind = expression.type.kind
    if kind not in setting.processes:
        name = "successor" if expression.offset == 1 else "predecessor"
        return logic.apply(f"{name}/{kind}", process_sort(kind), process)
    everyone = setting.processes[kind]
    if process in everyone:
        return everyone[(everyone.index(process) + expression.offset) % len(everyone)]
    result = everyone[(len(everyone) - 1 + expression.offset) % len(everyone)]
    for index in reversed(range(len(everyone) - 1)):
        result = logic.choice(
            logic.equal(process, everyone[index]), everyone[(index + expression.offset) % len(everyone)], result
        )
    return result


def _encode_call(expression: ir.Apply, scope: Scope) -> Symbolic:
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
    # In the middle of a handler, `own` applies only while `self` remains the running process.
    own = scope.own if isinstance(expression.process, ir.Self | None) else None
    return encode_expression(definition.body, replace(scope, me=me, locals=bound, own=own))


def encode_is_quorum(setting: Setting, members: Members) -> logic.Term:
    """Return the formula that the set `members` is a quorum.

    At a fixed size, this is a function of the membership bits. For any number of processes, it says that the set
    contains some quorum.

    If quorums depend on constants, a fixed size has no such function, and the formula is the definition itself.
    """
    if members.kind in setting.processes:
        quorum = setting.constant_quorum
        if (
            quorum is not None
            and setting.has_constant_quorum(members.kind)
            and quorum.name not in setting.quorum_systems
        ):
            # No step changes a constant, so the base state has the constants of every state.
            scope = Scope(setting, base_view(setting), None, {quorum.parameters[0].identity: members})
            return encode_condition(quorum.body, scope)
        return logic.apply(
            f"quorum/{members.kind}", logic.BOOL, *(members.has(process) for process in setting.processes[members.kind])
        )
    return _contains_quorum(setting, members, members.kind)


def _contains_quorum(setting: Setting, members: Members, system: str) -> logic.Term:
    """Return the formula that the set `members` contains a quorum of `system`."""
    witness = fresh_variable("q", quorum_sort(system))
    within = setting.every(
        members.kind,
        lambda p: logic.implication(logic.apply(f"member/{system}", logic.BOOL, p, witness), members.has(p)),
        "m",
    )
    return logic.exists((witness,), within)


def _encode_message_quantifier(expression: ir.MessageQuantification, scope: Scope) -> logic.Term:
    setting = scope.setting
    universal = expression.quantifier is ir.Quantifier.FORALL
    if expression.is_beside and not setting.has_positions:
        expression = expand_pair_quantifier(expression)
    if expression.later is not None and setting.network.reordering and not expression.is_beside:
        return logic.TRUE if universal else logic.FALSE  # An unordered network has no ordered pairs.

    def encode_link(sender: logic.Term, receiver: logic.Term) -> logic.Term:
        def encode_first(positions: tuple[logic.Term, ...], inner: Scope) -> logic.Term:
            if expression.later is None:
                return encode_condition(expression.body, inner)
            message, parameters = expression.later

            def encode_second(later: tuple[logic.Term, ...], innermost: Scope) -> logic.Term:
                position, later_position = positions[0], later[0]
                paired = (
                    logic.negation(logic.equal(position, later_position))
                    if expression.is_beside
                    else logic.less(position, later_position)
                )
                body = encode_condition(expression.body, innermost)
                return logic.implication(paired, body) if universal else logic.conjunction((paired, body))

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
    parameters: tuple[ir.Local, ...],
    sender: logic.Term,
    receiver: logic.Term,
    universal: bool,
    scope: Scope,
    body: Callable[[tuple[logic.Term, ...], Scope], logic.Term],
) -> logic.Term:
    """Quantify over the messages of one type on a link. `body` receives the message's position, if it has one."""
    positions = (fresh_variable("k", logic.POSITION),) if setting.has_positions else ()
    bound: list[logic.Term] = [*positions]
    all_columns: list[logic.Term] = []
    for parameter in parameters:
        columns = tuple(fresh_variable(parameter.name, sort) for sort in setting.columns(parameter.type))
        all_columns += columns
        scope = scope.bind(parameter, from_columns(setting, columns, parameter.type))
    bound += all_columns
    sent = scope.view(f"sent/{message}", (sender, receiver, *positions, *all_columns))
    inside = body(positions, scope)
    if universal:
        return quantify_with_expansion(setting, tuple(bound), logic.implication(sent, inside), True)
    return quantify_with_expansion(setting, tuple(bound), logic.conjunction((sent, inside)), False)


def quantify_with_expansion(
    setting: Setting, variables: tuple[logic.Term, ...], body: logic.Term, universal: bool
) -> logic.Term:
    """Quantify over `variables`, expanding those of small finite sorts unless the setting is `quantified`."""
    if setting.quantified:
        return logic.for_all(variables, body) if universal else logic.exists(variables, body)
    return _expand_quantifier(setting, variables, body, universal)


def _expand_quantifier(
    setting: Setting, variables: tuple[logic.Term, ...], body: logic.Term, universal: bool
) -> logic.Term:
    for variable in variables:
        values = finite_values(setting, variable.sort)
        if values is not None:
            parts = [logic.substitute(body, {variable: value}) for value in values]
            body = logic.conjunction(parts) if universal else logic.disjunction(parts)
        else:
            body = logic.for_all((variable,), body) if universal else logic.exists((variable,), body)
    return body


def expand_finite_quantifiers(setting: Setting, term: logic.Term) -> logic.Term:
    """Expand all quantifiers over small finite sorts, as a setting that is not `quantified` would have done."""

    def expand(part: logic.Term, arguments: tuple[logic.Term, ...]) -> logic.Term:
        result = logic.rebuild(part, arguments)
        if result.operator not in logic.QUANTIFIERS:
            return result
        return _expand_quantifier(setting, result.arguments[:-1], result.arguments[-1], result.operator == "forall")

    return logic.map_bottom_up(term, expand, {})
