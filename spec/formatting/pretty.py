"""A pretty printer after Wadler's "A prettier printer", extended with comments.

A document is a string, a tuple of documents (concatenation), a `Break`, an `Indent` or a `Group`. A `Break` becomes a
newline if its group does not fit on the line. An `Indent` indents the new lines within it. The breaks that belong
directly to a `Group` are either all newlines or all flat.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.tokens import list_code_tokens, scan

LINE_COLUMNS = 100
INDENT_COLUMNS = 4


@immutable
class Break:
    """A possible line break. `flat` is the text to use, a space or nothing, if the line is not broken."""

    flat: str = " "


@immutable
class Indent:
    inner: Document


@dataclass(frozen=True, slots=True)
class Group:
    inner: Document


type Document = str | Break | Indent | Group | tuple["Document", ...]


@immutable
class Note:
    """A comment. `alone` is true if it has its own line."""

    text: str
    alone: bool


@immutable
class Line:
    """A line of output.

    `code` is empty for a full-line comment. `hanging` marks a comment that continues the trailing comment above it.
    """

    indent: int
    code: str
    comment: str = ""
    hanging: bool = False


def join_documents(documents: Iterable[Document], separator: Document) -> Document:
    """Join documents with a separator."""
    joined: list[Document] = []
    for document in documents:
        joined += [separator, document] if joined else [document]
    return tuple(joined)


def enclose(opening: str, inner: Document, closing: str) -> Document:
    """Enclose a document in brackets, moving it to indented lines of its own if it does not fit."""
    return Group((opening, Indent((Break(""), inner)), Break(""), closing))


def token_count(document: Document) -> int:
    """Return the number of tokens in a document."""
    match document:
        case str():
            return len(list_code_tokens(document))
        case tuple():
            return sum(token_count(part) for part in document)
        case Indent(inner) | Group(inner):
            return token_count(inner)
    return 0


def lay_out(document: Document, indent: int, notes: Mapping[int, Sequence[Note]]) -> tuple[Line, ...]:
    """Lay out a document as lines, starting at `indent` spaces.

    The comments in `notes[k]` follow the first `k` tokens. A comment always ends its line, and the continuation is
    indented by at least one more level than the first line.
    """
    printer = _Printer(indent, notes)
    printer.run(document)
    return printer.finish()


@dataclass
class _Printer:
    """The state of a layout. `text` is the current line, `at` its indentation, and `taken` the token count so far."""

    indent: int
    notes: Mapping[int, Sequence[Note]]
    lines: list[Line] = field(default_factory=list)
    text: str = ""
    at: int = 0
    taken: int = 0
    alone: list[str] = field(default_factory=list)
    """Pending full-line comments, which take the indentation of the next line."""

    def __post_init__(self) -> None:
        self.at = self.indent

    def finish(self) -> tuple[Line, ...]:
        self._end_line(self.indent)
        return tuple(self.lines)

    def run(self, document: Document) -> None:
        stack: list[tuple[int, bool, Document]] = [(self.indent, False, document)]
        while stack:
            indent, flat, part = stack.pop()
            match part:
                case str():
                    self._write_text(part, indent)
                case Break(blank):
                    if not flat:
                        self._end_line(indent)
                    elif self.text:
                        self.text += blank
                case Indent(inner):
                    stack.append((indent + INDENT_COLUMNS, flat, inner))
                case Group(inner):
                    stack.append((indent, flat or self._fits(inner, stack), inner))
                case tuple():
                    stack += [(indent, flat, inner) for inner in reversed(part)]

    def _write_text(self, text: str, indent: int) -> None:
        for token in scan(text):
            if token.kind == "blank":
                self.text += token.text if self.text else ""
                continue
            self.lines += [Line(self.at, "", comment) for comment in self.alone]
            self.alone = []
            self.text += token.text
            self.taken += 1
            for note in self.notes.get(self.taken, ()):
                self._write_comment(note, max(indent, self.indent + INDENT_COLUMNS))

    def _write_comment(self, note: Note, indent: int) -> None:
        """Write a comment and force a line break after it."""
        if note.alone:
            self._end_line(indent)
            self.alone.append(note.text)
        else:
            self.lines.append(Line(self.at, self.text.rstrip(), note.text))
        self.text, self.at = "", indent

    def _end_line(self, indent: int) -> None:
        if self.text.strip():
            self.lines.append(Line(self.at, self.text.rstrip()))
        self.text, self.at = "", indent

    def _fits(self, inner: Document, stack: list[tuple[int, bool, Document]]) -> bool:
        """Return whether a group, and the text after it up to the next possible break, fits on the current line."""
        if self.notes:
            end = self.taken + token_count(inner)
            if any(self.taken < place < end for place in self.notes):
                return False
        room = LINE_COLUMNS - self.at - len(self.text) - _flat_width(inner)
        for _, flat, part in reversed(stack):
            width, broken = (_flat_width(part), False) if flat else _width_to_break(part)
            room -= width
            if broken or room < 0:
                break
        return room >= 0


def _flat_width(document: Document) -> int:
    match document:
        case str():
            return len(document)
        case Break(blank):
            return len(blank)
        case tuple():
            return sum(_flat_width(part) for part in document)
        case Indent(inner) | Group(inner):
            return _flat_width(inner)


def _width_to_break(document: Document) -> tuple[int, bool]:
    """Return the width of a document up to its first possible break, and whether it has one."""
    match document:
        case Break():
            return 0, True
        case str():
            return len(document), False
        case Indent(inner) | Group(inner):
            return _width_to_break(inner)
        case tuple():
            total = 0
            for part in document:
                width, broken = _width_to_break(part)
                total += width
                if broken:
                    return total, True
            return total, False
