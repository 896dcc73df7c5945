"""Translate a line written in another language's syntax into this one, for error hints.

The patterns in `idioms.py` are only heuristics, so a translation is suggested only if the parser accepts it.
"""

import re
from collections.abc import Iterator
from re import Match

from oneleader.spec.parsing import foreign
from oneleader.spec.parsing.idioms import ITEMS, LINES, PHRASES, Idioms
from oneleader.spec.parsing.parse_failure import Failure
from oneleader.spec.parsing.tokens import list_code_tokens

MAX_LINE_CHARACTERS = 200
"""The maximum length of a line to translate. Longer ones would make unreadable hints and slow down the patterns."""


def translate_line(failure: Failure) -> str:
    """Return a translation of the offending line without its indentation, or an empty string if none parses."""
    if not failure.line:
        return ""
    *before, line = failure.text.split("\n")[: failure.line[0].line]
    written = line.strip()
    if len(written) > MAX_LINE_CHARACTERS:
        return ""
    indentation = line[: len(line) - len(line.lstrip())]
    above = sum(token.line <= len(before) for token in failure.tokens)
    for guess in dict.fromkeys(_generate_candidates(written, top=not indentation)):
        # The parser must accept the declaration through this line. Only the block after a header may be missing.
        enough = above + len(list_code_tokens(guess)) + (not guess.endswith(":"))
        if guess != written and failure.reach("\n".join([*before, indentation + guess, ""])) >= enough:
            return guess
    return ""


def _generate_candidates(written: str, top: bool) -> Iterator[str]:
    bare, _, comment = written.partition("#")
    unequal = written.replace("#", "!=")
    # In TLA+, `#` means inequality. Try that reading first if the supposed comment looks like an expression.
    for text in (unequal, bare) if re.search(r"[/\\=:()]", comment) else (bare, unequal):
        text = _normalize_line(text, top)
        for guess in (*_apply_idioms(text, ITEMS if top else LINES), text):
            guess = translate_expression(guess)
            yield guess
            yield _fix_equals_signs(guess)


def _normalize_line(text: str, top: bool) -> str:
    """Strip semicolons, replace block openers with a colon and, inside blocks, drop `self.` and `this.` prefixes."""
    text = re.sub(r"\s*(?:\{|:\s*\{|\bthen|\bdo)$", ":", text.strip("; "))
    return text if top else re.sub(r"\b(?:self|this)\.(?=\w)", "", text)


def _apply_idioms(text: str, shapes: Idioms) -> Iterator[str]:
    for pattern, replacement in shapes:
        match = re.fullmatch(pattern, text)
        if match is None:
            reshaped = text
        elif isinstance(replacement, str):
            reshaped = match.expand(replacement)
        else:
            reshaped = replacement(match)
        if reshaped != text:
            yield reshaped


def _fix_equals_signs(text: str) -> str:
    """Replace the `=` of an assignment with `:=`, and every other `=` with `==`."""
    statement = re.match(r"[\w\[\].]+ = ", text)
    head = text[: statement.end()].replace(" = ", " := ") if statement else ""
    return head + re.sub(r"(?<![:=!<>~])=(?!=)", "==", text[statement.end() if statement else 0 :])


# Expressions ---------------------------------------------------------------------------------------------------------

_NATIVE_SYMBOLS = (":=", "==", "!=", "<=", ">=", "~>", "..")
_SIGNS = {**foreign.CHARACTERS, **foreign.OPERATORS, **{sign: sign for sign in _NATIVE_SYMBOLS}}
_SIGN = re.compile("|".join(re.escape(sign) for sign in sorted(_SIGNS, key=len, reverse=True)))
_PREFIX_OPERATORS = ("not", "forall", "exists")


def translate_expression(text: str) -> str:
    """Replace the operators, literals and phrases of other languages with their equivalents."""
    text = _SIGN.sub(_replace_symbol, text)
    for pattern, replacement in PHRASES:
        text = re.sub(pattern, replacement, text)
    return re.sub(r"(?<=\S) +(?= |: )", "", text).strip()


def _replace_symbol(match: Match[str]) -> str:
    replacement = _SIGNS[match[0]]
    if replacement == match[0]:
        return replacement
    return f"{replacement} " if replacement in _PREFIX_OPERATORS else f" {replacement} "
