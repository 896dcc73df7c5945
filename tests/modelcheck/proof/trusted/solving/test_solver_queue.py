"""Solver queries in a thread pool and on a cluster."""

import re
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from oneleader import api
from oneleader.modelcheck.base.ray_cluster import ClusterError
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import Z3Pool, open_z3_pool
from oneleader.modelcheck.proof.trusted.solving import solver_queue
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.proof.trusted.solving.size_solver import is_proved_from, solve_obligations
from tests.modelcheck.proof.controls_support import expect_refutation
from tests.modelcheck.proof.search.test_previous_invariant import SPEC as STAGES


def test_worker_with_different_z3_version_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    with ThreadPoolExecutor(1) as pool:

        def elsewhere(*call):
            monkeypatch.setattr(solver_queue, "z3_version", lambda: "z3 1.0")
            return pool.submit(*call)

        monkeypatch.setattr(solver_queue, "submit_to_cluster", elsewhere)
        with pytest.raises(ClusterError, match=rf"{re.escape(socket.gethostname())} has z3 1\.0"):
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


def test_script_that_timed_out_is_solved_again_only_with_more_time(monkeypatch: pytest.MonkeyPatch) -> None:
    limits = []
    monkeypatch.setattr(solver_queue, "z3_answers", lambda _, seconds, __: limits.append(seconds) or [("unknown", ())])
    with ThreadPoolExecutor(1) as pool:
        queue = solver_queue.SolverQueue(Z3Pool(pool, DEFAULT_RUN), 10.0)
        for seconds in (2.0, 2.0, 1.0, 5.0, 5.0):
            assert queue.submit("(check-sat)", seconds).result()[0] == [("unknown", ())]
            pool.submit(int).result()  # The worker records a timeout after it has set the result.
    assert limits == [2.0, 5.0]


def test_goal_that_was_proved_alone_stays_proved_for_the_same_hypotheses(monkeypatch: pytest.MonkeyPatch) -> None:
    protocol = api.parse(STAGES + "invariant ordered: second implies first\n")
    size = SizeProblem(2, make_setting(protocol, 2, resolve_assumptions(protocol)), ("in_order", "ordered"))
    step = size.obligations[-1]
    with open_z3_pool() as pool:
        queue = solver_queue.SolverQueue(pool, 600.0)
        assert is_proved_from(queue, size, step, "in_order", ("in_order", "ordered"))
        with expect_refutation():
            assert not is_proved_from(queue, size, step, "in_order", ("in_order",))
        monkeypatch.setattr(solver_queue, "z3_answers", lambda *_: [("unknown", ())])

        def list_open(*hypotheses: str) -> tuple[str, ...]:
            uses = {item.name: {"in_order": hypotheses} for item in size.obligations}
            return solve_obligations(queue, size, uses, {}, {})[-1].open

        assert list_open("in_order", "ordered") == ()
        assert list_open("in_order") == ("in_order",)
