"""A Lark post-lexer that handles indentation and line continuation."""

from collections.abc import Iterator

from lark import Token
from lark.lark import PostLex

OPENING = {"LPAR", "LBRACE", "LSQB"}
CLOSING = {"RPAR", "RBRACE", "RSQB"}
JOINING = {
    *("COMPARISON", "PLUS", "MINUS", "AMPERSAND", "TIMES", "AND", "OR", "IMPLIES", "NOT", "IN", "COMMA"),
    *("EQUAL", "THEN", "WITH", "TOKEN", "BY", "QUANTIFIER_COLON", "LEADS", "VBAR"),
}
"""A line that ends with one of these tokens continues on the next line, as does any line inside brackets."""


class LayoutError(Exception):
    """A layout error at `token`, which the lexer itself does not detect."""

    def __init__(self, reason: str, token: Token) -> None:
        super().__init__(reason)
        self.token = token


class MisindentedError(LayoutError):
    """A dedent that does not match the indentation of any enclosing block."""


class GluedError(LayoutError):
    """Two words with no space between them, such as `onstart`.

    The contextual lexer looks only for tokens that are valid at the current position, so it can mistake the prefix of a
    word for a keyword.
    """


class Layout(PostLex):
    """The post-lexer that turns changes of indentation into `_INDENT` and `_DEDENT` tokens."""

    always_accept = ("_NL",)

    def process(self, stream: Iterator[Token]) -> Iterator[Token]:
        depth = 0
        quantifiers: list[int] = []
        indents = [0]
        previous = ""
        before: Token | None = None
        for token in stream:
            if before is not None and _touches_previous_word(before, token):
                raise GluedError("two words in one", before)
            before = token
            if token.type == "_NL":
                if depth or previous in JOINING:
                    continue
                yield token
                indent = len(token.rpartition("\n")[2])
                if indent > indents[-1]:
                    indents.append(indent)
                    yield Token.new_borrow_pos("_INDENT", "", token)
                while indent < indents[-1]:
                    indents.pop()
                    if indent > indents[-1]:
                        raise MisindentedError("unindent does not match", token)
                    yield Token.new_borrow_pos("_DEDENT", "", token)
                previous = "_NL"
                continue
            depth += (token.type in OPENING) - (token.type in CLOSING)
            previous = token.type
            if token.type == "QUANTIFIER":
                quantifiers.append(depth)
            elif token.type == "COLON" and quantifiers and quantifiers[-1] == depth:
                # The colon of `forall n in node:` does not open a block, but the line may still break after it.
                quantifiers.pop()
                previous = "QUANTIFIER_COLON"
            yield token


def _touches_previous_word(before: Token, token: Token) -> bool:
    """Return whether `token` directly follows a word. A unit may directly follow a number, as in `300ms`."""
    return (
        before.end_pos == token.start_pos
        and (before[-1:].isalpha() or before.endswith("_"))
        and (token[:1].isalnum() or token.startswith("_"))
    )
