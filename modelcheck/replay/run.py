"""Replay a saved trace on the reference semantics, rejecting any step or claim that the spec does not support."""

import math
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError, LargerArgumentsError, TooManyStatesError
from oneleader.modelcheck.replay.trace_file import SavedStep, SavedTrace
from oneleader.modelcheck.semantics.handlers import UNREACHABLE_REACHED
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import FAILURE, CheckedProperty, is_hit_in_state, list_checked_properties
from oneleader.modelcheck.semantics.reference import (
    iter_candidate_steps,
    repeat_arguments,
    take_initial_step,
)
from oneleader.modelcheck.traces.explain import explain, explain_failure, explain_standard
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import describe_packet, describe_step
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, Violation, offer_own_arguments
from oneleader.spec.protocol import LIVENESS_KINDS, Property, PropertyKind, Protocol

MAX_LISTED_STEPS = 30
"""The maximum number of enabled steps listed in an error message."""


class ReplayError(Exception):
    """A trace does not match the spec.

    Attributes:
        step: The number of the offending step, or 0 for the initial state.
        reason: What does not match.
        possible: Descriptions of the steps that are enabled at that point, if relevant.
    """

    def __init__(self, step: int, reason: str, possible: tuple[str, ...] = ()) -> None:
        where = f"step {step}" if step else "the initial state"
        lines = [f"{where} does not match the spec: {reason}"]
        if possible:
            lines += ["enabled steps:", *(f"  {description}" for description in possible[:MAX_LISTED_STEPS])]
            if len(possible) > MAX_LISTED_STEPS:
                lines.append(f"  and {len(possible) - MAX_LISTED_STEPS} more")
        super().__init__("\n".join(lines))
        self.step = step
        self.reason = reason
        self.possible = possible


class UnconfirmedViolationError(ReplayError):
    """The spec allows every step of a trace, but its future is too large or depends on untried arguments."""

    def __init__(self, trace: Trace, name: str, cause: InvalidCounterexampleError) -> None:
        super().__init__(len(trace), f"the trace is not known to violate `{name}`: {cause}")
        self.trace, self.cause = trace, cause


def replay_for_display(saved: SavedTrace) -> tuple[Trace, str]:
    """Return a replayed trace and an empty string, or its bare steps and the reason to doubt its violation.

    A file omits inferred bounds, so it is intact even if its author tried fewer arguments. Raises ReplayError.
    """
    try:
        return add_aftermath(replay(saved)), ""
    except UnconfirmedViolationError as error:
        if saved.other_text and not isinstance(error.cause, LargerArgumentsError):
            raise
        return error.trace, error.reason


def add_aftermath(trace: Trace) -> Trace:
    """Say what happens after a dead end or a stall. Return any other trace as it is."""
    if trace.violation is None or trace.violation.lasting is None:
        return trace
    from oneleader.modelcheck.liveness.timely.explanation import explain_aftermath  # Few traces need it.

    return explain_aftermath(trace)


def replay(saved: SavedTrace, check_stop: Callable[[], None] = lambda: None) -> Trace:
    """Replay a saved trace and return it with recomputed states and explanation, trusting nothing in the file.

    The searches that confirm a liveness violation call `check_stop`, which may raise to end them.

    Raises:
        ReplayError: A step does not match the spec, or the trace does not violate or witness the property it names.
    """
    trace = replay_steps(saved)
    if saved.loop is not None and not saved.is_violation:
        raise ReplayError(len(trace), "the trace has a cycle, but names no violated property")
    if not saved.shows:
        return trace
    if not saved.is_violation:
        return replace(trace, witness=_check_witness(trace, saved.shows))
    violation = _confirm_named_survivors(trace, saved, check_stop)
    return replace(trace, violation=violation or explain_violation(trace, saved.shows, saved.stall, check_stop))


def replay_steps(saved: SavedTrace) -> Trace:
    """Replay the steps of a saved trace, but not what it claims to show. Raises ReplayError."""
    model = saved.model
    start = take_initial_step(model)
    if start.state is None:
        raise ReplayError(0, "initialization fails: " + (start.failure.reason if start.failure else ""))
    if start.state != saved.start:
        raise ReplayError(0, describe_state_difference(model, start.state, saved.start))
    state = start.state
    taken: list[Successor] = []
    for number, step in enumerate(saved.steps, 1):
        taken.append(_replay_step(model, number, state, step, may_wait=not saved.shows))
        state = taken[-1].state or state
    return Trace(model, start.state, tuple(taken), loop=saved.loop, settled=saved.settled, calm=saved.calm)


def _confirm_named_survivors(trace: Trace, saved: SavedTrace, check_stop: Callable[[], None]) -> Violation | None:
    """Try the dead end with the survivors that the file names, because those that recover have far more states."""
    claim = next((claim for claim in trace.model.protocol.properties if claim.name == saved.shows), None)
    if claim is None or claim.kind is not PropertyKind.RECOVERS or claim.within is not None or not saved.down:
        return None
    # These modules are slow to import, and few traces are about liveness.
    from oneleader.modelcheck.liveness.counterexamples.replay import MAX_STATES, confirm_dead_end
    from oneleader.modelcheck.liveness.models.survivors import list_crash_groups

    groups = [group for group in list_crash_groups(trace.model, claim)[0] if set(group) == set(saved.down)]
    if groups and saved.stall is None and not (trace.steps and trace.steps[-1].failure is not None):
        with suppress(InvalidCounterexampleError):
            return confirm_dead_end(offer_own_arguments(trace), claim, MAX_STATES, groups, check_stop)
    return None


def _replay_step(model: Model, number: int, state: State, saved: SavedStep, *, may_wait: bool) -> Successor:
    """Return the successor of `state` that matches the saved step, or raise ReplayError."""
    attempts = (offer.taken() for offer in iter_candidate_steps(model, state, repeat_arguments(model, saved.step)))
    # A run that `check --find` saved may let time pass after all clocks of the spec have stopped counting.
    is_wait = may_wait and saved.step.kind is StepKind.TICK
    successors = [item for item in attempts if item.state != state or (is_wait and item.step == saved.step)]
    possible = tuple(describe_step(model, successor.step) for successor in successors if successor.beyond is None)
    # If a queue holds a message twice, losing it is one step with two possible results.
    matching = [successor for successor in successors if successor.step == saved.step]
    if not matching:
        raise ReplayError(number, f"`{describe_step(model, saved.step)}` is not enabled", possible)
    actual = next((successor for successor in matching if successor.state == saved.state), matching[0])
    if actual.beyond is not None:
        raise ReplayError(number, f"it exceeds the bound {actual.beyond}", possible)
    if actual.failure is not None:
        if saved.failure is None:
            raise ReplayError(number, f"it causes a runtime error: {actual.failure.reason}")
        if actual.failure.reason not in (saved.failure, _reword_old_failure(saved.failure)):
            raise ReplayError(number, f"it fails with `{actual.failure.reason}`, not with `{saved.failure}`")
        return actual
    assert actual.state is not None
    if saved.state is None:
        raise ReplayError(number, f"it succeeds, but the trace records an error: {saved.failure}")
    if actual.state != saved.state:
        raise ReplayError(number, describe_state_difference(model, actual.state, saved.state))
    if actual.sent != saved.sent:
        sent = ", ".join(f"{describe_packet(model, packet)} to {packet.receiver}" for packet in actual.sent)
        raise ReplayError(number, f"it sends {sent or 'nothing'}, but the trace records other messages")
    return actual


def _reword_old_failure(reason: str) -> str:
    """Translate a runtime error from the wording in the oldest trace files."""
    if reason == "this place is reached":
        return UNREACHABLE_REACHED
    return re.sub(r"^(\S+(?: \w+)? = \S+) is no ", r"\1 is outside the range of ", reason)


def describe_state_difference(model: Model, here: State, said: State) -> str:
    """Describe how the computed state `here` differs from the recorded state `said`."""
    parts = list(describe_changes(model, here, said, named=True))
    for name, actual, recorded in zip(State._fields, here, said, strict=True):
        if name != "processes" and actual != recorded:
            parts.append(_FIELD_MISMATCHES[name])
    return "the resulting state differs (spec -> trace): " + ", ".join(parts)


_FIELD_MISMATCHES = {
    "packets": "the messages sent differ",
    "links": "the messages in flight differ",
    "sides": "the partition differs",
    "spent": "the fault counts differ",
    "led": "the history of leaders differs",
}


def find_differing_assumptions(model: Model, protocol: Protocol) -> Iterator[str]:
    """Yield the trace's assumptions that the spec does not make: more faults, or different clocks or fairness."""
    if model.spared:  # A `stays` derives its network, its clocks and its faults from the spec.
        from oneleader.modelcheck.liveness.models.stays_model import list_stays_faults

        faults = list_stays_faults(replace(model, faults=protocol.faults), model.protocol.properties[0])
        protocol = replace(protocol, network=model.network, timing=model.protocol.timing, faults=faults)
    trace_network, spec_network = model.network, protocol.network
    if any(
        getattr(trace_network, name) > getattr(spec_network, name) for name in ("loss", "duplication", "reordering")
    ):
        yield "the network"
    for fault in model.faults:
        declared = next(
            (candidate for candidate in protocol.faults if (candidate.kind, candidate.of) == (fault.kind, fault.of)),
            None,
        )
        if declared is None:
            limit: float = 0
        elif declared.up_to is None:
            limit = math.inf
        else:
            limit = declared.up_to
        if (math.inf if fault.up_to is None else fault.up_to) > limit:
            yield f"the fault `{fault.kind.value}`"
    if model.protocol.timing != protocol.timing:
        yield "the clocks"
    if str((model.protocol.written or model.protocol).fairness or "") != str(protocol.fairness or ""):
        yield "the fairness assumption"


# Violations and witnesses --------------------------------------------------------------------------------------------


def _find_property(trace: Trace, name: str, is_violation: bool) -> CheckedProperty:
    for checked in list_checked_properties(trace.model):
        if checked.name == name and checked.is_violation is is_violation:
            declared = checked.declared
            without = frozenset() if declared is None else declared.without
            if conflicting := [
                fault.kind.value for fault in trace.model.faults if fault.kind in without and fault.up_to != 0
            ]:
                raise ReplayError(
                    len(trace), f"`{name}` assumes no {conflicting[0]}, but the trace's model allows that fault"
                )
            return checked
    description = "property that can be violated" if is_violation else "`reachable` property"
    raise ReplayError(len(trace), f"the spec has no {description} `{name}`")


def is_about_the_future(model: Model, name: str) -> bool:
    """Return whether `name` is a liveness property."""
    return any(claim.name == name and claim.kind in LIVENESS_KINDS for claim in model.protocol.properties)


def find_excluded_fault(trace: Trace, claim: Property) -> str | None:
    """Return a fault among the steps of a run that the property's `without` excludes."""
    excluded = {kind.value for kind in claim.without}
    return next((item.step.kind.value for item in trace.steps if item.step.kind.value in excluded), None)


def explain_violation(
    trace: Trace, name: str, stall: LastingFaults | None = None, check_stop: Callable[[], None] = lambda: None
) -> Violation:
    """Explain how a trace violates the property `name`, or ends in its `stall`. Raises ReplayError if it does not."""
    if is_about_the_future(trace.model, name):
        # This module is slow to import, and few traces are about liveness.
        from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
        from oneleader.modelcheck.liveness.timely.last_state import confirm_stall

        claim = next(claim for claim in trace.model.protocol.properties if claim.name == name)
        if fault := find_excluded_fault(trace, claim):
            raise ReplayError(len(trace), f"`{name}` assumes no {fault}, but the trace has that fault")
        try:
            if stall is not None:
                return confirm_stall(trace, claim, stall, check_stop)
            return confirm_violation(trace, claim, check_stop, for_all_arguments=True)
        except InvalidCounterexampleError as error:
            # Only the subclasses depend on which calls are possible.
            depends_on_calls = bool(trace.model.caps.inputs) and type(error) is not InvalidCounterexampleError
            if depends_on_calls or isinstance(error, TooManyStatesError):
                raise UnconfirmedViolationError(trace, name, error) from None
            raise ReplayError(len(trace), f"the trace ends here without violating `{name}`: {error}") from None
    if trace.loop is not None:
        raise ReplayError(len(trace), f"the trace has a cycle, but `{name}` is not a liveness property")
    checked = _find_property(trace, name, True)
    last = trace.steps[-1] if trace.steps else None
    if name == FAILURE and last is not None and last.failure is not None:
        return explain_failure(trace.model, last.failure)
    try:
        if name != FAILURE and not (last is not None and last.failure is not None):
            if checked.declared is None:
                return explain_standard(trace.model, name, trace.states[-1])
            if not checked.in_step:
                return explain(trace.model, checked.declared, trace.states[-1])
            if trace.steps:
                return explain(trace.model, checked.declared, *trace.states[-2:])
    except ValueError:
        pass
    raise ReplayError(len(trace), f"the trace ends here without violating `{name}`")


def _check_witness(trace: Trace, name: str) -> str:
    checked = _find_property(trace, name, False)
    fails = bool(trace.steps) and trace.steps[-1].failure is not None
    if fails or not is_hit_in_state(trace.model, checked, trace.states[-1]):
        raise ReplayError(len(trace), f"the trace ends here without reaching `{name}`")
    return name
