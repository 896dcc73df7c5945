"""Classify a mutant as killed, surviving or equivalent, using model checking and trace inclusion."""

import time
from collections.abc import Callable
from dataclasses import replace
from enum import Enum
from itertools import chain, tee
from typing import assert_never

from oneleader.addons.diff.alignment import iter_aligned_models
from oneleader.addons.diff.describe import explain_divergence
from oneleader.addons.diff.result import SearchResult
from oneleader.addons.diff.search import search
from oneleader.addons.diff.trace_inclusion import InclusionProblem
from oneleader.addons.mutate.mutants import Mutation
from oneleader.addons.mutate.refinement import REFINES, Core
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED, UNOPTIMISED
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol

COVERAGE = "coverage"
"""The name reported when a mutant is killed because some code no longer runs."""
A_LITTLE, SOME = 2**21, 2**24
"""Memory budgets in bytes for the first, unoptimized search. They hold a few hundred thousand and about a million
states, which can be explored before an optimizing compiler would finish.
"""
NO_TIME = "the time limit was reached"
SPEC, CHANGED = "the spec", "the mutant"


@immutable
class KilledMutant:
    """The mutant is killed.

    Attributes:
        by: The property that is violated or no longer known to hold, or COVERAGE or REFINES.
        length: The length of the counterexample, or None if there is none.
        within: The model size at which the mutant was killed.
        explanation: An explanation.
    """

    by: str
    length: int | None
    within: str
    explanation: str


@immutable
class SurvivingMutant:
    """The mutant survives, although it is observably different from the spec.

    The evidence is a run that only the mutant has or, if `lost` is true, one that only the spec has. `trace` is None
    if the run could not be reconstructed within the limits.
    """

    lost: bool
    length: int
    within: str
    trace: Trace | None


@immutable
class EquivalentMutant:
    """The mutant is observably equivalent to the spec at the sizes `within`.

    `reached` lists the bounds that blocked steps. Runs that exceed them are not covered.
    """

    within: tuple[str, ...]
    reached: tuple[str, ...]


@immutable
class UnclassifiedMutant:
    """The mutant could not be classified, usually because a limit was reached."""

    explanation: str


type Fate = KilledMutant | SurvivingMutant | EquivalentMutant | UnclassifiedMutant


@immutable
class MutantResult:
    """A mutant, its classification, and the names of the checks that were run on it."""

    mutation: Mutation
    classification: Fate
    checks: tuple[str, ...]


class Stage(Enum):
    """The part of the classification to perform for a mutant."""

    FATE = "what becomes of it"
    DIFFERENCE = "whether it makes a difference here, where it made none before"
    NOTICED = "whether a property notices it here, where none did before"


@immutable
class Classifier:
    """Classifies the mutants of one spec with one check.

    Attributes:
        claims: The properties to check, which must hold for the original spec, or None for all.
        seconds_per_mutant: The time limit per mutant in seconds, or 0 for none.
        at_first: The memory budget in bytes for the first search, which is compiled without optimization.
        core: The abstract spec that the spec refines, if any.
    """

    protocol: Protocol
    check: Check
    options: Options
    claims: frozenset[str] | None = None
    seconds_per_mutant: float = 0.0
    at_first: int = A_LITTLE
    core: Core | None = None

    def __call__(self, before: MutantResult, question: Stage, until: float = 0.0) -> MutantResult:
        """Return `before` updated with this check's result. `until` is a `time.monotonic` deadline, or 0 for none."""
        now = time.monotonic()
        until = min(filter(None, (until, self.seconds_per_mutant and now + self.seconds_per_mutant)), default=0.0)
        try:
            result = self._answer_by_deadline(before.mutation, question, until)
        except SpecError as error:
            result = UnclassifiedMutant(f"the mutant cannot be checked: {error.diagnostics[0].message}")
        except EngineUnavailableError as error:
            result = UnclassifiedMutant(str(error))
        if question is not Stage.FATE and (result is None or isinstance(result, UnclassifiedMutant)):
            return before  # The earlier result still stands.
        assert result is not None
        if isinstance(before.classification, EquivalentMutant) and isinstance(result, EquivalentMutant):
            within = tuple(dict.fromkeys((*before.classification.within, *result.within)))
            result = EquivalentMutant(within, tuple(sorted({*before.classification.reached, *result.reached})))
        return MutantResult(before.mutation, result, (*before.checks, self.check.name))

    def _answer_by_deadline(self, mutation: Mutation, question: Stage, until: float) -> Fate | None:
        """Answer the question, or return Unknown if the deadline interrupts the work."""
        try:
            result = self._answer(mutation, question, until)
        except OutOfTimeError:
            return UnclassifiedMutant(NO_TIME)
        return (
            UnclassifiedMutant(NO_TIME)
            if isinstance(result, UnclassifiedMutant) and until and time.monotonic() >= until
            else result
        )

    def _answer(self, mutation: Mutation, question: Stage, until: float) -> Fate | None:
        match question:
            case Stage.FATE:
                return (
                    self._check_refinement(mutation, until)
                    or self._check_properties(mutation, until)
                    or self._find_difference(mutation, until)
                )
            case Stage.DIFFERENCE:
                return self._find_difference(mutation, until)
            case Stage.NOTICED:
                return self._check_properties(mutation, until)
            case _:
                assert_never(question)

    def _limit_options(self, until: float) -> Options:
        """Return the options with the time limit set to the remaining time."""
        if not until:
            return self.options
        remaining = max(until - time.monotonic(), 0.001)
        return self.options.with_limits(seconds=remaining, run=self.options.run.until(until))

    def _check_refinement(self, mutation: Mutation, until: float) -> KilledMutant | None:
        why = self.core and self.core.explain_failure(mutation.protocol, self._limit_options(until).run)
        return KilledMutant(REFINES, None, f"{self.core.size} of each process type", why) if self.core and why else None

    def _check_properties(self, mutation: Mutation, until: float) -> KilledMutant | UnclassifiedMutant | None:
        """Model-check the mutant. Return None if all properties hold."""
        options = self._limit_options(until)
        if self.claims is not None:
            options = replace(options, only=self.claims)
        verdict = self._run_check(mutation.protocol, options)
        match verdict.answer:
            case Answer.HOLDS:
                return None
            case Answer.VIOLATED:
                return _report_violation(verdict)
            case Answer.UNKNOWN:
                return _classify_inconclusive(verdict) or UnclassifiedMutant(verdict.reason)
            case _:
                assert_never(verdict.answer)

    def _run_check(self, protocol: Protocol, options: Options) -> Verdict:
        """Run the check, reusing in the second attempt any exploration that the first one completed."""
        known: list[FinishedSearch] = []

        def attempt(attempt_options: Options) -> Verdict:
            verdict = run_check(protocol, self.check, attempt_options, evidence=known)
            known.extend(map(FinishedSearch, filter(_is_complete, verdict.explorations)))
            return verdict

        return _search_in_two_stages(
            attempt, lambda verdict: any(map(_is_cut, verdict.explorations)), options, self.at_first
        )

    def _find_difference(
        self, mutation: Mutation, until: float
    ) -> SurvivingMutant | EquivalentMutant | UnclassifiedMutant:
        """Compare observable behaviour at every size, looking first for runs the mutant adds and then for lost runs."""
        reached: set[str] = set()
        within: dict[str, None] = {}
        configurations = [(row, sizes) for row in self.check.rows for sizes in row.sizes]
        pairs = chain.from_iterable(
            iter_aligned_models(mutation.protocol, self.protocol, row, sizes, self.options)
            for row, sizes in configurations
        )
        for lost, direction_pairs in zip((False, True), tee(pairs), strict=True):
            for pair in direction_pairs:
                options = self._limit_options(until)
                result = _search_difference(pair.reversed if lost else pair, options, self.at_first)
                if result.run is not None:
                    trace = explain_divergence(result.run, *((SPEC, CHANGED) if lost else (CHANGED, SPEC)))
                    return SurvivingMutant(lost, result.run.length, describe_sizes(pair.subject), trace)
                if not result.is_complete:
                    return UnclassifiedMutant(
                        f"{describe_sizes(pair.subject)}: no difference was found so far; {result.why_not}"
                    )
                reached |= result.reached
                within[describe_sizes(pair.subject)] = None
        return EquivalentMutant(tuple(within), tuple(sorted(reached)))


def _search_difference(pair: InclusionProblem, options: Options, at_first: int) -> SearchResult:
    return _search_in_two_stages(
        lambda attempt_options: search(pair, attempt_options.limits),
        lambda result: result.status is Status.MEMORY,
        options,
        at_first,
    )


def _search_in_two_stages[ResultT](
    search: Callable[[Options], ResultT], is_cut: Callable[[ResultT], bool], options: Options, at_first: int
) -> ResultT:
    """Search with an unoptimized build and a small memory budget, and search in full only if that runs out.

    Most mutants are exposed early, so this usually saves the time of an optimizing compilation.
    """
    result = search(options.with_limits(memory_bytes=at_first, run=options.run.limit_optimization(UNOPTIMISED)))
    return search(options.with_run(options.run.limit_optimization(QUICKLY_COMPILED))) if is_cut(result) else result


def _is_cut(exploration: Exploration) -> bool:
    """Return whether the exploration ran out of memory."""
    status = exploration.outcome and exploration.outcome.status
    return Status.MEMORY in (status, *(result.reached_limit for result in exploration.liveness))


def _report_violation(verdict: Verdict) -> KilledMutant:
    """Report the violated property with the shortest counterexample, or else the coverage gap."""
    for exploration in verdict.explorations:
        if exploration.answer is Answer.VIOLATED:
            violated = [entry for entry in exploration.properties if entry.result is Result.VIOLATED]
            first = min(violated, key=lambda entry: (entry.length is None, entry.length or 0), default=None)
            name, length = (first.name, first.length) if first is not None else ("failure", 0)
            return KilledMutant(name, length, describe_sizes(exploration.model), exploration.reason)
    coverage = verdict.coverage
    within = ", ".join(dict.fromkeys(describe_sizes(entry.model) for entry in verdict.explorations))
    if coverage.unwitnessed:
        return KilledMutant(coverage.unwitnessed[0], None, within, "it is never reached")
    label, line = coverage.missing[0]
    return KilledMutant(COVERAGE, None, within, f"line {line} never runs: {label}")


def _classify_inconclusive(verdict: Verdict) -> KilledMutant | None:
    """Kill the mutant if a liveness property became inconclusive although no resource limit was reached.

    The property held for the spec within the same bounds, so a user running the check would see the change.
    """
    for exploration in verdict.explorations:
        if exploration.answer is Answer.UNKNOWN:
            if not _is_complete(exploration):
                return None
            inconclusive = next((liveness for liveness in exploration.liveness if not liveness.holds), None)
            if inconclusive is not None:
                why = f"no longer known to hold: {exploration.reason}"
                return KilledMutant(inconclusive.claim.name, None, describe_sizes(exploration.model), why)
    return None


def _is_complete(exploration: Exploration) -> bool:
    """Return whether the exploration finished without reaching a resource limit."""
    searched = exploration.outcome is not None and exploration.outcome.status is Status.EXHAUSTED
    return searched and all(result.reached_limit is None for result in exploration.liveness)
