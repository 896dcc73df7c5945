"""The description of a parse failure, and helpers for wording syntax errors."""

from collections.abc import Callable, Iterator

from oneleader.spec.immutable import immutable
from oneleader.spec.parsing import expected
from oneleader.spec.parsing.tokens import Token
from oneleader.spec.source import Span

WITH_STATEMENTS = ("on", "action", "input", "procedure")
"""The keywords of the declarations whose bodies consist of statements."""


@immutable
class Failure:
    """The point at which the parser failed within one declaration.

    Attributes:
        tokens: The declaration's tokens, without whitespace and comments.
        index: The number of tokens that the parser consumed.
        accepted: The terminals that it would have accepted next.
        ended: Whether it failed at the end of a line, a block or the declaration.
        indented: Whether it failed at an increase in indentation.
        reach: A function that returns how many tokens of another text the parser accepts, plus one if that text is
            valid.
    """

    text: str
    tokens: tuple[Token, ...]
    index: int
    accepted: frozenset[str]
    ended: bool
    indented: bool
    reach: Callable[[str], int]

    @property
    def found(self) -> Token | None:
        return self.tokens[self.index] if self.index < len(self.tokens) else None

    @property
    def before(self) -> Token | None:
        return self.tokens[self.index - 1] if self.index else None

    @property
    def line(self) -> tuple[Token, ...]:
        """The tokens on the line of the offending token, or of the previous token if the line ended too early."""
        token = self.before if self.ended else self.found
        return tuple(t for t in self.tokens if token is not None and t.line == token.line)


def span_of(token: Token, last: Token | None = None) -> Span:
    """Return the span of `token`, or the span from `token` to `last`."""
    last = last or token
    return Span(token.line, token.column, last.line, last.column + len(last.text))


def point_after(token: Token) -> Span:
    """Return the empty span at the end of a token, where text can be inserted."""
    return Span(token.line, token.column + len(token.text), token.line, token.column + len(token.text))


def span_after(token: Token) -> Span:
    """Return the one-column span just after `token`, to point at something that is missing."""
    column = token.column + len(token.text)
    return Span(token.line, column, token.line, column + 1)


def describe_expected(failure: Failure, at_word: Token | None = None) -> str:
    """Describe what the parser expected.

    If `at_word` is given and is not the offending token, it is taken to start a declaration or a statement.
    """
    if at_word is not None and at_word is not failure.found:
        return "a declaration" if at_word.column == 1 else "a statement"
    return expected.describe_terminals(failure.accepted) or "something else"


def suggest_syntax(tokens: tuple[Token, ...], line_of: Token) -> str:
    """Return a hint that shows the correct syntax for the line containing `line_of`, or an empty string."""
    line = [t for t in tokens if t.line == line_of.line]
    form = next(_find_syntax_forms(tokens, line), "")
    if form == expected.CONSTANT_FORM and any(token.text in ("=", ":=") for token in line):
        return f"a constant has no initial value; write `{form}`, and set it in the nodes' configuration"
    return f"write `{form}`" if form else ""


def _find_syntax_forms(tokens: tuple[Token, ...], line: list[Token]) -> Iterator[str]:
    first, item = line[0].text, tokens[0].text
    if line[0].column == 1:
        second = line[1].text if len(line) > 1 else ""
        words = {token.text for token in line}
        if first == "process" and "ordered" in words:
            yield "process NAME ordered:"
        if first == "message" and words & {"at", "from", "to"}:
            yield "message NAME(FIELD: TYPE, ...) from PROCESS_TYPE to PROCESS_TYPE"
        if first == "leader" and words & {"may", "overlap"}:
            yield expected.OVERLAP_FORM
        if first == "leader" and "confirmed" in words:
            yield "confirmed by MESSAGE from a quorum within TIMER"
        if first == "leader" and "elected" in words:
            yield "leader if CONDITION with token NUMBER, elected by SET"
        for head in (f"{first} {second}", first):
            if head in expected.ITEM_FORMS:
                yield expected.ITEM_FORMS[head]
    elif item == "leader" and first == "may":
        yield expected.OVERLAP_FORM
    elif item == "leader":
        yield "confirmed by MESSAGE from a quorum within TIMER" if first == "confirmed" else "elected by SET"
    elif item == "process" and first == "given" and line[1:] and line[1].text != ":":
        yield expected.CONSTANT_FORM
    elif item == "process":
        yield expected.TIMER_FORM if first == "timer" else expected.VARIABLE_FORM
    elif item == "check":
        yield expected.ROW_FORM
    elif item in WITH_STATEMENTS and first in expected.STATEMENT_FORMS:
        yield expected.STATEMENT_FORMS[first]
