"""Runs in which somebody stays down, against what the reference semantics says of all runs."""

import math
from functools import partial
from operator import eq

import pytest
from hypothesis import event, example, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.shiftable_numbers import find_epochs
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.models.model_preparation import prepare_model
from oneleader.modelcheck.liveness.reference import leads_to as reference_leads_to
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.liveness.searches.leads_to import check_leads_to
from oneleader.modelcheck.liveness.searches.permanent_crash import count_down_processes, extend_with_permanent_crash
from oneleader.modelcheck.native.bindings.trace_reconstruction import follow_path
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import claim_of, model
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

VOTES = """\
protocol votes
process node:
    durable term: nat = 0
    leads: bool = false
    timer election: 1 s
message request(term: nat)
message vote(term: nat)
on start: reset election
on timeout election{patient}:
    term := term + 1
    broadcast request(term){bold}
    reset election
on request(t) from c{fresh}:
    term := max(term, t){reaction}
on vote(t) from v if t == term: leads := true
leads_to one_will_lead: true ~> exists n in node: n.leads
"""

variants = st.builds(
    VOTES.format,
    patient=st.sampled_from(("", " if not leads")),
    bold=st.sampled_from(("", "\n    leads := true")),
    fresh=st.sampled_from((" if t > term", " if t >= term", "")),
    reaction=st.sampled_from(("", "\n    leads := true", "\n    leads := false\n    send vote(t) to c")),
)


@settings(max_examples=examples(4))
@example(VOTES.format(patient="", bold="\n    leads := true", fresh=" if t > term", reaction=""), "")
@given(variants, st.sampled_from(("", ", timers apart")))
def test_no_lasso_is_found_if_reference_says_property_holds(text: str, apart: str) -> None:
    of = model(text, "2 nodes, term <= 1", f"eventually calm, weak delivery, weak timeout{apart}", "", "crash up to 1")
    claim, fairness = claim_of(of, "one_will_lead"), of.protocol.fairness
    assert fairness is not None
    whole = prepare_model(of, claim, 1)
    holds = reference_leads_to.check_leads_to(whole, claim, fairness).holds
    parents = reference.find_reachable_states(whole)
    path = [next(state for state in parents if count_down_processes(whole, state))]
    while (parent := parents[path[-1]]) is not None:
        path.append(parent)
    taken, _ = follow_path(reference.with_faulty_phase_bounds(whole), [partial(eq, state) for state in reversed(path)])
    trace = extend_with_permanent_crash(of, whole, find_epochs(whole), fairness, taken, math.inf)
    event(f"{holds}: {'found' if trace is not None else 'none'}")
    assert trace is None or (holds is not True and is_behaviour(trace))


ASKS = """\
protocol asks
process boss:
    done: bool = false
    asked: bool = false
    timer beat: 1 s
process worker:
    awake: bool = false{fallen}
message ping() from boss to worker
message pong() from worker to boss
network: {network}
on start at boss: reset beat
on timeout beat:
    broadcast ping()
    done := {alone}
    asked := true
    reset beat
on ping() from b{unless}:
    awake := {awake}
    {answer}
on pong() from w: done := true
{fall}leads_to all_is_done: true ~> exists b in boss: b.done
leads_to all_awake: true ~> exists w in worker: w.awake
"""
FALLS = "action fall at worker if not fallen:\n    fallen := true\n    awake := false\n"


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@settings(max_examples=examples(4))
@example("reliable", "asked", "true", "pass", "all_is_done")
@example("reliable", "done", "true", "send pong() to b", "all_is_done")
@given(
    st.sampled_from(("reliable", "loss")),
    st.sampled_from(("asked", "done", "asked and not done")),
    st.sampled_from(("true", "not awake")),
    st.sampled_from(("pass", "send pong() to b")),
    st.sampled_from(("all_is_done", "all_awake")),
)
def test_crashed_node_is_equivalent_to_message_sink(
    network: str, alone: str, awake: str, answer: str, claim: str
) -> None:
    """What is sent to who is down fills a link; who takes it and does nothing is seen through by the reference."""
    parts = {"network": network, "alone": alone, "awake": awake, "answer": answer}
    fairness, row = "eventually calm, weak delivery, weak timeout, timers apart", "1 boss, 1 worker, channel <= 2"
    falls = model(ASKS.format(fallen="\n    fallen: bool = false", unless=" if not fallen", fall=FALLS, **parts), row)
    fair = model(ASKS.format(fallen="", unless="", fall="", **parts), row, fairness, "", "crash of worker")
    promised = fair.protocol.fairness
    assert promised is not None
    seen = claim_of(falls, claim)
    expected = reference_leads_to.check_leads_to(prepare_model(falls, seen, 1), seen, promised).holds
    said = check_leads_to(fair, claim_of(fair, claim), Limits())
    event(f"{expected} {said.reason}")
    assert said.holds is expected or expected is None
    if said.trace is not None:
        assert is_behaviour(said.trace)
        assert confirm_violation(said.trace, claim_of(fair, claim)) == said.trace.violation


RISES = """\
protocol rises
process boss:
    durable term: nat = 0
    done: bool = false
    timer beat: 1 s
process worker:
    durable seen: nat = 0{fallen}
message ping(term: nat) from boss to worker
message pong(term: nat) from worker to boss
network: reliable
on start at boss: reset beat
on timeout beat:
    term := term + 1
    broadcast ping(term)
    done := {alone}
    reset beat
on ping(t) from b if t {newer} seen:
    seen := t
    {answer}
on pong(t) from w if t {fresh} term: done := true
{fall}leads_to all_is_done: true ~> exists b in boss: b.done
"""


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@settings(max_examples=examples(3))
@example("false", ">", "==")
@given(st.sampled_from(("false", "done", "not done")), st.sampled_from((">", ">=")), st.sampled_from(("==", ">=", "<")))
def test_term_gap_to_crashed_node_is_not_bounded(alone: str, newer: str, fresh: str) -> None:
    """As if it took part in them, and did nothing else."""
    parts = {"alone": alone, "newer": newer, "fresh": fresh}
    fairness, row = (
        "eventually calm, weak delivery, weak timeout, timers apart",
        "1 boss, 1 worker, term <= 1, seen <= 1",
    )
    fall = "action fall at worker if not fallen: fallen := true\n"
    asks = RISES.format(
        fallen="\n    fallen: bool = false", fall=fall, answer="if not fallen: send pong(t) to b", **parts
    )
    goes = RISES.format(fallen="", fall="", answer="send pong(t) to b", **parts)
    falls, crashes = model(asks, row, fairness), model(goes, row, fairness, "", "crash of worker")
    expected = check_leads_to(falls, claim_of(falls, "all_is_done"), Limits())
    said = check_leads_to(crashes, claim_of(crashes, "all_is_done"), Limits())
    event(f"{expected.reason}, {said.reason}")
    assert (said.holds, said.rebased) == (expected.holds, ("term", "seen")) and said.holds is not None
    if said.trace is not None:
        assert confirm_violation(said.trace, claim_of(crashes, "all_is_done")) == said.trace.violation
