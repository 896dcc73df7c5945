"""Type-check expressions, translating syntax nodes into `Protocol` expressions.

Checking is bidirectional: types are inferred bottom-up, and an expected type is passed down for `none` and `{}`, whose
types cannot be inferred. On an error, the functions here record a diagnostic in `names` and raise
`AlreadyReportedError`.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import syntax, types
from oneleader.spec.analysis.latest import LATEST, expand_latest
from oneleader.spec.compound import CompoundType, Shape, spell
from oneleader.spec.lowering.ranges import widen_to_fit
from oneleader.spec.source import Span
from oneleader.spec.typechecking import type_advice
from oneleader.spec.typechecking.declarations import bind_all, resolve_shapes
from oneleader.spec.typechecking.definitions import (
    check_definition,
    declare_majority,
    find_definition,
    reject_forbidden_reads,
)
from oneleader.spec.typechecking.flatten import COMPARED, extract_parts, flatten_expression, split_pair
from oneleader.spec.typechecking.names import BUILT_IN, AlreadyReportedError, Context, Names, bind
from oneleader.spec.typechecking.narrowing import (
    bind_unwrapped_options,
    expect_process,
    find_narrowed_options,
    isolate_unwraps,
    to_singleton_set,
    unwrap_option,
)
from oneleader.spec.typechecking.order import compare_processes, compare_token_with_pair, process_in
from oneleader.spec.typechecking.timers import check_index
from oneleader.spec.typechecking.type_rules import (
    count,
    expect_numbers,
    expect_order,
    expect_same_set,
    format_argument_count,
    get_operand_hint,
    is_assignable,
    is_natural,
    report_mismatch,
    sum_type,
)
from oneleader.spec.types import is_scalar


def check_expression(
    tree: syntax.Expression, context: Context, names: Names, expected: types.Type | None = None
) -> ir.Expression:
    """Type-check an expression.

    Args:
        tree: The syntax node.
        context: The scope in which it appears.
        names: The symbol table, which also collects errors.
        expected: A hint for typing `none` and `{}`. The result is not checked against it.

    Returns:
        The typed expression.

    Raises:
        AlreadyReportedError: The expression is invalid.
    """
    held_count = len(names.pending_unwraps)
    expression = _compare_token_with_pair(tree, context, names) or _check_expression(
        flatten_expression(tree, context, names), context, names, expected
    )
    return (
        bind_unwrapped_options(expression, held_count, context.narrowed, names)
        if isinstance(expression.type, types.BoolType)
        else expression
    )


def _compare_token_with_pair(tree: syntax.Expression, context: Context, names: Names) -> ir.Expression | None:
    """Check a comparison such as `t <= (n.term, n)`, where `t` is a past pair token. Return None for any other tree."""
    if names.pair_token_process is None or not isinstance(tree, syntax.Binary) or tree.operator not in COMPARED:
        return None
    for name, other in ((tree.left, tree.right), (tree.right, tree.left)):
        token = context.locals.get(name.word.text) if isinstance(name, syntax.NameOf) else None
        if token in names.past_tokens and (pair := split_pair(other, context, names)) is not None:
            number, process = (check_expression(part, context, names) for part in pair)
            if number.type != types.NAT or process_in(process.type) != names.pair_token_process:
                actual, wanted = f"`({number.type}, {process.type})`", f"`(nat, {names.pair_token_process})`"
                raise names.report("E0304", f"unexpected type {actual}", other.span, f"expected {wanted}")
            return compare_token_with_pair(
                ir.Comparison(tree.operator),
                token,
                (number, process),
                tree.span,
                names.create_local,
                is_token_left=name is tree.left,
            )
    return None


def _check_expression(
    tree: syntax.Expression, context: Context, names: Names, expected: types.Type | None
) -> ir.Expression:
    span = tree.span
    match tree:
        case syntax.Group(inner, _):
            return check_expression(inner, context, names, expected)
        case syntax.Number(value, _):
            return ir.Constant(value, types.NAT, span)
        case syntax.Boolean(value, _):
            return ir.Constant(value, types.BOOL, span)
        case syntax.NoneLiteral():
            if not isinstance(expected, types.OptionType):
                label = f"expected `{expected}`" if expected else "no option type is expected here"
                raise names.report("E0303", "`none` is only valid for an option type such as `node?`", span, label)
            return ir.Constant(None, expected, span)
        case syntax.SelfLiteral():
            if context.kind is None:
                raise names.report_missing_kind(
                    "E0212", "`self` is not defined here", span, "`self` has no process type here"
                )
            return ir.Self(types.ProcessType(context.kind), span)
        case syntax.NameOf(word, _):
            return _resolve_name(word, context, names)
        case syntax.SetLiteral(elements, _):
            return _check_set_literal(elements, span, context, names, expected)
        case syntax.SetFilter(variable, domain, condition, _):
            domain_set = check_set(domain, context, names)
            local = bind(variable, domain_set.type.of, context, names)  # type: ignore[union-attr]
            predicate = check_condition(condition, context.with_local(local), names)
            return ir.Comprehension(local, domain_set, predicate, domain_set.type, span)  # type: ignore[arg-type]
        case syntax.QuantifiedOver() | syntax.MessagesOver() | syntax.LeadersOver():
            return check_any_quantifier(tree, context, names, check_condition)
        case syntax.IfThenElse(condition, yes, no, _):
            return _check_conditional(tree, condition, yes, no, context, names, expected)
        case syntax.Unary("not", operand, _):
            return ir.Not(check_condition(operand, context, names), span)
        case syntax.Unary(_, operand, _):
            negated = check_number(operand, context, names)
            return ir.Arithmetic(ir.Operator.MINUS, ir.Constant(0, types.NAT, span), negated, types.NUMBER, span)
        case syntax.Binary():
            return _check_binary(tree, context, names)
        case syntax.IndexOf():
            return _check_map_lookup(tree, context, names)
        case syntax.FieldOf():
            return _check_field(tree, context, names)
        case syntax.CallOf(function, arguments, _):
            return _check_call(function, arguments, span, context, names)
        case syntax.TupleLiteral():
            raise AlreadyReportedError()  # `one_value` has already reported the error.
        case _:
            assert_never(tree)


def run_all_checks(checks: Iterable[Callable[[], ir.Expression]]) -> list[ir.Expression]:
    """Run all checks and return their results.

    Raise `AlreadyReportedError` only at the end, so that no error hides another.
    """
    results: list[ir.Expression] = []
    failed = False
    for check in checks:
        try:
            results.append(check())
        except AlreadyReportedError:
            failed = True
    if failed:
        raise AlreadyReportedError()
    return results


# Expressions of a required type --------------------------------------------------------------------------------------


def check_condition(tree: syntax.Expression, context: Context, names: Names) -> ir.Expression:
    """Type-check an expression that must be a boolean."""
    expression = check_expression(tree, context, names, types.BOOL)
    if not isinstance(expression.type, types.BoolType):
        comparison = type_advice.as_condition(tree, expression.type, names)
        hint = f"write `{comparison}`" if comparison else ""
        raise report_mismatch(expression.type, "bool", tree.span, names, hint, comparison)
    return expression


def check_number(tree: syntax.Expression, context: Context, names: Names) -> ir.Expression:
    """Type-check an expression that must be a number."""
    expression = check_expression(tree, context, names, types.NAT)
    if not types.is_number(expression.type):
        help = (
            "this may be `none`, so it can only be compared for equality"
            if isinstance(expression.type, types.OptionType)
            else ""
        )
        raise report_mismatch(expression.type, "a number", tree.span, names, help)
    return expression


def check_set(tree: syntax.Expression, context: Context, names: Names) -> ir.Expression:
    """Type-check an expression that must be a set of processes."""
    expression = check_expression(tree, context, names)
    if not isinstance(expression.type, types.SetType):
        raise report_mismatch(expression.type, "a set of processes", tree.span, names)
    return expression


def process_of(tree: syntax.Expression, context: Context, names: Names) -> ir.Expression:
    """Type-check an expression that must be a process, or an optional process that is known not to be `none`."""
    return expect_process(check_expression(tree, context, names), tree.span, context, names)


def check_value(tree: syntax.Expression, type_: types.Type, context: Context, names: Names) -> ir.Expression:
    """Type-check an expression that must be assignable to type `type_`."""
    expression = check_expression(tree, context, names, type_)
    if (
        isinstance(type_, types.ProcessType)
        and isinstance(expression.type, types.OptionType)
        and expression.type.of == type_
        and expression in context.narrowed
    ):
        return unwrap_option(expression, type_, names)
    if not is_assignable(expression.type, type_):
        help = ""
        if isinstance(expression.type, types.OptionType) and expression.type.of == type_:
            help = f"this may be `none`, which `{type_}` does not allow"
        raise report_mismatch(expression.type, f"`{type_}`", tree.span, names, help)
    return expression


def check_values(
    trees: Iterable[syntax.Expression], shapes: Iterable[Shape], context: Context, names: Names
) -> tuple[ir.Expression, ...]:
    """Type-check expressions against `shapes`, flattening each record or list into one expression per part."""
    pairs: list[tuple[syntax.Expression, types.Type]] = []
    for expression, shape in zip(trees, shapes, strict=True):
        if isinstance(shape, CompoundType):
            pairs += zip(
                extract_parts(expression, shape, context, names), (type_ for _, type_ in shape.fields), strict=True
            )
        else:
            pairs.append((expression, shape))
    return tuple(run_all_checks([lambda w=w, type_=type_: check_value(w, type_, context, names) for w, type_ in pairs]))


# Names, fields, calls ------------------------------------------------------------------------------------------------


def _resolve_name(word: syntax.Word, context: Context, names: Names) -> ir.Expression:
    if word.text in context.locals:
        local = context.locals[word.text]
        if local is None:
            raise AlreadyReportedError()
        return type(local)(local.identity, local.name, local.type, word.span)
    variables = names.kinds[context.kind].variables if context.kind else ()
    for variable in variables:
        if variable.name == spell(word.text):
            assert context.kind is not None
            return ir.Read(ir.Self(types.ProcessType(context.kind), word.span), variable.name, variable.type, word.span)
    if word.text in names.values:
        return ir.Constant(word.text, names.values[word.text], word.span)
    if word.text in names.ordered:
        return ir.Everyone(types.SetType(types.ProcessType(word.text)), word.span)
    for part in context.locals.values():
        if part is not None and part.name == word.text:  # The flattened name of a part, which nothing else has.
            return replace(part, span=word.span)
    if word.text in names.broken:
        raise AlreadyReportedError()
    if context.kind and any(timer.name == word.text for timer in names.kinds[context.kind].timers):
        raise names.report(
            "E0305", f"`{word}` is a timer and has no value", word.span, "here", "a property can use `armed(...)`"
        )
    if word.text in names.definition_items:
        raise names.report(
            "E0306", f"`{word}` is a definition and must be called", word.span, f"expected `{word}(...)`"
        )
    if context.kind is None:
        owners = [k.name for k in names.kinds.values() if any(v.name == word.text for v in k.variables)]
        if owners:
            raise names.report_missing_kind(
                "E0203",
                f"`{word}` is a process variable, but no process is specified",
                word.span,
                "",
                f"add `at {owners[0]}` to the declaration, or use `n.{word}`",
            )
    known = [*context.locals, *(v.name for v in variables), *names.values, *names.ordered]
    raise names.report_undeclared("E0201", "variable, value or name", word, known)


def _check_field(tree: syntax.FieldOf, context: Context, names: Names) -> ir.Expression:
    hint = type_advice.advise_on_qualified_value(tree, context, names)
    if hint:
        raise names.report("E0304", "this is not a process", tree.object.span, "expected a process before `.`", hint)
    process = process_of(tree.object, context, names)
    kind = process.type.kind  # type: ignore[union-attr]
    if not context.others and not isinstance(process, ir.Self):
        raise names.report(
            "E0307",
            "a process can only read its own variables",
            tree.span,
            "this belongs to another process",
            "send the value in a message",
        )
    word = tree.name
    if tree.arguments is not None:
        if word.text in ("armed", "elapsed"):
            return _check_timer_query(word.text, tree.arguments, process, tree.span, context, names)
        if (definition := find_definition(word, names)) is not None:
            return _apply_definition(definition, tree.arguments, process, tree.span, context, names)
        raise names.report_undeclared("E0213", "definition", word, [*names.definition_items, "armed", "elapsed"])
    for variable in names.kinds[kind].variables:
        if variable.name == spell(word.text):
            return ir.Read(process, variable.name, variable.type, tree.span)
    raise names.report_undeclared("E0201", "variable", word, [v.name for v in names.kinds[kind].variables], kind)


def _check_map_lookup(tree: syntax.IndexOf, context: Context, names: Names) -> ir.Expression:
    mapping = check_expression(tree.object, context, names)
    if not isinstance(mapping.type, types.MapType):
        raise report_mismatch(
            mapping.type,
            "a map",
            tree.object.span,
            names,
            type_advice.advise_on_indexed_state(tree, context, names),
        )
    key = check_value(tree.key, mapping.type.key, context, names)
    return ir.Entry(mapping, key, mapping.type.value, tree.span)


def _check_call(
    function: syntax.Word, arguments: tuple[syntax.Expression, ...], span: Span, context: Context, names: Names
) -> ir.Expression:
    name = function.text
    if (definition := find_definition(function, names)) is not None or name == "quorum":
        return _apply_definition(definition or function, arguments, None, span, context, names)
    arities = {"size": 1, "min": 2, "max": 2, "successor": 1, "predecessor": 1, "next": 1, "up": 1, "armed": 1}
    arities |= {"elapsed": 1, "paused": 1}
    if name not in arities:
        if name in names.procedures:
            raise names.report(
                "E0308",
                f"`{name}` is a procedure",
                function.span,
                "a procedure has no value",
                "use `define` for a named expression",
            )
        if name in names.messages:
            raise names.report("E0308", f"`{name}` is a message", function.span, "a message has no value")
        if name == LATEST:
            return _check_latest(arguments, span, context, names)
        raise names.report_undeclared("E0213", "definition", function, [*names.definition_items, *BUILT_IN])
    hint = "the minimum of a set `S` is the `x` for which `forall y in S: x <= y`" if name in ("min", "max") else ""
    count(arguments, arities[name], span, name, names, hint)
    match name:
        case "size":
            return ir.Size(check_set(arguments[0], context, names), types.NAT, span)
        case "min" | "max":
            left, right = run_all_checks([lambda a=a: check_number(a, context, names) for a in arguments])
            operator = ir.Operator.MINIMUM if name == "min" else ir.Operator.MAXIMUM
            return ir.Arithmetic(operator, left, right, sum_type(operator, left, right), span)
        case "successor" | "predecessor":
            process = process_of(arguments[0], context, names)
            assert isinstance(process.type, types.ProcessType)
            expect_order(process.type, span, "", names)
            return ir.Neighbour(process, 1 if name == "successor" else -1, process.type, span)
        case "next":
            if not context.steps:
                raise names.report("E0310", "`next` is only allowed in `step` properties", span, "not allowed here")
            with isolate_unwraps(names):
                operand = check_expression(arguments[0], context.after_step(), names)
                unbound = [(local, ir.Next(option, option.type, span)) for local, option in names.pending_unwraps]
            names.pending_unwraps += unbound
            return ir.Next(operand, operand.type, span)
        case "up":
            _require_property(name, span, context, names)
            return ir.IsUp(process_of(arguments[0], context, names), span)
        case "paused":
            _require_property(name, span, context, names)
            _require_timed(name, span, names)
            return ir.IsPaused(process_of(arguments[0], context, names), span)
        case _:
            if context.kind is None:
                raise names.report_missing_kind(
                    "E0203",
                    "no process is specified for this timer",
                    span,
                    "",
                    f"call it on a process, as in `n.{name}(...)`",
                )
            return _check_timer_query(
                name, arguments, ir.Self(types.ProcessType(context.kind), span), span, context, names
            )


def _check_latest(
    arguments: tuple[syntax.Expression, ...], span: Span, context: Context, names: Names
) -> ir.Expression:
    """Type-check `latest(t)`. The name is not reserved, so a declaration of the spec takes precedence."""
    _require_property(LATEST, span, context, names)
    count(arguments, 1, span, LATEST, names)
    limit = check_number(arguments[0], context, names)
    if names.term is None:
        hint = "write the condition out, as in `forall n in node: n.term <= t`"
        raise names.report("E0310", "`latest` needs a `leader` whose token is a `nat` variable", span, "here", hint)
    kind, term = names.term
    name = f"any_{kind}"
    while name in context.locals:  # The printed formula would otherwise mean something else.
        name = f"other_{name}"
    return expand_latest(names.create_local(syntax.Word(name, span), types.ProcessType(kind)), term, limit)


MAX_TIMER_TICKS = 1 << 20
"""An upper bound on the duration of any timer, in ticks."""


def _apply_definition(
    word: syntax.Word,
    arguments: tuple[syntax.Expression, ...],
    process: ir.Expression | None,
    span: Span,
    context: Context,
    names: Names,
) -> ir.Expression:
    """Type-check a call of a definition. `quorum` means a majority unless the spec defines it."""
    if word.text not in names.definition_items:
        count(arguments, 1, span, "quorum", names)
        members = check_set(arguments[0], context, names)
        assert isinstance(members.type, types.SetType)
        definition = declare_majority(members.type.of, names)
        return ir.Apply(definition.name, None, (members,), definition.body.type, span)
    definition = check_definition(word, names)
    shapes = resolve_shapes(names.definition_items[word.text].parameters, names)
    count(arguments, len(shapes), span, word.text, names)
    values = check_values(arguments, shapes, context, names)
    if definition.kind is None:
        process = None
    elif process is None:
        if context.kind != definition.kind:
            raise names.report(
                "E0203",
                f"`{word}` reads the variables of a `{definition.kind}`, but no process is specified",
                word.span,
                "",
                f"call it on a process, as in `n.{word}(...)`",
            )
        process = ir.Self(types.ProcessType(definition.kind), span)
    elif process.type != types.ProcessType(definition.kind):
        raise names.report(
            "E0304", f"`{word}` is defined for `{definition.kind}`", span, f"expected `{definition.kind}`"
        )
    if not (context.others and context.observes):
        reject_forbidden_reads(word, context, names)
    return ir.Apply(definition.name, process, values, definition.body.type, span)


def _check_timer_query(
    name: str,
    arguments: tuple[syntax.Expression, ...],
    process: ir.Expression,
    span: Span,
    context: Context,
    names: Names,
) -> ir.Expression:
    """Type-check `armed(timer)` or `elapsed(timer)` for a process."""
    _require_property(name, span, context, names)
    count(arguments, 1, span, name, names)
    kind = names.kinds[process.type.kind]  # type: ignore[union-attr]
    written, key = arguments[0], None
    if isinstance(written, syntax.IndexOf):
        key, written = written.key, written.object
    if not isinstance(written, syntax.NameOf):
        raise names.report("E0214", "this is not a timer", written.span, "expected a timer's name")
    timer = written.word
    if all(declared.name != timer.text for declared in kind.timers):
        raise names.report_undeclared("E0214", "timer", timer, [declared.name for declared in kind.timers])
    index = check_index(kind.timer(timer.text), timer, f"{name}({{}})", names, has_index=key is not None)
    element = None if index is None or key is None else check_value(key, index, context, names)
    if name == "armed":
        return ir.IsArmed(process, timer.text, span, key=element)
    _require_timed(name, span, names)
    return ir.ElapsedTicks(process, timer.text, types.IntType(-1, MAX_TIMER_TICKS), span, element)


def _require_timed(name: str, span: Span, names: Names) -> None:
    if not names.timed:
        raise names.require_timed_spec(name, span)


def _require_property(name: str, span: Span, context: Context, names: Names) -> None:
    if not context.observes:
        raise names.report("E0310", f"`{name}` is only allowed in properties", span, "not allowed here")


# Sets, quantifiers, operators ----------------------------------------------------------------------------------------


def _check_set_literal(
    elements: tuple[syntax.Expression, ...], span: Span, context: Context, names: Names, expected: types.Type | None
) -> ir.Expression:
    if not elements:
        if not isinstance(expected, types.SetType):
            label = f"expected `{expected}`" if expected else "the element type cannot be inferred"
            raise names.report("E0303", "`{}` is only valid where a set of processes is expected", span, label)
        return ir.Constant(frozenset(), expected, span)
    if len(elements) == 1:
        sole_element = check_expression(elements[0], context, names)
        type_ = process_in(sole_element.type)
        if type_ is not None and sole_element in context.narrowed:
            return to_singleton_set(sole_element, type_, names)
    members = run_all_checks([lambda e=e: process_of(e, context, names) for e in elements])
    kind = members[0].type
    assert isinstance(kind, types.ProcessType)
    for element, written in zip(members, elements, strict=True):
        if element.type != kind:
            raise report_mismatch(element.type, f"`{kind}`, like the first element", written.span, names)
    return ir.SetOf(tuple(members), types.SetType(kind), span)


type BodyChecker = Callable[[syntax.Expression, Context, Names], ir.Expression]


def check_any_quantifier(
    tree: syntax.QuantifiedOver | syntax.MessagesOver | syntax.LeadersOver,
    context: Context,
    names: Names,
    check_body: BodyChecker,
) -> ir.Expression:
    """Type-check a quantifier. `check_body` translates its body in the scope of the bound names."""
    if isinstance(tree, syntax.QuantifiedOver):
        return _check_quantifier(tree, context, names, check_body)
    if isinstance(tree, syntax.MessagesOver):
        return _check_message_quantifier(tree, context, names, check_body)
    return _check_leader_quantifier(tree, context, names, check_body)


def _check_quantifier(
    tree: syntax.QuantifiedOver, context: Context, names: Names, check_body: BodyChecker
) -> ir.Expression:
    domain = check_set(tree.domain, context, names)
    assert isinstance(domain.type, types.SetType)
    inner, locals = context, []
    for word in tree.variables:
        local = bind(word, domain.type.of, inner, names)
        locals.append(local)
        inner = inner.with_local(local)
    body = check_body(tree.body, inner, names)
    for local in reversed(locals):
        body = ir.Quantification(ir.Quantifier(tree.quantifier), local, domain, body, tree.span)
    return body


def _require_state_property(what: str, span: Span, context: Context, names: Names) -> None:
    if not context.network:
        label = "only allowed in `safety`, `invariant` and `reachable` properties"
        raise names.report("E0310", f"cannot quantify over {what} here", span, label)


def _check_message_quantifier(
    written: syntax.MessagesOver, context: Context, names: Names, check_body: BodyChecker
) -> ir.Expression:
    _require_state_property("messages in flight", written.message.span, context, names)
    declared = _resolve_message(written.message, names)
    inner = context

    def bind_endpoint(word: syntax.Word, type_: types.Type) -> ir.Local:
        nonlocal inner
        local = bind(word, type_, inner, names)
        inner = inner.with_local(local)
        return local

    def bind_payload(message: ir.Message, words: tuple[syntax.Word, ...], word: syntax.Word) -> tuple[ir.Local, ...]:
        nonlocal inner
        locals, inner = bind_message_parameters(message, word, words, word.span, inner, names)
        return locals

    parameters = bind_payload(declared, written.names, written.message)
    sender = bind_endpoint(written.sender, types.ProcessType(declared.sender))
    receiver = bind_endpoint(written.receiver, types.ProcessType(declared.receiver))
    later = None
    if written.later is not None:
        _, word, words = written.later
        second = _resolve_message(word, names)
        if (second.sender, second.receiver) != (declared.sender, declared.receiver):
            label = f"expected a message from a `{declared.sender}` to a `{declared.receiver}`"
            raise names.report(
                "E0304", f"`{word}` and `{written.message}` do not travel on the same link", word.span, label
            )
        later = (word.text, bind_payload(second, words, word))
    body = check_body(written.body, inner, names)
    quantifier = ir.Quantifier(written.quantifier)
    is_beside = written.later is not None and written.later[0] == "beside"
    return ir.MessageQuantification(
        quantifier, declared.name, parameters, sender, receiver, body, later, written.span, is_beside=is_beside
    )


def bind_message_parameters(
    message: ir.Message, word: syntax.Word, given: tuple[syntax.Word, ...], span: Span, context: Context, names: Names
) -> tuple[tuple[ir.Local, ...], Context]:
    """Bind the names in `given` to a message's parameters, and return the new locals and the extended scope."""
    carried = names.message_parameters.get(message.name, message.parameters)
    if len(given) != len(carried):
        signature = ", ".join(name for name, _ in carried)
        problem = f"`{word}` has {format_argument_count(len(carried))}, not {len(given)}"
        raise names.report("E0311", problem, span, f"expected `{word}({signature})`")
    parameters: list[ir.Local] = []
    for name, (_, shape) in zip(given, carried, strict=True):
        locals, context = bind_all(name, shape, context, names)
        parameters += locals
    return tuple(parameters), context


def _resolve_message(word: syntax.Word, names: Names) -> ir.Message:
    if word.text not in names.messages:
        raise names.report_undeclared("E0404", "message", word, names.messages)
    return names.messages[word.text]


def _check_leader_quantifier(
    tree: syntax.LeadersOver, context: Context, names: Names, check_body: BodyChecker
) -> ir.Expression:
    _require_state_property("past leaders", tree.process.span, context, names)
    if names.leading is None and names.has_leader:
        raise AlreadyReportedError()
    if names.leading is None:
        raise names.report("E0316", "`led with` needs a `leader` declaration", tree.process.span, "this spec has none")
    process = bind(tree.process, types.ProcessType(names.leading), context, names)
    inner = context.with_local(process)
    token = bind(tree.token, types.NAT, inner, names)
    names.past_tokens.add(token)
    body = check_body(tree.body, inner.with_local(token), names)
    return ir.LeaderQuantification(ir.Quantifier(tree.quantifier), process, token, body, tree.span)


def _check_conditional(
    tree: syntax.IfThenElse,
    condition: syntax.Expression,
    yes: syntax.Expression,
    no: syntax.Expression,
    context: Context,
    names: Names,
    expected: types.Type | None,
) -> ir.Expression:
    test = check_condition(condition, context, names)
    then, otherwise = (
        context.narrow(find_narrowed_options(test, True)),
        context.narrow(find_narrowed_options(test, False)),
    )
    if expected is None and _needs_expected_type(yes) and not _needs_expected_type(no):
        no_value = check_expression(no, otherwise, names)
        yes_value = check_expression(yes, then, names, get_operand_hint(no_value.type))
    else:
        yes_value = check_expression(yes, then, names, expected)
        no_value = check_expression(no, otherwise, names, expected or get_operand_hint(yes_value.type))
    for type_ in (
        yes_value.type,
        no_value.type,
        types.OptionType(yes_value.type) if is_scalar(yes_value.type) else yes_value.type,
    ):
        if is_assignable(yes_value.type, type_) and is_assignable(no_value.type, type_):
            if types.is_number(type_):
                type_ = types.NAT if is_natural(yes_value) and is_natural(no_value) else types.NUMBER
            return ir.Conditional(test, yes_value, no_value, widen_to_fit(type_, yes_value, no_value), tree.span)
    raise report_mismatch(no_value.type, f"`{yes_value.type}`, to match the `then` branch", no.span, names)


def _needs_expected_type(tree: syntax.Expression) -> bool:
    """Return whether the expression is `none` or `{}`, whose type depends on the context."""
    if isinstance(tree, syntax.Group):
        return _needs_expected_type(tree.inner)
    return isinstance(tree, syntax.NoneLiteral) or (isinstance(tree, syntax.SetLiteral) and not tree.elements)


COMPARISONS = {c.value: c for c in ir.Comparison}
CONNECTIVES = {c.value: c for c in ir.Connective}


def _check_binary(tree: syntax.Binary, context: Context, names: Names) -> ir.Expression:
    operator, span = tree.operator, tree.span
    if operator in CONNECTIVES:
        connective, right_place = CONNECTIVES[operator], context
        left: ir.Expression | None = None
        with suppress(AlreadyReportedError):  # Check the right operand even if the left one is invalid.
            left = check_condition(tree.left, context, names)
            # Evaluation short-circuits, so the right operand can assume that the left one did not decide the result.
            right_place = context.narrow(find_narrowed_options(left, connective is not ir.Connective.OR))
        right = check_condition(tree.right, right_place, names)
        if left is None:
            raise AlreadyReportedError()
        return ir.Logical(connective, left, right, span)
    if operator in ("in", "not in"):
        member = _check_membership(tree, context, names)
        return ir.Not(member, span) if operator == "not in" else member
    left, right = _check_operands(tree, context, names)
    if operator in ("==", "!="):
        if not (is_assignable(left.type, right.type) or is_assignable(right.type, left.type)):
            raise report_mismatch(right.type, f"`{left.type}`, to match the left side", tree.right.span, names)
        return ir.Compare(COMPARISONS[operator], left, right, span)
    has_set_operand = isinstance(left.type, types.SetType) or isinstance(right.type, types.SetType)
    if operator in COMPARISONS:
        if has_set_operand and operator in ("<=", ">="):
            expect_same_set(left, right, tree, names)
            return ir.Subset(left, right, span) if operator == "<=" else ir.Subset(right, left, span)
        kind = process_in(left.type)
        if kind is not None and kind == process_in(right.type):
            expect_order(kind, span, "expected `==` or `!=`", names)
            return compare_processes(COMPARISONS[operator], left, right, span, names.create_local)
        expect_numbers(left, right, tree, names)
        return ir.Compare(COMPARISONS[operator], left, right, span)
    if has_set_operand and operator in ("+", "-", "&"):
        expect_same_set(left, right, tree, names)
        assert isinstance(left.type, types.SetType)
        return ir.SetOperation(ir.SetOperator(operator), left, right, left.type, span)
    if operator == "&":
        raise report_mismatch(
            left.type, "a set, because `&` is set intersection", tree.left.span, names, "did you mean `and`?"
        )
    expect_numbers(left, right, tree, names)
    return ir.Arithmetic(ir.Operator(operator), left, right, sum_type(ir.Operator(operator), left, right), span)


def _check_operands(tree: syntax.Binary, context: Context, names: Names) -> tuple[ir.Expression, ir.Expression]:
    """Type-check both operands, using the type of one as the expected type of the other."""
    if _needs_expected_type(tree.left) and not _needs_expected_type(tree.right):
        right = check_expression(tree.right, context, names)
        return check_expression(tree.left, context, names, right.type), right
    try:
        left = check_expression(tree.left, context, names)
    except AlreadyReportedError:
        if not _needs_expected_type(tree.right):
            check_expression(tree.right, context, names)  # Report its errors too.
        raise
    return left, check_expression(tree.right, context, names, left.type)


def _check_membership(tree: syntax.Binary, context: Context, names: Names) -> ir.Expression:
    element = check_expression(tree.left, context, names)
    if isinstance(tree.right, syntax.SetLiteral) and tree.right.elements:
        elements = tree.right.elements
        alternatives = run_all_checks([lambda e=e: check_expression(e, context, names, element.type) for e in elements])
        for alternative, text in zip(alternatives, elements, strict=True):
            if not (is_assignable(alternative.type, element.type) or is_assignable(element.type, alternative.type)):
                raise report_mismatch(alternative.type, f"`{element.type}`", text.span, names)
        return ir.OneOf(element, tuple(alternatives), tree.span)
    inner = element.type.of if isinstance(element.type, types.OptionType) else element.type
    if not isinstance(inner, types.ProcessType):
        raise report_mismatch(element.type, "a process, because sets contain only processes", tree.left.span, names)
    right = check_expression(tree.right, context, names, types.SetType(inner))
    if right.type != types.SetType(inner):
        raise report_mismatch(right.type, f"`set of {inner}`", tree.right.span, names)
    return ir.Member(element, right, tree.span)
