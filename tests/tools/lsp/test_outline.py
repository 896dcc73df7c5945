"""What a spec consists of."""

from oneleader.spec.source import Span
from oneleader.tools.lsp.document import read
from oneleader.tools.lsp.outline import build_outline
from tests.tools.lsp.texts import SMALL


def test_outline_lists_declarations_in_order() -> None:
    parts = build_outline(read(SMALL))
    assert [one.name for one in parts] == [
        *("small", "mood", "node", "request", "reply", "leads", "catch_up", "on start"),
        *("on timeout election if role != leading", "on request(t) from candidate if t > term"),
        *("on reply(t, granted) from voter", "leader", "one", "seen_before", "quick"),
    ]
    kind = next(one for one in parts if one.name == "node")
    assert [one.name for one in kind.parts] == ["term", "role", "mood", "seen", "election"]


def test_outline_span_ends_at_last_token() -> None:
    lines = SMALL.split("\n")
    for one in build_outline(read(SMALL)):
        assert one.span <= one.name_span or one.span.line == one.name_span.line
        last = lines[one.span.end_line - 1][: one.span.end_column - 1]
        assert last == last.rstrip()
        assert last


def test_outline_includes_unfinished_declaration() -> None:
    parts = build_outline(read(SMALL + "\nprocedure begin("))
    assert parts[-1].name == "begin"
    assert parts[-1].name_span == Span(44, 11, 44, 16)
