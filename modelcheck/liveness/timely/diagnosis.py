"""Decide whether a trace ends in a stall, and describe that stall."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.needs import (
    NO_AIDS,
    OLD_MESSAGES,
    ONLY_OLD_MESSAGES,
    UNTIMELY_TIMEOUTS,
    Aids,
    Attempt,
    Need,
    find_needs,
)
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.search import can_recover
from oneleader.modelcheck.liveness.timely.trials import THOROUGH, Trials
from oneleader.modelcheck.traces.trace import LastingFaults, Violation
from oneleader.spec.formatting.quote import quote

UNTIMELY: Aids = frozenset({UNTIMELY_TIMEOUTS})


class Diagnosis(NamedTuple):
    """What the runs from one state have shown.

    Attributes:
        helpful: The aids other than timeouts with which the cluster recovers, although it does not without any.
        needs: The inputs of which only an untimely timeout could take the place.
        is_certain: Whether a search has shown that no timely run recovers from the stall.
        has_untimely_escape: Whether a run with untimely timeouts recovers, which rules out a dead end.
    """

    is_stall: bool = False
    helpful: Aids = NO_AIDS
    needs: tuple[Need, ...] = ()
    is_certain: bool = False
    has_untimely_escape: bool = False


def diagnose(trials: Trials, start: Start, faults: LastingFaults) -> Diagnosis:
    """Test a covered state thoroughly, after the `faults` have been applied to it."""
    fails = partial(trials.fails, start, faults, THOROUGH)
    if not fails():
        return Diagnosis()
    if trials.is_stays:
        return Diagnosis(is_stall=True)
    inputs = trials.inputs
    # One input alone escapes more often than all together, because the others may undo its effect.
    choices = (*(frozenset({name}) for name in sorted(inputs)), *([inputs] if len(inputs) > 1 else []))
    if helpful := next((some for some in choices if not fails(some)), None):
        if trials.claim.within is not None or fails(UNTIMELY):  # The search for dead ends then names these inputs.
            return Diagnosis(helpful=helpful)

        def try_without(withheld: Aids) -> Attempt:
            return Attempt(any(not fails(some) for some in dict.fromkeys(some - withheld for some in choices)))

        needs = tuple(Need(need.aids | UNTIMELY, is_certain=False) for need in find_needs(inputs, try_without))
        return Diagnosis(helpful=helpful, needs=needs)
    has_untimely_escape = not fails(UNTIMELY) or (bool(inputs) and not fails(inputs | UNTIMELY))
    everything = inputs | UNTIMELY | {OLD_MESSAGES}
    may_repeat = start.old and not trials.cluster.may_lose  # Recovery cannot rely on a message that may be lost.
    if not has_untimely_escape and may_repeat and not (fails(ONLY_OLD_MESSAGES) and fails(everything)):
        return Diagnosis(helpful=everything)
    recovers = can_recover(trials, start)
    return Diagnosis(not recovers, is_certain=recovers is False, has_untimely_escape=has_untimely_escape)


def describe_stall(trials: Trials, faults: LastingFaults, diagnosis: Diagnosis, length: int) -> Violation:
    """Describe a trace of `length` steps that ends in a stall."""
    claim = trials.claim
    position = f"after step {length}" if length else "from the start"
    if faults.cut:
        verdict = f"{claim.name} is lost {position} if a link breaks"
    else:
        outcome = "never settles" if trials.is_stays else "makes no progress"
        verdict = f"{claim.name} {outcome} {position} with realistic timing"
    text = quote(trials.cluster.model.protocol, claim.expression)
    violation = Violation(claim.name, text, tuple(_iter_clauses(trials, faults, diagnosis)), verdict)
    return replace(violation, lasting=faults, is_stall=True)


def _iter_clauses(trials: Trials, faults: LastingFaults, diagnosis: Diagnosis) -> Iterator[str]:
    premise = "if timers keep their durations and messages arrive at once"
    tested = f"{THOROUGH.runs} long runs that were tested"
    if faults.cut:
        yield f"{premise}, the cluster settles, but then loses the condition in each of {tested}"
    elif trials.is_stays:
        yield f"{premise}, the condition is lost again and again in each of {tested}"
    else:
        names = " or ".join(f"`{name}`" for name in sorted(trials.claim.without_inputs))
        calls = f", and nobody calls {names}" if names else ""
        runs = "no run" if diagnosis.is_certain else f"none of {tested}"
        yield f"{premise}{calls}, {runs} reaches the goal"
        if diagnosis.has_untimely_escape:
            yield "the goal is reachable only if a timer fires too early or too late, which real timers do not"
        elif trials.claim.within is None:
            yield "an early or a late timeout helped in no tested run either, so this may be a dead end"
