"""Decide whether a history of a versioned register is linearizable.

Each write raises the version by one, so the versions fix the order of the operations, and no search is needed.
"""

import math
from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple


class Operation(NamedTuple):
    """A read that returned a version, or a write that created one. A write with an unknown outcome never ends."""

    is_write: bool
    version: int
    value: int
    start: float
    end: float = math.inf


INITIAL_WRITE = Operation(True, 0, 0, -math.inf, -math.inf)


def find_violation(history: Iterable[Operation]) -> str | None:
    """Return why a history is not linearizable, or None if it is."""
    completed: defaultdict[int, list[Operation]] = defaultdict(list)
    unknown: defaultdict[int, list[Operation]] = defaultdict(list)
    for operation in (INITIAL_WRITE, *history):
        (unknown if operation.end == math.inf else completed)[operation.version].append(operation)
    earliest = -math.inf  # Each operation takes effect as early as it can.
    for version in range(max(completed) + 1):
        operations = completed[version]
        writes = [operation for operation in operations if operation.is_write]
        if len(writes) > 1:
            return f"version {version} was committed twice"
        values = {operation.value for operation in operations}
        starts = [write.start for write in writes or unknown[version] if values <= {write.value}]
        if not starts:
            return f"no single write explains version {version}"
        earliest = max(earliest, min(starts))
        if any(operation.end < earliest for operation in operations):
            return f"version {version} was seen before its write, or before an operation on an earlier version"
        earliest = max([earliest, *(operation.start for operation in operations)])
    return None
