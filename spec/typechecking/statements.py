"""Type-check the statements of handlers and procedures."""

from dataclasses import replace
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import set_element
from oneleader.spec.lowering.ranges import widen_to_fit
from oneleader.spec.source import Span
from oneleader.spec.traversal import iter_subexpressions, list_operands, list_statements
from oneleader.spec.typechecking.assignments import check_assignment
from oneleader.spec.typechecking.declarations import bind_all, resolve_shapes
from oneleader.spec.typechecking.definitions import walk_with_definitions
from oneleader.spec.typechecking.expressions import (
    check_condition,
    check_expression,
    check_set,
    check_value,
    check_values,
)
from oneleader.spec.typechecking.flatten import infer_shape
from oneleader.spec.typechecking.names import AlreadyReportedError, Context, Names, bind
from oneleader.spec.typechecking.narrowing import find_narrowed_options, keep_unchanged_options, reject_unbound_options
from oneleader.spec.typechecking.requirements import (
    NOTHING,
    Requirement,
    derive_for_all,
    derive_for_send,
    derive_requirement,
)
from oneleader.spec.typechecking.timers import check_index, require_single_timer, resolve_timer
from oneleader.spec.typechecking.type_rules import count
from oneleader.spec.types import OptionType, ProcessType, SetType


@immutable
class Body:
    """A type-checked block. `ok` is False if an error was reported in it."""

    statements: tuple[ir.Statement, ...]
    ok: bool


def check_block(trees: tuple[syntax.Statement, ...], context: Context, names: Names) -> Body:
    """Type-check a block, continuing after errors so that every statement is checked."""
    statements: list[ir.Statement] = []
    ok = True
    for position, statement in enumerate(trees):
        try:
            checked, after = _check_and_flatten(statement, context, names)
            reject_unbound_options(names)
            checked = (*_derive_for_statement(statement, checked[-1], context, names).to_assertions(), *checked)
            context = after
        except AlreadyReportedError:
            ok = False
            if isinstance(statement, syntax.LetStatement | syntax.ChooseStatement):
                context = context.without(statement.name.text)
            continue
        statements += checked
        for checked_statement in checked:
            context = replace(context, narrowed=keep_unchanged_options(context.narrowed, checked_statement))
        if isinstance(checked[-1], ir.Unreachable) and position + 1 < len(trees):
            names.report(
                "E0406", "a statement follows `unreachable`", trees[position + 1].span, "this is never reached"
            )
            ok = False
    return Body(tuple(statements), ok)


def _check_and_flatten(
    tree: syntax.Statement, context: Context, names: Names
) -> tuple[tuple[ir.Statement, ...], Context]:
    """Type-check a statement and return its translation and the scope that follows it.

    The translation is a single statement unless a record or a list is involved.
    """
    if isinstance(tree, syntax.AssignStatement):
        return check_assignment(tree, context, names), context
    if isinstance(tree, syntax.LetStatement):
        shape = infer_shape(tree.value, context, names)
        if shape is not None:
            values = check_values((tree.value,), (shape,), context, names)
            # A `let` has no declared type, so no range is checked, and each part needs a type that holds its value.
            parts = zip(shape.fields, values, strict=True)
            widened = [widen_to_fit(type_, value) for (_, type_), value in parts]
            locals, context = bind_all(tree.name, shape, context, names, widened)
            return tuple(ir.Let(*pair, tree.span) for pair in zip(locals, values, strict=True)), context
    statement = _check_statement(tree, context, names)
    return (statement,), context.with_local(statement.local) if isinstance(statement, ir.Let | ir.Choose) else context


def _derive_for_statement(tree: syntax.Statement, last: ir.Statement, context: Context, names: Names) -> Requirement:
    """Return the requirement of a statement's own expressions. `last` is the end of its translation."""
    match tree:
        case syntax.AssignStatement(_, key, value):
            index = derive_for_all([] if key is None else [key], context, names)
            return index & derive_requirement(value, context, names, is_stored=True)
        case syntax.IfStatement(arms):
            assert isinstance(last, ir.If)
            return _derive_for_arms(arms, last.arms, context, names)
        case syntax.SendStatement() | syntax.BroadcastStatement():
            assert isinstance(last, ir.Send | ir.Broadcast)
            return derive_for_send(tree, last, context, names)
        case syntax.CallStatement(_, arguments):
            return derive_for_all(arguments, context, names, is_stored=True)
        case syntax.LetStatement(_, operand) | syntax.ForStatement(_, operand) | syntax.AssertStatement(operand):
            return derive_requirement(operand, context, names)
        case syntax.ChooseStatement():
            return NOTHING  # No assertion may precede a choice, so the handler takes care of it.
        case syntax.TimerStatement(key=key):
            return derive_for_all([] if key is None else [key], context, names)
        case syntax.PassStatement() | syntax.UnreachableStatement() | syntax.WaitStatement():
            return NOTHING
        case syntax.WhileStatement():
            raise AlreadyReportedError()
        case _:
            assert_never(tree)


def _derive_for_arms(
    trees: tuple[syntax.ConditionalArm, ...], arms: tuple[ir.Arm, ...], context: Context, names: Names
) -> Requirement:
    """Return the requirement of the conditions of an `if`, each of which is evaluated if all earlier ones are false."""
    conditions: list[tuple[Requirement, ir.Expression]] = []
    for tree, arm in zip(trees, arms, strict=True):
        if tree.condition is not None and arm.condition is not None:
            conditions.append((derive_requirement(tree.condition, context, names), arm.condition))
            context = context.narrow(find_narrowed_options(arm.condition, False))
    requirement = NOTHING
    for own, condition in reversed(conditions):
        requirement = own & requirement.when(ir.Not(condition, condition.span))
    return requirement


def _check_statement(tree: syntax.Statement, context: Context, names: Names) -> ir.Statement:
    assert context.kind is not None and not isinstance(tree, syntax.AssignStatement)
    span = tree.span
    match tree:
        case syntax.IfStatement(arms, _):
            return _check_if(arms, span, context, names)
        case syntax.SendStatement(word, arguments, receiver, _):
            message = _resolve_sent_message(word, context, names)
            values = _check_message_arguments(message, arguments, span, context, names)
            target = check_expression(receiver, context, names, OptionType(ProcessType(message.receiver)))
            inner = target.type.of if isinstance(target.type, OptionType) else target.type
            if inner != ProcessType(message.receiver):
                label = f"expected a `{message.receiver}`"
                help = (
                    "use `broadcast` to send to all others, `for` to send to a set, or `choose` to pick one"
                    if isinstance(target.type, SetType)
                    else ""
                )
                raise names.report("E0304", f"unexpected type `{target.type}`", receiver.span, label, help)
            return ir.Send(message.name, values, target, span)
        case syntax.BroadcastStatement(word, arguments, _):
            message = _resolve_sent_message(word, context, names)
            return ir.Broadcast(message.name, _check_message_arguments(message, arguments, span, context, names), span)
        case syntax.TimerStatement():
            return _check_timer_statement(tree, context, names)
        case syntax.LetStatement(word, value, _):
            initializer = check_expression(value, context, names)
            return ir.Let(bind(word, initializer.type, context, names), initializer, span)
        case syntax.ForStatement():
            return _check_for(tree, context, names)
        case syntax.WhileStatement(condition, _, _):
            raise names.report(
                "E0403",
                "`while` is not supported, because every step must terminate",
                Span(span.line, span.column, condition.span.end_line, condition.span.end_column),
                "unbounded loop",
                "use `for n in SET:` to loop over processes, or split the work into several handlers",
            )
        case syntax.CallStatement(word, arguments, _):
            return _check_procedure_call(word, arguments, span, context, names)
        case syntax.PassStatement():
            return ir.Pass(span)
        case syntax.AssertStatement(condition, _):
            return ir.Assert(check_condition(condition, context, names), span)
        case syntax.UnreachableStatement():
            return ir.Unreachable(span)
        case syntax.WaitStatement():
            return ir.Wait(span)
        case syntax.ChooseStatement(word, domain, _):
            domain_set = check_set(domain, context, names)
            assert isinstance(domain_set.type, SetType)
            return ir.Choose(bind(word, domain_set.type.of, context, names), domain_set, span)
        case _:
            assert_never(tree)


def _check_timer_statement(tree: syntax.TimerStatement, context: Context, names: Names) -> ir.Statement:
    assert context.kind is not None
    timer = resolve_timer(tree.timer, context.kind, names)
    index = check_index(timer, tree.timer, f"{tree.verb} {{}}", names, has_index=tree.key is not None)
    since = _check_since(tree, context.kind, names)
    if index is not None and tree.key is not None:
        key = check_value(tree.key, index, context, names)
        return set_element(timer.name, key, tree.span, is_armed=tree.verb == "reset")
    return ir.Stop(timer.name, tree.span) if tree.verb == "stop" else ir.Reset(timer.name, tree.span, since)


def _check_since(tree: syntax.TimerStatement, kind: str, names: Names) -> str | None:
    word = tree.since
    if word is None:
        return None
    for timer in (tree.timer, word):
        require_single_timer(timer, kind, "since", names)
    if word.text == tree.timer.text:
        raise names.report("E0216", f"the timer `{word}` cannot count from itself", word.span, "expected another timer")
    if not names.timed:
        raise names.require_timed_spec("since", word.span)
    return word.text


def _check_if(arms: tuple[syntax.ConditionalArm, ...], span: Span, context: Context, names: Names) -> ir.If:
    checked_arms: list[ir.Arm] = []
    ok = True
    for arm in arms:
        condition: ir.Expression | None = None
        arm_place = context
        try:
            condition = check_condition(arm.condition, context, names) if arm.condition is not None else None
        except AlreadyReportedError:
            ok = False
        if condition is not None:
            arm_place = context.narrow(find_narrowed_options(condition, True))
            context = context.narrow(find_narrowed_options(condition, False))
        is_unreachable = bool(arm.body) and isinstance(arm.body[0], syntax.UnreachableStatement)
        point = names.add_coverage_point(arm.span, is_unreachable)
        body = check_block(arm.body, arm_place, names)
        ok = ok and body.ok
        checked_arms.append(ir.Arm(condition, body.statements, point, arm.span))
    if not ok:
        raise AlreadyReportedError()
    return ir.If(tuple(checked_arms), span)


def _resolve_sent_message(word: syntax.Word, context: Context, names: Names) -> ir.Message:
    if word.text not in names.messages:
        raise names.report_undeclared("E0404", "message", word, names.messages)
    message = names.messages[word.text]
    if message.sender != context.kind:
        raise names.report(
            "E0407",
            f"`{word}` can only be sent by `{message.sender}`, not by `{context.kind}`",
            word.span,
            "wrong sender",
        )
    return message


def _check_message_arguments(
    message: ir.Message, trees: tuple[syntax.Expression, ...], span: Span, context: Context, names: Names
) -> tuple[ir.Expression, ...]:
    carried = names.message_parameters.get(message.name, message.parameters)
    count(trees, len(carried), span, message.name, names)
    return check_values(trees, (shape for _, shape in carried), context, names)


def _check_procedure_call(
    word: syntax.Word, arguments: tuple[syntax.Expression, ...], span: Span, context: Context, names: Names
) -> ir.Call:
    if word.text not in names.procedures:
        if word.text in names.broken:
            raise AlreadyReportedError()
        if word.text in names.messages:
            raise names.report(
                "E0308",
                f"`{word}` is a message, not a procedure",
                word.span,
                "",
                f"use `send {names.text(span)} to PROCESS` to send to one process, or `broadcast "
                f"{names.text(span)}` to send to all others",
            )
        raise names.report_undeclared("E0215", "procedure", word, names.procedures)
    item, kind, _ = names.procedures[word.text]
    if kind != context.kind:
        raise names.report("E0407", f"`{word}` is a procedure of `{kind}`", word.span, f"called from `{context.kind}`")
    shapes = resolve_shapes(item.parameters, names)
    count(arguments, len(shapes), span, word.text, names)
    return ir.Call(word.text, check_values(arguments, shapes, context, names), span)


# Loops ---------------------------------------------------------------------------------------------------------------


def _check_for(tree: syntax.ForStatement, context: Context, names: Names) -> ir.For:
    domain = check_set(tree.domain, context, names)
    assert isinstance(domain.type, SetType)
    variable = bind(tree.variable, domain.type.of, context, names)
    body = check_block(tree.body, context.with_local(variable), names)
    if not body.ok:
        raise AlreadyReportedError()
    written_maps = {s.variable for s in list_statements(body.statements) if isinstance(s, ir.Assign)}
    for statement in list_statements(body.statements):
        _require_order_independent(statement, variable, written_maps, names)
    return ir.For(variable, domain, body.statements, tree.span)


def _require_order_independent(statement: ir.Statement, variable: ir.Local, written: set[str], names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` if `statement` could make the iteration order of a `for`
    observable.
    """

    def reject(label: str) -> AlreadyReportedError:
        return names.report(
            "E0408",
            "a `for` loop must not depend on the order of iteration",
            statement.span,
            label,
            f"the body may only send to `{variable.name}` and assign map entries with the key `{variable.name}`",
        )

    match statement:
        case ir.Assign(_, key, _):
            if key is None or not _is_loop_variable(key, variable):
                raise reject(f"this does not assign a map entry with the key `{variable.name}`")
        case ir.Send(_, _, receiver):
            if not _is_loop_variable(receiver, variable):
                raise reject(f"this is not sent to `{variable.name}`")
        case ir.If() | ir.Pass() | ir.Assert() | ir.Unreachable() | ir.Wait():
            pass
        case ir.Broadcast() | ir.Reset() | ir.Stop() | ir.Let() | ir.For() | ir.Call() | ir.Choose():
            raise reject("this may depend on the order")
        case _:
            assert_never(statement)
    for expression in list_operands(statement):
        for part in _find_shared_reads(expression, variable, names):
            if part.variable in written:
                raise reject(f"this reads `{part.variable}`, which the loop changes")


def _is_loop_variable(expression: ir.Expression, variable: ir.Local) -> bool:
    return isinstance(expression, ir.Local) and expression.identity == variable.identity


def _find_shared_reads(expression: ir.Expression, variable: ir.Local, names: Names) -> list[ir.Read]:
    """Return the variable reads in `expression`, except for map entries keyed by the loop variable."""
    if isinstance(expression, ir.Entry) and _is_loop_variable(expression.key, variable):
        return _find_selecting_reads(expression.map, variable, names)
    if isinstance(expression, ir.Read):
        return [expression]
    reads = [read for child in iter_subexpressions(expression) for read in _find_shared_reads(child, variable, names)]
    definition_reads = (
        [
            part
            for part in walk_with_definitions(names.definitions[expression.definition].body, names)
            if isinstance(part, ir.Read)
        ]
        if isinstance(expression, ir.Apply)
        else []
    )
    return reads + definition_reads


def _find_selecting_reads(table: ir.Expression, variable: ir.Local, names: Names) -> list[ir.Read]:
    """Return the shared reads that decide which map an expression stands for."""
    if isinstance(table, ir.Conditional):
        maps, others = [table.yes, table.no], [table.condition]
    elif isinstance(table, ir.Apply):
        maps, others = [names.definitions[table.definition].body], list(table.arguments)
    else:
        return []
    return [
        *(read for item in maps for read in _find_selecting_reads(item, variable, names)),
        *(read for item in others for read in _find_shared_reads(item, variable, names)),
    ]
