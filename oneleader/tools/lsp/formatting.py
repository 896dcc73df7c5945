"""Format a text as a small set of line edits, so that the editor's cursor stays in place."""

from difflib import SequenceMatcher

from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source, Span

Edit = tuple[Span, str]


def compute_format_edits(text: str) -> tuple[Edit, ...]:
    """Return the edits that format a text, or none if it cannot be parsed."""
    try:
        after = format_source(Source("the spec", text)).split("\n")
    except SpecError:
        return ()
    before = text.split("\n")
    changes = SequenceMatcher(None, before, after, autojunk=False).get_opcodes()
    return tuple(
        _replace_lines(before, first, last, after[start:end])
        for kind, first, last, start, end in changes
        if kind != "equal"
    )


def _replace_lines(before: list[str], first: int, last: int, lines: list[str]) -> Edit:
    """Return the edit that replaces the zero-based lines from `first` up to, but not including, `last`."""
    if last < len(before):
        return Span(first + 1, 1, last + 1, 1), "".join(f"{line}\n" for line in lines)
    if first > 0:
        # No line follows these, so the edit starts at the end of the previous line.
        end = len(before[first - 1]) + 1
        return Span(first, end, len(before), len(before[-1]) + 1), "".join(f"\n{line}" for line in lines)
    return Span(1, 1, len(before), len(before[-1]) + 1), "\n".join(lines)
