"""No place in any text makes an editor's question fail."""

from contextlib import suppress
from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st
from lsprotocol import types

from oneleader.tools.lsp import responses
from oneleader.tools.lsp.rename import RenameError
from oneleader.tools.lsp.responses import Document
from tests.support.profiles import examples
from tests.tools.lsp.texts import SPECS

TEXTS = [path.read_text(encoding="utf-8") for path in SPECS]
PIECES = (
    *("", " ", "\n", "    ", "\t", "(", ")", "{", "}", ":", ":=", "=", ",", ".", "#", '"', "|", "\r\n", "\r", "\0"),
    *("\u2028", "\N{GRINNING FACE}", "\ufeff", "if", "self", "none", "forall", "node", "process", "on ", "x := "),
)


def damaged(text: str, random: Random, times: int) -> str:
    """A text in which pieces were taken out, put in and moved."""
    for _ in range(times):
        start = random.randrange(len(text) + 1)
        end = min(len(text), start + random.choice((0, 0, 1, 5, 40, 400)))
        other = random.randrange(len(text) + 1)
        piece = random.choice((*PIECES, text[other : other + random.randrange(60)]))
        text = text[:start] + piece + text[end:]
    return text


@settings(max_examples=examples(25))
@given(st.sampled_from(TEXTS), st.randoms(use_true_random=False), st.integers(0, 4))
def test_requests_do_not_crash_on_damaged_documents(text: str, random: Random, times: int) -> None:
    document = Document("file:///a.elect", damaged(text, random, times))
    lines = document.reading.source.lines
    line = random.randrange(len(lines) + 1)
    width = len(lines[line]) if line < len(lines) else 0
    responses.list_diagnostics(document)
    responses.list_symbols(document)
    responses.format_document(document)
    responses.list_code_lenses(document)
    for character in sorted({0, width, width + 3, random.randrange(width + 1), random.randrange(width + 1)}):
        position = types.Position(line, character)
        responses.get_hover(document, position)
        responses.find_definition(document, position)
        responses.find_references(document, position)
        for after_blank in (False, True):
            responses.list_completions(document, position, after_blank)
        with suppress(RenameError):
            responses.prepare_rename(document, position)
            responses.rename_symbol(document, position, random.choice(("x", "term", "1", "self", "follower")))
    here = types.Range(types.Position(line, 0), types.Position(line, width))
    list(responses.iter_code_actions(document, here))
