"""Read log files, and work out which node wrote each of them."""

import re
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise, product
from pathlib import Path
from typing import NamedTuple

from oneleader.addons.logs import scan
from oneleader.addons.logs.aliases import rename_nodes, skip_unknown_names, unify_names
from oneleader.addons.logs.errors import LogInputError
from oneleader.addons.logs.log_map import LogMap, Rule, Term
from oneleader.addons.logs.reasons import count_reasons, count_warnings
from oneleader.addons.logs.scan_process import LogFile
from oneleader.addons.logs.selection import count_steps, drop_cut_names, drop_fragments, select_group
from oneleader.addons.logs.verdict import Reason
from oneleader.modelcheck.base.run import RunContext
from oneleader.spec.immutable import immutable
from oneleader.spec.types import OptionType

MAX_NODES = 15
ROTATION_SUFFIX = re.compile(
    r"(?:(?<=\.log)[.-][\d._T-]+|-\d{4}-?\d\d-?\d\d[\d._T-]*?(?=\.log))?(\.log)?(?:\.(?:gz|xz|bz2))?$"
)
"""What logrotate, the kubelet and etcd add to the name of a rotated log, as in `a.log.1.gz` or `a-2026-01-31.log`."""


class Line(NamedTuple):
    """A line that matches a rule. `rule` is `scan.LOST_LINES` for a sign that other lines were lost."""

    file: str
    number: int
    text: str
    rule: int
    groups: Mapping[str, str | None]
    member_count: int | None = None
    """The length of the latest list of members in the file, if the rule has a `tally`."""

    @property
    def location(self) -> str:
        return f"{self.file}:{self.number}"


class Segment(NamedTuple):
    """The matching lines of one node in one file. `counters` are the counter values that they state."""

    file: str
    lines: list[Line]
    counters: list[int]


@immutable
class Source:
    """The files of one node. `identity` is None if they do not name the node, and `peers` are nodes that it is not."""

    identity: str | None
    segments: list[Segment]
    peers: set[str]
    origin: str | None = None
    """The prefix of its lines, if its file has several."""


@dataclass
class LogSet:
    """All logs.

    Attributes:
        identities: Every node that the logs mention.
        member_counts: The lengths of the lists of members, and the numbers of votes with which nodes won.
        matches: The number of lines that each rule matched.
        notes: What was skipped.
        doubts: The reasons why a correct system might not follow the spec in these logs.
        skipped_steps: The number of lines that describe a step, but were left out.
    """

    matches: list[int]
    sources: list[Source] = field(default_factory=list)
    identities: list[str] = field(default_factory=list)
    member_counts: list[int] = field(default_factory=lambda: [0])
    notes: list[str] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    reasons: list[Reason] = field(default_factory=list)
    warnings: list[Reason] = field(default_factory=list)
    skipped_steps: int = 0


def read_logs(log_map: LogMap, files: Sequence[LogFile], context: RunContext) -> LogSet:
    """Sort the lines of the files by node. Raises LogInputError if nothing matches in the files of a node."""
    logs = LogSet(matches=[0] * len(log_map.rules), skipped_steps=count_steps(log_map, files))
    files = drop_fragments(log_map, select_group(log_map, files, logs.notes), logs.notes)
    files = drop_cut_names(files, logs.notes)
    names, logs.doubts = unify_names([file.scanned for file in files])
    node_terms = [[term for term in rule.terms if term.group and term.names_node] for rule in log_map.rules]
    if log_map.aliases:
        node_groups = _list_node_groups(log_map, node_terms)
        files = [file._replace(scanned=rename_nodes(file.scanned, names, node_groups)) for file in files]
        given = (file.identity for file in files if file.identity is not None)
        known = {*names.values(), *given, *(name for file in files for name in file.scanned["identities"])}
        files = [file._replace(scanned=skip_unknown_names(file.scanned, known, log_map, logs.notes)) for file in files]
    logs.skipped_steps -= count_steps(log_map, files)
    logs.reasons = count_reasons(log_map, files, names)
    logs.warnings = count_warnings(files, names)
    parts: list[Source] = []
    useful_files = set()
    for identity, path, scanned in files:
        context.check()
        logs.member_counts += (count for _, count in scanned["member_lists"])
        rules = (log_map.rules[rule] for _, rule, *_ in scanned["matches"] if rule != scan.LOST_LINES)
        if any(rule.reason or rule.outside_spec or (scanned["origin"] and rule.describes_step) for rule in rules):
            useful_files.add(path)
        for writer, lines in _split_by_writer(
            log_map, path, identity and names.get(identity, identity), scanned
        ).items():
            segment = _make_segment(log_map, path, lines, scanned, logs)
            parts.append(Source(writer, [segment], set(scanned["peers"]), scanned["origin"]))
    for source in _group_by_node(parts):
        has_steps = any(line.rule != scan.LOST_LINES for segment in source.segments for line in segment.lines)
        if not has_steps and useful_files.isdisjoint(segment.file for segment in source.segments):
            raise LogInputError(
                f"{source.segments[0].file}: no complete line matches a rule of the map {log_map.name}; "
                "check the map and the log level, or leave the file out"
            )
        if has_steps or source.identity is not None:
            logs.sources.append(source)
    mentioned = {
        name
        for source in logs.sources
        for segment in source.segments
        for line in segment.lines
        if line.rule != scan.LOST_LINES
        for term in node_terms[line.rule]
        if (name := line.groups[term.text[1:]]) and not (isinstance(term.type, OptionType) and name.lower() == "none")
    }
    mentioned.update(member for file in files for member in file.scanned["listed"])
    writers = [source.identity for source in logs.sources if source.identity is not None]
    logs.identities.extend([*writers, *sorted(mentioned.union(*(part.peers for part in parts)) - set(writers))])
    return logs


def _list_node_groups(log_map: LogMap, node_terms: Sequence[Sequence[Term]]) -> list[set[str]]:
    """Return, for each rule, the groups that it, or a rule for which it remembers them, uses as the name of a node."""
    own = [{term.text[1:] for term in terms} for terms in node_terms]
    return [set().union(*own) if rule.remember else groups for rule, groups in zip(log_map.rules, own, strict=True)]


def _split_by_writer(
    log_map: LogMap, path: str, identity: str | None, scanned: scan.ScannedFile
) -> dict[str | None, list[Line]]:
    """Return the lines of each node in a file. A file may hold several nodes if every line names its writer."""
    matches = scanned["matches"]
    writers = list(scanned["identities"])
    if identity is not None and writers and writers != [identity]:
        raise LogInputError(f"{path} was written by {', '.join(writers)}, not by {identity}; remove `{identity}=`")
    if len(writers) <= 1:
        lines = [Line(path, number, text, rule, groups) for number, rule, groups, text, _ in matches]
        return {writers[0] if writers else identity: lines}
    by_writer: dict[str | None, list[Line]] = {}
    for number, rule, groups, text, writer in matches:
        if writer is None and rule != scan.LOST_LINES and number > 1:
            if log_map.rules[rule].reason and not log_map.rules[rule].describes_step:
                continue
            raise LogInputError(
                f"{path}:{number}: the file has lines of several nodes ({', '.join(writers)}), and this line does "
                "not name its node; pass one file for each node"
            )
        for owner in writers if rule == scan.LOST_LINES else {writer}.intersection(writers):
            by_writer.setdefault(owner, []).append(Line(path, number, text, rule, groups))
    return by_writer


def _make_segment(log_map: LogMap, path: str, lines: list[Line], scanned: scan.ScannedFile, logs: LogSet) -> Segment:
    """Keep the lines that describe steps or gaps, and record the others in `logs`."""
    segment = Segment(path, [], [])
    for line in _add_remembered_groups(log_map, lines):
        if line.rule == scan.LOST_LINES:
            segment.lines.append(line)
            continue
        rule = log_map.rules[line.rule]
        counter = read_counter(log_map, rule, line)
        if line.number == scanned["lines"] and _is_cut_short(
            line, rule.state.get(log_map.counter), counter, segment.counters
        ):
            logs.notes.append(f"{line.location} is incomplete and was skipped")
            logs.skipped_steps += 1
            continue
        logs.matches[line.rule] += 1
        if rule.outside_spec and logs.matches[line.rule] == 1:
            logs.doubts.append(f"{line.location} shows {rule.outside_spec}, which the spec does not describe")
        if rule.gap:
            segment.lines.append(line._replace(rule=scan.LOST_LINES))
        elif rule.describes_step:
            member_count = None
            if (tally := read_number(log_map, rule.tally, line)) is not None:
                logs.member_counts.append(tally)
                earlier = bisect_right(scanned["member_lists"], line.number, key=lambda entry: entry[0])
                member_count = scanned["member_lists"][earlier - 1][1] if earlier else None
            segment.lines.append(line._replace(member_count=member_count) if member_count else line)
            segment.counters.extend(() if counter is None else (counter,))
    if _is_newest_first(segment.counters):
        logs.notes.append(f"{path} seems to be sorted with the newest line first; reverse it with `tac`")
    return segment


def _add_remembered_groups(log_map: LogMap, lines: list[Line]) -> Iterator[Line]:
    """Give each line the latest groups of the rules with `remember`. They are unknown after a gap or a restart."""
    unknown = dict.fromkeys(
        group for rule in log_map.rules if rule.remember for group in re.compile(rule.pattern).groupindex
    )
    remembered: dict[str, str | None] = dict(unknown)
    for line in lines:
        rule = None if line.rule == scan.LOST_LINES else log_map.rules[line.rule]
        if rule is None or rule.gap or rule.restart:
            remembered = dict(unknown)
        if rule is not None and rule.remember:
            remembered.update(line.groups)
        yield line._replace(groups={**remembered, **line.groups}) if remembered else line


def _is_newest_first(counters: list[int]) -> bool:
    """Return whether the counter falls repeatedly, and more often than it rises."""
    falls = sum(later < earlier for earlier, later in pairwise(counters))
    return falls > max(1, sum(later > earlier for earlier, later in pairwise(counters)))


def read_counter(log_map: LogMap, rule: Rule, line: Line) -> int | None:
    """Return the counter value that a line states, if any."""
    return read_number(log_map, rule.state.get(log_map.counter), line)


def read_number(log_map: LogMap, term: Term | None, line: Line) -> int | None:
    text = None if term is None else term.text if term.group is None else line.groups[term.group]
    if term is None or text is None:
        return None
    try:
        return int(term.parse_captured(text))
    except ValueError as error:
        raise make_capture_error(log_map, line, text, error) from None


def make_capture_error(log_map: LogMap, line: Line, text: str, error: ValueError) -> LogInputError:
    rule = f"{log_map.name}:{log_map.rules[line.rule].line}"
    return LogInputError(f"{rule}: the rule captured `{text[:40]}` in {line.location}; {error}; narrow the group")


def _is_cut_short(line: Line, term: Term | None, counter: int | None, earlier: list[int]) -> bool:
    """Return whether a line ends in the first digits of the current counter, as when a collector ends a torn line."""
    written = None if term is None or term.group is None else line.groups[term.group]
    if counter is None or not written or not earlier or counter >= earlier[-1]:
        return False
    if not written.isdecimal() or not line.text.endswith(written):
        return False
    lowest = earlier[-1] + int(written) - counter  # The rule may add an offset to the number in the line.
    return any(str(value)[:-1].startswith(written) for value in range(lowest, lowest + min(lowest // 5 + 1, 10)))


def _group_by_node(parts: list[Source]) -> list[Source]:
    """Join the files of each node. A file that names no node joins those that differ only by a rotation suffix."""
    stems = [ROTATION_SUFFIX.sub(r"\1", str(Path(part.segments[0].file)), count=1) for part in parts]
    stems = [f"{stem} {part.origin}" for stem, part in zip(stems, parts, strict=True)]
    sources: dict[tuple[str | None, str], Source] = {}
    for part, stem in zip(parts, stems, strict=True):
        related = {other.identity for other, other_stem in zip(parts, stems, strict=True) if other_stem == stem}
        related.discard(None)
        identity = part.identity or (related.pop() if len(related) == 1 else None)
        source = sources.setdefault((identity, "" if identity else stem), Source(identity, [], set(), part.origin))
        source.segments.extend(part.segments)
        source.peers.update(part.peers)
    return list(sources.values())


def list_sizes(logs: LogSet, nodes: int | None) -> list[int]:
    """Return the cluster sizes to try. A node that no log mentions is suspected if the others are too few or even."""
    named = sum(source.identity is not None for source in logs.sources)
    mentioned = max(len(logs.identities), named, 1)
    least = max(mentioned, len(logs.sources), *logs.member_counts)
    if max(least, nodes or 0) > MAX_NODES:
        raise LogInputError(f"{max(least, nodes or 0)} nodes are too many (at most {MAX_NODES}); check `identity`")
    if nodes is not None and nodes < mentioned:
        raise LogInputError(f"the logs mention {mentioned} nodes ({', '.join(logs.identities)}), not {nodes}")
    if nodes is not None:
        return [nodes]
    listed = max(mentioned, *logs.member_counts)
    # Logs that name no node may be parts of one node's log, so they do not show that the cluster is larger.
    sizes = [least, max(least | 1, 3), *([listed] if 1 < listed < least else [])]
    return list(dict.fromkeys(sizes))


def iter_assignments(logs: LogSet, size: int, context: RunContext) -> Iterator[tuple[int, ...]]:
    """Yield the ways to give each source a node number. Numbers beyond `logs.identities` are nodes without a name.

    Two sources share a node only if there are more sources than nodes.
    """
    claimed = {source.identity for source in logs.sources}
    is_crowded = len(logs.sources) > size
    free = [
        node
        for node in range(size)
        if is_crowded or node >= len(logs.identities) or logs.identities[node] not in claimed
    ]
    options = [
        [node for node in free if node >= len(logs.identities) or logs.identities[node] not in source.peers]
        if source.identity is None
        else [logs.identities.index(source.identity)]
        for source in logs.sources
    ]
    for nodes in product(*options):
        context.check()
        unnamed = list(dict.fromkeys(node for node in nodes if node >= len(logs.identities)))
        is_canonical = unnamed == list(range(len(logs.identities), len(logs.identities) + len(unnamed)))
        if is_canonical and (is_crowded or len(set(nodes)) == len(nodes)):
            yield nodes
