"""Match log files against regular expressions. This module runs as a script in a child process.

A regular expression cannot be interrupted outside the main thread, so only a separate process can meet a time limit.
The script takes a `ScanRequest` as its argument and writes a list of `ScannedFile` for each file, both as JSON.
It imports only the standard library, so that it starts quickly.
"""

import bz2
import gzip
import io
import json
import lzma
import re
import signal
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TextIO, TypedDict

MAX_QUOTED_CHARACTERS = 400
MAX_LINE_CHARACTERS = 1_000_000
LOST_LINES = -1
"""The rule index of a line which shows that other lines were lost."""
LOSS_MARKER = re.compile(r"Suppressed \d+ messages|message repeated \d+ times")
"""The notices of journald and syslog. Zero bytes, which a power failure leaves in a file, also mark a loss."""
OMISSION = re.compile(
    r"^\W*[-.~=*…⋮]\W*$|^\W*(?:\.\.\.|…)(?! \d+ (?:more$|common frames))|8<"
    r"|^(?!\s+at |.*common frames).*\b(?:snip(?:ped)?|cut|omitted|truncated|skipp(?:ed|ing)|trimmed|elided|removed"
    r"|repeat(?:s|ed|ing)?|lines|later|etc|and so on)\b(?!/)",
    re.IGNORECASE,
)
"""What people write in place of the lines that they leave out. It applies only to lines without a time."""
REMARK = re.compile(
    r"^\s*(?:[<(\[][^][()<>]*[])>]\s*$|#|//|[a-z][a-z ,]* \d\d:\d\d:\d\d\W*$)|\b(?:snip|(?<!frames )omitted)\b",
    re.IGNORECASE,
)
"""What looks like the words of a person even in a line with a time."""
TIME = re.compile(r"\d\d:\d\d:\d\d|\d{10}")
STACK_TRACE = re.compile(r"\s+at |\s+\.\.\. \d|Caused by|[\w.$]+(?:Exception|Error)\b")
PROGRESS = re.compile(r"\b(?:(?:starting|stopping) peer \w+|starting as etcd \w+|shutting down)\.\.\.$")
"""The messages that etcd itself ends with an ellipsis whenever it starts or stops."""
WRAPPER_KEYS = ("log", "MESSAGE", "message", "msg", "line", "textPayload")
"""Where container runtimes, journald and log collectors put the original line in a JSON record."""
MEMBER = re.compile(r"[^\s,]+")
COLOUR_CODE = re.compile(r"\x1b\[[0-9;]*m")
ORIGIN = re.compile(
    r"\s*(?!(?i:trace|debug|info|notice|warn(?:ing)?|error|fatal|stdout|stderr) |[CDEINW] )([a-zA-Z][\w.@-]*) +\| "
    r"|\s*\[(pod/\S+)\] |(?:\w{3} +\d+ |[\d-]+T)[\d:.+Z-]+ ([a-z\d]\S*|\S*\d\S*) [\w.-]+\[\d+\]: "
    r"|\w{3} +\d+ [\d:]+ (?!(?:debug|info|warn|warning|error) )([a-z][\w.-]*) [\w.-]+: "
    # Any other word before the time counts only if it looks like the name of a replica or a file, and not of a thread.
    r"|\s*\[?(?!\S*[Tt]hread)((?:[a-z][\w.@-]{0,80}(?:\d|-[a-z\d]+)(?=[]|: ])|[\w./-]{1,200}\.(?:log|txt)(?=:)"
    r"|\d+(?:\.\d+){3}))(?:\] |:\d+:|:| *\|| [a-z][\w-]* | ) *"
    r"(?=(?:raft|\[)?\d{4}[-/]\d\d|\d\d:\d\d:\d\d|\{\"|\d+:[CMSX] |\[\d+\] )"
)
"""The container, pod, file or host that Compose, kubectl, stern, grep or the journal puts before a line."""
LEVEL = re.compile(
    r"\b(?:INFO?|DEBUG|DBG|TRACE|TRC|NOTICE|[DIN](?= \|))\b|level\W+(?:info|debug|trace|notice)|\d [*.] "
    r"|(?P<warning>\b(?:WARN(?:ING)?|WRN|ERR(?:OR)?|FATAL|FTL|[CEW](?= \|))\b|level\W+(?:warn|err|fatal|panic)|\d # )"
)
PROBLEM = re.compile("warn|error|fail|fatal|panic|mismatch|refus|reject|denied|ignored|cannot|could not|unable|timed ")
"""What marks a warning in a line without a level."""
PREAMBLE = re.compile(r'.*?"(?:msg|message)": ?|.{0,80}\d\d:\d\d:\d\d\S* +')
VARYING = re.compile(r"\b[a-f]*\d[\w.]*")
MAX_WARNING_KINDS = 1000
MAX_WARNING_CHARACTERS = 240


class ScanRequest(TypedDict):
    files: list[str]
    rules: list[str]
    identity: list[str]
    peers: list[str]
    members: list[str]
    aliases: list[str]
    groups: list[str]
    seconds: float


class ScannedFile(TypedDict):
    """The result for one file, or for those of its lines that have the same `origin` before them.

    Attributes:
        matches: The line number, rule index, named groups, text and node identity of each matching line.
        identities: The first line number at which each identity appears.
        member_lists: The number of each line that lists the members, and the length of its list.
        groups: The number of each such or matching line that names its group, the index of the pattern, and the name.
        listed: The peers in lists of the members. Unlike `peers`, they may include the writer.
        group_peers: The peers that the lines of each group name. They are not in `peers`.
        interruptions: The numbers of the lines that look like a remark of a person, or are blank or shortened.
        aliases: Pairs of names that belong to one node.
        torn: The number of the last line, if it has no line end.
        warnings: For each kind of warning or error that no rule matched, its count, first line number and text.
    """

    matches: list[tuple[int, int, dict[str, str | None], str, str | None]]
    identities: dict[str, int]
    peers: list[str]
    member_lists: list[tuple[int, int]]
    groups: list[tuple[int, int, str]]
    listed: list[str]
    group_peers: dict[str, list[str]]
    interruptions: list[int]
    aliases: list[tuple[str, str]]
    lines: int
    torn: int | None
    error: str | None
    origin: str | None
    warnings: dict[str, tuple[int, int, str]]


def read_lines(path: str) -> Iterator[str]:
    """Yield the lines of a file, which may be compressed. A truncated archive ends with an incomplete line."""
    with Path(path).open("rb") as file:
        magic = file.peek(6)
        if magic.startswith(b"\x28\xb5\x2f\xfd"):
            raise OSError("zstd archives are not supported; unpack the file with `zstd -d`")
        stream: Any = file
        for prefix, module in ((b"\x1f\x8b", gzip), (b"\xfd7zXZ", lzma), (b"BZh", bz2)):
            if magic.startswith(prefix):
                stream = module.open(file)
        try:
            yield from _split_lines(io.TextIOWrapper(stream, encoding="utf-8", errors="replace", newline="\n"))
        except EOFError:
            yield ""


def _split_lines(text: TextIO) -> Iterator[str]:
    """Yield lines with bounded memory. The zero bytes that a power failure leaves do not count towards the limit."""
    number = 0
    while line := text.readline(MAX_LINE_CHARACTERS + 1):
        number += 1
        while len(line) > MAX_LINE_CHARACTERS and not line.endswith("\n"):
            line = line[max(line.rfind("\0"), 0) :]
            if len(line) > MAX_LINE_CHARACTERS:
                raise OSError(
                    f"line {number} has more than {MAX_LINE_CHARACTERS:,} characters; shorten the lines with "
                    "`cut -c 1-10000`"
                )
            line += text.readline(MAX_LINE_CHARACTERS + 1 - len(line))
        yield line


def decode_json(text: str) -> str:
    """Return the line that a JSON record stands for if the record disguises it, and otherwise `text`."""
    if ("\\" not in text and '"@message"' not in text) or (start := text.find('{"')) < 0:
        return text
    try:
        record = json.JSONDecoder().raw_decode(text, start)[0]
        if "@message" in record:  # HashiCorp's logger has a key for each value that its text has after the message.
            values = " ".join(f"{key}={_format_value(value)}" for key, value in record.items() if key[:1] != "@")
            return f"{record.get('@timestamp', '')} {record.get('@module', '')}: {record['@message']}: {values}"
    except ValueError, RecursionError:
        return text
    inner = next((record[key] for key in WRAPPER_KEYS if isinstance(record.get(key), str)), None)
    return text if inner is None else decode_json(COLOUR_CODE.sub("", inner).rstrip("\r\n"))


def _format_value(value: object) -> str:
    if isinstance(value, dict):
        value = "{" + " ".join(f"{key}:{part}" for key, part in value.items()) + "}"
    return f'"{value}"' if " " in str(value) else str(value)


class _FileScanner:
    """Collects the result for one file, line by line."""

    def __init__(self, request: ScanRequest) -> None:
        lists = (
            request["rules"],
            request["identity"],
            request["peers"],
            request["members"],
            request["aliases"],
            request["groups"],
        )
        self._rules, self._identity, self._peers, self._members, self._aliases, self._groups = (
            [re.compile(pattern) for pattern in patterns] for patterns in lists
        )
        self._has_times = False
        self.peers: set[str] = set()
        self.aliases: dict[tuple[str, str], None] = {}
        self.result = ScannedFile(
            matches=[],
            identities={},
            peers=[],
            member_lists=[],
            groups=[],
            group_peers={},
            listed=[],
            interruptions=[],
            aliases=[],
            lines=0,
            torn=None,
            error=None,
            origin=None,
            warnings={},
        )

    def add_line(self, number: int, line: str) -> None:
        result = self.result
        result["lines"], result["torn"] = number, None if line.endswith("\n") else number
        text = (COLOUR_CODE.sub("", line) if "\x1b" in line else line).rstrip("\r\n")
        if "\0" in text or LOSS_MARKER.search(text):
            result["matches"].append((number, LOST_LINES, {}, "", None))
            text = text.rpartition("\0")[2]
        # A map may have been written for the record or for the line in it.
        views = (text,) if (decoded := decode_json(text)) is text else (decoded, text)
        # The last word of a torn line may be only the start of a name.
        identity, lists_members = self._read_names(
            number, (text.rpartition(" ")[0],) if result["torn"] and len(views) == 1 else views
        )
        if found := _find_first(self._rules, views):
            index, match = found
            shown = match.string if len(views) == 1 or TIME.search(match.string) else text
            start = max(0, match.end() - MAX_QUOTED_CHARACTERS)
            quoted = shown[start : start + MAX_QUOTED_CHARACTERS]
            result["matches"].append((number, index, match.groupdict(), quoted, identity))
            self._has_times = self._has_times or TIME.search(text) is not None
            if _is_shortened(text):
                result["interruptions"].append(number)
        else:
            self.look_for_omission(number, text)
            self._count_warning(number, text, decoded)
        if (found or lists_members) and (group := _find_first(self._groups, views)):
            result["groups"].append((number, group[0], group[1][1]))

    def _read_names(self, number: int, views: tuple[str, ...]) -> tuple[str | None, bool]:
        """Record the nodes that a line names. Return its writer, and whether it lists the members."""
        found = _find_first(self._identity, views)
        if identity := found[1][1] if found else None:
            self.result["identities"].setdefault(identity, number)
        lists = _find_all(self._members, views)
        if (peers := _find_all(self._peers, views)) and (group := _find_first(self._groups, views)):
            known = self.result["group_peers"].setdefault(group[1][1], [])
            known += sorted(set(peers) - {"", *known})
        elif lists:
            self.result["listed"] = sorted({*self.result["listed"], *peers} - {""})
        else:
            self.peers.update(peers)
        self.aliases.update(dict.fromkeys(_find_all(self._aliases, views)))
        if lists:
            self.result["member_lists"].append((number, len(set(MEMBER.findall(" ".join(lists))))))
        return identity or None, bool(lists)

    def _count_warning(self, number: int, text: str, decoded: str) -> None:
        level = LEVEL.search(text, 0, MAX_WARNING_CHARACTERS)
        if not (level["warning"] if level else PROBLEM.search(decoded.lower()) and not STACK_TRACE.match(text)):
            return
        shown = text if '"msg":' in text else decoded  # The other fields of such a record have the details.
        start = preamble.end() if (preamble := PREAMBLE.match(shown, 0, MAX_QUOTED_CHARACTERS)) else 0
        message, warnings = shown[start : start + MAX_WARNING_CHARACTERS].strip(), self.result["warnings"]
        if (kind := VARYING.sub("0", message)[:100]) in warnings or len(warnings) < MAX_WARNING_KINDS:
            count, first, example = warnings.get(kind, (0, number, message))
            warnings[kind] = count + 1, first, example

    def finish(self, origin: str | None, error: str | None) -> ScannedFile:
        aliases = [pair for pair in self.aliases if all(pair)]
        return {**self.result, "peers": sorted(self.peers - {""}), "aliases": aliases, "origin": origin, "error": error}

    def look_for_omission(self, number: int, text: str) -> None:
        if not self.result["matches"]:
            return
        has_time = TIME.search(text) is not None
        # In a log without times, only the start of a line tells a person's words from those of the program.
        is_foreign = not has_time and (self._has_times or not text.lstrip()[:1].isalnum())
        if is_foreign and OMISSION.search(text[:MAX_QUOTED_CHARACTERS]):
            self.result["matches"].append((number, LOST_LINES, {}, "", None))
        elif (is_foreign or _is_shortened(text) or REMARK.search(text[:80])) and not STACK_TRACE.match(text):
            self.result["interruptions"].append(number)


def _is_shortened(text: str) -> bool:
    return "…" in text or "..." in text[:5] or ("..." in text[-5:] and not PROGRESS.search(text))


def _find_first(patterns: list[re.Pattern[str]], views: tuple[str, ...]) -> tuple[int, re.Match[str]] | None:
    for index, pattern in enumerate(patterns):
        for view in views:
            if match := pattern.search(view):
                return index, match
    return None


def _find_all(patterns: list[re.Pattern[str]], views: tuple[str, ...]) -> list[Any]:
    for view in views:
        if found := [groups for pattern in patterns for groups in pattern.findall(view)]:
            return found
    return []


def _split_records(line: str) -> list[str]:
    """Separate the JSON records that have run together in a paste."""
    *complete, last = re.split(r'(?<=\})(?=\{"[\w@]+":)', line) if '}{"' in line else [line]
    return [*(f"{record}\n" for record in complete), last]


def scan_file(path: str, request: ScanRequest) -> list[ScannedFile]:
    """Return a result for each origin in a file. A line without one continues the previous line."""
    scanner, problem = _FileScanner(request), None
    scanners: dict[str, _FileScanner] = {}
    try:
        for number, line in enumerate(read_lines(path), 1):
            if prefix := ORIGIN.match(COLOUR_CODE.sub("", line) if "\x1b" in line else line):
                if (origin := "".join(prefix.groups(""))) not in scanners:
                    scanners[origin] = _FileScanner(request) if scanners else scanner
                scanner = scanners[origin]
            elif len(scanners) > 1:  # A remark may stand for the lines of any origin.
                for other in set(scanners.values()) - {scanner}:
                    other.look_for_omission(number, line.rstrip("\r\n"))
            for record in _split_records(line):
                scanner.add_line(number, record)
    except (OSError, lzma.LZMAError, zlib.error) as error:
        problem = getattr(error, "strerror", None) or str(error)
    if len(scanners) <= 1:
        return [scanner.finish(None, problem)]
    return [own.finish(origin, problem) for origin, own in scanners.items()]


def main(request: ScanRequest) -> None:
    if hasattr(signal, "alarm"):
        signal.alarm(int(request["seconds"]) + 2)  # ends this process even if its parent has been killed
    for path in request["files"]:
        print(json.dumps(scan_file(path, request)), flush=True)


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
