"""Export simulation results as JSON. The structs define docs/schemas/simulate.schema.json."""

from collections.abc import Sequence
from typing import Annotated, Any, Literal

from oneleader.given_values import convert_for_json, convert_for_nodes
from oneleader.modelcheck.evidence.table import Table
from oneleader.modelcheck.render.json_parts import (
    Count,
    GivenPart,
    Hash,
    NotDecided,
    Part,
    Positive,
    Seconds,
    Sizes,
    TraceFile,
    one_of,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.render.validation_json import Refused, convert_refusal
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, property_names
from oneleader.modelcheck.trace_validation.mismatch import Refusal
from oneleader.modelcheck.trace_validation.monitor import PropertyViolatedError, list_unchecked_properties
from oneleader.modelcheck.traces.trace import Trace
from oneleader.runtime.simulation.schedule import Schedule
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE, PropertyKind, Protocol
from oneleader.tools.simulate.runs import Run, RunStatistics
from oneleader.tools.simulate.world import FAULTS, World


@immutable
class FailingRun:
    """A failing run after shrinking.

    `trace` is set if the failure is also a behaviour of the model. `refusal` is set if a process took a step that the
    model does not allow.
    """

    run: Run
    schedule: Schedule
    drawn: int
    trace: Trace | None
    refusal: Refusal | None


class HappeningPart(Part):
    at_seconds: Seconds
    fault: str
    processes: list[str]
    asked: Annotated[str | None, with_description("The input or action that the application requested.")]
    arguments: list[Any]


class WrongPart(Part):
    """The first failing run, shrunk to the faults and requests that it needs."""

    seed: int
    at_seconds: Annotated[Seconds, with_description("The time since the start of the run.")]
    reason: str
    property: Annotated[
        str | None,
        with_description("The violated property; null for overlapping blocks or a step that the spec forbids."),
    ]
    drawn: Annotated[Count, with_description("The number of faults and requests in the run before it was shrunk.")]
    schedule: Annotated[list[HappeningPart], with_description("The faults and requests of the shrunk run.")]
    refused: Annotated[Refused | None, with_description("The step that the spec does not allow, if any.")]
    trace: Annotated[
        TraceFile | None,
        with_description("A trace of the model that violates the same property, for `oneleader replay`."),
    ]


class SimulatedFile(Part):
    """The output of `oneleader simulate --json`. With exit status 2, the command prints only an error message to
    standard error."""

    format: Literal["oneleader-simulate"]
    version: Literal[1]
    protocol: str
    spec_sha256: Hash
    sizes: Sizes
    answer: Annotated[
        Literal["nothing wrong found", "wrong"],
        with_description("Simulation only samples runs, so finding no failure is not a proof."),
    ]
    exit_status: Annotated[int, one_of(0, 1)]
    first_seed: Annotated[int, with_description("The random seed of the first run. Run i uses first_seed + i.")]
    runs: Annotated[Positive, with_description("The number of runs, up to and including the first failure.")]
    simulated_seconds: Annotated[Seconds, with_description("The total simulated time of all runs.")]
    seconds: Annotated[Seconds, with_description("The duration of the simulation in real time.")]
    kinds_of_faults: list[Annotated[str, one_of(*FAULTS)]]
    faults: Annotated[Count, with_description("The number of injected faults, not counting recoveries.")]
    messages: Annotated[Count, with_description("The number of delivered messages.")]
    elections: Annotated[Count, with_description("The number of times that a process became leader.")]
    changes_of_members: Annotated[
        Count, with_description("The number of times that a leader added or removed a member.")
    ]
    changes_of_spec: Annotated[
        Count, with_description("The number of times that a process restarted with a different spec.")
    ]
    steps: Annotated[Count, with_description("The number of steps that were validated against the spec.")]
    blocks: Annotated[
        Count,
        with_description("The number of leadership blocks that were checked for overlap; 0 without leader leases."),
    ]
    not_judged: Annotated[
        list[str],
        with_description("Properties that the simulator cannot evaluate, such as those about messages in flight."),
    ]
    not_decided: NotDecided
    wrong: WrongPart | None
    given: GivenPart


def sum_statistics(counted: Sequence[RunStatistics]) -> RunStatistics:
    """Sum the statistics of several runs. The result has the first run's seed."""
    return RunStatistics(
        counted[0].seed,
        sum(stats.steps for stats in counted),
        sum(stats.elections for stats in counted),
        sum(stats.messages for stats in counted),
        sum(stats.faults for stats in counted),
        sum(stats.seconds for stats in counted),
        changed=sum(stats.changed for stats in counted),
        upgraded=sum(stats.upgraded for stats in counted),
        blocks=sum(stats.blocks for stats in counted),
    )


def list_non_safety_properties(protocol: Protocol) -> list[str]:
    """Return the properties that no single state or step can violate, which a simulation does not check."""
    names = [claim.name for claim in protocol.properties if claim.kind not in (*IN_EVERY_STATE, PropertyKind.STEP)]
    return names + [name for name in property_names(protocol) if name == QUORUMS_INTERSECT]


def list_skipped_properties(protocol: Protocol, world: World) -> tuple[str, ...]:
    """Return the state and step properties that are not checked. If two specs run, that is all declared ones."""
    if world.before is None:
        return list_unchecked_properties(protocol)
    return tuple(claim.name for claim in protocol.properties if claim.kind in (*IN_EVERY_STATE, PropertyKind.STEP))


def simulation_to_json(
    protocol: Protocol,
    world: World,
    counted: Sequence[RunStatistics],
    took: float,
    wrong: FailingRun | None,
    table: Table,
) -> dict[str, Any]:
    """Convert the results to plain values for `json.dumps`."""
    total = sum_statistics(counted)
    return to_builtins(
        SimulatedFile(
            format="oneleader-simulate",
            version=1,
            protocol=protocol.name,
            spec_sha256=protocol.source.sha256,
            sizes={kind.name: size for kind, size in zip(protocol.kinds, world.sizes, strict=True)},
            answer="wrong" if wrong is not None else "nothing wrong found",
            exit_status=table.exit_status,
            first_seed=total.seed,
            runs=len(counted),
            simulated_seconds=total.seconds,
            seconds=round(took, 3),
            kinds_of_faults=list(world.faults),
            faults=total.faults,
            messages=total.messages,
            elections=total.elections,
            changes_of_members=total.changed,
            changes_of_spec=total.upgraded,
            steps=total.steps,
            blocks=total.blocks,
            not_judged=list(list_skipped_properties(protocol, world)),
            not_decided=[*list_skipped_properties(protocol, world), *list_non_safety_properties(protocol)],
            wrong=None if wrong is None else _convert_failure(wrong),
            given=convert_for_json(convert_for_nodes(world.given)),
        )
    )


def _convert_failure(wrong: FailingRun) -> WrongPart:
    problem = wrong.run.problem
    return WrongPart(
        seed=wrong.run.statistics.seed,
        at_seconds=wrong.run.statistics.seconds,
        reason=str(problem),
        property=problem.item.name if isinstance(problem, PropertyViolatedError) else None,
        drawn=wrong.drawn,
        schedule=[
            HappeningPart(
                event.at,
                event.fault.value,
                [str(name) for name in event.names],
                event.asked or None,
                [sorted(item) if isinstance(item, frozenset) else item for item in event.arguments],
            )
            for event in wrong.schedule
        ],
        refused=None if wrong.refusal is None else convert_refusal(wrong.refusal),
        trace=None if wrong.trace is None else trace_to_json(wrong.trace),
    )
