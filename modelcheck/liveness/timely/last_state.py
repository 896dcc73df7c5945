"""Test recovery from the last state of a given run, such as a saved stall or a scenario."""

import math
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.liveness.counterexamples.replay import MAX_STATES, confirm_dead_end, describe_recovery
from oneleader.modelcheck.liveness.errors import (
    InvalidCounterexampleError,
    RefutedCounterexampleError,
    UnverifiableCounterexampleError,
)
from oneleader.modelcheck.liveness.models.model_preparation import remove_inputs
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, Need
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback, ignore_progress, is_covered_state
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.deadlines import find_late_run
from oneleader.modelcheck.liveness.timely.diagnosis import describe_stall, diagnose
from oneleader.modelcheck.liveness.timely.explanation import explain_aftermath, resume_survivors
from oneleader.modelcheck.liveness.timely.livelocks import describe_livelock, find_livelock
from oneleader.modelcheck.liveness.timely.responses import find_late_response
from oneleader.modelcheck.liveness.timely.restarts import covers_restarts, try_restarts
from oneleader.modelcheck.liveness.timely.trials import THOROUGH, Trials
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, Violation, offer_own_arguments
from oneleader.spec.protocol import OnInput, Property, PropertyKind
from oneleader.spec.typechecking.size_limits import MAX_INPUT_COMBINATIONS

DEAD_END_STEPS = 40_000
"""The budget of the search that may show a stall to be a dead end, in evaluated steps."""


def confirm_stall(
    trace: Trace, claim: Property, faults: LastingFaults, check_stop: VisitCallback = ignore_progress
) -> Violation:
    """Return the stall in which a trace ends, or raise `InvalidCounterexampleError` if it ends in none."""
    if claim.then is not None and claim.within is not None and trace.model.protocol.timing is None:
        return _confirm_late_response(trace, claim, check_stop)
    if claim.kind not in (PropertyKind.RECOVERS, PropertyKind.STAYS):
        raise InvalidCounterexampleError(f"`{claim.name}` is neither a `recovers` nor a `stays`")
    if trace.loop is not None or (trace.steps and trace.steps[-1].failure is not None):
        raise InvalidCounterexampleError("a trace with `stall` cannot end in a cycle or an error")
    trials = Trials(Cluster(trace.model), claim)
    if faults.has_restart:
        return _confirm_restart(trials, trace, check_stop)
    return _confirm(trials, trace, faults, counts_runs=True)


def _confirm_late_response(trace: Trace, claim: Property, check_stop: VisitCallback) -> Violation:
    result = find_late_response(trace.model, claim, check_stop)
    if result.trace is not None and result.trace.violation is not None:
        return result.trace.violation
    if result.reason is Reason.TEST_UNDECIDED:
        raise UnverifiableCounterexampleError("a run with realistic timing has a runtime error, or is too long")
    raise RefutedCounterexampleError(f"with realistic timing, every tested run meets the deadline of {claim.name}")


def _confirm_restart(trials: Trials, trace: Trace, check_stop: VisitCallback) -> Violation:
    name = trials.claim.name
    if not covers_restarts(trials):
        raise InvalidCounterexampleError(f"`{name}` says nothing about a process that is down for a while")
    start = read_state(trials.cluster, trace.states[-1], may_lose=False)
    violation, given_up = try_restarts(trials, start, math.inf, check_stop)
    if violation is not None:
        return violation
    if given_up:
        raise UnverifiableCounterexampleError("a run with realistic timing has a runtime error, or is too long")
    raise RefutedCounterexampleError(f"with realistic timing, no tested restart loses the condition of {name}")


def _confirm(trials: Trials, trace: Trace, faults: LastingFaults, *, counts_runs: bool = False) -> Violation:
    start = read_state(trials.cluster, resume_survivors(trace.model, trace.states[-1], faults.down))
    is_allowed = set(faults.down) in map(set, trials.groups) and (trials.covers_cuts or not faults.cut)
    if not is_allowed or not trials.is_covered(start, faults):
        raise InvalidCounterexampleError(f"`{trials.claim.name}` says nothing about these survivors in the last state")
    is_plain = not trials.is_stays and trials.claim.within is None
    if not (trials.is_stays or is_plain or trials.cluster.tick):
        return _confirm_late_run(trials, trace, faults)
    undecided = trials.undecided_count
    diagnosis = diagnose(trials, trials.crash(start, faults), faults)
    if diagnosis.is_stall:
        return describe_stall(trials, faults, diagnosis, len(trace))
    if trials.undecided_count > undecided:
        raise UnverifiableCounterexampleError("a run with realistic timing has a runtime error, or is too long")
    with suppress(UndecidedRunError):
        if counts_runs and is_plain and (livelock := find_livelock(trials, start, faults)) is not None:
            return describe_livelock(livelock, faults, len(trace))
    outcome = "does not lose the condition of" if trials.is_stays else "reaches the goal of"
    condition = f", but only if {Need(diagnosis.helpful).describe_aids()}" if diagnosis.helpful else ""
    raise RefutedCounterexampleError(f"with realistic timing, a run {outcome} {trials.claim.name}{condition}")


def _confirm_late_run(trials: Trials, trace: Trace, faults: LastingFaults) -> Violation:
    try:
        late = find_late_run(trials, trace, faults)
    except UndecidedRunError:
        raise UnverifiableCounterexampleError(
            "a run with realistic timing has a runtime error, or is too long"
        ) from None
    if late is None:
        raise RefutedCounterexampleError(
            f"with realistic timing, every tested run meets the deadline of {trials.claim.name}"
        )
    return late[1]


def confirm_briefly(trace: Trace, cluster: Cluster, claim: Property, faults: LastingFaults) -> Violation:
    """Return the dead end in which a trace ends, as far as a small search can. Raises InvalidCounterexampleError."""
    offers = len(cluster.timers) + sum(len(events) for calls in cluster.requests.values() for events in calls)
    return confirm_dead_end(trace, claim, DEAD_END_STEPS // (30 + offers), [faults.down])


def confirm_changed_dead_end(trace: Trace, claim: Property, check_stop: VisitCallback) -> Violation:
    """Return the dead end in which a run still ends after an edit of the spec. Raises InvalidCounterexampleError.

    A cluster that recovers has far too many states to search, so one simulated run decides for such survivors.
    """
    trace, last = offer_own_arguments(trace), trace.states[-1]
    model = remove_inputs(trace.model, _list_wide_inputs(trace.model))
    trials = Trials(Cluster(model), claim)
    groups, phase = list_crash_groups(model, claim)
    covered = [gone for gone in groups if phase is Phase.CALM or is_covered_state(model, claim, last, gone)]
    suspects = []
    for gone in covered:
        check_stop()
        if not _simulate_recovery(trials, resume_survivors(model, last, gone), gone):
            suspects.append(gone)
    if covered and not suspects:
        raise RefutedCounterexampleError(describe_recovery(model, claim, covered[-1]))
    return confirm_dead_end(trace, claim, MAX_STATES, suspects, check_stop)


def _simulate_recovery(trials: Trials, state: State, gone: tuple[Name, ...]) -> bool:
    """Return whether a run without further faults reaches the goal."""
    model, faults = trials.cluster.model, LastingFaults(gone)
    # Losing a queued message is a fault, but a message in a monotonic set need never arrive.
    start = trials.crash(read_state(trials.cluster, state, may_lose=model.network.is_growing_set), faults)
    for aids in dict.fromkeys((NO_AIDS, trials.inputs - model.withheld)):
        undecided = trials.undecided_count
        if not trials.fails(start, faults, THOROUGH, aids) and trials.undecided_count == undecided:
            return True
    return False


def find_failure(trace: Trace, claim: Property, check_stop: VisitCallback = ignore_progress) -> Trace | None:
    """Return the trace with a dead end of a `recovers`, or else with a stall, or None if all survivors recover.

    Raises UnverifiableCounterexampleError if none of them fail, but some could not be tested.
    """
    if names := _list_wide_inputs(trace.model):
        _require_recovery_without(names, trace, claim)
        return None
    trials, violations = Trials(Cluster(trace.model), claim), list[Violation]()
    doubt = None
    for faults in _iter_covered_faults(trials, trace):
        check_stop()
        try:
            violations.append(_confirm(trials, trace, faults))
        except RefutedCounterexampleError:
            continue
        except UnverifiableCounterexampleError as error:
            doubt = error
            continue
        with suppress(InvalidCounterexampleError):
            if claim.within is None and faults.down in trials.searched_groups:
                violations = [confirm_briefly(trace, trials.cluster, claim, faults)]
                break
    if doubt is not None and not violations:
        raise doubt
    return explain_aftermath(replace(trace, violation=violations[0])) if violations else None


def _list_wide_inputs(model: Model) -> list[str]:
    """Return the inputs whose calls cannot all be tried, as after a run that has passed a large number."""
    events = ((kind, event) for kind, own in model.spontaneous.items() for event in own if isinstance(event, OnInput))
    counts = ((event.name, model.caps.count_calls(kind, event, model.size)) for kind, event in events)
    return sorted({name for name, count in counts if count > MAX_INPUT_COMBINATIONS})


def _require_recovery_without(names: list[str], trace: Trace, claim: Property) -> None:
    """Raise UnverifiableCounterexampleError unless all survivors recover without a call of some inputs."""
    idle = replace(trace, model=remove_inputs(trace.model, names))
    trials = Trials(Cluster(idle.model), claim)
    for faults in _iter_covered_faults(trials, idle):
        with suppress(RefutedCounterexampleError):
            _confirm(trials, idle, faults)
            inputs = " or ".join(f"`{name}`" for name in names)
            raise UnverifiableCounterexampleError(f"it fails without a call of {inputs}, and there are too many to try")


def _iter_covered_faults(trials: Trials, trace: Trace) -> Iterator[LastingFaults]:
    for faults in map(LastingFaults, trials.groups):
        state = resume_survivors(trace.model, trace.states[-1], faults.down)
        if trials.is_covered(read_state(trials.cluster, state), faults):
            yield faults
