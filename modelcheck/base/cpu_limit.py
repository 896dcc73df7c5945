"""Limit the CPU time of native code that holds the GIL and cannot be interrupted, by running it in a forked process."""

import ctypes
import os
import signal
import sys
from collections.abc import Callable, Iterator
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager

from oneleader.modelcheck.base.jobs import start_job
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext

PR_SET_PDEATHSIG = 1
MAX_TIMER_SECONDS = 1e8
"""The longest interval that every system's timer accepts."""


class CpuLimitError(Exception):
    """A call has used up its CPU time."""


class NoResultError(Exception):
    """A forked process could not start, or could not deliver a result."""


def call_in_child[T](function: Callable[[], T]) -> T:
    """Call a function that uses `limit_cpu` in a forked process, and return its result.

    Raises:
        CpuLimitError: The function has reached its limit.
        NoResultError: The function has raised an exception, or the system has refused a process, a thread or a file.
        BrokenProcessPool: The process has died for another reason, such as a lack of memory.
    """
    parent = os.getpid()

    def work(send: Callable[[T], None], _: RunContext) -> None:
        if sys.platform == "linux":  # The thread that ends a job with its parent needs the GIL.
            ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        if os.getppid() == parent:
            send(function())

    with start_job(work, DEFAULT_RUN) as job:
        if job is None:
            raise NoResultError
        for result in job.follow(DEFAULT_RUN):
            return result
    if job.exit_code == 0 or not isinstance(job.error, ChildProcessError):
        raise NoResultError from job.error
    # A program that ignores SIGCHLD never learns an exit code.
    if job.exit_code in (-signal.SIGPROF, None):
        raise CpuLimitError
    raise BrokenProcessPool(f"a process has died with exit code {job.exit_code}")


@contextmanager
def limit_cpu(seconds: float) -> Iterator[None]:
    """Let the kernel end this process if the block uses more CPU time. Use this only inside `call_in_child`."""
    signal.signal(signal.SIGPROF, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGPROF})
    signal.setitimer(signal.ITIMER_PROF, min(seconds, MAX_TIMER_SECONDS))
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
