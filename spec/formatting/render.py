"""Render diagnostics for the terminal, with the location, the source line, carets and a hint. For example:

error[E0203]: there is no variable `trem`
 --> raft.elect:25:5
   |
25 |     trem := term + 1
   |     ^^^^ not declared
   |
   = help: did you mean `term`?
"""

import sys
import textwrap
import unicodedata
from collections.abc import Iterable, Iterator

from rich.cells import cell_len, set_cell_size
from rich.text import Text

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.source import Source, Span

TAB = "    "
MAX_SPAN_LINES = 6
"""The maximum number of lines shown for a span. The middle of a longer span is elided."""

MAX_LINE_COLUMNS = 160
"""The width in terminal cells above which a line is clipped."""

type Piece = tuple[str, str]
"""A string and its terminal style."""

SEVERITIES = {True: ("error", "bold red"), False: ("warning", "bold yellow")}
GUTTER, TITLE, LABEL = "bold blue", "bold", ""


def render(source: Source, diagnostics: Iterable[Diagnostic]) -> str:
    """Render diagnostics as plain text, in the given order, separated by blank lines and followed by a count.

    The result is empty if there are no diagnostics, and otherwise ends with a newline.
    """
    return "".join(text for text, _ in _render_all(source, tuple(diagnostics), None))


def render_rich(source: Source, diagnostics: Iterable[Diagnostic], columns: int | None = None) -> Text:
    """Render the same text as `render`, with colours. Beyond `columns`, text is wrapped and source is clipped."""
    return Text.assemble(*_render_all(source, tuple(diagnostics), columns), end="", no_wrap=True)


def summarize_diagnostics(diagnostics: Iterable[Diagnostic]) -> str:
    """Return a count such as "2 errors and 1 warning", or an empty string if there are no diagnostics."""
    counts = {True: 0, False: 0}
    for diagnostic in diagnostics:
        counts[diagnostic.is_error] += 1
    words = [f"{count} {SEVERITIES[kind][0]}{'s' if count > 1 else ''}" for kind, count in counts.items() if count]
    return " and ".join(words)


def _render_all(source: Source, diagnostics: tuple[Diagnostic, ...], columns: int | None) -> Iterator[Piece]:
    for diagnostic in diagnostics:
        yield from _render_diagnostic(source, diagnostic, columns)
        yield "\n", ""
    if diagnostics:
        worst = any(diagnostic.is_error for diagnostic in diagnostics)
        yield summarize_diagnostics(diagnostics), SEVERITIES[worst][1]
        yield "\n", ""


def _render_diagnostic(source: Source, diagnostic: Diagnostic, columns: int | None) -> Iterator[Piece]:
    severity, style = SEVERITIES[diagnostic.is_error]
    span = diagnostic.span
    yield (heading := f"{severity}[{diagnostic.code}]"), style
    yield f": {_fill(diagnostic.message, len(heading) + 2, columns)}\n", TITLE
    has_location = 0 < span.line <= len(source.lines)
    width = len(str(_find_last_line(source, span))) if has_location else 1
    yield " " * width + "--> ", GUTTER
    yield sanitize_line(source.name) + (f":{span.line}:{span.column}" if has_location else "") + "\n", ""
    if has_location:
        yield " " * width + " |\n", GUTTER
        render_source = _render_single_line if _find_last_line(source, span) == span.line else _render_multiline
        *quote, (carets, _) = render_source(source, diagnostic, width, style, (columns or sys.maxsize) - width - 3)
        yield from (*quote, (carets, style))
        label = f" {sanitize_line(diagnostic.label)}".rstrip()
        if label and columns is not None and width + 3 + len(carets + label) > columns:
            for line in _fill(diagnostic.label, width + 3, columns).split("\n"):
                yield from (("\n" + " " * width + " | ", GUTTER), (line.lstrip(), style))
            label = ""
        yield label + "\n", style
    elif diagnostic.label:
        yield " " * width + " = ", GUTTER
        yield f"{_fill(diagnostic.label, width + 3, columns)}\n", LABEL
    if diagnostic.help:
        if has_location:
            yield " " * width + " |\n", GUTTER
        for number, line in enumerate(diagnostic.help.split("\n")):
            yield " " * width + (" = " if number == 0 else "   "), GUTTER
            yield ("help: " if number == 0 else "      "), TITLE
            yield f"{_fill(line, width + len(' = help: '), columns)}\n", ""


def _fill(text: str, margin: int, columns: int | None) -> str:
    """Break a line that starts after `margin` columns, and align the rest with its start."""
    text = sanitize_line(text)
    lines = textwrap.wrap(text, columns - margin, break_long_words=False, break_on_hyphens=False) if columns else [text]
    return f"\n{' ' * margin}".join(lines)


def _render_single_line(source: Source, diagnostic: Diagnostic, width: int, style: str, room: int) -> Iterator[Piece]:
    span = diagnostic.span
    line = source.line(diagnostic.span.line).rstrip("\r")
    begin = span.column - 1
    end = max(span.end_column - 1, begin + 1) if span.end_line <= span.line else len(line)
    before, within = _measure_width(line[:begin]), _measure_width(line[begin:end])
    # A span past the end of the line marks something missing, and still gets a caret.
    before += max(begin - len(line), 0)
    clipped, cut = _clip_line(line, begin, end)
    before -= cut
    if cell_len(clipped) >= room and before > room // 2 and before + within > room - len("..."):
        start = set_cell_size(clipped, before - room // 4).rstrip()
        clipped, before = "..." + clipped[len(start) :], before - cell_len(start) + len("...")
    yield f"{span.line:>{width}} |", GUTTER
    yield f" {_truncate(clipped, room)}".rstrip() + "\n", ""
    yield " " * width + " | ", GUTTER
    yield " " * before + "^" * max(min(within, MAX_LINE_COLUMNS // 2, room - before), 1), style


def _render_multiline(source: Source, diagnostic: Diagnostic, width: int, style: str, room: int) -> Iterator[Piece]:
    """Render a multi-line span with a bar in the margin that ends in a caret under its last character."""
    span = diagnostic.span
    last = _find_last_line(source, span)
    for number in range(span.line, last + 1):
        if last - span.line >= MAX_SPAN_LINES and span.line + 1 < number < last - 1:
            if number == span.line + 2:
                yield " " * width + " ", GUTTER
                yield "... |\n", style
            continue
        yield f"{number:>{width}} | ", GUTTER
        yield ("/ " if number == span.line else "| "), style
        yield _truncate(_sanitize(source.line(number).rstrip("\r")).rstrip(), room - 2) + "\n", ""
    end = span.end_column - 1 if last == span.end_line else len(source.line(last))
    under = max(_measure_width(source.line(last)[:end]) - 1, 0)
    yield " " * width + " | ", GUTTER
    yield "|_" + "_" * min(under, room - 3) + "^", style


def _truncate(text: str, room: int) -> str:
    return text if cell_len(text) <= room else set_cell_size(text, room - len("...")) + "..."


def _clip_line(line: str, begin: int, end: int) -> tuple[str, int]:
    """Return the line to display, clipped around `begin:end` if it is long, and its leftward shift in cells."""
    if _measure_width(line) <= MAX_LINE_COLUMNS:
        return _sanitize(line), 0
    first = max(begin - MAX_LINE_COLUMNS // 2, 0)
    last = max(begin, min(end, begin + MAX_LINE_COLUMNS // 2)) + MAX_LINE_COLUMNS // 4
    dots = "..." if first else ""
    return dots + _sanitize(line[first:last]) + ("..." if last < len(line) else ""), _measure_width(line[:first]) - len(
        dots
    )


def _find_last_line(source: Source, span: Span) -> int:
    """Return the last line that contains part of the span. A span that ends in column 1 ends on the previous line."""
    last = min(max(span.end_line, span.line), len(source.lines))
    return last - 1 if last > span.line and last == span.end_line and span.end_column <= 1 else last


def _sanitize(text: str) -> str:
    """Make text safe for a terminal by expanding tabs and replacing control and invisible characters."""
    return "".join(_sanitize_character(c) for c in text)


def sanitize_line(text: str) -> str:
    """Make one line of untrusted text, such as a quote from a spec, safe to display in a terminal or on a page."""
    return _sanitize(text) if not text.isprintable() else text


def _sanitize_character(c: str) -> str:
    if c == "\t":
        return TAB
    if ord(c) < 0x20:
        return chr(0x2400 + ord(c))
    if c == "\x7f":
        return "\u2421"
    return "\N{REPLACEMENT CHARACTER}" if unicodedata.category(c) in ("Cc", "Cf", "Cs", "Zl", "Zp") else c


def _measure_width(text: str) -> int:
    return cell_len(_sanitize(text))
