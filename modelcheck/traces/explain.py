"""Explain a property's value in a state by walking its expression.

An explanation names the responsible subexpressions, the processes involved and the values of the variables read.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from oneleader.modelcheck.semantics.evaluate import Scope, build_property_scope, evaluate, iter_bindings, make_reader
from oneleader.modelcheck.semantics.model import Failure, Model, Name, State
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    STANDARD_TEXTS,
    TOKEN_NEVER_GOES_BACKWARDS,
    CheckedProperty,
    find_supporters,
    holds_quorum,
    is_hit_in_step,
    iter_leaders,
)
from oneleader.modelcheck.semantics.reference import get_leader_token
from oneleader.modelcheck.traces.compound_values import merge_compound_values
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec import protocol as ir
from oneleader.spec.compound import PART_SEPARATOR, SIZE, part_name
from oneleader.spec.formatting.quote import is_expansion, quote, select_part
from oneleader.spec.formatting.show import merge_quantifiers, show_over, show_value
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clocks import restore_time_syntax
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_nodes, iter_subexpressions, list_free_locals, walk_with_callees
from oneleader.spec.types import BoolType, kind_of

MAX_WITNESSES = 3
"""The maximum number of additional witnesses listed for a quantifier. The rest are only counted."""


def explain(model: Model, claim: ir.Property, state: State, after: State | None = None) -> Violation:
    """Explain why a property is false in `state`, or for a `step` property, in the step from `state` to `after`.

    Raises:
        ValueError: The property is true.
    """
    failing = [s for s in _build_scopes(model, claim, state, after) if not evaluate(claim.expression, s)]
    # A step property holds trivially for steps that do not change anything it reads.
    holds_trivially = after is not None and not is_hit_in_step(
        model, CheckedProperty(claim.name, True, True, claim), state, after
    )
    if not failing or holds_trivially:
        raise ValueError(f"`{claim.name}` is true here")
    clauses = list(_explain_expression(claim.expression, failing[0], False))
    if len(failing) > 1:
        others = [f"self = {scope.me}" for scope in failing[1:]]
        clauses.append(_format_other_witnesses(others))
    property_text, *explanation = (
        restore_time_syntax(text, model.protocol) for text in (quote(model.protocol, claim.expression), *clauses)
    )
    return Violation(claim.name, property_text, tuple(explanation))


def explain_witness(model: Model, claim: ir.Property, state: State) -> tuple[str, ...]:
    """Explain why a `reachable` property is true in `state`, in the format of `Violation.clauses`.

    Raises:
        ValueError: The property is false.
    """
    for scope in _build_scopes(model, claim, state, None):
        if evaluate(claim.expression, scope):
            return tuple(
                restore_time_syntax(clause, model.protocol)
                for clause in _explain_expression(claim.expression, scope, True)
            )
    raise ValueError(f"`{claim.name}` is false here")


@immutable
class Clause:
    """A top-level conjunct of a property. `holds` is None if it was not evaluated because an earlier one is false."""

    text: str
    holds: bool | None
    reasons: tuple[str, ...]


def explain_conjuncts(model: Model, claim: ir.Property, state: State, after: State | None = None) -> tuple[Clause, ...]:
    """Evaluate and explain each conjunct of a property in a state, or in a step for a `step` property."""
    scopes = _build_scopes(model, claim, state, after)
    is_existential = claim.kind is ir.PropertyKind.REACHABLE
    clauses = []
    for part in _list_written_conjuncts(model.protocol, claim.expression):
        if not scopes:
            clauses.append(Clause(restore_time_syntax(quote(model.protocol, part), model.protocol), None, ()))
            continue
        values = [bool(evaluate(part, scope)) for scope in scopes]
        holds = any(values) if is_existential else all(values)
        reasons = tuple(_explain_expression(part, scopes[values.index(holds)], holds))
        text, *explanation = (
            restore_time_syntax(sentence, model.protocol) for sentence in (quote(model.protocol, part), *reasons)
        )
        clauses.append(Clause(text, holds, tuple(explanation)))
        # Later conjuncts may be defined only where this one is true.
        scopes = [scope for scope, value in zip(scopes, values, strict=True) if value]
        if not holds:
            scopes = []
    return tuple(clauses)


def _list_written_conjuncts(protocol: ir.Protocol, condition: ir.Expression) -> list[ir.Expression]:
    match condition:
        case ir.Logical(ir.Connective.AND, left, right) if not is_expansion(protocol, condition):
            return _list_written_conjuncts(protocol, left) + _list_written_conjuncts(protocol, right)
        case _:
            return [condition]


def explain_guard(condition: ir.Expression, scope: Scope) -> str:
    """Say that a condition in a handler is true, or which part is false, with its line and the values that it reads."""
    is_true = bool(evaluate(condition, scope))
    while not is_true and isinstance(condition, ir.Logical) and condition.connective is ir.Connective.AND:
        if is_expansion(scope.model.protocol, condition):
            break
        condition = condition.right if evaluate(condition.left, scope) else condition.left
    parameters = tuple(item for item in list_free_locals(condition) if item.identity in scope.locals)
    reads = (node for node in walk_with_callees(scope.model.protocol, condition) if isinstance(node, ir.Read))
    own = (node for node in reads if isinstance(node.process, ir.Self))
    values = {_label_variable(node.process, node.variable, "", scope): _format_value(node, scope) for node in own}
    bindings = [*_format_parameters(parameters, scope), *(f"{label} = {value}" for label, value in values.items())]
    details = f": {', '.join(dict.fromkeys(bindings))}" if bindings else ""
    return f"`{_quote(condition, scope)}` is {str(is_true).lower()} (line {condition.span.line}{details})"


def explain_violation(trace: Trace, item: CheckedProperty) -> Violation:
    """Explain which condition is false at the end of a trace, and for which processes."""
    last = trace.steps[-1] if trace.steps else None
    if last is not None and last.failure is not None:
        return explain_failure(trace.model, last.failure)
    if item.declared is None:
        return explain_standard(trace.model, item.name, trace.states[-1])
    if item.in_step:
        return explain(trace.model, item.declared, trace.states[-2], trace.states[-1])
    return explain(trace.model, item.declared, trace.states[-1])


def explain_standard(model: Model, name: str, state: State) -> Violation:
    """Explain why a standard state property is false in `state`. Raises ValueError if it is true."""
    clauses = tuple(_STANDARD_CLAUSES[name](model, state))
    if not clauses:
        raise ValueError(f"`{name}` is true here")
    return Violation(name, STANDARD_TEXTS[name], clauses)


def explain_failure(model: Model, failure: Failure) -> Violation:
    """Explain a runtime error, quoting the source line that caused it if that is known."""
    source = model.protocol.source
    clauses = [failure.reason]
    if failure.span != NOWHERE:
        clauses.append(f"{source.name}:{failure.span.line}: `{source.line(failure.span.line).strip()}`")
    return Violation(FAILURE, STANDARD_TEXTS[FAILURE], tuple(clauses))


def _build_scopes(model: Model, claim: ir.Property, state: State, after: State | None) -> list[Scope]:
    """Return one scope for each process that the property applies to, or a single scope for a closed property."""
    if claim.about is None:
        return [build_property_scope(model, state, None, after)]
    return [build_property_scope(model, state, me, after) for me in model.names[model.kind_index[claim.about]]]


# The standard properties ---------------------------------------------------------------------------------------------


def _iter_leader_history(model: Model, state: State) -> Iterator[tuple[Name, int]]:
    """Yield every current or past leader with its token, in sorted order."""
    assert model.protocol.leader is not None
    for number, token in sorted(state.led):
        yield Name(model.protocol.leader.kind, number), token


def _explain_one_leader_per_token(model: Model, state: State) -> Iterator[str]:
    by_token: dict[int, list[Name]] = {}
    for name, token in _iter_leader_history(model, state):
        by_token.setdefault(token, []).append(name)
    for token, names in by_token.items():
        if len(names) > 1:
            for name in names:
                now = get_leader_token(model, state, name) == token
                yield f"{name} {'leads now' if now else 'led before'} with token {token}"


def _explain_token_never_goes_backwards(model: Model, state: State) -> Iterator[str]:
    for name, token in _iter_leader_history(model, state):
        now = get_leader_token(model, state, name)
        if now is not None and now < token:
            yield f"{name} led before with token {token}"
            yield f"{name} leads now with token {now}"


def _explain_leader_holds_quorum(model: Model, state: State) -> Iterator[str]:
    leader = model.protocol.leader
    if leader is None or leader.elected_by is None:
        return
    for name, token in iter_leaders(model, state):
        if not holds_quorum(model, state, name):
            shown = show_value(find_supporters(model, state, name), leader.elected_by.type)
            yield f"{name} leads with token {token}"
            yield f"its `elected by` set, `{quote(model.protocol, leader.elected_by)}`, is {shown}"
            yield f"`quorum({shown})` is false"


_STANDARD_CLAUSES = {
    ONE_LEADER_PER_TOKEN: _explain_one_leader_per_token,
    TOKEN_NEVER_GOES_BACKWARDS: _explain_token_never_goes_backwards,
    LEADER_HOLDS_QUORUM: _explain_leader_holds_quorum,
}


# Clauses -------------------------------------------------------------------------------------------------------------


def _explain_expression(expression: ir.Expression, scope: Scope, value: bool) -> Iterator[str]:
    """Yield sentences that explain why an expression evaluates to `value`, from the outermost inwards."""
    previous_bindings: tuple[str, ...] = ()
    for reason in _find_reasons(expression, scope, value, _format_self_binding(scope)):
        # Print the bindings only when they differ from those of the previous sentence.
        about = "" if reason.about == previous_bindings or not reason.about else f"{', '.join(reason.about)}: "
        previous_bindings = reason.about
        yield about + reason.sentence


def _format_self_binding(scope: Scope) -> tuple[str, ...]:
    return () if scope.me is None else (f"self = {scope.me}",)


@immutable
class _Reason:
    """A sentence of an explanation, with the variable bindings that apply to it."""

    about: tuple[str, ...]
    sentence: str


def _find_reasons(expression: ir.Expression, scope: Scope, value: bool, about: tuple[str, ...]) -> Iterator[_Reason]:
    match expression:
        case _ if is_expansion(scope.model.protocol, expression):
            yield _Reason(about, _format_sentence(expression, scope, value))
        case ir.Quantification():
            yield from _explain_quantifier(expression, scope, value, about)
        case ir.MessageQuantification() | ir.LeaderQuantification():
            yield from _explain_message_or_leader(expression, scope, value, about)
        case ir.Not() if not isinstance(expression.operand, ir.Member | ir.OneOf):
            yield from _find_reasons(expression.operand, scope, not value, about)
        case ir.Logical(ir.Connective.AND) if not value:
            # The right operand may be defined only where the left one is true.
            side = expression.right if evaluate(expression.left, scope) else expression.left
            yield from _find_reasons(side, scope, False, about)
        case ir.Logical(ir.Connective.OR) if value:
            side = expression.left if evaluate(expression.left, scope) else expression.right
            yield from _find_reasons(side, scope, True, about)
        case ir.Logical(ir.Connective.IMPLIES) if value:
            if evaluate(expression.left, scope):
                yield from _find_reasons(expression.right, scope, True, about)
            else:
                yield from _find_reasons(expression.left, scope, False, about)
        case ir.Logical(ir.Connective.IMPLIES):
            yield from _find_reasons(expression.left, scope, True, about)
            yield from _find_reasons(expression.right, scope, False, about)
        case ir.Logical() if not (_is_plain(expression.left) and _is_plain(expression.right)):
            yield from _find_reasons(expression.left, scope, value, about)
            yield from _find_reasons(expression.right, scope, value, about)
        case ir.Conditional():
            condition_value = bool(evaluate(expression.condition, scope))
            yield from _find_reasons(expression.condition, scope, condition_value, about)
            yield from _find_reasons(expression.yes if condition_value else expression.no, scope, value, about)
        case ir.Apply() if (expansion := _expand_call(expression, scope)) is not None:
            yield _Reason(about, _format_sentence(expression, scope, value))
            yield from _find_reasons(expansion.body, expansion.scope, value, expansion.about)
        case _:
            yield _Reason(about, _format_sentence(expression, scope, value))


def _explain_quantifier(
    expression: ir.Quantification, scope: Scope, value: bool, about: tuple[str, ...]
) -> Iterator[_Reason]:
    variables, body = merge_quantifiers(expression)
    domain = evaluate(expression.domain, scope)
    choices = [
        replace(scope, locals={**scope.locals, **{v.identity: c for v, c in zip(variables, chosen, strict=True)}})
        for chosen in product(sorted(domain), repeat=len(variables))
    ]
    if value is (expression.quantifier is ir.Quantifier.FORALL):
        # The body is true for all choices or for none, so there is no single witness.
        each = "every" if value else "no"
        names = ", ".join(variable.name for variable in variables)
        values = _collect_values(expression.domain, scope)
        if not values and not isinstance(expression.domain, ir.Everyone):
            values = {_quote(expression.domain, scope): show_value(domain, expression.domain.type)}
        over = f"{each} {names} in {_quote(expression.domain, scope)}"
        yield _Reason(about, f"`{_quote(body, scope)}` is true for {over}{_format_values(values)}")
        if not value and len(variables) == 1 and len(choices) <= MAX_WITNESSES:
            for variable, choice in ((variables[0], choice) for choice in choices):
                yield from _find_reasons(body, choice, False, (*about, _format_binding(variable, choice)))
        return
    witnesses = [choice for choice in choices if bool(evaluate(body, choice)) is value]
    bound = [tuple(_format_binding(variable, witness) for variable in variables) for witness in witnesses]
    yield from _find_reasons(body, witnesses[0], value, (*about, *bound[0]))
    if len(witnesses) > 1:
        yield _Reason((*about, *bound[0]), _format_other_witnesses([", ".join(binding) for binding in bound[1:]]))


def _explain_message_or_leader(
    expression: ir.MessageQuantification | ir.LeaderQuantification, scope: Scope, value: bool, about: tuple[str, ...]
) -> Iterator[_Reason]:
    """Explain a quantifier over in-flight messages or over the leadership history."""
    matches = (replace(scope, locals={**scope.locals, **bound}) for bound in iter_bindings(expression, scope))
    # Keying by description removes duplicates of an in-flight message.
    choices = {_format_match(expression, choice): choice for choice in matches}
    if value is (expression.quantifier is ir.Quantifier.FORALL):
        if not choices:
            sentence = (
                "there has never been a leader"
                if isinstance(expression, ir.LeaderQuantification)
                else f"no {show_over(expression)} is in flight"
            )
            yield _Reason(about, sentence)
            return
        each = "every" if value else "no"
        yield _Reason(about, f"`{_quote(expression.body, scope)}` is true for {each} {show_over(expression)}")
        if not value and len(choices) <= MAX_WITNESSES:
            for label, choice in choices.items():
                yield from _find_reasons(expression.body, choice, False, (*about, label))
        return
    first, *others = [label for label, choice in choices.items() if bool(evaluate(expression.body, choice)) is value]
    yield from _find_reasons(expression.body, choices[first], value, (*about, first))
    if others:
        yield _Reason((*about, first), _format_other_witnesses(others))


def _format_match(expression: ir.MessageQuantification | ir.LeaderQuantification, choice: Scope) -> str:
    """Format a matched message or leader with its bindings, such as `vote(t = 1) from v = node2 to c = node1`."""

    def bound(*locals: ir.Local) -> str:
        return ", ".join(_format_parameters(locals, choice))

    if isinstance(expression, ir.LeaderQuantification):
        return f"{bound(expression.process)} led with {bound(expression.token)}"
    ends = f"from {bound(expression.sender)} to {bound(expression.receiver)}"
    how = "beside" if expression.is_beside else "before"
    later = "" if expression.later is None else f" {how} {expression.later[0]}({bound(*expression.later[1])})"
    return f"{expression.message}({bound(*expression.parameters)}) {ends}{later}"


def _format_binding(variable: ir.Local, scope: Scope) -> str:
    return f"{variable.name} = {show_value(scope.locals[variable.identity], variable.type)}"


def _format_parameters(parameters: tuple[ir.Local, ...], scope: Scope) -> Iterator[str]:
    """Yield the binding of each parameter, with the parts of a record or a list in one."""
    names = {parameter.name for parameter in parameters}

    def find_part(whole: str | None) -> ir.Part | None:
        return None if whole is None else ir.Part(whole, {part_name(whole, SIZE), part_name(whole, "1")} <= names)

    parts = ((item.name, item.type, scope.locals[item.identity], find_part(item.part_of)) for item in parameters)
    return (f"{name} = {text}" for name, text in merge_compound_values(parts))


def _format_other_witnesses(others: list[str]) -> str:
    shown = "; ".join(others[:MAX_WITNESSES])
    omitted = len(others) - MAX_WITNESSES
    return f"likewise for {shown}" + (f"; and {omitted} more" if omitted > 0 else "")


@immutable
class _Expansion:
    """The body of a definition, with the scope and bindings of one call."""

    body: ir.Expression
    scope: Scope
    about: tuple[str, ...]


def _expand_call(expression: ir.Apply, scope: Scope) -> _Expansion | None:
    """Expand a call to a user-written Boolean definition.

    Return None for other definitions, such as the built-in majority, whose body would add nothing to the
    explanation.
    """
    definition = scope.model.protocol.definition(expression.definition)
    is_part = PART_SEPARATOR in definition.name and not definition.name.startswith("quorum:")
    if definition.span == NOWHERE or is_part or not isinstance(definition.body.type, BoolType):
        return None
    bound = {p: evaluate(a, scope) for p, a in zip(definition.parameters, expression.arguments, strict=True)}
    me = scope.me if expression.process is None else _resolve_process(expression.process, scope)
    within = replace(scope, me=me, locals={parameter.identity: value for parameter, value in bound.items()})
    about = _format_self_binding(within) if definition.kind is not None else ()
    return _Expansion(definition.body, within, (*about, *_format_parameters(definition.parameters, within)))


def _is_plain(expression: ir.Expression) -> bool:
    """Return whether an expression is simple enough to share a sentence with its sibling operands."""
    match expression:
        case ir.Logical(_, left, right):
            return _is_plain(left) and _is_plain(right)
        case ir.Not(operand):
            return _is_plain(operand)
        case (
            ir.Quantification() | ir.MessageQuantification() | ir.LeaderQuantification() | ir.Conditional() | ir.Apply()
        ):
            return False
        case _:
            return True


# Values --------------------------------------------------------------------------------------------------------------


def _quote(expression: ir.Expression, scope: Scope) -> str:
    return quote(scope.model.protocol, expression)


def _format_sentence(expression: ir.Expression, scope: Scope, value: bool) -> str:
    return f"`{_quote(expression, scope)}` is {str(value).lower()}{_format_values(_collect_values(expression, scope))}"


def _format_values(values: dict[str, str]) -> str:
    return f" ({', '.join(f'{label} = {value}' for label, value in values.items())})" if values else ""


def _collect_values(expression: ir.Expression, scope: Scope) -> dict[str, str]:
    """Return the formatted values that an expression reads, by label and in source order.

    Labels use the actual process, as in `node2.term`, instead of the variable that is bound to it.
    """
    values: dict[str, str] = {}
    for label, part, part_scope in _read(expression, scope):
        values.setdefault(label, _format_value(part, part_scope))
    return values


def _format_value(expression: ir.Expression, scope: Scope) -> str:
    """Format the value of an expression, or the whole list if it reads a part of one."""
    if isinstance(expression, ir.Read):
        name = _resolve_process(expression.process, scope)
        kind = scope.model.kinds[name.kind]
        if (part := kind.variable(expression.variable).part) is not None and part.is_list:
            parts = ((v.name, v.type, scope.read(name, v.name), part) for v in kind.variables if v.part == part)
            return dict(merge_compound_values(parts))[part.of]
    return show_value(evaluate(expression, scope), expression.type)


def _label_variable(process: ir.Expression, variable: str, key: str, scope: Scope) -> str:
    """Return a label such as `node1.term`, `node1.slot.term` or `node1.votes[node2]`. A list is labelled as a whole."""
    name = _resolve_process(process, scope)
    kind = scope.model.kinds[name.kind]
    declared = kind.variable(variable)
    whole = f"{name}.{declared.whole or variable}{key}"
    if declared.whole is None or (declared.part is not None and declared.part.is_list):
        return whole
    is_list = any(other.name == part_name(declared.whole, "1") for other in kind.variables)
    return select_part(whole, variable.removeprefix(part_name(declared.whole, "")), is_list=is_list)


def _label_call(call: ir.Apply, scope: Scope) -> str:
    name, _, field = call.definition.partition(PART_SEPARATOR)
    is_list = f"{name}{PART_SEPARATOR}1" in scope.model.definitions
    return select_part(_quote(call, scope), field, is_list=is_list) if field else _quote(call, scope)


class _Read(NamedTuple):
    """A value that an expression reads."""

    label: str
    expression: ir.Expression
    scope: Scope


def _read(expression: ir.Expression, scope: Scope) -> Iterator[_Read]:
    """Yield a label, a subexpression and its evaluation scope for each value that an expression reads."""
    match expression:
        case ir.Read(process, variable):
            yield from _read_process(process, scope)
            yield _Read(_label_variable(process, variable, "", scope), expression, scope)
        case ir.Entry(ir.Read(process, variable), key):
            yield from _read_process(process, scope)
            yield from _read(key, scope)
            key_text = show_value(evaluate(key, scope), key.type)
            yield _Read(_label_variable(process, variable, f"[{key_text}]", scope), expression, scope)
        case ir.IsArmed(process, timer):
            yield from _read_process(process, scope)
            yield _Read(f"{_resolve_process(process, scope)}.armed({timer})", expression, scope)
        case ir.IsUp(process):
            yield from _read_process(process, scope)
            yield _Read(f"up({_resolve_process(process, scope)})", expression, scope)
        case ir.Next(operand):
            assert scope.after is not None
            after = replace(scope, read=make_reader(scope.model, scope.after), state=scope.after, after=None)
            for label, part, part_scope in _read(operand, after):
                yield _Read(f"next({label})", part, part_scope)
        case ir.Quantification() if is_expansion(scope.model.protocol, ir.Not(expression, expression.span)):
            # The type checker has added this quantifier to a comparison, so it has no text of its own.
            for read in find_nodes(expression, ir.Read):
                if all(local.identity in scope.locals for local in list_free_locals(read)):
                    yield from _read(read, scope)
        case (
            ir.Comprehension()
            | ir.Quantification()
            | ir.MessageQuantification()
            | ir.LeaderQuantification()
            | ir.Neighbour()
        ):
            yield _Read(_quote(expression, scope), expression, scope)
        case ir.Apply():
            for part in expression.arguments:
                yield from _read(part, scope)
            if not isinstance(expression.type, BoolType):
                yield _Read(_label_call(expression, scope), expression, scope)
        case _:
            for part in iter_subexpressions(expression):
                yield from _read(part, scope)


def _read_process(process: ir.Expression, scope: Scope) -> Iterator[_Read]:
    """Yield the reads needed to evaluate `process`, unless it is just `self` or a local variable."""
    if not isinstance(process, ir.Self | ir.Local):
        yield from _read(process, scope)


def _resolve_process(process: ir.Expression, scope: Scope) -> Name:
    return Name(kind_of(process.type), evaluate(process, scope))
