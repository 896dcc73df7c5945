"""Limits on the CPU time of native code that cannot be interrupted."""

import ctypes
import itertools
import os
import select
import signal
import sys
import time
from concurrent.futures.process import BrokenProcessPool

import pytest

from oneleader.modelcheck.base.cpu_limit import CpuLimitError, NoResultError, call_in_child, limit_cpu
from oneleader.modelcheck.base.executor import process_pool


def test_limit_ends_native_code_that_holds_the_gil():
    def spin():
        with limit_cpu(0.02):
            sum(itertools.repeat(0))

    with pytest.raises(CpuLimitError):
        call_in_child(spin)


def test_limit_counts_neither_waiting_nor_work_after_its_block():
    def work():
        with limit_cpu(0.2):
            time.sleep(0.3)
        return signal.getitimer(signal.ITIMER_PROF)

    assert call_in_child(work) == (0, 0)


def test_exception_reaches_the_caller():
    with pytest.raises(NoResultError) as raised:
        call_in_child(lambda: 1 / 0)
    assert isinstance(raised.value.__cause__, ZeroDivisionError)


def test_killed_process_is_not_a_timeout():
    with pytest.raises(BrokenProcessPool):
        call_in_child(lambda: os.kill(os.getpid(), signal.SIGKILL))


def block_in_child(writer):
    def block():
        with_gil = ctypes.PyDLL(None)
        with_gil.write(writer, b"started", 7)
        with_gil.sleep(120)
        with_gil.write(writer, b"survived", 8)

    call_in_child(block)


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, the process runs until its limit")
def test_child_ends_with_a_killed_worker():
    reader, writer = os.pipe()
    with os.fdopen(reader, "rb") as pipe:
        with process_pool(1) as pool:
            pool.submit(block_in_child, writer)
            os.close(writer)
            select.select([pipe], [], [])
        assert pipe.read() == b"started"
