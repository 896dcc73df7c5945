"""Syntax highlighting for terminals and, through a generated TextMate grammar, for editors.

Both use one table of rules with TextMate's semantics: each line is scanned separately, the earliest match wins, and
ties go to the first rule. Any text is accepted, and unrecognized parts are left plain.
"""

import json
import re
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from rich.text import Text

from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.tokens import BUILT_IN_WORDS, EXPRESSION_WORDS, STATEMENT_WORDS

NAME = "[A-Za-z_][A-Za-z0-9_]*"


@immutable
class Rule:
    """A highlighting rule, whose `pattern` must mean the same in Python and in editors' regex engines.

    `scopes` holds one TextMate scope per group, or a single scope for the whole match if there are no groups.
    """

    pattern: str
    scopes: tuple[str, ...]


def _build_word_pattern(words: tuple[str, ...]) -> str:
    return rf"\b({'|'.join(words)})\b"


NAMED = (
    *("protocol", "type", "process", "action", "input", "procedure", "define", "check"),
    *("safety", "invariant", "step", "reachable", "recovers", "stays", "leads_to", "refines", "assume"),
)
VALUES = ("exists", "forall", "then")
CONTROL = tuple(w for w in STATEMENT_WORDS if w not in ("send", "broadcast", "reset", "stop"))

RULES = (
    Rule(r"#.*$", ("comment.line.number-sign",)),
    Rule(r'"[^"]*"', ("string.quoted.double",)),
    Rule(r'"[^"]*$', ("invalid.illegal.unclosed-text",)),
    Rule(rf"^({'|'.join(NAMED)})\s+({NAME})", ("keyword.declaration", "entity.name.type")),
    Rule(rf"^(message)\s+({NAME})", ("keyword.declaration", "entity.name.function")),
    Rule(r"^(on)\s+(start|timeout)\b", ("keyword.declaration", "keyword.declaration")),
    Rule(rf"^(on)\s+({NAME})", ("keyword.declaration", "entity.name.function")),
    Rule(r"^(leader|network|faults|fairness|timed|writes)\b", ("keyword.declaration",)),
    Rule(rf"^\s+(durable\s+output|output\s+durable|output)\s+(?={NAME}\s*:)", ("storage.modifier",)),
    Rule(r"^\s+(durable)\b", ("storage.modifier",)),
    Rule(rf"^\s+(given)\s+(?={NAME}\s*:)", ("storage.modifier",)),
    Rule(rf"^\s+(timer)\s+({NAME})\s*(?=:)", ("keyword.declaration", "entity.name.type")),
    Rule(r"(?<=\S)\s+(ordered)\s*(?=:|$)", ("storage.modifier",)),
    Rule(rf"\b(send|broadcast)\s+({NAME})", ("keyword.control", "entity.name.function")),
    Rule(rf"^\s+(reset|stop)\s+({NAME})\s*(?=#|$|since\b)", ("keyword.control", "entity.name.type")),
    Rule(rf"\b(since|until)\s+({NAME})\s*(?=#|$|,)", ("keyword.other", "entity.name.type")),
    Rule(r"\b(without)\s+(?=pause|drift|restart|crash|disk|partition|input)", ("keyword.other",)),
    Rule(rf"\b(to|from|at)\s+(?={NAME}|self)", ("keyword.other",)),
    Rule(r"\b(with)\s+(token)\b", ("keyword.other", "keyword.other")),
    Rule(rf"\b(exists|forall)\s+({NAME})\s*(?=\()", ("keyword.control", "entity.name.function")),
    Rule(rf"\b(before|beside)\s+({NAME})\s*(?=\()", ("keyword.other", "entity.name.function")),
    Rule(r"\b(led)\s+(with)\b", ("keyword.other", "keyword.other")),
    Rule(r"\b(elected|confirmed)\s+(by)\b", ("keyword.other", "keyword.other")),
    Rule(r"\b(may)\s+(overlap)\b", ("keyword.other", "keyword.other")),
    Rule(r"\b(with)\s+(a)\s+(quorum)\b", ("keyword.other", "keyword.other", "keyword.other")),
    Rule(r"\b(a)\s+(quorum)\s+(within)\b", ("keyword.other", "keyword.other", "keyword.other")),
    Rule(rf"\b(with)\s+(one)\s+(?={NAME})", ("keyword.other", "keyword.other")),
    Rule(r"\b(within)\s+(?=[0-9])", ("keyword.other",)),
    Rule(r"\b(up)\s+(to)\s+(?=[0-9])", ("keyword.other", "keyword.other")),
    Rule(_build_word_pattern(CONTROL), ("keyword.control",)),
    Rule(_build_word_pattern(VALUES), ("keyword.control",)),
    Rule(_build_word_pattern(tuple(w for w in EXPRESSION_WORDS if w not in VALUES)), ("keyword.operator.word",)),
    Rule(r"\b(true|false|none)\b", ("constant.language",)),
    Rule(r"\b(self)\b", ("variable.language",)),
    Rule(r"\b(set)\s+(of)\b", ("support.type", "support.type")),
    Rule(r"\b(map)\s+(from)\b", ("support.type", "support.type")),
    Rule(r"\b(list)\s+(?=-?[0-9])", ("support.type",)),
    Rule(rf"\b(distinct)\s+(?={NAME})", ("storage",)),
    Rule(r"\b(bool|nat|int)\b", ("support.type",)),
    Rule(rf"\b({'|'.join((*BUILT_IN_WORDS, 'up', 'quorum'))})\s*(?=\()", ("support.function",)),
    Rule(r"\b([0-9]+)\s*(ms|s|min)\b", ("constant.numeric", "keyword.other.unit")),
    Rule(r"\b([0-9]+)", ("constant.numeric",)),
    Rule(r":=|~>|==|!=|<=|>=|\.\.|[-+*&<>=|?]", ("keyword.operator",)),
    # Consume whole names, so that no rule matches in the middle of one.
    Rule(NAME, ("",)),
)

STYLES = {
    "comment": "italic bright_black",
    "string": "green",
    "invalid": "reverse red",
    "keyword.declaration": "bold magenta",
    "keyword.control": "magenta",
    "keyword.other.unit": "cyan",
    "keyword.other": "magenta",
    "keyword.operator.word": "magenta",
    "keyword.operator": "",
    "storage": "yellow",
    "entity.name.function": "bold blue",
    "entity.name.type": "bold",
    "support.type": "yellow",
    "support.function": "blue",
    "constant": "cyan",
    "variable": "cyan",
}
"""Terminal styles by scope prefix. The longest matching prefix wins."""


def highlight(text: str) -> Text:
    """Return the text with syntax highlighting.

    All characters are preserved except those that Rich strips: bell, backspace, vertical tab, form feed and carriage
    return.
    """
    highlighted = Text(no_wrap=True, end="")
    for line in re.split(r"(?<=\n)", text):
        offset = 0
        for start, end, scope in spans(line.rstrip("\r\n")):
            highlighted.append(line[offset:start])
            highlighted.append(line[start:end], style(scope))
            offset = end
        highlighted.append(line[offset:])
    return highlighted


class ScopedSpan(NamedTuple):
    """A range of a line, and its highlighting scope."""

    start: int
    end: int
    scope: str


def spans(line: str) -> Iterator[ScopedSpan]:
    """Yield the scoped ranges of a line as (start, end, scope), in order and without overlap."""
    offset = 0
    while offset < len(line):
        matches = [(hit, rule) for pattern, rule in _compile_rules() if (hit := pattern.search(line, offset))]
        if not matches:
            return
        hit, rule = min(matches, key=lambda match: match[0].start())
        for group, scope in enumerate(rule.scopes, start=1 if hit.re.groups else 0):
            if scope:
                yield ScopedSpan(*hit.span(group), scope)
        offset = max(hit.end(), offset + 1)


@cache
def _compile_rules() -> tuple[tuple[re.Pattern[str], Rule], ...]:
    return tuple((re.compile(rule.pattern), rule) for rule in RULES)


def style(scope: str) -> str:
    """Return the terminal style for a scope."""
    prefixes = [prefix for prefix in STYLES if scope == prefix or scope.startswith(f"{prefix}.")]
    return STYLES[max(prefixes, key=len)] if prefixes else ""


def textmate_grammar() -> str:
    """Return the rules as a TextMate grammar for VS Code, JetBrains IDEs and other editors.

    The result is the content of `spec/elect.tmLanguage.json`.
    """
    grammar = {
        "$schema": "https://raw.githubusercontent.com/martinring/tmlanguage/master/tmlanguage.json",
        "information_for_contributors": [
            "Generated from the table in spec/formatting/highlight.py; a test compares the two."
        ],
        "name": "Oneleader",
        "scopeName": "source.elect",
        "fileTypes": ["elect"],
        "patterns": [_to_textmate_rule(rule) for rule in RULES],
    }
    return json.dumps(grammar, indent=2) + "\n"


def _to_textmate_rule(rule: Rule) -> dict[str, object]:
    if not any(rule.scopes):
        return {"match": rule.pattern}
    if re.compile(rule.pattern).groups == 0:
        return {"match": rule.pattern, "name": f"{rule.scopes[0]}.elect"}
    captures = {str(group): {"name": f"{scope}.elect"} for group, scope in enumerate(rule.scopes, start=1)}
    return {"match": rule.pattern, "captures": captures}
