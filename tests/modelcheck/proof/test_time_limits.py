"""A deadline stops each kind of work in a proof. The work here would not end by itself, so no test measures time."""

import math
import time
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace
from multiprocessing import active_children
from types import SimpleNamespace

import pytest
from pysat.examples.genhard import PHP

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.decide.explanations import explain_failed_proof
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof import prove as driver
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.invariants.common.search import Invariant
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search import attempts, searches
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, is_satisfiable
from oneleader.modelcheck.proof.trusted.solving import discharge
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.proof.search.test_previous_invariant import SPEC as STAGES

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("solver_name", ["glucose4", "cadical153"])
def test_deadline_stops_a_sat_solver(solver_name):
    with create_sat_solver(PHP(30).clauses, solver_name) as solver, pytest.raises(OutOfTimeError):
        is_satisfiable(solver, run=DEFAULT_RUN.within(0.1))


def test_deadline_kills_forked_workers():
    before = set(active_children())
    with pytest.raises(OutOfTimeError):
        map_forked(time.sleep, [10_000, 10_000, 10_000], DEFAULT_RUN.within(0.3))
    assert set(active_children()) <= before


def replace_searches(monkeypatch, work=lambda *_: None, *, runs_out_of_time=True):
    """Make `work` the only search for an invariant. It has no deadline, but the clock may then be past every one."""

    def attempt(attempts, run):
        work(attempts, run.without_deadline())
        if runs_out_of_time:
            for module in (driver, induction):
                monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=lambda: math.inf))
        return Reason.INCONCLUSIVE

    search = SimpleNamespace(is_slow=False, description="", attempt=attempt)
    monkeypatch.setattr(induction, "plan_searches", lambda *_: [search])


def propose(*clauses, needs=None):
    def work(attempts, run):
        with suppress(OutOfTimeError):
            attempts.prove(ProposedInvariant((), clauses, needs), attempts.assumptions, run)

    return work


def test_search_time_stops_a_search(monkeypatch):
    monkeypatch.setattr(searches, "InvariantSearch", lambda *arguments: arguments[-1].wait(Future()))
    proof = prove(load(list_builtin_specs()["raft"])[0], ProofOptions((3,), search_seconds=0.5))
    assert proof.was_out_of_time
    assert not proof.proved


def test_search_time_stops_the_proof_of_a_relational_invariant(monkeypatch):
    search = SimpleNamespace(find_invariant=lambda *_: Invariant((), {}))
    monkeypatch.setattr(searches, "InvariantSearch", lambda *_: search)
    monkeypatch.setattr(attempts, "discharge", lambda *arguments, **_: arguments[-1].wait(Future()))
    proof = prove(load(list_builtin_specs()["raft"])[0], ProofOptions((3,), search_seconds=2.0))
    assert proof.was_out_of_time
    assert not proof.proved


@pytest.mark.usefixtures("without_learned_clauses")
def test_refuted_invariant_is_explained_after_the_search_time_is_over(monkeypatch):
    replace_searches(monkeypatch, propose("in_order"))
    monkeypatch.setattr(counterexamples, "MIN_CTI_SECONDS", 600.0)
    options = ProofOptions((2,), seconds=60.0)
    proof = prove(api.parse(STAGES), options)
    failure = explain_failed_proof(proof, replace(options, search_deadline=-math.inf))
    assert proof.was_out_of_time
    assert (failure.is_real, len(failure.trace)) == (False, 1)


def test_fixed_sizes_stay_proved_if_time_runs_out_for_any_number(monkeypatch):
    def prove_fixed_size(ask, size, *arguments, prove_size=discharge.prove_size):
        if size.size is None:
            raise OutOfTimeError
        return prove_size(ask, size, *arguments)

    monkeypatch.setattr(discharge, "prove_size", prove_fixed_size)
    replace_searches(monkeypatch, propose("in_order", "ordered", needs={}))
    spec = api.parse(STAGES + "safety ordered: second implies first\n")
    proof = prove(spec, ProofOptions((2, None, 3)))
    assert proof.was_out_of_time
    assert [size.proved for size in proof.sizes] == [True, False, True]


def test_goal_that_is_false_at_a_fixed_size_is_not_solved_for_any_number(monkeypatch):
    monkeypatch.setattr(discharge, "retry_any_size", lambda *_: pytest.fail("a false goal was retried"))
    spec, options = api.parse(STAGES), ProofOptions((2, None))
    assumptions = resolve_assumptions(spec, None, None)

    def give_up_from_now_on(_):
        monkeypatch.setattr(
            "oneleader.modelcheck.proof.trusted.solving.solver_queue.z3_answers", lambda *_: [("unknown", ())]
        )

    sizes = attempts.discharge_sizes(spec, ["in_order"], options, assumptions, DEFAULT_RUN, {}, give_up_from_now_on)
    fixed, general = ([result.file.name for result in size.answers if result.answer == "sat"] for size in sizes)
    assert fixed == general != []


def test_attempt_with_the_given_clauses_is_reported_after_the_search_time_is_over():
    spec = api.parse(STAGES + "invariant ordered: second implies first\ninvariant few: size(node) <= 4\n")
    proof = prove(spec, ProofOptions((3, 5), search_deadline=-math.inf))
    assert proof.was_out_of_time
    assert [size.proved for size in proof.sizes] == [True, False]


@pytest.mark.usefixtures("without_learned_clauses")
def test_search_without_a_candidate_shows_where_the_smallest_size_fails(monkeypatch):
    replace_searches(monkeypatch)
    general, fixed = prove(api.parse(STAGES), ProofOptions((None, 2))).sizes
    assert general.refused
    assert "sat" in {result.answer for result in fixed.answers}


def test_smallest_size_stays_proved_if_the_fallback_runs_out_of_time(monkeypatch):
    def run_out_of_time(*_):
        raise OutOfTimeError

    def prove_fixed_size(ask, size, *arguments, prove_size=discharge.prove_size):
        return (prove_size if size.size else run_out_of_time)(ask, size, *arguments)

    replace_searches(monkeypatch)
    monkeypatch.setattr(discharge, "prove_size", prove_fixed_size)
    spec = api.parse(STAGES + "safety ordered: second implies first\n")
    assert [size.proved for size in prove(spec, ProofOptions((2, None))).sizes] == [True, False]


def test_given_clauses_are_preferred_to_a_worse_inferred_invariant(monkeypatch):
    replace_searches(monkeypatch, propose("in_order"), runs_out_of_time=False)
    spec = api.parse(STAGES + "invariant ordered: second implies first\ninvariant few: size(node) <= 4\n")
    assert [size.proved for size in prove(spec, ProofOptions((3, 5))).sizes] == [True, False]
