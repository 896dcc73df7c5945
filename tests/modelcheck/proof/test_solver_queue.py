"""Solver queries in a thread pool and on a cluster."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from oneleader.modelcheck.base.ray_cluster import ClusterError
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof import solver_queue
from oneleader.modelcheck.proof.solvers import Z3Pool


def test_worker_with_different_z3_version_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    with ThreadPoolExecutor(1) as pool:

        def elsewhere(*call):
            monkeypatch.setattr(solver_queue, "z3_version", lambda: "z3 1.0")
            return pool.submit(*call)

        monkeypatch.setattr(solver_queue, "submit_to_cluster", elsewhere)
        with pytest.raises(ClusterError, match=r"a machine in the cluster has z3 1\.0"):
            solver_queue.SolverQueue(Z3Pool(pool, RunContext(is_on_cluster=True)), 1.0).submit("(check-sat)").result()


def test_script_in_a_reused_context_inherits_nothing() -> None:
    header = "(set-logic ALL)(declare-sort node 0)(declare-const a Bool)"
    contradiction = f"{header}(define-fun b () Bool false)(assert b)(check-sat)"
    satisfiable = f"{header}(define-fun b () Bool true)(assert (and a b))(check-sat)"
    scripts = [contradiction, contradiction, satisfiable, contradiction, "(assert b)(check-sat)", contradiction]
    with ThreadPoolExecutor(1) as pool:
        ask = solver_queue.SolverQueue(Z3Pool(pool, DEFAULT_RUN), 600.0)
        answers = [ask.submit(text, reuses_context=True).result()[0][0][0] for text in scripts]
    assert [answer.split()[0] for answer in answers] == ["unsat", "unsat", "sat", "unsat", "(error", "unsat"]
