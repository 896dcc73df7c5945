"""Run a plain search, and switch to partial-order reduction (POR) if the state space turns out to be large.

The plain search runs first because it finds shortest counterexamples, and because most models finish before a second
build would. If the POR search finds a violation, `shortening` looks for a shorter counterexample.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from dataclasses import replace
from typing import Self

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import Hit, Limits, Outcome, RunningSearch, Status, Watch
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.native.bindings.engine import SHORT_SEARCH_STATES
from oneleader.modelcheck.native.generation.partial_order import TOO_MUCH
from oneleader.modelcheck.search.flooded_search import FloodedSearch
from oneleader.modelcheck.search.shortening import (
    TracedOutcome,
    announce_violation,
    recover_trace,
    shorten_counterexample,
)
from oneleader.modelcheck.traces.trace import Trace

Search = Callable[[Limits], AbstractContextManager[RunningSearch]]

ABANDONED_REMARK = f"partial-order reduction was abandoned: {TOO_MUCH.name}"
SLOW_GROWTH, FAST_GROWTH = 1.25, 2.2
"""Ratios of the last two levels. Below the first a search is near its end, and above the second it is far from it."""
MIN_PREDICTIVE_STATES = 10_000
"""The number of states from which that ratio is meaningful."""


def _measure_growth(outcome: Outcome) -> float | None:
    is_predictive = outcome.states >= MIN_PREDICTIVE_STATES and len(outcome.levels) > 1
    return outcome.levels[-1] / outcome.levels[-2] if is_predictive else None


class SearchSequence:
    """A series of searches that share a time limit. Use it as a context manager.

    `on_large` is called if the first search does not finish.
    """

    def __init__(self, limits: Limits, on_large: Callable[[], None] | None) -> None:
        self._on_large = on_large
        self._limits = limits
        self._exit_stack = ExitStack()
        self._last: RunningSearch | None = None
        self._traces: dict[Hit, Trace | None] = {}
        self._elapsed_seconds = 0.0
        self.resume_remarks: tuple[str, ...] = ()
        self._remarks: tuple[str, ...] = ()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._exit_stack.close()

    @property
    def remarks(self) -> tuple[str, ...]:
        return (*self._remarks, *(() if self._last is None else self._last.remarks))

    def _run_search(self, search: Search, watch: Watch | None, max_states: int = 0) -> Outcome:
        """Close the previous search to free its memory, and run `search` in what remains of the shared time limit."""
        self._exit_stack.close()
        remaining = self._limits.seconds and max(
            self._limits.seconds - self._elapsed_seconds, min(self._limits.seconds, 1e-3)
        )
        limits = replace(self._limits, seconds=remaining, max_states=max_states or self._limits.max_states)
        self._last = self._exit_stack.enter_context(search(limits))
        start = time.monotonic()
        outcome = self._last.run(watch)
        self._elapsed_seconds += time.monotonic() - start
        return outcome

    def _run_first_search(self, plain: Search, watch: Watch | None, max_states: int) -> Outcome:
        """Run a plain search up to a number of states. A short one that is nearly complete gets another chance."""
        outcome = self._run_search(plain, watch, max_states)
        # A second plain search resumes from a checkpoint of this same run, which is not worth reporting.
        self.resume_remarks = self._get_last().resume_remarks
        is_short = outcome.status is Status.DEPTH and 5 * max_states <= SHORT_SEARCH_STATES
        if is_short and (_measure_growth(outcome) or SLOW_GROWTH) < SLOW_GROWTH:
            outcome = self._run_search(plain, watch, 5 * max_states)
        return outcome

    def _announce_if_large(self, outcome: Outcome) -> Outcome:
        if outcome.status is Status.DEPTH and self._on_large is not None:
            try:
                self._on_large()
            except KeyboardInterrupt:
                return replace(outcome, status=Status.CANCELLED)
        return outcome

    def _get_last(self) -> RunningSearch:
        assert self._last is not None
        return self._last

    def trace(self, hit: Hit) -> Trace | None:
        """Return the trace of the first violation."""
        return self._traces[hit] if hit in self._traces else self._get_last().trace(hit)


class RestartingSearch(SearchSequence):
    """A plain search that calls `on_large` after `after` states, and then starts again."""

    def __init__(self, plain: Search, after: int, limits: Limits, on_large: Callable[[], None]) -> None:
        super().__init__(limits, on_large)
        self._plain = plain
        self._after = after

    def run(self, watch: Watch | None = None) -> Outcome:
        first = self._announce_if_large(self._run_first_search(self._plain, watch, self._after))
        return self._run_search(self._plain, watch) if first.status is Status.DEPTH else first


class ReducingSearch(SearchSequence):
    """A search that switches to partial-order reduction after `after` states. Use it as a context manager.

    `reduced` compiles the POR search. It receives the names of the properties that already have a witness, and omits
    them, and whether the search will probably be long. `shortening_states` limits the search for the shortest
    counterexample, unless it is 0. The `flooded` search is tried before a long one with POR.
    """

    def __init__(
        self,
        plain: Search,
        reduced: Callable[[frozenset[str], bool], Search],
        after: int,
        shortening_states: int,
        limits: Limits,
        on_large: Callable[[], None] | None = None,
        flooded: FloodedSearch | None = None,
    ) -> None:
        super().__init__(limits, on_large)
        self._plain = plain
        self._reduced = reduced
        self._flooded = flooded
        self._after = after
        self._shortening_states = shortening_states

    def run(self, watch: Watch | None = None) -> Outcome:
        first = self._run_first_search(self._plain, watch, self._after)
        if first.status is not Status.DEPTH:
            return first
        outcome = self._run_reductions(first, watch)
        if outcome is None:
            self._remarks = (ABANDONED_REMARK,)
            outcome = self._run_search(self._plain, watch)
        elif outcome.violations:
            outcome = self._shorten(first, outcome, watch)
        else:
            self.resume_remarks = self._get_last().resume_remarks
        return replace(outcome, seconds=self._elapsed_seconds)

    def _run_reductions(self, first: Outcome, watch: Watch | None) -> Outcome | None:
        """Return the result of the flooded search or the POR search, or None if the latter had to be abandoned."""
        if self._flooded is not None and self._flooded.is_small:  # An exact search has all witnesses too.
            brief = self._run_reduced(first, watch, budgets.STATES_BEFORE_FLOODING)
            if brief is not None and brief.status is not Status.DEPTH:
                return brief
        if (first := self._announce_if_large(first)).status is not Status.DEPTH:
            return first
        return self._run_flooded(first, watch) or self._run_reduced(first, watch)

    def _run_flooded(self, first: Outcome, watch: Watch | None) -> Outcome | None:
        """Run the flooded search, or return None if it does not show that safety holds."""
        if self._flooded is None:
            return None
        try:
            outcome = self._flooded.run(watch)
        except STOP_ERRORS as error:
            return replace(first, status=Status.from_error(error))
        self._elapsed_seconds += self._flooded.seconds
        if self._flooded.is_too_large:
            return first
        return outcome and replace(outcome, hits=first.witnesses, covered=first.covered, reduced_after=first.states)

    def _run_reduced(self, first: Outcome, watch: Watch | None, max_states: int = 0) -> Outcome | None:
        """Run the POR search, or return None if the reduction had to be abandoned.

        A `reachable` property often makes more steps visible than all other properties. So an abandoned search is
        retried without the properties for which it found witnesses.
        """
        witnesses = first.witnesses
        is_long = not max_states and (_measure_growth(first) or 0) > FAST_GROWTH
        while True:
            try:
                reduced = self._reduced(frozenset(hit.checked.name for hit in witnesses), is_long)
            except STOP_ERRORS as error:
                return replace(first, status=Status.from_error(error))
            outcome = self._run_search(reduced, watch, max_states)
            hits = tuple(hit for hit in outcome.hits if hit.checked != TOO_MUCH)
            if len(hits) == len(outcome.hits) or len(hits) > len(outcome.witnesses):
                covered = first.covered | outcome.covered
                return replace(outcome, hits=(*witnesses, *hits), covered=covered, reduced_after=first.states)
            if not hits:
                return None
            witnesses += hits

    def _shorten(self, first: Outcome, reduced: Outcome, watch: Watch | None) -> Outcome:
        """Shorten the counterexample of the POR search, unless a limit or Ctrl-C prevents its reconstruction."""
        watch = announce_violation(watch, reduced.violations[0])

        def search() -> TracedOutcome:
            if 0 < self._shortening_states < first.states:
                return TracedOutcome(first, None)
            return recover_trace(self._run_search(self._plain, watch, self._shortening_states), self._get_last().trace)

        outcome, trace = recover_trace(reduced, self._get_last().trace)
        if trace is not None:
            outcome, trace = shorten_counterexample(outcome, trace, search, self._limits.run)
        self._traces[outcome.violations[0]] = trace
        return outcome
