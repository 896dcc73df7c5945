"""The kinds of output, and how to recognize each of them.

A file gets a seal if its format allows that. The others are recognized by their content, as are the unsealed files of
earlier releases. Only a receipt shows that such a file has not been edited.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from enum import Enum, auto
from pathlib import Path

HASH, XML = "# {}", "<!-- {} -->"
PYTHON = "\n\n# {}"
"""Formatters want two blank lines after a definition."""
EXPORT_COMMENTS = {".tla": "\\* {}", ".cfg": "\\* {}", ".m": "-- {}", ".lean": "-- {}"}


class Shape(Enum):
    """What the path of an output names."""

    FILE = auto()
    PREDICTABLE_FILE = auto()
    """A file whose content the command knows before its work, so that it can accept an equal one without a seal."""
    OWN_DIRECTORY = auto()
    """A directory that is replaced as a whole."""
    SHARED_DIRECTORY = auto()
    """A directory that may hold other files. The command checks each file that it writes there."""


@dataclass(frozen=True)
class Kind:
    """A kind of output.

    Attributes:
        name: Its name in seals, which must not change.
        description: What an existing file would have to be, for an error message. None if no file qualifies.
        pattern: Matches the start of an unsealed file of this kind.
        choose_comment: Returns the syntax of the seal for a path and its content, or None if it gets no seal.
    """

    name: str
    description: str | None
    shape: Shape = Shape.FILE
    pattern: bytes | None = None
    choose_comment: Callable[[Path, bytes], str | None] = lambda _path, _content: None

    def matches(self, content: bytes) -> bool:
        return self.pattern is not None and re.match(self.pattern, content, re.DOTALL) is not None


def _choose_report_comment(_: Path, content: bytes) -> str | None:
    if content.startswith(b"%PDF"):
        return "% {}"
    return "\n" + XML if content.startswith(b"#") else None  # `report --check` compares every byte of a page.


RUN = Kind("run", "a saved run", pattern=rb'\s*\{\s*"format":\s*"oneleader-trace"')
CLAUSES = Kind("clauses", "a file of clauses", choose_comment=lambda _path, _content: HASH)
NEW_SPEC = Kind("spec", None)
MIXED_SPEC = Kind(
    "mixed spec", "the spec of a mixed cluster", Shape.PREDICTABLE_FILE, choose_comment=lambda _path, _content: HASH
)
PAGE = Kind("page", "a saved page", pattern=rb'<!doctype html>.*<script type="application/json" id="saved-run">')
REPORT = Kind(
    "report",
    "a report",
    pattern=rb'\s*<!doctype html>.*<script type="application/json" id="report">.*id="wording">'
    rb"|## [^\n]*\n\s*[^\n]*\n\s*Written by Oneleader \d"
    rb"|%PDF(?!.*%%EOF.*%%EOF).{0,900}/Producer \(Skia[^\n]*\n/CreationDate \( +\)",  # Only we blank the date.
    choose_comment=_choose_report_comment,
)
GRAPH = Kind(
    "graph",
    "a state graph",
    pattern=rb'digraph "[^\n]*\s+rankdir=TB;\s+node \[shape=box, [^\n]*\s+edge \[[^\n]*color="#52606d"\];'
    rb'|<\?xml[^\n]*\s+<graphml [^\n]*\s+<key id="d\d" for="edge" attr.name="violates"'
    rb"|<svg [^\n]*\s+<title>[^\n]*: \d+ states, \d+ transitions</title>\s+<style>text \{ font: 10px ui-monospace",
    choose_comment=lambda _, content: XML if content.startswith(b"<") else "// {}",
)
_ROWS = rb"\r?\n(?:[-\d][^\n]*\n)*\Z"
COMPARISON_TABLE = Kind(
    "comparison",
    "a table of `compare`",
    pattern=rb"nodes,(?:\w+_processes,)+smallest_quorum,crashes_survived,[\w,]*,availability_without_inputs" + _ROWS,
)
TUNING_TABLE = Kind(
    "tuning",
    "a table of `tune`",
    pattern=rb"start_seconds,spread_seconds,heartbeat_seconds,own,on_front,[\w,]*,lapses_per_day" + _ROWS,
)
PLOT = Kind(
    "plot",
    "a plot",
    pattern=rb"\x89PNG.{0,200}tEXtSoftware\x00Oneleader"
    rb"|<\?xml(?=.*Matplotlib v)(?:.*p99 failover time \(95 % confidence|.*: fault tolerance and cost by cluster size)",
    choose_comment=lambda _, content: XML if content.startswith(b"<") else None,
)
FENCE_STATE = Kind("fence", "the state of a fence", pattern=rb"SQLite format 3\x00.*CREATE TABLE fences ")

CERTIFICATE = Kind("certificate", "a part of a certificate", Shape.OWN_DIRECTORY)
"""Its manifest lists the hashes of its files."""
PACKAGE = Kind(
    "package",
    "a part of a generated package",
    Shape.OWN_DIRECTORY,
    pattern=rb'(?:#[^\n]*\n)*"""(?:(?!""").)*\nGenerated from [^\n]* by Oneleader\b',
    choose_comment=lambda _path, _content: PYTHON,
)
UNSEALED_RUNTIME = replace(PACKAGE, pattern=rb"(?:.*\n)?# mypy: ignore-errors\r?\n\Z")
"""The directory `runtime` of a package whose other modules have no seal either. Elsewhere, that line shows nothing."""
SOLVER_PROOFS = Kind("solver proofs", None, Shape.OWN_DIRECTORY)

WHEEL = Kind("wheel", "a wheel", Shape.SHARED_DIRECTORY, pattern=rb"PK\x03\x04.*\nGenerator: oneleader\n")
DEPLOYMENT = Kind("deployment", None, Shape.SHARED_DIRECTORY)
TESTS = Kind(
    "tests",
    "a generated test",
    Shape.SHARED_DIRECTORY,
    pattern=rb'\{"oneleader-steps":',
    choose_comment=lambda path, _: PYTHON if path.suffix == ".py" else None,
)
EXPORT = Kind(
    "export", "an export", Shape.SHARED_DIRECTORY, choose_comment=lambda path, _: EXPORT_COMMENTS[path.suffix]
)
SCRATCH = Kind("scratch", None, Shape.SHARED_DIRECTORY)
"""Checkpoints and spilled states. Their files have names that no user would choose, and only those are deleted."""
