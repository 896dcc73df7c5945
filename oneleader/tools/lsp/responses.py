"""Build the LSP responses for the current text of a document."""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path

from lsprotocol import types

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.immutable import immutable
from oneleader.tools.lsp.check_results import extract_findings
from oneleader.tools.lsp.completion import Proposal, complete
from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.document import Analysis, read
from oneleader.tools.lsp.formatting import compute_format_edits
from oneleader.tools.lsp.hover import build_hover
from oneleader.tools.lsp.keywords import WORDS
from oneleader.tools.lsp.lenses import Lens, iter_lenses
from oneleader.tools.lsp.outline import OutlineEntry, build_outline
from oneleader.tools.lsp.positions import Positions
from oneleader.tools.lsp.quick_fixes import suggest_fix
from oneleader.tools.lsp.rename import find_renameable_name, plan_rename
from oneleader.tools.lsp.subprocesses import CheckOutput
from oneleader.tools.lsp.symbols import SymbolKind

SOURCE = "oneleader"

KINDS: Mapping[SymbolKind, tuple[types.CompletionItemKind, types.SymbolKind]] = {
    SymbolKind.PROTOCOL: (types.CompletionItemKind.Module, types.SymbolKind.Module),
    SymbolKind.KIND: (types.CompletionItemKind.Class, types.SymbolKind.Class),
    SymbolKind.TYPE: (types.CompletionItemKind.Enum, types.SymbolKind.Enum),
    SymbolKind.VALUE: (types.CompletionItemKind.EnumMember, types.SymbolKind.EnumMember),
    SymbolKind.PART: (types.CompletionItemKind.Field, types.SymbolKind.Field),
    SymbolKind.VARIABLE: (types.CompletionItemKind.Field, types.SymbolKind.Field),
    SymbolKind.TIMER: (types.CompletionItemKind.Event, types.SymbolKind.Event),
    SymbolKind.MESSAGE: (types.CompletionItemKind.Interface, types.SymbolKind.Interface),
    SymbolKind.CARRIED: (types.CompletionItemKind.Variable, types.SymbolKind.Variable),
    SymbolKind.ACTION: (types.CompletionItemKind.Method, types.SymbolKind.Method),
    SymbolKind.INPUT: (types.CompletionItemKind.Method, types.SymbolKind.Method),
    SymbolKind.PROCEDURE: (types.CompletionItemKind.Function, types.SymbolKind.Function),
    SymbolKind.DEFINITION: (types.CompletionItemKind.Function, types.SymbolKind.Function),
    SymbolKind.PROPERTY: (types.CompletionItemKind.Property, types.SymbolKind.Property),
    SymbolKind.CHECK: (types.CompletionItemKind.Constant, types.SymbolKind.Constant),
    SymbolKind.LOCAL: (types.CompletionItemKind.Variable, types.SymbolKind.Variable),
}
"""The icons of each sort in completion lists and in outlines."""


@immutable
class Document:
    """A document's text and the position encoding of its editor."""

    uri: str
    text: str
    encoding: str = types.PositionEncodingKind.Utf16

    @property
    def reading(self) -> Analysis:
        return read(self.text.replace("\r\n", "\n").replace("\r", "\n"))

    @property
    def positions(self) -> Positions:
        return Positions(self.reading.source.lines, self.encoding)


# Messages ------------------------------------------------------------------------------------------------------------


def list_diagnostics(document: Document, checked: CheckOutput | None = None) -> list[types.Diagnostic]:
    """Return a document's diagnostics, including the findings of checks that ran on exactly this text."""
    positions, reading = document.positions, document.reading
    diagnostics = [_convert_diagnostic(item, positions) for item in collect_diagnostics(reading)]
    if checked is not None and checked.text == reading.source.text:
        for finding in extract_findings(checked.verdicts, reading):
            span, severity = positions.visible_range(finding.span), types.DiagnosticSeverity.Error
            diagnostics.append(types.Diagnostic(span, finding.message, severity=severity, source=f"{SOURCE} check"))
    return diagnostics


def _convert_diagnostic(problem: Diagnostic, positions: Positions) -> types.Diagnostic:
    # Problem lists show only the first line, so a label that says what was expected is added to it.
    asked = problem.label.startswith("expected")
    lines = [
        f"{problem.message}: {problem.label}" if asked else problem.message,
        "" if asked else problem.label,
        problem.help,
    ]
    page = map_error_links().get(problem.code)
    return types.Diagnostic(
        positions.visible_range(problem.span),
        "\n".join(line for line in lines if line),
        severity=types.DiagnosticSeverity.Error if problem.is_error else types.DiagnosticSeverity.Warning,
        code=problem.code,
        code_description=types.CodeDescription(page) if page is not None else None,
        source=SOURCE,
    )


@cache
def map_error_links() -> Mapping[str, str]:
    """Return the link to each error code's section in the bundled error reference."""
    page = Path(__file__).with_name("errors.md").resolve()
    if not page.is_file():
        return {}
    lines = enumerate(page.read_text(encoding="utf-8").split("\n"), start=1)
    titles = ((re.fullmatch(r"## ([EW]\d{4})", line), number) for number, line in lines)
    return {title[1]: f"{page.as_uri()}#L{number}" for title, number in titles if title is not None}


# Names ---------------------------------------------------------------------------------------------------------------


def get_hover(document: Document, position: types.Position) -> types.Hover | None:
    result = build_hover(document.reading, document.positions.place(position))
    if result is None:
        return None
    text, span = result
    return types.Hover(types.MarkupContent(types.MarkupKind.Markdown, text), document.positions.range(span))


def list_completions(document: Document, position: types.Position, after_blank: bool) -> types.CompletionList:
    """Return the completions at a position. After a space, the list is marked incomplete so that it is requested
    again.
    """
    items = complete(document.reading, document.positions.place(position), after_blank)
    return types.CompletionList(after_blank, [_convert_proposal(item) for item in items])


def _convert_proposal(proposal: Proposal) -> types.CompletionItem:
    meaning = WORDS.get(proposal.text) if proposal.sort is None else None
    order = (
        not proposal.fits,
        proposal.sort is None,
        proposal.sort is not SymbolKind.VALUE,
        proposal.sort is not SymbolKind.LOCAL,
    )
    return types.CompletionItem(
        proposal.text,
        kind=types.CompletionItemKind.Keyword if proposal.sort is None else KINDS[proposal.sort][0],
        detail=proposal.detail or None,
        documentation=types.MarkupContent(types.MarkupKind.Markdown, meaning) if meaning else None,
        sort_text="".join("01"[later] for later in order) + proposal.text,
    )


def find_definition(document: Document, position: types.Position) -> types.Location | None:
    """Return the declaration of the name at a position."""
    reading, positions = document.reading, document.positions
    target = reading.occurrence_at(positions.place(position))
    if target is None:
        return None
    declaring = next(
        occurrence
        for occurrence in reading.occurrences
        if occurrence.meaning == target.meaning and occurrence.spot.declares
    )
    return types.Location(document.uri, positions.range(declaring.span))


def find_references(document: Document, position: types.Position, declarations: bool = True) -> list[types.Range]:
    """Return all occurrences of the name at a position."""
    reading, positions = document.reading, document.positions
    target = reading.occurrence_at(positions.place(position))
    if target is None:
        return []
    same = (occurrence for occurrence in reading.occurrences if occurrence.meaning == target.meaning)
    return [positions.range(occurrence.span) for occurrence in same if declarations or occurrence.spot.declares is None]


def prepare_rename(document: Document, position: types.Position) -> types.PrepareRenamePlaceholder:
    """Return the name at a position, or raise `Refused` if it cannot be renamed."""
    occurrence = find_renameable_name(document.reading, document.positions.place(position))
    return types.PrepareRenamePlaceholder(document.positions.range(occurrence.span), occurrence.meaning.name)


def rename_symbol(document: Document, position: types.Position, name: str) -> types.WorkspaceEdit:
    """Return the edits that rename the name at a position, or raise `Refused`."""
    positions = document.positions
    places = plan_rename(document.reading, positions.place(position), name)
    return types.WorkspaceEdit({document.uri: [types.TextEdit(positions.range(span), name) for span in places]})


# Whole documents -----------------------------------------------------------------------------------------------------


def list_symbols(document: Document) -> list[types.DocumentSymbol]:
    return [_convert_symbol(part, document.positions) for part in build_outline(document.reading)]


def _convert_symbol(part: OutlineEntry, positions: Positions) -> types.DocumentSymbol:
    return types.DocumentSymbol(
        part.name,
        KINDS[part.sort][1],
        positions.range(part.span),
        positions.range(part.name_span),
        children=[_convert_symbol(child, positions) for child in part.parts],
    )


def format_document(document: Document) -> list[types.TextEdit]:
    """Return the edits that format a document, keeping its line endings."""
    line_end = re.search(r"\r\n?|\n", document.text)
    end = line_end[0] if line_end is not None else "\n"
    positions = document.positions
    edits = compute_format_edits(document.reading.source.text)
    return [types.TextEdit(positions.range(span), text.replace("\n", end)) for span, text in edits]


# Lenses and actions --------------------------------------------------------------------------------------------------


def list_code_lenses(
    document: Document, checked: CheckOutput | None = None, *, is_running: bool = False
) -> list[types.CodeLens]:
    items = iter_lenses(document.reading, checked, is_running=is_running)
    return [types.CodeLens(document.positions.range(lens.span), _command(lens, document.uri)) for lens in items]


def _command(lens: Lens, uri: str) -> types.Command:
    return types.Command(lens.title, lens.command, arguments=[uri, lens.check])


def iter_code_actions(
    document: Document, span: types.Range, checked: CheckOutput | None = None, *, is_running: bool = False
) -> Iterator[types.CodeAction]:
    """Yield the quick fixes in a range, and its lens commands for editors that do not show lenses."""
    reading, positions = document.reading, document.positions
    for problem in collect_diagnostics(reading):
        shown = _convert_diagnostic(problem, positions)
        fix = suggest_fix(reading, problem) if _share_line(shown.range, span) else None
        if fix is not None:
            edit = types.TextEdit(positions.range(fix.span), fix.text)
            yield types.CodeAction(
                f"Write `{fix.text.strip()}`",
                kind=types.CodeActionKind.QuickFix,
                diagnostics=[shown],
                is_preferred=True,
                edit=types.WorkspaceEdit({document.uri: [edit]}),
            )
    for lens in iter_lenses(reading, checked, is_running=is_running):
        if _share_line(positions.range(lens.span), span):
            yield types.CodeAction(f"{lens.title[:1].upper()}{lens.title[1:]}", command=_command(lens, document.uri))


def _share_line(one: types.Range, other: types.Range) -> bool:
    """Return whether two ranges share a line."""
    return one.start.line <= other.end.line and other.start.line <= one.end.line
