"""Data types for the names in a spec: their locations, scopes and possible meanings."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum

from oneleader.spec.compound import CompoundType, Shape, flatten_parameters
from oneleader.spec.source import NOWHERE, Span
from oneleader.spec.syntax import Expression, Word
from oneleader.spec.typechecking.expressions import check_expression
from oneleader.spec.typechecking.names import AlreadyReportedError, Context, Names
from oneleader.spec.types import Type


class SymbolKind(Enum):
    """The kind of entity that a name denotes."""

    PROTOCOL = "protocol"
    KIND = "process type"
    TYPE = "type"
    VALUE = "value"
    PART = "record field"
    VARIABLE = "variable"
    TIMER = "timer"
    MESSAGE = "message"
    CARRIED = "message field"
    ACTION = "action"
    INPUT = "input"
    PROCEDURE = "procedure"
    DEFINITION = "definition"
    PROPERTY = "property"
    CHECK = "check"
    LOCAL = "local name"


@dataclass(frozen=True, slots=True)
class Symbol:
    """The identity of a symbol.

    `owner` is the process type of a variable or timer, the record or message of a field, or the position of a local
    name's declaration.
    """

    sort: SymbolKind
    name: str
    owner: str = ""


@dataclass(frozen=True, slots=True)
class Declaration:
    """A declaration and its source span. A local name also has its type and a description."""

    meaning: Symbol
    text: Span
    type: Shape | None = None
    said: str = ""


@dataclass(frozen=True, slots=True)
class Scope:
    """The current process type and the local names."""

    place: Context
    locals: Mapping[str, Declaration]

    @property
    def kind(self) -> str | None:
        return self.place.kind

    def with_local(self, word: Word, of: Shape | None, text: str, names: Names) -> Scope:
        meaning = Symbol(SymbolKind.LOCAL, word.text, f"{word.span.line}:{word.span.column}")
        declared = Declaration(meaning, word.span, of, text)
        if of is None:
            place = self.place.without(word.text)
        elif isinstance(of, CompoundType):
            parts = flatten_parameters([(word.text, of)])
            locals = [names.create_local(Word(name, word.span), part) for name, part in parts]
            place = self.place.with_parts(word, of, locals)
        else:
            place = self.place.with_local(names.create_local(word, of))
        return Scope(place, {**self.locals, word.text: declared})


def make_top_level_scope(kind: str | None) -> Scope:
    """Return a top-level scope that allows every construct, so that misplaced names still resolve."""
    return Scope(Context(kind, {}, others=True, steps=True, observes=True, network=True), {})


type ExpectedType = Type | Expression | None
"""The expected type at a position, given directly or by a neighbouring expression."""


@dataclass(frozen=True, slots=True)
class NameUse:
    """A name in the source. It is either a declaration, or refers to the first of `sorts` that has such a name.

    `owner` restricts variables and timers to a process type, and None allows any. `words` are the keywords that may
    also appear here.
    """

    word: Word
    sorts: tuple[SymbolKind, ...]
    scope: Scope
    owner: str | None = None
    expected_type: ExpectedType = None
    words: tuple[str, ...] = ()
    declares: Declaration | None = None


NO_SCOPE = make_top_level_scope(None)


def mark_declaration(
    word: Word, sort: SymbolKind, text: Span = NOWHERE, owner: str = "", of: Type | None = None
) -> NameUse:
    """Return the spot of a name that the declaration at `text` defines."""
    declared = Declaration(Symbol(sort, word.text, owner), word.span if text == NOWHERE else text, of)
    return NameUse(word, (sort,), NO_SCOPE, declares=declared)


def mark_binding(word: Word, inner: Scope) -> NameUse:
    """Return the spot of a name that binds a local in the scope `inner`."""
    return NameUse(word, (SymbolKind.LOCAL,), inner, declares=inner.locals[word.text])


def mark_reference(word: Word, *sorts: SymbolKind, owner: str | None = None, words: tuple[str, ...] = ()) -> NameUse:
    """Return the spot of a reference that does not depend on the local scope."""
    return NameUse(word, sorts, NO_SCOPE, owner, words=words)


def infer_type(tree: Expression, scope: Scope, names: Names, expected: Type | None = None) -> Type | None:
    """Return the type of an expression, or None if it is ill-typed."""
    try:
        return check_expression(tree, scope.place, names, expected).type
    except AlreadyReportedError:
        return None


def truncate_word(word: Word, length: int) -> Word:
    """Return the first `length` characters of a word."""
    span = replace(word.span, end_column=word.span.column + length)
    return Word(word.text[:length], span)
