"""Run random walks instead of an exhaustive search, for models that are too large to search.

A violation that a walk finds is real, and its trace is shrunk. Finding none is weak evidence.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.budgets import WALK_SHORTENING_WORDS
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Hit, Limits, Outcome, RunningSearch, Status, Watch
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, NumberOverflowError, compile_tiered
from oneleader.modelcheck.native.bindings.random_walk import compile_walker, walk
from oneleader.modelcheck.native.bindings.trace_reconstruction import reconstruct_trace
from oneleader.modelcheck.native.compilation.precompile import find_reductions
from oneleader.modelcheck.native.errors import NativeUnavailableError
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Sampling
from oneleader.modelcheck.search.safety.engines import Engine, EngineUnavailableError
from oneleader.modelcheck.search.safety.shortening import (
    TracedOutcome,
    announce_violation,
    recover_trace,
    shorten_counterexample,
)
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace

ANALYSIS_SECONDS = 10.0
"""The time budget passed to the search for reductions, which may use half of it."""
type Walker = Callable[[Sampling], Engine]
"""Returns an engine that runs these random walks on a compiled model."""


def prepare_walker(model: Model, choice: EngineOptions, run: RunContext) -> Walker:
    """Compile a model for random walks.

    Raises:
        EngineUnavailableError: The native engine is unavailable. Python would take too few steps to find anything.
    """
    if choice.engine is EngineKind.PYTHON:
        raise EngineUnavailableError("--sample needs the native engine")
    reductions = find_reductions(model, choice.reductions, ANALYSIS_SECONDS, run)
    try:
        explorer = compile_walker(model, replace(reductions, symmetry=False), run)
    except NativeUnavailableError as problem:
        raise EngineUnavailableError(f"--sample needs the native engine: {problem}") from problem

    @contextmanager
    def search(sampling: Sampling, limits: Limits) -> Iterator[RunningSearch]:
        yield _RandomWalkSearch(explorer, reductions, limits, sampling)

    active_reductions = tuple(sorted(explorer.reductions.names))
    symmetry = "off: a random walk has to tell the processes apart"
    return lambda sampling: Engine(
        "native", False, symmetry, active_reductions, reductions.left_out, partial(search, sampling)
    )


class _RandomWalkSearch:
    """A search by random walks that shrinks a counterexample as soon as it finds one."""

    resume_remarks: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()

    def __init__(self, explorer: Explorer, reductions: Reductions, limits: Limits, sampling: Sampling) -> None:
        self._explorer = explorer
        self._reductions = reductions
        self._limits = limits
        self._sampling = sampling
        self._trace: Trace | None = None

    def run(self, watch: Watch | None = None) -> Outcome:
        try:
            result = walk(self._explorer, self._limits, self._sampling.seed, self._sampling.walks, watch)
        except NumberOverflowError as problem:
            raise EngineUnavailableError(
                f"{problem}, which --sample does not support; use --engine python instead"
            ) from problem
        outcome, trace = recover_trace(result.outcome, partial(reconstruct_trace, self._explorer, result.way))
        if trace is None:
            return outcome
        watch = announce_violation(watch, outcome.violations[0])
        search = partial(self._search_breadth_first, outcome, watch, len(trace))
        best, self._trace = shorten_counterexample(outcome, trace, search, self._limits.run)
        status = best.status if best.status is Status.CANCELLED else outcome.status
        return replace(outcome, status=status, hits=(*outcome.witnesses, best.violations[0]))

    def trace(self, hit: Hit) -> Trace | None:
        return self._trace

    def _search_breadth_first(self, walked: Outcome, watch: Watch | None, length: int) -> TracedOutcome:
        def reconstruct(hit: Hit) -> Trace | None:
            path = search.trace(hit)
            return None if path is None else reconstruct_trace(explorer, path, hit)

        try:
            explorer = compile_tiered(emit(self._explorer.model, self._reductions), self._limits.run)
        except NativeUnavailableError:
            return TracedOutcome(walked, None)
        max_states = WALK_SHORTENING_WORDS // explorer.emitted.layout.words
        limits = replace(self._limits, seconds=0.0, max_states=max_states, max_depth=max(length - 1, 0))
        with NativeSearch(explorer, limits) as search:
            return recover_trace(search.run(watch), reconstruct)
