"""`prove` tries the invariant of the previous version of a spec first, and proves it again."""

import multiprocessing

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.decide import refutation
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.stored_invariants import load_previous_invariant, save_invariant
from oneleader.modelcheck.proof.trusted.solving import size_solver
from oneleader.report import certificates
from tests.modelcheck.proof.controls_support import assert_refuted
from tests.modelcheck.proof.invariants.counters.specs import MINIMAL, ONE_REQUEST
from tests.paths import ROOT
from tests.sizing.compare.made import is_proved, prove_sizes

pytestmark = pytest.mark.slow

SPEC = """protocol stages

process node:
    first: bool = false
    second: bool = false
    third: bool = false

action one:
    first := true

action two if first:
    second := true

action three if second:
    third := true

safety in_order: third implies first

check quick: 1 node
"""


@pytest.fixture(autouse=True)
def _enable_reuse(monkeypatch, tmp_path):
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "1")
    monkeypatch.setattr(earlier_runs, "cache_directory", lambda: tmp_path)


@pytest.fixture
def _without_cheap_search(monkeypatch):
    """Let a broken spec reach the stored invariants."""
    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)


def prove(text, **options):
    """Return the answer, and whether the previous invariant was tried and a search ran."""
    lines = []
    answer = api.prove(api.parse(text), sizes=[2], progress=lines.append, **options).answer
    return answer, any("previous proof" in line for line in lines), any("searching" in line for line in lines)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_previous_invariant_replaces_the_search_unless_it_is_declined():
    assert prove(SPEC) == ("proved", False, True)
    assert prove(SPEC.replace("action one", "action begin")) == ("proved", True, False)
    assert prove(SPEC, use_stored=False) == ("proved", False, True)


def test_invariant_of_a_fresh_search_is_saved():
    prove(SPEC, use_stored=False)
    assert prove(SPEC) == ("proved", True, False)


@pytest.mark.parametrize("clause", ["second implies first", "false"])
@pytest.mark.usefixtures("_without_cheap_search")
def test_previous_invariant_does_not_prove_a_broken_spec(clause):
    # The spec's own check has too few nodes to find the violation.
    broken = SPEC.replace("third implies first", "size({n in node if n.third}) <= 1")
    save_invariant(api.parse(broken), f"invariant saved: {clause}\n")
    assert prove(broken)[:2] == ("violated", True)


@pytest.mark.usefixtures("_without_cheap_search")
def test_previous_invariant_does_not_skip_the_later_checks():
    spec = SPEC + "recovers few: size({n in node if n.third}) <= 3\ncheck larger: 4 nodes\n"
    save_invariant(api.parse(spec), "invariant saved: (third implies second) and (second implies first)\n")
    lines = []
    result = api.prove(api.parse(spec), sizes=[2, 4], progress=lines.append)
    assert result.counterexample.violated_property == "few"
    assert any("previous proof" in line for line in lines)
    smaller = api.prove(api.parse(spec), sizes=[2])
    assert (smaller.answer, smaller.warnings) == ("proved", ())


def test_sizes_that_the_previous_invariant_proves_survive_a_search_that_runs_out_of_time():
    assert prove(SPEC)[0] == "proved"
    broken_above_three = SPEC.replace("action two if first:", "action two if first or size(node) > 3:")
    result = api.prove(api.parse(broken_above_three), sizes=[3, 4], search_seconds=1e-9)
    assert result.answer != "proved"
    assert [size.proved for size in result.proof.sizes] == [True, False]


def test_second_proof_starts_from_the_hypotheses_of_the_first(monkeypatch):
    first = api.prove(api.parse(SPEC), sizes=["any"]).proof
    with monkeypatch.context() as patch:
        # Unsat cores are requested only for goals that have no known hypotheses.
        patch.setattr(size_solver, "parse_core", lambda _: pytest.fail("a goal was solved with all hypotheses"))
        patch.setattr(own_clauses, "_are_own_clauses_inductive", lambda *_: True)
        second = api.prove(api.parse(SPEC), sizes=["any"], jobs=1).proof
    assert second.proved
    assert second.sizes[0].uses.items() >= first.sizes[0].uses.items()


def test_proof_on_another_core_has_the_same_result_and_progress():
    prove(SPEC)
    outcomes = []
    for jobs in (1, 2):
        lines = []
        result = api.prove(api.parse(SPEC), sizes=[2, "any"], jobs=jobs, progress=lines.append).to_json()
        outcomes.append((result["answer"], result["invariant"], [line for line in lines if "obligations" in line]))
    assert outcomes[0] == outcomes[1]
    assert outcomes[0][0] == "proved"
    assert not multiprocessing.active_children()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_comparison_uses_the_previous_invariant():
    def compare():
        return prove_sizes(api.parse(SPEC), (2,), DEFAULT_RUN, is_required=False)

    assert compare() == ()
    prove(SPEC)
    assert is_proved(api.parse(SPEC), compare(), 2)


def test_report_uses_the_previous_invariant(monkeypatch):
    api.prove(api.parse(SPEC))
    monkeypatch.setattr("oneleader.modelcheck.proof.prove.prove", lambda *_: pytest.fail("the search was repeated"))
    assert certificates.build_certificate(api.parse(SPEC), DEFAULT_RUN) is not None


def test_previous_invariant_is_given_up_after_the_search_time(monkeypatch):
    prove(SPEC)
    protocol = api.parse(SPEC)
    previous = load_previous_invariant(protocol)
    expired = ProofOptions((2,), search_deadline=0.0)
    assert own_clauses.prove_from_stored(protocol, expired, previous=previous).proved
    monkeypatch.setattr(own_clauses, "STORED_SECONDS", -1.0)
    assert own_clauses.prove_from_stored(protocol, expired, previous=previous) is None


def test_invariant_for_fixed_sizes_is_tried_only_briefly_for_any_number(monkeypatch):
    prove(SPEC)
    monkeypatch.setattr(own_clauses, "GENERALIZED_SECONDS", -1.0)
    protocol = api.parse(SPEC)
    previous = load_previous_invariant(protocol)
    assert own_clauses.prove_from_stored(protocol, ProofOptions((3,)), previous=previous).proved
    assert own_clauses.prove_from_stored(protocol, ProofOptions((None,)), previous=previous) is None


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    "text",
    [ONE_REQUEST, (ROOT / "tests" / "modelcheck" / "proof" / "idioms" / "shapes" / "paxos_lease.elect").read_text()],
    ids=["counter", "lease"],
)
def test_previous_invariant_of_a_counter_or_a_lease_replaces_the_search(text, monkeypatch):
    monkeypatch.setattr(own_clauses, "STORED_SECONDS", 1800.0)
    results = []
    for _ in range(2):
        lines = []
        result = api.prove(api.parse(text), sizes=[3], search_seconds=1800, progress=lines.append)
        results.append((result.answer, any("searching for an inductive" in line for line in lines)))
    assert results == [("proved", True), ("proved", False)]
    compared = prove_sizes(api.parse(text), (3,), DEFAULT_RUN, is_required=False)
    assert is_proved(api.parse(text), compared, 3)


def test_previous_invariant_does_not_prove_a_counter_on_a_network_that_duplicates(monkeypatch):
    assert api.prove(api.parse(MINIMAL), sizes=[3], recovery_seconds=0.01).answer == "proved"
    duplicating = MINIMAL.replace("loss, reordering", "loss, duplication, reordering")
    options = ProofOptions((3,), seconds=120.0, search_seconds=3600.0, reuses_invariant=True, learns_clauses=False)
    monkeypatch.setattr(induction, "plan_searches", lambda *_: [])
    assert_refuted(induction.prove(api.parse(duplicating), options))
