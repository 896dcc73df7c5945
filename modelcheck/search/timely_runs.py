"""Test the liveness properties of a spec in timely runs, with the sizes and bounds of the default random walks.

The result depends only on the spec. It is cached unless it has a run.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import Outcome, SamplingInfo, Status
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.check import is_timely_property, list_timely_properties
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.liveness.timely.explanation import explain_aftermath
from oneleader.modelcheck.liveness.timely.stalls import SEED, find_stalls, move_run
from oneleader.modelcheck.search.exploration import report_bad_initial_state
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.search.walk_plan import WalkScope, WalkTarget, plan_timely_runs
from oneleader.modelcheck.search.walks import WalkViolation, fit_violation
from oneleader.spec.builtin import is_correct_built_in
from oneleader.spec.protocol import Property, Protocol


def may_have_findings(protocol: Protocol, options: Options = Options()) -> bool:
    """Return whether timely runs could find anything. The tests confirm that the correct built-in specs pass them."""
    is_known = is_correct_built_in(protocol.name, protocol.source.text) and options == Options()
    has_claims = any(map(is_timely_property, protocol.properties))
    return has_claims and not is_known and budgets.WALK_STEPS > 0


def list_timely_findings(
    protocol: Protocol, run: RunContext, scope: WalkScope = WalkScope(), options: Options = Options()
) -> tuple[TimelyResult, ...]:
    """Return the results with a condition or a run, for a command other than `check`. Raises like `run.check`."""
    checks = scope.checks or protocol.checks
    if not checks or not may_have_findings(protocol, options):
        return ()
    results = iter_timely_results(protocol, plan_timely_runs(protocol, checks, scope, options), options.with_run(run))
    return tuple(result for result, _ in results if result.needs or result.trace is not None)


def iter_timely_results(
    protocol: Protocol, targets: Iterable[WalkTarget], options: Options, stalled: Iterable[str] = (), seed: int = SEED
) -> Iterator[tuple[TimelyResult, WalkViolation | None]]:
    """Yield the result of each property in each model, with its run in the lowest bounds that contain it.

    A property that has `stalled` is not tested again, and a dead end is the last result. Raises like `run.check`.
    """
    finished = set(stalled)
    for target in targets:
        claims = [claim for claim in list_timely_properties(target.model) if claim.name not in finished]
        if not claims or report_bad_initial_state(target.model) is not None:
            continue
        options.run.report(f"timely runs with {describe_sizes(target.model)}")
        for result in _recall_or_test(target, claims, options, seed):
            if result.trace is None:
                yield result, None
                continue
            found = fit_violation(protocol, target, _summarize(result, seed), partial(move_run, result.trace))
            with suppress(KeyboardInterrupt):  # The run matters more than its explanation.
                found = replace(found, trace=explain_aftermath(found.trace))
            yield replace(result, model=found.trace.model, trace=found.trace), found
            if not result.is_stall:
                return
            finished.add(result.claim.name)


def _recall_or_test(target: WalkTarget, claims: list[Property], options: Options, seed: int) -> list[TimelyResult]:
    model, run = target.model, options.run
    key = "timely runs", model, tuple(claim.name for claim in claims), target.steps, seed
    shared = (model, model.protocol, *model.protocol.properties)
    results: list[TimelyResult] | None = recall(key, run, shared)
    if results is None:
        results = find_stalls(model, claims, target.steps, run.check, seed)
        if all(result.trace is None for result in results):
            remember(key, results, run, shared)
    return sorted(results, key=lambda result: result.trace is not None and not result.is_stall)


def _summarize(result: TimelyResult, seed: int) -> Outcome:
    """Return the figures of the test in the form of random walks, each of which starts in one of its states."""
    sampled = SamplingInfo(seed, result.start_states, is_default=True)
    count = result.start_states
    return Outcome(Status.WALKS, count, 0, (count,), (), frozenset(), frozenset(), 0.0, 0, sampled)
