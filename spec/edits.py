"""Compare the declarations of two specs by their tokens, because this version may be unable to parse a baseline."""

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

from oneleader.spec.builtin import list_builtin_specs

TOKEN = re.compile(r'"[^"]*"|#.*|\w+|\S')
UNNAMED = ("leader", "writes")
IMPLICIT_USES = {("a", "quorum"): "define quorum", ("elected", "by"): "define quorum", ("led", "with"): "leader"}

type Declarations = Mapping[str, Sequence[str]]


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


def find_changes(title: str, old: Declarations, new: Declarations) -> list[str]:
    """Return the declarations that differ, among this one and those on which its meaning depends."""
    used = [title]
    for current in used:
        used += [other for other in dict.fromkeys(_iter_used_titles(new.get(current, ()))) if other not in used]
    return [current for current in used if old.get(current) != new.get(current)]


def has_outdated_description(text: str, name: str, description: str) -> bool:
    """Return whether a property keeps the description of a built-in spec's property, but not its formula.

    Another quorum or leader does not count, because a description uses those words as the spec defines them.
    """
    new = split_declarations(text)
    quoted = f'"{description}"'
    titles = [title for title, tokens in new.items() if title.endswith(f" {name}") and quoted in tokens]
    sources = (path.read_text(encoding="utf-8") for path in list_builtin_specs().values())
    originals = [split_declarations(source) for source in sources if f"{name} {quoted}" in source]
    changes = [set(find_changes(title, old, new)) for title in titles for old in originals]
    return bool(changes) and all(changed - set(IMPLICIT_USES.values()) for changed in changes)


def _iter_used_titles(tokens: Sequence[str]) -> Iterator[str]:
    for pair in pairwise(tokens):
        if pair[1] == "(":
            yield f"define {pair[0]}"
        elif pair in IMPLICIT_USES:
            yield IMPLICIT_USES[pair]
