"""Detect invisible and space-like characters, which come from pasted text and some keyboards."""

import re
import unicodedata
from collections.abc import Iterable, Iterator

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.parsing.tokens import Token, scan
from oneleader.spec.source import Span
from oneleader.spec.syntax import Comment

OTHER_ENDS = re.compile("[\v\f\x1c-\x1e\x85\u2028\u2029](?=.*\\S)", re.DOTALL)
"""A character that some editors display as a line break, followed by more text."""


def without_unseen(text: str) -> tuple[str, tuple[Diagnostic, ...]]:
    """Replace invisible characters, and return the new text and one error for each distinct character.

    The replacement preserves positions and the intended meaning, so it causes no spurious errors. Comments and string
    literals are left unchanged.
    """
    if text.replace("\n", " ").isprintable():
        return text, ()
    occurrences: dict[str, list[Token]] = {}
    for token in scan(text):
        if token.kind == "other" and unicodedata.category(token.text)[0] in "CZ":
            occurrences.setdefault(token.text, []).append(token)
    characters = list(text)
    for token in (token for tokens in occurrences.values() for token in tokens):
        characters[token.start] = "_" if _is_inside_word(text, token.start) else " "
    return "".join(characters), tuple(_report_characters(occurrences))


def _is_inside_word(text: str, offset: int) -> bool:
    around = text[offset - 1 : offset] + text[offset + 1 : offset + 2]
    return not text[offset].isspace() and len(around) == 2 and around.isalnum()


def _report_characters(occurrences: dict[str, list[Token]]) -> Iterator[Diagnostic]:
    for character, (first, *more) in occurrences.items():
        name = unicodedata.name(character, "a control character")
        blank = unicodedata.category(character)[0] == "Z"
        hint = f"it also occurs in {len(more)} other place{'s' if len(more) > 1 else ''}" if more else ""
        yield Diagnostic(
            "E0106",
            f"invisible character U+{ord(character):04X} ({name})",
            Span(first.line, first.column, first.line, first.column + 1),
            "expected a plain space" if blank else "remove this character",
            hint,
        )


def find_code_hidden_in_comments(comments: Iterable[Comment]) -> Iterator[Diagnostic]:
    """Warn about comments that continue past an apparent line break and so hide what looks like code."""
    for comment in comments:
        if (end := OTHER_ENDS.search(comment.text)) is not None:
            column = comment.span.column + end.start()
            yield Diagnostic(
                "W0614",
                f"this comment continues after U+{ord(end[0]):04X}, which some editors display as a line break",
                Span(comment.span.line, column, comment.span.line, column + 1),
                "the rest of the line is ignored",
                "replace the character with a newline or a space",
            )
