"""Find the shortest run to a goal, as a counterexample to the invariant that the goal never holds.

The run may call any input, with arguments within the bounds of the check.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain, count, groupby

from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.search.advice.named_processes import (
    bind_names,
    find_process_names,
    format_binder,
    rename_witnesses,
)
from oneleader.modelcheck.search.answers import decide_exploration, describe_stop
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import prepare_engine
from oneleader.modelcheck.search.safety.exact_search import search_exactly
from oneleader.modelcheck.search.safety.exploration import RemarkCallback, report_bad_initial_state
from oneleader.modelcheck.search.safety.searcher import Searcher, limit_memory, watch_search
from oneleader.modelcheck.search.safety.shortening import recover_trace
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model, Name, Successor
from oneleader.modelcheck.semantics.reference import attempt_step, take_initial_step
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.modelcheck.source_check.pending import defer_checks, wait_for_checks
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import Explanation, Trace
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Not, Property, PropertyKind, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking import typecheck


@immutable
class Goal:
    """The `reachable` property `name` of `extended`, which is `original` unless the goal is an expression."""

    text: str
    name: str
    original: Protocol
    extended: Protocol
    processes: tuple[Name, ...] = ()
    """The processes that the expression names."""
    body: str = ""
    """The text of the added property after its name, or nothing if the spec declares the goal."""

    def get_property(self, model: Model) -> Property:
        return next(claim for claim in model.protocol.properties if claim.name == self.name)

    def bind(self, model: Model) -> Property:
        """Return the goal in a model of `extended`, about exactly the processes that it names."""
        return bind_names(self.get_property(model), self.processes)


@immutable
class GoalSearch:
    """The result for one model. If it has neither a `trace` nor a `limit`, no state within the bounds meets the goal.

    Attributes:
        trace: A run of the original spec that reaches the goal.
        limit: The reason why the search has no answer.
        has_errors: Whether a step causes a runtime error. No run continues after such a step.
    """

    model: Model
    trace: Trace | None = None
    is_shortest: bool = False
    limit: str = ""
    has_errors: bool = False


def parse_goal(protocol: Protocol, text: str, source_name: str, fixed: Beginning = ()) -> Goal:
    """Parse an expression or the name of a `reachable` property. `fixed` has the constants that the user chose.

    Raises:
        ValueError: The text is empty, or names another kind of property.
        SpecError: The expression has errors. Their positions are relative to the expression.
    """
    text = " ".join(word for line in text.splitlines() for word in line.partition("#")[0].split())
    declared = next((claim for claim in protocol.properties if claim.name == text), None)
    if not text or (declared is not None and declared.kind is not PropertyKind.REACHABLE):
        problem = f", but `{text}` is a `{declared.kind.value}` property" if declared else ""
        raise ValueError(f"expected an expression or the name of a `reachable` property{problem}")
    if declared is not None:
        return Goal(text, text, protocol, protocol)
    try:
        return _extend_spec(protocol, text, source_name, (), fixed)
    except SpecError:  # A word such as `node1` names a process only if it has no other meaning.
        if not (processes := find_process_names(protocol, text)):
            raise
    return _extend_spec(protocol, text, source_name, processes, fixed)


def _extend_spec(
    protocol: Protocol, text: str, source_name: str, processes: tuple[Name, ...], fixed: Beginning
) -> Goal:
    name, binder = next(_iter_unused_names(protocol.source.text + text)), format_binder(protocol, processes, fixed)
    spec, head = f"{protocol.source.text.rstrip()}\n\n", f"reachable {name}: {binder}"
    line = spec.count("\n") + 1
    try:
        extended, _ = typecheck.check(Source(protocol.source.name, f"{spec}{head}{text}\n"))
    except SpecError as error:
        own = tuple(_relocate(item, line, len(head)) for item in error.diagnostics if item.span.line >= line)
        if not own:
            raise
        raise SpecError(Source(source_name, text), own) from None
    return Goal(text, name, protocol, extended, processes, binder + text)


def _iter_unused_names(text: str) -> Iterator[str]:
    names = chain(["the_goal"], (f"the_goal_{number}" for number in count(2)))
    return (name for name in names if name not in text)


def merge_goals(protocol: Protocol, goals: Sequence[Goal]) -> tuple[Protocol, list[Goal]]:
    """Return one spec with all of some goals of `protocol`, and those goals in it. Raises SpecError."""
    bodies = dict.fromkeys(goal.body for goal in goals if goal.body)
    if not bodies:
        return protocol, list(goals)
    names = dict(zip(bodies, _iter_unused_names(protocol.source.text + " ".join(bodies)), strict=False))
    added = "".join(f"\n\nreachable {name}: {body}" for body, name in names.items())
    extended, _ = typecheck.check(Source(protocol.source.name, f"{protocol.source.text.rstrip()}{added}\n"))
    return extended, [replace(goal, name=names.get(goal.body, goal.name), extended=extended) for goal in goals]


def _relocate(diagnostic: Diagnostic, line: int, columns: int) -> Diagnostic:
    """Translate a diagnostic's position so that it is relative to the expression."""
    span = diagnostic.span
    first = max(span.column - columns, 1) if span.line == line else 1
    last = max(span.end_column - columns, first + 1) if span.end_line == line else first + 1
    return replace(diagnostic, span=replace(span, line=1, column=first, end_line=1, end_column=last), replacement=None)


def search_models(
    goal: Goal, models: Sequence[Model], options: Options, on_remark: RemarkCallback
) -> tuple[GoalSearch, ...]:
    """Search until one size has a run, which is then the last result, and the shortest for any of its constants."""
    searches: list[GoalSearch] = []
    for _, group in groupby(models, lambda model: replace(model, given=())):
        results: list[GoalSearch] = []
        best = None
        for model in group:
            results.append(search_goal(goal, model, options, on_remark, None if best is None else best.trace))
            best = best if results[-1].trace is None else results[-1]
        if best is not None:
            is_complete = not any(result.limit for result in results)
            return *searches, replace(best, is_shortest=best.is_shortest and is_complete)
        searches += results
    return tuple(searches)


def search_goal(
    goal: Goal, model: Model, options: Options, on_remark: RemarkCallback, shorter_than: Trace | None = None
) -> GoalSearch:
    """Search a model of `goal.extended`. Other properties and failing steps do not stop the search.

    Raises:
        EngineUnavailableError: The requested engine cannot search the model.
    """
    if shorter_than is not None:
        if not shorter_than.steps:
            return GoalSearch(model)
        options = options.with_limits(max_depth=len(shorter_than) - 1)
    if (unstarted := report_bad_initial_state(model)) is not None:
        return GoalSearch(model, limit=unstarted.reason)
    try:
        options.run.check()
        with defer_checks(options.run.labelled(describe_sizes(model))) as run:
            result = _search(goal, model, options.with_run(run), on_remark, is_depth_enough=shorter_than is not None)
            if result.trace is None:  # The reference semantics confirms a run, but not the absence of one.
                wait_for_checks(run)
    except OutOfTimeError:
        return GoalSearch(model, limit=describe_stop(Status.TIME, options.run))
    return result


def _search(
    goal: Goal, model: Model, options: Options, on_remark: RemarkCallback, *, is_depth_enough: bool
) -> GoalSearch:
    claim = goal.get_property(model)
    never = replace(claim, kind=PropertyKind.SAFETY, expression=Not(claim.expression))
    negated = replace(model, protocol=replace(model.protocol, properties=(never,)), only=frozenset({goal.name}))
    engine = prepare_engine(negated, options)
    for remark in engine.remarks:
        on_remark(remark)
    outcome, trace, *_ = search_exactly(Searcher(negated, engine), options)
    limits, has_errors = (
        limit_memory(options.limits),
        any(hit.checked.name != goal.name for hit in outcome.violations[:1]),
    )
    if has_errors and outcome.status is not Status.CANCELLED:  # A runtime error has stopped the search.
        with engine.search(replace(limits, stop_at_violation=False)) as search:
            outcome = search.run(watch_search(options.run))
            outcome = replace(outcome, hits=tuple(hit for hit in outcome.hits if hit.checked.name == goal.name))
            outcome, trace = recover_trace(outcome, search.trace)
    raise_if_interrupted(outcome.status)
    if outcome.violations:
        if trace is None:
            return GoalSearch(model, limit="such a state exists, but its run could not be reconstructed")
        trace = replace(trace, model=replace(model, given=trace.model.given), witness=goal.name)
        return GoalSearch(model, _restore_spec(goal, trace), outcome.violations[0].is_shortest)
    is_deep_enough = is_depth_enough and outcome.status is Status.DEPTH and outcome.depth == limits.max_depth
    if outcome.status in (Status.EXHAUSTED, Status.VIOLATION) or is_deep_enough:
        return GoalSearch(model, has_errors=has_errors)
    _, limit = decide_exploration(model, outcome, None, None, False, options.run)
    return GoalSearch(model, limit=limit, has_errors=has_errors)


def _restore_spec(goal: Goal, trace: Trace) -> Trace:
    """Return a run of the original spec that explains why it reaches the goal."""
    if goal.extended is goal.original:
        return replace(trace, model=replace(trace.model, only=None))
    if goal.processes:
        trace = rename_witnesses(trace, goal.get_property(trace.model), goal.processes)
    protocol = replace(trace.model.protocol, properties=(goal.bind(trace.model),))
    ending = describe_trace(replace(trace, model=replace(trace.model, protocol=protocol))).ending
    shows = Explanation(ending.verdict.replace(goal.name, "the goal"), goal.text, ending.clauses)
    return replace(repeat_in_spec(trace, goal.original), shows=shows)


def repeat_in_spec(trace: Trace, original: Protocol) -> Trace:
    """Repeat a run in the spec without its goals, so that it shows that spec's properties and `replay` accepts it.

    The states can differ, because a goal that reads a clock makes it count further.
    """
    searched = trace.model
    written = searched.protocol.written or searched.protocol
    protocol = replace(original, kinds=written.kinds, timing=written.timing, fairness=written.fairness)
    model = replace(searched, protocol=with_time(protocol, searched.network, searched.faults), only=None)
    start = state = take_initial_step(model).state
    assert start is not None
    steps: list[Successor] = []
    for taken in trace.steps:
        assert state is not None
        links = taken.state and taken.state.links
        results = attempt_step(model, state, taken.step)
        steps.append(next(result for result in results if (result.state and result.state.links) == links))
        state = steps[-1].state
    return Trace(model, start, tuple(steps))
