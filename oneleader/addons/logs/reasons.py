"""Count the reasons that the lines themselves give, such as why a vote was refused."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from string import Template

from oneleader.addons.logs.log_map import LogMap
from oneleader.addons.logs.scan import LOST_LINES
from oneleader.addons.logs.scan_process import LogFile
from oneleader.addons.logs.verdict import LogLine, Reason

MAX_WARNINGS_PER_NODE = 5


def count_reasons(log_map: LogMap, files: Sequence[LogFile], names: Mapping[str, str]) -> list[Reason]:
    """Return the reasons of each writer, the most frequent first. `names` has the chosen name for each alias."""
    firsts: dict[tuple[str, str], Reason] = {}
    texts: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
    for file in files:
        _, path, scanned = file
        in_file: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        for number, index, groups, text, writer in scanned["matches"]:
            if index == LOST_LINES or not ((rule := log_map.rules[index]).reason or rule.outside_spec):
                continue
            values = {group: names.get(value or "", value or "") for group, value in groups.items()}
            reason = Template(rule.reason).safe_substitute(values) or f"logged {rule.outside_spec}"
            identity = writer or _name_owner(file, names)
            firsts.setdefault((identity or path, reason), Reason(identity, reason, 1, LogLine(path, number, text)))
            in_file[identity or path, reason][text] += 1
        for key, counts in in_file.items():
            texts[key] |= counts  # The files of a node may overlap.
    reasons = (Reason(first.identity, first.text, texts[key].total(), first.first) for key, first in firsts.items())
    return sorted(reasons, key=lambda reason: (reason.identity or reason.first.file, -reason.lines))


def count_warnings(files: Sequence[LogFile], names: Mapping[str, str]) -> list[Reason]:
    """Return the most frequent warnings and errors of each writer that no rule has matched."""
    firsts: dict[tuple[str, str], tuple[str | None, LogLine]] = {}
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    for file in files:
        owner = _name_owner(file, names)
        for kind, (count, number, text) in file.scanned["warnings"].items():
            firsts.setdefault((owner or file.path, kind), (owner, LogLine(file.path, number, text)))
            counts[owner or file.path][kind] += count
    warnings = []
    for writer in sorted(counts):
        for kind, count in counts[writer].most_common(MAX_WARNINGS_PER_NODE):
            owner, line = firsts[writer, kind]
            warnings.append(Reason(owner, line.text, count, line))
    return warnings


def _name_owner(file: LogFile, names: Mapping[str, str]) -> str | None:
    identities = file.scanned["identities"]
    owner = next(iter(identities)) if len(identities) == 1 else file.identity or file.scanned["origin"]
    return owner and names.get(owner, owner)
