"""Analyze a spec text: parse as much of it as possible, and resolve each name to its declaration."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache

from oneleader.spec.compound import CompoundType, part_name
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.error_recovery import Draft, recover_draft
from oneleader.spec.parsing.parser import ParseResult, normalize_text, parse_items
from oneleader.spec.parsing.tokens import Token, list_code_tokens
from oneleader.spec.source import Source, Span
from oneleader.spec.syntax import File, Word
from oneleader.spec.typechecking.names import Names
from oneleader.spec.typechecking.process_inference import infer_process_types
from oneleader.spec.typechecking.typecheck import build_symbol_table
from oneleader.tools.lsp.declaration_symbols import iter_declaration_names
from oneleader.tools.lsp.symbols import Declaration, NameUse, Symbol, SymbolKind, truncate_word

type Place = tuple[int, int]
"""A line and a column as in spans: both start at 1, and columns count characters."""


@dataclass(frozen=True, slots=True)
class Occurrence:
    """A resolved name. `spot` holds its location and scope."""

    meaning: Symbol
    spot: NameUse

    @property
    def span(self) -> Span:
        return self.spot.word.span


@immutable
class Analysis:
    """The analysis of one text. Each part is computed on first use."""

    source: Source

    @cached_property
    def parsed(self) -> ParseResult:
        return parse_items(self.source)

    @cached_property
    def draft(self) -> Draft:
        return recover_draft(self.source, self.parsed)

    @cached_property
    def inferred(self) -> File:
        return infer_process_types(self.draft.file)

    @cached_property
    def names(self) -> Names:
        return build_symbol_table(self.inferred)

    @cached_property
    def tokens(self) -> tuple[Token, ...]:
        return list_code_tokens(normalize_text(self.source.text))

    @cached_property
    def spots(self) -> tuple[NameUse, ...]:
        unsorted = (spot for item in self.inferred.items for spot in iter_declaration_names(item, self.names))
        return tuple(sorted(unsorted, key=lambda spot: spot.word.span))

    @cached_property
    def declarations(self) -> Mapping[Symbol, Declaration]:
        """All declarations. Of duplicates, the first is kept."""
        by_meaning: dict[Symbol, Declaration] = {}
        for spot in self.spots:
            if spot.declares is not None:
                by_meaning.setdefault(spot.declares.meaning, spot.declares)
        return by_meaning

    @cached_property
    def owners(self) -> Mapping[tuple[SymbolKind, str], tuple[str, ...]]:
        """The owners of each declared (sort, name) pair."""
        by_name: dict[tuple[SymbolKind, str], tuple[str, ...]] = {}
        for meaning in self.declarations:
            by_name[meaning.sort, meaning.name] = (*by_name.get((meaning.sort, meaning.name), ()), meaning.owner)
        return by_name

    @cached_property
    def occurrences(self) -> tuple[Occurrence, ...]:
        """The resolved names, in source order."""
        pieces = (piece for spot in self.spots for piece in _split_part_name(spot, self))
        resolved = ((resolve_name(spot, self), spot) for spot in pieces)
        return tuple(Occurrence(meaning, spot) for meaning, spot in resolved if meaning is not None)

    @cached_property
    def _starts(self) -> tuple[Place, ...]:
        return tuple((occurrence.span.line, occurrence.span.column) for occurrence in self.occurrences)

    def occurrence_at(self, place: Place) -> Occurrence | None:
        """Return the name that contains a position or ends at it."""
        line, column = place
        behind = bisect_right(self._starts, place)
        for occurrence in reversed(self.occurrences[max(0, behind - 2) : behind]):
            if occurrence.span.line == line and occurrence.span.column <= column <= occurrence.span.end_column:
                return occurrence
        return None

    def without_end(self, span: Span) -> Span:
        """Trim a span to its last token, because the span of a declaration extends to the next one."""
        last = self.tokens[bisect_left(self.tokens, (span.end_line, span.end_column), key=_start) - 1]
        return Span(span.line, span.column, last.line, last.column + len(last.text))

    def word_at(self, place: Place) -> int | None:
        """Return the index of the word token that contains a position or ends at it."""
        line, column = place
        for index, token in enumerate(self.tokens):
            if token.kind == "word" and token.line == line and token.column <= column <= token.column + len(token.text):
                return index
        return None


def _start(token: Token) -> Place:
    return token.line, token.column


def resolve_name(spot: NameUse, reading: Analysis) -> Symbol | None:
    """Resolve a name to the first matching declaration among the sorts that its spot allows."""
    if spot.declares is not None:
        return spot.declares.meaning
    name = spot.word.text
    for sort in spot.sorts:
        if sort is SymbolKind.LOCAL:
            if name in spot.scope.locals:
                return spot.scope.locals[name].meaning
            continue
        owners = reading.owners.get((sort, name), ())
        if sort in (SymbolKind.VARIABLE, SymbolKind.TIMER, SymbolKind.PART) and spot.owner is not None:
            owners = tuple(owner for owner in owners if owner == spot.owner)
        if owners:
            return Symbol(sort, name, owners[0])
    return None


def _split_part_name(spot: NameUse, reading: Analysis) -> tuple[NameUse, ...]:
    """Split a name such as `promised_round` into its variable and its field. Any other name stays whole."""
    if resolve_name(spot, reading) is not None:
        return (spot,)
    word = spot.word
    for name, shape in _iter_compound_values(spot, reading.names):
        for field, _ in shape.fields:
            if part_name(name, field) == word.text:
                ending = Word(field, replace(word.span, column=word.span.end_column - len(field)))
                record = (shape.entry or shape).text
                whole = replace(spot, word=truncate_word(word, len(name)))
                return whole, NameUse(ending, (SymbolKind.PART,), spot.scope, record)
    return (spot,)


def _iter_compound_values(spot: NameUse, names: Names) -> Iterator[tuple[str, CompoundType]]:
    """Yield the locals and variables of compound type that a name can refer to."""
    if SymbolKind.LOCAL in spot.sorts:
        for name, declared in spot.scope.locals.items():
            if isinstance(declared.type, CompoundType):
                yield name, declared.type
    if SymbolKind.VARIABLE in spot.sorts:
        for kind, shapes in names.shapes.items():
            if spot.owner in (None, kind):
                yield from shapes.items()


@lru_cache(maxsize=16)
def read(text: str) -> Analysis:
    """Return the analysis of a text. Recent ones are cached, because editors send many requests per version."""
    return Analysis(Source("the spec", text))
