"""Search for a run that only one of two protocols has, natively if possible and otherwise in Python."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from oneleader.addons.diff import reference
from oneleader.addons.diff.c_model import emit_product
from oneleader.addons.diff.product import ProductProtocol, build_product
from oneleader.addons.diff.result import DivergentRun, SearchResult
from oneleader.addons.diff.trace_inclusion import (
    Event,
    InclusionProblem,
    StatePair,
    build_initial_event,
    iter_events,
)
from oneleader.modelcheck.evidence.outcome import Limits, Progress, Status
from oneleader.modelcheck.native.bindings.checkpoint import CheckpointedSearch, compile_with_checkpoints
from oneleader.modelcheck.native.bindings.engine import (
    Explorer,
    NativeSearch,
    Words,
    compile_tiered,
)
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.native.errors import NativeError

type Watch = Callable[[Progress], None]


def search(
    problem: InclusionProblem, limits: Limits, watch: Watch | None = None, folder: Path | None = None
) -> SearchResult:
    """Search for a shortest run of `two.mine` that the other protocol lacks.

    If `folder` is given, a native search that stops early is checkpointed there and resumes from it. Raises
    CheckpointError if the checkpoint cannot be used.
    """
    cache_key = (
        "a difference",
        problem.subject,
        problem.other,
        problem.seen,
        problem.leads,
        problem.idle is None,
        limits.max_depth,
    )
    return limits.run.cache.compute(cache_key, partial(_search, problem, limits, watch, folder), _is_final, (problem,))


def _is_final(result: SearchResult) -> bool:
    return result.status is Status.EXHAUSTED if result.run is None else result.run.events is not None


def _search(problem: InclusionProblem, limits: Limits, watch: Watch | None, folder: Path | None) -> SearchResult:
    began = time.monotonic()
    try:
        return search_natively(problem, limits, watch, folder)
    except NativeError:
        remaining = limits.seconds and max(limits.seconds - (time.monotonic() - began), 0.001)
        return reference.search(problem, Limits(seconds=remaining, max_depth=limits.max_depth, run=limits.run), watch)


def search_natively(
    problem: InclusionProblem, limits: Limits, watch: Watch | None = None, folder: Path | None = None
) -> SearchResult:
    """Search with the compiled model.

    Raises NativeError.
    """
    began = time.monotonic()
    both = build_product(problem)
    try:
        result = _run_search(both, limits, watch, folder, heeds_bounds=True)
    except _HiddenBoundError:
        result = _run_search(both, limits, watch, folder, heeds_bounds=False)
    return replace(result, seconds=time.monotonic() - began)


class _HiddenBoundError(Exception):
    """The other protocol exceeded a bound without any observable difference."""


def _run_search(
    both: ProductProtocol, limits: Limits, watch: Watch | None, folder: Path | None, *, heeds_bounds: bool
) -> SearchResult:
    """Run one native search. This can raise _HiddenBoundError only if `heeds_bounds` is true."""
    text = emit_product(both, heeds_bounds=heeds_bounds)
    explorer = compile_tiered(text, limits.run) if folder is None else compile_with_checkpoints(text, limits.run)
    with (
        NativeSearch(explorer, limits) if folder is None else CheckpointedSearch(explorer, limits, folder) as searching
    ):
        outcome = searching.run(watch)
        run = None
        if outcome.hits:
            path = searching.trace(outcome.hits[0])
            run = DivergentRun(
                both.problem, outcome.hits[0].length, None if path is None else _replay_path(both, explorer, path)
            )
    reached = frozenset(both.strip_bound_prefix(name) for name in outcome.reached)
    reached = reached.union(both.problem.subject.caps.input_bounds)
    symmetric = explorer.reductions.symmetry
    status, states, depth = outcome.status, outcome.states, outcome.depth
    return SearchResult(both.problem, run, status, states, depth, reached, 0.0, "native", symmetric, not heeds_bounds)


def _replay_path(both: ProductProtocol, explorer: Explorer, path: tuple[Words, ...]) -> tuple[Event, ...]:
    """Replay a path of canonical states on the reference semantics, and append the diverging event.

    Raises EngineMismatchError if the path cannot be replayed, and _HiddenBoundError if it ends only at a bound.
    """

    def leads_to(event: Event, words: Words) -> bool:
        return (
            event.both is not None and explorer.canonicalise(explorer.encode(both.combine_states(event.both))) == words
        )

    state: StatePair | None = build_initial_event(both.problem).both
    taken: list[Event] = []
    for number, words in enumerate(path[1:], 1):
        assert state is not None
        event = next((event for event in iter_events(both.problem, state) if leads_to(event, words)), None)
        if event is None:
            raise EngineMismatchError(f"the reference semantics of both has no such step {number}")
        taken.append(event)
        state = event.both
    assert state is not None
    possible = list(iter_events(both.problem, state))
    for event in possible:
        if event.has_diverged:
            return (*taken, event)
    if any(event.other is not None and event.other.beyond is not None for event in possible):
        raise _HiddenBoundError
    raise EngineMismatchError(f"the specs do not diverge after step {len(taken)} of the reference semantics")
