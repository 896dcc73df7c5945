"""Prepare and compile models before they are needed, so that compilers run in parallel with each other and Python.

This is only an optimization. Outside of `allow_precompilation`, every model is prepared and compiled when it is needed.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

from oneleader.modelcheck.native.build import Build, Target, build_target

T = TypeVar("T")

MAX_RUNNING_BUILDS = 2 * (os.cpu_count() or 1)


@dataclass
class _Scope:
    cleanup: ExitStack
    builds: dict[Target, Build] = field(default_factory=dict)
    results: list[tuple[object, Any]] = field(default_factory=list)  # a list, because models are not hashable


_scope: ContextVar[_Scope | None] = ContextVar("_scope", default=None)

# A forked process cannot wait for its parent's compilers.
os.register_at_fork(after_in_child=lambda: _scope.set(None))


@contextmanager
def allow_precompilation() -> Iterator[None]:
    """Allow `start_build` in the block, and stop the compilers that are still running at its end.

    A nested block is part of the outer one."""
    with ExitStack() as cleanup:
        if _scope.get() is None:
            cleanup.callback(_scope.reset, _scope.set(_Scope(cleanup)))
        yield


def can_start_build() -> bool:
    scope = _scope.get()
    return scope is not None and sum(not build.poll() for build in scope.builds.values()) < MAX_RUNNING_BUILDS


def start_build(target: Target) -> None:
    """Start compiling in the background. `finish_build` reports any error."""
    scope = _scope.get()
    if scope is not None and target not in scope.builds:
        scope.builds[target] = scope.cleanup.enter_context(Build(target))
        scope.builds[target].poll()


def is_started(target: Target) -> bool:
    scope = _scope.get()
    return scope is not None and target in scope.builds


def finish_build(target: Target) -> Path:
    """Return the library of a target, whether or not its build was started.

    Raises CompilerNotFoundError or CompilationError.
    """
    scope = _scope.get()
    if scope is None or target not in scope.builds:
        return build_target(target)
    with scope.builds.pop(target) as build:
        return build.wait()


def prepare(key: object, compute: Callable[[], T]) -> T:
    """Return `compute()`, and save the result for the next `take_prepared` with an equal key."""
    result = take_prepared(key, compute)
    if (scope := _scope.get()) is not None:
        scope.results.append((key, result))
    return result


def take_prepared(key: object, compute: Callable[[], T]) -> T:
    """Return the result that `prepare` saved for `key`, or else `compute()`."""
    scope = _scope.get()
    results = [] if scope is None else scope.results
    for index, (saved_key, _) in enumerate(results):
        if saved_key == key:
            result: T = results.pop(index)[1]
            return result
    return compute()
