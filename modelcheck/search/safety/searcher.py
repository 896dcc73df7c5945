"""Run the safety searches of one model, which share an engine and the user's time limit."""

import time
from dataclasses import dataclass, replace
from typing import NamedTuple

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Hit, Limits, Outcome, Progress, Status, Watch
from oneleader.modelcheck.native.generation.partial_order import TOO_MUCH
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import Engine, SearchFactory, compile_search
from oneleader.modelcheck.search.safety.shortening import announce_violation, recover_trace
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace

MIN_PREDICTIVE_STATES = 10_000
"""The number of states from which the growth of a search is meaningful."""


class SearchResult(NamedTuple):
    """The outcome of a search, the run of its first violation, and its notes for the user."""

    outcome: Outcome
    trace: Trace | None = None
    remarks: tuple[str, ...] = ()
    resume_remarks: tuple[str, ...] = ()

    def with_status(self, status: Status) -> SearchResult:
        return self._replace(outcome=replace(self.outcome, status=status))


@dataclass
class Searcher:
    """The searches of one model. Each frees its states before the next starts.

    Attributes:
        seconds: The duration of the searches so far.
        needs_run: Whether to reconstruct the run of a violation.
    """

    model: Model
    engine: Engine
    seconds: float = 0.0
    needs_run: bool = True

    @property
    def analysis(self) -> Reductions:
        assert self.engine.analysis is not None, "only the native engine searches a model more than once"
        return self.engine.analysis

    def compile_plain(self, options: Options) -> SearchFactory:
        """Return the engine's search for another run context than the one that has prepared it."""
        return compile_search(self.model, self.analysis, options)

    def get_limits(self, options: Options) -> Limits:
        """Return the limits of the next search. The analyses take at most half of the time."""
        limits = limit_memory(options.limits) if options.distribution is None else options.limits
        seconds = max(limits.seconds - self.engine.analysis_seconds, limits.seconds / 2)
        return replace(limits, seconds=seconds and max(seconds - self.seconds, min(seconds, 1e-3)))

    def run(
        self, search: SearchFactory, options: Options, max_states: int = 0, known: Hit | None = None
    ) -> SearchResult:
        """Run one search. Its progress names the `known` violation, if it only looks for a shorter run."""
        limits, watch = self.get_limits(options), watch_search(options.run)
        with search(replace(limits, max_states=max_states or limits.max_states)) as running:
            start = time.monotonic()
            outcome, trace = running.run(watch if known is None else announce_violation(watch, known)), None
            self.seconds += time.monotonic() - start
            if real := tuple(hit for hit in outcome.violations if hit.checked != TOO_MUCH and self.needs_run):
                outcome, trace = recover_trace(outcome, lambda _: running.trace(real[0]))
        return SearchResult(outcome, trace, running.remarks, running.resume_remarks)

    def add_duration(self, result: SearchResult) -> SearchResult:
        """Return the result of the last search with the duration of all."""
        return result._replace(outcome=replace(result.outcome, seconds=self.seconds))


def limit_memory(limits: Limits) -> Limits:
    """Return the limits with the default for the memory, unless the user has set one."""
    return replace(limits, memory_bytes=limits.memory_bytes or get_default_memory_limit())


def measure_growth(outcome: Outcome) -> float | None:
    """Return the ratio of the last two levels of a search, or None if it is too short to tell."""
    is_predictive = outcome.states >= MIN_PREDICTIVE_STATES and len(outcome.levels) > 1
    return outcome.levels[-1] / outcome.levels[-2] if is_predictive else None


def watch_search(run: RunContext) -> Watch:
    """Return a callback that reports the progress of a search as one line."""
    first: tuple[float, int] | None = None  # the first time and number of states of the current search

    def watch(search: Progress) -> None:
        nonlocal first
        now = time.monotonic()
        if first is None or search.states < first[1]:
            first = now, search.states
        if search.about:
            position = f"{search.about}: {search.states:,} states"
        else:
            position = f"{search.states:,} states, frontier {search.frontier:,}, depth {search.depth}"
            if now > first[0]:  # A rate needs two samples.
                position += f", {(search.states - first[1]) / (now - first[0]):,.0f} states/s"
        run.report(f"{position}, {search.bytes / 2**20:,.0f} MiB")

    return watch
