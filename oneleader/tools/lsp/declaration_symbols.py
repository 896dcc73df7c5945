"""Find the names that top-level declarations define and refer to."""

from collections.abc import Iterator
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.compound import CompoundType, Shape
from oneleader.spec.environment import KNOWN_FAULTS
from oneleader.spec.fairness import ActionClass, Strength
from oneleader.spec.source import NOWHERE
from oneleader.spec.typechecking.declarations import resolve_shape
from oneleader.spec.typechecking.names import AlreadyReportedError, Names
from oneleader.spec.typechecking.settings import APART, CALM, NETWORK_WORDS
from oneleader.spec.typechecking.timing import CLOCK_WORDS
from oneleader.spec.types import ProcessType, SetType
from oneleader.tools.lsp.expression_symbols import iter_expression_names, record_of
from oneleader.tools.lsp.statement_symbols import iter_statement_names
from oneleader.tools.lsp.symbols import (
    NameUse,
    Scope,
    SymbolKind,
    make_top_level_scope,
    mark_binding,
    mark_declaration,
    mark_reference,
    truncate_word,
)

FAULT_WORDS = tuple(sorted(kind.value for kind in KNOWN_FAULTS))
UNITS = ("ms", "s", "min")
PROMISED = {
    ActionClass.DELIVERY: SymbolKind.MESSAGE,
    ActionClass.TIMEOUT: SymbolKind.TIMER,
    ActionClass.ACTION: SymbolKind.ACTION,
}
PROMISED |= {ActionClass.INPUT: SymbolKind.INPUT}
"""The sort of name that each kind of fairness assumption refers to."""


def iter_declaration_names(item: syntax.Item, names: Names) -> Iterator[NameUse]:
    """Yield the names in a declaration, in no particular order."""
    match item:
        case syntax.ProtocolItem(name, span):
            yield mark_declaration(name, SymbolKind.PROTOCOL, span)
        case syntax.DescriptionItem():
            return
        case syntax.TypeItem(name, values, span):
            yield mark_declaration(name, SymbolKind.TYPE, span)
            for value in values:
                yield mark_declaration(value, SymbolKind.VALUE, span)
        case syntax.RecordItem(name, fields, span):
            yield mark_declaration(name, SymbolKind.TYPE, span)
            for field in fields:
                yield mark_declaration(field.name, SymbolKind.PART, field.span, name.text)
                yield from _in_type(field.type)
        case syntax.ProcessItem():
            yield from _in_process(item, names)
        case syntax.MessageItem(name, parameters, sender, receiver, span):
            yield mark_declaration(name, SymbolKind.MESSAGE, span)
            for parameter in parameters:
                yield mark_declaration(parameter.name, SymbolKind.CARRIED, parameter.span, name.text)
                yield from _in_type(parameter.type)
            yield from _kinds(sender, receiver)
        case syntax.HandlerItem():
            yield from _in_handler(item, names)
        case syntax.ProcedureItem(name, parameters, kind, body, span):
            yield mark_declaration(name, SymbolKind.PROCEDURE, span)
            scope, spots = _with_parameters(parameters, make_top_level_scope(_resolve_kind(kind, names)), names)
            yield from (*_kinds(kind), *spots)
            yield from iter_statement_names(body, scope, names)
        case syntax.DefinitionItem(name, parameters, kind, body, span):
            yield mark_declaration(name, SymbolKind.DEFINITION, span)
            scope, spots = _with_parameters(parameters, make_top_level_scope(_resolve_kind(kind, names)), names)
            yield from (*_kinds(kind), *spots)
            yield from iter_expression_names(body, scope, names)
        case syntax.LeaderItem():
            yield from _in_leader(item, names)
        case syntax.WritesItem(kind, variable, _):
            yield from _kinds(kind)
            yield mark_reference(variable, SymbolKind.VARIABLE, owner=_resolve_kind(kind, names))
        case syntax.RefinesItem(_, seen, _):
            for entry in seen:
                yield from _kinds(entry.kind)
                yield from iter_expression_names(
                    entry.value, make_top_level_scope(_resolve_kind(entry.kind, names)), names
                )
        case syntax.AssumeItem(name, _, body, span):
            yield mark_declaration(name, SymbolKind.PROPERTY, span)
            yield from iter_expression_names(body, make_top_level_scope(None), names)
        case syntax.PropertyItem(_, name, _, kind, body, then, span, quorum, without):
            yield mark_declaration(name, SymbolKind.PROPERTY, span)
            yield from _kinds(kind, quorum.kind if quorum is not None else None)
            yield from (mark_reference(word, words=FAULT_WORDS) for word in without)
            yield from (mark_reference(word, SymbolKind.INPUT) for word in item.without_inputs)
            for expression in (body, then):
                if expression is not None:
                    yield from iter_expression_names(
                        expression, make_top_level_scope(_resolve_kind(kind, names)), names
                    )
        case syntax.NetworkItem(words, _):
            yield from (mark_reference(word, words=NETWORK_WORDS) for word in words)
        case syntax.FaultsItem(faults, _):
            for fault in faults:
                yield mark_reference(_join_words(fault.words), words=FAULT_WORDS)
                yield from _kinds(fault.kind)
        case syntax.FairnessItem(assumptions, _):
            for assumption in assumptions:
                yield from _in_assumption(assumption.words)
        case syntax.CheckItem(name, rows, _, span):
            yield mark_declaration(name, SymbolKind.CHECK, span)
            for row in rows:
                yield from _in_row(row, names)
        case syntax.TimedItem(parts, _):
            for part in parts:
                yield mark_reference(part.word, words=CLOCK_WORDS)
                if isinstance(part.value, syntax.Word):
                    yield mark_reference(part.value, SymbolKind.TIMER)
                elif isinstance(part.value, syntax.Duration):
                    yield mark_reference(part.value.unit, words=UNITS)
        case _:
            assert_never(item)


def _resolve_kind(tree: syntax.Word | None, names: Names) -> str | None:
    """Return a declaration's process type: the named one, or else the only one. Return None if it does not exist."""
    kind = tree.text if tree is not None else names.sole_kind()
    return kind if kind in names.kinds else None


def _kinds(*words: syntax.Word | None) -> Iterator[NameUse]:
    """Yield the process types that appear in the text. Those that were inferred do not."""
    yield from (mark_reference(word, SymbolKind.KIND) for word in words if word is not None and word.span != NOWHERE)


def _join_words(words: tuple[syntax.Word, ...]) -> syntax.Word:
    """Join several words into one, as in `disk loss`."""
    return syntax.Word(" ".join(word.text for word in words), words[0].span.to(words[-1].span))


# Types ---------------------------------------------------------------------------------------------------------------


def _in_type(tree: syntax.TypeExpression) -> Iterator[NameUse]:
    match tree:
        case syntax.NamedType(word, _):
            yield mark_reference(word, SymbolKind.KIND, SymbolKind.TYPE, words=("bool", "nat"))
        case syntax.RangeType():
            return
        case (
            syntax.OptionOf(of, _) | syntax.SetOfType(of, _) | syntax.ListOf(_, _, of, _) | syntax.TableOf(_, _, of, _)
        ):
            yield from _in_type(of)
        case syntax.MapFrom(key, value, _):
            yield mark_reference(key, SymbolKind.KIND)
            yield from _in_type(value)
        case syntax.Enumeration(values, span):
            yield from (mark_declaration(value, SymbolKind.VALUE, span) for value in values)
        case _:
            assert_never(tree)


def _resolve_type(tree: syntax.TypeExpression, names: Names) -> Shape | None:
    try:
        return resolve_shape(tree, names)
    except AlreadyReportedError:
        return None


def _with_parameters(
    parameters: tuple[syntax.Parameter, ...], scope: Scope, names: Names
) -> tuple[Scope, tuple[NameUse, ...]]:
    spots: list[NameUse] = []
    for parameter in parameters:
        scope = scope.with_local(parameter.name, _resolve_type(parameter.type, names), "a parameter", names)
        spots += [mark_binding(parameter.name, scope), *_in_type(parameter.type)]
    return scope, tuple(spots)


# Processes and handlers ----------------------------------------------------------------------------------------------


def _in_process(item: syntax.ProcessItem, names: Names) -> Iterator[NameUse]:
    kind = item.name.text
    yield mark_declaration(item.name, SymbolKind.KIND, item.span)
    for member in item.members:
        if isinstance(member, syntax.TimerMember):
            yield mark_declaration(member.name, SymbolKind.TIMER, member.span, kind)
            yield from _kinds(member.index)
            yield from (
                mark_reference(duration.unit, words=UNITS)
                for duration in (member.low, member.high)
                if duration is not None
            )
            continue
        yield mark_declaration(member.name, SymbolKind.VARIABLE, member.span, kind)
        yield from _in_type(member.type)
        if isinstance(member, syntax.VariableMember) and isinstance(member.initial, syntax.NameOf):
            # An initial value is a literal, so no other name can appear here.
            of = _resolve_type(member.type, names)
            wanted = of if not isinstance(of, CompoundType) else None
            words = (FOUNDERS,) if isinstance(of, SetType) else ()
            yield NameUse(
                member.initial.word, (SymbolKind.VALUE,), make_top_level_scope(None), expected_type=wanted, words=words
            )


def _in_handler(item: syntax.HandlerItem, names: Names) -> Iterator[NameUse]:
    scope = make_top_level_scope(_resolve_kind(item.kind, names))
    yield from _kinds(item.kind)
    match item.event, item.name:
        case "timeout", syntax.Word() as timer:
            owners = [
                kind.name for kind in names.kinds.values() if any(entry.name == timer.text for entry in kind.timers)
            ]
            if item.kind is None and owners:
                scope = make_top_level_scope(owners[0])
            yield mark_reference(timer, SymbolKind.TIMER, owner=scope.kind)
            if item.sender is not None:
                declared = names.kinds[scope.kind].timers if scope.kind in names.kinds else ()
                index = next((own.index for own in declared if own.name == timer.text), None)
                type_ = None if index is None else ProcessType(index)
                scope = scope.with_local(item.sender, type_, f"the index of `{timer}`", names)
                yield mark_binding(item.sender, scope)
        case "message", syntax.Word() as message:
            yield mark_reference(message, SymbolKind.MESSAGE)
            scope, spots = _bind_message(item, message, names)
            yield from spots
        case event, syntax.Word() as name:
            yield mark_declaration(name, SymbolKind.ACTION if event == "action" else SymbolKind.INPUT, item.head)
            parameters = tuple(entry for entry in item.parameters if isinstance(entry, syntax.Parameter))
            scope, spots = _with_parameters(parameters, scope, names)
            yield from spots
    if item.guard is not None:
        yield from iter_expression_names(item.guard, scope, names)
    yield from iter_statement_names(item.body, scope, names)


def _bind_message(item: syntax.HandlerItem, message: syntax.Word, names: Names) -> tuple[Scope, tuple[NameUse, ...]]:
    """Return the scope of a message handler, with the fields and the sender, and the spots that bind them."""
    declared = names.messages.get(message.text)
    scope = make_top_level_scope(declared.receiver if declared is not None else names.sole_kind())
    carried = names.message_parameters.get(message.text, ())
    spots: list[NameUse] = []
    for position, word in enumerate(item.parameters):
        if isinstance(word, syntax.Word):
            known = position < len(carried)
            name, of = carried[position] if known else ("", None)
            description = f"a field of the message `{message}`" + (f", declared as `{name}`" if name else "")
            scope = scope.with_local(word, of, description, names)
            spots.append(mark_binding(word, scope))
    if item.sender is not None:
        sender = ProcessType(declared.sender) if declared is not None else None
        scope = scope.with_local(item.sender, sender, f"the sender of `{message}`", names)
        spots.append(mark_binding(item.sender, scope))
    return scope, tuple(spots)


def _in_leader(item: syntax.LeaderItem, names: Names) -> Iterator[NameUse]:
    kind = _resolve_kind(item.kind, names)
    yield from _kinds(item.kind)
    for expression in (item.condition, item.token, item.elected_by):
        if expression is not None:
            yield from iter_expression_names(expression, make_top_level_scope(kind), names)
    message, timer = item.confirmed_by or (None, None)
    if message is not None:
        yield mark_reference(message, SymbolKind.MESSAGE)
    yield from (mark_reference(word, SymbolKind.TIMER, owner=kind) for word in (timer, item.until) if word is not None)


# Fairness and checks -------------------------------------------------------------------------------------------------


def _in_assumption(words: tuple[syntax.Word, ...]) -> Iterator[NameUse]:
    """Yield the names in an assumption such as `eventually calm` or `weak delivery of vote`."""
    strengths = [option.value for option in Strength]
    kinds = {option.value: option for option in ActionClass}
    texts = [word.text for word in words]
    if texts[0] not in strengths:
        phrases = (CALM, APART, *(f"{strength} {kind}" for strength in strengths for kind in kinds))
        yield mark_reference(_join_words(words), words=phrases)
        return
    if len(words) > 1:
        yield mark_reference(words[1], words=tuple(kinds))
    named = PROMISED.get(kinds[texts[1]]) if len(words) > 2 and texts[1] in kinds else None
    if named is SymbolKind.MESSAGE and len(words) == 3:
        yield mark_reference(words[2], words=("of",))
    elif named is not None:
        yield mark_reference(words[-1], named)


def _in_row(row: syntax.CheckRow, names: Names) -> Iterator[NameUse]:
    for part in row.parts:
        match part:
            case syntax.SizePart(_, kind, _):
                if kind is not None:
                    founded = any(entry.founders for of_kind in names.kinds.values() for entry in of_kind.variables)
                    words = (*(f"{entry}s" for entry in names.ordered), *([FOUNDERS] if founded else []))
                    yield mark_reference(_singular(kind, names), SymbolKind.KIND, words=words)
            case syntax.BoundPart(of, variable, _, _):
                record = _resolve_bounded_record(of, names) if of is not None else None
                if of is not None and record is not None:
                    yield mark_reference(of, SymbolKind.VARIABLE, owner=record[0])
                    yield mark_reference(variable, SymbolKind.PART, owner=record[1])
                    continue
                yield from _kinds(of)
                words = ("channel",) if of is None else ()
                yield mark_reference(
                    variable, SymbolKind.VARIABLE, owner=of.text if of is not None else None, words=words
                )
            case syntax.ExcludedFaultPart(fault, _):
                yield mark_reference(fault, words=FAULT_WORDS)
            case _:
                assert_never(part)


def _resolve_bounded_record(of: syntax.Word, names: Names) -> tuple[str, str] | None:
    """Return the process type and record type of `promised` in `promised.round <= 2`, or None for a non-record."""
    for kind in names.ordered if of.text not in names.ordered else ():
        record = record_of(syntax.NameOf(of, of.span), make_top_level_scope(kind), names)
        if record is not None:
            return kind, record
    return None


def _singular(word: syntax.Word, names: Names) -> syntax.Word:
    """Return the part of a plural such as `nodes` that names a process type."""
    for kind in names.ordered:
        if word.text in (kind, f"{kind}s", f"{kind}es"):
            return truncate_word(word, len(kind))
    return word
