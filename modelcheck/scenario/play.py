"""Play the lines of a scenario with the reference semantics, and check the safety properties after every step.

Recovery is tested from the last state. The result is about one run, and says nothing about other calls of the inputs.
"""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial, reduce
from itertools import islice

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.liveness.check import is_plain_recovers
from oneleader.modelcheck.replay.event_models import fit_bounds, is_allowed, iter_assignments
from oneleader.modelcheck.replay.regression import (
    MAX_VISITS,
    Regression,
    ReplayAnswer,
    describe_omitted_properties,
    judge_recovery,
    list_applicable_properties,
)
from oneleader.modelcheck.replay.trace_file import list_constants
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.scenario.parsing import Line, Scenario
from oneleader.modelcheck.scenario.search import NoRun, reach_condition
from oneleader.modelcheck.scenario.steps import StepMatcher, WrittenStep
from oneleader.modelcheck.search.advice.goal import Goal, repeat_in_spec
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty, is_hit_in_state, list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.modelcheck.traces.shrink import is_hit
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.configuration import format_bounds
from oneleader.spec.protocol import (
    LIVENESS_KINDS,
    Bound,
    Connective,
    Expression,
    FaultKind,
    LeaderQuantification,
    Logical,
    MessageQuantification,
    Property,
)
from oneleader.spec.traversal import find_reads, walk_with_callees


class _BlockedError(Exception):
    """A line cannot be played. The message continues the words `line N`."""


def play_scenario(scenario: Scenario) -> Regression:
    """Play a scenario up to its end, its first violation, or a line that cannot happen. Raises TraceError."""
    return _Player(scenario, _lift_bounds(_choose_constants(scenario), scenario)).play()


def _lift_bounds(model: Model, scenario: Scenario) -> Model:
    """Keep only the bounds that the scenario states, and those that limit the arguments which a search tries."""
    stated = {(bound.kind, bound.variable): bound.limit for bound in scenario.row.bounds if not bound.is_on_input}
    caps = replace(model.caps, variables=stated, arguments={})
    return replace(model, caps=caps, channel=scenario.row.channel or sys.maxsize)


def _choose_constants(scenario: Scenario) -> Model:
    """Return the model with the first values of the constants that meet all conjuncts which read nothing else."""
    model = scenario.model
    if not model.given:
        return model
    claims = {line.span.line: line.content.bind(model) for line in scenario.lines if isinstance(line.content, Goal)}
    conditions = {number: part for number, claim in claims.items() if (part := _restrict_to_constants(model, claim))}
    goals = [CheckedProperty(claim.name, False, False, claim) for claim in conditions.values()]
    limits = model.caps.variables
    for given in islice(iter_assignments(model, ()), MAX_VISITS):
        is_within_bounds = all(max(values) <= limits[place] for place, values in given if place in limits)
        if is_within_bounds and is_allowed(model, given):
            candidate = replace(model, given=given)
            start = _initialize(candidate)
            if all(is_hit_in_state(candidate, goal, start) for goal in goals):
                return candidate
    if not conditions:
        return model
    lines = _format_lines(list(conditions))
    raise TraceError(f"no values of the constants were found that meet {lines}, the bounds and the spec's assumptions")


def _restrict_to_constants(model: Model, claim: Property) -> Property | None:
    """Return a condition with only its conjuncts about constants, or None if it has none."""
    parts = [part for part in conjuncts(claim.expression) if _reads_only_constants(model, part)]
    return replace(claim, expression=reduce(partial(Logical, Connective.AND), parts)) if parts else None


def _reads_only_constants(model: Model, condition: Expression) -> bool:
    nodes = walk_with_callees(model.protocol, condition)
    reads_history = any(isinstance(node, MessageQuantification | LeaderQuantification) for node in nodes)
    return not reads_history and find_reads(model.protocol, condition) <= list_constants(model).keys()


def _initialize(model: Model) -> State:
    first = take_initial_step(model)
    if first.state is None:
        raise TraceError(f"the initialization of the spec fails: {first.failure.reason if first.failure else ''}")
    return first.state


def _format_lines(numbers: Sequence[int]) -> str:
    return f"line{'s' if len(numbers) > 1 else ''} {join_words(map(str, numbers))}"


class _Player:
    def __init__(self, scenario: Scenario, model: Model) -> None:
        self._scenario = scenario
        self._model = model
        self._start = self._state = _initialize(model)
        self._matcher = StepMatcher(model)
        self._steps: list[Successor] = []
        self._kinds: set[StepKind] = set()
        self._idle_lines: list[int] = []
        self._focused_lines: list[int] = []

    def play(self) -> Regression:
        model = self._model
        properties = list_applicable_properties(model, ())
        for item in properties:
            if not item.in_step and is_hit_in_state(model, item, self._start):
                return self._report_violation(item, "")
        for line in self._scenario.lines:
            try:
                for step in self._iter_steps(line):
                    before, self._state = self._state, step.state or self._state
                    self._steps.append(step)
                    if step.step.kind not in self._kinds:
                        self._kinds.add(step.step.kind)
                        properties = list_applicable_properties(model, self._kinds)
                    for item in properties:
                        if is_hit(model, item, before, step):
                            return self._report_violation(item, f", on line {line.span.line}")
            except _BlockedError as error:
                possible = (step.step for step in list_successors(model, self._state) if step.beyond is None)
                result = self._report(ReplayAnswer.UNKNOWN, f"line {line.span.line} {error}: {line.text}")
                return replace(result, enabled=tuple(describe_step(model, step) for step in possible))
        return self._add_liveness(self._report(ReplayAnswer.NO_VIOLATION, "every line was played"))

    def _add_liveness(self, result: Regression) -> Regression:
        """Test recovery from the last state, and name the liveness properties about which one run says nothing."""
        claims = [claim for claim in result.trace.model.protocol.properties if claim.kind in LIVENESS_KINDS]
        faults = {kind.value for kind in self._kinds}
        tested = [
            claim
            for claim in claims
            if is_plain_recovers(claim) and not any(fault.value in faults for fault in claim.without)
        ]
        dead_end, notes = judge_recovery(result.trace, tested)
        if dead_end is not None:
            return Regression(ReplayAnswer.VIOLATED, describe_trace(dead_end).ending.verdict, dead_end, result.notes)
        if omitted := [claim.name for claim in claims if claim not in tested]:
            notes = (*notes, f"A scenario cannot check {join_words(omitted)}.")
        return replace(result, notes=(*result.notes, *notes))

    def _iter_steps(self, line: Line) -> Iterator[Successor]:
        """Yield the steps of a line. The caller advances the state after each."""
        if not isinstance(line.content, WrittenStep):
            yield from self._reach(line.content, line.span.line)
            return
        for _ in range(line.content.repeats):
            if (step := self._matcher.match(self._state, line.content)) is None:
                raise _BlockedError("cannot happen")
            if step.beyond is not None:
                raise _BlockedError(f"exceeds the bound {step.beyond}")
            if step.state != self._state:
                yield step
            elif step.step.kind is not StepKind.TICK:
                self._idle_lines.append(line.span.line)

    def _reach(self, goal: Goal, number: int) -> tuple[Successor, ...]:
        result = reach_condition(self._model, self._state, goal.bind(self._model))
        bounds = self._format_bounds()
        if result is NoRun.UNREACHABLE:
            raise _BlockedError(f"cannot be reached within the bounds{bounds and f' {bounds}'}")
        if result is NoRun.UNREACHABLE_WITH_ERRORS:
            within = f"within the bounds{bounds and f' {bounds}'}"
            raise _BlockedError(f"cannot be reached {within}, but some runs end in a runtime error")
        if result is NoRun.OVER_BUDGET:
            remedy = "add a step or a nearer condition before it"
            if bounds:
                remedy = f"{remedy}, or raise a bound on the first line"
            raise _BlockedError(f"was not reached by a limited search{bounds and f' with {bounds}'}; {remedy}")
        if not result.is_shortest:
            self._focused_lines.append(number)
        return result.steps

    def _format_bounds(self) -> str:
        """Return the bounds of a search as the first line would state them, in backquotes, or an empty string."""
        row, inputs = self._scenario.row, self._model.caps.inputs
        stated = (bound for bound in row.bounds if not bound.is_on_input)
        bounds = (*stated, *(Bound(*place, limit) for place, limit in inputs.items()))
        text = ", ".join(format_bounds(self._scenario.protocol, replace(row, bounds=bounds)))
        return text and f"`{text}`"

    def _report_violation(self, item: CheckedProperty, position: str) -> Regression:
        without = frozenset() if item.declared is None else item.declared.without
        trace = self._build_trace(without)
        # Dropping a fault changes the clock variables, so the property must be that of the trace's own model.
        own = next(other for other in list_checked_properties(trace.model) if other.name == item.name)
        trace = replace(trace, violation=explain_violation(trace, own))
        reason = describe_trace(trace).ending.verdict + position
        return Regression(ReplayAnswer.VIOLATED, reason, trace, tuple(self._list_notes()))

    def _report(self, answer: ReplayAnswer, reason: str) -> Regression:
        trace = self._build_trace(frozenset())
        return Regression(answer, reason, trace, (*self._list_notes(), *describe_omitted_properties(trace)))

    def _build_trace(self, without: frozenset[FaultKind]) -> Trace:
        """Repeat the run in the spec itself, with bounds that contain it and without some faults that it lacks."""
        scenario = self._scenario
        faults = tuple(fault for fault in self._model.faults if fault.kind not in without)
        model = replace(scenario.model, given=self._model.given, faults=faults)
        bounded = fit_bounds(Trace(model, self._start, tuple(self._steps)), scenario.protocol)
        trace = repeat_in_spec(bounded, scenario.protocol)
        # A condition can make a clock count further than the spec does.
        steps = (step for step, before in zip(trace.steps, trace.states, strict=False) if step.state != before)
        return replace(trace, steps=tuple(steps))

    def _list_notes(self) -> Iterator[str]:
        if self._model.given:
            yield f"The run has {describe_sizes(self._model)}. To choose other constants, add a condition on them."
        if self._idle_lines:
            yield f"Nothing changes on {_format_lines(self._idle_lines)}."
        if self._focused_lines:
            yield f"A shorter run may exist for {_format_lines(self._focused_lines)}."
