"""Decide whether the events of a saved counterexample still make a changed spec fail.

A depth-first search follows every reading of the events, and skips those that cannot happen. A violation that it finds
is therefore a real run of the spec. A run no longer fails only if the search is complete and finds none.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from enum import Enum
from typing import NamedTuple

from oneleader.modelcheck.liveness.errors import (
    InvalidCounterexampleError,
    RefutedCounterexampleError,
    UnverifiableCounterexampleError,
)
from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.replay.event_models import (
    build_event_model,
    fit_bounds,
    is_allowed,
    iter_assignments,
    require_initial_start,
)
from oneleader.modelcheck.replay.events import Event, list_prerequisites, match_event, may_be_queued_later, read_events
from oneleader.modelcheck.replay.run import (
    UnconfirmedViolationError,
    add_aftermath,
    find_excluded_fault,
    is_about_the_future,
    replay,
)
from oneleader.modelcheck.replay.trace_file import (
    decode_trace,
    list_constants,
    read_constants,
    read_stall,
    read_trace,
    validate_positions,
)
from oneleader.modelcheck.replay.trace_format import File
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.semantics.initial_states import Beginning, bounds_of_given
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty, is_hit_in_state, list_checked_properties
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.modelcheck.traces.shrink import is_hit
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property, PropertyKind, Protocol

MAX_VISITS = 50_000
"""The number of states and assignments of constants, beyond one state per event, after which the answer is unknown."""
LIVENESS_VISITS = 200
"""The number of visits that judging one run against a liveness property counts as."""


class ReplayAnswer(Enum):
    """The first two answers are about a saved counterexample, and the next two about any other run."""

    FAILS = "still fails"
    PASSES = "this run no longer fails"
    VIOLATED = "violated"
    NO_VIOLATION = "no violation in this run"
    UNKNOWN = "unknown"


@immutable
class Regression:
    """An answer, and the run of the current spec on which it is based."""

    answer: ReplayAnswer
    reason: str
    trace: Trace
    notes: tuple[str, ...] = ()
    possible_events: int = 0
    """The number of events before the first that cannot happen. The run with the most explains a fix best."""
    enabled: tuple[str, ...] | None = None
    """If a line of a scenario cannot be played, the steps that are possible instead."""


def replay_events(text: str, protocol: Protocol, check_stop: Callable[[], None] = lambda: None) -> Regression:
    """Replay the events in the contents of a trace file.

    Raises:
        TraceError: The file is no trace, or names an event or a property that the spec does not have.
        ReplayError: The file was saved for this very spec, but does not match it.
    """
    file = decode_trace(text)
    validate_positions(file)
    if file.shows is None or file.shows.result != "violated":
        is_about_liveness = any(mark is not None for mark in (file.loop_from, file.calm_after, file.at_rest))
        if is_about_liveness or (file.shows is not None and file.shows.result != "witnessed"):
            raise TraceError("the trace is damaged: `shows` names no violated property; save the run again")
        result = _search_events(file, protocol, "", check_stop)
        if result.answer is ReplayAnswer.FAILS:
            return replace(result, answer=ReplayAnswer.VIOLATED)
        # This run never failed, so an event that cannot happen is no sign of a fix.
        is_complete = result.answer is ReplayAnswer.PASSES and result.possible_events == len(file.steps)
        answer = ReplayAnswer.NO_VIOLATION if is_complete else ReplayAnswer.UNKNOWN
        return replace(result, answer=answer, notes=(*result.notes, *describe_omitted_properties(result.trace)))
    if file.spec.sha256 == protocol.source.sha256:
        try:
            return _report_failure(replay(read_trace(text, protocol), check_stop))
        except UnconfirmedViolationError as error:
            if isinstance(error.cause, RefutedCounterexampleError):
                return Regression(ReplayAnswer.PASSES, str(error.cause), error.trace)
            return Regression(ReplayAnswer.UNKNOWN, error.reason, error.trace)
    return _search_events(file, protocol, file.shows.property, check_stop)


def _search_events(file: File, protocol: Protocol, name: str, check_stop: Callable[[], None]) -> Regression:
    """Follow every reading of the events. `name` is the property that the saved run violated, if any."""
    model = build_event_model(file, protocol)
    events = read_events(file, model)
    checked = list_applicable_properties(model, (event.outline.kind for event in events))
    if name and not is_about_the_future(model, name) and all(item.name != name for item in checked):
        raise TraceError(f"the spec has no property `{name}` that this run could violate")
    if not name:  # A property applies up to the first fault that it excludes.
        checked = list_applicable_properties(model, ())
    search = _EventSearch(file, protocol, name, events, sorted(checked, key=lambda item: item.name != name), check_stop)
    # If the spec now rules out the recorded constants, the same events may fail with others.
    for fixed in dict.fromkeys((read_constants(file, model), ())):
        if (result := search.decide(model, iter_assignments(model, fixed))) is not None:
            if result.answer is ReplayAnswer.PASSES:
                require_initial_start(file, result.trace.model, result.trace.start)
            notes = [f"The trace was saved for `{file.protocol}`."] if file.protocol != protocol.name else []
            free = [place[1] for place in list_constants(model) if place not in dict(fixed)]
            if free and result.answer is ReplayAnswer.PASSES:
                bounds = "".join(f", with {bound}" for bound in sorted(bounds_of_given(protocol, model.caps)))
                notes.append(f"All allowed values of {', '.join(free)} were tried{bounds}.")
            return replace(result, notes=(*result.notes, *notes))
    raise TraceError("no values of the constants were found that the spec allows for the sizes of this trace")


def list_applicable_properties(model: Model, steps: Iterable[StepKind]) -> list[CheckedProperty]:
    """Return the safety properties that exclude no fault of the run. A fault without a step, such as drift, counts."""
    absent = {kind.value for kind in StepKind} - {kind.value for kind in steps}
    faults = {fault.kind for fault in model.faults if fault.up_to != 0 and fault.kind.value not in absent}
    return [
        item
        for item in list_checked_properties(model)
        if item.is_violation and (item.declared is None or not item.declared.without & faults)
    ]


def describe_omitted_properties(trace: Trace) -> Iterator[str]:
    """Yield a note if a run has a fault that some safety properties exclude."""
    checked = list_applicable_properties(trace.model, (step.step.kind for step in trace.steps))
    if names := [i.name for i in list_checked_properties(trace.model) if i.is_violation and i not in checked]:
        yield f"Not checked to the end, because of a fault that it excludes: {', '.join(names)}."


def judge_recovery(
    trace: Trace, claims: Iterable[Property], check_stop: Callable[[], None] = lambda: None
) -> tuple[Trace | None, tuple[str, ...]]:
    """Test some `recovers` properties in the last state. Return the run to a dead end, or else notes on any stalls."""
    from oneleader.modelcheck.liveness.timely.last_state import find_failure  # Few traces need it.

    notes: list[str] = []
    for claim in claims:
        try:
            failure = find_failure(trace, claim, check_stop)
        except UnverifiableCounterexampleError as error:
            notes.append(f"{claim.name} was not decided, because {error}.")
            continue
        if failure is not None and (violation := failure.violation) is not None:
            if not violation.is_stall:
                return failure, ()
            notes += [f"{violation.verdict}:", *(f"- {text}" for text in (*violation.clauses, *violation.aftermath))]
    return None, tuple(notes)


def _report_failure(trace: Trace) -> Regression:
    return Regression(ReplayAnswer.FAILS, describe_trace(trace).ending.verdict, add_aftermath(trace))


class _Path(NamedTuple):
    """A reading of the first events. `lengths[n]` is the number of steps that the first n events have become."""

    state: State
    steps: tuple[Successor, ...] = ()
    lengths: tuple[int, ...] = (0,)
    skipped: tuple[int, ...] = ()


@dataclass
class _EventSearch:
    file: File
    protocol: Protocol
    name: str
    events: tuple[Event, ...]
    checked: list[CheckedProperty]
    check_stop: Callable[[], None]
    visits: int = 0

    @property
    def is_over_budget(self) -> bool:
        return self.visits > MAX_VISITS + len(self.events)

    def decide(self, model: Model, assignments: Iterator[Beginning]) -> Regression | None:
        """Return the worst result for any assignment, or None if the spec allows none of them."""
        results: dict[ReplayAnswer, Regression] = {}
        for given in assignments:
            self.visits += 1
            for result in self._iter_results(replace(model, given=given)) if is_allowed(model, given) else ():
                if result.trace.violation is not None and self.name in ("", result.trace.violation.property):
                    return result
                known = results.setdefault(result.answer, result)
                if result.answer is ReplayAnswer.PASSES and result.possible_events > known.possible_events:
                    results[result.answer] = result
            if self.is_over_budget or ReplayAnswer.FAILS in results:
                break
        if (failure := results.get(ReplayAnswer.FAILS)) is not None:
            return replace(failure, notes=(f"The saved run violated another property, {self.name}.",))
        worst = results.get(ReplayAnswer.UNKNOWN) or results.get(ReplayAnswer.PASSES)
        if worst is not None and self.is_over_budget:
            reason = "the changed spec has too many runs with these events"
            return Regression(ReplayAnswer.UNKNOWN, reason, worst.trace)
        return worst

    def _iter_results(self, model: Model) -> Iterator[Regression]:
        """Yield the first violation of each property, and a result for each reading that gets through all events."""
        first = take_initial_step(model)
        if (start := first.state) is None:
            raise TraceError(f"the initialization of the spec fails: {first.failure.reason if first.failure else ''}")
        unviolated = list(self.checked)

        def report(violated: list[CheckedProperty], steps: tuple[Successor, ...]) -> Iterator[Regression]:
            for item in violated:
                if item not in list_applicable_properties(model, (step.step.kind for step in steps)):
                    continue
                unviolated.remove(item)
                trace = fit_bounds(Trace(model, start, steps), self.protocol)
                yield _report_failure(replace(trace, violation=explain_violation(trace, item)))

        yield from report([item for item in unviolated if not item.in_step and is_hit_in_state(model, item, start)], ())
        is_liveness = is_about_the_future(model, self.name)
        stack, seen = [_Path(start)], set[object]()
        while stack:
            path = stack.pop()
            index = len(path.lengths) - 1
            # Liveness also depends on the earlier states of the processes, but not on the order of lost messages.
            history = frozenset(step.state.processes for step in path.steps if step.state) if is_liveness else None
            key = (index, path.state, history, is_liveness and bool(path.skipped))
            if key in seen:
                continue
            seen.add(key)
            self.check_stop()
            self.visits += 1
            if self.is_over_budget:
                yield Regression(ReplayAnswer.UNKNOWN, "", Trace(model, start, path.steps[: len(self.events)]))
                return
            if index == len(self.events):
                result = self._judge(fit_bounds(Trace(model, start, path.steps), self.protocol), path)
                yield replace(result, possible_events=min(path.skipped, default=index))
                continue
            matches = match_event(model, path.state, self.events[index])
            successors = [(successor, True) for successor in matches]
            if not matches or may_be_queued_later(model, path.state, self.events[index]):
                successors += [(item, False) for item in list_prerequisites(model, path.state, self.events[index])]
            if is_liveness and path.skipped:  # The run has skipped a saved event, so one continuation is enough.
                successors = successors[:1] if matches else []
            if not matches:
                stack.append(path._replace(lengths=(*path.lengths, len(path.steps)), skipped=(*path.skipped, index)))
            for successor, is_match in reversed(successors):
                steps = path.steps if successor.state == path.state else (*path.steps, successor)
                unbounded = successor._replace(beyond=None)
                yield from report([item for item in unviolated if is_hit(model, item, path.state, unbounded)], steps)
                if successor.state is not None:
                    lengths = (*path.lengths, len(steps)) if is_match else path.lengths
                    stack.append(_Path(successor.state, steps, lengths, path.skipped))

    def _judge(self, trace: Trace, path: _Path) -> Regression:
        """Return the result of a complete run, apart from its violations of safety properties."""
        impossible = [f"saved step {i + 1} cannot happen: {self.events[i].saved.description}" for i in path.skipped[:1]]
        if not is_about_the_future(trace.model, self.name):
            return Regression(ReplayAnswer.PASSES, [*impossible, "its events violate no safety property"][0], trace)
        # This module is slow to import, and few traces are about liveness.
        from oneleader.modelcheck.liveness.counterexamples.changed_run import confirm_changed_run
        from oneleader.modelcheck.liveness.timely.last_state import confirm_changed_dead_end, confirm_stall

        self.visits += LIVENESS_VISITS
        positions = (self.file.loop_from, self.file.calm_after, self.file.at_rest.after if self.file.at_rest else None)
        loop, calm, settled = (None if position is None else path.lengths[position] for position in positions)
        marked = replace(trace, loop=None if loop == len(trace) else loop, calm=calm, settled=settled)
        claim = next(claim for claim in trace.model.protocol.properties if claim.name == self.name)
        if fault := find_excluded_fault(trace, claim):
            return Regression(ReplayAnswer.PASSES, f"{claim.name} now assumes no {fault}", trace)
        stall = read_stall(self.file, trace.model)
        is_dead_end = stall is None and claim.kind is PropertyKind.RECOVERS and claim.within is None
        try:
            if stall is not None:
                violation = confirm_stall(trace, claim, stall, self.check_stop)
                condition = Need(violation.excuses).describe_aids()
                saved = self.file.shows.clauses if self.file.shows is not None else []
                # An edit that lets an input end the stall passes a strict check, so it counts as a fix.
                if violation.excuses and not any(condition in clause for clause in saved):
                    reason = f"with realistic timing, a run reaches the goal of {claim.name}, but only if {condition}"
                    return Regression(ReplayAnswer.PASSES, reason, trace)
                return _report_failure(replace(trace, violation=violation))
            if is_dead_end:
                violation = confirm_changed_dead_end(trace, claim, self.check_stop)
                return _report_failure(replace(trace, violation=violation))
            return _report_failure(confirm_changed_run(marked, self.name, self.check_stop))
        except RefutedCounterexampleError as error:
            # An edit that only lets an impossible timeout leave a dead end is no fix.
            notes = judge_recovery(trace, [claim], self.check_stop)[1] if is_dead_end else ()
            return Regression(ReplayAnswer.PASSES, str(error), trace, notes)
        except InvalidCounterexampleError as error:
            if impossible and not isinstance(error, UnverifiableCounterexampleError):
                return Regression(ReplayAnswer.PASSES, impossible[0], trace)
            return Regression(ReplayAnswer.UNKNOWN, f"{self.name} may still fail: {error}", trace)
