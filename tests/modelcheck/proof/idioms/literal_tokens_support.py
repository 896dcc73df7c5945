"""Specs and helpers that `test_literal_tokens.py` shares with other test modules."""

from tests.paths import ROOT

ELECTION = (ROOT / "bench/specs/ported/simple_election.elect").read_text(encoding="utf-8")
INVARIANT = {
    "promises_are_kept": "forall promise() from a to p: a.promised == p",
    "counted_was_sent": "forall p in proposer: forall a in p.promises: a.promised == p",
    "a_quorum_is_behind_it": "forall n led with t: quorum({a in acceptor if a.promised == n})",
    "who_led_leads": "forall n led with t: n.is_leader",
}
