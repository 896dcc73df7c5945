"""A quorum that reads a variable is never treated as a fixed family of intersecting sets."""

from pathlib import Path

import pytest

from oneleader.modelcheck.proof.inferred_clauses import append_user_clauses
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.scope import make_untimed_setting
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check, load

LEARNERS = Path(__file__).with_name("learners.elect")
CLAUSES = LEARNERS.with_suffix(".invariant").read_text(encoding="utf-8").splitlines(keepends=True)


def prove_learners(clauses, seconds=60.0):
    protocol = append_user_clauses(load(LEARNERS)[0], Source("clauses", "".join(clauses)))
    return prove(protocol, ProofOptions((3, None), search=False, seconds=seconds)).sizes


@pytest.mark.parametrize(
    "path",
    [LEARNERS, list_builtin_specs()["members"], list_builtin_specs()["production_members"]],
    ids=lambda p: p.stem,
)
def test_dynamic_quorum_is_no_quorum_system(path):
    assert "quorum" not in make_untimed_setting(load(path)[0], None).quorum_systems


def test_dynamic_quorum_other_than_a_majority_is_rejected_for_any_size():
    text = LEARNERS.read_text().replace("2 * size(s & voters) > size(voters)", "3 * size(s & voters) > size(voters)")
    (size,) = prove(check(Source("learners", text))[0], ProofOptions((None,), search=False)).sizes
    assert not size.proved
    assert "`quorum`" in size.refused


def test_majority_of_a_stored_set_is_proved_with_the_full_invariant():
    three, any_number = prove_learners(CLAUSES)
    assert three.proved
    assert any_number.proved


@pytest.mark.slow
def test_nothing_is_proved_without_the_clause_that_makes_quorums_intersect():
    assert CLAUSES[0].startswith("invariant same_voters")
    three, any_number = prove_learners(CLAUSES[1:], seconds=2.0)
    assert any(obligation.answer == "sat" for obligation in three.answers)
    assert not any_number.proved
