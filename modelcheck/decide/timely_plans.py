"""The plans that take only the timely runs, for a command that shows their conditions or their times."""

from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from oneleader.modelcheck.base.budgets import DEADLINE_STEPS
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy
from oneleader.modelcheck.decide.inquiry import End, Inquiry, Plan
from oneleader.modelcheck.evidence.facts import Method, Refuted, state_run
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.liveness.timely.deadlines import find_missed_deadline
from oneleader.modelcheck.liveness.timely.stalls import find_stalls
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs import timely_runs
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_timely_runs
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.spec.protocol import Property, Protocol


def needs_timely_runs(protocol: Protocol, run: RunContext) -> bool:
    return run.budgets.tests_randomly and timely_runs.may_have_findings(protocol)


def state_timely_failures(results: Iterable[TimelyResult]) -> list[Refuted]:
    """Return a fact for each run that fails with realistic timing."""
    facts = []
    for result in (result for result in results if result.fails_strictly):
        assert result.trace is not None and result.trace.violation is not None
        reason = result.trace.violation.verdict or f"{result.claim.name} is violated"
        facts.append(replace(state_run(result.trace, Method.SEARCH), name=result.claim.name, reason=reason))
    return facts


def _seek_findings(inquiry: Inquiry, run: RunContext) -> End:
    request = inquiry.request
    assert request.timely is not None
    inquiry.timely = timely_runs.list_timely_findings(request.protocol, run, request.timely)
    return End.DECIDED


def _measure_outages(inquiry: Inquiry, run: RunContext) -> End:
    request = inquiry.request
    protocol = replace(request.protocol, checks=tuple(request.checks))
    inquiry.timely = timely_runs.list_all_results(protocol, run, request.options.pace)
    return End.DECIDED


def _enter_failures(inquiry: Inquiry, _: End | Reason) -> None:
    inquiry.ledger.add(*state_timely_failures(inquiry.timely))


TIMELY_FINDINGS = Plan((Strategy("", _seek_findings),), conclude=_enter_failures)
"""It leaves the results with a condition or a run in `Inquiry.timely`, and none if it runs out of time."""
OUTAGES = replace(TIMELY_FINDINGS, steps=(Strategy("", _measure_outages),))
"""It leaves all results there, with the times that they have measured."""


def measure_failovers(protocol: Protocol, sizes: tuple[int, ...], given: Beginning, pace: Pace) -> tuple[int, ...]:
    """Return the milliseconds that failovers of generated nodes take in one cluster, unless some have no end."""
    from oneleader.modelcheck.liveness.timely.node_failovers import measure_node_failovers

    for target in plan_timely_runs(protocol, protocol.checks, WalkScope(sizes=(sizes,)), Options(pace=pace)):
        return measure_node_failovers(replace(target.model, given=given or target.model.given))
    return ()


class PacedResult(NamedTuple):
    """The property that a test has shown to fail, or else why it has not decided a deadline. Both may be empty."""

    failing: str = ""
    obstacle: str = ""


def try_paced_goal(model: Model, claim: Property, run: RunContext) -> PacedResult:
    """Test one goal in a model with the user's pace. Raises like `run.check`.

    Such a run does not refute the spec, so it is not stored.
    """
    if claim.within is not None:
        deadline = find_missed_deadline(model, claim, DEADLINE_STEPS, run.check)[0]
        if deadline.is_violated:
            return PacedResult(claim.name)
        return PacedResult(obstacle="" if deadline.is_tested else deadline.describe())
    for result in find_stalls(model, [claim], DEADLINE_STEPS, run.check):
        if result.fails_strictly and not any(fault.kind in result.claim.without for fault in model.faults):
            return PacedResult(result.claim.name)
    return PacedResult()
