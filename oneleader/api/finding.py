"""Find the shortest run to a state."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from threading import Event
from typing import Any

from oneleader.api.checking import CheckResult, plan_checks
from oneleader.api.errors import InputError, make_run, public, require_positive
from oneleader.api.results import CHART_COLUMNS, Progress, Result, Run, ignore
from oneleader.modelcheck.base.budgets import CHECK_THRESHOLD_STATES
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.native.compilation.precompile import allow_precompilation
from oneleader.modelcheck.render.goal import decide_goal, goal_to_json, summarize_goal
from oneleader.modelcheck.search import verdict
from oneleader.modelcheck.search.advice.goal import Goal, GoalSearch, parse_goal, search_goal, search_models
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineOptions, Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.source_check.pending import check_source_beside
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol


class FindResult(Result):
    """The result of `find`. Its `answer` is `"found"`, `"not found within bounds"` or `"unknown"`."""

    def __init__(self, goal: Goal, searches: Sequence[GoalSearch]) -> None:
        self.goal = goal
        self.searches = tuple(searches)

    @property
    def answer(self) -> str:
        return decide_goal(self.searches)

    @property
    def exit_status(self) -> int:
        return {"found": 0, "not found within bounds": 1, "unknown": 3}[self.answer]

    @property
    def run(self) -> Run | None:
        """The run that reaches the goal, if one was found."""
        trace = self.searches[-1].trace
        return None if trace is None else Run(trace)

    def to_json(self) -> dict[str, Any]:
        return goal_to_json(self.goal, self.searches)

    def to_text(self) -> str:
        summary = summarize_goal(self.goal, self.searches, CHART_COLUMNS)
        chart = ["", self.run.to_text()] if self.run else []
        return "\n".join((*summary.context, *chart, *summary.conclusion, ""))


@public
def find(
    protocol: Protocol,
    goal: str,
    *,
    checks: Sequence[str] = (),
    within: str | None = None,
    network: str | None = None,
    faults: str | None = None,
    timed: str | None = None,
    given: Mapping[str, str] | None = None,
    seconds: float | None = None,
    jobs: int | None = None,
    cancel: Event | None = None,
    progress: Progress = ignore,
) -> FindResult:
    """Return a run to a state that meets `goal`, for the first size and bounds that have one.

    The run is the shortest, unless the result says otherwise. The spec's other properties are not checked.

    Args:
        protocol: The spec, from `load` or `parse`.
        goal: An expression, which may name processes such as `node1`, or the name of a `reachable` property.
        checks: The names of the spec's `check` declarations to search. By default, all are searched.
        within: Sizes and bounds to explore instead of the spec's checks, such as `"5 nodes, term <= 2"`.
        network: A network to use instead of the spec's, such as `"loss, reordering"`.
        faults: Faults to use instead of the spec's, such as `"crash up to 2"`.
        timed: Timing assumptions that extend or replace the spec's, such as `"drift 1 in 20"`.
        given: The values of some `given` constants for one cluster, such as `{"weight": "2,1,1"}`. Only the size of
            that cluster is searched. By default, all values that satisfy the spec's assumptions are searched.
        seconds: A time limit for the whole call, after which the answer is unknown.
        jobs: The number of cores to use. By default, as many are used as the free memory allows.
        cancel: An event that another thread can set to stop the call.
        progress: Called with a line of progress several times a second.

    Raises:
        InputError: `goal` names another kind of property, or `checks` names a check that the spec does not have.
        SpecError: An argument in the spec language is malformed, or the check leaves a number unbounded.
        CancelledError: `cancel` was set.
    """
    require_positive("seconds", seconds)
    run = make_run(progress, jobs, cancel).within(seconds)
    plan = plan_checks(protocol, checks, within, network=network, faults=faults, timed=timed, given=given)
    options = replace(plan.options, choice=EngineOptions(reduced_after=CHECK_THRESHOLD_STATES))
    return run_find(replace(plan, options=options.with_limits(threads=run.jobs, seconds=seconds or 0.0)), goal, run)


def run_find(plan: Request, text: str, run: RunContext, on_remark: Callable[[str], None] = ignore) -> FindResult:
    """Search the models of the planned checks for a goal. Raises InputError or SpecError."""
    goal = _parse_goal(plan.protocol, text, plan.options.given)
    options = replace(plan.options, only=frozenset({goal.name}))
    by_check = [build_models(goal.extended, check, options, merges_orders=True) for check in plan.checks]
    for name in goal.processes:
        by_check = [fitting for group in by_check if (fitting := [m for m in group if name.number < m.size(name.kind)])]
        if not by_check:
            raise InputError(f"no selected check has a {name}; choose a larger cluster with --within", "goal")
    with check_source_beside(goal.extended, run), allow_precompilation(run) as compiling:
        try:
            models = [model for group in by_check for model in group]
            searches = search_models(goal, models, options.with_run(compiling), on_remark)
        except EngineUnavailableError as problem:
            raise InputError(str(problem)) from None
        if any(search.trace is None for search in searches):
            for group in by_check:
                request_constants_check(group, compiling)
    return FindResult(goal, searches)


def _parse_goal(protocol: Protocol, text: str, fixed: Beginning = ()) -> Goal:
    try:
        return parse_goal(protocol, text, "<goal>", fixed)
    except ValueError as problem:
        raise InputError(str(problem), "goal") from None


def find_witnesses(
    result: CheckResult, names: Sequence[str], options: Options, on_remark: Callable[[str], None]
) -> Iterator[Trace]:
    """Yield a run for each of the named properties that a check has reached, because the check keeps none."""
    protocol = result.verdicts[0].protocol
    in_memory = replace(options, checkpoint_directory=None, distribution=None)
    for name in dict.fromkeys(names):
        reached = [
            (entry.length is None, entry.length or 0, exploration.model)
            for exploration in result.findings.explorations
            for entry in exploration.properties
            if entry.name == name and entry.result is verdict.Result.WITNESSED
        ]
        if reached:
            model = min(reached, key=lambda candidate: candidate[:2])[2]
            search = search_goal(_parse_goal(protocol, name), model, in_memory, on_remark)
            if search.trace is None:
                on_remark(f"the run that reaches {name} cannot be shown: {search.limit}")
            else:
                yield search.trace
