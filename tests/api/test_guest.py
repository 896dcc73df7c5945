"""The API neither forks beside a program's threads nor changes its Z3 parameters."""

import os
from threading import Event, Thread

import pytest
import z3

from oneleader import api
from oneleader.modelcheck.proof.trusted.solvers import open_z3_pool, z3_answer
from tests.compiler import needs_compiler
from tests.released.places import V0_6_0

pytestmark = pytest.mark.slow


@pytest.fixture
def forks(monkeypatch):
    """Run a daemon thread, and yield a list that gets an item for each fork."""
    forks, fork, finished = [], os.fork, Event()
    monkeypatch.setattr(os, "fork", lambda: forks.append(None) or fork())
    thread = Thread(target=finished.wait, daemon=True)
    thread.start()
    yield forks
    finished.set()
    thread.join()


@pytest.fixture
def has_own_parameters():
    """Set Z3's parameters, and yield a function that tells whether they still have those values."""
    own = {"timeout": "654321", "ctrl_c": "false"}
    before = {name: z3.get_param(name) for name in own}
    z3.set_param(**own)
    yield lambda: {name: z3.get_param(name) for name in own} == own
    z3.set_param(**before)


def test_check_does_not_fork(forks):
    assert api.check(api.load("raft"), within="3 nodes, term <= 2", properties=["someone_leads"], jobs=2)
    assert not forks


@pytest.mark.real_solvers
def test_proof_and_its_certificate_leave_the_program_alone(forks, has_own_parameters, tmp_path):
    protocol = api.load(V0_6_0 / "eldest.elect")
    proof = api.prove(protocol, sizes=[2], jobs=2)
    assert proof
    proof.write_certificate(tmp_path / "proof")
    assert api.recheck(tmp_path / "proof", protocol)
    assert not forks
    assert has_own_parameters()


@needs_compiler
def test_comparison_does_not_fork(forks):
    assert api.compare(api.load("raft"), nodes=[2], bounds="term <= 1", trials=2, samples=10, prove=False, jobs=2)
    assert not forks


@pytest.mark.real_solvers
def test_z3_parameters_are_restored_after_overlapping_and_interrupted_calls(has_own_parameters):
    assert z3_answer("(check-sat)", 600) == "sat"
    assert has_own_parameters()
    first, second = open_z3_pool(), open_z3_pool()
    first.__enter__().call(z3_answer, "(check-sat)", 600)
    pool = second.__enter__()
    first.__exit__(None, None, None)
    pool.call(z3_answer, "(check-sat)", 500)
    second.__exit__(KeyboardInterrupt, KeyboardInterrupt(), None)
    assert has_own_parameters()
