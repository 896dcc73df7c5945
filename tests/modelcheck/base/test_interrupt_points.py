"""Ctrl-C at any call or return in a library that holds locks or native memory causes neither a hang nor a crash."""

import itertools
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from oneleader.modelcheck.base.executor import process_pool
from oneleader.modelcheck.base.run import DEFAULT_RUN, POLL_INTERVAL_SECONDS
from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.native.compilation import build
from oneleader.modelcheck.native.compilation.compiler_process import run_compiler
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, open_z3_pool
from oneleader.modelcheck.proof.trusted.solving import solver_queue
from oneleader.modelcheck.sharded.worker_pool import LocalPool
from tests.support.commands import cli_environment
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.slow

LIBRARIES = ("/threading.py", "/subprocess.py", "/concurrent/futures/", "/pysat/")


def work(*_):
    time.sleep(POLL_INTERVAL_SECONDS)
    return []


def wait_for_compiler(interrupt):
    with run_compiler(["sleep", str(POLL_INTERVAL_SECONDS)], Path("log")) as process:
        interrupt(lambda: build._wait_for(process, DEFAULT_RUN.within(TIMEOUT_SECONDS)))


def wait_for_z3(interrupt):
    solver_queue.z3_answers = work
    with open_z3_pool() as pool:
        queue = solver_queue.SolverQueue(pool, TIMEOUT_SECONDS)
        interrupt(lambda: queue.wait(queue.submit("")))


def wait_for_process(interrupt):
    with process_pool(1) as pool:
        results = pool.map(work, [0])
        interrupt(lambda: next(results))


def wait_for_shard(interrupt):
    with LocalPool(1) as pool:
        pool.workers[0].work = work
        interrupt(lambda: pool.results(pool.call(0, "work"), lambda: None))


def delete_sat_solver(interrupt):
    with create_sat_solver([(1, 2)]) as solver:
        interrupt(solver.delete)


def interrupt_everywhere(scenario):
    """Repeat a scenario with Ctrl-C at another point each time, and return the number of points."""
    points = set()

    def send_at_new_point(frame, event, _):
        point = (event, frame.f_code, frame.f_lineno, frame.f_back.f_code, frame.f_back.f_lineno)
        is_in_library = any(name in frame.f_code.co_filename for name in LIBRARIES)
        # Python handles signals when a function starts, and after a built-in function has returned.
        if event in ("call", "c_return") and is_in_library and point not in points:
            points.add(point)
            sys.setprofile(None)
            signal.raise_signal(signal.SIGINT)

    def interrupt(action):
        sys.setprofile(send_at_new_point)
        action()
        sys.setprofile(None)

    for count in itertools.count():
        try:
            scenario(interrupt)
        except KeyboardInterrupt:
            continue
        assert count == len(points), "an interrupt was lost"
        break
    return len(points)


@pytest.mark.parametrize(
    "scenario", [wait_for_compiler, wait_for_z3, wait_for_process, wait_for_shard, delete_sat_solver]
)
def test_interrupt_at_any_point_unwinds_cleanly(scenario, tmp_path):
    # A hang or a crash must not affect the other tests. Finalizers would discard the exception.
    call = f"tests.interrupt_everywhere(tests.{scenario.__name__})"
    command = [sys.executable, "-c", f"import gc, {__name__} as tests; gc.disable(); print({call})"]
    result = subprocess.run(
        command,
        cwd=tmp_path,
        env=cli_environment(),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
        check=False,
    )
    assert (result.returncode, result.stderr) == (0, "")
    assert int(result.stdout) > 0


def test_error_in_a_protected_block_does_not_hide_an_interrupt():
    def time_out():
        signal.raise_signal(signal.SIGINT)
        raise TimeoutError

    with pytest.raises(KeyboardInterrupt), defer_interrupts():
        time_out()
    with pytest.raises(TimeoutError), defer_interrupts():
        raise TimeoutError
