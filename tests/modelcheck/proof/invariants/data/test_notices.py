"""A property about a value that is copied from a message without a term is proved from the origin of that value."""

import pytest

from oneleader import __version__, api
from oneleader.modelcheck.proof import data_proofs, induction, prove
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.invariants.data.notices import declare_origins
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.stored_invariants import save_invariant
from oneleader.modelcheck.proof.stored_attempt import StoredAttempt
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.clauses import format_clauses
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry
from tests.modelcheck.proof.invariants.data.support import ACKED, EDITS, OWN, RUN, search

pytestmark = pytest.mark.slow

HANDLER = "on settled(position) from sender:\n    safe := max(safe, position)\n"
NOTIFIED = ACKED.replace("        safe := lsn\n", "        safe := lsn\n        broadcast settled(lsn)\n")
NOTIFIED = NOTIFIED.replace(
    "forall a, b in node: b.role == leader and b.term >= a.term implies b.lsn >= a.safe",
    "forall a in node: quorum({b in node if b.lsn >= a.safe})",
)
NOTIFIED += f"\nmessage settled(position: nat)\n{HANDLER}"
BUGS = {
    "no quorum": EDITS[1],
    "early notice": ("    lsn := lsn + 1\n", "    lsn := lsn + 1\n    broadcast settled(lsn)\n"),
    "inflated copy": ("max(safe, position)", "position + 1"),
    "value without a notice": ("    lsn := lsn + 1\n", "    lsn := lsn + 1\n    safe := lsn\n"),
}


@pytest.fixture(scope="module")
def proof():
    return search(api.parse(NOTIFIED), (3,))[0][-1]


def test_only_the_origin_is_proved_over_the_original_steps(proof):
    assert proof.proved and OWN not in proof.clauses
    assert is_order_entry(proof.clauses[-2]) and proof.clauses[-1] == "origin_of_safe"


def test_certificate_is_confirmed(proof, tmp_path):
    save_certificate(proof, tmp_path / "certificate", __version__, RUN, CertificateOptions())
    assert api.recheck(tmp_path / "certificate", query_seconds=600.0).exit_status == 0


def prove_with_clauses(text, proof):
    protocol = api.parse(f"{text}\n{format_clauses(proof.inferred)}")
    return induction.prove(protocol, ProofOptions((3,), search=False, seconds=600.0), RUN)


def test_printed_clauses_are_sufficient(proof):
    assert prove_with_clauses(NOTIFIED, proof).proved


def test_property_that_only_an_ordinary_induction_proves_is_not_left_out():
    text = ACKED[: ACKED.index("safety ")].replace("process node:\n", "process node:\n    mark: nat = 0\n")
    text = text.replace("leader if role == leader with token term", "leader if false with token term")
    text += """
message note(value: nat)
action tell: broadcast note(1)
on note(value) from sender: mark := value
safety marks_are_small: mark <= 1
invariant notes_are_small: forall note(value) from a to b: value <= 1
invariant some_term_is_latest: exists n in node: latest(n.term)
"""
    assert induction.prove(api.parse(text), ProofOptions((3,), search=False, seconds=600.0), RUN).proved


def test_liveness_violation_keeps_the_proof_that_another_core_has_found(proof, monkeypatch):
    monkeypatch.setattr(prove, "prove", pytest.fail)
    protocol = api.parse(NOTIFIED)
    task = ProofTask(protocol, protocol, ProofOptions((3,)), use_stored=False)
    task.stored = StoredAttempt(protocol, task.options, (), task.purpose.add_recovery)
    task.stored.safety = proof
    assert prove.prove_only_safety(task, RUN) == (proof, None)


@pytest.mark.parametrize("edit", BUGS.values(), ids=BUGS)
def test_bug_is_not_proved_with_the_clauses_of_its_fix(proof, edit):
    assert edit[0] in NOTIFIED
    assert not prove_with_clauses(NOTIFIED.replace(*edit), proof).proved


def test_edit_starts_from_the_clauses_of_the_last_search(proof, reused_results, monkeypatch):
    save_invariant(api.parse(NOTIFIED), format_clauses(proof.inferred), data_proofs.DATA_CLAUSES)
    monkeypatch.setattr(data_proofs, "_find_invariant", lambda *_: None)
    edited = NOTIFIED.replace("action stand:", "action stand if role != leader:")
    assert search(api.parse(edited), (3,), reuses_invariant=True)[0][-1].proved


def list_origins(handler, claim):
    text = NOTIFIED.replace(HANDLER, handler).replace(
        "    safe: nat = 0\n", "    safe: nat = 0\n    told: bool = false\n"
    )
    origins = declare_origins(api.parse(f"{text}\nsafety is_told: {claim}\n"), ["settled"])
    return [origin.name for origin in origins]


def test_variables_that_are_set_together_share_one_origin():
    together = "on settled(position) from sender if position > safe:\n    safe := position\n    told := true\n"
    apart = "on settled(position) from sender:\n    told := true\n    if position > safe:\n        safe := position\n"
    assert list_origins(together, "told implies safe > 0") == ["origin_of_safe_and_told"]
    assert list_origins(apart, "told implies safe > 0") == ["origin_of_safe", "origin_of_told"]
    assert list_origins(together, "true") == ["origin_of_safe"]


def test_value_that_is_computed_from_no_field_has_no_origin():
    assert list_origins("on settled(position) from sender:\n    safe := lsn\n", "true") == []
