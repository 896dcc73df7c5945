"""A blocking API for programs that do not use asyncio, such as Flask or Django applications.

    with leadership(settings, PROCESS) as leading:
        while leading.wait(5.0):
            work(leading.token)

The node runs in its own thread. A thread cannot be interrupted, so the leader has to check that it still leads.

Leadership does not make a scheduled job run once: when the leader finishes, the next one runs the job again. Use
`oneleader.Once` for that.
"""

import asyncio
import contextlib
import math
import os
import threading
from collections.abc import Callable, Iterator
from typing import Any, Self

from oneleader.runtime.base.loop_calls import call_in_loop, is_current
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.configuration.timing import allow_for_threads
from oneleader.runtime.hosting.http import metrics_answer
from oneleader.runtime.hosting.supervision.service import Service, is_async, refuse_coroutine
from oneleader.runtime.hosting.supervision.standby import NodeRunner
from oneleader.runtime.hosting.supervision.work_backoff import WorkBackoff
from oneleader.runtime.node.api import Node, NodeFailedError
from oneleader.runtime.node.leadership.progress import validate_limit
from oneleader.runtime.node.term import Term
from oneleader.runtime.protocol.process import Process


def check_not_forked(pid: int | None) -> None:
    """Raise `RuntimeError` if an election was started in the process `pid`, and this is another one."""
    if pid not in (None, os.getpid()):
        raise RuntimeError(
            f"this election was started in process {pid} before a fork, and its node runs only there. Start it after "
            "the fork: in the application's startup handler, or in gunicorn's `post_fork` hook"
        )


class Leading:
    """One period of leadership, as seen by the thread that waited for it."""

    def __init__(self, election: Election, *, ends_first: bool = False) -> None:
        self.token: int | None = None
        """The fencing token to send with every write."""
        self._election, self._ends_first = election, ends_first
        self._settled, self._lost = threading.Event(), threading.Event()
        self._done = asyncio.Event()
        self._term: Term | None = None
        self._error: BaseException | None = None
        """The exception that ended the caller's block."""
        self._task: asyncio.Task[None] | None = None
        self._ended = threading.Event()
        self._failure: BaseException | None = None

    def keep(self) -> None:
        """Remain leader after the `Election.leadership()` block has ended, as `Term.keep()` does."""
        if self._term is not None:
            self._term.keep()

    def leads(self) -> bool:
        """Return whether this node is still leader right now. Call this before anything that only a leader may do."""
        # A lease that lapsed can be renewed with the same token, but `wait` no longer sleeps after that.
        is_lost = self._term is not None and self._term.is_lost
        return self.token is not None and not is_lost and self._election.token() == self.token

    def wait(self, seconds: float) -> bool:
        """Sleep for `seconds` or until leadership is lost, and return whether this node is still leader."""
        self._lost.wait(seconds)
        return self.leads()

    def _record_end(self, task: asyncio.Task[None] | None) -> None:
        self._failure = None if task is None or task.cancelled() else task.exception()
        for event in (self._lost, self._settled, self._ended):
            event.set()

    def _release(self) -> None:
        """End the term or the wait for it, in the node's thread."""
        self._done.set()
        if self.token is None and self._task is not None:
            self._task.cancel()

    async def _hold(self, runner: NodeRunner, backoff: WorkBackoff, raise_on_disk_error: bool) -> None:
        """Hold a term in the node's thread until the caller's block ends."""
        async for term in backoff.leadership(runner, raise_on_disk_error=raise_on_disk_error):
            self._term = term
            term.on_interrupt, term.ends_first = self._lost.set, self._ends_first
            term.warns = False  # the warning belongs in the caller's thread
            async with term as self.token:
                self._settled.set()
                try:
                    await self._done.wait()
                except asyncio.CancelledError:
                    # A thread cannot be cancelled, and the next leader has to wait until it has left its block.
                    self._lost.set()
                    await self._done.wait()
                    raise
                term.is_repeated = self._ends_first and self._error is None
            self._lost.set()
            if self._error is not None and runner.node is not None:
                runner.node.report_exception(self._error)
            return


class Election:
    """A node and its configured services, running in a background thread.

    Start it in the process that is to lead, after any fork. Its methods can be called from any thread.

    Args:
        settings: The validated configuration.
        process: The generated process type to run.
    """

    def __init__(self, settings: Settings, process: Process[Any, Any]) -> None:
        self._settings = allow_for_threads(settings)
        self._runner = self._build_runner(process)
        self._backoff = WorkBackoff()
        self._pid: int | None = None
        self._settled = threading.Event()
        self._error: BaseException | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._stop = asyncio.Event()
        self._thread: threading.Thread | None = None
        self._is_closed = False
        self._threads_in_blocks: list[int] = []

    def _build_runner(self, process: Process[Any, Any]) -> NodeRunner:
        return NodeRunner(self._settings, process, stands_by=False)

    def start(self) -> None:
        """Start the node and wait until it is running. This raises the same exceptions as `open_node`."""
        check_not_forked(self._pid)
        if self._thread is not None:
            raise RuntimeError("an election can be started only once; create a new one")
        if self._settings.config.http is not None:
            metrics_answer()
        self._pid = os.getpid()
        self._thread = threading.Thread(target=self._run, name=f"oneleader {self._settings.me}", daemon=True)
        self._thread.start()
        self._settled.wait()
        if self._error is not None:
            raise self._error

    def close(self) -> None:
        """Stop the node, so that another one takes over as soon as the leadership blocks of this one have ended."""
        if (loop := self._loop) is not None and self._thread is not None and self._pid == os.getpid():
            if threading.get_ident() in self._threads_in_blocks and (node := self._runner.node) is not None:
                node.blocks.waits_on_close = False
            with contextlib.suppress(RuntimeError):  # another thread has just closed it
                loop.call_soon_threadsafe(self._stop.set)
            if not is_current(loop):
                self._thread.join()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def token(self) -> int | None:
        """Return the fencing token if this node's leadership is confirmed right now, otherwise None."""
        check_not_forked(self._pid)
        return None if (node := self._runner.node) is None else node.token()

    def call[Result](self, function: Callable[[Node], Result]) -> Result:
        """Call `function` in the node's thread and return its result, as in `election.call(Node.status)`.

        Args:
            function: Receives the `Node` as its only argument.

        Raises:
            NodeFailedError: The node is not running in this process.
        """
        has_begun = threading.Event()

        def invoke() -> Result:
            has_begun.set()
            if self._runner.node is None:
                raise NodeFailedError(f"{self._settings.me} is not running in this process")
            return function(self._runner.node)

        loop = self._require_running()
        try:
            return call_in_loop(loop, invoke, patience=math.inf)
        except RuntimeError:
            if not has_begun.is_set():
                self._require_running()  # Another thread may have closed the election.
            raise

    @contextlib.contextmanager
    def leadership(self, timeout: float | None = None, *, raise_on_disk_error: bool = False) -> Iterator[Leading]:
        """Wait until this host leads, and give up leadership when the block ends, unless `Leading.keep()` was called.

        Raises:
            TimeoutError: The host did not become leader within `timeout` seconds.
            NodeFailedError: The election was closed, the node has stopped permanently, or its disk has failed and
                `raise_on_disk_error` is set.
        """
        with self._lead(timeout, raise_on_disk_error) as leading:
            yield leading
        if (node := self._runner.node) is not None and leading._term is not None and leading._term.resigned_immediately:
            # The stack level skips this generator and contextlib.
            node.warn_immediate_return("leading.keep()", "election.call(Node.resign)", stacklevel=3)

    def lead(self, work: Callable[[Leading], object]) -> Service:
        """Return a service that starts this election, and calls `work(leading)` in a thread at each leadership.

        Use the service with `with`, or call its method `run`. `work` must return once `leading.wait` or `leading.leads`
        is false. If it returns or fails earlier, the node hands over, and campaigns again later.
        """
        if is_async(work):
            raise TypeError("expected a plain function; to run an `async def` function, use `AsyncElection`")

        def serve(stopping: threading.Event) -> None:
            while not stopping.is_set():
                leading = result = None
                try:
                    with self._lead(None, ends_first=True) as leading:
                        try:
                            result = work(leading)
                        except BaseException as error:  # After `SystemExit`, the node must not lead without its work.
                            leading._error = error
                            raise
                except Exception:
                    if leading is None:  # The node logs a failure of the work itself.
                        raise
                refuse_coroutine(result)

        return Service(serve, self)

    def report_progress(self, *, within: float) -> None:
        """Call `Node.report_progress`, unless the node does not run in this process."""
        check_not_forked(self._pid)
        validate_limit(within)
        if (node := self._runner.node) is not None:
            with contextlib.suppress(RuntimeError):  # Another thread has just closed the election.
                node.report_progress(within=within)

    @contextlib.contextmanager
    def _lead(
        self, timeout: float | None, raise_on_disk_error: bool = False, *, ends_first: bool = False
    ) -> Iterator[Leading]:
        self._refuse_own_thread()
        loop = self._require_running()
        leading = Leading(self, ends_first=ends_first)

        def begin() -> None:
            if self._is_closed:
                leading._record_end(None)
            else:
                leading._task = loop.create_task(leading._hold(self._runner, self._backoff, raise_on_disk_error))
                leading._task.add_done_callback(leading._record_end)

        self._threads_in_blocks.append(thread := threading.get_ident())
        is_scheduled = False
        try:
            with contextlib.suppress(RuntimeError):  # The next line reports a loop that has closed.
                loop.call_soon_threadsafe(begin)
            self._require_running()  # If the election is still open now, the loop will run `begin` and end its task.
            is_scheduled = True
            if not leading._settled.wait(timeout):
                raise TimeoutError(f"{self._settings.me} did not become the leader within {timeout:g} s")
            if leading.token is None:
                raise leading._failure or NodeFailedError(f"{self._settings.me} was closed")
            yield leading
        except Exception as error:
            leading._error = error
            raise
        finally:
            self._threads_in_blocks.remove(thread)
            with contextlib.suppress(RuntimeError):  # the node has been closed
                loop.call_soon_threadsafe(leading._release)
            if is_scheduled:
                leading._ended.wait()

    def _refuse_own_thread(self) -> None:
        if threading.current_thread() is self._thread:
            raise RuntimeError("this call waits for the node, so a callback in the node's own thread cannot make it")

    def _require_running(self) -> asyncio.AbstractEventLoop:
        check_not_forked(self._pid)
        if (loop := self._loop) is None or self._is_closed:
            raise NodeFailedError(f"{self._settings.me} is not running")
        return loop

    # In the node's thread

    def _run(self) -> None:
        try:
            asyncio.run(self._work())
        except BaseException as problem:
            self._error = problem
        finally:
            self._loop = None
            self._settled.set()

    async def _work(self) -> None:
        try:
            async with self._runner.open():
                self._loop = asyncio.get_running_loop()
                self._settled.set()
                await self._stop.wait()
        finally:
            self._is_closed = True  # `asyncio.run` cancels only the tasks that exist at this point.


@contextlib.contextmanager
def leadership(settings: Settings, process: Process[Any, Any], timeout: float | None = None) -> Iterator[Leading]:
    """Run a node for the duration of a `with` block, and enter the block once the node is leader.

    Programs that stay on standby permanently should use `Election` instead.

    Args:
        settings: The validated configuration.
        process: The generated process type to run.
        timeout: Maximum seconds to wait for leadership. By default, wait indefinitely.

    Yields:
        A `Leading` object with the fencing token.

    Raises:
        TimeoutError: The node did not become leader within `timeout` seconds.
        NodeFailedError: The node has stopped permanently.
    """
    # The node closes with the block, so there is no leadership to keep and nothing to warn about.
    with Election(settings, process) as election, election._lead(timeout) as leading:
        yield leading
