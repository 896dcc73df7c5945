"""Run one piece of work in a forked process, beside the work of this one. For many similar pieces, see `executor`.

A job starts no thread in its parent, which can therefore fork again. It ends with its block or with its parent.
"""

import os
import pickle
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from enum import Enum, auto
from threading import Thread
from typing import Any, NoReturn

from oneleader.modelcheck.base.run import RunContext, is_only_thread
from oneleader.modelcheck.base.signals import defer_interrupts, ignore_ctrl_c, unwind_on_sigterm
from oneleader.modelcheck.base.threads import allow_fork_beside_own_threads, is_fork_safe, mark_fork_safe

type Work[T] = Callable[[Callable[[T], None], RunContext], None]
"""Does the work of a job, and passes each result to a function. Only the results have to be picklable."""

LENGTH_BYTES = 8
RESULT_POLL_SECONDS = 0.005
PARENT_POLL_SECONDS = 0.1
UNWIND_SECONDS = 2.0
"""The time that a job gets to clean up before it is killed."""

_core_holders: list[Job[Any]] = []
"""The jobs that occupy a core. A process starts them only while it has one thread, so no two runs share this."""


class _Kind(Enum):
    RESULT = auto()
    PROGRESS = auto()
    END = auto()


class Mailbox[T]:
    """Passes values from a forked process to its parent through a file, so that neither has to wait. Raises OSError."""

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()  # noqa: SIM115
        self._offset = 0

    def put(self, item: T) -> None:
        content = pickle.dumps(item)
        self._file.write(len(content).to_bytes(LENGTH_BYTES) + content)
        self._file.flush()

    def take(self) -> Iterator[T]:
        """Yield the values that have arrived in full since the last call."""
        while not self._file.closed:
            header = os.pread(self._file.fileno(), LENGTH_BYTES, self._offset)
            length = int.from_bytes(header)
            content = os.pread(self._file.fileno(), length, self._offset + LENGTH_BYTES)
            if len(header) < LENGTH_BYTES or len(content) < length:
                return
            self._offset += LENGTH_BYTES + length
            yield pickle.loads(content)

    def close(self) -> None:
        self._file.close()


class Job[T]:
    """A forked process and its results.

    Attributes:
        is_done: Whether the work has ended, and all of its results have been taken.
        error: The exception that ended the work, or ChildProcessError if its process died.
        exit_code: The exit status of the process, or the negated number of its signal, if that is known.
    """

    def __init__(self, process_id: int, mailbox: Mailbox[tuple[_Kind, Any]], report: Callable[[str], None]) -> None:
        self._process_id, self._mailbox, self._report = process_id, mailbox, report
        self._has_exited = self.is_done = False
        self.error: BaseException | None = None
        self.exit_code: int | None = None

    @property
    def is_running(self) -> bool:
        self._reap(os.WNOHANG)
        return not self._has_exited

    def take(self) -> Iterator[T]:
        """Yield the new results without waiting, and report the new lines of progress."""
        was_running = self.is_running
        for kind, value in self._mailbox.take():
            if kind is _Kind.RESULT:
                yield value
            elif kind is _Kind.PROGRESS:
                self._report(value)
            else:
                self.is_done, self.error = True, value
        if not was_running and not self.is_done:
            self.is_done, self.error = True, ChildProcessError("a background process has died")

    def follow(self, run: RunContext) -> Iterator[T]:
        """Yield the remaining results as they arrive. Raises like `run.check`."""
        yield from self.take()
        while not self.is_done:
            run.check()
            time.sleep(RESULT_POLL_SECONDS)
            yield from self.take()

    def stop(self, grace_seconds: float) -> None:
        with defer_interrupts(), suppress(ProcessLookupError):
            if grace_seconds and self.is_running:
                os.kill(self._process_id, signal.SIGTERM)
                deadline = time.monotonic() + grace_seconds
                while not self._has_exited and time.monotonic() < deadline:
                    self._reap(os.WNOHANG)
                    time.sleep(RESULT_POLL_SECONDS)
            if self.is_running:
                os.kill(self._process_id, signal.SIGKILL)
                self._reap(0)

    def _reap(self, flags: int) -> None:
        if self._has_exited:
            return
        try:
            process_id, status = os.waitpid(self._process_id, flags)
            if process_id:
                self._has_exited, self.exit_code = True, os.waitstatus_to_exitcode(status)
        except ChildProcessError:  # An embedding program has collected it, or this process is its sibling.
            self._has_exited = True


def can_fork(run: RunContext) -> bool:
    """Return whether the user allows a second process, and no other thread could hold a lock during a fork."""
    return run.jobs > 1 and is_only_thread() and is_fork_safe()


def has_free_core(run: RunContext) -> bool:
    """Return whether `start_on_free_core` would start a job. A job can use neither checkpoints nor a cluster."""
    from multiprocessing import current_process  # It is slow to import, and a quick check does not get here.

    is_allowed = can_fork(run) and not run.cache.is_active and not run.is_on_cluster and not current_process().daemon
    return is_allowed and sum(job.is_running for job in _core_holders) < run.jobs - 1


@contextmanager
def start_on_free_core[T](work: Work[T], run: RunContext, *, unwinds: bool = False) -> Iterator[Job[T] | None]:
    """Call `start_job` for work that would otherwise slow down the rest. Provide None if no core is free."""
    with ExitStack() as cleanup:
        job = cleanup.enter_context(start_job(work, run, unwinds=unwinds)) if has_free_core(run) else None
        if job is not None:
            _core_holders.append(job)
            cleanup.callback(_core_holders.remove, job)
        yield job


@contextmanager
def start_job[T](work: Work[T], run: RunContext, *, unwinds: bool = False) -> Iterator[Job[T] | None]:
    """Provide a job that shares the cores with all other work, or None if it cannot be forked. Test `can_fork` first.

    A job that `unwinds` may clean up when it is stopped, which it must if it starts compilers.
    """
    if not is_fork_safe():
        yield None
        return
    job: Job[T] | None = None
    for stream in (sys.stdout, sys.stderr):  # Otherwise a pool in the child would write the pending output again.
        with suppress(AttributeError, OSError, ValueError):
            stream.flush()
    with ExitStack() as cleanup:
        with suppress(OSError), defer_interrupts():
            mailbox, parent = cleanup.enter_context(closing(Mailbox[tuple[_Kind, Any]]())), os.getpid()
            with allow_fork_beside_own_threads():
                child = os.fork()
            if child == 0:
                _run_child(work, mailbox, parent, run)
            job = Job(child, mailbox, run.report)
            cleanup.callback(job.stop, UNWIND_SECONDS if unwinds else 0.0)
        yield job


def _run_child[T](work: Work[T], mailbox: Mailbox[tuple[_Kind, Any]], parent: int, run: RunContext) -> NoReturn:
    try:
        ignore_ctrl_c()
        signal.signal(signal.SIGTERM, signal.SIG_DFL)  # An inherited handler would act for the parent.
        mark_fork_safe(Thread(target=_exit_with_parent, args=(parent,), daemon=True)).start()
        own = replace(run, report=lambda line: mailbox.put((_Kind.PROGRESS, line)), on_poll=None, lookahead=None)
        with unwind_on_sigterm():
            work(lambda result: mailbox.put((_Kind.RESULT, result)), own)
        mailbox.put((_Kind.END, None))
    except (Exception, KeyboardInterrupt) as error:
        mailbox.put((_Kind.END, pickle.loads(pickle.dumps(error))))  # Not every exception can be loaded again.
    finally:
        os._exit(0)


def _exit_with_parent(parent: int) -> None:
    while os.getppid() == parent:
        time.sleep(PARENT_POLL_SECONDS)
    os._exit(1)
