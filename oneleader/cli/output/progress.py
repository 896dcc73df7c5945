"""Report the progress of a command on standard error."""

import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from oneleader.cli.output.status_line import can_erase, get_status

SECONDS = 10.0
"""The minimum interval between similar lines when standard error is not a terminal."""


@contextmanager
def progress_line(is_requested: bool | None) -> Iterator[Callable[[str], None]]:
    """Yield a function that sets the command's status, unless `is_requested` is False.

    If it is True and standard error is not a terminal, each new kind of line is also printed at once.
    """
    if is_requested is False:
        yield _discard
        return
    status = get_status()
    log = throttle(_print_line)

    def show(line: str) -> None:
        if line and is_requested and not can_erase():
            log(line)
            status.describe("still running")  # It would otherwise print the line a second time.
        else:
            status.describe(line)

    try:
        yield show
    finally:
        status.describe("")


@contextmanager
def open_announcer(is_requested: bool | None) -> Iterator[Callable[[str], None]]:
    """Yield a function that prints an interim result. By default, it appears only once the command has become slow."""
    if is_requested is not None:
        yield _print_line if is_requested else _discard
        return
    status = get_status()
    try:
        yield status.announce
    finally:
        status.discard_announcements()


def throttle(show: Callable[[str], None], clock: Callable[[], float] = time.monotonic) -> Callable[[str], None]:
    """Rate-limit `show` to keep logs readable. No line repeats, and one similar to the previous waits for a delay."""
    shown: set[str] = set()
    last_topic = ""
    last_time = 0.0

    def throttled(line: str) -> None:
        nonlocal last_topic, last_time
        topic = re.sub("[^a-z]+", " ", line)  # ignore the numbers
        if line not in shown and (topic != last_topic or clock() >= last_time + SECONDS):
            shown.add(line)
            last_topic = topic
            last_time = clock()
            show(line)

    return throttled


def _print_line(line: str) -> None:
    print(f"{line}\n", end="", file=sys.stderr, flush=True)  # One write, so that the status cannot split the line.


def _discard(_line: str) -> None:
    pass
