"""The text of a spec or another input file, and locations within it."""

import errno
import hashlib
import re
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from oneleader.spec.immutable import immutable

MAX_FILE_BYTES = 100_000_000
"""The maximum size of an input file. Anything larger is not hand-written, and may be an endless device."""
NOT_UTF8 = "the file is not valid UTF-8; save it as UTF-8"


class TextDecodeError(ValueError):
    """A file is not UTF-8. The message names the file."""


def read_text(path: Path) -> str:
    """Read a text file. Raise `TextDecodeError`, or `OSError` if it is unreadable or too large."""
    with path.open("rb") as file:
        content = file.read(MAX_FILE_BYTES + 1)
    if len(content) > MAX_FILE_BYTES:
        raise OSError(errno.EFBIG, f"the file is too large; the limit is {MAX_FILE_BYTES:,} bytes", str(path))
    return decode_text(content, str(path))


def decode_text(content: bytes, name: str) -> str:
    """Decode the file called `name`, without its byte order mark and with LF line endings."""
    if b"\0" not in content:  # ASCII in UTF-16 is valid UTF-8, with a NUL beside each character.
        with suppress(UnicodeDecodeError):
            return re.sub(r"\r\n?", "\n", content.decode("utf-8-sig"))
    raise TextDecodeError(f"{name}: {NOT_UTF8}")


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
    """The text of a spec and its display name, which is usually a path.

    With `omits_exclusion`, the spec is read without the standard property `one_leader_at_a_time`, for a proof or a
    stored result that does not claim it. Derive an edited spec with `replace`, which keeps that choice.
    """

    name: str
    text: str
    omits_exclusion: bool = field(default=False, repr=False)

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
