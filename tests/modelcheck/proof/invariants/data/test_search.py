"""The search for clauses about data proves a correct election unaided, and nothing about a broken one."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.native.bindings import random_walk
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.data_proofs import prove_data_properties
from oneleader.modelcheck.proof.invariants.data.hypotheses import derive_needs
from oneleader.modelcheck.proof.invariants.data.messages import DataFlow
from oneleader.modelcheck.proof.invariants.data.source import DataClauses
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions, make_setting
from oneleader.modelcheck.proof.search.searches import make_search_settings
from oneleader.modelcheck.proof.trusted.clauses import format_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from tests.paths import ROOT

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=1)
ACKED = Path(__file__).with_name("acked.elect").read_text(encoding="utf-8")
MATCHING = Path(__file__).with_name("matching.elect").read_text(encoding="utf-8")
OWN = "nothing_is_lost"


@pytest.fixture(scope="module", autouse=True)
def _lift_budgets():
    with pytest.MonkeyPatch.context() as patch:
        for name in ("DATA_SEARCH_SECONDS", "DATA_EXTENSION_SECONDS", "DATA_PROOF_SECONDS"):
            patch.setattr(budgets, name, 3600.0)
        patch.setattr(own_clauses, "HYPOTHESES_SECONDS", 3600.0)
        yield


def search(protocol, sizes):
    """Return the proofs that the search emits, and its lines of progress."""
    proofs, lines = [], []
    attempts = Attempts(protocol, ProofOptions(sizes, seconds=600.0), resolve_assumptions(protocol))
    prove_data_properties(attempts, proofs.append, RunContext(jobs=1, report=lines.append))
    return proofs, lines


@pytest.fixture(scope="module")
def proofs():
    return search(api.parse(ACKED), (3, 4))[0]


def test_each_size_is_proved_in_turn(proofs):
    assert [[size.proved for size in proof.sizes] for proof in proofs] == [[True, False], [True, True]]
    assert [OWN in proof.not_decided for proof in proofs] == [True, False]


def test_saved_clauses_are_proved_again_with_derived_hypotheses(proofs, monkeypatch):
    monkeypatch.setattr(own_clauses, "_has_quorums_of_messages", lambda _: True)
    protocol, lines = api.parse(f"{ACKED}\n{format_clauses(proofs[-1].inferred)}"), []
    options = ProofOptions((4,), search=False, seconds=600.0)
    assert induction.prove(protocol, options, RunContext(jobs=1, report=lines.append)).proved
    assert any("which clauses each goal needs" in line for line in lines)


def test_ctrl_c_during_the_first_walks_ends_the_search(monkeypatch):
    monkeypatch.setattr(random_walk, "run_cancellable", lambda *_: Status.CANCELLED.value)
    with pytest.raises(KeyboardInterrupt):
        search(api.parse(ACKED), (3,))


def test_no_hypotheses_are_derived_for_clauses_that_are_not_inductive():
    protocol = api.parse(ACKED)
    assert derive_needs([make_setting(protocol, 3, resolve_assumptions(protocol))], (OWN,), RUN) is None


@pytest.mark.parametrize(
    "edit", [(" and position >= lsn", ""), ("if quorum(holders):", "if peer == self:")], ids=["stale vote", "no quorum"]
)
def test_broken_election_is_not_proved(edit):
    assert edit[0] in ACKED
    assert search(api.parse(ACKED.replace(*edit)), (3,))[0] == []


def test_logs_match_only_if_followers_ignore_old_leaders():
    assert search(api.parse(MATCHING), (3,))[0][-1].proved
    assert search(api.parse(MATCHING.replace("sender if t == term and", "sender if")), (3,))[0] == []


def test_length_of_a_log_is_not_a_term():
    flow = DataFlow(api.parse(MATCHING), ())
    assert {("node", "log_1"), ("node", "log_size")} & flow.terms == {("node", "log_1")}


def test_missing_compiler_only_skips_the_search(monkeypatch):
    monkeypatch.setenv("ONELEADER_CC", "no-such-compiler")
    found, lines = search(api.parse(ACKED), (3,))
    assert (found, "native engine" in lines[-1]) == ([], True)


def test_messages_of_the_pre_vote_are_left_out():
    flow = DataFlow(api.load(ROOT / "docs/examples/consumer/clean_handover.elect"), ())
    names = {message.name for message in flow.messages}
    assert names >= {"request_vote", "vote", "take_over"}
    assert names.isdisjoint(("ask", "yes", "newer"))


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["postgresql/failover", "log_store/freshest", "consumer/clean_handover"])
def test_example_is_proved_without_its_clauses(name):
    assert search(api.load(ROOT / f"docs/examples/{name}.elect"), (3, 4, 5))[0][-1].proved


LARGE_LITERAL = "action raise_ttl if ttl < 3 and ttl < 60000: ttl := ttl + 1"
WIDE_MESSAGE = """message wide(a: node?, b: node?, c: node?, d: node?, e: node?, f: node?, g: node?, h: node?)
action spread if role == leader:
    owner := self
    broadcast wide(owner, owner, owner, owner, owner, owner, owner, owner)
on wide(a, b, c, d, e, f, g, h) from sender if b == c and d == e and f == g and g == h: owner := a
safety one_owner: forall a, b in node: a.owner == b.owner or a.term != b.term"""


@pytest.mark.parametrize(
    ("variable", "addition"),
    [("ttl: int 1..3 = 1", LARGE_LITERAL), ("owner: node? = none", WIDE_MESSAGE)],
    ids=["large literal", "wide message"],
)
def test_unsupported_spec_is_refused_before_any_search(variable, addition):
    text = ACKED.replace("process node:\n", f"process node:\n    {variable}\n")
    protocol = api.parse(f"{text}\n{addition}\n")
    settings = make_search_settings(protocol, resolve_assumptions(protocol))
    with pytest.raises(UnprovableError):
        DataClauses((), settings, RUN)
