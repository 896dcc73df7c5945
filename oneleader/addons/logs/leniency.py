"""Give the logs the benefit of the doubt. A rejection stands only if it does not depend on how they were pasted."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from oneleader.addons.logs.aliases import unify_names
from oneleader.addons.logs.evidence import is_filtered_by_name, is_shown, split_obligations
from oneleader.addons.logs.log_map import LogMap, Obligation
from oneleader.addons.logs.scan import LOST_LINES
from oneleader.addons.logs.scan_process import LogFile
from oneleader.addons.logs.seams import find_seam
from oneleader.addons.logs.selection import drop_lines
from oneleader.addons.logs.verdict import LogVerdict


class Doubt(NamedTuple):
    reason: str
    advice: str


class LenientReading(NamedTuple):
    """A map and files that allow more runs than the given ones do, and what was doubted to get them."""

    log_map: LogMap
    files: list[LogFile]
    doubts: list[Doubt]


def list_lenient_readings(log_map: LogMap, files: Sequence[LogFile], verdict: LogVerdict) -> list[LenientReading]:
    """Return readings of which each has one more kind of doubt. `verdict` is that of the strict reading."""
    readings = [LenientReading(log_map, list(files), [])]
    doubt_map = partial(_doubt_map, verdict=verdict)
    for doubt in (_doubt_last_lines, _doubt_interruptions, doubt_map, _doubt_joined_logs, _doubt_writers):
        if (reading := doubt(readings[-1])).doubts:
            readings.append(reading)
    return readings[1:]


def _doubt_last_lines(reading: LenientReading) -> LenientReading:
    files, doubts = [], []
    for file in reading.files:
        for number, _, groups, text, _ in file.scanned["matches"][-1:]:
            if number == file.scanned["torn"] and any(value and text.endswith(value) for value in groups.values()):
                reason = f"{file.path}:{number} has no line end, and may be cut off"
                doubts.append(Doubt(reason, f"if that line is complete, add a newline to {file.path}"))
                files.append(drop_lines(file, {number}))
                break
        else:
            files.append(file)
    return LenientReading(reading.log_map, files, doubts)


def _doubt_interruptions(reading: LenientReading) -> LenientReading:
    files = []
    doubts: list[Doubt] = []
    for file in reading.files:
        matches = list(file.scanned["matches"])
        numbers = [number for number in file.scanned["interruptions"] if matches and number <= matches[-1][0]]
        matches += ((number, LOST_LINES, {}, "", None) for number in numbers)
        # A matching line with an ellipsis gets a gap on both sides.
        shortened = {number for number, *_ in file.scanned["matches"]}.intersection(numbers)
        matches[:0] = ((number, LOST_LINES, {}, "", None) for number in shortened)
        files.append(file._replace(scanned={**file.scanned, "matches": sorted(matches, key=lambda match: match[0])}))
        advice = "replace such a line with `...` if something was left out there, and otherwise delete it"
        doubts += (Doubt(f"{file.path}:{number} may stand for omitted lines", advice) for number in numbers[:1])
    return LenientReading(reading.log_map, files, doubts)


def _doubt_joined_logs(reading: LenientReading) -> LenientReading:
    """Keep only the first part of each file that may hold several logs, or excerpts that are out of order."""
    files, doubts = list(reading.files), []
    for index, file in enumerate(reading.files):
        if (seam := find_seam(file)) is not None:
            advice = "pass one file for each node, with the oldest line first and without remarks"
            doubts.append(Doubt(f"{file.path}:{seam.number} {seam.sign}", advice))
            files[index] = drop_lines(file, {number for number, *_ in file.scanned["matches"] if number >= seam.number})
    return LenientReading(reading.log_map, files, doubts)


def _doubt_writers(reading: LenientReading) -> LenientReading:
    """Forget the name of each writer that its peers may know by another address, and that would then count twice."""
    names = unify_names([file.scanned for file in reading.files])[0]
    writers = {writer for file in reading.files for writer in file.scanned["identities"]}
    files, doubts = list(reading.files), []
    for index, (_, path, scanned) in enumerate(reading.files):
        others = set(names.values()) - {names.get(name) for name in (*writers, *scanned["peers"])}
        if others and len(scanned["identities"]) == 1 and (writer := min(scanned["identities"])) not in names:
            advice = "if it is, replace the name in that node's log with the one that its peers use"
            doubts.append(Doubt(f"{writer} may be another name of {' or '.join(sorted(others))}", advice))
            files[index] = LogFile(None, path, {**scanned, "identities": {}})
    return LenientReading(reading.log_map, files, doubts)


def _doubt_map(reading: LenientReading, verdict: LogVerdict) -> LenientReading:
    """Stop requiring the kinds of line that a filter may have removed."""
    log_map = reading.log_map
    used = [rule for rule, found in zip(log_map.rules, verdict.rules, strict=True) if found.lines]
    # If no line names some member, the lines about its messages may have been removed.
    lacks_member = len(verdict.nodes) % 2 == 0 or any(not (node.identity or node.files) for node in verdict.nodes)
    is_filtered = is_filtered_by_name(reading.files)
    seen: tuple[Obligation, ...] = ()
    missing = []
    for entry, parts in split_obligations(log_map):
        is_doubtful = is_filtered or (lacks_member and entry.action == "receive")
        shown = [part for part in parts if not is_doubtful and is_shown(part, log_map, reading.files)]
        seen += (entry,) if shown == parts else tuple(shown)
        missing += [f"`{part.text}`" for part in (parts if shown else [entry]) if part not in shown]
    rules = log_map.rules
    if any(rule.restart for rule in rules) and not any(rule.restart for rule in used):
        missing.append("a restart")
        rules = tuple(rule._replace(restart=False) for rule in rules)
    doubt = Doubt(
        f"the logs may be filtered, and lack lines for {', '.join(missing)}",
        f"pass unfiltered logs, and check that the map {log_map.name} fits their layout and level",
    )
    return LenientReading(replace(log_map, always_logged=seen, rules=rules), reading.files, [doubt] if missing else [])
