"""Compare a spec with its baseline: an earlier version, or the built-in spec that it most resembles."""

import re
from collections.abc import Collection, Iterator, Sequence
from difflib import SequenceMatcher
from itertools import pairwise
from typing import Literal, NamedTuple

from oneleader.report.model import Baseline, ChangesSection, DiffLine
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs
from oneleader.spec.source import Source, read_text

MIN_SIMILARITY = 0.6
"""The fraction that two specs or two handlers must share for one to count as a copy of the other."""
MIN_SHARED_LINES = 40
"""A spec that shares this many lines with a built-in spec counts as an edit of it, whatever it adds."""
CONTEXT_LINES = 1
GAP = DiffLine(mark="@", line=0, text="")
CODE = re.compile(r'(?:"[^"]*"|[^#])*')
"""The part of a line before its comment."""
TITLE = re.compile(r"protocol\b|leader\b|on (?:timeout )?\w+|\w+(?: \w+)?")
"""The words at the start of a line that identify a declaration."""


class _CodeLine(NamedTuple):
    """A line without its comment. `title` identifies the declaration that it belongs to."""

    number: int
    text: str
    title: str


type _Declaration = list[_CodeLine]


def find_built_in_baseline(text: str) -> Baseline | None:
    """Return the built-in spec that shares the most lines with `text`, unless it shares too few."""
    own = [line.text for line in _list_code(text)]

    def measure_similarity(baseline: Baseline) -> float:
        return SequenceMatcher(None, [line.text for line in _list_code(baseline.text)], own, autojunk=False).ratio()

    closest = max(map(_load_built_in, list_builtin_specs(PROTOCOLS)), key=measure_similarity)
    similarity = measure_similarity(closest)
    shared_count = similarity * (len(own) + len(_list_code(closest.text))) / 2
    return closest if similarity >= MIN_SIMILARITY or shared_count >= MIN_SHARED_LINES else None


def is_authentic(baseline: Baseline) -> bool:
    """Return whether a baseline is this version's built-in spec of the same name, if it claims to be built in."""
    return not baseline.is_built_in or (
        baseline.name in list_builtin_specs() and baseline == _load_built_in(baseline.name)
    )


def _load_built_in(name: str) -> Baseline:
    return Baseline(name=name, text=read_text(list_builtin_specs()[name]), is_built_in=True)


def build_changes_section(
    baseline: Baseline, text: str, *, joins_handlers: bool = False, has_comments: bool = True
) -> ChangesSection:
    """Compare the spec `text` with its baseline, ignoring comments, blank lines and the order of declarations.

    `joins_handlers` compares all handlers of an event as one declaration, as format 4 does. With `has_comments`,
    each added line appears with the comments that the author has written beside it and above it.
    """
    code = _list_code(text)
    old, new = _group_by_title(_list_code(baseline.text)), _group_by_title(code)
    titles: dict[tuple[bool, bool], list[str]] = {}
    lines: list[DiffLine] = []
    for title in dict.fromkeys((*new, *old)):
        whole = old.get(title, []), new.get(title, [])
        pairs = [whole] if joins_handlers else _pair_declarations(*map(_split_declarations, whole))
        for before, after in pairs:
            if changed := list(_diff_lines(before, after)):
                name = title if len(pairs) == 1 else (after or before)[0].text.removesuffix(":")
                titles.setdefault((bool(before), bool(after)), []).append(name)
                lines += changed if joins_handlers else [GAP, *_mark_gaps(changed, code)]
    if has_comments and not joins_handlers:
        lines = list(_add_comments(lines, text.split("\n"), set(baseline.text.split("\n"))))
    return ChangesSection(
        baseline=baseline,
        sha256=Source(baseline.name, baseline.text).sha256,
        added=tuple(titles.get((False, True), ())),
        changed=tuple(titles.get((True, True), ())),
        removed=tuple(titles.get((True, False), ())),
        lines=tuple(lines if joins_handlers else lines[1:]),
    )


def _add_comments(lines: Sequence[DiffLine], source: Sequence[str], inherited: Collection[str]) -> Iterator[DiffLine]:
    for line in lines:
        first = line.line
        while first > 1 and source[first - 2].lstrip()[:1] in ("#", ""):
            first -= 1
        numbers = [number for number in range(first, line.line) if source[number - 1].strip()]
        if any(source[number - 1] not in inherited for number in numbers):
            yield from (DiffLine(mark="#", line=number, text=source[number - 1].rstrip()) for number in numbers)
        yield DiffLine(mark="+", line=line.line, text=source[line.line - 1].rstrip()) if line.mark == "+" else line


def _split_declarations(lines: _Declaration) -> list[_Declaration]:
    starts = [index for index, line in enumerate(lines) if index == 0 or TITLE.match(line.text)]
    return [lines[start:end] for start, end in pairwise([*starts, len(lines)])]


def _pair_declarations(old: list[_Declaration], new: list[_Declaration]) -> list[tuple[_Declaration, _Declaration]]:
    """Pair the most similar handlers of an event. Their order matters, so one that has moved is removed and added."""
    if len(old) == len(new) == 1:
        return [(old[0], new[0])]
    scores = {(i, j): _measure_likeness(before, after) for i, before in enumerate(old) for j, after in enumerate(new)}
    if max(scores.values(), default=0) < MIN_SIMILARITY:
        return [*((before, []) for before in old), *(([], after) for after in new)]
    i, j = max(scores, key=scores.__getitem__)
    return [*_pair_declarations(old[:i], new[:j]), (old[i], new[j]), *_pair_declarations(old[i + 1 :], new[j + 1 :])]


def _measure_likeness(old: _Declaration, new: _Declaration) -> float:
    """Return the fraction of their words that two handlers share, plus 1 if they start with the same line."""
    before, after = ([word for line in lines for word in line.text.split()] for lines in (old, new))
    return SequenceMatcher(None, before, after, autojunk=False).ratio() + (old[0].text == new[0].text)


def _mark_gaps(lines: Sequence[DiffLine], code: Sequence[_CodeLine]) -> Iterator[DiffLine]:
    """Yield the lines of one declaration, with a `GAP` wherever some of its code is left out."""
    following = {line.number: successor.number for line, successor in pairwise(code)}
    previous = 0
    for line in lines:
        if line.line and previous and following[previous] != line.line:
            yield GAP
        previous = line.line or previous
        yield line


def _list_code(text: str) -> list[_CodeLine]:
    lines: list[_CodeLine] = []
    title = ""
    for number, line in enumerate(text.split("\n"), 1):
        match = CODE.match(line)
        assert match is not None
        if code := match[0].rstrip():
            title = header[0] if (header := TITLE.match(code)) else title
            lines.append(_CodeLine(number, code, title))
    return lines


def _group_by_title(lines: Sequence[_CodeLine]) -> dict[str, list[_CodeLine]]:
    """Return the lines of each declaration. The handlers of one event share a title."""
    groups: dict[str, list[_CodeLine]] = {}
    for line in lines:
        groups.setdefault(line.title, []).append(line)
    return groups


def _diff_lines(old: Sequence[_CodeLine], new: Sequence[_CodeLine]) -> Iterator[DiffLine]:
    """Yield each changed line with its neighbors, after the first line of its handler or other declaration."""
    matcher = SequenceMatcher(None, [line.text for line in old], [line.text for line in new], autojunk=False)
    rows: list[DiffLine] = []
    for tag, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        if tag != "equal":
            rows += (DiffLine(mark="-", line=0, text=line.text) for line in old[old_start:old_end])
        mark: Literal[" ", "+"] = " " if tag == "equal" else "+"
        rows += (DiffLine(mark=mark, line=line.number, text=line.text) for line in new[new_start:new_end])
    starts = [index for index, row in enumerate(rows) if TITLE.match(row.text)]
    for start, end in zip([0, *starts], [*starts, len(rows)], strict=True):
        changes = [index for index in range(start, end) if rows[index].mark != " "]
        shown = {start, *(index + offset for index in changes for offset in range(-CONTEXT_LINES, CONTEXT_LINES + 1))}
        yield from (rows[index] for index in range(start, end) if changes and index in shown)
