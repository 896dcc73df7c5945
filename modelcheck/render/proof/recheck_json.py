"""Convert the result of `recheck` to JSON. The format is documented in `docs/schemas/recheck.schema.json`."""

from typing import Annotated, Any, Literal

from oneleader.modelcheck.proof.trusted.answers import EXIT_STATUS, HOLDS, NOT_CONFIRMED, WRONG
from oneleader.modelcheck.proof.trusted.certificate.recheck import CertificateVerdict, recheck_answer
from oneleader.modelcheck.proof.trusted.scope import format_size
from oneleader.modelcheck.render.json_parts import (
    Count,
    NotDecided,
    Part,
    Seconds,
    SpecPart,
    Unbounded,
    one_of,
    spec_part,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.render.proof.json_parts import GuaranteePart, RecoveryPart, build_guarantee_parts
from oneleader.spec.protocol import Protocol


class ClaimedPart(Part):
    without: Annotated[list[str], with_description("The faults that are assumed not to occur.")]
    sizes: Annotated[list[str], with_description("The sizes, as text.")]
    properties: Annotated[list[str], with_description("The names of the properties.")]
    time: Annotated[list[str], with_description("The timing assumptions, as text; empty for an untimed spec.")]


class RecheckFile(Part):
    """The output of `oneleader recheck --json`. Bad input or a missing solver prints only an error message."""

    format: Literal["oneleader-recheck"]
    version: Literal[1]
    protocol: Annotated[str, with_description("The protocol's name in the certificate.")]
    spec_sha256: Annotated[
        str,
        with_description(
            "The hash that the certificate states. `wrong` reports it if it does not match the stored spec."
        ),
    ]
    compared_with: Annotated[
        SpecPart | None, with_description("The spec that was passed with the certificate; null if there was none.")
    ]
    answer: Annotated[
        str,
        one_of(HOLDS, WRONG, NOT_CONFIRMED),
        with_description("`not confirmed`: no error was found, but the solver left some goals undecided."),
    ]
    exit_status: Annotated[int, one_of(0, 1, 3), with_description("0 holds, 1 does not hold, 3 not confirmed.")]
    claimed_for: Annotated[
        list[str],
        with_description(
            "The sizes for which the certificate claims a proof. Rely on them only if `answer` is `holds`."
        ),
    ]
    claims: Annotated[
        list[ClaimedPart], with_description("The claims, grouped by the faults that they assume not to occur.")
    ]
    recovery: Annotated[list[RecoveryPart], with_description("The recovery goals that the certificate claims.")]
    guarantees: Annotated[list[GuaranteePart], with_description("The guarantees that the certificate claims.")]
    left_open: Annotated[
        list[str],
        with_description("The properties that the certificate does not claim, as text, each with the sizes concerned."),
    ]
    not_decided: NotDecided
    assumptions: Annotated[
        str, with_description("The network and the faults, as text, with a note if they differ from the spec's.")
    ]
    trusted: Annotated[
        list[str], with_description("A sentence about the model of membership change, if the proof relies on it.")
    ]
    numbers: Unbounded
    solver: str
    made_by: Annotated[str, with_description("The version and build that the certificate names as its author.")]
    stored_obligations: Annotated[
        str,
        one_of("identical", "different"),
        with_description(
            "Whether the stored obligations are identical to those rebuilt from the stored spec and invariant. They "
            "differ if another encoder wrote them. The answer always depends on the rebuilt obligations."
        ),
    ]
    obligations: Annotated[
        Count, with_description("The number of obligations that were rebuilt from the spec and given to the solver.")
    ]
    goals: Annotated[Count, with_description("The total number of goals in all obligations.")]
    refutations: Annotated[Count, with_description("Propositional refutations that were checked step by step.")]
    wrong: Annotated[list[str], with_description("The reasons to reject the certificate.")]
    open: Annotated[list[str], with_description("Obligations that the solver did not decide.")]
    solver_seconds: Annotated[Seconds, with_description("The wall-clock time spent in the solver.")]
    refutation_seconds: Annotated[Seconds, with_description("The wall-clock time spent checking refutations.")]
    seconds: Annotated[Seconds, with_description("The total time.")]


def recheck_to_json(result: CertificateVerdict, about: Protocol | None, seconds: float) -> dict[str, Any]:
    """Convert a recheck to JSON-serializable values. `about` is the spec that the certificate was compared with."""
    answer = recheck_answer(result)
    return to_builtins(
        RecheckFile(
            format="oneleader-recheck",
            version=1,
            protocol=result.protocol,
            spec_sha256=result.spec_sha256,
            compared_with=None if about is None else spec_part(about),
            answer=answer,
            exit_status=EXIT_STATUS[answer],
            claimed_for=list(result.proved),
            claims=[
                ClaimedPart(list(claim.without), list(claim.sizes), list(claim.properties), list(claim.time))
                for claim in result.claims
            ],
            recovery=[RecoveryPart(goal, format_size(size)) for goal, size in result.recovery],
            guarantees=build_guarantee_parts(result.guarantees),
            left_open=list(result.left_open),
            not_decided=list(result.not_decided),
            assumptions=result.assumptions,
            trusted=list(result.trusted),
            numbers="unbounded",
            solver=result.solver,
            made_by=result.made_by,
            stored_obligations="identical" if result.matches_stored else "different",
            obligations=result.counted.obligations,
            goals=result.counted.goals,
            refutations=result.counted.refutations,
            wrong=list(result.wrong),
            open=list(result.open),
            solver_seconds=round(result.counted.solver_seconds, 3),
            refutation_seconds=round(result.counted.refutation_seconds, 3),
            seconds=round(seconds, 3),
        )
    )
