"""Search the raw text of a file for the election settings and references that the readers have not used.

This does not depend on what the readers understand: a mention is unused if hiding it changes nothing that they return.
"""

import re
from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby

from oneleader.addons.lease.config.documents import read_blocks
from oneleader.addons.lease.config.entries import Block
from oneleader.addons.lease.config.grouping import group_entries
from oneleader.addons.lease.config.limits import StructureError
from oneleader.addons.lease.config.names import Candidate, classify
from oneleader.spec.immutable import immutable

MAX_REREAD_CHARACTERS = 5_000_000
"""The limit on all repeated readings together. The remaining doubtful mentions count as unused."""
_HIDDEN = "zqzqzq"
_COMMENT = re.compile(r"""("[^"\n]*"|'[^'\n]*')|(?:^|(?<=\s))#.*|^[ \t]*(?:[;!]|//).*""", re.MULTILINE)
_VARIABLE = re.compile(r"\$\{?\w+|\$\(\w+\)")
_MENTION = re.compile(
    r"(?P<duration>lease[-_.]?duration)|(?P<renew>renew[-_.]?deadline)|(?P<retry>retry[-_.]?period)"
    r"|(?P<release_on_cancel>release[-_.]?on[-_.]?cancel)"
    r"|(?<=--)(?:enable-)?leader-?elect(?:ion)?(?![\w.-]|=false)"
    r"|(?<!unclean.)leader[-_.]?elect(?:ion)?"
    r"(?=(?:[-_.]?enabled?)?(?:=|\"?:[\s{]*(?:\"?enabled?\"?: *)?\"?)true)",
    re.IGNORECASE,
)
_REFERENCE = re.compile(
    r"(?<![\w-])(?:--(?:values|set-file|env-file|from-env-file)[= ]+\S+|--(?:reset-then-)?reuse-values"
    r"|(?:valuesFrom|values?Files?|extends)(?=\"?:(?! *(?:\[\]|\{\})))|!include +\S+)"
)
_DEPLOYMENT_COMMAND = re.compile(r"(?i)\b(?:helm|kubectl)\w*\}?\"?[ \t](?:\\\r?\n|[^\n;|&])*")
_FILE_OPTION = re.compile(r"(?<=\s)(?:-[fk]|--filename|--kustomize)[= ]*(?:\\\s+)?(?:[^-=\s]\S*|-(?!\S))")
_SEPARATE_OBJECTS = re.compile(
    r"(?is)kubectl(?!.*(?:helm|(?<!dis)patch|replace|overlay|overrid|leader|(?<!s)elect|\blease"
    r"|\s(?:set|edit|sed|yq|jq)\s|(?:kustomize|\s-k)\b(?!.*\b(?:crds?|rbac)\b)))"
)
"""A pipeline that takes whole objects from its files, with no sign that they change an election."""
_PASSIVE_COMMAND = re.compile(r"kubectl(?:\s+(?:-n \S+|--\S+=\S+))*\s+(?:logs|wait|delete|describe)\s")
_PIPELINE = re.compile(r"(?:\\\r?\n|\|\s*+|[^\n;&|])*+")


@immutable
class Mention:
    """A piece of the file.

    Attributes:
        setting: The field of `Settings` that it names, or None if it may affect any.
        is_separate: Whether it refers to other objects, and not to values for those in this file.
        readings: The entries that the readers have made of it, each with its block.
    """

    text: str
    line: int
    setting: str | None = None
    is_separate: bool = False
    readings: tuple[tuple[Block, Candidate], ...] = ()


def find_references(text: str) -> list[Mention]:
    """Return the options and keys with which deployment tools take values from other files."""
    code = _blank_comments(text)
    matches = [(match, False) for match in _REFERENCE.finditer(code)]
    for pipeline in _PIPELINE.finditer(code):
        for command in _DEPLOYMENT_COMMAND.finditer(code, *pipeline.span()):
            if not _PASSIVE_COMMAND.match(command[0]):
                producers = code[pipeline.start() : command.start()].rpartition("|")[0]
                is_separate = _SEPARATE_OBJECTS.match(f"{command[0]} {producers}") is not None
                matches += ((match, is_separate) for match in _FILE_OPTION.finditer(code, *command.span()))
    return [
        Mention(" ".join(match[0].split()), code.count("\n", 0, match.start()) + 1, is_separate=is_separate)
        for match, is_separate in matches
    ]


def find_unused_mentions(text: str, blocks: Sequence[Block]) -> Iterator[Mention]:
    """Yield each name of an election setting that has no effect on `blocks`, which were read from `text`."""
    members = _list_members(blocks)
    names: dict[int, list[str]] = {}
    for entry in {member.entry for member in members}:
        names.setdefault(entry.line, []).append(entry.name)
    described = {line for block in blocks for lines in block.descriptions for line in lines}
    code = _VARIABLE.sub(lambda match: " " * len(match[0]), _blank_comments(text))
    line_ends, budget = [match.end() for match in re.finditer("\n", code)], MAX_REREAD_CHARACTERS
    for number, found in groupby(_MENTION.finditer(code), lambda match: bisect_right(line_ends, match.start()) + 1):
        matches = [] if number in described else list(found)
        if len(matches) > 1 or any(match[0] not in " ".join(names.get(number, ())) for match in matches):
            for match in matches:
                is_affordable, budget = budget > 0, budget - len(text)
                try:
                    without = read_blocks(_hide(text, match)) if is_affordable else None
                except StructureError:  # It was the name of a YAML anchor.
                    continue
                if without is None or not _has_effect(match[0], members, without):
                    start = re.split(r"[^\w.-]", code[max(0, match.start() - 60) : match.start()])[-1]
                    readings = () if without is None else tuple(_find_readings(blocks, without))
                    yield Mention(start + match[0], number, match.lastgroup, readings=readings)


def _hide(text: str, match: re.Match[str]) -> str:
    return text[: match.start()] + _HIDDEN + text[match.end() :]


def _find_readings(blocks: Sequence[Block], without: Sequence[Block]) -> Iterator[tuple[Block, Candidate]]:
    """Yield the possible settings that disappear if a mention is hidden."""

    def count_names(found: Sequence[Block]) -> Counter[object]:
        return Counter((entry.line, entry.path, entry.name) for block in found for entry in block.entries)

    missing = count_names(blocks) - count_names(without)
    for block in blocks:
        for entry in block.entries:
            if (entry.line, entry.path, entry.name) in missing and (candidate := classify(entry)):
                yield block, candidate


def _blank_comments(text: str) -> str:
    return _COMMENT.sub(lambda match: match[1] or " " * len(match[0]), text)


def _list_members(blocks: Sequence[Block]) -> list[Candidate]:
    """Return the entries that belong to an election, or whose names say that they belong to another kind of lease."""
    groups = (group for block in blocks for group in group_entries(block))
    return [member for group in groups for member in group.members if group.is_election or member.names_other_lease]


def _has_effect(word: str, members: Sequence[Candidate], without: Sequence[Block]) -> bool:
    def summarize(found: Sequence[Candidate]) -> Counter[object]:
        return Counter((item.role, item.entry.line, (item.entry.value or "").replace(_HIDDEN, word)) for item in found)

    return summarize(_list_members(without)) != summarize(members)
