"""Worker processes for tasks. One is always kept ready, so that a new task never waits for an older one."""

import os
import signal
import sys
from collections.abc import Iterator
from multiprocessing import current_process, get_context, parent_process
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from threading import Lock, Thread

import msgspec

from oneleader.modelcheck.base.threads import mark_fork_safe
from oneleader.tools.explorer.schema import Progress, Rejection, WorkerMessage

SPAWN = get_context("spawn")
"""Forking a program that has threads can deadlock, so workers are spawned."""


class Worker:
    """A worker process that runs one task at a time."""

    def __init__(self) -> None:
        self._own, theirs = SPAWN.Pipe()
        self._process: BaseProcess = SPAWN.Process(target=_work, args=(theirs,), daemon=True)
        self._process.start()
        theirs.close()

    def run_task(self, task: bytes) -> Iterator[bytes]:
        """Run a task and yield its progress lines, followed by the result. Stop early if the worker is killed."""
        try:
            self._own.send_bytes(task)
            while True:
                line = self._own.recv_bytes()
                yield line
                if msgspec.json.decode(line, type=WorkerMessage).__class__ is not Progress:
                    return
        except EOFError, OSError:
            return

    def kill(self) -> None:
        """Kill the process, even if it is busy."""
        self._process.kill()
        self._process.join()
        self._own.close()


class Workers:
    """A pool that gives each task its own worker and reuses idle ones."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._ready: list[Worker] = []
        self._busy: set[Worker] = set()

    def prepare(self) -> None:
        """Start a worker in advance unless one is ready."""
        with self._lock:
            if not self._ready:
                self._ready.append(Worker())

    def take(self) -> Worker:
        with self._lock:
            worker = self._ready.pop() if self._ready else Worker()
            self._busy.add(worker)
        return worker

    def release(self, worker: Worker, *, idle: bool) -> None:
        """Return a worker to the pool. One that is still busy is killed and replaced."""
        with self._lock:
            if worker not in self._busy:
                return
            self._busy.discard(worker)
            keep = idle and not self._ready
            if keep:
                self._ready.append(worker)
        if not keep:
            worker.kill()
        self.prepare()

    def close(self) -> None:
        with self._lock:
            left = [*self._ready, *self._busy]
            self._ready = []
            self._busy = set()
        for worker in left:
            worker.kill()


def _exit_with_server() -> None:
    if (server := parent_process()) is not None:
        server.join()
        os._exit(0)


def _work(pipe: Connection) -> None:
    """Run the main loop of a worker process."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent terminates its workers
    from oneleader.tools.explorer.tasks import Task, run_task

    # `check` starts processes of its own, which a daemon may not. They exit with this one, as it does with the server.
    current_process().daemon = False
    mark_fork_safe(Thread(target=_exit_with_server, daemon=True)).start()
    sending = Lock()  # A search reports from several threads.

    def send(message: WorkerMessage) -> None:
        with sending:
            pipe.send_bytes(msgspec.json.encode(message))

    while True:
        try:
            task = msgspec.json.decode(pipe.recv_bytes(), type=Task)
        except EOFError:
            sys.exit()
        try:
            answer = run_task(task, send)
        except MemoryError:
            answer = Rejection(error="out of memory; use smaller bounds")
        except Exception as problem:  # shown on the page, so that the server keeps running
            answer = Rejection(error=f"this is a bug in Oneleader: {type(problem).__name__}: {problem}")
        send(answer)
