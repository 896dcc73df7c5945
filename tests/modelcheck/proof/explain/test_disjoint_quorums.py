"""If quorums do not intersect at some size, a failed proof for any number of nodes says so."""

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.decide import refutation

pytestmark = pytest.mark.slow

TEXT = """protocol zones
process node:
    given zone: east | west | north
    votes: set of node = {{}}
    leads: bool = false
message vote()
define quorum(s: set of node): 2 * size(s) > size(node) or {}
on vote() from voter:
    votes := votes + {{voter}}
    leads := quorum(votes)
leader if leads with token 1
check small: 1 node
"""
OTHER_ZONES = "exists a, b in s: a.zone != zone and b.zone != zone and a.zone != b.zone"


@pytest.fixture(autouse=True)
def _skip_model_checking(monkeypatch):
    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)
    monkeypatch.setattr(refutation, "explore_requested_sizes", lambda *_, **__: None)
    monkeypatch.setattr(budgets, "BRIEF_SEARCH_SECONDS", 3600.0)


def prove(alternative, size):
    return api.prove(api.parse(TEXT.format(alternative)), sizes=[size], search=False, query_seconds=0.5, jobs=1)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize(
    ("alternative", "answer"), [("size(s) >= 3", "violated"), (OTHER_ZONES, "unknown")], ids=["shared", "own"]
)
def test_disjoint_quorums_are_named_instead_of_asking_for_clauses(alternative, answer):
    result = prove(alternative, "any")
    assert result.answer == answer
    assert result.to_json()["reason"].startswith("6 nodes: two quorums do not intersect")
    assert "--clauses" not in result.to_text()


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_other_sizes_are_not_blamed():
    assert "intersect" not in prove(OTHER_ZONES, 3).to_json()["reason"]
