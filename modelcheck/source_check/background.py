"""Run the source check beside other work, and remember that a typed form has passed it."""

from __future__ import annotations

import json
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, replace
from itertools import islice
from typing import Any

from oneleader.build_id import build_id
from oneleader.modelcheck.base.earlier_runs import RESULTS, Store, is_reuse_enabled
from oneleader.modelcheck.base.jobs import can_fork, start_job
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.checkpoint.serialization import digest
from oneleader.modelcheck.source_check.result import TYPED_FORM, SourceCheck
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import renumber_locals

MIN_FORKED_CHARACTERS = 1_500
"""The length of a spec from which its check takes longer than starting a process."""
MAX_REMEMBERED = 1_000
FURTHER_CHECKS = Store("encoding-checks", max_entries=2_000)

_passed: dict[str, SourceCheck] = {}
"""The results of this process, by `fingerprint`."""
_passed_keys: set[str] = set()
"""The keys with which `run_check_once` has succeeded in this process."""


def fingerprint(protocol: Protocol) -> str:
    """Return a hash of a typed form and its text. It ignores the name of the file, and the numbering of locals."""
    return digest(renumber_locals(replace(protocol, source=replace(protocol.source, name=""))))


def check_source(protocol: Protocol, form_name: str = TYPED_FORM, lines: frozenset[int] | None = None) -> SourceCheck:
    """Call `compare_with_text`, unless this build has done that before. Raises SourceMismatchError."""
    key = fingerprint(protocol) + ("" if lines is None else str(sorted(lines)))
    return _recall(key) or _remember(key, _import_comparison()(protocol, form_name, lines))


def has_passed(key: str) -> bool:
    """Return whether `run_check_once` has succeeded with a key in this build."""
    return key in _passed_keys or (is_reuse_enabled() and bool(FURTHER_CHECKS.load(_name_entry(key))))


def run_check_once(key: str, check: Callable[[], None]) -> None:
    """Run a further check, which raises if it fails, unless one with this key has passed in this build."""
    if not has_passed(key):
        check()
    mark_passed(key)


def mark_passed(key: str) -> None:
    """Record that a further check has passed, possibly in another process."""
    if is_reuse_enabled() and not has_passed(key):
        FURTHER_CHECKS.save(_name_entry(key), "passed")
    if len(_passed_keys) >= MAX_REMEMBERED:
        _passed_keys.clear()
    _passed_keys.add(key)


@contextmanager
def check_source_beside(
    protocol: Protocol, run: RunContext, further: Sequence[Callable[[], None]] = ()
) -> Iterator[Callable[..., SourceCheck]]:
    """Start `check_source`, and provide a function that waits for it. Call that before showing any verdict.

    The block also waits when it ends, even with an error, which a wrong typed form may have caused.

    The `further` functions anticipate calls of `run_check_once`. They run afterwards if there is a second process, and
    their errors are ignored. The provided function also waits for those of them that it is given.
    """
    key = fingerprint(protocol)
    if (_recall(key) is not None and not further) or not _may_fork(protocol, run):
        result = check_source(protocol)
        yield lambda *_: result
        return

    def work(emit: Callable[[Any], None], _: RunContext) -> None:
        emit(check_source(protocol))
        for function in further:
            known = set(_passed_keys)
            with suppress(Exception):
                function()
            emit(_passed_keys - known)

    with start_job(work, run) as job:
        results: list[Any] = []

        def read_result(index: int) -> Any:
            if job is not None and len(results) <= index:
                results.extend(islice(job.follow(run.without_deadline()), index + 1 - len(results)))
            return results[index] if index < len(results) else None

        def wait(*needed: Callable[[], None]) -> SourceCheck:
            if key not in _passed and (passed := read_result(0)) is not None:
                _remember(key, passed)
            # Without a result from the job, this finds the difference again and raises it.
            result = _passed.get(key) or check_source(protocol)
            for function in needed:
                _passed_keys.update(read_result(1 + further.index(function)) or ())
            return result

        try:
            yield wait
        except Exception:
            wait()
            raise
        if not run.is_cancelled:
            wait()


def _import_comparison() -> Callable[..., SourceCheck]:
    from oneleader.modelcheck.source_check.compare import compare_with_text  # A cached result does not need it.

    return compare_with_text


def may_fork(run: RunContext) -> bool:
    """Return whether a check may run in a job. Elsewhere than on Linux, a plain `check` or `generate` does not fork."""
    return sys.platform == "linux" and threading.current_thread() is threading.main_thread() and can_fork(run)


def _may_fork(protocol: Protocol, run: RunContext) -> bool:
    return len(protocol.source.text) >= MIN_FORKED_CHARACTERS and may_fork(run)


def _recall(key: str) -> SourceCheck | None:
    if key not in _passed and is_reuse_enabled() and (stored := RESULTS.load(_name_entry(key))) is not None:
        _passed[key] = _decode(stored)
    return _passed.get(key)


def _decode(text: str) -> SourceCheck:
    result = SourceCheck(**json.loads(text))
    return replace(result, one_way_lines=tuple(result.one_way_lines), rewrites=tuple(result.rewrites))


def _remember(key: str, result: SourceCheck) -> SourceCheck:
    if len(_passed) >= MAX_REMEMBERED:
        _passed.clear()
    _passed[key] = result
    if is_reuse_enabled():
        RESULTS.save(_name_entry(key), json.dumps(asdict(result)))
    return result


def _name_entry(key: str) -> str:
    return f"source check {build_id()} {key}"
