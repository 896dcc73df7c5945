"""Export a comparison as JSON. The structs define docs/schemas/compare.schema.json."""

from typing import Annotated, Any, Literal

import msgspec
from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from oneleader.given_values import convert_for_json, convert_for_nodes
from oneleader.modelcheck.evidence import table as verdicts
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, ScenarioResult
from oneleader.modelcheck.proof.explain.facts import Induction
from oneleader.modelcheck.render.conditions import describe_timely_failures
from oneleader.modelcheck.render.json_parts import (
    Assumed,
    Count,
    GivenPart,
    Hash,
    NeedPart,
    Part,
    Positive,
    Seconds,
    Share,
    Sizes,
    convert_assumed,
    convert_needs,
    one_of,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.render.table_json import RowPart, convert_table
from oneleader.modelcheck.render.verdict_json import convert_handover
from oneleader.modelcheck.render.verdict_schema import HandoverPart
from oneleader.sizing.compare.advice import recommend
from oneleader.sizing.compare.columns import list_columns
from oneleader.sizing.compare.commentary import build_commentary
from oneleader.sizing.compare.facts import tabulate_comparison
from oneleader.sizing.compare.quorums import Quorum
from oneleader.sizing.compare.result import Assumptions, Comparison, SizeResult, TimerAdvice
from oneleader.sizing.compare.tolerance import Tolerance
from oneleader.sizing.compare.trials import Elections
from oneleader.sizing.compare.unaided import withhold_inputs
from oneleader.sizing.compare.write_latency import Writes
from oneleader.sizing.compare.zones import Placement
from oneleader.sizing.trials.estimates import Estimate
from oneleader.sizing.tune.export import (
    EstimatePart,
    MeasuredPart,
    WorldPart,
    convert_measurement,
    convert_world,
    estimate_part,
    finite_or_none,
)


class AssumptionsPart(Part):
    """The assumptions behind the figures, in addition to the spec."""

    within: Annotated[str, with_description("The bounds of the searches; empty if there are none.")]
    availability_of_each: Annotated[Share, with_description("The fraction of the time that each process is up.")]
    delay: Annotated[str, with_description("The distribution of message latency.")]
    store: Annotated[str, with_description("The distribution of disk write latency.")]
    loss: Annotated[Share, with_description("The probability that a message is lost.")]
    duplication: Annotated[Share, with_description("The probability that a message is duplicated.")]
    timers: Annotated[
        dict[str, tuple[float, float]],
        with_description("The minimum and maximum duration of each timer that overrides the spec's."),
    ]
    trials: Annotated[Positive, with_description("The number of simulated leader crashes per size.")]
    first_seed: Annotated[int, with_description("The random seed of the first trial. Trial i uses first_seed + i.")]
    limit_seconds: Annotated[float, with_description("How long a trial waits for a new leader, in simulated seconds.")]
    idle_seconds: Annotated[float, with_description("How long each size runs without faults, in simulated seconds.")]
    samples_of_writes: Positive
    confidence: Annotated[float, msgspec.Meta(ge=0.95, le=0.95, description="The confidence level of all intervals.")]
    given: GivenPart


class ScenarioPart(Part):
    down: Annotated[
        list[str],
        with_description("The processes that have crashed permanently. Symmetric scenarios are listed only once."),
    ]
    sides: Annotated[
        list[Annotated[list[str], msgspec.Meta(min_length=1)]],
        with_description("The groups of surviving processes that can communicate."),
    ]
    answer: Annotated[Answer, with_description("See docs/how-to/choose-a-cluster-size.md.")]
    winners: Annotated[
        list[Count],
        with_description(
            "The indices in `sides` of the groups that can each elect a leader from every reachable state."
        ),
    ]
    states: Annotated[Count, with_description("The number of reachable states that were examined.")]
    seconds: Seconds
    reason: Annotated[str, with_description("How the answer was obtained, or why it is unknown.")]
    proved: Annotated[bool, with_description("Whether the scenario is proved to be tolerated, with no bound on terms.")]
    needs: Annotated[list[NeedPart], with_description("The conditions on which a positive answer relies.")]
    run: Annotated[
        list[str] | UnsetType, with_description("The steps to a dead end, if a test of random states has found one.")
    ] = UNSET


Largest = Annotated[
    Count | None,
    with_description(
        "The largest number of crashes that is tolerated, whichever processes crash. Null if it is unknown, "
        "or if no leader can be elected even without crashes."
    ),
]
Exact = Annotated[bool, with_description("Whether some scenario with one more crash is known not to be tolerated.")]


class CrashesOfKind(Part):
    survived: Largest
    exact: Exact


class CrashesPart(Part):
    survived: Largest
    exact: Exact
    of_kind: Annotated[
        dict[str, CrashesOfKind], with_description("The same figures for crashes of a single process type.")
    ]
    scenarios: list[ScenarioPart]


class PartitionsPart(Part):
    """Network partitions without crashes. Symmetric partitions are listed only once."""

    survived: Count
    of: Count
    scenarios: list[ScenarioPart]


class QuorumPart(Part):
    of: Annotated[str, with_description("The process type.")]
    smallest: Annotated[
        Count | None,
        with_description("The size of the smallest quorum that the spec defines; null if no set is a quorum."),
    ]
    acknowledgements: Annotated[
        Count | None, with_description("The smallest number of other processes that form a quorum with the leader.")
    ]


class AvailabilityPart(Part):
    """The fraction of the time in which a leader can be elected. The two bounds differ if the result of some crash
    scenario is unknown."""

    least: Share
    most: Share


class TestedPart(Part):
    """The figures of a size if tests count too. Here, "every reachable state" means each of a random sample."""

    states: Annotated[Positive, with_description("The number of states in the sample.")]
    crashes: CrashesPart
    partitions: PartitionsPart
    availability: AvailabilityPart


class UnaidedPart(Part):
    """The figures of a size if no input is called after a failure. They are present if any size needs an input."""

    crashes: CrashesPart
    partitions: PartitionsPart
    availability: AvailabilityPart
    tested: TestedPart | UnsetType = UNSET


class SafetyPart(Part):
    """The runs in which a search has shown that the safety properties hold."""

    lower_bounds: Annotated[str | None, with_description("The bounds that replace `assumptions.within`, if any do.")]
    steps: Annotated[Positive | None, with_description("The length up to which runs were checked; null for any.")]


class WritePart(Part):
    mean: EstimatePart
    percentile_99: EstimatePart


class ElectionPart(Part):
    trials: Positive
    without_leader: Annotated[
        Count, with_description("The number of trials that elected no leader within the time limit.")
    ]
    median: EstimatePart
    percentile_99: EstimatePart
    worst: Seconds | None
    split: Annotated[
        EstimatePart | None,
        with_description(
            "The fraction of successful trials that needed more than one round; null if no trial succeeded."
        ),
    ]
    messages: Annotated[
        EstimatePart | None,
        with_description(
            "The mean number of messages delivered between the crash and the confirmation of a new leader; "
            "null if no trial succeeded."
        ),
    ]


class IdlePart(Part):
    seconds: Seconds
    messages_per_second: EstimatePart
    false_elections: Annotated[
        Count, with_description("The number of spurious elections, in which a process became leader without a crash.")
    ]


class CheckPart(Part):
    answer: verdicts.Answer
    reason: str
    states: Count
    all_states: Annotated[bool, with_description("Whether the search covered every state within the bounds.")]
    symmetry: Annotated[
        str, with_description("The process types to which symmetry reduction applied, or why it did not apply.")
    ]
    engine: str
    seconds: Seconds
    needs: Annotated[
        dict[str, list[NeedPart]], with_description("The conditions on which each `recovers` property relies.")
    ]
    tested: Annotated[
        list[str], with_description("The `recovers` properties that were only tested, and that `answer` excludes.")
    ]
    safety: Annotated[SafetyPart | None, with_description("What is known about safety, even if `answer` is unknown.")]
    timely_failures: Annotated[
        dict[str, str] | UnsetType,
        with_description(
            "The liveness properties with a dead end or another failure in the simulation with realistic timing."
        ),
    ] = UNSET


class ProofPart(Part):
    status: Annotated[
        str,
        one_of("not asked", "proved", "not proved"),
        with_description("The result of `oneleader prove`, with no bounds on numbers, steps or messages."),
    ]
    reason: str | None
    solver: str | None
    recovers: Annotated[
        list[str],
        with_description("The `recovers ... with a quorum` properties that were proved because no election goal was."),
    ]


class SizePart(Part):
    nodes: Annotated[int, msgspec.Meta(ge=2, le=9)]
    processes: Sizes
    quorum: Annotated[QuorumPart | None, with_description("Null for a spec without quorums.")]
    crashes: CrashesPart
    partitions: PartitionsPart
    availability: AvailabilityPart
    write: Annotated[
        WritePart | None,
        with_description("The latency of a write that waits for a quorum; null for a spec without quorums."),
    ]
    election: ElectionPart | None
    idle: IdlePart | None
    not_measured: Annotated[str | None, with_description("Why `election` and `idle` are null.")]
    check: CheckPart
    proof: ProofPart
    evidence: Annotated[
        Literal["proved", "checked", "tested", "none"],
        with_description(
            "How the fault tolerance is known. `crashes`, `partitions` and `availability` count a scenario that is "
            "only tested as unknown, and `tested` has the figures that include it."
        ),
    ]
    tested: TestedPart | UnsetType = UNSET
    without_inputs: UnaidedPart | UnsetType = UNSET


class ZonePart(Part):
    nodes: Positive
    loss: Annotated[Answer, with_description("Whether the cluster tolerates the crash of all nodes in this zone.")]
    isolation: Annotated[Answer, with_description("Whether it tolerates a partition between this zone and all others.")]
    write: Annotated[WritePart | None, with_description("The write latency if the leader is in this zone.")]


class PlacementPart(Part):
    zones: list[ZonePart]
    tolerates_any_zone: Annotated[
        bool, with_description("Whether the loss and the isolation of each zone are tolerated.")
    ]
    zone_availability: Annotated[Share, with_description("The fraction of the time that each zone is up.")]
    round_trips: Annotated[
        list[Seconds], with_description("The round-trip time for each pair of zones: 1-2, 1-3, ..., 2-3, ...")
    ]
    availability: AvailabilityPart
    election: Annotated[
        ElectionPart | None,
        with_description("Failover with the round trips between zones; null if the simulation had no stable leader."),
    ]
    tested: Annotated[
        PlacementPart | UnsetType, with_description("The same figures if tests of random states count too.")
    ] = UNSET
    without_inputs: Annotated[
        PlacementPart | UnsetType, with_description("The same figures if no input is called after a failure.")
    ] = UNSET
    given: Annotated[
        GivenPart | UnsetType, with_description("The constants of this placement, if the placements differ in them.")
    ] = UNSET
    size: Annotated[
        SizePart | UnsetType, with_description("The results for the placement's nodes with those constants.")
    ] = UNSET


class TimerAdvicePart(Part):
    """The timers for the pauses of `--pauses`, or for a network that may be too slow for the current ones."""

    cluster: Annotated[str, with_description("The size or the placement for which the timers were tried.")]
    world: WorldPart
    current: Annotated[MeasuredPart | None, with_description("The spec's timers; null if they could not be tried.")]
    recommended: Annotated[
        MeasuredPart | None,
        with_description("Acceptable timers, which are the spec's if `own` is true; null if none were found."),
    ]
    timers: Annotated[
        dict[str, list[float]], with_description("The minimum and maximum duration of each recommended timer.")
    ]
    problem: Annotated[str | None, with_description("The reason why the timers could not be tried.")]


class ComparisonFile(Part):
    """The output of `oneleader compare --json`. Times are in seconds, and an infinite time is null. With exit status
    2, the command prints only an error message to standard error."""

    format: Literal["oneleader-compare"]
    version: Literal[1]
    protocol: str
    spec_sha256: Hash
    exit_status: Annotated[
        int,
        one_of(0, 1, 3),
        with_description(
            "0: success. 1: a property is violated at some size. 3: some result is unknown, even by a test."
        ),
    ]
    seconds: Annotated[Seconds, with_description("The duration of the comparison.")]
    assumptions: AssumptionsPart
    sizes: Annotated[list[SizePart], msgspec.Meta(min_length=1, description="In the order requested.")]
    words: Annotated[list[str], with_description("Warnings and comparisons between the sizes, as sentences.")]
    recommendation: Annotated[
        str | None, with_description("Advice on the cluster size or the placement, if the results support any.")
    ]
    any_number: Annotated[
        str | None,
        with_description(
            "What is proved about every majority of any number of nodes from 2 upward; null if nothing is."
        ),
    ]
    placements: Annotated[
        list[PlacementPart], with_description("One entry for each value of `--zones`; none after a safety violation.")
    ]
    assume: Assumed | UnsetType = UNSET
    timer_advice: TimerAdvicePart | UnsetType = UNSET
    handovers: list[HandoverPart] | UnsetType = UNSET
    table: Annotated[
        list[RowPart] | UnsetType, with_description("The properties and `fault_tolerance` against the sizes.")
    ] = UNSET


def comparison_to_json(comparison: Comparison) -> dict[str, Any]:
    """Convert a comparison to plain values for `json.dumps`. Infinite values become null."""
    table, sizes = tabulate_comparison(comparison), [_convert_size(size) for size in comparison.of_sizes]
    placements = [_convert_placement(placement) for placement in comparison.placements]
    if (unaided := withhold_inputs(comparison)) is not None:
        sizes = [
            replace(part, without_inputs=_convert_unaided(size))
            for part, size in zip(sizes, unaided.of_sizes, strict=True)
        ]
        placements = [
            replace(part, without_inputs=_convert_placement(placement))
            for part, placement in zip(placements, unaided.placements, strict=True)
        ]
    for index, size in enumerate(comparison.placed_sizes):
        given = convert_for_json(convert_for_nodes(size.model.given))
        placements[index] = replace(placements[index], given=given, size=_convert_size(size))
    return to_builtins(
        ComparisonFile(
            format="oneleader-compare",
            version=1,
            protocol=comparison.protocol.name,
            spec_sha256=comparison.protocol.source.sha256,
            exit_status=table.exit_status,
            table=convert_table(table),
            seconds=round(comparison.seconds, 3),
            assumptions=_convert_assumptions(comparison.assumptions),
            sizes=sizes,
            words=list(build_commentary(comparison)),
            recommendation=(recommend(comparison) or None) if len(list_columns(comparison)) > 1 else None,
            any_number=comparison.any_number_goal,
            placements=placements,
            assume=convert_assumed(comparison.protocol),
            timer_advice=UNSET if comparison.timers is None else _convert_timer_advice(comparison.timers),
            handovers=[convert_handover(*pair) for pair in comparison.handovers] or UNSET,
        )
    )


def _convert_timer_advice(advice: TimerAdvice) -> TimerAdvicePart:
    ground, recommended = advice.ground, advice.recommended
    timers = recommended.setting.timers(ground.roles) if ground and recommended else {}
    return TimerAdvicePart(
        cluster=advice.cluster,
        world=convert_world(advice.world),
        current=convert_measurement(advice.current),
        recommended=convert_measurement(recommended),
        timers={name: list(times) for name, times in timers.items()},
        problem=advice.problem or None,
    )


def _convert_placement(placement: Placement) -> PlacementPart:
    known = placement.without_tests()
    return _convert_zones(known, UNSET if known == placement else _convert_zones(placement))


def _convert_zones(placement: Placement, tested: PlacementPart | UnsetType = UNSET) -> PlacementPart:
    return PlacementPart(
        zones=[
            ZonePart(zone.nodes, zone.loss.answer, zone.isolation.answer, _convert_writes(zone.writes))
            for zone in placement.zones
        ],
        tolerates_any_zone=placement.tolerates_any_zone,
        zone_availability=placement.layout.uptime,
        round_trips=list(placement.layout.round_trips),
        availability=AvailabilityPart(placement.availability.least, placement.availability.most),
        election=None if placement.elections is None else _convert_elections(placement.elections),
        tested=tested,
    )


def _convert_writes(writes: Writes | None) -> WritePart | None:
    return None if writes is None else WritePart(estimate_part(writes.mean), estimate_part(writes.percentile_99))


def _convert_assumptions(inputs: Assumptions) -> AssumptionsPart:
    world, plan = inputs.world, inputs.plan
    return AssumptionsPart(
        within=inputs.within,
        availability_of_each=inputs.each,
        delay=str(world.delay),
        store=str(world.store),
        loss=world.loss,
        duplication=world.duplication,
        timers=dict(inputs.timers),
        trials=plan.trials,
        first_seed=plan.seed,
        limit_seconds=plan.limit,
        idle_seconds=plan.stretches * plan.seconds,
        samples_of_writes=inputs.samples,
        confidence=0.95,
        given=convert_for_json(world.given),
    )


def _convert_size(result: SizeResult) -> SizePart:
    writes, idle, explored = result.writes, result.idle, result.explored
    induction = result.induction or Induction(solver="")
    known, scope = result.tolerance.without_tests(), result.safety
    return SizePart(
        nodes=result.nodes,
        processes={kind.name: size for kind, size in zip(result.model.protocol.kinds, result.sizes, strict=True)},
        quorum=None if result.quorum is None else _convert_quorum(result.quorum),
        crashes=_convert_crashes(known, list(result.model.kinds)),
        partitions=_convert_partitions(known),
        availability=AvailabilityPart(result.availability.without_tests().least, result.availability.most),
        write=_convert_writes(writes),
        election=None if result.elections is None else _convert_elections(result.elections),
        idle=None
        if idle is None
        else IdlePart(idle.seconds, estimate_part(idle.messages_per_second), idle.false_elections),
        not_measured=result.problem or None,
        check=CheckPart(
            answer=result.answer,
            reason=result.reason,
            states=explored.states,
            all_states=explored.is_whole,
            symmetry=explored.symmetry,
            engine=explored.engine,
            seconds=round(explored.seconds, 3),
            needs={name: convert_needs(needs) for name, needs in result.needs.items()},
            tested=list(explored.tested),
            safety=None if scope is None else SafetyPart(scope.lower_bounds or None, scope.steps),
            timely_failures=describe_timely_failures(result.timely) or UNSET,
        ),
        proof=ProofPart(result.proof_status, induction.obstacle or None, induction.solver or None, result.proved_goals),
        evidence=result.tolerance.evidence,
        tested=_convert_tested(result) if result.tolerance.tested_states else UNSET,
    )


def _convert_unaided(result: SizeResult) -> UnaidedPart:
    part = _convert_size(result)
    return UnaidedPart(part.crashes, part.partitions, part.availability, part.tested)


def _convert_tested(result: SizeResult) -> TestedPart:
    return TestedPart(
        states=result.tolerance.tested_states,
        crashes=_convert_crashes(result.tolerance, list(result.model.kinds)),
        partitions=_convert_partitions(result.tolerance),
        availability=AvailabilityPart(result.availability.least, result.availability.most),
    )


def _convert_partitions(tolerance: Tolerance) -> PartitionsPart:
    scenarios = [_convert_scenario(outcome) for outcome in tolerance.partitions]
    return PartitionsPart(survived=len(tolerance.survived_partitions), of=len(scenarios), scenarios=scenarios)


def _convert_quorum(quorum: Quorum) -> QuorumPart:
    return QuorumPart(quorum.kind, quorum.smallest, quorum.acknowledgements)


def _convert_crashes(tolerance: Tolerance, kinds: list[str]) -> CrashesPart:
    return CrashesPart(
        survived=tolerance.largest,
        exact=tolerance.is_exact,
        of_kind={kind: CrashesOfKind(*tolerance.largest_of(kind)) for kind in kinds},
        scenarios=[_convert_scenario(outcome) for outcome in tolerance.crashes],
    )


def _convert_scenario(result: ScenarioResult) -> ScenarioPart:
    return ScenarioPart(
        down=sorted(map(str, result.scenario.down)),
        sides=[sorted(map(str, side)) for side in result.scenario.sides],
        answer=result.answer,
        winners=list(result.winners),
        states=result.states,
        seconds=round(result.seconds, 3),
        reason=result.reason,
        proved=result.is_proved,
        needs=convert_needs(result.needs),
        run=list(result.run) or UNSET,
    )


def _convert_elections(elections: Elections) -> ElectionPart:
    return ElectionPart(
        trials=elections.trials,
        without_leader=elections.limited,
        median=estimate_part(elections.median),
        percentile_99=estimate_part(elections.percentile_99),
        worst=finite_or_none(elections.worst),
        split=_convert_optional_estimate(elections.split),
        messages=_convert_optional_estimate(elections.messages),
    )


def _convert_optional_estimate(estimate: Estimate | None) -> EstimatePart | None:
    return None if estimate is None else estimate_part(estimate)
