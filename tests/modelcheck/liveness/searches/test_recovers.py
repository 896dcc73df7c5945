"""What is within reach of every state, and what is not, of protocols that are small enough to see it."""

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups, list_quorum_complements
from oneleader.modelcheck.liveness.searches import recovers
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Result
from oneleader.modelcheck.semantics.model import Name
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.recovers_support import COUNTS, FORKS
from tests.modelcheck.liveness.specs import RAFT, claim_of, edit_spec, model, recovered

pytestmark = pytest.mark.slow

engines = pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])


@engines
def test_deadlock_violates_recovers(native: bool) -> None:
    of = model(FORKS, "2 nodes", network="reliable")
    found = recovered(of, "eats", native=native)
    assert found.is_violated and not found.blocked_states and not found.holds
    assert found.engine == ("native" if native else "python")
    assert found.trace is not None and is_behaviour(found.trace)
    assert len(found.trace) == 2, "the shortest way into it"
    assert found.trace.violation is not None
    assert found.trace.violation.property == "eats"
    assert any("so it is unreachable" in clause for clause in found.trace.violation.clauses)
    assert confirm_violation(found.trace, claim_of(of, "eats")).property == "eats"


@engines
def test_per_process_goal_must_hold_for_all_at_once(native: bool) -> None:
    # The first to eat does not give back, so that not both do.
    of = model(FORKS, "2 nodes", network="reliable")
    found = recovered(of, "mine", native=native)
    assert found.is_violated and found.failing_states == found.start_states


@engines
def test_goal_beyond_a_bound_gives_unknown(native: bool) -> None:
    low = recovered(model(COUNTS, "1 node, count <= 2"), "high", native=native)
    assert not low.holds and not low.is_violated and low.blocked_states == 3
    assert low.raised_by == 2 and low.bounds == ("count <= 4",)
    raised = recovered(model(COUNTS, "1 node, count <= 3"), "high", native=native)
    assert raised.holds and raised.raised_by == 2, "raised by 2, where 1 was not enough"
    enough = recovered(model(COUNTS, "1 node, count <= 5"), "high", native=native)
    assert enough.holds and enough.raised_by == 1 and enough.bounds == ()


VAIN = """\
protocol vain
process node:
    durable term: nat = 0
    role: follower | candidate | leader = follower
    timer election: 1 s
message request(term: nat)
message vote(term: nat)
on start: reset election
on timeout election:
    term := term + 1
    role := candidate
    broadcast request(term)
    reset election
on request(t) from c if t > term:
    term := t
    role := follower
on vote(t) from v if t == term: role := leader
recovers somebody_leads: exists n in node: n.role == leader
"""
"""Nobody ever votes."""


@engines
def test_goal_unreachable_at_any_bound_is_a_violation(native: bool) -> None:
    found = recovered(model(VAIN, "2 nodes, term <= 1"), "somebody_leads", native=native)
    assert found.is_violated and found.bounds == ("term <= 3",)
    assert found.trace is not None and not len(found.trace)
    assert "so it is unreachable" in confirm_violation(found.trace, found.claim).clauses[-1]
    votes = VAIN.replace("    role := follower\n", "    role := follower\n    send vote(t) to c\n")
    assert recovered(model(votes, "2 nodes, term <= 1"), "somebody_leads", native=native).holds


@engines
def test_permanent_votes_cause_dead_end_at_any_bound(native: bool) -> None:
    once = "    if not voted:\n        voted := true\n        send vote(t) to c\n"
    text = VAIN.replace("    role := follower\n", f"    role := follower\n{once}")
    text = text.replace("    timer", "    durable voted: bool = false\n    timer")
    found = recovered(model(text, "2 nodes, term <= 3"), "somebody_leads", native=native)
    assert found.is_violated and found.bounds == ("term <= 5",)
    assert found.trace is not None and is_behaviour(found.trace)
    assert "so it is unreachable" in confirm_violation(found.trace, found.claim).clauses[-1]


@pytest.mark.parametrize("wanted", [pytest.param(EngineKind.NATIVE, marks=needs_compiler), EngineKind.PYTHON])
def test_verdict_is_unknown_if_a_bound_blocks_steps(wanted: EngineKind) -> None:
    protocol, _ = check(Source("p.elect", COUNTS))
    options = Options(choice=EngineOptions(wanted))
    low, higher, _ = (run_check(protocol, one, options) for one in protocol.checks)
    assert (low.answer, low.exit_status) == (Answer.UNKNOWN, 3)
    assert "high: no path to the goal was found from 3 of 3 states (count <= 4)" in low.reason
    assert low.explorations[0].properties[-1].result is Result.UNDECIDED
    assert higher.answer is Answer.HOLDS


@needs_compiler
@pytest.mark.parametrize(("nodes", "gone"), [(3, 1), (4, 1), (5, 2)])
def test_raft_recovers_with_a_quorum(nodes: int, gone: int) -> None:
    of = model(RAFT, f"{nodes} nodes, term <= 1")
    found = recovered(of, "a_leader_emerges")
    assert found.holds and found.max_down == gone


@pytest.mark.exhaustive_cases("5")
@needs_compiler
@pytest.mark.parametrize("nodes", [3, 4, 5])
def test_unanimous_voting_does_not_recover_with_a_quorum(nodes: int) -> None:
    # Whoever counts on more votes than there are left is never elected. The votes of all are enough.
    stubborn = edit_spec(RAFT, ("if quorum(votes):", "if votes == node:"))
    of = model(stubborn, f"{nodes} nodes, term <= 1")
    found = recovered(of, "a_leader_emerges")
    assert not found.holds
    assert found.failing_states or found.blocked_states
    everybody = model(edit_spec(stubborn, (" with a quorum:", ":")), f"{nodes} nodes, term <= 1")
    assert recovered(everybody, "a_leader_emerges").holds


@needs_compiler
@pytest.mark.parametrize("faults", ["crash up to 1", "crash, partition up to 1", "restart, crash up to 2"])
def test_surviving_quorum_is_up_and_connected(faults: str) -> None:
    assert recovered(model(RAFT, "3 nodes, term <= 1", faults=faults), "a_leader_emerges").holds


@engines
def test_crashed_nodes_restart_after_stabilization(native: bool) -> None:
    waiting = edit_spec(FORKS, ("recovers mine: ate", "recovers all_up: forall n in node: up(n)"))
    of = model(waiting, "2 nodes", network="reliable", faults="crash up to 1, partition up to 1")
    assert recovered(of, "all_up", native=native).holds


LOCK = """protocol lock
process client:
    holds: bool = false
process service:
    durable given: client? = none
message ask() from client to service
message given() from service to client
action ask_for_it at client if not holds:
    broadcast ask()
on ask() from asker if given in {none, asker}:
    given := asker
    send given() to asker
on given() from giver:
    holds := true
recovers somebody: exists c in client: c.holds
recovers who_is_left with one client: exists c in client: c.holds
"""


@engines
def test_lone_survivor_waiting_for_crashed_peer_is_dead_end(native: bool) -> None:
    of = model(LOCK, "2 clients, 1 service", faults="crash of client")
    assert recovered(of, "somebody", native=native).holds
    assert recovered(of, "who_is_left", native=native).failing_states
    assert list_crash_groups(of, claim_of(of, "who_is_left"))[0] == ((Name("client", 1),), (Name("client", 0),))


def test_crash_groups_are_complements_of_minimal_quorums() -> None:
    def gone(nodes: int, rule: str = "") -> list[int]:
        of = model(RAFT + rule, f"{nodes} nodes, term <= 1")
        return sorted(len(group) for group in list_quorum_complements(of, "node"))

    assert gone(1) == [0]
    assert gone(3) == [1, 1, 1]
    assert gone(4) == [1] * 4
    assert gone(5) == [2] * 10
    assert gone(3, "define quorum(s: set of node): s == node\n") == [0]
    assert gone(3, "define quorum(s: set of node): size(s) >= 1\n") == [2, 2, 2]


def test_no_node_crashes_if_quorum_is_unanimous_or_impossible() -> None:
    of = model(RAFT + "define quorum(s: set of node): s == node\n", "3 nodes, term <= 1")
    assert list_crash_groups(of, claim_of(of, "a_leader_emerges")) == (((),), Phase.CALM)
    impossible = model(RAFT + "define quorum(s: set of node): size(s) > 9\n", "3 nodes, term <= 1")
    assert list_crash_groups(impossible, claim_of(impossible, "a_leader_emerges")) == (((),), Phase.CALM)


@needs_compiler
def test_unsatisfiable_quorum_does_not_recover() -> None:
    impossible = model(RAFT + "define quorum(s: set of node): size(s) > 9\n", "3 nodes, term <= 1")
    assert not recovered(impossible, "a_leader_emerges").holds


@needs_compiler
def test_engines_agree_on_raft() -> None:
    for faults in ("restart", "crash up to 1"):
        of = model(RAFT, "2 nodes, term <= 1", faults=faults)
        native, plain = (recovered(of, "a_leader_emerges", native=one) for one in (True, False))
        assert native.holds and plain.holds
        assert native.start_states < plain.start_states, "one counts up to symmetry"


@needs_compiler
def test_dead_end_of_a_partial_graph_is_kept_if_the_whole_one_is_too_large(monkeypatch: pytest.MonkeyPatch) -> None:
    text = """protocol lamps
process node:
    count: nat = 0
    is_broken: bool = false
    is_lit: bool = false
network: reliable
action add: count := count + 1
action fail if count > 1: is_broken := true
action light if not is_broken and count > 0: is_lit := true
recovers shines with a quorum: exists n in node: n.is_lit
"""
    monkeypatch.setattr(recovers, "FIRST_STAGE_STATES", 500)
    of = model(text, "3 nodes, count <= 12")
    found = recovers.check_recovers(of, claim_of(of, "shines"), Limits(max_graph_states=6_000))
    assert (found.is_violated, found.is_partial) == (True, True)
    assert confirm_violation(found.trace, claim_of(of, "shines")).property == "shines"
