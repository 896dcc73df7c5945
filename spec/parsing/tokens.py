"""A context-free tokenizer that accepts any text.

The parser has its own contextual lexer. This one serves code that handles possibly invalid text (error messages and
highlighting) or needs the position of every token (the formatter).
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

ITEM_WORDS = (
    *("protocol", "type", "process", "message", "on", "action", "input", "procedure", "define", "leader", "safety"),
    *("invariant", "step", "reachable", "recovers", "stays", "leads_to", "network", "faults", "fairness"),
    *("check", "timed", "writes", "refines", "assume"),
)
"""The keywords that start a top-level declaration."""

STATEMENT_WORDS = (
    *("if", "elif", "else", "for", "while", "send", "broadcast", "reset", "stop", "let", "pass", "assert"),
    *("unreachable", "wait", "choose"),
)
"""The keywords that start a statement or a branch."""

EXPRESSION_WORDS = ("and", "or", "not", "implies", "in", "exists", "forall", "then")
LITERAL_WORDS = ("true", "false", "none", "self")
TYPE_WORDS = ("bool", "nat", "int", "set", "of", "map", "list")
CLAUSE_WORDS = (
    *("led", "before", "beside", "may", "overlap"),
    *("start", "timeout", "from", "to", "at", "with", "token", "elected", "by", "confirmed", "a", "quorum", "within"),
    *("ordered", "durable", "timer", "up", "until", "without", "since", "one", "given", "distinct", "output"),
)
"""Contextual keywords, which can be used as names elsewhere."""

BUILT_IN_WORDS = ("size", "min", "max", "next", "armed", "elapsed", "paused", "successor", "predecessor")

PATTERNS = (
    ("comment", r"#[^\n]*"),
    ("text", r'"[^"\n]*"'),
    ("open text", r'"[^\n]*'),
    ("number", r"[0-9]+"),
    ("word", r"[A-Za-z_][A-Za-z0-9_]*"),
    ("sign", r":=|==|!=|<=|>=|~>|\.\.|[-+*&<>=:|.,?()\[\]{}]"),
    ("line", r"\n"),
    ("blank", r"[ \t]+|\r+(?=\n|\Z)"),
    ("other", r"[^\n]"),
)
"""The token kinds and their patterns. Together they match every character of any text."""

_TOKEN = re.compile("|".join(f"(?P<{kind.replace(' ', '_')}>{pattern})" for kind, pattern in PATTERNS))

OPENING = {"(": ")", "[": "]", "{": "}"}
CLOSING = {close: opening for opening, close in OPENING.items()}


@dataclass(frozen=True, slots=True)
class Token:
    """A token whose `kind` is a name from `PATTERNS`.

    `line` and `column` are 1-based; the offset `start` is 0-based.
    """

    kind: str
    text: str
    start: int
    line: int
    column: int

    @property
    def end(self) -> int:
        return self.start + len(self.text)


def scan(text: str) -> Iterator[Token]:
    """Yield all tokens, including whitespace and comments. Concatenating them reproduces the text."""
    line, line_start = 1, 0
    for match in _TOKEN.finditer(text):
        kind = (match.lastgroup or "").replace("_", " ")
        yield Token(kind, match.group(), match.start(), line, match.start() - line_start + 1)
        if kind == "line":
            line = line + 1
            line_start = match.end()


def list_code_tokens(text: str) -> tuple[Token, ...]:
    """Return the tokens of `text` without whitespace, newlines and comments."""
    return tuple(token for token in scan(text) if token.kind not in ("blank", "line", "comment"))


def open_brackets(tokens: tuple[Token, ...]) -> tuple[Token, ...]:
    """Return the unclosed opening brackets, outermost first."""
    opened: list[Token] = []
    for token in tokens:
        if token.text in OPENING:
            opened.append(token)
        elif token.text in CLOSING and opened:
            opened.pop()
    return tuple(opened)
