"""Tiered compilation: start with a quick build, and switch to optimized ones while a long search runs.

Most searches finish sooner than an optimizing compiler does. The switch keeps the search's progress and does not affect
its result; see `model_code.h`."""

from __future__ import annotations

import ctypes
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from oneleader.modelcheck.native import precompile
from oneleader.modelcheck.native.build import (
    OPTIMISED,
    QUICKLY_COMPILED,
    UNOPTIMISED,
    Build,
    CompilationError,
    CompilerNotFoundError,
    Target,
    clamp_level,
    find_built,
    load,
)
from oneleader.modelcheck.native.program import Program
from oneleader.spec.immutable import immutable

OPTIMIZE_AFTER_CPU_SECONDS = {UNOPTIMISED: 0.0, QUICKLY_COMPILED: 0.25, OPTIMISED: 5.0}
"""How long searches run before each level is compiled. By then, it would have saved about its compilation time."""


@immutable
class Tier:
    target: Target
    after_cpu_seconds: float


def plan_tiers(program: Program, max_level: str = OPTIMISED) -> list[Tier]:
    """Return the builds of a program, from the quickest to compile to the fastest to run."""
    max_level = clamp_level(max_level)
    if not program.is_separable:
        return [Tier(Target(program.text, max_level), 0.0)]
    model, engine = program.model_unit, program.engine_unit
    return [
        Tier(Target(program.combined_unit, level) if level == OPTIMISED else Target(model, level, engine), seconds)
        for level, seconds in OPTIMIZE_AFTER_CPU_SECONDS.items()
        if level <= max_level
    ]


def precompile_tier(tiers: Sequence[Tier], *, expect_long_search: bool = False) -> None:
    """Start the build that `load_tiered` will need. Raises CompilerNotFoundError."""
    precompile.start_build(tiers[_first_tier(tiers, expect_long_search)].target)


def load_tiered(tiers: Sequence[Tier], *, expect_long_search: bool = False) -> tuple[ctypes.CDLL, Optimizer]:
    """Load the tier with which a search should start. Raises CompilerNotFoundError or CompilationError."""
    index = _first_tier(tiers, expect_long_search)
    library = load(precompile.finish_build(tiers[index].target))
    return library, Optimizer(library, tiers[index + 1 :])


def _first_tier(tiers: Sequence[Tier], expect_long_search: bool) -> int:
    """Choose the best tier that is cached or being compiled. Failing that, only a short search starts unoptimized."""
    for index in range(len(tiers) - 1, 0, -1):
        if precompile.is_started(tiers[index].target) or find_built(tiers[index].target) is not None:
            return index
    return min(int(expect_long_search), len(tiers) - 1)


class Optimizer:
    """A background compiler that builds the remaining tiers of a library in turn, and switches its searches to each."""

    def __init__(self, library: ctypes.CDLL, tiers: Sequence[Tier] = ()) -> None:
        self._library = library
        self._tiers = list(tiers)
        self._build: Build | None = None
        self._cpu_seconds = 0.0
        self._users = 0

    @contextmanager
    def activate(self) -> Iterator[None]:
        """Allow compilation in the block. Blocks can be nested, and the outermost one stops the compiler."""
        self._users += 1
        try:
            yield
        finally:
            self._users -= 1
            if not self._users and self._build is not None:
                build, self._build = self._build, None
                with build:
                    build.poll()  # caches the library if it is finished

    def record(self, cpu_seconds: float) -> None:
        """Count time that was spent searching."""
        self._cpu_seconds += cpu_seconds

    def poll(self) -> None:
        """Start the next build if it is due, or switch to it if it is finished."""
        if not self._users or not self._tiers or self._cpu_seconds < self._tiers[0].after_cpu_seconds:
            return
        if self._build is None:
            self._build = Build(self._tiers[0].target)
        if not self._build.poll():
            return
        build, self._build = self._build, None
        del self._tiers[0]
        try:
            faster = load(build.wait())
        except (CompilerNotFoundError, CompilationError):
            return  # the current build gives the same result
        faster.model_code_get.restype = ctypes.c_void_p
        self._library.model_code_offer(ctypes.c_void_p(faster.model_code_get()))
