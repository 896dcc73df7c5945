"""Every word of the language has a meaning to show, and nothing else has."""

from oneleader.spec.environment import KNOWN_FAULTS
from oneleader.spec.fairness import ActionClass, Strength
from oneleader.spec.parsing import tokens
from oneleader.spec.typechecking import names, settings, timing
from oneleader.tools.lsp import expression_symbols
from oneleader.tools.lsp.keywords import WORDS


def test_every_keyword_is_documented() -> None:
    language = {
        *(*tokens.ITEM_WORDS, *tokens.STATEMENT_WORDS, *tokens.EXPRESSION_WORDS, *tokens.LITERAL_WORDS),
        *(*tokens.TYPE_WORDS, *tokens.CLAUSE_WORDS, *names.BUILT_IN, *settings.NETWORK_WORDS, *timing.CLOCK_WORDS),
        *(one.value for one in (*KNOWN_FAULTS, *Strength, *ActionClass)),
        *(settings.CALM, settings.APART, "channel", "ms", "s", "min"),
        *expression_symbols.OF_LISTS,
    }
    assert set(WORDS) == language


def test_keyword_descriptions_are_sentences() -> None:
    for word, meaning in WORDS.items():
        assert meaning[0].isupper() or meaning[0] in "`0", word
        assert meaning.endswith("."), word
