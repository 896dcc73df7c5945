"""Convert a verdict to JSON. `docs/schemas/verdict.schema.json` describes the format."""

from typing import Any

from msgspec import UNSET

from oneleader.modelcheck.evidence.outcome import Outcome
from oneleader.modelcheck.evidence.table import Table
from oneleader.modelcheck.liveness.results import (
    BoundedResponseResult,
    Handover,
    LeadsToResult,
    LivenessResult,
    RecoversResult,
    SlowEvent,
    StaysResult,
    TimelyResult,
)
from oneleader.modelcheck.render.json_parts import (
    convert_assumed,
    convert_needs,
    network_part,
    sizes_of,
    spec_part,
    to_builtins,
)
from oneleader.modelcheck.render.table_json import convert_table
from oneleader.modelcheck.render.verdict_schema import (
    Assumptions,
    BeyondPart,
    BoundRaised,
    BrokenLinksPart,
    CoveragePart,
    ExplorationPart,
    FaultAssumed,
    HandoverPart,
    LeadsTo,
    NeedlessElectionsPart,
    NeverTaken,
    OutagePart,
    PropertyFound,
    ReachedElsewhere,
    Recovers,
    SampledPart,
    Search,
    SlowEventPart,
    StallPart,
    Stays,
    StoppedBy,
    TimeAssumed,
    TimerTimes,
    UnmetPremisePart,
    VerdictFile,
    ViolationBeyondBounds,
)
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.search.advice.iterative_bounds import DeepeningResult
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.needless_elections import (
    NeedlessElections,
    select_handovers,
    select_slow_events,
    sum_needless_elections,
)
from oneleader.modelcheck.search.outage_figures import (
    OutageFigures,
    count_given_up,
    list_broken_links,
    list_endless_messages,
    summarize_outages,
)
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.search.verdict import (
    Exploration,
    PropertyResult,
    Verdict,
    collect_needs,
    list_stalls,
    list_timely_results,
)
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.environment import step_of
from oneleader.spec.protocol import Clocks, Fault


def verdict_to_json(
    verdict: Verdict,
    beyond: DeepeningResult | None = None,
    walked: WalkViolation | None = None,
    table: Table | None = None,
) -> dict[str, Any]:
    """Convert a verdict, and optionally the results of the whole command, to values that `json.dumps` accepts."""
    protocol, coverage = verdict.protocol, verdict.coverage
    timely, stalls = list_timely_results(verdict.explorations), list(list_stalls(verdict.explorations))
    premises = [
        UnmetPremisePart(item.premise.name, item.premise.text, item.premise.line, item.is_certain)
        for item in verdict.unmet_premises
    ]
    return to_builtins(
        VerdictFile(
            format="oneleader-verdict",
            version=1,
            protocol=protocol.name,
            spec=spec_part(protocol),
            check=verdict.check,
            answer=verdict.answer,
            reason=verdict.reason,
            exit_status=verdict.exit_status,
            explorations=[_convert_exploration(exploration) for exploration in verdict.explorations],
            not_explored=list(verdict.skipped),
            not_decided=verdict.not_decided,
            coverage=CoveragePart(
                complete=coverage.complete,
                taken=coverage.taken,
                total=coverage.total,
                missing=[NeverTaken(label, line) for label, line in coverage.missing],
                unwitnessed=list(coverage.unwitnessed),
                stopped_by=[StoppedBy(what, bound) for (what, _), bound in coverage.stopped_by],
                not_yet=[NeverTaken(label, line) for label, line in coverage.not_yet] or UNSET,
                unmet_premises=premises or UNSET,
                reached_elsewhere=[ReachedElsewhere(what, where) for (what, _), where in coverage.elsewhere] or UNSET,
            ),
            needs={name: convert_needs(needs) for name, needs in collect_needs(verdict.explorations).items()} or UNSET,
            tested=verdict.tested or UNSET,
            skipped_tests=verdict.skipped_tests or UNSET,
            table=UNSET if table is None else convert_table(table),
            beyond=UNSET if beyond is None else _convert_beyond(beyond),
            beyond_bounds=UNSET if walked is None else _convert_walked(walked),
            stalls=[_convert_stall(stall) for stall in stalls if not stall.excuses] or UNSET,
            conditional_stalls=[_convert_stall(stall) for stall in stalls if stall.excuses] or UNSET,
            outages=list(map(_convert_outages, summarize_outages(timely))) or UNSET,
            needless_elections=list(map(_convert_needless_elections, sum_needless_elections(timely))) or UNSET,
            handovers=[convert_handover(*pair) for pair in select_handovers(timely)] or UNSET,
            slow_events=[_convert_slow_event(*pair) for pair in select_slow_events(timely)] or UNSET,
            given_up_runs=count_given_up(timely) or UNSET,
            endless_messages=list(list_endless_messages(timely)) or UNSET,
            broken_links=list(map(_convert_broken_links, list_broken_links(timely))) or UNSET,
        )
    )


def _convert_stall(result: TimelyResult) -> StallPart:
    trace = result.trace
    assert trace is not None and trace.violation is not None
    explanation, inputs = list(trace.violation.aftermath), sorted(result.excuses) or UNSET
    return StallPart(result.claim.name, result.is_certain, explanation, trace_to_json(trace), inputs)


def _convert_outages(figures: OutageFigures) -> OutagePart:
    return OutagePart(
        property=figures.claim.name,
        failover_ms=figures.typical if figures.failovers else None,
        failovers=figures.failovers,
        longest_ms=figures.times.longest,
        runs=figures.runs,
        timer=figures.timer or UNSET,
        node_failover_ms=figures.node_failover or UNSET,
        lapsing_lease_ms=figures.lapsing_lease or UNSET,
        round_trip_ms=figures.slowest.model.pace.round_trip or UNSET,
    )


def _convert_needless_elections(item: NeedlessElections) -> NeedlessElectionsPart:
    count, sizes = item.count, dict(zip(item.model.kinds, item.model.sizes, strict=True))
    explanation = list(count.example) or UNSET
    figures = count.runs, count.deposed, count.given_up
    return NeedlessElectionsPart(count.disturbance.value, sizes, *figures, explanation, count.input or UNSET)


def convert_handover(model: Model, handover: Handover) -> HandoverPart:
    sizes, explanation = dict(zip(model.kinds, model.sizes, strict=True)), list(handover.example) or UNSET
    figures = handover.typical, handover.runs, handover.stuck, handover.crash
    return HandoverPart(handover.input, sizes, *figures, explanation)


def _convert_slow_event(model: Model, event: SlowEvent) -> SlowEventPart:
    return SlowEventPart(
        event=event.occasion.value,
        inputs=list(event.inputs),
        sizes=dict(zip(model.kinds, model.sizes, strict=True)),
        goal=event.goal or None,
        typical_ms=event.milliseconds,
        slow=event.slow,
        runs=event.runs,
        timer=event.timer or None,
        explanation=list(event.example),
    )


def _convert_broken_links(result: TimelyResult) -> BrokenLinksPart:
    assert result.broken_links is not None
    links = [list(map(str, link)) for link in result.broken_links.links]
    return BrokenLinksPart(result.claim.name, links, result.broken_links.has_leaders)


def _convert_walked(walked: WalkViolation) -> ViolationBeyondBounds:
    return ViolationBeyondBounds(walked.property_name, walked.within, trace_to_json(walked.trace))


def _convert_beyond(finding: DeepeningResult) -> BeyondPart:
    bounds = [
        BoundRaised(dimension.name, dimension.reached, dimension.at.removeprefix(", with "), dimension.ended)
        for dimension in finding.dimensions
    ]
    return BeyondPart(bounds, finding.seconds, finding.interrupted, finding.at or None)


def _convert_exploration(exploration: Exploration) -> ExplorationPart:
    model = exploration.model
    return ExplorationPart(
        sizes=sizes_of(model),
        description=describe_sizes(model),
        assumptions=_convert_assumptions(model),
        answer=exploration.answer,
        reason=exploration.reason,
        engine=exploration.engine,
        threads=exploration.threads,
        symmetric=exploration.symmetric,
        symmetry=exploration.symmetry,
        reductions=list(exploration.reductions),
        remarks=list(exploration.remarks),
        search=None if exploration.outcome is None else _convert_search(exploration.outcome),
        properties=[_convert_property(finding) for finding in exploration.properties],
        future=[_convert_liveness(finding) for finding in exploration.liveness],
        trace=None if exploration.trace is None else trace_to_json(exploration.trace),
        method="proof" if exploration.is_proved else "flooding" if exploration.is_flooded else UNSET,
        full_link=exploration.full_link or UNSET,
    )


def _convert_search(outcome: Outcome) -> Search:
    sampled = outcome.sampled
    is_shortest = any(hit.is_shortest for hit in outcome.violations)
    return Search(
        status=outcome.status.name.lower(),
        states=outcome.states,
        steps=outcome.steps,
        depth=outcome.depth,
        levels=list(outcome.levels),
        bounds_reached=sorted(outcome.reached),
        seconds=outcome.seconds,
        bytes=outcome.bytes,
        sampled=UNSET if sampled is None else SampledPart(sampled.seed, sampled.walks, is_shortest),
        reduced_after=UNSET if outcome.reduced_after is None else outcome.reduced_after,
        flooded=list(outcome.flooded) or UNSET,
        chance_of_omission=UNSET if outcome.omission is None else outcome.omission,
    )


def _convert_property(finding: PropertyResult) -> PropertyFound:
    return PropertyFound(
        finding.name, finding.kind, finding.text, finding.result, finding.length, list(finding.without)
    )


def _convert_liveness(result: LivenessResult) -> Recovers | LeadsTo | Stays:
    """Convert the result of a liveness property. Its counterexample, if any, is stored with the exploration."""
    common: dict[str, Any] = {
        "property": result.claim.name,
        "kind": result.claim.kind,
        "stopped": None if result.stopped is None else result.stopped.name.lower(),
        "bounds": list(result.bounds),
        "seconds": result.seconds,
        "engine": "proof" if isinstance(result, RecoversResult) and result.is_proved else result.engine,
        "holds": result.holds,
        "full_link": result.full_link if result.full_link and result.holds else UNSET,
    }
    if isinstance(result, StaysResult):
        return Stays(
            **common,
            reason=result.describe(),
            spared=[str(name) for name in result.spared],
            within_ms=result.claim.within,
            times=list(result.timing),
            states=result.states,
            idle_inputs=list(result.idle_inputs) or UNSET,
            omits_input_states=result.omits_input_states or UNSET,
            method="clock abstraction" if result.is_abstract else UNSET,
        )
    if isinstance(result, LeadsToResult):
        return LeadsTo(
            **common,
            raised_by=result.raised_by,
            reason=result.describe(),
            fairness=str(result.fairness),
            states=result.states,
            steps=result.steps,
            rebased=list(result.rebased),
        )
    if isinstance(result, BoundedResponseResult):
        latest = UNSET if result.holds is None and (result.stopped or result.is_sampled) else result.latest
        common |= {"within_ms": result.limit, "latest_ms": latest, "times": list(result.timing)}
        common["sampled"] = result.is_sampled or UNSET
    elif result.holds:
        common["needs_old_messages"] = result.needs_old_messages
    elif result.is_sampled:
        common["sampled"] = True
    if result.holds or result.is_tested:
        common |= {"needs_inputs": result.needs_inputs, "needs": convert_needs(result.needs)}
    return Recovers(
        **common,
        raised_by=result.raised_by,
        symmetric=result.symmetric,
        asked=result.start_states,
        explored=result.states,
        out_of_reach=result.failing_states,
        not_found=result.blocked_states,
        gone=result.max_down,
    )


def _convert_assumptions(model: Model) -> Assumptions:
    clocks = model.protocol.clocks
    return Assumptions(
        bounds={f"{kind}.{name}": limit for (kind, name), limit in model.caps.stated.items()},
        channel=None if model.network.is_growing_set else model.channel,
        network=network_part(model.network),
        faults=[_convert_fault(fault, model) for fault in model.faults],
        timed=UNSET if clocks is None else _convert_timing(clocks),
        assume=convert_assumed(model.protocol),
        given={f"{kind}.{name}": list(values) for (kind, name), values in model.given if name in model.fixed} or UNSET,
        arguments={".".join(place): list(values) for place, values in model.caps.representatives.items()} or UNSET,
    )


def _convert_fault(fault: Fault, model: Model) -> FaultAssumed:
    return FaultAssumed(
        fault=fault.kind,
        up_to=fault.up_to,
        of=UNSET if fault.of is None else fault.of,
        steps=step_of(fault.kind, timed=model.protocol.clocks is not None) is not None,
    )


def _convert_timing(clocks: Clocks) -> TimeAssumed:
    """Convert the timing assumptions, with each timer's range in milliseconds of real time."""
    tick = clocks.timing.tick
    return TimeAssumed(
        str(clocks.timing),
        {
            f"{clock.kind}.{clock.timer}": TimerTimes(clock.shortest * tick, clock.longest * tick)
            for clock in clocks.timers
            if clock.timer not in clocks.timing.free
        },
    )
