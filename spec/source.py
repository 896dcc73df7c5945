"""The source text of a spec, and locations within it."""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass
from functools import cached_property

from oneleader.spec.immutable import immutable


@dataclass(frozen=True, slots=True, order=True)
class Span:
    """A range of source text. Lines and columns are 1-based, and the end column is exclusive."""

    line: int
    column: int
    end_line: int
    end_column: int

    def to(self, other: Span) -> Span:
        """Return the span from the start of this one to the end of `other`."""
        return Span(self.line, self.column, other.end_line, other.end_column)


NOWHERE = Span(0, 0, 0, 0)
"""The span of anything that has no source text, such as the built-in definition of a quorum."""


@immutable
class Source:
    """The text of a spec and its display name, which is usually a path."""

    name: str
    text: str

    def __post_init__(self) -> None:
        # Python decodes a file name that is not UTF-8 into lone surrogates, which traces and reports cannot store.
        object.__setattr__(self, "name", re.sub(r"[\ud800-\udfff]", "\N{REPLACEMENT CHARACTER}", self.name))

    @cached_property
    def lines(self) -> tuple[str, ...]:
        return tuple(self.text.split("\n"))

    @cached_property
    def sha256(self) -> str:
        """The hexadecimal SHA-256 digest of the UTF-8 text, as recorded in verdicts."""
        return hashlib.sha256(self.text.encode()).hexdigest()

    def line(self, number: int) -> str:
        return self.lines[number - 1] if 0 < number <= len(self.lines) else ""
