"""The changes that lead to the canonical form."""

from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.tools.lsp.formatting import compute_format_edits
from tests.support.profiles import examples
from tests.tools.lsp.texts import SMALL


def apply_edits(text: str) -> str:
    """A text after the edits, which an editor makes from the last one on."""
    for span, new in reversed(compute_format_edits(text)):
        lines = text.split("\n")
        start = sum(len(line) + 1 for line in lines[: span.line - 1]) + span.column - 1
        end = sum(len(line) + 1 for line in lines[: span.end_line - 1]) + span.end_column - 1
        text = text[:start] + new + text[end:]
    return text


@settings(max_examples=examples(20))
@given(st.data())
def test_format_edits_produce_canonical_form(data: st.DataObject) -> None:
    lines = SMALL.split("\n")
    for _ in range(data.draw(st.integers(0, 4))):
        at = data.draw(st.integers(0, len(lines) - 1))
        lines[at] = data.draw(st.sampled_from((lines[at] + "  ", lines[at].replace(" := ", ":="), lines[at] + "\n\n")))
    text = "\n".join(lines) + data.draw(st.sampled_from(("", "\n\n", "  ")))
    assert apply_edits(text) == format_source(Source("", text))


def test_formatted_text_needs_no_edits() -> None:
    assert compute_format_edits(format_source(Source("", SMALL))) == ()


def test_only_lines_that_change_are_touched() -> None:
    text = format_source(Source("", SMALL)).replace("    term := t\n", "    term  :=  t\n")
    ((span, new),) = compute_format_edits(text)
    assert (span.end_line - span.line, new) == (1, "    term := t\n")


def test_unparsable_text_gets_no_edits() -> None:
    assert compute_format_edits(SMALL + "on") == ()
