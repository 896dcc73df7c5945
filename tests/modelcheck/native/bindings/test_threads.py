"""Threads that check the same model at the same time do not affect each other."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from threading import Barrier

import pytest

from oneleader import api
from oneleader.modelcheck.native.compilation.build import UNOPTIMISED, build, load
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

COUNTER_SOURCE = '__attribute__((visibility("default"))) int increment(void) { static int count; return ++count; }'
THREADS = 3


def run_concurrently(function):
    barrier = Barrier(THREADS)

    def run(_):
        barrier.wait()
        return function()

    with ThreadPoolExecutor(THREADS) as pool:
        return list(pool.map(run, range(THREADS)))


def test_each_thread_has_its_own_global_variables():
    path = build(COUNTER_SOURCE, UNOPTIMISED)
    assert run_concurrently(lambda: [load(path).increment() for _ in range(2)]) == [[1, 2]] * THREADS


def test_concurrent_liveness_checks_match_a_single_check():
    def check_raft():
        (verdict,) = api.check(api.load("raft"), within="3 nodes, term <= 3").verdicts
        (exploration,) = verdict.explorations
        return [replace(result, seconds=0.0) for result in exploration.liveness]

    assert run_concurrently(check_raft) == [check_raft()] * THREADS
