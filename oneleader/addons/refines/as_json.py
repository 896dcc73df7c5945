"""Convert a refinement result to JSON. `docs/schemas/refines.schema.json` describes the format."""

from typing import Annotated, Any

from oneleader.addons.refines.as_text import describe_unmatched_step
from oneleader.addons.refines.inheritance import find_inherited_properties
from oneleader.addons.refines.verdict import Refinement
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.render.json_parts import (
    NotDecided,
    Part,
    Positive,
    SpecPart,
    one_of,
    spec_part,
    to_builtins,
    with_description,
)

ANSWERS = {Answer.HOLDS: "proved", Answer.VIOLATED: "violated", Answer.UNKNOWN: "unknown"}


class RefinesFile(Part):
    """Whether every step of a spec is a step of an abstract spec or a stuttering step."""

    spec: SpecPart
    core: SpecPart
    answer: Annotated[str, one_of(*ANSWERS.values())]
    exit_status: Annotated[int, one_of(0, 1, 3)]
    proved: Annotated[
        list[Positive],
        with_description("The numbers of processes of each type for which refinement is proved, without bounds."),
    ]
    invariants: Annotated[list[str], with_description("The spec's own invariants that the proof established and used.")]
    follow: Annotated[
        list[str], with_description("The properties that carry over from the abstract spec at these sizes.")
    ]
    left: Annotated[
        dict[str, str],
        with_description("The abstract spec's other properties, each with the reason why it does not carry over."),
    ]
    step: Annotated[
        list[str], with_description("A description of a step that the abstract spec cannot match; otherwise empty.")
    ]
    not_decided: NotDecided
    recovery: Annotated[
        dict[str, list[Positive]],
        with_description(
            "With `--recovery`, the sizes for which each `recovers` property is proved, if those in `follow` hold."
        ),
    ]


def refinement_to_json(refinement: Refinement) -> dict[str, Any]:
    """Convert a refinement result to values that `json.dumps` accepts."""
    follow, left = find_inherited_properties(refinement.pair)
    unmatched = refinement.sizes[-1].unmatched
    return to_builtins(
        RefinesFile(
            spec=spec_part(refinement.pair.full),
            core=spec_part(refinement.pair.core),
            answer=ANSWERS[refinement.answer],
            exit_status=EXIT_STATUS[refinement.answer],
            proved=list(refinement.proved),
            invariants=list(dict.fromkeys(name for result in refinement.sizes for name in result.invariants)),
            follow=list(follow) if refinement.proved else [],
            left=left,
            step=[] if unmatched is None else list(describe_unmatched_step(unmatched)),
            not_decided=refinement.not_decided,
            recovery={claim.name: list(claim.sizes) for claim in refinement.recovery},
        )
    )
