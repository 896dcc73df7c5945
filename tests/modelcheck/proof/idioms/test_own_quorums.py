"""A quorum that reads a variable is never treated as a fixed family of intersecting sets."""

from pathlib import Path

import pytest

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.common.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.invariants.relational.election_lemmas import iter_quorum_lemmas
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.clauses import append_user_clauses
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.proof.controls_support import assert_refuted, assert_refuted_for_any_size

pytestmark = pytest.mark.slow

LEARNERS = Path(__file__).with_name("learners.elect")
ONE_REPLY = LEARNERS.with_name("learners_with_one_reply.elect")
CLAUSES = LEARNERS.with_suffix(".invariant").read_text(encoding="utf-8").splitlines(keepends=True)


def load_learners(clauses):
    return append_user_clauses(load(LEARNERS)[0], Source("clauses", "".join(clauses)))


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
    assert_refuted(size, refusal="`quorum`")


def test_majority_of_a_stored_set_is_proved_with_the_full_invariant():
    assert prove(load_learners(CLAUSES), ProofOptions((3, None), search=False, seconds=60.0)).proved


@pytest.mark.parametrize(("path", "count"), [(LEARNERS, 1), (list_builtin_specs()["members"], 0)])
def test_search_does_not_count_a_majority_of_members_that_never_change(path, count):
    setting = abstract_quorums(make_untimed_setting(load(path)[0], 3), frozenset())
    assert len(setting.meeting_quorums) == count


def test_vote_that_depends_on_the_members_is_no_appointment():
    assert not any("was sent a vote" in lemma.role for lemma in iter_quorum_lemmas(load(ONE_REPLY)[0], ()))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_first_invariant_for_a_majority_of_founders_holds_for_any_size():
    """With three processes, one vote would make a majority, and the invariant would rely on that."""
    lines = []
    options = ProofOptions((3, 4, None), seconds=120.0, search_seconds=3600.0)
    assert prove(load(ONE_REPLY)[0], options, RunContext(report=lines.append)).proved
    assert sum(line.startswith("found a candidate") for line in lines) == 1


def test_nothing_is_proved_without_the_clause_that_makes_quorums_intersect():
    assert CLAUSES[0].startswith("invariant same_voters")
    assert_refuted_for_any_size(load_learners(CLAUSES[1:]), load_learners(CLAUSES), size=3)
