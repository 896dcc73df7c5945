"""The stored invariant of `object_lease` proves ordinary edits of it, and no edit that allows two leaders."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.search.own_clauses import prove_from_stored
from oneleader.modelcheck.proof.search.stored_invariants import list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.spec.builtin import list_builtin_specs
from tests.compiler import needs_compiler
from tests.modelcheck.proof.controls_support import SECONDS, assert_refuted, prove_as_written

pytestmark = pytest.mark.slow

EDITS = {
    "other_timeouts": {
        "protocol object_lease": "protocol mine",
        "tick 5 s": "tick 1 s",
        "asked: 10 s": "asked: 3 s",
        "give_up: 15 s": "give_up: 8 s",
        "lease: 30 s": "lease: 12 s",
    },
    "retries_and_early_errors": {
        "network: loss, reordering": "network: loss, duplication, reordering",
        " within 60 s": "",
        "on timeout asked:": "input fail() if waiting:\n    end_request()\n\non timeout asked:",
    },
    "new_field": {
        "message object(etag: nat)": "message object(etag: nat, exists_yet: bool)",
        "send object(etag)": "send object(etag, etag > 0)",
        "on object(e)": "on object(e, exists_yet)",
        "elif e == 0 or": "elif e == 0 and not exists_yet or",
    },
}
BUGS = {
    "short_wait": {"lease: 30 s": "lease: 15 s"},
    "same_body": {"write(seen + 1)                   #": "write(seen) #"},
    "counts_from_the_reply": {"reset give_up since asked": "reset give_up", "lease: 30 s": "lease: 25 s"},
    "accepts_any_reply": {
        "e) from s if waiting and r == request": "e) from s if waiting",
        "channel <= 1": "channel <= 2",
    },
}


def edit(changes):
    text = list_builtin_specs()["object_lease"].read_text(encoding="utf-8")
    for old, new in changes.items():
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    return api.parse(text)


@pytest.mark.exhaustive_cases("new_field", "retries_and_early_errors")
@pytest.mark.parametrize("name", EDITS)
def test_stored_invariant_proves_edit(name):
    proof = prove_from_stored(edit(EDITS[name]), ProofOptions((None,), seconds=SECONDS))
    assert proof is not None and proof.proved
    assert "one_leader" not in proof.not_decided


@pytest.mark.exhaustive_cases("accepts_any_reply")
@needs_compiler
@pytest.mark.parametrize("name", BUGS)
def test_bug_allows_two_leaders(name):
    assert api.check(edit(BUGS[name]), properties=["one_leader"]).counterexample.violated_property == "one_leader"


@pytest.mark.exhaustive_cases("accepts_any_reply", "counts_from_the_reply")
@pytest.mark.parametrize("name", BUGS)
def test_stored_invariant_does_not_prove_bug(name):
    protocol = edit(BUGS[name])
    ((_, clauses),) = list_stored_invariants(protocol)
    assert_refuted(prove_as_written(append_clauses(protocol, clauses), 2))
    assert prove_from_stored(protocol, ProofOptions((2,))) is None
