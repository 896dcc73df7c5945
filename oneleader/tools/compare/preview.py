"""Sample the fault scenarios of each size in the background, while the proofs and searches take long.

The crashes come first, and give an early answer. If a size turns out to be too large for a search, the comparison takes
its whole result from here. The job uses the same engines in the same order, so that changes only the time.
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
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.spec.protocol import Protocol
from oneleader.tools.compare.number_format import format_crashes
from oneleader.tools.compare.sizes import sizes_of
from oneleader.tools.compare.tolerance import Tolerance, count_crashes, evaluate_tolerance

DELAY_SECONDS = 2.0
"""How long the job waits before it compiles anything. The comparison of a small spec has ended by then."""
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
        self, search: NativeEngine, nodes: Sequence[int], announce: Callable[[int, str], None] | None, *, is_brief: bool
    ) -> None:
        self._search, self._announce, self._is_brief = search, announce, is_brief
        self._open_sizes = sorted(nodes)
        self._complete: dict[int, Tolerance] = {}
        self._is_skipped = mmap.mmap(-1, max(nodes) + 1)  # The job sees later changes to this memory.
        self._job: Job[_Sample] | None = None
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

    def conclude(self, nodes: int, tolerance: Tolerance, safety: str) -> None:
        """Announce the final result of a size."""
        self._describe(nodes, tolerance, safety)
        self._open_sizes.remove(nodes)
        self.skip(nodes)

    def close(self) -> None:
        self._job = None
        self._cleanup.close()

    def _poll(self, _may_block: bool) -> None:
        is_due = time.monotonic() >= self._next_poll
        if is_due and self._job is not None and self._owner == (os.getpid(), threading.get_ident()):
            self._next_poll = time.monotonic() + POLL_SECONDS
            for nodes, tolerance, is_complete in self._job.take():
                if is_complete:
                    self._complete[nodes] = tolerance
                else:
                    self._describe(nodes, tolerance, "not decided yet")

    def _describe(self, nodes: int, tolerance: Tolerance, safety: str) -> None:
        if self._announce is not None and nodes in self._open_sizes:
            protocol = self._search.protocol
            evidence = "" if tolerance.largest is None else f" ({tolerance.evidence})"
            crashes = format_crashes(tolerance.largest, tolerance.is_exact) + evidence
            crashes += f", {describe_needs(tolerance.needs)}" if tolerance.needs else ""
            cluster = describe_cluster(protocol, sizes_of(protocol, nodes))
            self._announce(nodes, f"{cluster}: failures tolerated: {crashes}; safety: {safety}")

    def _sample(self, sizes: Sequence[int], emit: Callable[[_Sample], None], run: RunContext) -> None:
        time.sleep(DELAY_SECONDS)
        search, protocol = self._search, self._search.protocol
        with ExitStack() as cleanup:

            def open_engine(nodes: int) -> Survives:
                sampled = cleanup.enter_context(SampledTolerance(search.plain, search, run))
                replayed = ReplayedTolerance(StoredTolerance(search, sampled, run), search.row, search.given, run)
                return partial(self._ask_unless_skipped, nodes, replayed)

            engines = {}
            for nodes in sorted(sizes):
                search.rule_out(counts := sizes_of(protocol, nodes))  # Only this process's copy is changed.
                with suppress(_SkippedError):
                    first = count_crashes(protocol, counts, engine := open_engine(nodes))
                    emit(_Sample(nodes, first, is_complete=False))
                    known = {result.scenario: result for result in first.crashes}
                    # A result can depend on the scenarios before it.
                    is_in_order = list(known) == list(iter_crash_scenarios(protocol, counts))[: len(known)]
                    engines[nodes] = partial(_continue_after, known, engine) if is_in_order else open_engine(nodes)
            for nodes, engine in reversed(engines.items()):  # A search is the most likely to decide the smallest size.
                with suppress(_SkippedError):
                    complete = evaluate_tolerance(protocol, sizes_of(protocol, nodes), engine, is_brief=self._is_brief)
                    if not any(result.is_interrupted for result in complete.unknown):
                        emit(_Sample(nodes, complete, is_complete=True))

    def _ask_unless_skipped(
        self, nodes: int, engine: Survives, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario
    ) -> ScenarioResult:
        if self._is_skipped[nodes]:
            raise _SkippedError
        return engine(protocol, sizes, scenario)


def _continue_after(
    known: Mapping[Scenario, ScenarioResult],
    engine: Survives,
    protocol: Protocol,
    sizes: tuple[int, ...],
    scenario: Scenario,
) -> ScenarioResult:
    return known[scenario] if scenario in known else engine(protocol, sizes, scenario)
