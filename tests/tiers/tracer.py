"""Record the lines and branches of the product's functions that a process and its children execute.

coverage.py can attribute branches to tests only with its tracing function, which would distort the times that are
measured in the same run. This module uses `sys.monitoring` instead, which reports each location once. It needs Python
3.14, and imports nothing from the project, because every child process loads it at startup.
"""

from __future__ import annotations

import mmap
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from types import CodeType

LOG_VARIABLE = "ONELEADER_TEST_COVERAGE"
"""The environment variable that names the directory for the logs of child processes."""
LOG_BYTES = 16 << 20
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
PACKAGES = tuple(f"{name}/" for name in ("oneleader", "spec", "modelcheck", "codegen", "generated", "runtime"))
TOOL = 3
IS_FUNCTION = 1
"""The flag `inspect.CO_OPTIMIZED`. That module is slow to import."""

_record: Callable[[bytes], object]


@cache
def _find_in_product(filename: str) -> str | None:
    path = os.path.relpath(os.path.realpath(filename), ROOT)
    return path if path.startswith(PACKAGES) and path.endswith(".py") else None


def _enter(code: CodeType, _: int) -> object:
    events = sys.monitoring.events
    if code.co_flags & IS_FUNCTION and _find_in_product(code.co_filename):
        sys.monitoring.set_local_events(TOOL, code, events.LINE | events.BRANCH_LEFT | events.BRANCH_RIGHT)
    return sys.monitoring.DISABLE


def _line(code: CodeType, line: int) -> object:
    _record(f"{_find_in_product(code.co_filename)}:{line}\n".encode())
    return sys.monitoring.DISABLE


def _branch(code: CodeType, source: int, target: int) -> object:
    _record(f"{_find_in_product(code.co_filename)}:{code.co_firstlineno}:{code.co_name}:{source}>{target}\n".encode())
    return sys.monitoring.DISABLE


def _open_log(location: bytes) -> None:
    """Record into a mapped file, which survives SIGKILL and needs no descriptor that the product could close."""
    global _record
    _record = len  # A process that cannot create its log, because of a limit that a test has set, records nothing.
    with suppress(OSError, KeyError), open(f"{os.environ[LOG_VARIABLE]}/{os.getpid()}", "w+b") as file:
        file.truncate(LOG_BYTES)
        _record = mmap.mmap(file.fileno(), LOG_BYTES, trackfd=False).write
    _record(location)


def record_to(record: Callable[[bytes], object]) -> None:
    """Pass each location that this process reaches to `record`, as a line of text."""
    global _record
    _record = record


def start(record: Callable[[bytes], object] = _open_log) -> None:
    """Start recording. Forked children write to their own logs."""
    if sys.monitoring.get_tool(TOOL) is not None:  # Python reads the `.pth` files of a virtual environment twice.
        return
    record_to(record)
    os.register_at_fork(after_in_child=lambda: record_to(_open_log))
    events = sys.monitoring.events
    sys.monitoring.use_tool_id(TOOL, "tiers")
    callbacks = {events.PY_START: _enter, events.LINE: _line, events.BRANCH_LEFT: _branch, events.BRANCH_RIGHT: _branch}
    for event, callback in callbacks.items():
        sys.monitoring.register_callback(TOOL, event, callback)
    sys.monitoring.set_events(TOOL, events.PY_START)
