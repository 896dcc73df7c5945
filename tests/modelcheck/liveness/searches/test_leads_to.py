"""`leads_to` properties, and the fair runs that violate them."""

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.leads_to import check_leads_to
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.leads_to_support import WORKS, reason
from tests.modelcheck.liveness.specs import CLAIMS, RAFT, TURNS, claim_of, edit_spec, model, run_leads_to

pytestmark = pytest.mark.slow

engines = pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])


@engines
@pytest.mark.parametrize(
    ("fairness", "all_served", "ready_served"),
    [
        ("none", Reason.FAIR_COUNTEREXAMPLE, Reason.FAIR_COUNTEREXAMPLE),
        ("weak timeout", Reason.FAIR_COUNTEREXAMPLE, Reason.FAIR_COUNTEREXAMPLE),
        ("weak action", Reason.FAIR_COUNTEREXAMPLE, Reason.FAIR_COUNTEREXAMPLE),
        # The action is possible now and then only: weak fairness is kept by a run that never takes it.
        ("weak timeout, weak action", Reason.FAIR_COUNTEREXAMPLE, Reason.FAIR_COUNTEREXAMPLE),
        ("weak timeout, strong action", Reason.FAIR_RUNS_REACH_GOAL, Reason.FAIR_RUNS_REACH_GOAL),
        # Without a promise of timeouts, a node that was ready once need not be again.
        ("strong action", Reason.FAIR_COUNTEREXAMPLE, Reason.FAIR_COUNTEREXAMPLE),
        ("strong timeout, strong action serve", Reason.FAIR_RUNS_REACH_GOAL, Reason.FAIR_RUNS_REACH_GOAL),
    ],
)
def test_weak_and_strong_fairness_differ(fairness: str, all_served: str, ready_served: str, native: bool) -> None:
    assert reason(TURNS, "2 nodes", "all_served", fairness, native) == all_served
    assert reason(TURNS, "2 nodes", "ready_served", fairness, native) == ready_served


STARVES = """\
protocol starves
process node:
    inside: bool = false
    wants: bool = true
message enter()
message leave()
action go if wants and not inside:
    inside := true
    wants := false
action out if inside:
    inside := false
    wants := true
safety nothing: true
leads_to everybody: true ~> inside
leads_to somebody: true ~> exists n in node: n.inside
"""


@engines
def test_fairness_applies_per_process(native: bool) -> None:
    """Under symmetry reduction, one node that enters and leaves forever would look like all nodes taking turns."""
    assert reason(STARVES, "3 nodes", "everybody", "weak action", native) == Reason.FAIR_RUNS_REACH_GOAL
    assert reason(STARVES, "3 nodes", "everybody", "weak action out", native) == Reason.FAIR_COUNTEREXAMPLE
    assert reason(STARVES, "3 nodes", "somebody", "weak action out", native) == Reason.FAIR_COUNTEREXAMPLE
    assert reason(STARVES, "3 nodes", "somebody", "weak action go", native) == Reason.FAIR_RUNS_REACH_GOAL


TURN_TAKING = """\
protocol turn_taking
process node:
    mine: bool = false
    done: bool = false
message token()
on token() from other if not mine:
    mine := true
action pass_on if mine and not done:
    mine := false
    broadcast token()
action finish if mine and not done:
    done := true
action begin if not mine and not done:
    mine := true
safety nothing: true
leads_to finished: true ~> done
"""


@engines
def test_symmetry_does_not_merge_alternating_processes(native: bool) -> None:
    """Symmetric states that follow each other: `finish` is possible for one of two, in turn, in every state."""
    fair = "weak action begin, weak action pass_on, weak action finish"
    assert reason(TURN_TAKING, "2 nodes", "finished", fair, native) == Reason.FAIR_COUNTEREXAMPLE
    assert (
        reason(TURN_TAKING, "2 nodes", "finished", fair.replace("weak action finish", "strong action finish"), native)
        == Reason.FAIR_RUNS_REACH_GOAL
    )


@engines
def test_unreachable_premise_is_reported_as_vacuous(native: bool) -> None:
    never = edit_spec(TURNS, ("ready ~> served", "ready and served and not served ~> served"))
    assert reason(never, "1 node", "ready_served", "weak timeout, strong action", native) == Reason.PREMISE_NEVER_TRUE


@engines
def test_no_op_action_does_not_change_verdict(native: bool) -> None:
    idle = f"{TURNS}action idle:\n    pass\n"
    for fairness, expected in (
        ("weak timeout, strong action serve", Reason.FAIR_RUNS_REACH_GOAL),
        ("weak timeout, weak action", Reason.FAIR_COUNTEREXAMPLE),
    ):
        assert reason(idle, "2 nodes", "all_served", fairness, native) == expected
        assert reason(idle, "2 nodes", "all_served", f"{fairness}, strong timeout", native) == expected


@engines
def test_contradictory_properties_do_not_both_hold(native: bool) -> None:
    switch = """\
protocol switch
process node:
    full: bool = false
action put if not full:
    full := true
action idle:
    full := full
safety nothing: true
leads_to filled: true ~> full
leads_to emptied: true ~> not full
"""
    assert reason(switch, "1 node", "filled", "weak action", native) == Reason.FAIR_RUNS_REACH_GOAL
    assert reason(switch, "1 node", "emptied", "weak action", native) == Reason.FAIR_COUNTEREXAMPLE


COUNTS = """\
protocol counts
process node:
    count: nat = 0
    odd: bool = false
action more:
    count := count + 1
    odd := not odd
safety nothing: true
leads_to far: true ~> count >= 9
leads_to oddly: true ~> odd
"""


@engines
def test_reaching_a_bound_is_not_a_counterexample(native: bool) -> None:
    assert reason(COUNTS, "1 node, count <= 3", "far", "weak action", native) == Reason.BOUND_BEFORE_GOAL
    assert reason(COUNTS, "1 node, count <= 3", "far", "none", native) == Reason.FAIR_COUNTEREXAMPLE


@engines
def test_holding_result_lists_reached_bounds(native: bool) -> None:
    text = COUNTS + "action again if count == 2: count := 0\nleads_to on: count == 1 or count == 5 ~> count == 2\n"
    found = run_leads_to(model(text, "1 node, count <= 3", "eventually calm, weak action"), "on", native=native)
    assert (found.reason, found.bounds) == (Reason.FAIR_RUNS_REACH_GOAL, ("count <= 3", "count <= 4")), (
        "before the calm, and in it"
    )


@needs_compiler
def test_term_normalization_decides_property_beyond_bound() -> None:
    of = model(COUNTS, "1 node, count <= 3", "weak action")
    found = run_leads_to(of, "oddly")
    assert found.rebased == ("count",) and found.holds is True
    plain = run_leads_to(of, "oddly", native=False)
    assert plain.holds is None and plain.reason in (Reason.NO_FAIR_RUN, Reason.BOUND_BEFORE_GOAL), (
        "the reference counts numbers as they are"
    )


def test_verdict_is_unknown_if_a_bound_blocks_a_run() -> None:
    protocol, _ = check(Source("p.elect", f"{COUNTS}fairness: weak action\ncheck low: 1 node, count <= 3\n"))
    (one,) = protocol.checks
    verdict = run_check(protocol, one, Options(choice=EngineOptions(EngineKind.PYTHON)))
    assert (verdict.answer, verdict.exit_status) == (Answer.UNKNOWN, 3)
    assert Reason.BOUND_BEFORE_GOAL.description in verdict.reason


@engines
@pytest.mark.parametrize(
    ("fairness", "expected"),
    [
        ("weak timeout, weak delivery", Reason.FAIR_COUNTEREXAMPLE),
        # Whoever is down need not come up, also in the calm.
        ("eventually calm, weak timeout, weak delivery", Reason.FAIR_COUNTEREXAMPLE),
        ("eventually calm, weak timeout, weak delivery, weak recovery", Reason.FAIR_RUNS_REACH_GOAL),
        # It crashes and restarts forever, so delivery to it is enabled only intermittently.
        ("weak timeout, weak delivery, weak recovery", Reason.FAIR_COUNTEREXAMPLE),
        ("strong timeout, strong delivery, weak recovery", Reason.FAIR_RUNS_REACH_GOAL),
    ],
)
def test_crash_tolerant_liveness_depends_on_fairness(fairness: str, expected: str, native: bool) -> None:
    word = """\
protocol word
process node:
    knows: bool = false
    timer tell: 1 s
message word()
on start:
    reset tell
on timeout tell:
    broadcast word()
    reset tell
on word() from other:
    knows := true
safety nothing: true
leads_to told: true ~> knows
"""
    assert reason(word, "2 nodes", "told", fairness, native, faults="crash") == expected


@engines
def test_crashed_node_must_recover_only_with_recovery_fairness(native: bool) -> None:
    simple = edit_spec(TURNS, ("true ~> served", "true ~> up(self)"), ("ready ~> served", "ready ~> up(self)"))
    for fairness, expected in (
        ("eventually calm", Reason.FAIR_COUNTEREXAMPLE),
        ("eventually calm, weak recovery", Reason.FAIR_RUNS_REACH_GOAL),
        ("weak recovery", Reason.FAIR_RUNS_REACH_GOAL),
    ):
        assert reason(simple, "2 nodes", "all_served", fairness, native, faults="crash") == expected


@needs_compiler
def test_raft_split_vote_depends_on_fairness() -> None:
    base = "eventually calm, weak delivery, weak timeout"
    for fairness, expected in (
        (base, Reason.FAIR_COUNTEREXAMPLE),
        (base.replace("weak delivery", "strong delivery"), Reason.FAIR_COUNTEREXAMPLE),
        (f"{base}, timers apart", Reason.FAIR_RUNS_REACH_GOAL),
        ("eventually calm, weak timeout, timers apart", Reason.FAIR_COUNTEREXAMPLE),
        ("weak delivery, weak timeout", Reason.FAIR_COUNTEREXAMPLE),
    ):
        assert reason(RAFT, "3 nodes, term <= 1", "there_is_a_leader", fairness, True) == expected, fairness


@needs_compiler
def test_lasso_with_unbounded_terms_is_found() -> None:
    """Terms rise without limit, so no bound contains the run."""
    for fairness in ("weak timeout", "weak timeout, weak delivery", "eventually calm, weak timeout, strong delivery"):
        assert reason(CLAIMS, "2 nodes, term <= 2", "nobody", fairness, True) == Reason.FAIR_COUNTEREXAMPLE
    assert reason(CLAIMS, "2 nodes, term <= 2", "one", "none", True) == Reason.FAIR_COUNTEREXAMPLE


@needs_compiler
def test_stuttering_counterexample_has_no_loop() -> None:
    of = model(TURNS, "1 node", "weak action")
    found = run_leads_to(of, "all_served")
    assert found.trace is not None and found.trace.loop is None and len(found.trace) == 0
    assert found.trace.violation is not None
    assert found.trace.violation.clauses[0] == "the run can stop in this state"


@needs_compiler
def test_counterexample_has_shortest_prefix() -> None:
    of = model(TURNS, "2 nodes", "none")
    found = run_leads_to(of, "ready_served")
    assert found.trace is not None and len(found.trace) == 1


@needs_compiler
def test_engines_agree_on_raft() -> None:
    """Where timers go on firing, terms rise in the calm: both engines raise the bound there."""
    apart = "eventually calm, weak delivery, weak timeout election, timers apart"
    for fairness, expected in (
        ("none", (False, Reason.FAIR_COUNTEREXAMPLE)),
        (apart, (True, Reason.FAIR_RUNS_REACH_GOAL)),
    ):
        of = model(RAFT, "2 nodes, term <= 1", fairness)
        found = [run_leads_to(of, "there_is_a_leader", native=one) for one in (True, False)]
        assert [(one.holds, one.reason) for one in found] == [expected] * 2


@engines
@pytest.mark.parametrize("first", ["true", "not odd or odd"])
def test_verdict_is_unknown_if_no_run_is_fair(first: str, native: bool) -> None:
    """What comes after the second half counts, too: the bound ends every run that is to go on."""
    counts = edit_spec(COUNTS, ("true ~> odd", f"{first} ~> count >= 0"))
    of = model(counts, "1 node, count <= 3", "weak action")
    found = run_leads_to(of, "oddly", native=native)
    assert (found.holds, found.reason) == (None, Reason.NO_FAIR_RUN)


CLIMBS = """\
protocol climbs
process node:
    durable high: nat = 0
    durable low: nat = 0
    phase: int 0..6 = 0
    bad: bool = false
    timer tick: 1 s
message late(high: nat)
on start:
    reset tick
    send late(high) to self
on timeout tick if phase == 6:
    pass
on timeout tick if high >= low + 3:
    low := high
    phase := phase + 1
    reset tick
on timeout tick:
    high := high + 1
    reset tick
on late(n) from sender if phase == 6 and n <= high:
    bad := true
leads_to stays_good: true ~> not bad
leads_to turns_bad: phase == 6 ~> bad
"""


@needs_compiler
def test_message_that_matters_beyond_bounds_is_not_dropped() -> None:
    # It matters when numbers are 18 apart, which is more than all that is added anywhere, and is within no bound.
    fairness = "eventually calm, weak delivery, weak timeout"
    row = "1 node, high <= 3, low <= 3"
    assert run_leads_to(model(CLIMBS, row, fairness), "stays_good").reason in (
        Reason.BOUND_BEFORE_GOAL,
        Reason.NO_FAIR_RUN,
    )
    assert run_leads_to(model(CLIMBS, row, fairness), "turns_bad").trace is None


RISING = """\
protocol rising
process node:
    durable term: nat = 0
    leads: bool = false
    timer election: 1 s
message ask(term: nat)
on start: reset election
on timeout election:
    term := term + 1
    broadcast ask(term)
    reset election
procedure catch_up(t: nat):
    if t > term: term := t
leads_to one_will_lead: true ~> exists n in node: n.leads
on ask(t) from other"""

WAYS = {
    "guard": " if t > term: term := t",
    "if": ":\n    if t > term: term := t",
    "procedure": ": catch_up(t)",
    "after pass": ":\n    pass\n    catch_up(t)",
    "maximum": ": term := max(term, t)",
    "conditional": ": term := if t > term then t else term",
    "reset of what is armed": ":\n    if t > term: term := t\n    reset election",
}


@needs_compiler
@pytest.mark.parametrize("way", WAYS.values(), ids=WAYS)
def test_verdict_does_not_depend_on_guard_placement(way: str) -> None:
    fairness = "eventually calm, weak delivery, weak timeout, timers apart"
    assert (
        reason(f"{RISING}{way}\n", "2 nodes, term <= 2", "one_will_lead", fairness, True) == Reason.FAIR_COUNTEREXAMPLE
    )


@engines
def test_intermittently_blocked_timer_eventually_fires(native: bool) -> None:
    """Only where there is always something to wait for it need not."""
    fairness, row = "eventually calm, weak delivery, weak timeout, timers apart", "1 pinger, 1 worker, channel <= 1"
    answers = WORKS.replace("odd := not odd", "send pong() to p")
    for text, expected in ((WORKS, Reason.FAIR_RUNS_REACH_GOAL), (answers, Reason.FAIR_COUNTEREXAMPLE)):
        assert reason(text, row, "the_work_is_done", fairness, native, network="reliable") == expected


VOTES = """\
protocol votes
process node:
    durable term: nat = 0
    leads: bool = false
    timer election: 1 s
message request(term: nat)
message vote(term: nat)
on start: reset election
on timeout election:
    term := term + 1
    broadcast request(term)
    reset election
on request(t) from c if t > term:
    term := t
    send vote(t) to c
on vote(t) from v if t == term: leads := true
leads_to one_will_lead: true ~> exists n in node: n.leads
leads_to terms_rise: true ~> exists n in node: n.term > 1
"""


@needs_compiler
def test_lasso_is_found_when_terms_outgrow_crashed_node() -> None:
    row, fairness = "2 nodes, term <= 1", "eventually calm, weak delivery, weak timeout, timers apart"
    assert reason(VOTES, row, "one_will_lead", fairness, True, faults="crash up to 1") == Reason.FAIR_COUNTEREXAMPLE
    # Who is down may have the number that is asked about, and who comes up again votes.
    assert reason(VOTES, row, "terms_rise", fairness, True, faults="crash up to 1") != Reason.FAIR_COUNTEREXAMPLE
    assert (
        reason(VOTES, row, "one_will_lead", f"{fairness}, weak recovery", True, faults="crash up to 1")
        != Reason.FAIR_COUNTEREXAMPLE
    )


@needs_compiler
def test_graph_analysis_counts_against_memory_limit() -> None:
    """The graphs alone fit the lesser limit."""
    of = model(RAFT, "3 nodes, term <= 4")
    for megabytes, stopped in ((5, Status.MEMORY), (12, None), (12, None)):
        limits = Limits(memory_bytes=megabytes << 20)
        assert check_leads_to(of, claim_of(of, "there_is_a_leader"), limits, native=True).stopped is stopped


ECHO = """\
protocol echo
process node:
    has_spoken: bool = false
    is_calm: bool = true
message noise()
action speak if not has_spoken:
    has_spoken := true
    broadcast noise()
on noise() from other: is_calm := not is_calm
leads_to ends: true ~> false
"""


@pytest.mark.parametrize(("guard", "needs_copies"), [(" if not has_spoken", True), ("", False)])
def test_cycle_says_whether_it_needs_endless_copies(guard: str, needs_copies: bool) -> None:
    text = ECHO.replace(" if not has_spoken", guard) + "fairness: strong action, strong delivery\n"
    run = api.check(api.parse(text + ("" if needs_copies else "network: loss\n")), within="2 nodes").counterexample
    assert any("duplicates" in clause for clause in run.trace.violation.clauses) == needs_copies
