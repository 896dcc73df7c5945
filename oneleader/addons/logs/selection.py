"""Leave out the matching lines that belong to another group, or that break off in the middle of a value."""

from collections import Counter
from collections.abc import Sequence

from oneleader.addons.logs.log_map import LogMap
from oneleader.addons.logs.scan import LOST_LINES
from oneleader.addons.logs.scan_process import LogFile

MAX_NAMED_GROUPS = 5


def select_group(log_map: LogMap, files: Sequence[LogFile], notes: list[str]) -> list[LogFile]:
    """Keep the lines of one group, and add a note that names it.

    A group with steps is preferred, then one of an earlier pattern, and then the one with the most lines.
    """
    counts: Counter[tuple[int, str]] = Counter()
    active: set[str] = set()
    for *_, scanned in files:
        matches = (match for match in scanned["matches"] if match[1] != LOST_LINES)
        steps = {number for number, rule, *_ in matches if log_map.rules[rule].describes_step}
        counts.update((pattern, name) for _, pattern, name in scanned["groups"])
        active.update(name for number, _, name in scanned["groups"] if number in steps)
    if not counts:
        return list(files)
    chosen, *others = (name for _, name in sorted(counts, key=lambda key: (key[1] not in active, key[0], -counts[key])))
    notes.append(f"these results are about the group {chosen}")
    if others:
        listed = ", ".join(others[:MAX_NAMED_GROUPS]) + (" and others" if len(others) > MAX_NAMED_GROUPS else "")
        notes.append(f"the logs also have {listed}; to check such a group, select its lines with `grep -F {others[0]}`")
    return [
        _keep_group(file, chosen)
        for file in files
        if not file.scanned["groups"] or any(name == chosen for *_, name in file.scanned["groups"])
    ]


def _keep_group(file: LogFile, group: str) -> LogFile:
    scanned = drop_lines(file, {number for number, _, name in file.scanned["groups"] if name != group}).scanned
    return file._replace(scanned={**scanned, "peers": [*scanned["peers"], *scanned["group_peers"].get(group, ())]})


def drop_fragments(log_map: LogMap, files: Sequence[LogFile], notes: list[str]) -> list[LogFile]:
    """Drop each last line without a line end that stops within a value or a node's name, and add a note."""
    kept = []
    for file in files:
        number = file.scanned["torn"]
        is_fragment = number is not None and _is_fragment(log_map, file, files)
        if is_fragment:
            notes.append(f"{file.path}:{number} is incomplete and was skipped")
        kept.append(drop_lines(file, {number or 0}) if is_fragment else file)
    return kept


def _is_fragment(log_map: LogMap, file: LogFile, files: Sequence[LogFile]) -> bool:
    last = [match for match in file.scanned["matches"][-1:] if match[0] == file.scanned["torn"]]
    if not last or last[0][1] == LOST_LINES:
        return not last
    _, rule, groups, text, _ = last[0]
    names = {name for *_, scanned in files for name in (*scanned["identities"], *scanned["peers"])}
    for term in log_map.rules[rule].terms:
        if (value := groups.get(term.group or "")) is None or not text.endswith(value):
            continue
        if term.names_node:
            return value not in names and any(name.startswith(value) for name in names)
        try:
            term.parse_captured(value)
        except ValueError:
            return True
    return False


def drop_cut_names(files: Sequence[LogFile], notes: list[str]) -> list[LogFile]:
    """Drop each first line that starts in the middle of its writer's name, and add a note."""
    kept = list(files)
    for index, file in enumerate(files):
        if _is_first_name_cut_off(file, files):
            notes.append(f"{file.path}:1 is incomplete and was skipped")
            identities = {name: number for name, number in file.scanned["identities"].items() if number > 1}
            kept[index] = drop_lines(file._replace(scanned={**file.scanned, "identities": identities}), {1})
    return kept


def _is_first_name_cut_off(file: LogFile, files: Sequence[LogFile]) -> bool:
    identities = file.scanned["identities"]
    if len(identities) < 2 or identities[first := next(iter(identities))] > 1:
        return False
    lines = ((number, text) for number, *_, text, writer in file.scanned["matches"] if writer == first)
    if any(number > 1 or not text.startswith(first) for number, text in lines):
        return False
    names = {name for *_, scanned in files for name in (*scanned["identities"], *scanned["peers"])}
    names.update(value for _, _, groups, *_ in file.scanned["matches"] for value in groups.values() if value)
    return any(name.endswith(first) for name in names - {first})


def drop_lines(file: LogFile, numbers: set[int]) -> LogFile:
    matches = [match for match in file.scanned["matches"] if match[0] not in numbers or match[1] == LOST_LINES]
    member_lists = [entry for entry in file.scanned["member_lists"] if entry[0] not in numbers]
    return file._replace(scanned={**file.scanned, "matches": matches, "member_lists": member_lists})


def count_steps(log_map: LogMap, files: Sequence[LogFile]) -> int:
    """Return the number of lines that describe a step."""
    rules = (rule for *_, scanned in files for _, rule, *_ in scanned["matches"] if rule != LOST_LINES)
    return sum(log_map.rules[rule].describes_step for rule in rules)
