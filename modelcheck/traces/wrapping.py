"""Wrap the descriptions of steps to a width."""

import re
from collections.abc import Iterator, Sequence
from textwrap import wrap

HELD_TOGETHER = re.compile(r" (=|==|!=|<|<=|>|>=|->|in|not in) |(?<=\w): (?=\w+[,}])| (?=(dis)?armed\b)")


def wrap_text(text: str, room: int, indent: str = "") -> list[str]:
    """Wrap text to `room` columns, indenting continuation lines and keeping operators with their operands."""
    protected = HELD_TOGETHER.sub(lambda match: match[0].replace(" ", "\0"), text)
    return [
        line.replace("\0", " ")
        for line in wrap(protected, room, subsequent_indent=indent, break_on_hyphens=False, break_long_words=True)
    ]


def wrap_list(parts: Sequence[str], room: int) -> Iterator[str]:
    """Yield lines of comma-separated parts, breaking inside a part only if it does not fit on a line."""
    line = ""
    for number, part in enumerate(parts):
        text = part + ("," if number < len(parts) - 1 else "")
        if line and len(line) + 1 + len(text) > room:
            yield line
            line = ""
        line = f"{line} {text}" if line else text
        if len(line) > room:
            *full, line = wrap_text(line, room, "  ")
            yield from full
    if line:
        yield line
