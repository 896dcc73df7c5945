"""Test the liveness properties of a spec in timely runs, with the sizes and bounds of the default random walks.

The result depends only on the spec. It is cached unless it has a run.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Outcome, SamplingInfo, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import (
    has_deadline,
    is_timely_property,
    list_timely_properties,
    liveness_properties,
)
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.deadlines import find_missed_deadline
from oneleader.modelcheck.liveness.timely.disturbances import disturb_settled_cluster
from oneleader.modelcheck.liveness.timely.explanation import explain_aftermath
from oneleader.modelcheck.liveness.timely.runs import SEED
from oneleader.modelcheck.liveness.timely.stalls import find_stalls, move_run
from oneleader.modelcheck.search.answers import add_liveness_answers, iter_property_results
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, WalkTarget, plan_timely_runs
from oneleader.modelcheck.search.random_runs.walks import WalkViolation, fit_violation
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.search.safety.exploration import report_bad_initial_state
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.spec.protocol import Property, Protocol


def may_have_findings(protocol: Protocol, options: Options = Options()) -> bool:
    """Return whether timely runs could find anything."""
    has_claims = any(is_timely_property(claim) and not has_deadline(claim) for claim in protocol.properties)
    return has_claims and not is_known_to_pass(protocol, options=options)


def list_timely_findings(
    protocol: Protocol, run: RunContext, scope: WalkScope = WalkScope(), options: Options = Options()
) -> tuple[TimelyResult, ...]:
    """Return the results with a condition or a run, for a command other than `check`. Raises like `run.check`."""
    checks = scope.checks or protocol.checks
    if not (checks and run.budgets.tests_randomly and may_have_findings(protocol, options)):
        return ()
    options = options.with_run(run)
    results = iter_timely_results(protocol, plan_timely_runs(protocol, checks, scope, options), options)
    return tuple(result for result, _ in results if result.needs or result.trace is not None)


def list_all_results(protocol: Protocol, run: RunContext, pace: Pace = Pace()) -> tuple[TimelyResult, ...]:
    """Return the results for a report, with the outages. Raises like `run.check`."""
    if not (protocol.checks and run.budgets.tests_randomly):
        return ()
    options = Options(pace=pace).with_run(run)
    targets = plan_timely_runs(protocol, protocol.checks, WalkScope(), options)
    if not may_have_findings(protocol, options):  # Only the times are of interest.
        targets = islice(targets, 1)
    return tuple(result for result, _ in iter_timely_results(protocol, targets, options))


def iter_timely_results(
    protocol: Protocol,
    targets: Iterable[WalkTarget],
    options: Options,
    earlier: Sequence[TimelyResult] = (),
    seed: int = SEED,
) -> Iterator[tuple[TimelyResult, WalkViolation | None]]:
    """Yield the result of each property in each model, with its run in the lowest bounds that contain it.

    A property with an `earlier` stall is not tested again, and a dead end is the last result. Raises like `run.check`.
    """
    finished = {result.claim.name for result in earlier if result.fails_strictly}
    excused = {result.claim.name for result in earlier if result.excuses}
    for target in targets:
        claims = [claim for claim in list_timely_properties(target.model) if claim.name not in finished]
        if not claims or report_bad_initial_state(target.model) is not None:
            continue
        options.run.report(f"{describe_sizes(target.model)}: testing liveness with realistic timing")
        for result in _recall_or_test(target, claims, options, seed, frozenset(excused)):
            if result.trace is None:
                yield result, None
                continue
            found = fit_violation(protocol, target, _summarize(result, seed), partial(move_run, result.trace))
            with suppress(KeyboardInterrupt):  # The run matters more than its explanation.
                found = replace(found, trace=explain_aftermath(found.trace))
            yield replace(result, model=found.trace.model, trace=found.trace), found
            if not result.is_stall:
                return
            (excused if result.excuses else finished).add(result.claim.name)


def measure_deadline(
    model: Model, claim: Property, steps: int, run: RunContext, seed: int = SEED
) -> tuple[TimelyResult, Exploration | None]:
    """Test a deadline in a model with a valid initial state. Return the times, and the violation if there is one."""
    run.report(f"{describe_sizes(model)}: testing {claim.name} with realistic timing")
    key, shared = ("deadline", model, claim.name, steps, seed), (model, model.protocol, *model.protocol.properties)
    if (times := recall(key, run, shared)) is not None:
        return times, None
    result, times = find_missed_deadline(model, claim, steps, run.check, seed)
    if not result.is_violated:
        if _is_first_deadline(model, claim):
            times = disturb_settled_cluster(times, Cluster(model), steps, run.check, seed)
        remember(key, times, run, shared)
        return times, None
    outcome = _summarize(replace(times, start_states=result.start_states), seed)
    answer, reason = add_liveness_answers((result,), Answer.VIOLATED, "", is_distributed=False)
    properties = tuple(iter_property_results(model, outcome, False, (result,)))
    symmetry = "off: not used by the simulation"
    violated = Exploration(model, "python", 1, False, symmetry, (), outcome, answer, reason, properties, result.trace)
    return times, replace(violated, liveness=(result,))


def _is_first_deadline(model: Model, claim: Property) -> bool:
    """Return whether the needless elections are counted with this deadline, because no other test does so."""
    claims = [other for other in liveness_properties(model) if is_timely_property(other)]
    return all(map(has_deadline, claims)) and claims[:1] == [claim]


def _recall_or_test(
    target: WalkTarget, claims: list[Property], options: Options, seed: int, excused: frozenset[str]
) -> list[TimelyResult]:
    model, run = target.model, options.run
    key = ("simulation", model, tuple(claim.name for claim in claims), target.steps, seed, tuple(sorted(excused)))
    shared = (model, model.protocol, *model.protocol.properties)
    results: list[TimelyResult] | None = recall(key, run, shared)
    if results is None:
        results = find_stalls(model, claims, target.steps, run.check, seed, excused=excused)
        if all(result.trace is None for result in results):
            remember(key, results, run, shared)
    return sorted(results, key=lambda result: result.trace is not None and not result.is_stall)


def _summarize(result: TimelyResult, seed: int) -> Outcome:
    """Return the figures of the test in the form of random walks, each of which starts in one of its states."""
    sampled = SamplingInfo(seed, result.start_states, is_default=True)
    count = result.start_states
    return Outcome(Status.WALKS, count, 0, (count,), (), frozenset(), frozenset(), 0.0, 0, sampled)
