"""Compare the declarations of two specs by their tokens, because this version may be unable to parse a baseline."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

TOKEN = re.compile(r'"[^"]*"|#.*|\w+|\S')
UNNAMED = ("leader", "writes")
IMPLICIT_USES = {("a", "quorum"): "define quorum", ("elected", "by"): "define quorum", ("led", "with"): "leader"}

Declarations = Mapping[str, Sequence[str]]


def split_declarations(text: str) -> Declarations:
    """Return the tokens of the declarations by their titles, such as `safety NAME` or `leader`."""
    declarations: dict[str, list[str]] = {}
    title = ""
    for line in text.split("\n"):
        if tokens := [token for token in TOKEN.findall(line) if not token.startswith("#")]:
            if not line[0].isspace() and tokens[0].isidentifier():
                title = tokens[0] if tokens[0] in UNNAMED else " ".join(tokens[:2])
            declarations.setdefault(title, []).extend(tokens)
    return declarations


def is_changed(title: str, old: Declarations, new: Declarations) -> bool:
    """Return whether a declaration differs, or one on which its meaning depends."""
    pending, seen = {title}, set[str]()
    while pending:
        seen.add(current := pending.pop())
        if old.get(current) != new.get(current):
            return True
        pending |= set(_iter_used_titles(new.get(current, ()))) - seen
    return False


def _iter_used_titles(tokens: Sequence[str]) -> Iterator[str]:
    for pair in pairwise(tokens):
        if pair[1] == "(":
            yield f"define {pair[0]}"
        elif pair in IMPLICIT_USES:
            yield IMPLICIT_USES[pair]
