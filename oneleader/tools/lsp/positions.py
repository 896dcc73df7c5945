"""Convert between editor positions and spec positions.

An editor counts lines from 0 and columns in code units of its encoding, usually UTF-16. A spec counts lines and
characters from 1. Both accept any line ending.
"""

from lsprotocol.types import Position, PositionEncodingKind, Range

from oneleader.spec.immutable import immutable
from oneleader.spec.source import Span

SIZES = {PositionEncodingKind.Utf8: ("utf-8", 1), PositionEncodingKind.Utf16: ("utf-16-le", 2)}
"""The codec and the bytes per code unit of each encoding. In UTF-32, a code unit is a character."""


@immutable
class Positions:
    """A position converter for one text with normalized line endings."""

    lines: tuple[str, ...]
    encoding: str = PositionEncodingKind.Utf16

    def place(self, position: Position) -> tuple[int, int]:
        """Convert an editor position to a line and column, clamped to the end of the line or text."""
        if position.line >= len(self.lines):
            return len(self.lines), len(self.lines[-1]) + 1
        line = self.lines[position.line]
        return position.line + 1, self._characters(line, position.character) + 1

    def position(self, line: int, column: int) -> Position:
        """Convert a line and column to an editor position, clamped to the text."""
        line = min(max(line, 1), len(self.lines))
        return Position(line - 1, self._units(self.lines[line - 1][: max(column, 1) - 1]))

    def range(self, span: Span) -> Range:
        return Range(self.position(span.line, span.column), self.position(span.end_line, span.end_column))

    def visible_range(self, span: Span) -> Range:
        """Convert a span like `range`, but extend an empty one to the previous character so that it is underlined."""
        converted = self.range(span)
        if converted.start == converted.end and span.column > 1:
            return Range(self.position(span.line, min(span.column, len(self._line(span)) + 1) - 1), converted.end)
        return converted

    def _line(self, span: Span) -> str:
        return self.lines[min(max(span.line, 1), len(self.lines)) - 1]

    def _units(self, text: str) -> int:
        if text.isascii() or self.encoding not in SIZES:
            return len(text)
        codec, size = SIZES[PositionEncodingKind(self.encoding)]
        return len(text.encode(codec, "surrogatepass")) // size

    def _characters(self, line: str, units: int) -> int:
        """Return the number of characters that start within the first `units` code units."""
        if line.isascii() or self.encoding not in SIZES:
            return min(units, len(line))
        taken = 0
        for count, character in enumerate(line):
            if taken >= units:
                return count
            taken += self._units(character)
        return len(line)
