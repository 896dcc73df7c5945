"""Run mutation testing in parallel, locally or on a cluster, with a time limit and checkpointing."""

import signal
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial

from oneleader.addons.mutate.classify import (
    A_LITTLE,
    SOME,
    Classifier,
    EquivalentMutant,
    Fate,
    MutantResult,
    Stage,
    SurvivingMutant,
    UnclassifiedMutant,
)
from oneleader.addons.mutate.mutants import Mutation, generate_mutants
from oneleader.addons.mutate.refinement import REFINES, Core
from oneleader.modelcheck.analysis.reductions import DEAD_MESSAGES
from oneleader.modelcheck.base.executor import call_worker, process_pool
from oneleader.modelcheck.base.ray_executor import submit_to_cluster
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext, wait_briefly
from oneleader.modelcheck.base.store.result_cache import CacheEntry, ResultCache
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.answers import STOPPED
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Result, Verdict
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol

MEMORY, TIMES = 2**27, 4
"""A mutant's memory limit is MEMORY bytes plus TIMES the size of the spec's own state table. Unlike a time limit,
this stops a search at the same point on a busy machine.
"""

type ProgressCallback = Callable[[MutantResult, int, int], None]
"""A progress callback. It receives each result, the number of mutants that this check has tested, and their total."""


@immutable
class CandidateCheck:
    """A check that was considered for the mutants.

    `left_out` lists the properties that were skipped because they are not known to hold for the original spec.
    `why_not` says why the check could not be used, or is empty.
    """

    check: Check
    left_out: tuple[str, ...] = ()
    why_not: str = ""


@immutable
class Survey:
    """The results of mutation testing, in the order in which the mutants were generated.

    `untried` holds the mutants for which there was no time. `is_over` is true if every check was run on all
    remaining mutants.
    """

    protocol: Protocol
    candidate_checks: tuple[CandidateCheck, ...]
    results: tuple[MutantResult, ...]
    untried: tuple[Mutation, ...]
    seconds: float
    is_over: bool
    interrupted: bool = False


class OriginalViolatedError(Exception):
    """The original spec violates a property, so testing its mutants would be meaningless."""

    def __init__(self, verdict: Verdict) -> None:
        super().__init__(verdict.reason)
        self.verdict = verdict


@dataclass
class SurveyRun:
    """A mutation testing run.

    `jobs` worker processes test mutants for at most `seconds` in total. A time limit of 0 means no limit. The first
    check runs on all mutants. Each later check runs only on those not yet killed, starting with the quick test of
    whether the equivalent mutants now differ from the spec.
    """

    protocol: Protocol
    checks: Sequence[Check]
    options: Options
    jobs: int = 1
    seconds: float = 0.0
    on_result: ProgressCallback | None = None
    seconds_per_mutant: float = 0.0
    cluster_cores: int = 0
    """If nonzero, test this many mutants at a time on the connected cluster instead of locally."""
    core: Protocol | None = None
    """The abstract spec that the spec claims to refine."""
    _results: dict[int, MutantResult] = field(default_factory=dict)
    _candidate_checks: list[CandidateCheck] = field(default_factory=list)
    _until: float = 0.0

    def test_mutants(self, mutations: tuple[Mutation, ...] = ()) -> Survey:
        """Test the given mutants, or by default all mutants of the spec.

        Raises:
            OriginalViolatedError: The original spec violates a property.
            SpecError: A check does not bound the spec.
            EngineUnavailableError: The requested engine is not available.
        """
        began = time.monotonic()
        self._until = began + self.seconds if self.seconds else 0.0
        interrupted, is_over = False, True
        try:
            mutations = mutations or generate_mutants(self.protocol, self._limit_run())
            for check in self.checks:
                if not self._candidate_checks:
                    pending = {
                        number: MutantResult(mutation, UnclassifiedMutant("it was not tested"), ())
                        for number, mutation in enumerate(mutations)
                    }
                    is_over = self._run_check(check, pending, Stage.FATE)
                    continue
                is_over &= self._run_check(check, self._select_by_fate(EquivalentMutant), Stage.DIFFERENCE)
                is_over &= self._run_check(check, self._select_by_fate(SurvivingMutant), Stage.NOTICED)
        except OutOfTimeError:
            is_over = False
        except KeyboardInterrupt:
            interrupted, is_over = True, False
        judged = tuple(self._results[number] for number in sorted(self._results))
        untried = tuple(mutation for number, mutation in enumerate(mutations) if number not in self._results)
        seconds = time.monotonic() - began
        return Survey(self.protocol, tuple(self._candidate_checks), judged, untried, seconds, is_over, interrupted)

    def _select_by_fate(self, classification: type[EquivalentMutant | SurvivingMutant]) -> dict[int, MutantResult]:
        return {
            number: judged
            for number, judged in self._results.items()
            if isinstance(judged.classification, classification)
        }

    def _run_check(self, check: Check, pending: dict[int, MutantResult], question: Stage) -> bool:
        """Run one check on the pending mutants, and return False if some remain untested for lack of time."""
        if not pending:
            return True
        remaining = self._until and self._until - time.monotonic()
        if remaining < 0:
            return False
        limits = replace(self.options.limits, threads=self.jobs, seconds=remaining)
        judge = Classifier(
            self.protocol, _sort_rows_by_size(check), self.options, seconds_per_mutant=self.seconds_per_mutant
        )
        memory, choice = MEMORY, self.options.choice
        if question is not Stage.DIFFERENCE:
            verdict = self._check_original(check, replace(self.options, limits=limits))
            if verdict is None:
                return False
            claims, left_out = split_decided_properties(verdict)
            if question is Stage.FATE and self.core is not None:
                core = Core(self.core, max(size for row in check.rows for sizes in row.sizes for size in sizes))
                is_refined = self._is_refined(core)
                judge = replace(judge, core=core if is_refined else None)
                left_out += () if is_refined else (REFINES,)
            is_usable = question is Stage.FATE or verdict.coverage.complete
            self._candidate_checks.append(CandidateCheck(check, left_out, "" if is_usable else verdict.reason))
            if not is_usable:
                return True
            largest = max((item.outcome.bytes for item in verdict.explorations if item.outcome is not None), default=0)
            memory += TIMES * largest
            # Most mutants may need a full search to be killed, so allow one at once if the model is small.
            judge = replace(judge, claims=claims, at_first=SOME if largest <= SOME // 2 else A_LITTLE)
            if _gave_up_on_dead_messages(verdict):
                choice = replace(choice, reductions=choice.reductions - {DEAD_MESSAGES})
        limits = replace(self.options.limits, memory_bytes=memory)
        judge = replace(judge, options=replace(self.options, limits=limits, choice=choice, checkpoint_directory=None))
        cache_key = self.options.run.cache.digest(("mutant", replace(judge, seconds_per_mutant=0.0), question))
        if self.cluster_cores:
            return self._test_mutants(
                lambda item: submit_to_cluster(_judge_remotely, judge, item, question, self._time_left()),
                pending,
                cache_key,
            )
        work = partial(_judge_in_worker, judge)
        with process_pool(self.jobs, lambda: nullcontext(work), stop_signal=signal.SIGINT) as pool:
            return self._test_mutants(
                lambda item: pool.submit(call_worker, (item, question, self._until)), pending, cache_key
            )

    def _is_refined(self, core: Core) -> bool:
        """Return whether the original spec provably refines `core`. Raises OutOfTimeError or KeyboardInterrupt."""
        return not core.explain_failure(self.protocol, self._limit_run())

    def _limit_run(self) -> RunContext:
        return self.options.run.within(self._time_left() or None)

    def _time_left(self) -> float:
        return self._until and max(self._until - time.monotonic(), 0.001)

    def _check_original(self, check: Check, options: Options) -> Verdict | None:
        """Check the original spec. Return None if time runs out, and raise KeyboardInterrupt on Ctrl-C."""
        run = self._limit_run()
        verdict = run_check(self.protocol, check, options.with_run(run))
        raise_if_interrupted(verdict)
        return None if run.is_expired and verdict.answer is Answer.UNKNOWN else verdict

    def _test_mutants(
        self, submit: Callable[[MutantResult], Future[MutantResult]], pending: dict[int, MutantResult], cache_key: str
    ) -> bool:
        """Test the pending mutants, reusing checkpointed results, and return whether all were tested.

        A mutant is submitted only when a worker is free, so that none starts after the deadline.
        """
        pieces = {
            number: _get_cache_entry(self.options.run.cache, cache_key, mutant) for number, mutant in pending.items()
        }
        running: dict[Future[MutantResult], tuple[int, float]] = {}
        judged, concurrency = 0, self.cluster_cores or self.jobs

        def record(number: int, result: MutantResult) -> None:
            nonlocal judged
            self._results[number] = result
            judged += 1
            if self.on_result is not None:
                self.on_result(result, judged, len(pending))

        for number, piece in pieces.items():
            if piece.found:
                record(number, MutantResult(pending[number].mutation, *piece.found[0]))
        waiting = ((number, mutant) for number, mutant in pending.items() if not pieces[number].found)
        while True:
            while len(running) < concurrency and (not self._until or time.monotonic() < self._until):
                number, before = next(waiting, (-1, None))
                if before is None:
                    break
                try:
                    running[submit(before)] = number, time.monotonic()
                except BrokenProcessPool:
                    return False
            if not running:
                return judged == len(pending)
            for future in wait_briefly(running):
                number, began = running.pop(future)
                result = _get_result(future, pending[number])
                if self._is_final(result, began):
                    pieces[number].save((result.classification, result.checks))
                record(number, result)

    def _is_final(self, result: MutantResult, began: float) -> bool:
        """Return whether a retry would give the same result: no deadline passed, and the memory limit is fixed."""
        if any(
            end and time.monotonic() >= end
            for end in (self._until, self.seconds_per_mutant and began + self.seconds_per_mutant)
        ):
            return False
        return (
            not isinstance(result.classification, UnclassifiedMutant)
            or STOPPED[Status.MEMORY] in result.classification.explanation
        )


def _get_cache_entry(
    cache: ResultCache, cache_key: str, before: MutantResult
) -> CacheEntry[tuple[Fate, tuple[str, ...]]]:
    """Return the cache entry for a mutant's classification and the checks that were run on it."""
    return CacheEntry(cache, (cache_key, before.mutation.protocol.source.text, before.classification, before.checks))


def _sort_rows_by_size(check: Check) -> Check:
    """Order a check's rows by size. Showing that no leader can be elected needs a full search, so start small."""
    return replace(check, rows=tuple(sorted(check.rows, key=lambda row: min(map(sum, row.sizes)))))


def _gave_up_on_dead_messages(verdict: Verdict) -> bool:
    """Return whether the dead-message analysis gave up. It would then also give up, slowly, for every mutant."""
    gave_up = any(exploration.has_abandoned_messages for exploration in verdict.explorations)
    return gave_up and not any(DEAD_MESSAGES in exploration.reductions for exploration in verdict.explorations)


def split_decided_properties(verdict: Verdict) -> tuple[frozenset[str] | None, tuple[str, ...]]:
    """Return the properties that hold for a spec (None for all) and the undecided ones.

    Raises OriginalViolatedError.
    """
    if verdict.answer is Answer.VIOLATED:
        raise OriginalViolatedError(verdict)
    results: dict[str, set[Result]] = {}
    for exploration in verdict.explorations:
        for entry in exploration.properties:
            results.setdefault(entry.name, set()).add(entry.result)
    left_out = tuple(name for name, outcomes in results.items() if Result.UNDECIDED in outcomes)
    if not left_out:
        return None, ()
    return frozenset((FAILURE, *results)) - set(left_out), left_out


# Workers -------------------------------------------------------------------------------------------------------------


def _judge_in_worker(judge: Classifier, task: tuple[MutantResult, Stage, float]) -> MutantResult:
    """Test a mutant in a local worker. Ctrl-C interrupts the task but does not kill the worker."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        return judge(*task)
    finally:
        signal.signal(signal.SIGINT, signal.SIG_IGN)


def _judge_remotely(judge: Classifier, before: MutantResult, question: Stage, seconds: float) -> MutantResult:
    """Test a mutant on another machine. It has its own clock, so the limit is passed as a duration."""
    return judge(before, question, seconds and time.monotonic() + seconds)


def _get_result(future: Future[MutantResult], before: MutantResult) -> MutantResult:
    try:
        return future.result()
    except BrokenProcessPool:
        return replace(
            before, classification=UnclassifiedMutant("the worker process died, possibly because it ran out of memory")
        )
