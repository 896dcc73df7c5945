"""Replay accepts real liveness counterexamples, and verifies every claim that they make."""

import copy
import json
from collections.abc import Callable
from typing import Any

import pytest

from oneleader.modelcheck.replay.run import ReplayError, replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.trace import Trace
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.counterexamples.replay_support import CALM, MADE, made
from tests.modelcheck.liveness.searches.recovers_support import COUNTS
from tests.modelcheck.liveness.specs import (
    TURNS,
    edit_spec,
    model,
    recovered,
    run_leads_to,
)

pytestmark = needs_compiler


def read(trace: Trace, written: Any) -> Trace:
    return replay(read_trace(json.dumps(written), trace.model.protocol))


@pytest.mark.parametrize("name", MADE)
def test_replay_accepts_genuine_counterexample(name: str) -> None:
    trace = made(name)
    again = read(trace, trace_to_json(trace))
    assert again.loop == trace.loop and again.violation is not None and trace.violation is not None
    assert again.violation.property == trace.violation.property
    if trace.loop is not None:
        assert again == trace


def assert_rejected(name: str, change: Callable[[Any], None], reason: str, trace: Trace | None = None) -> None:
    whole = trace if trace is not None else made(name)
    written = copy.deepcopy(trace_to_json(whole))
    change(written)
    with pytest.raises(ReplayError, match=reason):
        read(whole, written)


def put(**values: Any) -> Callable[[Any], None]:
    return lambda written: written.update(values)


def cut(to: int) -> Callable[[Any], None]:
    def change(written: Any) -> None:
        written["steps"] = written["steps"][:to]

    return change


def both(*changes: Callable[[Any], None]) -> Callable[[Any], None]:
    def change(written: Any) -> None:
        for one in changes:
            one(written)

    return change


@pytest.mark.parametrize(
    ("name", "change", "reason"),
    [
        ("terms rise", put(loop_from=None), "the run cannot stop here: `node.* is enabled, and fairness requires it"),
        ("terms rise", put(loop_from=4), "the cycle does not return to the state"),
        ("terms rise", put(loop_from=0), "the cycle does not return to the state"),
        ("terms rise", both(cut(5), put(loop_from=3)), "the cycle does not return to the state"),
        (
            "terms rise",
            put(fairness=f"{CALM}, timers apart"),
            r"`node.: timeout election` happens before `node. receives request_vote\(.*\) from node.`",
        ),
        (
            "no terms",
            put(fairness="strong action"),
            "the run is unfair: `node1: action serve` is enabled infinitely often",
        ),
        ("no terms", put(fairness="weak timeout, strong action"), "the run is unfair"),
        ("it stops", put(fairness="weak delivery"), r"the run cannot stop here: `node. receives get\(\)"),
        ("without fairness", put(fairness="weak action"), "the run cannot stop here"),
        ("without fairness", put(fairness="weak delivery"), "the run cannot stop here"),
        ("claims", put(loop_from=None), "the run cannot stop here"),
        ("a dead end", cut(1), "can still be reached from here"),
        ("a dead end", cut(0), "can still be reached from here"),
        ("a dead end", put(loop_from=0), "the trace has a cycle, but a counterexample"),
    ],
)
def test_replay_rejects_tampered_trace(name: str, change: Callable[[Any], None], reason: str) -> None:
    assert_rejected(name, change, reason)


def test_replay_rejects_fault_in_loop_after_stabilization() -> None:
    restarts = edit_spec(TURNS, ("leads_to ready_served: ready ~> served\n", ""))
    trace = run_leads_to(model(restarts, "1 node", "none"), "all_served").trace
    assert trace is not None
    of = model(restarts, "1 node", "none", faults="restart")
    (tick,) = (one for one in list_successors(of, trace.start) if one.step.name == "tick")
    assert tick.state is not None
    back = next(
        one for one in list_successors(of, tick.state) if one.state == trace.start and one.step.kind.value == "restart"
    )
    looped = Trace(of, trace.start, (tick, back), trace.violation, loop=0)
    assert read(looped, trace_to_json(looped)).loop == 0
    assert_rejected("", put(fairness="eventually calm"), "node1 crashes and restarts` repeats forever", looped)


def test_replay_rejects_trace_that_reaches_the_goal() -> None:
    trace = made("no terms")
    of = trace.model
    ready = next(one for one in list_successors(of, trace.start) if one.step.name == "tick")
    assert ready.state is not None
    serve = next(one for one in list_successors(of, ready.state) if one.step.name == "serve")
    assert serve.state is not None
    own = Trace(of, trace.start, (ready, serve), trace.violation)
    other = next(name for name in of.names[0] if name != serve.step.process)
    # The other one was never served: a run may stop here, where nothing is promised.
    assert read(own, trace_to_json(own) | {"fairness": None}).violation is not None
    again = next(
        one for one in list_successors(of, serve.state) if one.step.name == "tick" and one.step.process == other
    )
    assert again.state is not None
    last = next(
        one for one in list_successors(of, again.state) if one.step.name == "serve" and one.step.process == other
    )
    served = Trace(of, trace.start, (ready, serve, again, last), trace.violation)
    assert_rejected("", put(fairness=None), "`served` is true in the final state", served)


def test_replay_rejects_dead_end_caused_by_a_bound() -> None:
    trace = recovered(model(COUNTS, "1 node, count <= 2"), "high").trace
    assert trace is not None
    assert_rejected("", put(), "`exists n in node: n.count >= 5` may be reachable beyond the bound count <= 4", trace)


def test_replay_rejects_loop_for_non_liveness_property() -> None:
    def change(written: Any) -> None:
        written["shows"] |= {"property": "nothing"}

    assert_rejected("no terms", change, "the trace has a cycle, but `nothing` is not a liveness property")

    def witness(written: Any) -> None:
        written["shows"] |= {"property": "some", "result": "witnessed"}

    assert_rejected("no terms", witness, "has a cycle, but names no violated property")


def test_replay_rejects_loop_that_redelivers_stale_message() -> None:
    """Each round delivers what was sent before all rounds, of a number that each round would have higher."""
    trace = made("claims")
    of = trace.model
    start = trace.start
    first = next(
        one for one in list_successors(of, start) if one.step.name == "claim" and one.step.process == of.names[0][0]
    )
    assert first.state is not None
    heard = next(one for one in list_successors(of, first.state) if one.step.packet is not None)
    wrong = Trace(of, start, (first, heard), trace.violation, loop=1)
    assert_rejected("", put(fairness=None), "does not return to the state", wrong)
