"""Convert the results of `prove` and `recheck` to JSON.

The formats are documented in `docs/proof.schema.json` and `docs/recheck.schema.json`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Any, Literal

import msgspec

from oneleader.modelcheck.proof.certificate.layout import without_to_json
from oneleader.modelcheck.proof.certificate.recheck import CertificateVerdict
from oneleader.modelcheck.proof.layers.claims import list_assumptions, map_proved_sizes
from oneleader.modelcheck.proof.layers.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.scope import format_size
from oneleader.modelcheck.render.json_parts import (
    Assumed,
    Count,
    FaultPart,
    NetworkPart,
    NotDecided,
    Part,
    Seconds,
    SpecPart,
    TimeInWords,
    TraceFile,
    Unbounded,
    convert_assumed,
    fault_part,
    network_part,
    one_of,
    spec_part,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.render.report import time_to_json
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol

PROVED, VIOLATED, UNKNOWN = "proved", "violated", "unknown"
HOLDS, WRONG, NOT_CONFIRMED = "holds", "does not hold", "not confirmed"
EXIT_STATUS = {PROVED: 0, VIOLATED: 1, UNKNOWN: 3, HOLDS: 0, WRONG: 1, NOT_CONFIRMED: 3}

# Proofs --------------------------------------------------------------------------------------------------------------


class SizePart(Part):
    size: Annotated[
        str,
        msgspec.Meta(
            pattern="^([1-9][0-9]*|any)$",
            description="The number of processes of each type that can have several; `any` for any number.",
        ),
    ]
    description: str
    proved: bool
    refused: Annotated[
        str | None, with_description("What the encoding does not support at this size; null if it supports everything.")
    ]
    obligations: Count
    shown: Annotated[Count, with_description("The number of obligations proved. `proved` requires all of them.")]
    seconds: Annotated[Seconds, with_description("The total solver time for all obligations.")]


ProofSizes = Annotated[
    list[SizePart], msgspec.Meta(min_length=1, description="In the order in which they were requested.")
]
Stated = Annotated[
    list[str],
    with_description("The properties to prove, as `name: description`. They are proved only if `answer` is `proved`."),
]
NotShown = Annotated[list[str], with_description("The properties that the invariant does not imply.")]
Clauses = Annotated[
    list[str],
    with_description("The inferred clauses in the spec's syntax, with sets for counters. Empty with `--no-search`."),
]


class StatedWithout(Part):
    """The proof of the properties that assume that some faults do not occur."""

    without: Annotated[list[str], msgspec.Meta(min_length=1, description="The faults that are assumed not to occur.")]
    time: TimeInWords
    sizes: ProofSizes
    properties: Stated
    not_shown: NotShown
    invariant: Clauses


class RecoveryPart(Part):
    """A goal that can be reached from every reachable state. This sets no deadline."""

    goal: Annotated[
        str,
        with_description("The name of a `recovers` property, `quorum-can-elect`, or `quorum-can-elect-or-has-leader`."),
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


def _build_guarantee_parts(results: Sequence[GuaranteeResult]) -> list[GuaranteePart]:
    proved = map_proved_sizes(results)
    return [
        GuaranteePart(
            result.guarantee.value,
            not result.unmet,
            result.largest,
            result.unmet or None,
            list(list_assumptions(result.guarantee, proved)),
            result.line or None,
            result.remedy or None,
        )
        for result in results
    ]


class ProofFile(Part):
    """The output of `oneleader prove --json`. Bad input or a missing solver prints only an error message."""

    format: Literal["oneleader-proof-verdict"]
    version: Literal[1]
    protocol: Annotated[str, with_description("The protocol's name.")]
    spec: SpecPart
    answer: Annotated[
        str,
        one_of(PROVED, VIOLATED, UNKNOWN),
        with_description("`proved` means proved for every entry of `sizes`, here and in `stated_without`."),
    ]
    reason: Annotated[
        str,
        with_description(
            "Unless the answer is `proved`, a description of the violation or of the counterexample to "
            "induction. Empty if neither was found; `sizes` and `not_shown` then show what is missing."
        ),
    ]
    exit_status: Annotated[int, one_of(0, 1, 3), with_description("0 proved, 1 violated, 3 unknown.")]
    network: NetworkPart
    faults: list[FaultPart]
    numbers: Unbounded
    time: TimeInWords
    sizes: ProofSizes
    properties: Stated
    not_shown: NotShown
    invariant: Clauses
    suggested_clauses: Annotated[
        list[str],
        with_description("Unproved clauses that exclude the counterexample to induction and have been model-checked."),
    ]
    recovery: list[RecoveryPart]
    guarantees: list[GuaranteePart]
    not_decided: NotDecided
    stated_without: Annotated[
        list[StatedWithout],
        with_description("The properties that assume that some faults do not occur, grouped by those faults."),
    ]
    solver: str
    seconds: Seconds
    trace: Annotated[
        TraceFile | None,
        with_description(
            "For `violated`, the run. For `unknown`, a counterexample to induction: a step that violates a "
            "clause, from a state that satisfies the invariant but may be unreachable."
        ),
    ]
    assume: Assumed | msgspec.UnsetType = msgspec.UNSET


def proof_to_json(
    proof: Proof, violated: bool, reason: str, trace: Trace | None, seconds: float, suggested: Sequence[str] = ()
) -> dict[str, Any]:
    """Convert a proof to JSON-serializable values. `violated` says whether `trace` or `reason` is a real violation."""
    if violated:
        answer = VIOLATED
    elif proof.proved:
        answer = PROVED
    else:
        answer = UNKNOWN
    refuted = trace.violation.property if violated and trace is not None and trace.violation is not None else None
    return to_builtins(
        ProofFile(
            format="oneleader-proof-verdict",
            version=1,
            protocol=proof.original.name,
            spec=spec_part(proof.original),
            answer=answer,
            reason=reason,
            exit_status=EXIT_STATUS[answer],
            network=network_part(proof.claimed_network),
            faults=[fault_part(fault) for fault in proof.faults],
            assume=convert_assumed(proof.original),
            numbers="unbounded",
            time=_list_timing_assumptions(proof),
            sizes=_build_size_parts(proof),
            properties=list(describe_proof_claims(proof)),
            not_shown=list(proof.unproved),
            invariant=_list_clause_texts(proof),
            suggested_clauses=list(suggested),
            recovery=[RecoveryPart(recovery.goal, format_size(recovery.size)) for recovery in proof.recovery],
            guarantees=_build_guarantee_parts(proof.guarantees),
            not_decided=[name for name in proof.not_decided if name != refuted],
            stated_without=[
                StatedWithout(
                    without=without_to_json(part.without),
                    time=_list_timing_assumptions(part),
                    sizes=_build_size_parts(part),
                    properties=list(describe_proof_claims(part)),
                    not_shown=list(part.unproved),
                    invariant=_list_clause_texts(part),
                )
                for part in proof.restricted
            ],
            solver=proof.solver,
            seconds=round(seconds, 3),
            trace=None if trace is None else trace_to_json(trace),
        )
    )


def _list_timing_assumptions(proof: Proof) -> list[str]:
    return time_to_json(proof.setting(None).protocol.clocks, proof.assumptions.left)


def _build_size_parts(proof: Proof) -> list[SizePart]:
    return [
        SizePart(
            size=format_size(size.size),
            description=size.description,
            proved=size.proved,
            refused=size.refused or None,
            obligations=len(size.answers),
            shown=sum(result.shown for result in size.answers),
            seconds=round(sum(result.seconds for result in size.answers), 3),
        )
        for size in proof.sizes
    ]


def _list_clause_texts(proof: Proof) -> list[str]:
    return [clause.text for clause in proof.inferred]


# Certificates --------------------------------------------------------------------------------------------------------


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


def recheck_answer(result: CertificateVerdict) -> str:
    """Return the verdict on a certificate. An error takes precedence over an undecided goal."""
    if result.wrong:
        return WRONG
    return NOT_CONFIRMED if result.open else HOLDS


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
            guarantees=_build_guarantee_parts(result.guarantees),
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
