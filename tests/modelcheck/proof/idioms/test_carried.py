"""Messages that carry sets, and processes that may be none, for any number of processes."""

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.questions import instance_of, questions

TOLD = """protocol told

process node:
    known: set of node = {}
    best: node? = none

message tell(known: set of node, best: node?)

action begin if known == {}:
    known := {self}
    best := self

action pass_on if known != {}:
    broadcast tell(known, best)

on tell(s, b) from other:
    known := known + s
    best := b

network: NETWORK

invariant best_is_known: best == none or best in known
invariant knows_itself: known == {} or best != none
invariant what_is_told_was_known: forall tell(s, b) from a to c: s <= a.known and b != none and b in s
"""

NETWORKS = ["loss, duplication, reordering", "reliable"]


@pytest.mark.parametrize("network", NETWORKS)
def test_message_payload_invariant_is_proved(network: str) -> None:
    protocol = check(Source("told.elect", TOLD.replace("NETWORK", network)))[0]
    assert prove(protocol, ProofOptions((2, None), search=False, seconds=60.0)).proved


BROKEN = {
    "known := known + s": ("known := s", "what_is_told_was_known"),
    "best := b": ("best := if b == none then none else other", "best_is_known"),
    "broadcast tell(known, best)": ("broadcast tell({}, best)", "what_is_told_was_known"),
    "    broadcast tell(known, best)": ("    broadcast tell(known, none)", "what_is_told_was_known"),
    "known := {self}": ("known := node - {self}", "best_is_known"),
}


@pytest.mark.parametrize("old", BROKEN)
def test_altered_message_payload_is_refuted(old: str) -> None:
    new, goal = BROKEN[old]
    assert old in TOLD
    text = TOLD.replace("NETWORK", NETWORKS[0]).replace(old, new, 1)
    asked = questions(check(Source("told.elect", text))[0], None)
    texts = [asked.text(key) for key in asked.asked if key[1] == goal]
    assert any(z3_answer(instance_of(one, 2), 20.0) == "sat" for one in texts)
