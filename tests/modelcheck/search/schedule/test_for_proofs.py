"""What only a proof needs is looked for by itself, and does not keep a check from its end."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.combine import combine_answers
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = """protocol p
process node:
    voted_for: node? = none
    votes: set of node = {}
message vote()
action stand if voted_for == none:
    voted_for := self
    votes := {self}
input help(other: node) if voted_for == none:
    voted_for := other
    send vote() to other
on vote() from voter: votes := votes + {voter}
leader if quorum(votes) with token 1
invariant kept: forall vote() from v to c: v.voted_for == c
invariant mine: self in votes implies voted_for == self
reachable somebody_leads: exists n in node: quorum(n.votes)
check small: 3 nodes
"""


def verdict(text: str, options: Options | None = None) -> Verdict:
    protocol = check(Source("p", text))[0]
    return run_check(protocol, protocol.checks[0], options or Options())


def test_proof_only_invariant_is_explored_last_and_separately() -> None:
    found = verdict(TEXT)
    assert found.answer is Answer.HOLDS
    first, last = found.explorations
    assert "kept" not in {one.name for one in first.properties}
    assert [one.name for one in last.properties] == ["kept"]
    assert not last.reductions


def test_selected_proof_only_invariant_is_checked_normally() -> None:
    (found,) = verdict(TEXT, Options(only=frozenset({"kept"}))).explorations
    assert not found.model.for_proofs


def test_proof_only_invariant_violation_is_reported() -> None:
    found = verdict(TEXT.replace("v.voted_for == c", "v.voted_for != c"))
    assert found.answer is Answer.VIOLATED
    assert found.reason.startswith("3 nodes: kept")


def test_incomplete_proof_only_search_holds_with_caveat() -> None:
    found = verdict(TEXT)
    first, last = found.explorations
    answer, reason = combine_answers([first, replace(last, answer=Answer.UNKNOWN)], found.coverage)
    assert answer is Answer.HOLDS
    assert reason.endswith("but the search for the proof-only invariants is incomplete")


def test_interrupted_proof_only_search_leaves_the_check_unknown() -> None:
    found = verdict(TEXT)
    first, last = found.explorations
    assert combine_answers([first, report_unstarted(last.model)], found.coverage)[0] is Answer.UNKNOWN


def test_spent_budget_leaves_only_the_proof_only_model_undecided(monkeypatch) -> None:
    monkeypatch.setattr(budgets, "PROOF_INVARIANT_SECONDS", 0.0)
    monkeypatch.setattr(budgets, "PROOF_INVARIANT_FACTOR", 0)
    results = verdict(TEXT).explorations
    assert [(result.answer, result.is_interrupted) for result in results] == [
        (Answer.HOLDS, False),
        (Answer.UNKNOWN, False),
    ]
