"""Long attempts of cvc5, in which each query has a process and a limit on its CPU time."""

import itertools
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from oneleader.modelcheck.proof.trusted import solvers
from oneleader.modelcheck.proof.trusted.solvers import BEGIN, END, cvc5_answer, cvc5_answers, cvc5_proofs

pytestmark = [pytest.mark.slow, pytest.mark.real_solvers]

PIGEONS, HOLES = range(15), range(14)
PIGEONHOLE = "\n".join(
    [
        *(f"(declare-const p{pigeon}h{hole} Bool)" for pigeon in PIGEONS for hole in HOLES),
        *(f"(assert (or {' '.join(f'p{pigeon}h{hole}' for hole in HOLES)}))" for pigeon in PIGEONS),
        *(
            f"(assert (not (and p{first}h{hole} p{second}h{hole})))"
            for hole in HOLES
            for first, second in itertools.combinations(PIGEONS, 2)
        ),
    ]
)
"""Resolution needs hours to refute this."""
FALSE, TRUE = "(assert (< x x))", "(assert (< 0 x))"


def write_script(*queries):
    return "(set-logic ALL)(declare-const x Int)" + "".join(f"{BEGIN}{query}(check-sat){END}" for query in queries)


@pytest.fixture(autouse=True)
def only_long_attempts(monkeypatch):
    monkeypatch.setattr(solvers, "CVC5_SHORT_SECONDS", 0.0)
    monkeypatch.setattr(solvers, "CVC5_STRATEGIES", ((1.0, {}),))


def test_timeout_leaves_the_other_answers_in_place():
    script = write_script(FALSE, PIGEONHOLE, TRUE, FALSE)
    assert cvc5_answers(script, 0.5) == ["unsat", "unknown (TIMEOUT)", "sat", "unsat"]


@pytest.mark.parametrize("malformed", ["(assert y)", f"{FALSE}(check-sat)"])
def test_malformed_query_confirms_nothing(malformed):
    answers = cvc5_answers(write_script(FALSE, malformed, TRUE), 30)
    assert [answer.partition(":")[0] for answer in answers] == ["error"] * 3


def test_proof_reaches_the_caller():
    results = cvc5_proofs(write_script(FALSE, TRUE), 30)
    assert [(answer, bool(proof)) for answer, proof in results] == [("unsat", True), ("sat", False)]


@pytest.mark.parametrize("call", ["os.fork", "Thread.start", "Mailbox.put"])
def test_query_is_answered_if_the_system_refuses_a_resource(call, monkeypatch):
    def refuse(*_):
        raise OSError

    monkeypatch.setattr(f"oneleader.modelcheck.base.jobs.{call}", refuse)
    assert cvc5_answer(f"(set-logic ALL)(declare-const x Int){FALSE}(check-sat)", 30) == "unsat"


def test_query_ends_although_cvc5_ignores_its_limit(monkeypatch):
    cvc5 = solvers.import_solver("cvc5")

    def overrun(*_):
        deadline = time.process_time() + 3
        while time.process_time() < deadline:
            pass
        return "unsat"

    query = SimpleNamespace(isNull=lambda: False, getCommandName=lambda: "check-sat", invoke=overrun)
    end = SimpleNamespace(isNull=lambda: True)
    monkeypatch.setattr(cvc5, "InputParser", lambda _: Mock(nextCommand=Mock(side_effect=[query, end])))
    assert cvc5_answers("(check-sat)", 0.05) == ["unknown (TIMEOUT)"]
