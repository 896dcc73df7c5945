"""The other work waits for the job of the prover only while that can pay off."""

import time
from contextlib import ExitStack

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.schedule.background_proof import BackgroundProof
from tests.modelcheck.search.schedule.proofs_support import make_safety_proof
from tests.support.waiting import eventually

SPEC = api.parse("protocol lamps\nprocess node:\n    is_lit: bool = true\nsafety lit: is_lit\ncheck large: 4 nodes\n")
MODELS = plan_models(SPEC, SPEC.checks[0], Options())


class StillWaitingError(Exception):
    pass


@pytest.fixture
def start(monkeypatch):
    """Provide a function that starts a job which never ends, and waits for its first result."""
    monkeypatch.setattr("threading.enumerate", list)  # The test runner has threads.

    def start_job(*, is_solved, sizes):
        def attempt(_run, on_solved):
            if is_solved:
                on_solved()
            yield make_safety_proof(SPEC, sizes, ("failure", "lit"))
            time.sleep(3600)

        proof, run = BackgroundProof(), RunContext(jobs=2)
        proof.start(attempt, MODELS, run, cleanup, may_search=False)
        next(iter(proof.wait(run)))
        return proof

    with ExitStack() as cleanup:
        yield start_job


def stop_waiting(_may_block):
    raise StillWaitingError


def test_head_start_ends_while_the_solver_works(start):
    start(is_solved=False, sizes=(3,)).give_head_start(0, RunContext(on_poll=stop_waiting))


def test_head_start_lasts_through_the_self_checks(start):
    with pytest.raises(StillWaitingError):
        start(is_solved=True, sizes=(3,)).give_head_start(0, RunContext(on_poll=stop_waiting))


def test_core_is_free_once_every_model_is_proved(start):
    assert start(is_solved=True, sizes=(3,)).needs_core
    proof = start(is_solved=True, sizes=(4,))
    eventually(proof.watch(MODELS))
    assert (proof.is_running, proof.needs_core) == (True, False)
