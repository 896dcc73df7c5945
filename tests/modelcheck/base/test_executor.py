"""The shared process pool returns results in order, and never leaves a worker behind."""

import os
import signal
import subprocess
import sys
import time
from concurrent.futures.process import BrokenProcessPool
from itertools import count, islice
from multiprocessing import active_children, get_context
from threading import Barrier, Thread, current_thread, main_thread

import pytest

from oneleader.modelcheck.base import executor
from oneleader.modelcheck.base.executor import process_pool
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.base.threads import allow_fork_beside_own_threads
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from tests.paths import ROOT

pytestmark = pytest.mark.slow

ORPHANS = """
import os, time
from oneleader.modelcheck.base import executor
from oneleader.modelcheck.base.executor import process_pool
with process_pool(2) as pool:
    pool.submit(time.sleep, 10_000)
    pool.submit(int).result()
    os.kill(os.getpid(), 9)
"""


def test_map_keeps_the_order():
    with process_pool(2) as pool:
        assert list(pool.map(pow, range(50), [2] * 50)) == [number**2 for number in range(50)]


def test_leaving_the_block_stops_running_and_queued_calls():
    before = set(active_children())
    with process_pool(2) as pool:
        assert next(pool.map(time.sleep, [0, *[10_000] * 50])) is None
    assert set(active_children()) <= before


def test_ctrl_c_while_the_pool_starts_raises_keyboard_interrupt(monkeypatch):
    start_thread = Thread.start

    def interrupt_and_start(thread):
        if current_thread() is main_thread() and os.getpid() == parent_pid:
            signal.raise_signal(signal.SIGINT)
        start_thread(thread)

    parent_pid, before = os.getpid(), set(active_children())
    monkeypatch.setattr(Thread, "start", interrupt_and_start)
    previous_handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt), process_pool(1) as pool:
            pool.submit(time.sleep, 10_000)
    finally:
        signal.signal(signal.SIGINT, previous_handler)
    assert set(active_children()) <= before


def _exit_abruptly():
    os._exit(1)  # `make coverage` replaces this function with one that cannot be pickled.


def test_dead_worker_raises_instead_of_hanging():
    with process_pool(1) as pool, pytest.raises(BrokenProcessPool):
        pool.submit(_exit_abruptly).result()


def test_workers_exit_when_their_parent_is_killed():
    # The output pipe closes only when every worker has exited.
    run = subprocess.run([sys.executable, "-c", ORPHANS], cwd=ROOT, capture_output=True, timeout=120, check=False)
    assert run.returncode == -9


def test_map_yields_results_without_scheduling_every_call(monkeypatch):
    monkeypatch.setattr(executor, "MAX_SCHEDULED_CALLS", 4)
    with process_pool(2) as pool:
        assert list(islice(pool.map(abs, count()), 20)) == list(range(20))


def write_part_of_a_result(results: int, signal_when_written: int) -> None:
    os.write(results, (1000).to_bytes(4, "big"))
    os.write(signal_when_written, b"x")
    signal.pause()


@pytest.mark.timeout(60)
def test_pool_ends_while_a_worker_is_sending_its_result():
    reader, writer = os.pipe()
    with os.fdopen(reader, "rb") as written, os.fdopen(writer, "wb"), process_pool(1) as pool:
        future = pool.submit(write_part_of_a_result, pool._executor._result_queue._writer.fileno(), writer)
        assert written.read(1) == b"x"
    assert isinstance(future.exception(), BrokenProcessPool)


def test_pool_spares_a_child_that_the_program_started_meanwhile():
    child = get_context("fork").Process(target=time.sleep, args=(600,))
    try:
        with process_pool(1) as pool:
            with allow_fork_beside_own_threads():
                child.start()
            assert pool.submit(abs, -1).result() == 1
        child.terminate()
        child.join()
        assert child.exitcode == -signal.SIGTERM
    finally:
        child.kill()


def test_two_threads_map_different_functions():
    both_started, results = Barrier(2), {}

    class Items(list):
        def __iter__(self):
            both_started.wait()
            return super().__iter__()

    def multiply(factor):
        results[factor] = map_forked(lambda number: factor * number, Items([1, 2]), DEFAULT_RUN)

    threads = [Thread(target=multiply, args=(factor,)) for factor in (10, 100)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert results == {10: [10, 20], 100: [100, 200]}
