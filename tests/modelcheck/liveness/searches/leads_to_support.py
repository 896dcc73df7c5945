"""Specs and helpers that `test_leads_to.py` shares with other test modules."""

from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.modelcheck.liveness.specs import claim_of, model, run_leads_to


def reason(
    text: str, row: str, name: str, fairness: str, native: bool, *, network: str = "", faults: str = ""
) -> Reason | None:
    """What came of it; a trace is a behaviour that the reference semantics finds to be against the property, too."""
    of = model(text, row, fairness, network, faults)
    found = run_leads_to(of, name, native=native)
    assert found.engine == ("native" if native else "python")
    assert found.holds is {
        Reason.FAIR_RUNS_REACH_GOAL: True,
        Reason.FAIR_COUNTEREXAMPLE: False,
        Reason.PREMISE_NEVER_TRUE: False,
    }.get(found.reason)
    if found.reason == Reason.FAIR_COUNTEREXAMPLE:
        assert found.trace is not None and is_behaviour(found.trace)
        assert confirm_violation(found.trace, claim_of(of, name)) == found.trace.violation
    return found.reason


WORKS = """\
protocol works
process pinger:
    timer beat: 1 s
process worker:
    odd: bool = false
    done: bool = false
    timer work: 1 s
message ping() from pinger to worker
message pong() from worker to pinger
on start at pinger: reset beat
on start at worker: reset work
on timeout beat:
    broadcast ping()
    reset beat
on ping() from p:
    odd := not odd
on pong() from w: send ping() to w
on timeout work: done := true
leads_to the_work_is_done: true ~> exists w in worker: w.done
"""
