"""Run the source check beside other work, and remember that a typed form has passed it."""

from __future__ import annotations

import hashlib
import json
import re
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, replace

from oneleader.build_id import build_id
from oneleader.modelcheck.base.earlier_runs import is_reuse_enabled, load_entry, store_entry
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.source_check.result import TYPED_FORM, SourceCheck
from oneleader.spec.protocol import Protocol

MIN_FORKED_CHARACTERS = 1_500
"""The length of a spec from which its check takes longer than starting a process."""
MAX_REMEMBERED = 1_000

_passed: dict[str, SourceCheck] = {}
"""The results of this process, by `fingerprint`."""


def fingerprint(protocol: Protocol) -> str:
    """Return a hash of a typed form and its text. It ignores the name of the file, and the numbering of locals."""
    numbers: dict[str, int] = {}
    text = repr(protocol).replace(repr(protocol.source), protocol.source.sha256, 1)
    text = re.sub(r"identity=(-?\d+)", lambda match: str(numbers.setdefault(match[1], len(numbers))), text)
    text = re.sub(r"frozenset\(\{(.*?)\}\)", lambda match: str(sorted(match[1].split(", "))), text)
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()


def check_source(protocol: Protocol, form_name: str = TYPED_FORM, lines: frozenset[int] | None = None) -> SourceCheck:
    """Call `compare_with_text`, unless this build has done that before. Raises SourceMismatchError."""
    key = fingerprint(protocol) + ("" if lines is None else str(sorted(lines)))
    return _recall(key) or _remember(key, _import_comparison()(protocol, form_name, lines))


@contextmanager
def check_source_beside(protocol: Protocol, run: RunContext) -> Iterator[Callable[[], SourceCheck]]:
    """Start `check_source`, and provide a function that waits for it. Call that before showing any verdict.

    The block also waits when it ends, even with an error, which a wrong typed form may have caused.
    """
    key = fingerprint(protocol)
    if _recall(key) is not None or not _may_fork(protocol, run):
        result = check_source(protocol)
        yield lambda: result
        return
    from concurrent.futures.process import BrokenProcessPool  # These are slow to import, and a later run needs neither.

    from oneleader.modelcheck.base.executor import process_pool

    with ExitStack() as worker:
        future = worker.enter_context(process_pool(1)).submit(_import_comparison(), protocol)

        def wait() -> SourceCheck:
            if key in _passed:
                return _passed[key]
            try:
                return _remember(key, run.without_deadline().wait(future))
            except BrokenProcessPool:
                return check_source(protocol)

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


def _may_fork(protocol: Protocol, run: RunContext) -> bool:
    if len(protocol.source.text) < MIN_FORKED_CHARACTERS or run.jobs == 1 or sys.platform != "linux":
        return False
    from multiprocessing import current_process

    return threading.current_thread() is threading.main_thread() and not current_process().daemon


def _recall(key: str) -> SourceCheck | None:
    if key not in _passed and is_reuse_enabled() and (stored := load_entry(_name_entry(key))) is not None:
        result = SourceCheck(**json.loads(stored))
        _passed[key] = replace(result, one_way_lines=tuple(result.one_way_lines), rewrites=tuple(result.rewrites))
    return _passed.get(key)


def _remember(key: str, result: SourceCheck) -> SourceCheck:
    if len(_passed) >= MAX_REMEMBERED:
        _passed.clear()
    _passed[key] = result
    if is_reuse_enabled():
        store_entry(_name_entry(key), json.dumps(asdict(result)))
    return result


def _name_entry(key: str) -> str:
    return f"source check {build_id()} {key}"
