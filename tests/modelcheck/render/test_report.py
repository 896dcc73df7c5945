"""What a verdict in words says of a check that looks twice at one size, and of what was found first."""

from oneleader.modelcheck.render.report import report
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.timed import HOLDING

APART = HOLDING["lease with pauses"]


def verdict(text: str) -> Verdict:
    protocol, _ = check(Source("timed.elect", text))
    return run_check(protocol, protocol.checks[0], Options())


def test_report_distinguishes_explorations_by_faults() -> None:
    """They differ in their faults alone."""
    (with_pauses, without) = [
        line for line in report(verdict(APART)).splitlines() if line.startswith("  2 clients, 1 owner, ")
    ]
    assert with_pauses == "  2 clients, 1 owner, channel <= 1: holds within bounds"
    assert without == "  2 clients, 1 owner, channel <= 1, without pause: violated"


def test_report_shows_excluded_faults_for_single_property() -> None:
    protocol, _ = check(Source("timed.elect", APART))
    said = report(run_check(protocol, protocol.checks[0], Options(only=frozenset({"one_holds"}))))
    assert "  2 clients, 1 owner, channel <= 1, without pause: violated\n" in said
    assert "    safety one_holds  violated, assuming no pause\n" in said


def test_report_shows_declared_bound_of_constant_variable() -> None:
    still = "protocol still\nprocess node:\n    term: nat = 0\ncheck small: 1 node, term <= 2\n"
    assert "  1 node, term <= 2: " in report(verdict(still))


TWO = """
protocol two
process client:
    done: bool = false
    timer lease: 4 s
process server:
    done: bool = false
    timer lease: 5 s
timed: tick 1 s, pause 1500 ms, delay 700 ms
network: loss
faults: pause
on start at client:
    reset lease
on start at server:
    reset lease
on timeout lease at client:
    done := true
on timeout lease at server:
    done := true
safety either at client: done or not done
check small: 1 client, 1 server
"""


def test_report_rounds_limits_to_ticks_and_qualifies_timers() -> None:
    said = report(verdict(TWO))
    assert "a pause lasts at most 2 s (1.5 s in whole ticks)" in said
    assert "a message takes at most 1 s (700 ms in whole ticks)" in said
    assert "the timer `client.lease` expires after 4 s, `server.lease` after 5 s" in said


def test_report_warns_that_time_may_stop_at_a_bound() -> None:
    counts = APART.replace("    holds: bool", "    n: nat = 0\n    holds: bool").replace(
        "    holds := true", "    n := n + 1\n    holds := true"
    )
    said = report(verdict(counts.replace("check small: 2 clients", "check small: n <= 1, 1 client")))
    assert "the bound n <= 1 was reached; runs that exceed it are not covered, and time may stop at it" in said


def test_report_marks_violated_invariant_as_proof_helper() -> None:
    """It may be there for a proof only, and is no promise of the protocol."""
    wrong = APART.replace("reachable asleep", "invariant never: forall c in client: not c.holds\nreachable asleep")
    said = report(verdict(wrong))
    assert (
        "never is an `invariant`, a lemma for proofs, so the safety properties may still hold; to check "
        "only those, pass" in said
    )
    assert "--property who_pauses_is_up" in said
    assert "is an `invariant`" not in report(verdict(APART.replace("implies up(c)", "implies not c.holds")))


VOTES = """
protocol votes
process node:
    votes: set of node = {}
action lead if not quorum(votes):
    votes := votes + {self}
safety few: size(votes) <= 1
check small: 2, 3 nodes
"""


def test_report_warns_if_no_check_exceeds_three_nodes() -> None:
    """Only where it holds, counts votes, and no check of the spec has more."""
    said = "  no check has more than 3 nodes, but some quorum bugs need at least 4 nodes to appear\n"
    assert said in report(verdict(VOTES))
    assert said not in report(verdict(VOTES + "check large: 4 nodes\n"))
    assert said not in report(verdict(VOTES.replace("quorum(votes)", "self in votes")))
    assert said not in report(verdict(VOTES.replace("<= 1", "< 1")))
