"""Convert mutation testing results to JSON. `docs/schemas/mutate.schema.json` describes the format."""

from typing import Annotated, Any, Literal, assert_never

from oneleader.addons.mutate.classify import (
    EquivalentMutant,
    KilledMutant,
    MutantResult,
    SurvivingMutant,
    UnclassifiedMutant,
)
from oneleader.addons.mutate.operators import MutationOperator
from oneleader.addons.mutate.survey import Survey
from oneleader.modelcheck.render.json_parts import (
    Count,
    Part,
    Positive,
    Seconds,
    SpecPart,
    TraceFile,
    one_of,
    spec_part,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.replay.trace_writer import trace_to_json


class MistakePart(Part):
    """One mutant: the spec with one small change."""

    line: Annotated[Positive, with_description("The line of the change in the spec.")]
    sort: Annotated[str, one_of(*(sort.name.lower() for sort in MutationOperator))]
    says: Annotated[str, with_description("A description of the change.")]
    before: Annotated[str, with_description("The original code, without comments.")]
    after: Annotated[str, with_description("The mutated code; empty if the code was removed.")]
    warnings: Annotated[list[str], with_description("The codes of the warnings that only the mutant triggers.")]
    result: Annotated[
        Literal["noticed", "not noticed", "no difference", "unknown", "not tried"],
        with_description(
            "`noticed`: killed. `not noticed`: survived. `no difference`: equivalent to the spec within the bounds."
        ),
    ]
    by: Annotated[
        str | None, with_description("The first property that kills the mutant, or `coverage`, or `refines`.")
    ]
    why: Annotated[str, with_description("Why the mutant is killed, or why the result is unknown; otherwise empty.")]
    within: Annotated[str, with_description("The size at which the result was found, as text; otherwise empty.")]
    length: Annotated[
        Count | None,
        with_description(
            "The length of the shortest run that exposes the mutant; null if there is none or the search hit a limit."
        ),
    ]
    lost: Annotated[
        bool, with_description("Whether the mutant only removes runs, in which case the run is one that it lacks.")
    ]
    checks: Annotated[list[str], with_description("The checks that were run on the mutant.")]
    reached: Annotated[
        list[str],
        with_description("For `no difference`: the bounds that were reached. Runs that exceed them are not covered."),
    ]
    trace: Annotated[
        TraceFile | None,
        with_description(
            "For a surviving mutant, a run that distinguishes it from the spec; null if it could not be reconstructed."
        ),
    ]


class AskedPart(Part):
    """A check that was run on the mutants that survived all earlier checks."""

    check: str
    left_out: Annotated[
        list[str],
        with_description("The properties that were skipped because they are not known to hold for the original spec."),
    ]
    why_not: Annotated[str, with_description("Why the check could not be used; empty if it was used.")]


class MutatedFile(Part):
    """The result for each mutant, with the most plausible bugs first."""

    protocol: str
    spec: SpecPart
    exit_status: Annotated[int, one_of(0, 1, 3)]
    checks: list[AskedPart]
    complete: Annotated[bool, with_description("Whether every check was run on all remaining mutants.")]
    seconds: Seconds
    interrupted: bool
    mistakes: list[MistakePart]


def survey_to_json(survey: Survey, status: int) -> dict[str, Any]:
    """Convert the results and the command's exit status to values that `json.dumps` accepts."""
    protocol = survey.protocol
    untried = (
        MutantResult(entry, UnclassifiedMutant("time ran out before it was tested"), ()) for entry in survey.untried
    )
    mistakes = [_convert_mutant(entry) for entry in survey.results] + [
        _convert_mutant(entry, tried=False) for entry in untried
    ]
    return to_builtins(
        MutatedFile(
            protocol.name,
            spec_part(protocol),
            status,
            [AskedPart(entry.check.name, list(entry.left_out), entry.why_not) for entry in survey.candidate_checks],
            survey.is_over,
            survey.seconds,
            survey.interrupted,
            mistakes,
        )
    )


def _convert_mutant(result: MutantResult, *, tried: bool = True) -> MistakePart:
    mutation, classification = result.mutation, result.classification
    part = MistakePart(
        line=mutation.line,
        sort=mutation.sort.name.lower(),
        says=mutation.description,
        before=mutation.before,
        after=mutation.after,
        warnings=[warning.code for warning in mutation.warnings],
        result="unknown" if tried else "not tried",
        by=None,
        why="",
        within="",
        length=None,
        lost=False,
        checks=list(result.checks),
        reached=[],
        trace=None,
    )
    match classification:
        case KilledMutant(by, length, within, why):
            part.result, part.by, part.length, part.within, part.why = "noticed", by, length, within, why
        case SurvivingMutant(lost, length, within, trace):
            part.result, part.length, part.within, part.lost = "not noticed", length, within, lost
            part.trace = trace_to_json(trace) if trace is not None else None
        case EquivalentMutant(looked, reached):
            part.result = "no difference"
            part.within = "; ".join(looked)
            part.reached = list(reached)
        case UnclassifiedMutant(why):
            part.why = why
        case _:
            assert_never(classification)
    return part
