"""Answers in the terms of an editor."""

from pathlib import Path

import pytest
from lsprotocol.types import DiagnosticSeverity, Position

from oneleader.tools.lsp import responses
from oneleader.tools.lsp.responses import Document
from tests.tools.lsp.texts import SMALL


@pytest.mark.parametrize(("encoding", "width"), [("utf-8", 4), ("utf-16", 2), ("utf-32", 1)])
def test_responses_handle_bom_crlf_and_astral_characters(encoding: str, width: int) -> None:
    """A byte order mark, line ends of Windows, letters of several units."""
    text = SMALL.replace("safety one:", 'safety one "\N{GRINNING FACE}": trem == 1 and').replace("\n", "\r\n")
    document = Document("file:///a.elect", "\ufeff" + text, encoding)
    (problem,) = responses.list_diagnostics(document)
    line = problem.range.start.line
    assert problem.range.start.character == len('safety one "": ') + width
    assert "trem" in text.split("\r\n")[line]
    assert responses.get_hover(document, Position(line, problem.range.start.character + 12)) is not None


def test_formatting_preserves_crlf() -> None:
    document = Document("file:///a.elect", SMALL.replace("    term := t\n", "  term:=t\n").replace("\n", "\r\n"))
    assert all(edit.new_text.count("\n") == edit.new_text.count("\r\n") for edit in responses.format_document(document))


def test_warning_has_warning_severity_and_docs_link() -> None:
    (problem,) = responses.list_diagnostics(
        Document("file:///a.elect", SMALL.replace("broadcast request(term)", "pass"))
    )
    assert problem.severity is DiagnosticSeverity.Warning
    assert problem.code_description is not None
    page, _, line = problem.code_description.href.removeprefix("file://").partition("#L")
    assert Path(page).read_text(encoding="utf-8").split("\n")[int(line) - 1] == f"## {problem.code}"
