"""Run each check of a translation only once, and anticipate such checks in another process. See also `pending`."""

import json
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, replace
from itertools import islice
from typing import Any

from oneleader.build_id import build_id
from oneleader.modelcheck.base.jobs import Job, can_fork, start_job
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import Store, is_reuse_enabled
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.source_check.result import TYPED_FORM, SourceCheck
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import renumber_locals

MAX_REMEMBERED = 1_000
PASSED_CHECKS = Store("encoding-checks", max_entries=2_000)
"""The results of every kind of self-check. Under a new name, nothing would evict the existing files."""

_passed: dict[str, str] = {}
"""The results of the checks that this process knows to have passed, as JSON."""


def fingerprint(protocol: Protocol) -> str:
    """Return a hash of a typed form and its text. It ignores the name of the file, and the numbering of locals."""
    return digest(renumber_locals(replace(protocol, source=replace(protocol.source, name=""))))


def check_source(protocol: Protocol, form_name: str = TYPED_FORM, lines: frozenset[int] | None = None) -> SourceCheck:
    """Call `compare_with_text`, unless this build has done that before. Raises SourceMismatchError."""
    key = fingerprint(protocol) + ("" if lines is None else str(sorted(lines)))
    result = SourceCheck(**run_check_once(key, lambda: asdict(_import_comparison()(protocol, form_name, lines))))
    return replace(result, one_way_lines=tuple(result.one_way_lines), rewrites=tuple(result.rewrites))


def has_passed(key: str) -> bool:
    """Return whether `run_check_once` has succeeded with a key in this build."""
    return _recall(key) is not None


def run_check_once(key: str, check: Callable[[], object]) -> Any:
    """Run a check, which raises if it fails, unless one with this key has passed in this build.

    Return its result, from now or then, after a round trip through JSON.
    """
    if (text := _recall(key)) is None:
        _remember(key, text := json.dumps(check()))
        if is_reuse_enabled():
            PASSED_CHECKS.save(_name_entry(key), text)
    return json.loads(text)


class Anticipation:
    """A process that calls some functions in order, and hands over the checks that pass in them.

    It decides nothing. Its parent still calls `run_check_once`, which raises the error of a check that has not passed.
    """

    def __init__(self, job: Job[dict[str, str]] | None) -> None:
        self._job = job
        self._finished_count = 0

    def poll(self) -> None:
        """Take over the results so far."""
        if self._job is not None:
            self._adopt(self._job.take())

    def wait(self, count: int, run: RunContext) -> None:
        """Wait until `count` functions have returned or the process has ended, even after the deadline."""
        if self._job is not None and self._finished_count < count:
            self._adopt(islice(self._job.follow(run.without_deadline()), count - self._finished_count))

    def _adopt(self, results: Iterable[dict[str, str]]) -> None:
        for passed in results:
            self._finished_count += 1
            for key, text in passed.items():
                _remember(key, text)


@contextmanager
def anticipate(functions: Sequence[Callable[[], object]], run: RunContext) -> Iterator[Anticipation]:
    """Call functions that use `run_check_once` in a job, and ignore their errors. Test `may_fork` first."""

    def work(emit: Callable[[dict[str, str]], None], _: RunContext) -> None:
        for function in functions:
            known = set(_passed)
            with suppress(Exception):
                function()
            emit({key: text for key, text in _passed.items() if key not in known})

    with start_job(work, run) as job:
        yield Anticipation(job)


def _import_comparison() -> Callable[..., SourceCheck]:
    from oneleader.modelcheck.source_check.compare import compare_with_text  # A cached result does not need it.

    return compare_with_text


def may_fork(run: RunContext) -> bool:
    """Return whether a check may run in a job. Elsewhere than on Linux, a plain `check` or `generate` does not fork."""
    return sys.platform == "linux" and threading.current_thread() is threading.main_thread() and can_fork(run)


def _recall(key: str) -> str | None:
    text = _passed.get(key)
    if text is None and is_reuse_enabled() and (text := PASSED_CHECKS.load(_name_entry(key))) is not None:
        _remember(key, text)
    return text


def _remember(key: str, text: str) -> None:
    if len(_passed) >= MAX_REMEMBERED:
        _passed.clear()
    _passed[key] = text


def _name_entry(key: str) -> str:
    return f"source check {build_id()} {key}"
