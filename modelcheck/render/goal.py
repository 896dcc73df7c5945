"""The result of `check --find`, as text and as JSON."""

from collections.abc import Iterator, Sequence
from typing import Any, Literal

import msgspec

from oneleader.modelcheck.base.words import count, format_heading, format_section
from oneleader.modelcheck.render.columns import Column, describe_columns, describe_sizes_without_given
from oneleader.modelcheck.render.environment import state_model
from oneleader.modelcheck.render.facts import Summary, format_briefly
from oneleader.modelcheck.render.next_steps import SHORTEST_RUN_ADVICE
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.search.advice.goal import Goal, GoalSearch
from oneleader.modelcheck.search.models import describe_bounds, describe_fixed_constants, describe_sizes
from oneleader.modelcheck.semantics.model import Model

FindAnswer = Literal["found", "not found within bounds", "unknown"]


class SearchedModel(msgspec.Struct, forbid_unknown_fields=True):
    """The answer for one model. `limit` is the reason for an unknown answer."""

    sizes: str
    bounds: str
    assumptions: list[str]
    answer: FindAnswer
    limit: str | None


class FindFile(msgspec.Struct, forbid_unknown_fields=True):
    """The result of `check --find`.

    `run` has the format of trace.schema.json. `is_shortest` refers to the sizes and bounds of the last search.
    """

    protocol: str
    goal: str
    answer: FindAnswer
    searches: list[SearchedModel]
    run: dict[str, Any] | None
    is_shortest: bool


def decide_goal(searches: Sequence[GoalSearch]) -> FindAnswer:
    if searches[-1].trace is not None:
        return "found"
    return "unknown" if any(search.limit for search in searches) else "not found within bounds"


def goal_to_json(goal: Goal, searches: Sequence[GoalSearch]) -> dict[str, Any]:
    models = [
        SearchedModel(
            describe_sizes(search.model),
            describe_bounds(search.model),
            [fact.long for fact in state_model(search.model)],
            decide_goal([search]),
            search.limit or None,
        )
        for search in searches
    ]
    last = searches[-1]
    run = None if last.trace is None else trace_to_json(last.trace)
    file = FindFile(goal.original.name, goal.text, decide_goal(searches), models, run, last.is_shortest)
    return dict(msgspec.to_builtins(file))


def summarize_goal(goal: Goal, searches: Sequence[GoalSearch], width: int) -> Summary:
    """Return the lines before and after the chart of the run."""
    models = [search.model for search in searches]
    columns = [(_make_column(search.model, models), search) for search in searches]
    limits = {column: search.limit for column, search in reversed(columns) if search.limit}
    empty = describe_columns(column for column, search in columns if search.trace is None and column not in limits)
    last_column, last = columns[-1]
    widest = max(models, key=lambda model: len(_name_faults(model)))
    context = (
        format_heading(goal.original),
        *format_section("Not found", empty, width),
        *format_section("Unknown", (f"{describe_columns([key])[0]}: {limits[key]}" for key in reversed(limits)), width),
        *format_briefly("Assumptions", state_model(widest), width),
        *format_section("Not covered", ["; ".join(_list_gaps(searches))] if last.trace is None else [], width),
    )
    if last.trace is not None:
        length = f"{count(len(last.trace), 'step')} with {describe_columns([last_column])[0]}"
        detail = f"the shortest run has {length}" if last.is_shortest else f"{length}; a shorter run may exist"
    else:
        detail = "the search did not finish" if limits else "; ".join(empty)
    if chosen := describe_fixed_constants(last.model):
        detail += f"; only for {chosen}"
    advice = [f"{SHORTEST_RUN_ADVICE}."] if last.trace is not None and not last.is_shortest else []
    next_step = format_section("Next step", advice, width)
    return Summary(
        context,
        (
            *next_step,
            f"{goal.original.name}: {decide_goal(searches)} ({detail})",
        ),
    )


def _make_column(model: Model, models: Sequence[Model]) -> Column:
    faults = dict.fromkeys(name for other in models for name in _name_faults(other))
    without = tuple(name for name in faults if name not in _name_faults(model))
    return Column(describe_sizes_without_given(model), describe_bounds(model), without)


def _name_faults(model: Model) -> tuple[str, ...]:
    return *model.network.faults, *(fault.kind.value for fault in model.faults)


def _list_gaps(searches: Sequence[GoalSearch]) -> Iterator[str]:
    yield from ("other cluster sizes", "runs that exceed the bounds")
    if any(search.has_errors for search in searches):
        yield "runs with a runtime error, which `oneleader check` shows"
