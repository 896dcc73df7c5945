"""The words of the language are listed once for messages and colours; the list is the grammar's."""

import re

from hypothesis import given
from hypothesis import strategies as st

from oneleader.spec.parsing import expected, tokens
from oneleader.spec.parsing.tokens import list_code_tokens, open_brackets, scan
from tests.paths import ROOT

GRAMMAR = (ROOT / "spec" / "parsing" / "grammar.lark").read_text(encoding="utf-8")


def test_keyword_lists_match_grammar() -> None:
    words = (
        set(re.findall(r'"([a-z_]+)"', GRAMMAR))
        | set(re.findall(r"/([a-z]+)(?:\\b/|\(\?=)", GRAMMAR))
        | {"exists", "forall"}
    )
    listed = {
        *(*tokens.ITEM_WORDS, *tokens.STATEMENT_WORDS, *tokens.EXPRESSION_WORDS, *tokens.LITERAL_WORDS),
        *(*tokens.TYPE_WORDS, *tokens.CLAUSE_WORDS),
    }
    assert words <= listed
    # `bool` and `nat` are names to the grammar.
    assert listed - words == {"bool", "nat"}


def test_operator_spellings_match_grammar() -> None:
    signs = dict(re.findall(r'^([A-Z_]+): "([^a-z"]+)"$', GRAMMAR, flags=re.MULTILINE))
    assert len(signs) > 5
    for name, sign in signs.items():
        assert expected.SIGNS[name] == sign


def test_every_declaration_and_statement_has_example_form() -> None:
    assert {form.split()[0] for form in expected.ITEM_FORMS} == set(tokens.ITEM_WORDS)
    assert set(expected.STATEMENT_FORMS) == set(tokens.STATEMENT_WORDS) - {"while"}


@given(st.text() | st.text(alphabet=st.sampled_from('ab1 \t\n\r"#:=<.(){}\u7b2c')))
def test_scan_is_lossless_with_correct_positions(text: str) -> None:
    found = list(scan(text))
    assert "".join(token.text for token in found) == text
    for token in found:
        assert text[token.start : token.end] == token.text
        line = text.split("\n")[token.line - 1] + "\n"
        assert line[token.column - 1 :].startswith(token.text[:1])


def test_list_code_tokens_skips_comments_and_whitespace() -> None:
    assert [token.text for token in list_code_tokens('a := b.c  # "x"\n"#"')] == ["a", ":=", "b", ".", "c", '"#"']


def test_open_brackets_finds_unclosed_brackets() -> None:
    assert [token.column for token in open_brackets(list_code_tokens("( [ ] {"))] == [1, 7]
