"""Tiered compilation: start with a quick build, and switch to optimized ones while a long search runs.

Most searches finish sooner than an optimizing compiler does. A model is therefore first compiled without optimization,
by TinyCC if that is installed, and attached to a copy of one optimized engine. A switch keeps the search's progress and
does not affect its result; see `model_code.h`."""

import ctypes
import re
from array import array
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.native.compilation import precompile
from oneleader.modelcheck.native.compilation.build import (
    OPTIMISED,
    QUICKLY_COMPILED,
    UNOPTIMISED,
    Build,
    CompilationError,
    Target,
    build_target,
    clamp_level,
    find_built,
    find_quick_compiler,
    load,
    make_engine_target,
)
from oneleader.modelcheck.native.compilation.program import Program
from oneleader.modelcheck.native.errors import BuildError
from oneleader.spec.immutable import immutable

OPTIMIZE_AFTER_CPU_SECONDS = {UNOPTIMISED: 0.0, QUICKLY_COMPILED: 0.7, OPTIMISED: 5.0}
"""How long searches run before each level is compiled. By then, it would have saved about its compilation time."""
PARTIAL_ORDER_DELAY_FACTOR = 10
"""With partial-order reduction, the last build takes longer to compile and saves only about a tenth of the search."""
GRAPH_DELAY_FACTOR = 2.5
"""A state graph spends more of its time in the optimized engine, so optimizing its model only halves that time."""
_MODEL_FUNCTION = re.compile(r"^API [^(]*?(search_\w+)\(", re.MULTILINE)


@immutable
class Tier:
    """One build of a program.

    Attributes:
        engine: The source of the engine's library, or an empty string if the target contains the engine.
        start: The initial state, if the build leaves it out so that all assignments of the constants share it.
    """

    target: Target
    after_cpu_seconds: float
    engine: str = ""
    start: bytes = b""


@dataclass
class SearchTime:
    """The CPU time of all searches of one program, because a series of short ones also deserves an optimized build."""

    seconds: float = 0.0


_search_times: defaultdict[int, SearchTime] = defaultdict(SearchTime)


def plan_tiers(program: Program, max_level: str = OPTIMISED) -> list[Tier]:
    """Return the builds of a program, from the quickest to compile to the fastest to run."""
    max_level = clamp_level(max_level)
    if not program.is_separable:
        return [Tier(Target(program.text, max_level), 0.0)]
    program = replace(program, loads_start=True) if program.has_constants else program
    start = array("Q", program.start).tobytes() if program.loads_start else b""
    model, engine, has_quick_compiler = program.model_unit, program.engine_unit, find_quick_compiler() is not None
    tiers = [
        Tier(Target(program.combined_unit, level), seconds, start=start)
        if level == OPTIMISED
        else Tier(Target(model, level, is_quick=level == UNOPTIMISED and has_quick_compiler), seconds, engine, start)
        for level, seconds in OPTIMIZE_AFTER_CPU_SECONDS.items()
        if level <= max_level
    ]
    if program.has_liveness and max_level >= QUICKLY_COMPILED:
        tiers[1] = replace(tiers[1], after_cpu_seconds=GRAPH_DELAY_FACTOR * tiers[1].after_cpu_seconds)
    if program.has_partial_order and max_level == OPTIMISED:
        tiers[-1] = replace(tiers[-1], after_cpu_seconds=PARTIAL_ORDER_DELAY_FACTOR * tiers[-1].after_cpu_seconds)
    return tiers


def load_tiered(
    program: Program, run: RunContext, *, expect_long_search: bool = False
) -> tuple[ctypes.CDLL, Optimizer]:
    """Load the tier with which a search should start. Raises BuildError."""
    tiers = plan_tiers(program, run.max_optimization)
    spent = _search_times[hash(tiers[0].target.text)]
    is_long = expect_long_search or spent.seconds > OPTIMIZE_AFTER_CPU_SECONDS[QUICKLY_COMPILED]
    if index := _choose_first_tier(tiers, is_long=is_long):
        with suppress(BuildError):  # The first build may be cached, and is still far faster than the Python engine.
            library = _load_tier(tiers[index], run)
            return library, Optimizer(library, tiers[index + 1 :], spent)
    first, *later = tiers
    try:
        library = _load_tier(first, run)
    except CompilationError as problem:
        if not first.target.is_quick:
            raise
        run.report(f"compiling a model again without TinyCC: {problem}")
        library = _load_tier(replace(first, target=replace(first.target, is_quick=False)), run)
    return library, Optimizer(library, [] if index else later, spent)


def _choose_first_tier(tiers: Sequence[Tier], *, is_long: bool) -> int:
    """Return the index of the best tier that is cached. A long search starts with an optimized one."""
    for index in range(len(tiers) - 1, 0, -1):
        target = tiers[index].target
        if (is_long and target.level == QUICKLY_COMPILED) or find_built(target) is not None:
            return index
    return 0


def _load_tier(tier: Tier, run: RunContext) -> ctypes.CDLL:
    """Return a library with the functions of the engine, which searches the tier's model."""
    path = build_target(tier.target, run)
    model = load(path, tier.start)
    if not tier.engine:
        return model
    engine = load(precompile.finish_build(make_engine_target(tier.engine), run), owner=(path, tier.start))
    engine.engine_attach(_prepare_model(model, engine))
    for name in _MODEL_FUNCTION.findall(tier.target.text):  # Partial-order reduction has functions of its own.
        setattr(engine, name, getattr(model, name))
    return engine


def _prepare_model(model: ctypes.CDLL, engine: ctypes.CDLL) -> ctypes.c_void_p:
    """Let a model call an engine unless it contains its own, and return the model's table."""
    if hasattr(model, "model_code_bind"):
        engine.engine_code.restype = ctypes.c_void_p
        model.model_code_bind(ctypes.c_void_p(engine.engine_code()))
    model.model_code_init.restype = ctypes.c_void_p
    return ctypes.c_void_p(model.model_code_init())


def offer_build(engine: ctypes.CDLL, path: Path, start: bytes) -> None:
    """Switch the searches of an engine to another build of its model. Raises CompilationError."""
    engine.model_code_offer(_prepare_model(load(path, start, owner=engine), engine))


class Optimizer:
    """A background compiler that builds the remaining tiers of a library in turn, and switches its searches to each."""

    def __init__(self, library: ctypes.CDLL, tiers: Sequence[Tier] = (), spent: SearchTime | None = None) -> None:
        self._library = library
        self._tiers = list(tiers)
        self._build: Build | None = None
        self._spent = spent or SearchTime()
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
        self._spent.seconds += cpu_seconds

    def poll(self) -> None:
        """Start the next build if it is due, or switch to it if it is finished."""
        if not self._users or not self._tiers or self._spent.seconds < self._tiers[0].after_cpu_seconds:
            return
        if self._build is None:
            self._build = Build(self._tiers[0].target)
        if not self._build.poll():
            return
        build, self._build = self._build, None
        tier = self._tiers.pop(0)
        with suppress(BuildError):  # The current build gives the same result.
            offer_build(self._library, build.wait(), tier.start)
