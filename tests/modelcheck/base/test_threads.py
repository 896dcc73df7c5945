"""Forks beside Oneleader's own threads, and what replaces them beside those of a program."""

import _thread
import os
import time
import warnings
from concurrent.futures.process import BrokenProcessPool
from threading import Event, Thread

import pytest

from oneleader.modelcheck.base.executor import portable_pool
from oneleader.modelcheck.base.jobs import can_fork, start_job
from oneleader.modelcheck.base.run import RunCancelledError, RunContext
from oneleader.modelcheck.base.threads import is_fork_safe
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.solvers import open_z3_pool
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=2)


@pytest.fixture
def foreign_thread(monkeypatch):
    monkeypatch.setattr(os, "fork", lambda: pytest.fail("forked beside a thread"))
    finished = Event()
    thread = Thread(target=finished.wait, daemon=True)
    thread.start()
    yield
    finished.set()
    thread.join()


def test_threads_of_pytest_and_of_the_solver_allow_a_fork_without_a_warning():
    with warnings.catch_warnings(record=True, action="always", category=DeprecationWarning) as caught:
        assert can_fork(RUN)
        with start_job(lambda send, run: send(can_fork(run)), RUN) as job:
            assert list(job.follow(RUN)) == [True]
        with open_z3_pool(RUN) as pool:
            assert map_forked(lambda _: os.getppid(), [1], RUN) == [pool.call(os.getpid)]
            assert map_forked(lambda _: os.getppid(), [1], RUN) == [os.getpid()]
    assert caught == []


def test_thread_that_threading_does_not_know_prevents_a_fork():
    finished = Event()
    _thread.start_new_thread(finished.wait, ())
    try:
        eventually(lambda: not is_fork_safe())
    finally:
        finished.set()
    eventually(is_fork_safe)


def test_work_that_needs_a_fork_runs_here_and_can_be_cancelled(foreign_thread):
    assert not can_fork(RUN)
    with start_job(lambda *_: None, RUN) as job:
        assert job is None
    assert map_forked(lambda _: os.getpid(), [1], RUN) == [os.getpid()]
    run = RunContext(cancellation=Event())
    with pytest.raises(RunCancelledError):
        map_forked(lambda _: run.cancellation.set(), [1, 2], run)


def test_spawned_worker_passes_on_results_errors_and_its_death(foreign_thread):
    with portable_pool(1, RUN) as pool:
        assert list(pool.map(abs, [-1, -2, -3])) == [1, 2, 3]
        assert isinstance(pool.submit(int, "x").exception(), ValueError)
        assert isinstance(pool.submit(os._exit, 1).exception(), BrokenProcessPool)
        assert isinstance(pool.submit(abs, 1).exception(), BrokenProcessPool)


def test_busy_spawned_worker_ends_with_its_pool(foreign_thread):
    with portable_pool(1, RUN) as pool:
        worker = pool.submit(os.getpid).result()
        eventually(pool.submit(time.sleep, 10_000).running)
    with pytest.raises(ProcessLookupError):
        os.kill(worker, 0)
