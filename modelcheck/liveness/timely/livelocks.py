"""Decide whether some of the runs from one state never recover, and count them."""

from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.needs import NO_AIDS, OLD_MESSAGES, Aids, Need
from oneleader.modelcheck.liveness.results import Trial
from oneleader.modelcheck.liveness.timely.cluster import UndecidedRunError
from oneleader.modelcheck.liveness.timely.diagnosis import UNTIMELY
from oneleader.modelcheck.liveness.timely.explanation import describe_future
from oneleader.modelcheck.liveness.timely.outages import LONG, MAX_STEPS, Outage, list_trials, reveals_stall
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.search import can_recover
from oneleader.modelcheck.liveness.timely.trials import Trials
from oneleader.modelcheck.traces.trace import LastingFaults, Violation
from oneleader.spec.formatting.quote import quote

HANDOVER: Aids = frozenset({"transfer"})
"""The input with which a node hands over its leadership. Only a planned shutdown calls it, so it excuses no stall."""


class Obstacle(NamedTuple):
    """What ends an outage that does not end on its own.

    Attributes:
        excuses: The inputs that do, other than a handover.
        aids: The untimely timeouts and the handover, as far as they do.
        is_finding: Whether the outage is reported. If not, the search for dead ends names what it needs.
    """

    excuses: Aids
    aids: Aids
    is_finding: bool

    @property
    def need(self) -> Need:
        return Need(self.excuses | self.aids | UNTIMELY, is_certain=False)


class Livelock(NamedTuple):
    """A run that never recovers, and how many of the trials of its kind fail too."""

    outage: Outage
    trial: Trial
    obstacle: Obstacle
    failed: int
    total: int


def find_obstacle(outage: Outage, start: Start, faults: LastingFaults) -> Obstacle:
    """Try all aids on an outage that has not ended. Raises UndecidedRunError."""
    trials = outage.trials
    if trials.cluster.actions and outage.is_ended_by(NO_AIDS):  # Actions need not happen as eagerly as in an outage.
        return Obstacle(NO_AIDS, NO_AIDS, is_finding=False)
    inputs, handover = trials.inputs - HANDOVER, trials.inputs & HANDOVER
    excuses = frozenset(name for name in sorted(inputs) if outage.is_ended_by(frozenset({name})))
    if not excuses and len(inputs) > 1 and outage.is_ended_by(inputs):
        excuses = inputs
    aids = NO_AIDS.union(*(some for some in (UNTIMELY, handover) if some and outage.is_ended_by(some)))
    if aids and inputs and not excuses and _needs_inputs(trials, outage.run.get_start()):
        excuses = inputs
    if excuses or aids:
        return Obstacle(excuses, aids, is_finding=not excuses or aids >= UNTIMELY)
    # A random run easily misses a way to the goal that consists of several inputs.
    old = () if trials.cluster.may_lose else trials.crash(start, faults).old
    everything = handover | UNTIMELY | {OLD_MESSAGES}
    return Obstacle(NO_AIDS, NO_AIDS, is_finding=not inputs and not outage.is_ended_by(everything, old))


def _needs_inputs(trials: Trials, start: Start) -> bool:
    """Return whether a search finds a timely run to the goal only if it may call inputs other than a handover."""
    return not can_recover(trials, start, trials.inputs) and bool(can_recover(trials, start, HANDOVER))


def find_livelock(trials: Trials, start: Start, faults: LastingFaults) -> Livelock | None:
    """Take all trials from a covered state, and return the first that is a stall. Raises UndecidedRunError."""
    for kind in list_trials(faults):
        failed, total = list[tuple[Outage, Trial]](), 0
        for trial in kind:
            if (outage := Outage.begin(trials, start, faults, trial)) is not None:
                total += 1
                # After one run has outlasted the long timers, the others need not try them again.
                if not outage.wait(LONG) and (failed or not outage.wait_for_progress()):
                    failed.append((outage, trial))
        for outage, trial in failed:
            if reveals_stall(outage):
                obstacle = find_obstacle(outage, start, faults)
                return Livelock(outage, trial, obstacle, len(failed), total) if obstacle.is_finding else None
    return None


def describe_livelock(livelock: Livelock, faults: LastingFaults, length: int) -> Violation:
    """Describe a trace of `length` steps from whose last state some runs never recover."""
    trials, (excuses, aids, _) = livelock.outage.trials, livelock.obstacle
    claim = trials.claim
    share = f"{livelock.failed} of {livelock.total} {livelock.trial.plural}"
    position = f"after step {length}" if length else "from the start"
    verdict = f"{claim.name} makes no progress {position} with realistic timing, in {share}"
    uncalled = " or ".join(f"`{name}`" for name in sorted(claim.without_inputs | excuses | (aids & HANDOVER)))
    calls = f", and nobody calls {uncalled}" if uncalled else ""
    premise = f"if {trials.cluster.model.pace.describe()}{calls}"
    steps = f" or {MAX_STEPS:,} steps" if livelock.outage.is_cut_short else ""
    clauses = [f"{premise}, {share} are still without the goal after {LONG} of their longest timeouts{steps}"]
    if excuses:
        clauses.append(f"the cluster recovers if {Need(excuses).describe_aids()}, so it does not fail a strict check")
    elif livelock.failed < livelock.total:
        clauses.append("the others are lucky in their timing, so the cluster can still recover")
    elif aids:
        clauses.append(f"the goal is reachable if {Need(aids).describe_aids()}, so the cluster can still recover")
    aftermath: list[str] = []
    with suppress(UndecidedRunError):
        aftermath += describe_future(trials, livelock.outage.run, faults)
    violation = Violation(claim.name, quote(trials.cluster.model.protocol, claim.expression), tuple(clauses), verdict)
    return replace(violation, lasting=faults, is_stall=True, excuses=excuses, aftermath=tuple(aftermath))
