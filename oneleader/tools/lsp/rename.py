"""Rename a symbol at all of its occurrences."""

import re

from oneleader.spec.source import Span
from oneleader.spec.typechecking.names import BUILT_IN, RESERVED
from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.document import Analysis, Occurrence, Place, read
from oneleader.tools.lsp.symbols import Symbol, SymbolKind


class RenameError(Exception):
    """The rename is not possible. The message gives the reason."""


def find_renameable_name(reading: Analysis, place: Place) -> Occurrence:
    """Return the renameable name at a position, or raise `RenameError`."""
    occurrence = reading.occurrence_at(place)
    if occurrence is None:
        index = reading.word_at(place)
        word = (
            f"`{reading.tokens[index].text}` is a keyword and cannot be renamed"
            if index is not None
            else "there is no name to rename here"
        )
        raise RenameError(word)
    if occurrence.meaning == Symbol(SymbolKind.DEFINITION, "quorum"):
        raise RenameError("`quorum` overrides a built-in function and cannot be renamed")
    return occurrence


def find_occurrences(reading: Analysis, meaning: Symbol) -> tuple[Span, ...]:
    """Return the spans of all occurrences of a symbol, in source order."""
    return tuple(dict.fromkeys(occurrence.span for occurrence in reading.occurrences if occurrence.meaning == meaning))


def plan_rename(reading: Analysis, place: Place, name: str) -> tuple[Span, ...]:
    """Return the spans to replace with `name`.

    Raise `RenameError` if it is invalid or would change the spec's meaning.
    """
    meaning = find_renameable_name(reading, place).meaning
    old = meaning.name
    if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", name):
        raise RenameError(f"`{name}` is not a valid name: use letters, digits and `_`, and do not start with a digit")
    if name in RESERVED or name in BUILT_IN:
        raise RenameError(f"`{name}` is a reserved name")
    if name == old:
        return ()
    if old in reading.draft.lost:
        raise RenameError(f"`{old}` appears in lines with syntax errors; fix them first")
    places = find_occurrences(reading, meaning)
    _require_same_meaning(reading, places, meaning, name)
    return places


def _require_same_meaning(reading: Analysis, places: tuple[Span, ...], meaning: Symbol, name: str) -> None:
    """Raise `RenameError` if the rename would introduce an error or change what any name refers to."""
    after = read(replace_spans(reading.source.text, places, name))
    before = [
        item.message.replace(f"`{meaning.name}`", f"`{name}`") for item in collect_diagnostics(reading) if item.is_error
    ]
    for problem in collect_diagnostics(after):
        if problem.is_error and problem.message.replace(f"`{meaning.name}`", f"`{name}`") not in before:
            raise RenameError(
                f"renaming to `{name}` would cause an error on line {problem.span.line}: {problem.message}"
            )
    if _binding_structure(reading) != _binding_structure(after):
        taken = next((item for item in reading.declarations if item.name == name), None)
        what = f"the name of a {taken.sort.value}" if taken is not None else "something else"
        raise RenameError(f"`{name}` is already {what}, so renaming would change the spec's meaning")


def _binding_structure(reading: Analysis) -> list[int]:
    """Return the binding structure: for each occurrence, the index of the first one with the same meaning."""
    first: dict[Symbol, int] = {}
    return [first.setdefault(occurrence.meaning, index) for index, occurrence in enumerate(reading.occurrences)]


def replace_spans(text: str, places: tuple[Span, ...], name: str) -> str:
    """Replace each single-line span in `places` with `name`."""
    lines = text.split("\n")
    for span in sorted(places, reverse=True):
        line = lines[span.line - 1]
        lines[span.line - 1] = line[: span.column - 1] + name + line[span.end_column - 1 :]
    return "\n".join(lines)
