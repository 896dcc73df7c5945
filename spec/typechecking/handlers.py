"""Type-check handlers and procedures."""

from dataclasses import replace
from typing import NamedTuple

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.compound import flatten_parameters
from oneleader.spec.traversal import find_nodes
from oneleader.spec.typechecking.declarations import bind_all, resolve_shape
from oneleader.spec.typechecking.expressions import bind_message_parameters, check_condition
from oneleader.spec.typechecking.names import (
    AlreadyReportedError,
    Context,
    Names,
    bind,
)
from oneleader.spec.typechecking.narrowing import find_narrowed_options
from oneleader.spec.typechecking.requirements import NOTHING, derive_requirement
from oneleader.spec.typechecking.statements import check_block
from oneleader.spec.typechecking.timers import check_index, resolve_timer
from oneleader.spec.types import MapType, ProcessType, SetType


def check_procedure(item: syntax.ProcedureItem, names: Names) -> ir.Procedure:
    """Type-check the body of a declared procedure. Raise `AlreadyReportedError` if it is invalid."""
    if item.name.text not in names.procedures or names.procedures[item.name.text][0] is not item:
        raise AlreadyReportedError()
    _, kind, parameters = names.procedures[item.name.text]
    body = check_block(item.body, names.procedure_scopes[item.name.text], names)
    if not body.ok:
        raise AlreadyReportedError()
    _reject_wait(body.statements, names)
    _reject_choose(body.statements, names, "move `choose` to the calling handler, and pass the result as an argument")
    return ir.Procedure(item.name.text, kind, parameters, body.statements, item.name.span)


def check_handler(item: syntax.HandlerItem, names: Names) -> tuple[ir.Handler, ...]:
    """Type-check a handler and register its coverage point. Raise `AlreadyReportedError` if it is invalid.

    The translation is a single handler unless the guard can have a runtime error.
    """
    kind, event, context = _check_event(item, names)
    guard = None
    guard_failed = False
    try:
        guard = check_condition(item.guard, context, names) if item.guard is not None else None
    except AlreadyReportedError:
        guard_failed = True
    # A handler that waits produces no step, so it can never be covered.
    is_unreachable = bool(item.body) and isinstance(item.body[0], syntax.UnreachableStatement | syntax.WaitStatement)
    point = names.add_coverage_point(item.head, is_unreachable)
    body = check_block(
        item.body, context.narrow(find_narrowed_options(guard, True)) if guard is not None else context, names
    )
    if guard_failed or not body.ok:
        raise AlreadyReportedError()
    handler = ir.Handler(kind, event, guard, body.statements, point, item.head)
    if isinstance(event, ir.OnStart):
        _reject_choose(body.statements, names, "`on start` cannot use `choose`; use an `action` that runs once")
    if isinstance(event, ir.OnTimeout) and event.index is not None and handler.choices:
        problem, hint = "the handler of an indexed timer cannot use `choose`", "make the choice in an `action`"
        raise names.report("E0218", problem, handler.choices[0].span, "not allowed here", hint)
    choice_count = len(handler.choices)
    if any(not isinstance(statement, ir.Choose) for statement in body.statements[:choice_count]):
        choice_count = 0
    _reject_choose(body.statements[choice_count:], names, "move it before the handler's other statements")
    if not (handler.waits and isinstance(event, ir.OnMessage)):
        _reject_wait(body.statements, names)
    return _add_requirements(item, handler, context, names)


def _add_requirements(
    item: syntax.HandlerItem, handler: ir.Handler, context: Context, names: Names
) -> tuple[ir.Handler, ...]:
    """Turn a runtime error in the guard, or in the set of a `choose`, into a step that fails."""
    guard, requirement = handler.guard, NOTHING
    earlier: tuple[ir.Handler, ...] = ()
    if item.guard is not None and guard is not None:
        requirement = derive_requirement(item.guard, context, names)
        context = context.narrow(find_narrowed_options(guard, True))
        fails = ir.Not(requirement.condition, guard.span)
        if requirement and isinstance(handler.event, ir.OnMessage | ir.OnTimeout):
            # A handler that waits has no room for an assertion, and the prover reads a plain guard more easily.
            point = names.add_coverage_point(item.head, unreachable=True)
            earlier = (replace(handler, guard=fails, body=requirement.to_assertions(), point=point),)
            requirement = NOTHING
        elif requirement:
            guard = ir.Logical(ir.Connective.OR, fails, guard, guard.span)
    choices = []
    for tree, choice in zip(item.body, handler.choices, strict=False):
        assert isinstance(tree, syntax.ChooseStatement) and isinstance(choice.domain.type, SetType)
        requirement &= derive_requirement(tree.domain, context, names)
        context = context.with_local(choice.local)
        everyone = ir.Everyone(choice.domain.type, choice.domain.span)
        if requirement and choice.domain != everyone:  # An empty set would disable the step, and hide the error.
            domain = ir.Conditional(requirement.condition, choice.domain, everyone, everyone.type, everyone.span)
            choice = replace(choice, domain=domain)
        choices.append(choice)
    body = (*choices, *requirement.to_assertions(), *handler.body[len(choices) :])
    return (*earlier, replace(handler, guard=guard, body=body))


def _reject_choose(body: tuple[ir.Statement, ...], names: Names, hint: str) -> None:
    """Report an error with `hint` and raise `AlreadyReportedError` if the block contains a `choose`."""
    if (statement := next(find_nodes(body, ir.Choose), None)) is not None:
        label = "expected at the start of an action, input, timeout or message handler"
        raise names.report("E0410", "`choose` must come first in its handler", statement.span, label, hint)


def _reject_wait(body: tuple[ir.Statement, ...], names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` if the block contains a `wait`."""
    if (statement := next(find_nodes(body, ir.Wait), None)) is not None:
        hint = "use `on MESSAGE(...) from NAME if CONDITION: wait`"
        raise names.report(
            "E0409",
            "`wait` must be the only statement of a message handler",
            statement.span,
            "not allowed here",
            hint,
        )


class _CheckedEvent(NamedTuple):
    """The event of a handler, with its process type and initial scope."""

    kind: str
    event: ir.Event
    context: Context


def _check_event(item: syntax.HandlerItem, names: Names) -> _CheckedEvent:
    """Return the process type, the event and the initial scope of a handler."""
    match item.event:
        case "start":
            kind = names.resolve_optional_kind(item.kind, item.head, "handler")
            return _CheckedEvent(kind, ir.OnStart(), Context(kind, {}))
        case "timeout":
            assert item.name is not None
            owners = [k.name for k in names.kinds.values() if any(t.name == item.name.text for t in k.timers)]
            if item.kind is not None:
                owners = [kind for kind in owners if kind == names.resolve_kind(item.kind)]
            if not owners:
                raise names.report_undeclared(
                    "E0214", "timer", item.name, [t.name for k in names.kinds.values() for t in k.timers]
                )
            if len(owners) > 1:
                raise names.report_missing_kind(
                    "E0203",
                    "several process types have a timer with this name",
                    item.name.span,
                    "",
                    f"add `at {owners[0]}`",
                )
            return _check_timeout_event(item, item.name, owners[0], names)
        case "message":
            assert item.name is not None and item.sender is not None
            if item.name.text in names.broken:
                raise AlreadyReportedError()
            if item.name.text not in names.messages:
                raise names.report_undeclared("E0404", "message", item.name, names.messages)
            return _check_message_event(item, item.name, item.sender, names)
        case "action":
            assert item.name is not None
            kind = names.resolve_optional_kind(item.kind, item.name.span, "action")
            return _CheckedEvent(kind, ir.OnAction(item.name.text), Context(kind, {}))
        case _:
            assert item.name is not None
            return _check_input_event(item, item.name, names)


def _check_timeout_event(item: syntax.HandlerItem, name: syntax.Word, kind: str, names: Names) -> _CheckedEvent:
    context, timer = Context(kind, {}), resolve_timer(name, kind, names)
    type_ = check_index(timer, name, "on timeout {}", names, has_index=item.sender is not None)
    if type_ is None or item.sender is None:
        return _CheckedEvent(kind, ir.OnTimeout(name.text), context)
    index = bind(item.sender, type_, context, names)
    return _CheckedEvent(kind, ir.OnTimeout(name.text, index), context.with_local(index))


def _check_message_event(
    item: syntax.HandlerItem, name: syntax.Word, sender: syntax.Word, names: Names
) -> _CheckedEvent:
    message = names.messages[name.text]
    words = tuple(word for word in item.parameters if isinstance(word, syntax.Word))
    locals, context = bind_message_parameters(message, name, words, item.head, Context(message.receiver, {}), names)
    origin = bind(sender, ProcessType(message.sender), context, names)
    return _CheckedEvent(message.receiver, ir.OnMessage(name.text, locals, origin), context.with_local(origin))


def _check_input_event(item: syntax.HandlerItem, name: syntax.Word, names: Names) -> _CheckedEvent:
    kind = names.resolve_optional_kind(item.kind, name.span, "input")
    context = Context(kind, {})
    parameters: list[ir.Local] = []
    for parameter in item.parameters:
        assert isinstance(parameter, syntax.Parameter)
        shape = resolve_shape(parameter.type, names)
        for _, type_ in flatten_parameters([(parameter.name.text, shape)]):
            if isinstance(type_, MapType):
                raise names.report(
                    "E0314",
                    f"the type `{type_}` has too many values for an input parameter",
                    parameter.type.span,
                    "an input cannot take a map",
                    "pass one key and its value in each call",
                )
        locals, context = bind_all(parameter.name, shape, context, names)
        # The flattened names are those of the arguments in saved runs, formulas and generated nodes.
        if repeated := sorted({local.name for local in locals} & {local.name for local in parameters}):
            problem = f"the parameter `{repeated[0]}` is declared twice"
            raise names.report("E0209", problem, parameter.name.span, "a part of a record has the same name")
        parameters += locals
    event = ir.OnInput(name.text, tuple(parameters))
    names.inputs.append((kind, event))
    return _CheckedEvent(kind, event, context)
