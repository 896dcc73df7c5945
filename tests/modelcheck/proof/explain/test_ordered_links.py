"""A clause about the messages on ordered links gets its counterexample to induction."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.diagnosis import check_own_clauses
from oneleader.modelcheck.proof.explain import clause_check
from oneleader.modelcheck.proof.explain.clause_check import ClauseStatus
from oneleader.modelcheck.proof.search.attempts import ProofOptions

pytestmark = pytest.mark.slow


def test_clause_about_ordered_links_has_a_counterexample(monkeypatch):
    monkeypatch.setattr(clause_check, "QUERY_SECONDS", 600.0)
    monkeypatch.setattr(clause_check, "CLAUSE_DRAWING_SECONDS", 600.0)
    text = Path(__file__).with_name("ticket_queue.elect").read_text(encoding="utf-8")
    clause = "invariant covered: forall pong(t) from g to h: h.armed(give_up) and t == h.mine implies g.is_head(h)\n"
    results = check_own_clauses(api.parse(text + clause), ProofOptions((2,)), DEFAULT_RUN)
    result = next(result for result in results if result.name == "covered")
    assert (result.status, result.failure is None) == (ClauseStatus.BROKEN, False)
