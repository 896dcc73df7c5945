"""Plain-text building blocks that the summaries of `check` and `prove` share."""

import re
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from pathlib import PurePath

from oneleader.spec.builtin import is_edited_copy
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.protocol import Protocol

COLUMNS = 100
LABEL_COLUMNS = 14
UNBREAKABLE = re.compile(r"`oneleader [^`]*`| <= \d|\[[\d.][^]]{,30}\]|\d (?:ms|s|%)(?!\w)")
"""A command, a bound, a confidence interval, or a number with its unit."""
FINAL_COMMAND = r"(?<=: )(?:oneleader|pip|pytest) .*"


def format_heading(protocol: Protocol) -> str:
    """Return the first line of a result. It names the file of a copy that was renamed or edited."""
    file = PurePath(protocol.source.name)
    is_copy = file.stem != protocol.name or is_edited_copy(protocol.name, protocol.source)
    origin = f"{sanitize_line(file.name)}, " if file.suffix == ".elect" and is_copy else ""
    return f"{protocol.name} ({origin}spec {protocol.source.sha256[:12]})"


def count(number: int, noun: str) -> str:
    """Format a number with a noun whose plural ends in `s`, for example `1 node` or `1,200 states`."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def join_words(words: Iterable[str], conjunction: str = "and") -> str:
    """Join words as in a sentence: `a`, `a and b`, or `a, b and c`."""
    *others, last = list(words) or [""]
    return f"{', '.join(others)} {conjunction} {last}" if others else last


def format_section(label: str, entries: Iterable[str], width: int = COLUMNS) -> Iterator[str]:
    """Format the distinct entries in a column next to their label. Yield nothing if there are no entries."""
    prefix = f"{label}: ".ljust(LABEL_COLUMNS)
    for entry in dict.fromkeys(entries):
        indent = " " * (LABEL_COLUMNS + 2)
        lines = textwrap.wrap(
            UNBREAKABLE.sub(lambda match: match[0].replace(" ", "\0"), entry),
            width,
            initial_indent=prefix,
            subsequent_indent=indent,
            break_long_words=False,
            break_on_hyphens=False,
        )
        yield from (line.replace("\0", " ") for line in lines)
        prefix = " " * LABEL_COLUMNS


def fit_line(line: str, width: int | None, margin: int = 0) -> list[str]:
    """Break a line at spaces if it is longer than `width`, and indent the rest. A command stays on one line."""
    if width is None or len(line) <= width:
        return [line]
    indent = " " * (margin or len(line) - len(line.lstrip()) + 2)
    protected = re.sub(f"{UNBREAKABLE.pattern}|{FINAL_COMMAND}", lambda match: match[0].replace(" ", "\0"), line)
    lines = textwrap.wrap(protected, width, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)
    return [part.replace("\0", " ") for part in lines]


def format_table(rows: Sequence[Sequence[str]]) -> list[str]:
    """Align rows of cells in columns."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]
