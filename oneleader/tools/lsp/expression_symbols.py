"""Find the names in expressions."""

from collections.abc import Iterator
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.typechecking.flatten import APPEND, FIRST, LAST, infer_shape
from oneleader.spec.typechecking.names import BUILT_IN, AlreadyReportedError, Names
from oneleader.spec.types import NAT, ProcessType, SetType, Type
from oneleader.tools.lsp.symbols import ExpectedType, NameUse, Scope, SymbolKind, infer_type, mark_binding

OF_TIMERS = ("armed", "elapsed")
"""The built-in functions whose argument is a timer."""
OF_LISTS = (APPEND, FIRST, LAST)
"""The built-in functions whose argument is a list."""
NAMED = (SymbolKind.LOCAL, SymbolKind.VARIABLE, SymbolKind.VALUE, SymbolKind.KIND, SymbolKind.DEFINITION)
"""The sorts that a name in an expression can have. Earlier ones shadow later ones."""


def iter_expression_names(
    tree: syntax.Expression, scope: Scope, names: Names, wanted: ExpectedType = None
) -> Iterator[NameUse]:
    """Yield the names in an expression, in no particular order."""
    match tree:
        case syntax.Number() | syntax.Boolean() | syntax.NoneLiteral() | syntax.SelfLiteral():
            return
        case syntax.Group(inner, _):
            yield from iter_expression_names(inner, scope, names, wanted)
        case syntax.NameOf(word, _):
            yield NameUse(word, NAMED, scope, scope.kind or "", wanted, BUILT_IN)
        case syntax.CallOf(function, arguments, _):
            yield NameUse(function, (SymbolKind.DEFINITION,), scope, words=(*BUILT_IN, *OF_LISTS))
            yield from _in_arguments(function.text, arguments, scope.kind, scope, names)
        case syntax.FieldOf(of, name, arguments, _):
            yield from iter_expression_names(of, scope, names)
            record = record_of(of, scope, names)
            if record is not None and arguments is None:
                yield NameUse(name, (SymbolKind.PART,), scope, record, wanted)
                return
            base_type = infer_type(of, scope, names)
            kind = base_type.kind if isinstance(base_type, ProcessType) else None
            if arguments is None:
                yield NameUse(name, (SymbolKind.VARIABLE, SymbolKind.DEFINITION), scope, kind or "", wanted, OF_TIMERS)
            else:
                yield NameUse(name, (SymbolKind.DEFINITION,), scope, words=OF_TIMERS)
                yield from _in_arguments(name.text, arguments, kind, scope, names)
        case syntax.IndexOf(of, key, _):
            yield from iter_expression_names(of, scope, names)
            yield from iter_expression_names(key, scope, names)
        case syntax.Unary(_, operand, _):
            yield from iter_expression_names(operand, scope, names, wanted)
        case syntax.Binary():
            yield from _in_binary(tree, scope, names)
        case syntax.SetLiteral(elements, _):
            for element in elements:
                yield from iter_expression_names(element, scope, names)
        case syntax.TupleLiteral(elements, _):
            for element in elements:
                yield from iter_expression_names(element, scope, names)
        case syntax.SetFilter(variable, domain, condition, _):
            yield from iter_expression_names(domain, scope, names)
            within = scope.with_local(
                variable,
                infer_element_type(domain, scope, names),
                "a variable that ranges over a set of processes",
                names,
            )
            yield mark_binding(variable, within)
            yield from iter_expression_names(condition, within, names)
        case syntax.QuantifiedOver(_, variables, domain, body, _):
            yield from iter_expression_names(domain, scope, names)
            of_each = infer_element_type(domain, scope, names)
            within = scope
            for variable in variables:
                within = within.with_local(variable, of_each, "a variable that ranges over a set of processes", names)
                yield mark_binding(variable, within)
            yield from iter_expression_names(body, within, names)
        case syntax.MessagesOver():
            yield from _in_message_quantifier(tree, scope, names)
        case syntax.LeadersOver(_, process, token, body, _):
            led = ProcessType(names.leading) if names.leading is not None else None
            within = scope.with_local(process, led, "a current or past leader", names)
            yield mark_binding(process, within)
            within = within.with_local(token, NAT, "the fencing token of that leader", names)
            yield mark_binding(token, within)
            yield from iter_expression_names(body, within, names)
        case syntax.IfThenElse(condition, yes, no, _):
            for part in (condition, yes, no):
                yield from iter_expression_names(part, scope, names, None if part is condition else wanted)
        case _:
            assert_never(tree)


def infer_element_type(domain: syntax.Expression, scope: Scope, names: Names) -> Type | None:
    """Return the element type of a set, or None if the expression is not a set."""
    domain_type = infer_type(domain, scope, names)
    return domain_type.of if isinstance(domain_type, SetType) else None


def _in_arguments(
    function: str, given: tuple[syntax.Expression, ...], kind: str | None, scope: Scope, names: Names
) -> Iterator[NameUse]:
    """Yield the names in a call's arguments. `kind` is the process type whose timers they may name."""
    definition = names.definition_items.get(function)
    for position, argument in enumerate(given):
        if function in OF_TIMERS and definition is None and isinstance(argument, syntax.NameOf):
            yield NameUse(argument.word, (SymbolKind.TIMER,), scope, kind)
            continue
        if function in OF_TIMERS and definition is None and isinstance(argument, syntax.IndexOf):
            yield from _in_arguments(function, (argument.object,), kind, scope, names)
            yield from iter_expression_names(argument.key, scope, names)
            continue
        parameters = names.definitions[function].parameters if function in names.definitions else ()
        wanted = parameters[position].type if position < len(parameters) else None
        yield from iter_expression_names(argument, scope, names, wanted)


def _in_binary(tree: syntax.Binary, scope: Scope, names: Names) -> Iterator[NameUse]:
    left, right = tree.left, tree.right
    compares = tree.operator in ("==", "!=", "<", "<=", ">", ">=")
    yield from iter_expression_names(left, scope, names, right if compares else None)
    if tree.operator in ("in", "not in") and isinstance(right, syntax.SetLiteral):
        for element in right.elements:
            yield from iter_expression_names(element, scope, names, left)
    else:
        yield from iter_expression_names(right, scope, names, left if compares else None)


def _in_message_quantifier(written: syntax.MessagesOver, scope: Scope, names: Names) -> Iterator[NameUse]:
    inner = scope
    first = names.messages.get(written.message.text)

    def bound(word: syntax.Word, of: Type | None, description: str) -> NameUse:
        nonlocal inner
        inner = inner.with_local(word, of, description, names)
        return mark_binding(word, inner)

    def carried(message: syntax.Word, given: tuple[syntax.Word, ...]) -> Iterator[NameUse]:
        yield NameUse(message, (SymbolKind.MESSAGE,), scope)
        declared = names.messages.get(message.text)
        types = dict(enumerate(declared.parameters)) if declared is not None else {}
        for position, word in enumerate(given):
            name, of = types.get(position, ("", None))
            yield bound(word, of, f"a field of the message `{message}`" + (f", declared as `{name}`" if name else ""))

    yield from carried(written.message, written.names)
    yield bound(written.sender, ProcessType(first.sender) if first else None, "the sender")
    yield bound(written.receiver, ProcessType(first.receiver) if first else None, "the receiver")
    if written.later is not None:
        yield from carried(*written.later[1:])
    yield from iter_expression_names(written.body, inner, names)


def record_of(tree: syntax.Expression, scope: Scope, names: Names) -> str | None:
    """Return the name of an expression's record type, or None if it is not a record."""
    try:
        shape = infer_shape(tree, scope.place, names)
    except AlreadyReportedError:
        return None
    return shape.text if shape is not None else None
