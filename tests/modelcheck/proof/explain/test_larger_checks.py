"""If a proof is requested for a larger size, the search for a violation adds one process to the spec's own checks."""

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.decide.derived_checks import list_larger_checks, list_shallow_checks
from oneleader.modelcheck.proof import prove
from oneleader.spec.protocol import Bound
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

TEXT = "protocol p\nprocess node:\n    leads: bool = false\ncheck small: 2, 3 nodes\n"
UNCHECKED = """protocol p
process node:
    term: nat = 4
    leads: bool = false
action lead:
    term := term + 1
    leads := true
leader if leads with token term
"""


@pytest.mark.parametrize(
    ("asked", "explored"),
    [((3, 4, 5, None), [4]), ((3, None), [4]), ((4,), [4]), ((3,), [])],
)
def test_extra_process_is_checked_only_for_larger_proof_sizes(
    asked: tuple[int | None, ...], explored: list[int]
) -> None:
    protocol = check(Source("p.elect", TEXT))[0]
    assert [row.sizes[0][0] for one in list_larger_checks(protocol, asked) for row in one.rows] == explored


@pytest.mark.parametrize(("requested", "size"), [((3, 4, 5, None), 3), ((None,), 3), ((5,), 3), ((1, 2), 2)])
def test_spec_without_checks_gets_a_small_one(requested: tuple[int | None, ...], size: int) -> None:
    (derived,) = list_shallow_checks(api.parse(UNCHECKED), requested)
    assert [(row.sizes, row.bounds) for row in derived.rows] == [(((size,),), (Bound("node", "term", 6),))]


def test_bug_in_a_spec_without_checks_is_found_before_any_proof(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(budgets, "BRIEF_SEARCH_SECONDS", 600.0)
    monkeypatch.setattr(budgets, "PREFLIGHT_CHECK_SECONDS", 600.0)
    monkeypatch.setattr(prove, "prove", lambda *_: pytest.fail("a proof was attempted"))
    result = api.prove(api.parse(UNCHECKED), use_stored=False)
    assert result.answer == "violated"
    assert result.counterexample.violated_property == "one_leader_per_token"
