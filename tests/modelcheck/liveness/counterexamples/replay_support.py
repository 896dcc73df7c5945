"""Specs and helpers that `test_replay.py` shares with other test modules."""

from collections.abc import Callable
from functools import cache

from oneleader.modelcheck.traces.trace import Trace
from tests.modelcheck.liveness.searches.recovers_support import FORKS
from tests.modelcheck.liveness.specs import (
    CLAIMS,
    RAFT,
    TURNS,
    model,
    recovered,
    run_leads_to,
)

CALM = "eventually calm, weak delivery, weak timeout"
STOPPED = """\
protocol stopped
process node:
    asked: bool = false
    got: bool = false
message ask()
message get()
action begin if not asked:
    asked := true
    broadcast ask()
on ask() from other:
    send get() to other
on get() from other:
    got := true
safety nothing: true
leads_to answered: asked ~> got
"""

MADE: dict[str, Callable[[], Trace | None]] = {
    "terms rise": lambda: run_leads_to(model(RAFT, "3 nodes, term <= 1", CALM), "there_is_a_leader").trace,
    "strong promises": lambda: (
        run_leads_to(
            model(RAFT, "3 nodes, term <= 1", CALM.replace("weak delivery", "strong delivery")), "there_is_a_leader"
        ).trace
    ),
    "no terms": lambda: run_leads_to(model(TURNS, "2 nodes", "weak timeout, weak action"), "all_served").trace,
    "it stops": lambda: run_leads_to(model(STOPPED, "2 nodes", "weak action, weak delivery of ask"), "answered").trace,
    "without fairness": lambda: run_leads_to(model(STOPPED, "2 nodes", "none"), "answered").trace,
    "in queues": lambda: (
        run_leads_to(model(CLAIMS, "2 nodes, term <= 2", "weak timeout, weak delivery", "loss"), "nobody").trace
    ),
    "claims": lambda: run_leads_to(model(CLAIMS, "2 nodes, term <= 2", "weak timeout, weak delivery"), "nobody").trace,
    "a dead end": lambda: recovered(model(FORKS, "2 nodes", network="reliable"), "eats").trace,
}


@cache
def made(name: str) -> Trace:
    trace = MADE[name]()
    assert trace is not None
    return trace
