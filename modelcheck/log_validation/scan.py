"""Match log files against regular expressions. This module runs as a script in a child process.

A regular expression cannot be interrupted outside the main thread, so only a separate process can meet a time limit.
The script takes a `ScanRequest` as its argument and writes one `ScannedFile` per line of output, both as JSON.
It imports only the standard library, so that it starts quickly.
"""

from __future__ import annotations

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
LOSS_MARKER = re.compile(r"Suppressed \d+ messages")
"""The notice of journald's rate limit. Zero bytes, which a power failure leaves in a file, also mark a loss."""
MEMBER = re.compile(r"[^\s,]+")
COLOUR_CODE = re.compile(r"\x1b\[[0-9;]*m")


class ScanRequest(TypedDict):
    files: list[str]
    rules: list[str]
    identity: list[str]
    peers: list[str]
    members: list[str]
    aliases: list[str]
    seconds: float


class ScannedFile(TypedDict):
    """The result for one file.

    Attributes:
        matches: The line number, rule index, named groups, text and node identity of each matching line.
        identities: The first line number at which each identity appears.
        member_count: The length of the longest list of members.
        aliases: Pairs of names that belong to one node.
        torn: The number of the last line, if it is incomplete and was skipped.
    """

    matches: list[tuple[int, int, dict[str, str | None], str, str | None]]
    identities: dict[str, int]
    peers: list[str]
    member_count: int
    aliases: list[tuple[str, str]]
    lines: int
    torn: int | None
    error: str | None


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


def scan_file(path: str, request: ScanRequest) -> ScannedFile:
    rules = list(enumerate(re.compile(pattern).search for pattern in request["rules"]))
    identity_patterns = [re.compile(pattern) for pattern in request["identity"]]
    peer_patterns = [re.compile(pattern) for pattern in request["peers"]]
    member_patterns = [re.compile(pattern) for pattern in request["members"]]
    scanned = ScannedFile(
        matches=[], identities={}, peers=[], member_count=0, aliases=[], lines=0, torn=None, error=None
    )
    alias_patterns = [re.compile(pattern) for pattern in request["aliases"]]
    peers: set[str] = set()
    aliases: dict[tuple[str, str], None] = {}
    try:
        for number, line in enumerate(read_lines(path), 1):
            if not line.endswith("\n"):
                scanned["torn"] = number
                break
            scanned["lines"] = number
            text = (COLOUR_CODE.sub("", line) if "\x1b" in line else line).rstrip("\r\n")
            if "\0" in text or LOSS_MARKER.search(text):
                scanned["matches"].append((number, LOST_LINES, {}, "", None))
                text = text.rpartition("\0")[2]
            identity = None
            for pattern in identity_patterns:
                if (match := pattern.search(text)) and (identity := match[1]):
                    scanned["identities"].setdefault(identity, number)
                    break
            for pattern in peer_patterns:
                peers.update(pattern.findall(text))
            for pattern in alias_patterns:
                aliases.update(dict.fromkeys(pattern.findall(text)))
            for pattern in member_patterns:
                if match := pattern.search(text):
                    scanned["member_count"] = max(scanned["member_count"], len(set(MEMBER.findall(match[1] or ""))))
            for index, search in rules:
                if match := search(text):
                    start = max(0, min(match.end(), len(text)) - MAX_QUOTED_CHARACTERS)
                    quoted = text[start : start + MAX_QUOTED_CHARACTERS]
                    scanned["matches"].append((number, index, match.groupdict(), quoted, identity))
                    break
    except (OSError, lzma.LZMAError, zlib.error) as error:
        scanned["error"] = getattr(error, "strerror", None) or str(error)
    scanned["peers"] = sorted(peers - {""})
    scanned["aliases"] = [pair for pair in aliases if all(pair)]
    return scanned


def main(request: ScanRequest) -> None:
    if hasattr(signal, "alarm"):
        signal.alarm(int(request["seconds"]) + 2)  # ends this process even if its parent has been killed
    for path in request["files"]:
        print(json.dumps(scan_file(path, request)), flush=True)


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
