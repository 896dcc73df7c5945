"""Repeat the slowest outage that the timely runs have measured, to explain it or to test a deadline with it."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.liveness.timely.cluster import UndecidedRunError
from oneleader.modelcheck.liveness.timely.deadlines import find_late_run, is_late, prepare_trials
from oneleader.modelcheck.liveness.timely.explanation import describe_timeouts
from oneleader.modelcheck.liveness.timely.outages import Outage, reveals_stall
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.survey import Sample, iter_shorter_runs
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.traces.trace import Explanation, LastingFaults, Trace
from oneleader.spec.formatting.quote import quote
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import PropertyKind

MIN_SHARE = 0.8
"""The share of the outage that a shorter run must keep."""


def explain_slowest_run(result: TimelyResult) -> Trace | None:
    """Return a short run to the state in which that outage begins, with the timeouts that end it."""
    assert result.times is not None
    trials, run, longest = prepare_trials(result.model, result.claim), result.times.slowest, result.times.longest

    def is_slow(outage: Outage) -> bool:
        return not outage.wait_until(MIN_SHARE * longest) and outage.wait_until(2 * longest)

    for trace in iter_shorter_runs(trials, Sample(run.steps, Start(()), run.faults), run.trial, is_slow):
        with suppress(UndecidedRunError):
            outage = Outage.begin(trials, read_state(trials.cluster, trace.states[-1]), run.faults, run.trial)
            if outage is not None and not reveals_stall(outage):
                verdict = f"{result.claim.name} then takes {show_duration(outage.milliseconds)}"
                text = quote(trace.model.protocol, trials.claim.expression)
                return replace(trace, shows=Explanation(verdict, text, tuple(describe_timeouts(outage, run.faults))))
    return None


def iter_missed_deadlines(result: TimelyResult, check_stop: Callable[[], None]) -> Iterator[TimelyResult]:
    """Yield each deadline that the slowest outage of another goal misses. Its own test takes other random runs."""
    if result.times is None or result.model.protocol.timing is not None:  # A timed spec's deadlines are searched.
        return
    run, longest, only = result.times.slowest, result.times.longest, result.model.only
    for claim in (claim for claim in result.model.protocol.properties if only is None or claim.name in only):
        if claim.kind is not PropertyKind.RECOVERS or claim.within is None or longest <= claim.within:
            continue
        trials = prepare_trials(result.model, claim)
        if run.faults not in map(LastingFaults, trials.groups):
            continue
        for trace in iter_shorter_runs(trials, Sample(run.steps, Start(()), run.faults), run.trial, is_late):
            check_stop()
            with suppress(UndecidedRunError):
                if (late := find_late_run(trials, trace, run.faults)) is not None:
                    yield TimelyResult(result.model, claim, 1, trace=replace(trace, violation=late[1]))
                    break
