"""Recovery proofs run in another process while a `leads_to` is checked, and that changes no result."""

from __future__ import annotations

import errno
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from multiprocessing import active_children, current_process

import pytest

from oneleader import api
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness import check
from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.models import build_models
from oneleader.spec.typechecking.overrides import check_from
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

EMERGES, GIVES_UP, HAS_LEADER = "a_leader_emerges", "a_leader_that_nobody_answers_gives_up", "there_is_a_leader"
TWO_CORES = Limits(threads=2)


@dataclass(frozen=True)
class ChildProver:
    """Proves one property, but only outside the process `parent_pid`."""

    parent_pid: int

    def __call__(self, model, claim):
        return os.getpid() != self.parent_pid and claim.name == EMERGES


@pytest.fixture(autouse=True)
def _hide_threads_of_other_tests(monkeypatch):
    list_threads = threading.enumerate
    earlier = set(list_threads()) - {threading.current_thread()}
    monkeypatch.setattr(threading, "enumerate", lambda: [thread for thread in list_threads() if thread not in earlier])


def kill_own_process(model, claim):
    os.kill(os.getpid(), signal.SIGKILL)


def wait_forever(model, claim):
    signal.pause()


def check_raft(prover, limits=TWO_CORES, *, has_short_searches=True):
    protocol = api.load("raft")
    (model,) = build_models(protocol, check_from("2 nodes, term <= 2", protocol, "--within"), Options())
    results = check.check_liveness(
        model, limits, ALL, native=True, prover=prover, is_large=True, has_short_searches=has_short_searches
    )
    return {result.claim.name: result for result in results}


def test_results_keep_their_order_and_unproved_properties_are_searched():
    results = check_raft(ChildProver(os.getpid()))
    assert list(results) == [EMERGES, GIVES_UP, HAS_LEADER]
    assert all(result.holds for result in results.values())
    assert (results[EMERGES].is_proved, results[GIVES_UP].is_proved) == (True, False)


@pytest.mark.parametrize(
    ("limits", "has_short_searches"),
    [(Limits(threads=1), True), (Limits(threads=2, seconds=600), True), (Limits(threads=2), False)],
    ids=["one core", "time limit", "long searches"],
)
def test_proofs_stay_in_this_process(limits, has_short_searches):
    assert not check_raft(ChildProver(os.getpid()), limits, has_short_searches=has_short_searches)[EMERGES].is_proved


def test_daemonic_process_runs_the_proofs_itself(monkeypatch):
    monkeypatch.setattr(current_process(), "daemon", True)
    assert_proofs_run_in_this_process()


def test_proofs_run_in_this_process_if_it_cannot_fork(monkeypatch):
    def refuse_fork():
        raise OSError(errno.EAGAIN, os.strerror(errno.EAGAIN))

    monkeypatch.setattr(os, "fork", refuse_fork)
    assert_proofs_run_in_this_process()


def assert_proofs_run_in_this_process():
    results = check_raft(lambda _, claim: claim.name == EMERGES)
    assert list(results) == [EMERGES, GIVES_UP, HAS_LEADER]
    assert all(result.holds for result in results.values())
    assert results[EMERGES].is_proved


def test_program_with_its_own_threads_is_not_forked():
    with ThreadPoolExecutor(1) as pool:
        assert not pool.submit(check_raft, ChildProver(os.getpid())).result()[EMERGES].is_proved
        assert not check_raft(ChildProver(os.getpid()))[EMERGES].is_proved


def test_search_decides_if_the_prover_dies():
    results = check_raft(kill_own_process)
    assert all(result.holds for result in results.values())
    assert not results[EMERGES].is_proved


def test_interrupt_stops_the_prover_and_decides_nothing(monkeypatch):
    monkeypatch.setattr(
        check, "_check_property", lambda _, claim, *__, **___: check.make_stopped_result(claim, Status.CANCELLED)
    )
    children = set(active_children())
    (result,) = check_raft(wait_forever).values()
    assert result.stopped is Status.CANCELLED
    assert not result.holds
    assert set(active_children()) == children
