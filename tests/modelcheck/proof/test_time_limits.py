"""A deadline stops work that never checks it. The work here would not end by itself, so no test measures time."""

import time
from multiprocessing import active_children
from types import SimpleNamespace

import pytest
from pysat.examples.genhard import PHP

from oneleader.modelcheck.proof import attempts, searches
from oneleader.modelcheck.proof.inference.deadline import DeadlineExceededError, deadline_after, enforce_deadline
from oneleader.modelcheck.proof.inference.relational.search import RelationalInvariant
from oneleader.modelcheck.proof.parallel import map_forked
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.solvers import create_sat_solver, is_satisfiable
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typecheck import load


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
    monkeypatch.setattr(searches, "infer", lambda *_, **__: time.sleep(10_000))
    proof = prove(load(list_builtin_specs()["raft"])[0], ProofOptions((3,), search_seconds=0.5), lambda _: None)
    assert proof.was_out_of_time
    assert not proof.proved


def test_search_time_stops_the_proof_of_a_relational_invariant(monkeypatch):
    search = SimpleNamespace(find_invariant=lambda: RelationalInvariant((), {}))
    monkeypatch.setattr(searches, "RelationalSearch", lambda *_: search)
    monkeypatch.setattr(attempts, "discharge", lambda *_: time.sleep(10_000))
    proof = prove(load(list_builtin_specs()["raft"])[0], ProofOptions((3,), search_seconds=2.0), lambda _: None)
    assert proof.was_out_of_time
    assert not proof.proved
