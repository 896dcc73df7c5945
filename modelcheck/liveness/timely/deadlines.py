"""Test the deadline of a `recovers ... within` in timely runs.

In a timed spec, a late run counts only once the reference semantics has repeated it to its end. Other specs have no
clocks to repeat it with. Their counterexample ends when faults stop, and the fixed trials from there show the miss.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from random import Random

from oneleader.modelcheck.liveness.counterexamples.bounded_response_replay import replay_bounded_response
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.models.bounded_response_model import build_display_model
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, raise_caps
from oneleader.modelcheck.liveness.models.survivors import count_max_down
from oneleader.modelcheck.liveness.reference.recovers import drop_undeliverable, holds
from oneleader.modelcheck.liveness.results import BoundedResponseResult, Reason, TimelyResult, Trial
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.explanation import describe_future, describe_timeouts
from oneleader.modelcheck.liveness.timely.observers import abstract_states
from oneleader.modelcheck.liveness.timely.outages import Outage, list_trials, reveals_stall
from oneleader.modelcheck.liveness.timely.responses import find_late_response
from oneleader.modelcheck.liveness.timely.runs import SEED, Start, describe_assumptions
from oneleader.modelcheck.liveness.timely.survey import Sample, Survey, iter_shorter_runs
from oneleader.modelcheck.liveness.timely.trials import Trials
from oneleader.modelcheck.liveness.timely.walks import lose_messages, read_state, take_walk
from oneleader.modelcheck.semantics.model import Model, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import attempt_step
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, Violation
from oneleader.spec.formatting.quote import quote
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Property

FAILOVER_SHARE = 0.15
SAMPLING_RATE = 0.15
MAX_OVERRUN = 3
"""The multiple of its deadline for which a late run in a timed spec is followed."""


def find_missed_deadline(
    model: Model, claim: Property, steps: int, check_stop: Callable[[], None], seed: int = SEED
) -> tuple[BoundedResponseResult, TimelyResult]:
    """Return the result of the property, and the times that were measured. The initial state must be valid."""
    if claim.then is not None:
        return _test_response(model, claim, check_stop), TimelyResult(model, claim)
    trials, rng = prepare_trials(model, claim), Random(seed)
    cluster, initial = trials.cluster, get_initial_state(trials.cluster.model)
    blank = BoundedResponseResult(claim, engine="python", max_down=count_max_down(model, claim), is_sampled=True)
    found: list[BoundedResponseResult] = []

    def confirm(sample: Sample, trial: Trial) -> bool:
        for trace in iter_shorter_runs(trials, sample, trial, is_late):
            check_stop()
            with suppress(InvalidCounterexampleError, UndecidedRunError):
                if cluster.tick:
                    found.append(_repeat_late_run(blank, model, trials, trace, sample.faults, trial))
                elif (late := find_late_run(trials, trace, sample.faults)) is not None:
                    reason = Reason.NEVER_REACHED if late[0] is None else Reason.TOO_LATE
                    found.append(replace(blank, reason=reason, latest=late[0], trace=replace(trace, violation=late[1])))
            if found:
                return True
        return False

    survey = Survey(trials, TimelyResult(model, claim), rng, check_stop, confirm_late=confirm)
    abstract, seen, count = abstract_states(cluster), set[int](), 0

    def examine(taken: Sequence[Step], start: Start) -> int:
        groups = sorted(map(LastingFaults, trials.groups), key=lambda _: rng.random())
        if (faults := next((item for item in groups if trials.is_covered(start, item)), None)) is not None:
            survey.measure(Sample(tuple(taken), start, faults), survey.draw_trial())
        return faults is not None

    survey.measure_failovers(FAILOVER_SHARE * steps)
    count += 0 if found else examine((), read_state(cluster, initial))
    while cluster.cost < steps and not found:
        check_stop()
        cluster.cost += 1
        for position in take_walk(cluster, initial, rng, is_quick=rng.random() < 0.9):
            start, known = position.get_start(), len(seen)
            seen.update(map(abstract, start.locals))
            if len(seen) > known or rng.random() < SAMPLING_RATE:
                count += examine(position.steps, start)
            if found:
                break
    survey.break_links()
    times = replace(survey.conclude(), start_states=count, has_runtime_error=cluster.failed_step is not None)
    is_open = not count or survey.has_unconfirmed_miss or survey.undecided_count > survey.measured_count
    passed = replace(blank, reason=Reason.TEST_UNDECIDED if is_open else Reason.TESTED_IN_TIME)
    result = found[0] if found else replace(passed, latest=0 if times.times is None else times.times.longest)
    timing = () if cluster.tick else (describe_assumptions(model.pace),)
    return replace(result, start_states=max(count, len(found)), failing_states=len(found), timing=timing), times


def _test_response(model: Model, claim: Property, check_stop: Callable[[], None]) -> BoundedResponseResult:
    """Test the deadline of a `leads_to`. A timed spec leaves it to the search, whose model without faults is small."""
    if model.protocol.timing is not None:
        return BoundedResponseResult(claim, engine="python")
    return find_late_response(model, claim, check_stop)


def prepare_trials(model: Model, claim: Property) -> Trials:
    """Return the trials in a model with the assumptions of the exact search, but with no further faults or bounds."""
    if model.protocol.timing is None or claim.within is None:
        return Trials(Cluster(model), claim)
    timed = build_display_model(model, claim, ())
    cluster = Cluster(replace(timed, caps=raise_caps(model, 0, timed.protocol), channel=model.channel))
    # A fair action has a timer of 1 ms, which stands for a tick.
    cluster.timers = tuple(timer._replace(longest=max(timer.longest, cluster.tick)) for timer in cluster.timers)
    return Trials(cluster, timed.protocol.properties[0])


def is_late(outage: Outage) -> bool:
    assert outage.trials.claim.within is not None
    return not outage.wait_until(outage.trials.claim.within)


def find_late_run(trials: Trials, trace: Trace, faults: LastingFaults) -> tuple[int | None, Violation] | None:
    """Take all trials from the last state of an untimed run, and describe the first that misses the deadline.

    The number is its length in milliseconds, or None if it does not end. Raises UndecidedRunError.
    """
    claim, start = trials.claim, read_state(trials.cluster, trace.states[-1])
    assert claim.within is not None
    if trials.is_covered(start, faults):
        for kind in list_trials(faults):
            begun = (Outage.begin(trials, start, faults, trial) for trial in kind)
            outages = list(filter(None, begun))
            if late := list(filter(is_late, outages)):
                outage, limit = late[0], show_duration(claim.within)
                if reveals_stall(outage):
                    latest, took, aftermath = (
                        None,
                        "may never reach its goal",
                        describe_future(trials, outage.run, faults),
                    )
                else:
                    latest = outage.milliseconds
                    took, aftermath = f"takes {show_duration(latest)}", describe_timeouts(outage, faults)
                share = f"{len(late)} of {len(outages)} {kind[0].plural}"
                timing = f"if {trials.cluster.model.pace.describe()}"
                clause = f"{timing}, {share} that begin after the last step take more than {limit}"
                text = quote(trials.cluster.model.protocol, claim.expression)
                violation = Violation(claim.name, text, (clause,), f"{claim.name} {took}", faults, is_stall=True)
                return latest, replace(violation, aftermath=tuple(aftermath))
    return None


def _repeat_late_run(
    blank: BoundedResponseResult, model: Model, trials: Trials, before: Trace, faults: LastingFaults, trial: Trial
) -> BoundedResponseResult:
    """Take a trial again, now in the reference semantics. Raises InvalidCounterexampleError and UndecidedRunError."""
    cluster, log = trials.cluster, list[Step]()
    outage = Outage.begin(trials, read_state(cluster, before.states[-1]), faults, trial, log)
    if outage is None:
        raise InvalidCounterexampleError("the goal is true when faults stop")
    has_ended, unread = outage.wait_until(MAX_OVERRUN * blank.limit), outage.run.unread_count
    aftermath = () if has_ended else _describe_stall(outage, faults)
    before = lose_messages(before, LastingFaults()) if cluster.may_lose else before
    healing = [Step(StepKind.HEAL)] if before.states[-1].sides else []
    faulty = [*(item.step for item in before.steps), *healing, *log[: outage.calm]]
    # The messages to a crashed process stay queued.
    shown = build_display_model(model, blank.claim, faults.down, model.channel + unread)
    (goal,) = shown.protocol.properties
    start = state = get_initial_state(shown)
    taken, calm, ticks = list[Successor](), 0, 0
    for number, step in enumerate((*faulty, *log[outage.calm :])):
        is_calm = number >= len(faulty)
        if is_calm and holds(shown, goal, goal.expression, state):
            break
        successor = next(iter(attempt_step(shown, state, step)), None)
        is_beyond = successor is not None and successor.beyond is not None
        if (is_beyond or aftermath) and ticks * cluster.tick > blank.limit:
            break
        if successor is not None and successor.state is not None and successor.state != state:
            taken.append(successor)
            state = successor.state
            calm, ticks = calm + (not is_calm), ticks + (is_calm and step.kind is StepKind.TICK)
    trace = Trace(shown, start, tuple(taken), calm=calm)
    trace = _close_cycle(trace) if aftermath else trace
    trace = replace(trace, violation=replace(replay_bounded_response(trace, blank.claim), aftermath=aftermath))
    # A run that ends before the deadline ends in a state in which only time can pass.
    if trace.loop is not None or ticks * cluster.tick <= blank.limit:
        return replace(blank, reason=Reason.NEVER_REACHED, latest=None, trace=trace)
    return replace(blank, reason=Reason.TOO_LATE, latest=ticks * cluster.tick, trace=trace)


def _describe_stall(outage: Outage, faults: LastingFaults) -> tuple[str, ...]:
    """Continue an outage without logging it, and explain it if it does not end."""
    outage.run.log = None
    with suppress(UndecidedRunError):
        if reveals_stall(outage):
            return tuple(describe_future(outage.trials, outage.run, faults))
    return ()


def _close_cycle(trace: Trace) -> Trace:
    """End a late run as soon as a tick has led back to an earlier state, if one does."""
    assert trace.calm is not None
    positions: dict[State, int] = {}
    for number, taken in enumerate(trace.steps[trace.calm :], trace.calm + 1):
        if taken.step.kind is StepKind.TICK and taken.state is not None:
            state = drop_undeliverable(trace.model, taken.state._replace(led=frozenset()))
            if (first := positions.setdefault(state, number)) < number:
                return replace(trace, steps=trace.steps[:number], loop=first)
    return trace
