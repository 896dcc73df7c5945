"""A failed proof suggests clauses that have been model-checked and that close the gap."""

import re
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide.explanations import EXPLANATIONS
from oneleader.modelcheck.proof.explain import counterexamples, suggestions
from oneleader.modelcheck.proof.invariants.relational import frame_clauses
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.search.attempts import make_unattempted_proof
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof
from oneleader.modelcheck.semantics.reference import take_initial_step
from tests.modelcheck.proof.test_user_clauses import SPEC, parse_clause
from tests.paths import ROOT

pytestmark = pytest.mark.slow

STAGES = """protocol stages
process node:
    first: bool = false
    durable second: bool = false
    third: bool = false
action one: first := true
action two if first: second := true
action three if second: third := true
safety in_order: third implies first
check small: 2 nodes
"""


@pytest.fixture(autouse=True)
def without_time_limits(monkeypatch):
    monkeypatch.setattr(suggestions, "SUGGESTION_CHECK_SECONDS", 600.0)
    monkeypatch.setattr("oneleader.modelcheck.base.budgets.EXPLANATION_SECONDS", 600.0)
    monkeypatch.setattr("oneleader.modelcheck.decide.explanations.EXPLANATIONS", EXPLANATIONS[-1:])


def prove(text, size=3):
    return api.prove(api.parse(text), sizes=[size], search=False)


def suggest(text, size=3):
    result = prove(text, size)
    assert result.answer == "unknown"
    return result.to_json()["suggested_clauses"]


def check_clause(body, spec=SPEC, run=DEFAULT_RUN):
    proof = make_unattempted_proof(api.parse(spec), ProofOptions((3,)))
    return suggestions.check_clauses(proof, (ClauseDeclaration("clause", "", parse_clause(body)),), run)


@pytest.mark.exhaustive_cases("loss, duplication, reordering")
@pytest.mark.parametrize("network", ["loss, duplication, reordering", "loss"])
def test_suggestion_completes_the_proof(network):
    text = f"{STAGES}network: {network}\n"
    result = prove(text)
    (clause,) = result.to_json()["suggested_clauses"]
    assert clause in result.to_text()
    assert prove(text + clause).answer == "proved"


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_suggestion_names_the_faults_that_its_check_excluded():
    text = STAGES.replace("in_order:", "in_order without restart:") + "faults: restart\n"
    (clause,) = suggest(text)
    assert " without restart:" in clause
    assert prove(text + clause).answer == "proved"


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_clauses_that_hold_only_in_the_samples_are_replaced(monkeypatch):
    monkeypatch.setattr(frame_clauses, "sample_long_walks", lambda model, _: [take_initial_step(model).state])
    monkeypatch.setattr(suggestions, "_iter_sources", lambda _: [frame_clauses.FrameClauses])
    text = f"{STAGES}network: loss, duplication, reordering\n"
    (clause,) = suggest(text)
    assert prove(text + clause).answer == "proved"


def test_nothing_is_suggested_without_a_check():
    assert suggest(STAGES.replace("check small: 2 nodes\n", "")) == []


def test_nothing_is_suggested_without_time_to_check_it():
    assert check_clause("forall n led with t: n.round > 0").covers_all_checks
    assert check_clause("forall n led with t: n.round > 0", run=DEFAULT_RUN.within(-1)) is None


@pytest.mark.parametrize("limit", [3, 5], ids=["first check", "later check"])
def test_false_clause_is_refuted(limit):
    result = check_clause(f"forall n in node: n.round < {limit}", SPEC + "check large: 2 nodes, round <= 6\n")
    assert result.violated == ("clause",)


def test_smaller_bounds_are_reported_if_no_check_finishes(monkeypatch):
    def explore_small_checks(proof, seconds, run, checks, *arguments):
        small = [check for check in checks if check.rows[0].bounds[0].limit == 1]
        return counterexamples.explore_checks(proof, seconds, run, small, *arguments)

    monkeypatch.setattr(suggestions, "explore_checks", explore_small_checks)
    suggestion = check_clause("forall n led with t: n.round > 0")
    assert [row.bounds[0].limit for row in suggestion.checked_rows] == [1]
    assert not suggestion.covers_all_checks


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_obligation_that_fails_at_every_size_is_listed_once():
    result = api.prove(api.parse(STAGES), sizes=[2, 3, 4], search=False)
    assert " ".join(" ".join(result.summarize()).split()).count("action three") == 1


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize(
    ("spec", "name"),
    [
        ("spec/protocols/raft", "leaders_were_elected"),
        ("spec/protocols/raft", "votes_are_remembered"),
        ("bench/specs/ported/raymond", "one_holds"),
    ],
)
def test_suggestion_replaces_a_deleted_clause(spec, name):
    whole = "\n".join((ROOT / f"{spec}.{suffix}").read_text() for suffix in ("elect", "invariant"))
    text = re.sub(rf"^invariant {name}\b.*\n(?: .*\n)*", "", whole, flags=re.MULTILINE)
    assert prove(text + "".join(suggest(text))).answer == "proved"


def test_clause_that_is_false_at_the_largest_requested_size_is_refuted():
    proof = replace(make_unattempted_proof(api.parse(SPEC), ProofOptions()), sizes=(SizeProof(4, "4 nodes", ()),))
    clause = ClauseDeclaration("clause", "", parse_clause("size({n in node if n.leads}) < 4"))
    assert suggestions.check_clauses(proof, (clause,), DEFAULT_RUN).violated == ("clause",)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_counted_majority_gets_advice_to_use_a_quorum():
    counted = STAGES.replace("if second:", "if second and 2 * size({self}) <= size(node):")
    assert "`quorum(voters)`" in prove(counted).to_text()
    assert "`quorum(voters)`" not in prove(STAGES).to_text()


def test_suggestion_names_the_bounds_that_were_really_checked():
    text = STAGES.replace("process node:", "process node:\n    durable members: set of node = founders")
    text = text.replace("2 nodes", "3 nodes, 2 founders, without duplication")
    output = " ".join(prove(text).to_text().split())
    assert "3 nodes, 2 founders" in output
    assert "without duplication" not in output


def test_suggestion_names_the_default_channel_bound():
    assert "2 nodes, channel <= 2" in " ".join(prove(f"{STAGES}network: loss\n").to_text().split())
