"""Define the parts of JSON that `prove` and `recheck` share."""

from collections.abc import Sequence
from typing import Annotated

from oneleader.modelcheck.proof.trusted.runtime_models.claims import list_assumptions, map_proved_sizes
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.render.json_parts import (
    Count,
    Part,
    one_of,
    with_description,
)


class RecoveryPart(Part):
    """A goal that can be reached from every reachable state. This sets no deadline."""

    goal: Annotated[
        str,
        with_description(
            "The name of a `recovers` property, `quorum-can-elect`, or `quorum-can-elect-or-has-leader`. "
            "If the proof calls inputs, `-with-` and their names follow, as in `quorum-can-elect-with-resume`."
        ),
    ]
    size: Annotated[str, with_description("The number of nodes, or `any` for every number from 2 upward.")]


class GuaranteePart(Part):
    """A guarantee that the runtime adds to a spec."""

    name: Annotated[str, one_of(*(guarantee.value for guarantee in Guarantee))]
    proved: bool
    largest_size: Annotated[
        Count | None, with_description("The most nodes that the proof covers; null for any number.")
    ]
    unmet: Annotated[str | None, with_description("The first obligation that was not proved; null if there is none.")]
    assumptions: list[str]
    line: Annotated[Count | None, with_description("The line of the spec that causes `unmet`, if there is one.")]
    remedy: Annotated[str | None, with_description("The change to the spec that would meet the obligation.")]


def build_guarantee_parts(results: Sequence[GuaranteeResult]) -> list[GuaranteePart]:
    proved = map_proved_sizes(results)
    return [
        GuaranteePart(
            result.guarantee.value,
            not result.unmet,
            result.largest,
            result.unmet or None,
            list(list_assumptions(result.guarantee, proved, result.basis.restored)),
            result.line or None,
            result.remedy or None,
        )
        for result in results
    ]
