"""Find the names in statements."""

from collections.abc import Iterator
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.typechecking.names import Names
from oneleader.spec.types import MapType, OptionType, ProcessType, Type
from oneleader.tools.lsp.expression_symbols import infer_element_type, iter_expression_names
from oneleader.tools.lsp.symbols import NameUse, Scope, SymbolKind, infer_type, mark_binding


def iter_statement_names(trees: tuple[syntax.Statement, ...], scope: Scope, names: Names) -> Iterator[NameUse]:
    """Yield the names in a block. Each statement sees the declarations before it."""
    for statement in trees:
        yield from _in_statement(statement, scope, names)
        if isinstance(statement, syntax.LetStatement):
            scope = _with_let(statement, scope, names)
        if isinstance(statement, syntax.ChooseStatement):
            scope = _with_choice(statement, scope, names)


def _with_let(tree: syntax.LetStatement, scope: Scope, names: Names) -> Scope:
    return scope.with_local(tree.name, infer_type(tree.value, scope, names), "a local value", names)


def _with_choice(tree: syntax.ChooseStatement, scope: Scope, names: Names) -> Scope:
    return scope.with_local(
        tree.name,
        infer_element_type(tree.domain, scope, names),
        "a process chosen nondeterministically from a set",
        names,
    )


def _in_statement(tree: syntax.Statement, scope: Scope, names: Names) -> Iterator[NameUse]:
    match tree:
        case syntax.AssignStatement(target, key, value, _):
            # While it is being typed, the start of an assignment may still become a procedure call.
            yield NameUse(target, (SymbolKind.VARIABLE, SymbolKind.PROCEDURE), scope, scope.kind)
            held = _variable_type(target.text, scope, names)
            if key is not None:
                yield from iter_expression_names(key, scope, names)
            yield from iter_expression_names(value, scope, names, held.value if isinstance(held, MapType) else held)
        case syntax.IfStatement(arms, _):
            for arm in arms:
                if arm.condition is not None:
                    yield from iter_expression_names(arm.condition, scope, names)
                yield from iter_statement_names(arm.body, scope, names)
        case syntax.SendStatement(message, arguments, receiver, _):
            yield from _in_message(message, arguments, scope, names)
            known = names.messages.get(message.text)
            wanted = OptionType(ProcessType(known.receiver)) if known is not None else None
            yield from iter_expression_names(receiver, scope, names, wanted)
        case syntax.BroadcastStatement(message, arguments, _):
            yield from _in_message(message, arguments, scope, names)
        case syntax.TimerStatement(_, timer, _, since, key):
            if key is not None:
                yield from iter_expression_names(key, scope, names)
            for word in (timer, since):
                if word is not None:
                    yield NameUse(word, (SymbolKind.TIMER,), scope, scope.kind)
        case syntax.LetStatement(name, value, _):
            yield from iter_expression_names(value, scope, names)
            yield mark_binding(name, _with_let(tree, scope, names))
        case syntax.ForStatement(variable, domain, body, _):
            yield from iter_expression_names(domain, scope, names)
            inner = scope.with_local(
                variable,
                infer_element_type(domain, scope, names),
                "a variable that ranges over a set of processes",
                names,
            )
            yield mark_binding(variable, inner)
            yield from iter_statement_names(body, inner, names)
        case syntax.WhileStatement(condition, body, _):
            yield from iter_expression_names(condition, scope, names)
            yield from iter_statement_names(body, scope, names)
        case syntax.CallStatement(procedure, arguments, _):
            yield NameUse(procedure, (SymbolKind.PROCEDURE,), scope)
            known_procedure = names.procedures.get(procedure.text)
            parameters = known_procedure[2] if known_procedure is not None else ()
            yield from _in_arguments(arguments, tuple(parameter.type for parameter in parameters), scope, names)
        case syntax.AssertStatement(condition, _):
            yield from iter_expression_names(condition, scope, names)
        case syntax.ChooseStatement(name, domain, _):
            yield from iter_expression_names(domain, scope, names)
            yield mark_binding(name, _with_choice(tree, scope, names))
        case syntax.PassStatement() | syntax.UnreachableStatement() | syntax.WaitStatement():
            return
        case _:
            assert_never(tree)


def _variable_type(variable: str, scope: Scope, names: Names) -> Type | None:
    """Return the type of a variable of the current process type."""
    kind = names.kinds.get(scope.kind or "")
    return (
        next((declared.type for declared in kind.variables if declared.name == variable), None)
        if kind is not None
        else None
    )


def _in_message(
    message: syntax.Word, arguments: tuple[syntax.Expression, ...], scope: Scope, names: Names
) -> Iterator[NameUse]:
    yield NameUse(message, (SymbolKind.MESSAGE,), scope)
    known = names.messages.get(message.text)
    yield from _in_arguments(
        arguments, tuple(of for _, of in known.parameters) if known is not None else (), scope, names
    )


def _in_arguments(
    arguments: tuple[syntax.Expression, ...], types: tuple[Type, ...], scope: Scope, names: Names
) -> Iterator[NameUse]:
    for position, argument in enumerate(arguments):
        yield from iter_expression_names(argument, scope, names, types[position] if position < len(types) else None)
