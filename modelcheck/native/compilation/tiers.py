"""Tiered compilation: start with a quick build, and switch to optimized ones while a long search runs.

Most searches finish sooner than an optimizing compiler does. The quick build is parameterized, so all searches of one
spec and size share it. The later builds are specialized for one search. A switch keeps the search's progress and does
not affect its result; see `model_code.h`."""

from __future__ import annotations

import ctypes
from array import array
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.native.compilation import precompile
from oneleader.modelcheck.native.compilation.build import (
    OPTIMISED,
    QUICKLY_COMPILED,
    UNOPTIMISED,
    Build,
    Target,
    clamp_level,
    find_built,
    load,
)
from oneleader.modelcheck.native.compilation.program import Program
from oneleader.modelcheck.native.errors import BuildError
from oneleader.spec.immutable import immutable

OPTIMIZE_AFTER_CPU_SECONDS = {UNOPTIMISED: 0.0, QUICKLY_COMPILED: 0.25, OPTIMISED: 5.0}
"""How long searches run before each level is compiled. By then, it would have saved about its compilation time."""
PARTIAL_ORDER_DELAY_FACTOR = 10
"""With partial-order reduction, the last build takes longer to compile and saves only about a tenth of the search."""
SPECIALIZE_AFTER_CPU_SECONDS = 0.75
"""The least such time for a search that starts at `PRECOMPILED_LEVEL`, which gains less from another build."""
PRECOMPILED_LEVEL = "-Og"
"""The level of a parameterized build in the background. It runs nearly as fast as -O1, and compiles twice as fast."""


@immutable
class Tier:
    target: Target
    after_cpu_seconds: float
    parameters: bytes = b""
    """The run-time parameters, if the build is parameterized."""
    start: bytes = b""
    """The initial state, if the build is specialized in everything else, so that all assignments share it."""


def plan_tiers(program: Program, max_level: str = OPTIMISED) -> list[Tier]:
    """Return the builds of a program, from the quickest to compile to the fastest to run."""
    max_level = clamp_level(max_level)
    if not program.is_separable:
        return [Tier(Target(program.text, max_level), 0.0)]
    specialized = replace(program, loads_start=True) if program.has_constants else program
    start = array("Q", program.start).tobytes() if specialized.loads_start else b""
    model, engine = specialized.model_unit, program.engine_unit
    tiers = [
        Tier(
            Target(specialized.combined_unit, level) if level == OPTIMISED else Target(model, level, engine),
            seconds,
            start=start,
        )
        for level, seconds in OPTIMIZE_AFTER_CPU_SECONDS.items()
        if level <= max_level
    ]
    if program.has_partial_order and max_level == OPTIMISED:
        tiers[-1] = replace(tiers[-1], after_cpu_seconds=PARTIAL_ORDER_DELAY_FACTOR * tiers[-1].after_cpu_seconds)
    if program.is_shared:
        text, parameters = program.shared_unit
        levels = (UNOPTIMISED,) if max_level == UNOPTIMISED else (UNOPTIMISED, PRECOMPILED_LEVEL)
        tiers[:1] = [Tier(Target(text, level, engine), 0.0, parameters) for level in levels]
    return tiers


def precompile_shared(program: Program, run: RunContext) -> None:
    """Start compiling the parameterized library of a program."""
    tiers = plan_tiers(program, run.max_optimization)
    precompile.start_build(next(tier.target for tier in reversed(tiers) if tier.parameters), run)


def precompile_specialized(program: Program, run: RunContext) -> None:
    """Start the first optimized build of a program, unless it is cached. Raises CompilerNotFoundError."""
    tiers = plan_tiers(program, run.max_optimization)
    precompile.start_build(tiers[_first_tier(tiers, run, expect_long_search=True)].target, run)


def load_tiered(
    program: Program, run: RunContext, *, expect_long_search: bool = False
) -> tuple[ctypes.CDLL, Optimizer]:
    """Load the tier with which a search should start. Raises BuildError."""
    tiers = plan_tiers(program, run.max_optimization)
    index = _first_tier(tiers, run, expect_long_search=expect_long_search)
    first = tiers[index]
    library = load(precompile.finish_build(first.target, run), first.parameters or first.start)
    if hasattr(library, "model_code_init"):
        library.model_code_init()
    delay = SPECIALIZE_AFTER_CPU_SECONDS if first.target.level == PRECOMPILED_LEVEL else 0.0
    later = [
        replace(tier, after_cpu_seconds=max(tier.after_cpu_seconds, delay))
        for tier in tiers[index + 1 :]
        if not tier.parameters
    ]
    return library, Optimizer(library, later)


def _first_tier(tiers: Sequence[Tier], run: RunContext, *, expect_long_search: bool) -> int:
    """Choose the best tier that is cached or being compiled. A long search starts with an optimized one."""
    for index in range(len(tiers) - 1, 0, -1):
        target = tiers[index].target
        is_required = expect_long_search and target.level == QUICKLY_COMPILED
        if is_required or precompile.is_started(target, run) or find_built(target) is not None:
            return index
    return 0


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
        tier = self._tiers.pop(0)
        try:
            faster = load(build.wait(), tier.start)
        except BuildError:
            return  # the current build gives the same result
        faster.model_code_init.restype = ctypes.c_void_p
        self._library.model_code_offer(ctypes.c_void_p(faster.model_code_init()))
