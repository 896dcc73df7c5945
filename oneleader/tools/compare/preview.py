"""Sample the fault scenarios of each size in the background, while the proofs and searches take long.

The crashes come first, and give an early answer. If a size turns out to be too large for a search, the comparison takes
its whole result from here. The job uses the same engines in the same order, so that changes only the time.
A second job checks safety briefly, which completes a preliminary table. No final result depends on that.
"""

from __future__ import annotations

import mmap
import os
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.base.jobs import Job, can_fork, start_job
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.checkpoint.result_cache import NO_CACHE
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.replay import ReplayedTolerance
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import Scenario, ScenarioResult, Survives, iter_crash_scenarios
from oneleader.modelcheck.fault_tolerance.stored import StoredTolerance
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Answer
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.spec.protocol import Protocol
from oneleader.tools.compare.check_results import CheckSummary, SafetyScope
from oneleader.tools.compare.evidence import describe_scope
from oneleader.tools.compare.number_format import format_crashes
from oneleader.tools.compare.result import PROVED, Assumptions, Comparison, ProofStatus, SizeResult
from oneleader.tools.compare.safety import preview_safety
from oneleader.tools.compare.sizes import analyze_size, sizes_of
from oneleader.tools.compare.tolerance import Tolerance, count_crashes, evaluate_tolerance

DELAY_SECONDS = 2.0
"""How long the job waits before it compiles anything. The comparison of a small spec has ended by then."""
SLOW_PROOF_SECONDS = 15.0
"""When the job starts even if the proof needs no search for an invariant."""
POLL_SECONDS = 0.1


class _Sample(NamedTuple):
    """The sampled result of a size. Unless it `is_complete`, it has only the crashes that decide their number."""

    nodes: int
    tolerance: Tolerance
    is_complete: bool


class _SkippedError(Exception):
    """The comparison no longer needs the sample of a size."""


class Preview:
    """Announces the fault tolerance of each size as soon as anything is known, and keeps the complete samples."""

    def __init__(
        self,
        search: NativeEngine,
        nodes: Sequence[int],
        assumptions: Assumptions,
        announce: Callable[[int, str], None] | None,
        show_table: Callable[[Comparison], None] | None,
        *,
        is_brief: bool,
    ) -> None:
        self._search, self._announce, self._is_brief = search, announce, is_brief
        self._nodes, self._assumptions, self._show_table = nodes, assumptions, show_table
        self._results: dict[int, SizeResult] = {}
        self._open_sizes = sorted(nodes)
        self._complete: dict[int, Tolerance] = {}
        self._is_skipped = mmap.mmap(-1, max(nodes) + 1)  # The job sees later changes to this memory.
        self._job: Job[_Sample | SizeResult] | None = None
        self._cleanup = ExitStack()
        self._owner = os.getpid(), threading.get_ident()
        self._next_poll = 0.0

    def watch(self, run: RunContext) -> RunContext:
        """Return the context for the work during which sampled results are announced."""
        return run if self._announce is None else replace(run, on_poll=self._poll)

    def start(self, sizes: Sequence[int], run: RunContext) -> None:
        """Start sampling, unless that has started, nobody listens, or there is no second process."""
        if self._job is None and self._announce is not None and can_fork(run):
            job = start_job(partial(self._sample, sizes), replace(run.quiet(), cache=NO_CACHE), unwinds=True)
            self._job = self._cleanup.enter_context(job)

    def start_when_slow(self, run: RunContext) -> RunContext:
        """Return the context for a proof, during which the sampling of all sizes starts after a while."""
        due = time.monotonic() + SLOW_PROOF_SECONDS

        def poll(may_block: bool) -> None:
            if may_block and time.monotonic() >= due and self._owner == (os.getpid(), threading.get_ident()):
                self.start(self._nodes, run)
            self._poll(may_block)

        return run if self._show_table is None else replace(run, on_poll=poll)

    @property
    def has_started(self) -> bool:
        return self._job is not None

    def wait_for(self, nodes: int, run: RunContext) -> Tolerance | None:
        """Return the complete sample of a size, or None if the job ends without one. Raises like `run.check`."""
        run.report(f"size {nodes}: testing fault tolerance on random states")
        while nodes not in self._complete and self._job is not None and not self._job.is_done:
            run.check()
            time.sleep(POLL_SECONDS)
            self._poll(True)
        return self._complete.get(nodes)

    def skip(self, nodes: int) -> None:
        """Make the job go on to the other sizes after its current scenario."""
        self._is_skipped[nodes] = True

    def conclude(self, size: SizeResult) -> None:
        """Announce the final result of a size."""
        self._describe(size.nodes, size.tolerance, _name_safety(size, self._assumptions))
        self._results[size.nodes] = size
        self._open_sizes.remove(size.nodes)
        self.skip(size.nodes)

    def close(self) -> None:
        self._job = None
        self._cleanup.close()

    def _poll(self, _may_block: bool) -> None:
        is_due = time.monotonic() >= self._next_poll
        if is_due and self._job is not None and self._owner == (os.getpid(), threading.get_ident()):
            self._next_poll = time.monotonic() + POLL_SECONDS
            for result in self._job.take():
                if isinstance(result, SizeResult):
                    self._results.setdefault(result.nodes, result)
                    self._describe(result.nodes, result.tolerance, _name_safety(result, self._assumptions))
                elif result.is_complete:
                    self._complete[result.nodes] = result.tolerance
                else:
                    self._describe(result.nodes, result.tolerance, "not decided yet")
            if self._show_table is not None and self._open_sizes and len(self._results) == len(self._nodes):
                show, self._show_table = self._show_table, None
                sizes = tuple(self._results[nodes] for nodes in self._nodes)
                if all(size.explored.answer is not Answer.VIOLATED for size in sizes):  # Its line has said so.
                    show(Comparison(self._search.protocol, self._assumptions, sizes, 0.0))

    def _describe(self, nodes: int, tolerance: Tolerance, safety: str) -> None:
        if self._announce is not None and nodes in self._open_sizes:
            protocol = self._search.protocol
            evidence = "" if tolerance.largest is None else f" ({tolerance.evidence})"
            crashes = format_crashes(tolerance.largest, tolerance.is_exact) + evidence
            crashes += f", {describe_needs(tolerance.needs)}" if tolerance.needs else ""
            cluster = describe_cluster(protocol, sizes_of(protocol, nodes))
            self._announce(nodes, f"{cluster}: failures tolerated: {crashes}; safety: {safety}")

    def _sample(self, sizes: Sequence[int], emit: Callable[[_Sample | SizeResult], None], run: RunContext) -> None:
        time.sleep(DELAY_SECONDS)
        search, protocol = self._search, self._search.protocol
        with ExitStack() as cleanup:

            def open_engine(nodes: int) -> Survives:
                sampled = cleanup.enter_context(SampledTolerance(search.plain, search, run))
                replayed = ReplayedTolerance(StoredTolerance(search, sampled, run), search.row, search.given, run)
                return partial(self._ask_unless_skipped, nodes, replayed)

            engines = {}
            checks: Job[tuple[int, CheckSummary]] | None = None
            for nodes in sorted(sizes):
                search.rule_out(counts := sizes_of(protocol, nodes))  # Only this process's copy is changed.
                with suppress(_SkippedError):
                    first = count_crashes(protocol, counts, engine := open_engine(nodes))
                    emit(_Sample(nodes, first, is_complete=False))
                    known = {result.scenario: result for result in first.crashes}
                    # A result can depend on the scenarios before it.
                    is_in_order = list(known) == list(iter_crash_scenarios(protocol, counts))[: len(known)]
                    engines[nodes] = partial(_continue_after, known, engine) if is_in_order else open_engine(nodes)
                if checks is None and self._show_table is not None:  # A quick proof has ended by now.
                    checks = cleanup.enter_context(start_job(partial(self._check_safety, sizes), run, unwinds=True))
            for nodes, engine in reversed(engines.items()):  # A search is the most likely to decide the smallest size.
                with suppress(_SkippedError):
                    complete = evaluate_tolerance(protocol, sizes_of(protocol, nodes), engine, is_brief=self._is_brief)
                    if not any(result.is_interrupted for result in complete.unknown):
                        emit(_Sample(nodes, complete, is_complete=True))
                        self._complete[nodes] = complete
            options = Options().with_run(run)
            for nodes, summary in () if checks is None else checks.follow(run):
                if nodes in self._complete and not self._is_skipped[nodes]:
                    evidence = ProofStatus(), summary, self._complete[nodes]
                    emit(
                        analyze_size(protocol, search.row, nodes, self._assumptions, engines[nodes], options, *evidence)
                    )

    def _check_safety(
        self, sizes: Sequence[int], emit: Callable[[tuple[int, CheckSummary]], None], run: RunContext
    ) -> None:
        protocol, options = self._search.protocol, Options().with_run(run)
        for nodes in sorted(sizes):
            if not self._is_skipped[nodes]:
                emit((nodes, preview_safety(protocol, self._search.row, sizes_of(protocol, nodes), options)))

    def _ask_unless_skipped(
        self, nodes: int, engine: Survives, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario
    ) -> ScenarioResult:
        if self._is_skipped[nodes]:
            raise _SkippedError
        return engine(protocol, sizes, scenario)


def _name_safety(size: SizeResult, assumptions: Assumptions) -> str:
    if size.explored.answer is Answer.VIOLATED:
        return "a property is violated"
    if size.proof.status == PROVED:
        return PROVED
    if (scope := size.explored.safety) is not None and scope != SafetyScope():
        return describe_scope(scope, assumptions.within)
    return Answer.HOLDS.value if size.has_safety_answer else Answer.UNKNOWN.value


def _continue_after(
    known: Mapping[Scenario, ScenarioResult],
    engine: Survives,
    protocol: Protocol,
    sizes: tuple[int, ...],
    scenario: Scenario,
) -> ScenarioResult:
    return known[scenario] if scenario in known else engine(protocol, sizes, scenario)
