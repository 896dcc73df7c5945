"""Liveness at a bound: what is decided anyway, and what the summary advises if it is not."""

from pathlib import Path

import pytest

from oneleader.api.checking import check as check_protocol
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.liveness.counterexamples import replay
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches import leads_to, recovers
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import edit_spec, model, recovered, run_leads_to
from tests.support.commands import VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
engines = pytest.mark.parametrize("native", [True, False], ids=["native", "python"])

CASES = Path(__file__).parent / "cases"
RECOVERY = "eventually calm, weak delivery, weak timeout, weak recovery, timers apart"

STALE_CLIENT = """\
protocol stale_client
process client:
    known: int 0..1 = 0
    served: bool = false
process server:
    term: nat = 0
message request(t: nat) from client to server
message reply() from server to client
network: reliable
action advance at server if term == 0: term := 1
action ask at client if not served: broadcast request(known)
on request(t) from c if t >= term: send reply() to c
on reply() from s: served := true
recovers is_served: exists c in client: c.served
check small: 1 client, 1 server, term <= 1
"""
"""Once the server has advanced, it ignores the client, whose retries fill any channel."""

LIVELOCK = """\
protocol livelock
process node:
    durable term: nat = 0
    voted: bool = false
    leads: bool = false
    timer election: 1 s
message request(t: nat)
message vote(t: nat)
fairness: eventually calm, weak delivery, weak timeout
on start: reset election
on timeout election:
    term := term + 1
    voted := true
    broadcast request(term)
    reset election
on request(t) from c if t > term or not voted:
    term := max(term, t)
    voted := true
    send vote(term) to c
on vote(t) from v if t == term: leads := true
action resign if leads:
    leads := false
    voted := false
leads_to elected: true ~> exists n in node: n.leads
"""
"""Both nodes can split the vote forever. A request of any age can be granted later, so none is ever dead."""

RUNAWAY = """\
protocol runaway
process worker:
    given id: int 1..2
    attempts: nat = 0
process boss:
    done: bool = false
fairness: eventually calm, weak action
action retry at worker: attempts := attempts + attempts + 1
action finish at boss: done := true
leads_to finishes: true ~> exists b in boss: b.done
check small: 1 worker, 1 boss, attempts <= 1
"""
"""The property holds, but the worker passes any bound before the boss has to act."""

CROSSED = """\
protocol crossed
process node:
    answered: bool = false
message ping()
message pong()
network: reliable
action ask: broadcast ping()
on ping() from n: send pong() to n
on pong() from n: answered := true
recovers answered_once: exists n in node: n.answered
"""
"""At any capacity, both channels can fill up with requests, and leave no room for a reply."""

CLIMB = """\
protocol climb
process node:
    term: nat = 0
    rung: int 0..4 = 0
action climb if rung < 4:
    term := term + 1
    rung := rung + 1
action slip if rung > 0 and rung < 4: rung := 0
recovers top: exists n in node: n.rung == 4
"""
"""The goal needs four more terms from any term."""

COUNT = """\
protocol counts
process node:
    count: nat = 0
action more: count := count + 1
recovers high: exists n in node: n.count GOAL
check small: 1 node, count <= 1
"""


def summarize(text: str, within: str | None = None, fairness: str | None = None) -> str:
    protocol, _ = check(Source("p.elect", text))
    return " ".join(" ".join(check_protocol(protocol, within=within, fairness=fairness).summarize()).split())


@pytest.mark.exhaustive_cases("advisory_leak-somebody_leads", "joiner_has_higher_term-all_follow")
@pytest.mark.parametrize(
    ("spec", "claim"),
    [("advisory_leak", "somebody_leads"), ("joiner_has_higher_term", "all_follow"), ("prio", "eventually_leader")],
)
def test_check_finds_bug_at_a_bound_and_replay_confirms_it(spec: str, claim: str, tmp_path: Path) -> None:
    path, trace = CASES / f"{spec}.elect", tmp_path / "trace.json"
    result = run_cli("check", path, "--trace", trace)
    assert result.returncode == VIOLATED
    assert "Next step" not in result.stdout and "marked unknown" not in result.stdout
    assert f"{claim} is violated" in run_cli("replay", path, trace).stdout.splitlines()[-2]


@engines
@pytest.mark.parametrize("channel", [1, 3])
def test_recovers_shows_dead_end_that_depends_on_a_comparison(native: bool, channel: int) -> None:
    of = model(STALE_CLIENT, f"1 client, 1 server, term <= 1, channel <= {channel}")
    found = recovered(of, "is_served", native=native)
    assert found.is_violated and found.bounds == (f"channel <= {channel}",)
    assert found.trace is not None and is_behaviour(found.trace)
    assert replay.confirm_violation(found.trace, found.claim).property == "is_served"


@engines
def test_recovers_is_not_violated_if_a_larger_channel_reaches_the_goal(native: bool) -> None:
    burst = edit_spec(
        STALE_CLIENT,
        ("if not served: broadcast request(known)", "if not served:\n" + "    broadcast request(known + 1)\n" * 5),
    )
    found = recovered(model(burst, "1 client, 1 server, term <= 1"), "is_served", native=native)
    assert not found.is_violated and not found.holds
    assert found.blocked_run is not None and found.blocked_run.sufficient == (("channel", 5),)
    assert recovered(model(burst, "1 client, 1 server, term <= 1, channel <= 5"), "is_served", native=native).holds


@engines
@pytest.mark.parametrize("channel", [1, 2])
def test_recovers_is_not_blocked_by_two_full_channels(native: bool, channel: int) -> None:
    found = recovered(model(CROSSED, f"2 nodes, channel <= {channel}"), "answered_once", native=native)
    assert found.holds and found.extra_capacity == 1


@engines
def test_replay_confirms_dead_end_that_needs_a_larger_channel(native: bool) -> None:
    # The order of messages matters, so the over-approximation cannot show this dead end.
    text = """\
protocol ordered_pair
process client:
    mode: idle | wrong | right = idle
    spent: bool = false
process server:
    last: int 0..2 = 0
    done: bool = false
message put(n: int 1..2) from client to server
network: reliable
action choose_right at client if mode == idle: mode := right
action choose_wrong at client if mode == idle: mode := wrong
action send_right at client if mode == right:
    mode := idle
    broadcast put(1)
    broadcast put(2)
action send_wrong at client if mode == wrong and not spent:
    spent := true
    broadcast put(2)
    broadcast put(1)
on put(n) from c:
    done := done or (last == 1 and n == 2)
    last := n
recovers finished: exists s in server: s.done
"""
    found = recovered(model(text, "1 client, 1 server, channel <= 1"), "finished", native=native)
    assert found.is_violated and found.trace is not None
    assert replay.confirm_violation(found.trace, found.claim).property == "finished"


def test_replay_confirms_dead_end_with_too_many_successors(monkeypatch: pytest.MonkeyPatch) -> None:
    found = recovered(model(STALE_CLIENT, "1 client, 1 server, term <= 1"), "is_served")
    assert found.trace is not None
    monkeypatch.setattr(replay, "MAX_STATES", 1)
    assert "false in every state that can follow" in replay.confirm_violation(found.trace, found.claim).clauses[-1]


@engines
def test_recovers_allows_as_many_terms_as_the_goal_needs(native: bool) -> None:
    found = recovered(model(CLIMB, "1 node, term <= 1"), "top", native=native)
    assert found.holds and found.raised_by >= 4


def test_leads_to_finds_livelock_although_old_messages_stay_live(monkeypatch: pytest.MonkeyPatch) -> None:
    of = model(LIVELOCK, "2 nodes, term <= 1")
    found = run_leads_to(of, "elected")
    assert found.is_violated and found.trace is not None and found.trace.loop is not None
    assert is_behaviour(found.trace)
    assert replay.confirm_violation(found.trace, found.claim) == found.trace.violation
    monkeypatch.setattr(leads_to, "MAX_REPLAYED_LASSOS", 0)
    assert run_leads_to(of, "elected").reason == Reason.BOUND_BEFORE_GOAL, "the exact search alone cannot decide it"


def test_leads_to_rejects_lasso_that_an_old_message_would_end() -> None:
    # A request from an earlier term makes its receiver the leader, so a run in which terms grow cannot avoid the goal.
    text = edit_spec(LIVELOCK, ("on vote(t)", "on request(t) from c if t + 1 < term: leads := true\non vote(t)"))
    found = run_leads_to(model(text, "2 nodes, term <= 1"), "elected")
    assert not found.is_violated


def test_summary_names_the_bound_that_reaches_the_goal() -> None:
    text = COUNT.replace("GOAL", ">= 6")
    summary = summarize(text)
    assert "3. node1: action more (count 2 -> 3) the next step" in summary
    assert "the next step (node1: action more) would exceed the bound count <= 3" in summary
    assert "the goal of high is reachable with `count <= 6`" in summary
    assert summarize(text, "1 node, count <= 6").endswith("holds within bounds for 1 node")


def test_summary_does_not_advise_a_higher_bound_that_would_be_reached_too() -> None:
    summary = summarize(COUNT.replace("GOAL", "< 0"))
    assert "still unreachable with every bound 8 higher" in summary
    assert "node1 can keep retrying" in summary and "--within" not in summary


def test_summary_reports_unknown_leads_to_once_for_all_given_values() -> None:
    summary = summarize(RUNAWAY)
    assert (
        summary.count("Blocked run:")
        == summary.count("unlikely to decide")
        == summary.count(Reason.BOUND_BEFORE_GOAL.description)
        == 1
    )
    assert "worker1 can exceed any bound" in summary and "--within" not in summary
    assert "`recovers finishes: exists b in boss: b.done` is easier to decide, but weaker" in summary
    advised = edit_spec(RUNAWAY, ("leads_to finishes: true ~>", "recovers finishes:"))
    assert summarize(advised).endswith("holds within bounds for 1 worker, 1 boss")


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_summary_explains_unbounded_gap_between_terms() -> None:
    summary = summarize((CASES / "prio.elect").read_text(encoding="utf-8"), fairness=RECOVERY)
    assert summary.count("Blocked run:") == summary.count("unlikely to decide eventually_leader") == 1
    assert "the bound limits the gap between the highest and the lowest epoch" in summary


def test_summary_lists_skipped_given_values_once() -> None:
    text = edit_spec(RUNAWAY, ("int 1..2", "int 1..4")) + "safety idle at worker: attempts + id == id\n"
    assert "not explored: 1 worker, 1 boss with other values of id runaway: violated" in summarize(text)


def test_summary_reports_the_worst_deadline_over_given_values() -> None:
    text = """\
protocol alarm
process node:
    given is_slow: bool
    rung: bool = false
    timer bell: 1 s
    timer gong: 3 s
timed: tick 1 s
network: reliable
on start:
    if is_slow:
        reset gong
    else:
        reset bell
on timeout bell: rung := true
on timeout gong: rung := true
recovers rings within 5 s: rung
check quick: 1 node
"""
    summary = summarize(text)
    assert summary.count("the goal is reached within") == 1
    assert "rings, 1 node: the goal is reached within 3 s" in summary


def test_a_time_limit_during_the_dead_end_argument_gives_unknown(monkeypatch):
    def run_out_of_time(*_):
        raise SearchStoppedError(Status.TIME)

    monkeypatch.setattr(recovers.UnreachabilityAnalysis, "is_unreachable", run_out_of_time)
    found = recovered(model(STALE_CLIENT, "1 client, 1 server, term <= 1"), "is_served", native=False)
    assert (found.stopped, found.holds, found.is_violated) == (Status.TIME, None, False)


@pytest.mark.parametrize("relays", [False, True], ids=["reply", "relayed reply"])
def test_leads_to_requires_delivery_of_replies_to_stale_messages(relays: bool) -> None:
    # Fairness forces a reply to an old ping, and then its delivery, although the reply carries a growing term.
    text = (CASES / "stale_reply.elect").read_text(encoding="utf-8")
    if relays:
        text = edit_spec(
            text,
            ("message newer", "message relay(term: nat)\nmessage newer"),
            (
                "    send newer(term) to p",
                "    send relay(term) to p\non relay(t) from p if t < term:\n    send newer(term) to p",
            ),
        )
    assert run_leads_to(model(text, "2 nodes, term <= 2"), "finishes").reason == Reason.BOUND_BEFORE_GOAL


@pytest.mark.parametrize("healthy", ["<", ">"])
def test_replay_confirms_dead_end_despite_large_other_survivor_sets(healthy: str, monkeypatch) -> None:
    text = f"""\
protocol groups
process node ordered:
    ticks: int 0..20 = 0
    stuck: bool = false
action count if self {healthy} successor(self) and ticks < 20: ticks := ticks + 1
action jam if successor(self) {healthy} self: stuck := true
recovers usable with one node: exists n in node: up(n) and not n.stuck
"""
    found = recovered(model(text, "2 nodes"), "usable")
    assert found.trace is not None
    monkeypatch.setattr(replay, "MAX_STATES", 5)
    assert replay.confirm_violation(found.trace, found.claim).property == "usable"
