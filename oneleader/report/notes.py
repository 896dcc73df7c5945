"""Split the author's notes into the paragraphs that a report shows."""

import re

PARAGRAPH_BREAK = re.compile(r"\n\s*\n|\n(?=[ \t]*(?:[-*]|[0-9]+\.) )")
"""A blank line, or the start of a list item."""


def split_paragraphs(text: str) -> tuple[str, ...]:
    """Return each paragraph and each list item as one line."""
    return tuple(" ".join(words) for part in PARAGRAPH_BREAK.split(text) if (words := part.split()))
