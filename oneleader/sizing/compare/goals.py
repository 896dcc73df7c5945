"""Test the `recovers` properties of a spec with the round trips and the timers of a deployment."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.timely_plans import PacedResult, try_paced_goal
from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.request import Request
from oneleader.sizing.compare.result import Comparison, OpenDeadline
from oneleader.sizing.trials.environment import tabulate_delays
from oneleader.sizing.trials.world import World
from oneleader.spec.protocol import Property, PropertyKind, Protocol
from oneleader.spec.shell import quote_path


def add_missed_deadlines(comparison: Comparison, request: Request, run: RunContext) -> Comparison:
    """Return the comparison with a deadline that each column misses. The runs of any other goal may show that too."""
    goals = sorted(list_goals(comparison.protocol), key=lambda claim: claim.within is None)
    if not goals or goals[0].within is None:
        return comparison
    world, timers = request.assumptions.world, request.assumptions.timers
    violations, problems = [], []
    undecided: list[OpenDeadline] = []
    for column in list_columns(comparison):
        pace = build_pace(world if column.placement is None else column.placement.layout.spread(world), timers)
        results = dict(_try_goals(request, column, goals, pace, run))
        undecided += (OpenDeadline(name, column.title, own.obstacle) for name, own in results.items() if own.obstacle)
        if goal := _find_failure(results.values()):
            scope = replace(Scope.of_model(column.size.model), pace=pace)
            violations.append(Refuted(goal, scope, Method.TIMELY_RUNS, f"{goal} fails if {pace.describe()}"))
            command = f"oneleader check {quote_path(comparison.protocol.source.name)}"
            advice = f"run `{command} --round-trips {pace.round_trip:g}ms`"
            advice = f"copy the timers into the spec, and {advice}" if timers else advice
            problems.append(f"With {column.title}, `{goal}` fails if {pace.describe()}. For a counterexample, {advice}")
    comparison = replace(comparison, open_deadlines=tuple(undecided))
    return comparison.add_failed_check(violations, problems[0]) if violations else comparison


def list_goals(protocol: Protocol) -> list[Property]:
    """Return the properties to test. A timed spec states its own limit on delays, and keeps its timers."""
    if protocol.timed or is_known_to_pass(protocol):
        return []
    return [claim for claim in protocol.properties if claim.kind is PropertyKind.RECOVERS or _is_response(claim)]


def _is_response(claim: Property) -> bool:
    return claim.kind is PropertyKind.LEADS_TO and claim.within is not None


def build_pace(world: World, timers: Mapping[str, tuple[float, float]]) -> Pace:
    """Return the pace of runs without zones, in which every message is as slow as one between the most distant two."""
    durations = tuple((name, round(1000 * low), round(1000 * high)) for name, (low, high) in timers.items())
    return Pace(tabulate_delays(world.delay, max(map(max, world.distances), default=0.0)), durations)


def find_failing_goal(request: Request, column: Column, goals: Iterable[Property], pace: Pace, run: RunContext) -> str:
    """Name the first goal that fails, as when a heartbeat outlasts another timer, or return an empty string."""
    return _find_failure(result for _, result in _try_goals(request, column, goals, pace, run))


def _find_failure(results: Iterable[PacedResult]) -> str:
    return next((result.failing for result in results if result.failing), "")


def _try_goals(
    request: Request, column: Column, goals: Iterable[Property], pace: Pace, run: RunContext
) -> Iterator[tuple[str, PacedResult]]:
    """Yield the name and the result of each goal, up to the first that fails."""
    for goal in goals:
        model = build_model(request.protocol, request.row, column.size.sizes, Options())
        claim = next(claim for claim in model.protocol.properties if claim.name == goal.name)
        faults = tuple(fault for fault in model.faults if fault.kind not in claim.without)
        model = replace(model, given=column.size.model.given, pace=pace, faults=faults)
        result = try_paced_goal(model, claim, run)
        yield goal.name, result
        if result.failing:
            return
