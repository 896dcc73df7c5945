"""Merge two edited versions of a text line by line, as `diff3` does."""

from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher

CONFLICT_START = "<<<<<<< in this page\n"
CONFLICT_MIDDLE = "=======\n"
CONFLICT_END = ">>>>>>> in the file\n"


def merge_texts(base: str, own: str, other: str) -> tuple[str, tuple[int, ...]]:
    """Return a text with the changes that `own` and `other` make to `base`, and the first line of each conflict.

    Where both change the same or adjacent lines, both versions are kept between markers, which no spec accepts.
    """
    merged: list[str] = []
    conflicts = []
    for original, ours, theirs in _align(*map(_split_lines, (base, own, other))):
        if ours == original:
            merged += theirs
        elif theirs in (original, ours):
            merged += ours
        else:
            conflicts.append(len(merged) + 1)
            merged += (CONFLICT_START, *ours, CONFLICT_MIDDLE, *theirs, CONFLICT_END)
    return "".join(merged), tuple(conflicts)


def _split_lines(text: str) -> list[str]:
    """Split only where the editor does, and end the last line too."""
    return [f"{line}\n" for line in text.removesuffix("\n").split("\n")] if text else []


def _align(base: list[str], own: list[str], other: list[str]) -> Iterator[tuple[list[str], list[str], list[str]]]:
    """Cut the three versions into corresponding pieces, at the lines that neither edit has changed."""
    in_own = _match_lines(base, own)
    in_other = _match_lines(base, other)
    start = own_start = other_start = 0
    for line in sorted(in_own.keys() & in_other.keys()):
        yield base[start:line], own[own_start : in_own[line]], other[other_start : in_other[line]]
        yield [base[line]], [base[line]], [base[line]]
        start = line + 1
        own_start = in_own[line] + 1
        other_start = in_other[line] + 1
    yield base[start:], own[own_start:], other[other_start:]


def _match_lines(base: Sequence[str], edited: Sequence[str]) -> dict[int, int]:
    blocks = SequenceMatcher(None, base, edited, autojunk=False).get_matching_blocks()
    return {block.a + offset: block.b + offset for block in blocks for offset in range(block.size)}
