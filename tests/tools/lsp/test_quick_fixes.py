"""Tests for the quick fixes of the language server."""

import pytest

from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.document import read
from oneleader.tools.lsp.quick_fixes import suggest_fix
from oneleader.tools.lsp.rename import replace_spans
from tests.tools.lsp.texts import SMALL


@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        ("    term := t\n", "    trem := t\n"),
        ("    term := t\n", "    term = t\n"),
        ("reset election\n\non timeout", "reset elections\n\non timeout"),
        ("send reply(t, true)", "send replay(t, true)"),
        ("if granted:", "if granted"),
        ("role != leading:", "role ≠ leading:"),
        ("t > term:", "t > term"),
        ("mood = calm\n", "mood = clam\n"),
    ],
)
def test_quick_fix_applies_diagnostic_suggestion(right: str, wrong: str) -> None:
    assert SMALL.count(right) == 1
    text = SMALL.replace(right, wrong)
    reading = read(text)
    (problem,) = collect_diagnostics(reading)
    fix = suggest_fix(reading, problem)
    assert fix is not None
    assert replace_spans(text, (fix.span,), fix.text) == SMALL


@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        ("term := t\n", "term := voted\n"),  # there is nothing like it
        ("seen[voter] := t", "seen[voter] := none"),  # `expected nat` is no text to write
        ("protocol small\n", "type b = c | d\n"),  # nobody knows its name
        ("term := t\n", "term := if\n"),
    ],
)
def test_ambiguous_error_has_no_quick_fix(right: str, wrong: str) -> None:
    reading = read(SMALL.replace(right, wrong))
    found = collect_diagnostics(reading)
    assert found
    assert all(suggest_fix(reading, one) is None for one in found)
