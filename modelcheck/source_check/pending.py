"""Put off the checks of a translation until a verdict needs them, and run them on an idle core meanwhile.

The code that relies on a translation calls `require_check`. By default the check runs at once, so no caller can forget
it. A caller that may not need the check, because it may find a counterexample, opens `defer_checks` instead.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import cache, partial

from oneleader.modelcheck.base.run import OutOfTimeError, PendingChecks, RunContext
from oneleader.modelcheck.source_check.background import (
    anticipate,
    check_source,
    fingerprint,
    has_passed,
    may_fork,
    run_check_once,
)
from oneleader.modelcheck.source_check.result import SourceCheck, SourceMismatchError
from oneleader.spec.protocol import Protocol

MIN_FORKED_CHARACTERS = 1_500
"""The length of a spec from which its source check takes longer than starting a process."""


def is_deferring(run: RunContext) -> bool:
    """Return whether a caller has opened `defer_checks`, and is therefore responsible for waiting."""
    return _get_pending(run) is not None


@contextmanager
def defer_checks(run: RunContext) -> Iterator[RunContext]:
    """Provide a context whose checks wait for `wait_for_checks`. The outermost block abandons those that remain.

    After an error, which a wrong translation may have caused, that block waits for them instead.
    """
    if is_deferring(run):
        yield run
        return
    with ExitStack() as cleanup:
        deferring = replace(run, pending=PendingChecks(cleanup))
        try:
            yield deferring
        except SourceMismatchError, OutOfTimeError:
            raise
        except Exception:
            wait_for_checks(deferring)
            raise


@contextmanager
def check_source_beside(
    protocol: Protocol, run: RunContext, further: Sequence[Callable[[], None]] = ()
) -> Iterator[Callable[..., SourceCheck]]:
    """Start `check_source`, and provide a function that waits for it. Call that before showing any verdict.

    Even a counterexample depends on the typed form, so the block also waits when it ends, with or without an error.
    The `further` functions are passed to `anticipate`. The provided function also waits for those that it is given.
    """
    check = cache(partial(check_source, protocol))
    has_work = further or not has_passed(fingerprint(protocol))
    if not (has_work and len(protocol.source.text) >= MIN_FORKED_CHARACTERS and may_fork(run)):
        check()
        yield lambda *_: check()
        return
    functions: list[Callable[[], object]] = [check, *further]
    with anticipate(functions, run) as child:

        def wait(*needed: Callable[[], None]) -> SourceCheck:
            child.wait(1 + max(map(functions.index, needed), default=0), run)
            return check()

        try:
            yield wait
        except Exception:
            wait()
            raise
        if not run.is_cancelled:
            wait()


def require_check(key: str, check: Callable[[], None], run: RunContext, *, is_long: bool) -> None:
    """Arrange for a call of `run_check_once` before the next verdict. Only a check that `is_long` is worth a fork."""
    if (pending := _get_pending(run)) is None:
        run_check_once(key, check)
    elif key not in pending.checks and not has_passed(key):
        pending.checks[key] = check
        if is_long:
            _start_children(pending, run)


def wait_for_checks(run: RunContext) -> None:
    """Finish the deferred checks, even after the deadline. Raises SourceMismatchError."""
    if (pending := _get_pending(run)) is None:
        return
    while pending.checks:
        key = min(pending.checks, key=pending.children.__contains__)
        if pending.children and key not in pending.children:
            _start_children(pending, run, reserved=key)
        _finish(pending, key, run)
    while pending.followers:
        pending.followers.pop()()


def call_after_checks(follower: Callable[[], None], run: RunContext) -> None:
    """Call a function once the checks so far have passed, and never if they fail or are abandoned."""
    if (pending := _get_pending(run)) is not None and pending.checks:
        pending.followers.append(follower)
    else:
        follower()


def _get_pending(run: RunContext) -> PendingChecks | None:
    """Return the deferred checks. A forked worker cannot leave its own checks to its parent."""
    return run.pending if run.pending is not None and run.pending.process_id == os.getpid() else None


def _start_children(pending: PendingChecks, run: RunContext, reserved: str | None = None) -> None:
    """Collect the children that have succeeded, and give each free core a check other than the `reserved` one."""
    for key, (child, _) in list(pending.children.items()):
        child.poll()
        if has_passed(key):
            _finish(pending, key, run)
    for key, check in pending.checks.items():
        if key != reserved and key not in pending.children and len(pending.children) < run.jobs and may_fork(run):
            cleanup = pending.cleanup.enter_context(ExitStack())
            child = cleanup.enter_context(anticipate([partial(run_check_once, key, check)], run))
            pending.children[key] = child, cleanup


def _finish(pending: PendingChecks, key: str, run: RunContext) -> None:
    if key in pending.children:
        child, cleanup = pending.children.pop(key)
        with cleanup:
            child.wait(1, run)
    run_check_once(key, pending.checks[key])  # Unless a child has passed it, this finds the difference and raises it.
    del pending.checks[key]
