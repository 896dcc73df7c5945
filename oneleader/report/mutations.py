"""Run mutation testing for a report, and select example traces for killed and surviving mutants."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from typing import NamedTuple, assert_never

from oneleader.addons.mutate.classify import (
    COVERAGE,
    EquivalentMutant,
    KilledMutant,
    MutantResult,
    SurvivingMutant,
    UnclassifiedMutant,
)
from oneleader.addons.mutate.survey import OriginalViolatedError, Survey, SurveyRun
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.decide.single_models import check_variant
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.properties import LEADER_HOLDS_QUORUM, ONE_LEADER_PER_TOKEN
from oneleader.modelcheck.traces.trace import Trace
from oneleader.report.model import Mutant
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

MEMORY_LIMIT_BYTES = 2**27
"""The memory limit in bytes for the search of each mutant."""
TRIED, TWO_LEADERS = 8, 3
"""The number of mutants with the shortest counterexamples to check for two leaders, and how many of them to show."""
MAX_SURVIVOR_TRACES = 4
"""The number of surviving mutants to show with a trace that distinguishes them from the spec."""


@immutable
class MutationResults:
    """The results of mutation testing. `runs` holds example traces, keyed by the mutant's index in the survey."""

    survey: Survey
    runs: dict[int, Trace]

    @property
    def seconds(self) -> float:
        return self.survey.seconds


def run_mutation_testing(protocol: Protocol, run: RunContext) -> MutationResults | None:
    """Run mutation testing with the spec's first check. Return None if the unmutated spec is violated.

    Raises:
        SpecError: The check leaves a number unbounded.
        EngineUnavailableError: No engine can search the spec.
        KeyboardInterrupt: The run was interrupted.
    """

    def report_progress(_: MutantResult, count: int, total: int) -> None:
        run.report(f"mutation testing: {count} of {total} mutants")

    options = Options(Limits(memory_bytes=MEMORY_LIMIT_BYTES, run=run.quiet()))
    try:
        survey = SurveyRun(protocol, protocol.checks[:1], options, run.jobs, on_result=report_progress).test_mutants()
    except OriginalViolatedError:
        return None
    if survey.interrupted:
        raise KeyboardInterrupt
    run.report("mutation testing: finding example runs")
    return MutationResults(survey, dict(_select_traces(protocol, survey, options)))


def _select_traces(protocol: Protocol, survey: Survey, options: Options) -> Iterator[tuple[int, Trace]]:
    """Yield example traces with the indices of their mutants.

    First come a few traces with two leaders, then the shortest counterexample of each other property that kills a
    mutant, and then a few traces of surviving mutants.
    """
    killed = sorted(
        (classification.length, number, classification.by)
        for number, mutant in enumerate(survey.results)
        if isinstance(classification := mutant.classification, KilledMutant) and classification.length is not None
    )
    shown: set[int] = set()
    elections = [number for _, number, by in killed if by in (ONE_LEADER_PER_TOKEN, LEADER_HOLDS_QUORUM)]
    for number in elections[:TRIED]:
        trace = _find_counterexample(protocol, survey.results[number], ONE_LEADER_PER_TOKEN, options)
        if trace is not None and len(shown) < TWO_LEADERS:
            shown.add(number)
            yield number, trace
    covered = {ONE_LEADER_PER_TOKEN, LEADER_HOLDS_QUORUM} if shown else set()
    for _, number, by in killed:
        if by not in covered and number not in shown:
            covered.add(by)
            if (trace := _find_counterexample(protocol, survey.results[number], by, options)) is not None:
                yield number, trace
    survivors = (
        (number, mutant.classification)
        for number, mutant in enumerate(survey.results)
        if isinstance(mutant.classification, SurvivingMutant)
    )
    traces = (
        (number, classification.trace) for number, classification in survivors if classification.trace is not None
    )
    yield from islice(traces, MAX_SURVIVOR_TRACES)


def _find_counterexample(protocol: Protocol, result: MutantResult, name: str, options: Options) -> Trace | None:
    """Return a trace of the mutant that violates the property `name` in the spec's first check, if any."""
    options = replace(options, only=frozenset({name}))
    verdict = check_variant(result.mutation.protocol, protocol.checks[0], options)
    raise_if_interrupted(verdict)
    return next((exploration.trace for exploration in verdict.explorations if exploration.trace is not None), None)


ORDER = ("not noticed", "not known", "noticed", "no difference")
"""The display order of results, with those that need attention first."""


def convert_mutant(result: MutantResult) -> Mutant:
    mutation, classification = result.mutation, result.classification
    answer, by, more = _describe_fate(classification)
    return Mutant(
        line=mutation.line,
        says=mutation.description,
        after="" if mutation.after in ("", "pass") else mutation.after,
        answer=answer,
        by=by,
        more=more,
    )


class _MutantRow(NamedTuple):
    """The cells that describe the result for a mutant."""

    result: str
    killed_by: str
    explanation: str


def _describe_fate(
    classification: KilledMutant | SurvivingMutant | EquivalentMutant | UnclassifiedMutant,
) -> _MutantRow:
    """Return the result, the property that kills the mutant, and an explanation."""
    match classification:
        case KilledMutant(by, length, within, why):
            if by == COVERAGE or length is None:
                return _MutantRow("noticed", "" if by == COVERAGE else by, why)
            return _MutantRow("noticed", by, f"after {count(length, 'step')} with {within}")
        case SurvivingMutant(_, length, within, _):
            return _MutantRow(
                "not noticed",
                "",
                f"a run of {count(length, 'step')} with {within} distinguishes it from the spec",
            )
        case EquivalentMutant(within, reached):
            bounds = f" within {', '.join(reached)}" if reached else ""
            return _MutantRow("no difference", "", f"no run differs with {', '.join(within)}{bounds}")
        case UnclassifiedMutant(why):
            return _MutantRow("not known", "", why)
        case _:
            assert_never(classification)
