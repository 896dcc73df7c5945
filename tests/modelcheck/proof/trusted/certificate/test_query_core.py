"""Z3's core makes a query smaller, but cannot change cvc5's answer."""

import pytest

from oneleader.modelcheck.proof.trusted.certificate import query_core

QUERY = """(set-logic ALL)
(declare-fun x () Int)
(declare-const t/0 Bool) (assert (= t/0 (<= x 1)))
(declare-const t/1 Bool) (assert (= t/1 (not t/0)))
(declare-const t/2 Bool) (assert (= t/2 (<= x 9)))
(assert t/0)
(assert t/2)
(assert t/1)
(check-sat)
"""
SATISFIABLE = QUERY.replace("(assert t/0)\n", "")


@pytest.fixture(autouse=True)
def shrink_every_query(monkeypatch):
    monkeypatch.setattr(query_core, "MIN_CHARACTERS", 0)


def test_core_omits_unneeded_assertions_and_their_definitions():
    lines = QUERY.split("\n")
    selected = query_core._select_lines(lines, query_core._find_core(lines, 60.0))
    assert selected.split("\n") == [line for line in lines if "t/2" not in line]


@pytest.mark.parametrize("core", [(), (5,), range(9)], ids=str)
def test_wrong_core_does_not_change_the_answer(core, monkeypatch):
    monkeypatch.setattr(query_core, "_find_core", lambda *_: frozenset(core))
    assert [query_core.answer_with_core(text, 60.0) for text in (QUERY, SATISFIABLE)] == ["unsat", "sat"]
