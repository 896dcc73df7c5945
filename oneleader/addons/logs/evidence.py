"""Decide which of the lines that a map requires the given logs would have contained, since they may be filtered."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.addons.logs.log_map import LogMap, Obligation, Rule, Term
from oneleader.addons.logs.scan_process import LogFile
from oneleader.spec.types import BoolType, EnumType

USUAL_COUNT = 3
"""A file that lacks a kind of line of which another file has this many may have been filtered by itself."""


def split_obligations(log_map: LogMap) -> Iterator[tuple[Obligation, list[Obligation]]]:
    """Yield each entry of `always_logged` with its parts, of which a filter may keep some and drop others.

    A change of an enumeration, such as the role, has one part for each value. If the lines about that also give
    another variable, such as the term, a change of that variable has one part for each value too.
    """
    types = {name: term.type for rule in log_map.rules for name, term in rule.state.items()}
    changes = [item for item in log_map.always_logged if item.action == "change" and not (item.value or item.condition)]
    values = {
        entry.name: [Term(value, type_) for value in type_.values]
        for entry in changes
        if isinstance(type_ := types.get(entry.name), EnumType)
    }
    for entry in log_map.always_logged:
        partners = [name for name in values for rule in log_map.rules if {name, entry.name} <= rule.state.keys()]
        if entry not in changes or not partners:
            yield entry, [entry]
        elif entry.name in values:
            yield entry, [replace(entry, text=f"{entry.text}={term.text}", value=term) for term in values[entry.name]]
        else:
            text, conditions = f"{entry.text} with {partners[0]}=", [(partners[0], t) for t in values[partners[0]]]
            yield entry, [replace(entry, text=text + pair[1].text, condition=pair) for pair in conditions]


def is_shown(entry: Obligation, log_map: LogMap, files: Sequence[LogFile]) -> bool:
    """Return whether the files have the kind of line that `entry` requires."""
    rules = {index: rule for index, rule in enumerate(log_map.rules) if _reports(rule, entry, {})}
    # A line about a message or a restart may give a variable in passing, but is not written for every change of it.
    rules = {index: rule for index, rule in rules.items() if not (rule.sends or rule.receives or rule.restart)} or rules
    fewest, *others = sorted(
        sum(index in rules and _reports(rules[index], entry, groups) for _, index, groups, *_ in scanned["matches"])
        for *_, scanned in files
    )
    return fewest > 0 or (any(others) and others[-1] < USUAL_COUNT)


def is_filtered_by_name(files: Sequence[LogFile]) -> bool:
    """Return whether every matching line of some file names the same other node, as after a `grep` for that node."""
    names = {name for *_, scanned in files for name in (*scanned["identities"], *scanned["peers"])}
    for *_, scanned in files:
        texts = [text for _, _, _, text, _ in scanned["matches"] if text]
        # A short name, such as a number, occurs in any line.
        others = (name for name in names - scanned["identities"].keys() if len(name) > 3)
        if len(texts) >= USUAL_COUNT and any(all(name in text for text in texts) for name in others):
            return True
    return False


def _reports(rule: Rule, entry: Obligation, groups: Mapping[str, str | None]) -> bool:
    variable, value = entry.condition or (entry.name, entry.value)
    if (stated := rule.state.get(variable)) and value and isinstance(value.type, EnumType | BoolType):
        with suppress(ValueError):
            if (text := stated.text if stated.group is None else groups.get(stated.group)) is not None:
                return bool(stated.parse_captured(text) == value.parse_captured(value.text))
    return entry.is_met_by(rule)
