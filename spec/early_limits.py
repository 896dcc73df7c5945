"""Check the limits that need no syntax tree. Parsing a spec of the maximum length takes several seconds."""

from __future__ import annotations

import re
from collections.abc import Iterator

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.source import Span
from oneleader.spec.tokens import CLOSING, OPENING, scan

MAXIMUM_DEPTH = 100
"""The maximum nesting depth of expressions and blocks. It exceeds any readable spec and fits well in the stack."""
MAX_MESSAGES = 100
MAX_HANDLERS = 500


def count_declarations(text: str) -> Iterator[Diagnostic]:
    """Yield an error for the first message and the first handler that is one too many."""
    for keywords, limit, what in (("message", MAX_MESSAGES, "messages"), ("on|action|input", MAX_HANDLERS, "handlers")):
        for match in list(re.finditer(rf"(?m)^(?:{keywords})\b", text))[limit : limit + 1]:
            line = text.count("\n", 0, match.start()) + 1
            span = Span(line, 1, line, len(match[0]) + 1)
            yield Diagnostic("E0109", f"more than {limit} {what}", span, "this exceeds the limit")


def find_deep_bracket(text: str) -> Span | None:
    """Return the location of the first bracket that is nested more than `MAXIMUM_DEPTH` levels deep."""
    if sum(map(text.count, OPENING)) <= MAXIMUM_DEPTH:
        return None
    depth = 0
    for token in scan(text):
        depth += (token.text in OPENING) - (token.text in CLOSING)
        if depth > MAXIMUM_DEPTH:
            return Span(token.line, token.column, token.line, token.column + 1)
    return None


def report_too_deep(span: Span) -> Diagnostic:
    hint = "move a part of it into a `define` or a `procedure`"
    return Diagnostic("E0109", f"nested more than {MAXIMUM_DEPTH} levels deep", span, "too deep", hint)
