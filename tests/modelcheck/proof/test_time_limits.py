"""A deadline stops work that never checks it. The work here would not end by itself, so no test measures time."""

import time
from multiprocessing import active_children
from types import SimpleNamespace

import pytest
from pysat.examples.genhard import PHP

from oneleader import api
from oneleader.modelcheck.proof import attempts, counterexamples, discharge, searches
from oneleader.modelcheck.proof.inference.deadline import DeadlineExceededError, deadline_after, enforce_deadline
from oneleader.modelcheck.proof.inference.search import Invariant
from oneleader.modelcheck.proof.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.parallel import map_forked
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.scope import resolve_assumptions
from oneleader.modelcheck.proof.solvers import create_sat_solver, is_satisfiable
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typecheck import load
from tests.modelcheck.proof.test_previous_invariant import SPEC as STAGES


@pytest.mark.parametrize("solver_name", ["glucose4", "cadical153"])
def test_deadline_stops_a_sat_solver(solver_name):
    with (
        create_sat_solver(PHP(30).clauses, solver_name) as solver,
        pytest.raises(DeadlineExceededError),
        enforce_deadline(deadline_after(0.1)),
    ):
        is_satisfiable(solver)


def test_deadline_kills_forked_workers():
    before = set(active_children())
    with pytest.raises(DeadlineExceededError), enforce_deadline(deadline_after(0.3)):
        map_forked(time.sleep, [10_000, 10_000, 10_000])
    assert set(active_children()) <= before


def test_ctrl_c_is_not_mistaken_for_the_deadline():
    with pytest.raises(KeyboardInterrupt), enforce_deadline(deadline_after(10_000)):
        raise KeyboardInterrupt


def test_search_time_stops_a_search_that_ignores_its_deadline(monkeypatch):
    monkeypatch.setattr(searches, "InvariantSearch", lambda *_, **__: time.sleep(10_000))
    proof = prove(load(list_builtin_specs()["raft"])[0], ProofOptions((3,), search_seconds=0.5), lambda _: None)
    assert proof.was_out_of_time
    assert not proof.proved


def test_search_time_stops_the_proof_of_a_relational_invariant(monkeypatch):
    search = SimpleNamespace(find_invariant=lambda: Invariant((), {}))
    monkeypatch.setattr(searches, "InvariantSearch", lambda *_: search)
    monkeypatch.setattr(attempts, "discharge", lambda *_: time.sleep(10_000))
    proof = prove(load(list_builtin_specs()["raft"])[0], ProofOptions((3,), search_seconds=2.0), lambda _: None)
    assert proof.was_out_of_time
    assert not proof.proved


def test_refuted_invariant_is_explained_after_the_search_time_is_over(monkeypatch):
    def propose_and_run_out_of_time(attempts):
        attempts.prove(ProposedInvariant((), ("in_order",)), attempts.assumptions, 60.0)
        raise DeadlineExceededError

    monkeypatch.setattr("oneleader.modelcheck.proof.prove._run_searches", propose_and_run_out_of_time)
    monkeypatch.setattr(counterexamples, "MIN_CTI_SECONDS", 600.0)
    options = ProofOptions((2,), search_deadline=deadline_after(-10.0))
    proof = prove(api.parse(STAGES), options, lambda _: None)
    failure = counterexamples.explain_failed_proof(proof, options, lambda _: None)
    assert proof.was_out_of_time
    assert (failure.is_real, len(failure.trace)) == (False, 1)


def test_fixed_sizes_stay_proved_if_time_runs_out_for_any_number(monkeypatch):
    def prove_fixed_size(ask, size, *arguments, prove_size=discharge.prove_size):
        if size.size is None:
            raise DeadlineExceededError
        return prove_size(ask, size, *arguments)

    def propose(attempts):
        attempts.prove(ProposedInvariant((), ("in_order", "ordered"), {}), attempts.assumptions, 60.0)

    monkeypatch.setattr(discharge, "prove_size", prove_fixed_size)
    monkeypatch.setattr("oneleader.modelcheck.proof.prove._run_searches", propose)
    spec = api.parse(STAGES + "safety ordered: second implies first\n")
    proof = prove(spec, ProofOptions((2, None, 3)), lambda _: None)
    assert proof.was_out_of_time
    assert [size.proved for size in proof.sizes] == [True, False, True]


def test_goal_that_is_false_at_a_fixed_size_is_not_solved_for_any_number(monkeypatch):
    monkeypatch.setattr(discharge, "retry_any_size", lambda *_: pytest.fail("a false goal was retried"))
    spec, options = api.parse(STAGES), ProofOptions((2, None))
    assumptions = resolve_assumptions(spec, None, None)

    def give_up_from_now_on(_):
        monkeypatch.setattr("oneleader.modelcheck.proof.solver_queue.z3_answers", lambda *_: [("unknown", ())])

    sizes = attempts.discharge_sizes(spec, ["in_order"], options, assumptions, lambda _: None, {}, give_up_from_now_on)
    fixed, general = ([result.file.name for result in size.answers if result.answer == "sat"] for size in sizes)
    assert fixed == general != []


def test_attempt_with_the_given_clauses_is_reported_after_the_search_time_is_over(monkeypatch):
    def run_out_of_time(_):
        raise DeadlineExceededError

    monkeypatch.setattr("oneleader.modelcheck.proof.prove._run_searches", run_out_of_time)
    spec = api.parse(STAGES + "invariant ordered: second implies first\ninvariant few: size(node) <= 4\n")
    proof = prove(spec, ProofOptions((3, 5), search_deadline=deadline_after(-10.0)), lambda _: None)
    assert proof.was_out_of_time
    assert [size.proved for size in proof.sizes] == [True, False]


def test_search_without_a_candidate_shows_where_the_smallest_size_fails(monkeypatch):
    def run_out_of_time(_):
        raise DeadlineExceededError

    monkeypatch.setattr("oneleader.modelcheck.proof.prove._run_searches", run_out_of_time)
    general, fixed = prove(api.parse(STAGES), ProofOptions((None, 2)), lambda _: None).sizes
    assert general.refused
    assert "sat" in {result.answer for result in fixed.answers}


def test_smallest_size_stays_proved_if_the_fallback_runs_out_of_time(monkeypatch):
    def run_out_of_time(*_):
        raise DeadlineExceededError

    def prove_fixed_size(ask, size, *arguments, prove_size=discharge.prove_size):
        return (prove_size if size.size else run_out_of_time)(ask, size, *arguments)

    monkeypatch.setattr("oneleader.modelcheck.proof.prove._run_searches", run_out_of_time)
    monkeypatch.setattr(discharge, "prove_size", prove_fixed_size)
    spec = api.parse(STAGES + "safety ordered: second implies first\n")
    assert [size.proved for size in prove(spec, ProofOptions((2, None)), lambda _: None).sizes] == [True, False]


def test_given_clauses_are_preferred_to_a_worse_inferred_invariant(monkeypatch):
    def propose(attempts):
        return attempts.prove(ProposedInvariant((), ("in_order",)), attempts.assumptions, 60.0)

    monkeypatch.setattr("oneleader.modelcheck.proof.prove._run_searches", propose)
    spec = api.parse(STAGES + "invariant ordered: second implies first\ninvariant few: size(node) <= 4\n")
    assert [size.proved for size in prove(spec, ProofOptions((3, 5)), lambda _: None).sizes] == [True, False]
