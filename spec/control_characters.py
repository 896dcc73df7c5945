"""Replace the control characters in text that is displayed or embedded in another format.

A spec's descriptions, comments and file name may contain any character. The spec keeps them, because hashes and
certificates depend on its exact text; they are replaced on output.
"""

import re

CONTROL_CHARACTERS = re.compile(
    r"[\x00-\x08\x0b-\x1f\x7f-\x9f"  # C0 and C1 controls, except tab and newline
    r"\u2028\u2029"  # line and paragraph separators
    r"\u202a-\u202e\u2066-\u2069"  # bidirectional overrides, which reorder the text after them
    r"\ud800-\udfff\ufffe\uffff]"  # invalid in XML; surrogates come from file names that are not UTF-8
)
"""Joiners and direction marks are not included: Persian, Hebrew and emoji need them."""

NUL_SYMBOL = ord("\N{SYMBOL FOR NULL}")


def replace_controls(text: str) -> str:
    """Replace each control character except tab and newline with one visible character, such as U+241B for ESC."""
    return CONTROL_CHARACTERS.sub(_choose_symbol, text)


def to_single_line(text: str) -> str:
    """Replace control characters and newlines, so that the text cannot escape from a line comment."""
    return replace_controls(text).replace("\n", "\N{SYMBOL FOR LINE FEED}")


def _choose_symbol(match: re.Match[str]) -> str:
    if match[0] < " ":
        return chr(NUL_SYMBOL + ord(match[0]))
    return "\N{SYMBOL FOR DELETE}" if match[0] == "\x7f" else "\N{REPLACEMENT CHARACTER}"
