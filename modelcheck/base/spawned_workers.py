"""Run calls in new interpreters, for a process that must not fork.

The `spawn` method of `multiprocessing` would run the caller's main script again, and that may have no `__main__` guard.
"""

import os
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe
from pathlib import Path
from queue import SimpleQueue
from threading import Thread
from typing import NoReturn

from oneleader.modelcheck.base.threads import mark_fork_safe

PROGRAM = f"import sys; sys.path[:] = sys.argv[2:]; from {__name__} import serve; serve(int(sys.argv[1]))"


class SpawnedWorkers:
    """Up to `count` processes, which start with the first calls. Functions, arguments and results must be picklable."""

    def __init__(self, count: int) -> None:
        self.processes: list[subprocess.Popen[bytes]] = []
        self._count = count
        self._idle: SimpleQueue[Connection] = SimpleQueue()
        self._threads = ThreadPoolExecutor(count)

    def submit[T](self, function: Callable[..., T], *arguments: object) -> Future[T]:
        """Schedule one call. If its worker dies, the result raises BrokenProcessPool."""
        if len(self.processes) < self._count:
            self._start_process()
        return self._threads.submit(self._call, function, arguments)

    def close(self) -> None:
        """Kill the workers, and abandon the remaining calls."""
        for process in self.processes:
            with process:
                process.kill()
        self._threads.shutdown(cancel_futures=True)
        while not self._idle.empty():
            self._idle.get().close()

    def _start_process(self) -> None:
        own_end, other_end = Pipe()
        with other_end:
            command = [_locate_python(), "-c", PROGRAM, str(other_end.fileno()), *map(str, sys.path)]
            # In its own session, a worker gets no Ctrl-C from the terminal.
            process = subprocess.Popen(
                command, stdin=subprocess.PIPE, pass_fds=[other_end.fileno()], start_new_session=True
            )
        self.processes.append(process)
        self._idle.put(own_end)

    def _call[T](self, function: Callable[..., T], arguments: tuple[object, ...]) -> T:
        connection = self._idle.get()
        result: T
        try:
            connection.send((function, arguments))
            result, error = connection.recv()
        except (EOFError, OSError) as problem:
            raise BrokenProcessPool("a worker process has died") from problem
        finally:
            self._idle.put(connection)
        if error is not None:
            raise error
        return result


def _locate_python() -> str:
    """Return the interpreter. In a server that embeds Python, such as uWSGI, `sys.executable` is that server."""
    return sys.executable if "python" in Path(sys.executable).name.lower() else f"{sys.exec_prefix}/bin/python3"


def serve(descriptor: int) -> None:
    """Answer the parent's calls in a worker."""
    mark_fork_safe(Thread(target=_exit_with_parent, daemon=True)).start()
    with Connection(descriptor) as connection, suppress(EOFError, ConnectionError):
        while True:
            function, arguments = connection.recv()
            try:
                connection.send((function(*arguments), None))
            except BaseException as error:
                connection.send((None, error))


def _exit_with_parent() -> NoReturn:
    os.read(sys.stdin.fileno(), 1)  # The parent holds the other end, and never writes.
    os._exit(1)
