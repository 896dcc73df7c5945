"""Run a compiled search in-process through ctypes, and convert its results to Python objects."""

import ctypes
import time
from collections.abc import Callable
from contextlib import ExitStack
from ctypes import byref, c_double, c_uint32, c_uint64, c_void_p
from dataclasses import field
from functools import partial
from typing import Self

from oneleader.modelcheck.analysis.reductions import Reductions, compute_reductions
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.signals import intercept_interrupts
from oneleader.modelcheck.evidence.outcome import Hit, Limits, Outcome, Progress, Status
from oneleader.modelcheck.native.compilation.build import OPTIMISED, build, load
from oneleader.modelcheck.native.compilation.tiers import Optimizer, load_tiered
from oneleader.modelcheck.native.errors import NativeError
from oneleader.modelcheck.native.generation.emit import ModelSource, emit
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.native.states.packing import pack, unpack
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.spec.immutable import immutable

Words = tuple[int, ...]
SHORT_SEARCH_STATES = 200_000
"""A plain search with this limit on states would end before an optimized build is ready."""


class SearchOptions(ctypes.Structure):
    _fields_ = [
        ("memory_bytes", c_uint64),
        ("seconds", c_double),
        ("threads", c_uint32),
        ("max_depth", c_uint32),
        ("stop_at_violation", c_uint32),
        ("keep_levels", c_uint32),
        ("max_states", c_uint64),
    ]


class _Progress(ctypes.Structure):
    _fields_ = [
        ("states", c_uint64),
        ("steps", c_uint64),
        ("frontier", c_uint64),
        ("depth", c_uint64),
        ("table_bytes", c_uint64),
    ]


@immutable
class Explorer:
    """A compiled model. Its states are packed words, which `decode` converts to states of the reference semantics."""

    emitted: ModelSource
    core: ctypes.CDLL = field(repr=False)
    optimizer: Optimizer = field(repr=False)

    @property
    def model(self) -> Model:
        return self.emitted.layout.model

    @property
    def reductions(self) -> Reductions:
        return self.emitted.reductions

    def decode(self, words: Words) -> State:
        return unpack(self.emitted.layout, words)

    def encode(self, state: State) -> Words:
        return pack(self.emitted.layout, state)

    def canonicalise(self, words: Words) -> Words:
        """Return the representative of a state's equivalence class under the reductions."""
        array = c_uint64 * len(words)
        out = array()
        self.core.search_canonical(array(*words), out)
        return tuple(out)

    def successors(self, words: Words | None) -> list[Words]:
        """Return the canonical successor for each step that changes the state, or the initial state for None."""
        width = self.emitted.layout.words
        state = None if words is None else (c_uint64 * width)(*words)
        capacity = 256
        while True:
            out = (c_uint64 * (capacity * width))()
            steps = (c_uint32 * capacity)()
            count = self.core.search_successors(state, out, steps, capacity)
            if count == 2**64 - 1:
                raise MemoryError
            if count <= capacity:
                return [tuple(out[i * width : (i + 1) * width]) for i in range(count)]
            capacity = count


def build_explorer(model: Model, reductions: Reductions | None = None, run: RunContext = DEFAULT_RUN) -> Explorer:
    """Compile a model, or load it from the cache. By default, all applicable reductions are used.

    Raises:
        UnsupportedModelError: The native engine cannot represent the model.
        CompilerNotFoundError: No C compiler was found.
        CompilationError: The generated code did not compile.
    """
    return compile_tiered(emit(model, compute_reductions(model) if reductions is None else reductions), run)


def compile_model(emitted: ModelSource, level: str = OPTIMISED, run: RunContext = DEFAULT_RUN) -> Explorer:
    """Compile a model as one translation unit at a fixed level. Raises BuildError."""
    library = load(build(emitted.text, level, run))
    return _bind(emitted, library, Optimizer(library))


def compile_tiered(
    emitted: ModelSource, run: RunContext = DEFAULT_RUN, *, expect_long_search: bool = False
) -> Explorer:
    """Compile a model quickly, and optimize it during long searches.

    Raises BuildError.
    """
    return _bind(emitted, *load_tiered(emitted.program, run, expect_long_search=expect_long_search))


def _bind(emitted: ModelSource, library: ctypes.CDLL, optimizer: Optimizer) -> Explorer:
    declare_functions(library, "engine.h")
    declare_functions(library, "search.c")
    return Explorer(emitted, library, optimizer)


class NumberOverflowError(NativeError):
    """A number in the search overflowed 64 bits."""


def run_cancellable(
    call: Callable[[], int],
    cancel: Callable[[], None],
    run: RunContext,
    optimizer: Optimizer,
    watch: Callable[[], None] | None = None,
    every: float = 0.2,
    cancelled_code: int = Status.CANCELLED.value,
) -> int:
    """Call `run.call_native`. Meanwhile, poll `optimizer`, and call `watch` every `every` seconds.

    Raises:
        KeyboardInterrupt: The result would hide a Ctrl-C, because the call or the run has ended for another reason.
    """
    is_interrupted = False
    watch_at = time.monotonic() + every
    cpu_seconds = time.process_time()

    def poll() -> None:
        nonlocal watch_at, cpu_seconds
        previous, cpu_seconds = cpu_seconds, time.process_time()
        optimizer.record(cpu_seconds - previous)
        optimizer.poll()
        if watch is not None and time.monotonic() >= watch_at:
            watch()
            watch_at = time.monotonic() + every

    def interrupt() -> None:
        nonlocal is_interrupted
        is_interrupted = True
        cancel()

    with intercept_interrupts(interrupt):
        optimizer.poll()  # for a long series of short calls
        result = run.call_native(call, cancel, poll)
    optimizer.record(time.process_time() - cpu_seconds)
    if is_interrupted and (result != cancelled_code or run.is_expired):
        raise KeyboardInterrupt
    return result


class NativeSearch:
    """A single breadth-first search of a compiled model. Use it as a context manager to free its state table."""

    resume_remarks: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()

    def __init__(self, explorer: Explorer, limits: Limits) -> None:
        self.explorer = explorer
        self._run = limits.run
        self._is_short = 0 < limits.max_states <= SHORT_SEARCH_STATES and not explorer.reductions.partial_order
        self._cleanup = ExitStack()
        options = SearchOptions(
            memory_bytes=limits.memory_bytes,
            seconds=limits.seconds,
            threads=limits.threads,
            max_depth=2**32 - 1 if limits.max_depth is None else limits.max_depth,
            stop_at_violation=int(limits.stop_at_violation),
            max_states=limits.max_states,
        )
        self._search = c_void_p(explorer.core.search_new(byref(options)))
        if self._search.value is None:
            raise MemoryError("not enough memory to start the search")

    def __enter__(self) -> Self:
        if not self._is_short:
            self._cleanup.enter_context(self.explorer.optimizer.activate())
        return self

    def __exit__(self, *_: object) -> None:
        with self._cleanup:
            self.explorer.core.search_free(self._search)

    def run(self, watch: Callable[[Progress], None] | None = None, every: float = 0.2) -> Outcome:
        """Search until the state space is exhausted, a limit is reached, or the user presses Ctrl-C.

        Args:
            watch: Called periodically with the progress.
            every: The number of seconds between calls of `watch`.

        Returns:
            The outcome, which covers only the explored states if the search ended early.

        Raises:
            NumberOverflowError: A multiplication overflowed 64 bits.
        """
        call = partial(self.explorer.core.search_run, self._search)
        report = None if watch is None else lambda: watch(self.progress())
        try:
            code = run_cancellable(call, self.cancel, self._run, self.explorer.optimizer, report, every)
            status = Status.from_native(code, self._run)
        except KeyboardInterrupt:
            status = Status.CANCELLED
            if not self._outcome(status).violations:
                raise
        if self.explorer.core.search_too_large():
            raise NumberOverflowError("a computation in this spec overflows 64 bits")
        return self._outcome(status)

    def cancel(self) -> None:
        """Stop the search. This may be called from any thread while the search runs."""
        self.explorer.core.search_cancel(self._search)

    def progress(self) -> Progress:
        counters = self._progress()
        return Progress(counters.states, counters.frontier, counters.depth, counters.table_bytes)

    def _progress(self) -> _Progress:
        progress = _Progress()
        self.explorer.core.search_progress(self._search, byref(progress))
        return progress

    def _outcome(self, status: Status) -> Outcome:
        library, emitted = self.explorer.core, self.explorer.emitted
        counters = self._progress()
        count = library.search_levels(self._search, None, 0)
        levels = (c_uint64 * count)()
        library.search_levels(self._search, levels, count)
        points = len(self.explorer.model.protocol.points)
        covered = (c_uint64 * (points // 64 + 1))()
        library.search_covered(self._search, covered)
        flags = library.search_bounds(self._search)
        hits = []
        for number, checked in enumerate(emitted.checked):
            depth = c_uint32()
            state = (c_uint64 * emitted.layout.words)()
            if library.search_hit(self._search, number, byref(depth), state):
                hits.append(Hit(checked, depth.value + int(checked.in_step), tuple(state)))
        return Outcome(
            status=status,
            states=counters.states,
            steps=counters.steps,
            levels=tuple(levels),
            hits=tuple(hits),
            covered=emitted.start.taken | {point for point in range(points) if covered[point // 64] >> point % 64 & 1},
            reached=frozenset(name for i, name in enumerate(emitted.bounds.names) if flags >> i & 1),
            seconds=library.search_seconds(self._search),
            bytes=counters.table_bytes,
        )

    def states(self) -> list[Words]:
        """Return all discovered states in arbitrary order. The list is empty after `trace` has been called."""
        width = self.explorer.emitted.layout.words
        count = self.explorer.core.search_states(self._search, None, 0)
        out = (c_uint64 * (count * width))()
        self.explorer.core.search_states(self._search, out, count)
        return [tuple(out[i * width : (i + 1) * width]) for i in range(count)]

    def trace(self, hit: Hit) -> tuple[Words, ...] | None:
        """Return a path of canonical states from the initial state to a hit.

        Each state has a step into the orbit of the next. The path is found by searching again up to the depth of the
        hit. The result is None if that search runs out of memory or time, or is interrupted.
        """
        width = self.explorer.emitted.layout.words
        depth = hit.length - int(hit.checked.in_step)
        out = (c_uint64 * ((depth + 1) * width))()
        state = (c_uint64 * width)(*hit.state)
        call = partial(self.explorer.core.search_trace, self._search, state, depth, out)
        run = self._run.without_deadline()
        if not run_cancellable(call, self.cancel, run, self.explorer.optimizer, cancelled_code=0):
            return None
        return tuple(tuple(out[i * width : (i + 1) * width]) for i in range(depth + 1))
