"""The default time limit of a command for which somebody waits."""

import dataclasses
import math
import os
import shlex
import time
from collections.abc import Collection, Iterable
from typing import Any

from oneleader.cli.output.console import fail

DEFAULT_SECONDS = 60.0
PRESENTATION = frozenset({"jobs", "verbose", "as_json", "format", "trace", "progress", "total_seconds"})
"""The fields of the options that do not select any work."""


def get_default_seconds() -> float:
    """Return the limit. A build has none, so that its result does not depend on the speed of its machine."""
    return math.inf if os.environ.get("CI") else DEFAULT_SECONDS


def choose_deadline(total_seconds: float | None, *, has_default: bool) -> float:
    """Return the moment at which a command that starts now ends. Exit with status 2 if `--total-time` is invalid."""
    if total_seconds is not None and not total_seconds > 0:
        fail("--total-time: expected more than 0 seconds")
    return time.monotonic() + (total_seconds or (get_default_seconds() if has_default else math.inf))


def is_plain(request: Any, arguments: Collection[str]) -> bool:
    """Return whether all options that select work have their defaults. `arguments` names further fields to ignore."""
    fields = (field for field in dataclasses.fields(request) if field.name not in {*PRESENTATION, *arguments})
    return all(getattr(request, field.name) == field.default for field in fields)


def format_continuation(words: Iterable[object], jobs: int | None) -> str:
    """Return the command that does the same work without a limit."""
    cores = () if jobs is None else ("--jobs", str(jobs))
    return shlex.join(("oneleader", *map(str, words), *cores, "--total-time", "inf"))
