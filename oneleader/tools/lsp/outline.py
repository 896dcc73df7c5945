"""Build the outline of a spec, for navigation in an editor."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.parsing.error_recovery import MISSING
from oneleader.spec.source import Span
from oneleader.tools.lsp.document import Analysis
from oneleader.tools.lsp.symbols import SymbolKind


@dataclass(frozen=True, slots=True)
class OutlineEntry:
    """An outline entry. `span` covers the whole declaration or handler, and `name_span` covers its name."""

    name: str
    sort: SymbolKind
    span: Span
    name_span: Span
    parts: tuple[OutlineEntry, ...] = ()


def build_outline(reading: Analysis) -> tuple[OutlineEntry, ...]:
    """Return the outline entries in source order."""
    entries = (_outline_item(item, reading) for item in reading.draft.file.items)
    return tuple(part for part in entries if part is not None and MISSING not in part.name)


def _outline_item(item: syntax.Item, reading: Analysis) -> OutlineEntry | None:
    span = reading.without_end(item.span)

    def named(sort: SymbolKind, name: syntax.Word, parts: tuple[OutlineEntry, ...] = ()) -> OutlineEntry:
        return OutlineEntry(name.text, sort, span, name.span, parts)

    match item:
        case syntax.ProtocolItem(name, _):
            return named(SymbolKind.PROTOCOL, name)
        case syntax.TypeItem(name, values, _):
            return named(
                SymbolKind.TYPE,
                name,
                tuple(OutlineEntry(child.text, SymbolKind.VALUE, child.span, child.span) for child in values),
            )
        case syntax.RecordItem(name, fields, _):
            return named(
                SymbolKind.TYPE,
                name,
                tuple(OutlineEntry(child.name.text, SymbolKind.PART, child.span, child.name.span) for child in fields),
            )
        case syntax.ProcessItem(name, _, members, _):
            return named(SymbolKind.KIND, name, tuple(_outline_members(members, reading)))
        case syntax.MessageItem(name, _, _, _, _):
            return named(SymbolKind.MESSAGE, name)
        case syntax.HandlerItem(event, _, _, _, _, _, _, head, _):
            sort = {"action": SymbolKind.ACTION, "input": SymbolKind.INPUT, "message": SymbolKind.MESSAGE}.get(
                event, SymbolKind.TIMER
            )
            return OutlineEntry(reading.names.text(head), sort, span, head)
        case syntax.ProcedureItem(name, _, _, _, _):
            return named(SymbolKind.PROCEDURE, name)
        case syntax.DefinitionItem(name, _, _, _, _):
            return named(SymbolKind.DEFINITION, name)
        case syntax.PropertyItem(name=name) | syntax.AssumeItem(name=name):
            return named(SymbolKind.PROPERTY, name)
        case syntax.CheckItem(name, _, _, _):
            return named(SymbolKind.CHECK, name)
        case syntax.LeaderItem() | syntax.WritesItem():
            word = "leader" if isinstance(item, syntax.LeaderItem) else "writes"
            return OutlineEntry(
                word, SymbolKind.PROPERTY, span, Span(span.line, span.column, span.line, span.column + len(word))
            )
        case (
            syntax.DescriptionItem()
            | syntax.RefinesItem()
            | syntax.NetworkItem()
            | syntax.FaultsItem()
            | syntax.FairnessItem()
            | syntax.TimedItem()
        ):
            return None
        case _:
            assert_never(item)


def _outline_members(members: tuple[syntax.Member, ...], reading: Analysis) -> Iterator[OutlineEntry]:
    for member in members:
        sort = SymbolKind.TIMER if isinstance(member, syntax.TimerMember) else SymbolKind.VARIABLE
        yield OutlineEntry(member.name.text, sort, reading.without_end(member.span), member.name.span)
