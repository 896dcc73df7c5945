"""Invariants of facts are found, and proved from their text; of what is wrong there is none."""

import pytest

from oneleader.modelcheck.proof.find.deadline import FOREVER
from oneleader.modelcheck.proof.find.facts.lemmas import passes_values_on
from oneleader.modelcheck.proof.find.facts.search import related
from oneleader.modelcheck.proof.prove import Wanted, prove
from oneleader.modelcheck.proof.scope import setting_of
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check, load
from tests.modelcheck.proof.find.facts.kept_value import PROTOCOL, TEXT
from tests.paths import ROOT

ELECTIONS = ROOT / "bench/elections"
PATIENT = Wanted((3, None), seconds=120.0, search_seconds=3600.0)


def found_in(text):
    protocol = check(Source("changed.elect", text))[0]
    return related({size: setting_of(protocol, size) for size in (1, 3)}, frozenset(), lambda _: None, FOREVER)


def test_elections_without_values_are_left_to_the_other_search():
    assert passes_values_on(PROTOCOL)
    assert not passes_values_on(load(ROOT / "spec/protocols/raft.elect")[0])


@pytest.mark.slow
def test_what_is_found_is_proved_for_any_number():
    proof = prove(PROTOCOL, PATIENT, lambda _: None)
    assert proof.proved
    assert "done_so_enough_keepers" in proof.clauses


@pytest.mark.slow
def test_nothing_is_found_where_a_number_may_fall():
    assert found_in(TEXT.replace(" if b > kept_in", "")) is None


@pytest.mark.slow
def test_flexible_paxos_is_proved_without_help():
    assert prove(load(ELECTIONS / "flexible_paxos.elect")[0], PATIENT, lambda _: None).proved


@pytest.mark.slow
@pytest.mark.parametrize(
    ("right", "wrong"),
    [(" and best in {0, v}", ""), ("2 * size(s) >= size(node)", "4 * size(s) >= size(node)")],
    ids=["a proposer takes no notice", "quorums do not meet"],
)
def test_nothing_is_found_for_a_wrong_paxos(right, wrong):
    text = (ELECTIONS / "flexible_paxos.elect").read_text(encoding="utf-8")
    assert right in text
    assert found_in(text.replace(right, wrong)) is None
