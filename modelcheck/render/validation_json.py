"""Convert trace validation results to JSON. `docs/schemas/validate-trace.schema.json` describes the format."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, UnsetType

from oneleader.modelcheck.render.json_parts import (
    Count,
    Hash,
    Part,
    Positive,
    Sizes,
    one_of,
    sizes_of,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.trace_validation.causal_order import Location
from oneleader.modelcheck.trace_validation.mismatch import Refusal
from oneleader.modelcheck.trace_validation.validate import ValidationResult
from oneleader.modelcheck.traces.describe import describe_trace


class PlacePart(Part):
    file: str
    line: Positive


class LostStep(Part):
    after: PlacePart
    step: Annotated[str, with_description("A description of the inferred step.")]


class StepBefore(Part):
    at: Annotated[PlacePart | None, with_description("null for a step that is missing from the trace.")]
    step: str
    changes: list[str]
    sends: list[str]


class Refused(Part):
    """A recorded step that the spec does not allow."""

    file: str
    line: Positive
    process: str
    reason: str
    recorded: Annotated[str, with_description("A description of the recorded step.")]
    expected: Annotated[
        str | None, with_description("What the spec does for this event; null if the event is not enabled.")
    ]
    possible: Annotated[list[str], with_description("The steps that were enabled for the process.")]
    leading_up: Annotated[list[StepBefore], with_description("The last steps that causally precede it.")]


class ValidatedFile(Part, kw_only=True):
    """The output of `oneleader validate-trace --json`. Exit status 2 prints only an error on standard error."""

    format: Literal["oneleader-validate-trace"]
    version: Literal[1]
    protocol: str
    spec_sha256: Hash
    sizes: Sizes
    answer: Literal["behaviour", "no behaviour"]
    exit_status: Annotated[int, one_of(0, 1)]
    steps: Annotated[
        Count,
        with_description(
            "The number of recorded steps that match the spec: all, or those checked before the rejected one."
        ),
    ]
    processes: Annotated[Positive, with_description("The number of processes that have a trace.")]
    lost: Annotated[
        list[LostStep],
        with_description("Steps that are missing from the traces, and were inferred from what they stored or sent."),
    ]
    cut: Annotated[list[PlacePart], with_description("Incomplete lines at the end of a run.")]
    silent: Annotated[list[str], with_description("Processes that have no trace and sent no message.")]
    outside: Annotated[
        list[str] | UnsetType,
        with_description(
            "The process types passed to `--outside`, whose messages were accepted unchecked; omitted if "
            "there are none."
        ),
    ] = UNSET
    refused: Annotated[Refused | None, with_description("The first step that the spec does not allow.")]


def validation_to_json(result: ValidationResult) -> dict[str, Any]:
    """Convert the result to values that `json.dumps` accepts."""
    protocol = result.model.protocol
    return to_builtins(
        ValidatedFile(
            format="oneleader-validate-trace",
            version=1,
            protocol=protocol.name,
            spec_sha256=protocol.source.sha256,
            sizes=sizes_of(result.model),
            answer="behaviour" if result.refusal is None else "no behaviour",
            exit_status=0 if result.refusal is None else 1,
            steps=result.steps,
            processes=result.processes,
            lost=[LostStep(_convert_place(lost.after), lost.description) for lost in result.lost],
            cut=[_convert_place(place) for place in result.cut],
            silent=[str(name) for name in result.silent],
            outside=list(result.outside) or UNSET,
            refused=None if result.refusal is None else convert_refusal(result.refusal),
        )
    )


def _convert_place(place: Location) -> PlacePart:
    return PlacePart(place.file, place.line)


def convert_refusal(refusal: Refusal) -> Refused:
    scenes = describe_trace(refusal.trace).scenes
    return Refused(
        file=refusal.place.file,
        line=refusal.place.line,
        process=str(refusal.process),
        reason=refusal.reason,
        recorded=refusal.recorded,
        expected=refusal.given or None,
        possible=list(refusal.possible),
        leading_up=[
            StepBefore(
                None if place is None else _convert_place(place), scene.title, list(scene.changes), list(scene.sends)
            )
            for place, scene in zip(refusal.leading_up, scenes, strict=True)
        ],
    )
