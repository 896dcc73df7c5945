"""Convert the result of `prove` to JSON. The format is documented in `docs/schemas/proof.schema.json`."""

from collections.abc import Sequence
from typing import Annotated, Any, Literal

import msgspec

from oneleader.modelcheck.evidence.table import Table
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.trusted.answers import PROVED, UNKNOWN, VIOLATED
from oneleader.modelcheck.proof.trusted.certificate.layout import without_to_json
from oneleader.modelcheck.proof.trusted.certificate.phrases import time_to_json
from oneleader.modelcheck.proof.trusted.result import OpenStep, Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import format_size
from oneleader.modelcheck.render.conditions import describe_timely_failures
from oneleader.modelcheck.render.json_parts import (
    Assumed,
    Count,
    FaultPart,
    NeedPart,
    NetworkPart,
    NotDecided,
    Part,
    Seconds,
    SpecPart,
    TimeInWords,
    TraceFile,
    Unbounded,
    convert_assumed,
    convert_needs,
    fault_part,
    network_part,
    one_of,
    spec_part,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.render.proof.json_parts import GuaranteePart, RecoveryPart, build_guarantee_parts
from oneleader.modelcheck.render.proof.wording import ANSWERS
from oneleader.modelcheck.render.table_json import RowPart, convert_table
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.search.verdict import collect_needs
from oneleader.modelcheck.traces.trace import Trace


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
    list[SizePart],
    with_description(
        "In the order in which they were requested. A size may be missing if the work ended before its proof, "
        "as after a violation."
    ),
]
Stated = Annotated[
    list[str],
    with_description(
        "The properties to prove, as `name: description`. They are proved for each size that is `proved`."
    ),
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


class ReducedPart(Part):
    """If some size is not proved, properties that are nevertheless proved for each of these sizes."""

    sizes: ProofSizes
    properties: Annotated[list[str], with_description("The proved properties, as `name: description`.")]


class OpenStepPart(Part):
    """A state that the search for an invariant could not exclude, and the step with which it violates `property`."""

    property: str
    settled: Annotated[list[str], with_description("The properties that the search's clauses preserve.")]
    lines: Annotated[list[str], with_description("The processes, the messages and the step, in words.")]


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
    reduced: ReducedPart | msgspec.UnsetType = msgspec.UNSET
    open_step: OpenStepPart | msgspec.UnsetType = msgspec.UNSET
    table: Annotated[
        list[RowPart] | msgspec.UnsetType, with_description("The properties against the sizes, which decide `answer`.")
    ] = msgspec.UNSET
    needs: Annotated[
        dict[str, list[NeedPart]] | msgspec.UnsetType,
        with_description("The `recovers` properties with a condition on timers, as in `check`; absent if none has."),
    ] = msgspec.UNSET
    timely_failures: Annotated[
        dict[str, str] | msgspec.UnsetType,
        with_description(
            "The liveness properties with a dead end or another failure in the simulation with realistic timing."
        ),
    ] = msgspec.UNSET


def proof_to_json(
    proof: Proof,
    table: Table,
    reason: str,
    trace: Trace | None,
    seconds: float,
    suggested: Sequence[str] = (),
    timely: Sequence[TimelyResult] = (),
) -> dict[str, Any]:
    """Convert a proof to JSON-serializable values. `trace` is a real run only if the `table` has a violation."""
    answer, refuted = ANSWERS[table.answer], {cell.name for cell in table.violations}
    return to_builtins(
        ProofFile(
            format="oneleader-proof-verdict",
            version=1,
            protocol=proof.original.name,
            spec=spec_part(proof.original),
            answer=answer,
            reason=reason,
            exit_status=table.exit_status,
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
            guarantees=build_guarantee_parts(proof.guarantees),
            not_decided=[name for name in proof.not_decided if name not in refuted],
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
            reduced=_build_reduced_part(None if answer == VIOLATED else proof.reduced),
            open_step=_build_open_step(proof.open_step if answer == UNKNOWN else None),
            needs={name: convert_needs(needs) for name, needs in collect_needs((), timely).items()} or msgspec.UNSET,
            timely_failures=describe_timely_failures(timely) or msgspec.UNSET,
            table=convert_table(table),
            solver=proof.solver,
            seconds=round(seconds, 3),
            trace=None if trace is None else trace_to_json(trace),
        )
    )


def _build_open_step(step: OpenStep | None) -> OpenStepPart | msgspec.UnsetType:
    if step is None:
        return msgspec.UNSET
    return OpenStepPart(property=step.goal, settled=list(step.settled), lines=list(step.lines))


def _build_reduced_part(reduced: Proof | None) -> ReducedPart | msgspec.UnsetType:
    if reduced is None:
        return msgspec.UNSET
    return ReducedPart(sizes=_build_size_parts(reduced), properties=list(describe_proof_claims(reduced)))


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
