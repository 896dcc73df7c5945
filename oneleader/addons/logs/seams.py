"""Find the line at which a pasted file may stop being the log of one node in the order of writing."""

from collections.abc import Iterator
from typing import NamedTuple

from oneleader.addons.logs.scan import LOST_LINES
from oneleader.addons.logs.scan_process import LogFile
from oneleader.addons.logs.timestamps import Timestamp, parse_timestamp


class Seam(NamedTuple):
    """A line number, and the reason to doubt that this line continues the earlier ones."""

    number: int
    sign: str


def find_seam(file: LogFile) -> Seam | None:
    return min((*_iter_other_writers(file), *_list_older_lines(file)), default=None)


def _iter_other_writers(file: LogFile) -> Iterator[Seam]:
    scanned = file.scanned
    lines = [(number, text, writer) for number, rule, _, text, writer in scanned["matches"] if rule != LOST_LINES]
    if len(scanned["identities"]) > 1 or all(writer for *_, writer in lines):
        return
    if _is_anonymous(file):
        headings = (number for number in scanned["interruptions"] if lines[0][0] < number < lines[-1][0])
        yield from (Seam(number, "may introduce the log of another node") for number in headings)


def _list_older_lines(file: LogFile) -> list[Seam]:
    """Return the lines at which time runs backwards. Threads and clocks also cause that, so it takes a further sign."""
    latest: dict[str | None, tuple[int, Timestamp]] = {}
    falls, suspects = [], []
    rise_count = last_gap = 0
    for number, rule, _, text, writer in file.scanned["matches"]:
        if rule == LOST_LINES:
            last_gap = number
        elif (time := parse_timestamp(text)) is not None:
            owner = writer if len(file.scanned["identities"]) > 1 else None
            previous, previous_time = latest.get(owner, (number, time))
            latest[owner] = number, time
            seconds = time.measure_since(previous_time) or 0
            rise_count += seconds > 0
            if seconds < 0:
                falls.append(Seam(number, f"is older than line {previous}"))
                if last_gap >= previous or _is_anonymous(file):
                    suspects.append(falls[-1])
    return falls if len(falls) > rise_count else suspects


def _is_anonymous(file: LogFile) -> bool:
    return file.identity is None and not file.scanned["identities"]
