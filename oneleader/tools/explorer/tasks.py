"""The explorer's long-running tasks. Each runs in a worker process, so that it can be cancelled."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import chain
from typing import Literal, assert_never

from oneleader.api.results import ignore
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED
from oneleader.modelcheck.render.state_graph import TooManyStatesError
from oneleader.modelcheck.search.advice.goal import GoalSearch, parse_goal, search_goal
from oneleader.modelcheck.search.advice.minimal_faults import find_minimal_faults, summarize_causes
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.spec.analysis.founders import expand_founder_choices
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.tools.explorer.schema import Part, Problem, Progress, Rejection, SearchResult, WorkerMessage
from oneleader.tools.explorer.settings import (
    Settings,
    Setup,
    build_setup,
    format_cluster,
    format_constants_field,
    list_checked_clusters,
)
from oneleader.tools.explorer.state_map import FOLDS, build_state_map
from oneleader.tools.explorer.steps import Replayer
from oneleader.tools.explorer.trace_files import present_trace
from oneleader.tools.explorer.verdict import attach_run, check_spec

type ProgressCallback = Callable[[str], None]
"""A callback that receives progress messages."""

RUN = DEFAULT_RUN.limit_optimization(QUICKLY_COMPILED)
"""The user is waiting, and most searches are small."""


class Task(Part, frozen=True):
    """A task request.

    `check` is `oneleader check`. `find` searches for the shortest run to `goal`, an expression or a property name.
    `causes` finds what has to go wrong to violate the property `goal`. `map` draws all states, distinguished by the
    features in `goal`, with the run `keys` marked.
    """

    kind: Literal["check", "find", "causes", "map"]
    settings: Settings
    goal: str = ""
    keys: tuple[str, ...] = ()


def run_task(task: Task, send: Callable[[Progress], None]) -> WorkerMessage:
    """Run a task and return its result. Invalid input produces a `Rejection` result."""

    def notify(text: str) -> None:
        send(Progress(text=text))

    try:
        chosen = build_setup(task.settings)
        match task.kind:
            case "check":
                return check_spec(task.settings, send)
            case "find":
                return _find_goal(task, notify)
            case "causes":
                return SearchResult(
                    answer="causes",
                    headline=_explain_causes(replace(chosen, options=chosen.options.with_run(RUN)), task.goal, notify),
                    property=task.goal,
                )
            case "map":
                folds = [fold for fold in FOLDS if fold in task.goal.split()]
                return build_state_map(Replayer(chosen.model).replay(task.keys).trace, folds)
            case _:
                assert_never(task.kind)
    except SpecError as refused:
        return Rejection(problems=convert_problems(refused))
    except TooManyStatesError as problem:
        few = "use 2 processes of each type, or tighter bounds"
        return Rejection(error=f"there are more than {problem.limit:,} states to draw: {few}")
    except (EngineUnavailableError, ValueError) as problem:
        return Rejection(error=str(problem))


def convert_problems(refused: SpecError) -> tuple[Problem, ...]:
    return tuple(convert_problem(refused.source.name, diagnostic) for diagnostic in refused.diagnostics)


def convert_problem(where: str, one: Diagnostic) -> Problem:
    return Problem(
        where=where,
        code=one.code,
        message=one.message,
        label=one.label,
        help=one.help,
        line=one.span.line,
        column=one.span.column,
        end_line=one.span.end_line,
        end_column=one.span.end_column,
    )


# Searches ------------------------------------------------------------------------------------------------------------


def _use_all_cores(options: Options) -> Options:
    return replace(options, limits=Limits(threads=RUN.jobs, run=RUN))


def _find_goal(task: Task, notify: ProgressCallback) -> SearchResult:
    """Search the cluster that is shown, and then each one of the checks. A denial names all that were searched."""
    exhausted: list[str] = []
    undecided: list[str] = []
    remarks: dict[str, None] = {}
    for cluster, setup in _iter_clusters(task.settings):
        search = _search_cluster(setup, task.goal, cluster, notify)
        if (trace := search.trace) is not None:
            steps = "1 step" if len(trace) == 1 else f"{len(trace)} steps"
            run = f"the shortest run has {steps}" if search.is_shortest else f"a run has {steps}"
            found = SearchResult(answer="there", headline=f"found for {cluster}: {run}")
            return attach_run(found, present_trace(trace, task.settings))
        if search.limit:
            undecided.append(f"unknown for {cluster}: {search.limit}")
        else:
            exhausted.append(cluster)
        if setup.model.given:
            remarks["to try other constants, change the settings"] = None
        if len(expand_founder_choices(setup.protocol, setup.check.rows[0], setup.model.sizes)) > 1:
            remarks["only the first processes were tried as founders"] = None
    denial = [f"there is no such state for {', nor for '.join(exhausted)}"] if exhausted else []
    return SearchResult(
        answer="unknown" if undecided else "nowhere", headline="; ".join((*undecided, *denial, *remarks))
    )


def _iter_clusters(settings: Settings) -> Iterator[tuple[str, Setup]]:
    """Yield each distinct cluster with its description, beginning with the one that is shown."""
    seen: set[str] = set()
    for setup in chain([build_setup(settings)], list_checked_clusters(settings)):
        cluster = ", ".join(filter(None, (format_cluster(setup), format_constants_field(setup.model))))
        if cluster not in seen:
            seen.add(cluster)
            yield cluster, setup


def _search_cluster(setup: Setup, expression: str, cluster: str, notify: ProgressCallback) -> GoalSearch:
    def report(text: str) -> None:
        notify(f"{cluster}: {text}")

    goal = parse_goal(setup.protocol, expression, "goal", setup.model.given)
    options = replace(_use_all_cores(setup.options), faults=setup.model.faults, given=setup.model.given)
    options = replace(options, choice=replace(options.choice, reduced_after=None))
    row = replace(setup.check.rows[0], sizes=(setup.model.sizes,))
    report("compiling")
    model = build_model(goal.extended, row, setup.model.sizes, options)
    return search_goal(goal, model, options.with_run(replace(RUN, report=report)), ignore)


def _explain_causes(chosen: Setup, name: str, notify: ProgressCallback) -> str:
    """Name the cluster too, because another one may violate the property with fewer faults."""
    causes = find_minimal_faults(
        chosen.protocol, chosen.check, _use_all_cores(chosen.options), name, lambda some: notify(f"trying: {some}")
    )
    return f"for {format_cluster(chosen)}: {summarize_causes(causes, name)}"
