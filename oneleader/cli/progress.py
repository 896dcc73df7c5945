"""Report the progress of a command on standard error."""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from oneleader.cli.status_line import get_status_line

SECONDS = 10.0
"""The minimum interval between similar lines when standard error is not a terminal."""


@contextmanager
def progress_line(wanted: bool | None) -> Iterator[Callable[[str], None]]:
    """Yield a function that prints progress on standard error. If `wanted` is None, it prints only on a terminal.

    On a terminal, each line replaces the previous one, and the last line is erased at the end.
    """
    if not sys.stderr.isatty():
        yield throttle(lambda line: print(line, file=sys.stderr, flush=True)) if wanted else _discard
        return
    if wanted is False:
        yield _discard
        return
    status = get_status_line()
    try:
        yield status.describe
    finally:
        status.describe("")


def throttle(tell: Callable[[str], None], clock: Callable[[], float] = time.monotonic) -> Callable[[str], None]:
    """Rate-limit `tell` to keep logs readable. A line similar to the previous one is passed on only after a delay."""
    last_topic, last_time = "", 0.0

    def throttled(line: str) -> None:
        nonlocal last_topic, last_time
        topic = re.sub("[^a-z]+", " ", line)  # ignore the numbers
        if topic != last_topic or clock() >= last_time + SECONDS:
            last_topic = topic
            last_time = clock()
            tell(line)

    return throttled


def _discard(_line: str) -> None:
    pass
