"""Notice a thread or task that is about to wait for a lock or a claim that only it could give back.

Only a `with` statement ties a hold to its thread or task. After a direct call of `__enter__`, as by an `ExitStack` or
an executor, any thread may end the hold, so waiting for it can be correct.

Python has no public way to tell these apart, least of all through `contextmanager`, so this module reads the caller's
bytecode. That changes between versions, so the module tests itself on first use.
"""

import asyncio
import contextlib
import dis
import inspect
import logging
import os
import sys
import threading
from collections.abc import Callable, Generator, Hashable, Iterator
from dataclasses import dataclass
from functools import cache
from types import FrameType

from oneleader.locks.forks import ProcessLocal
from oneleader.runtime.coordination.urls import POSTGRESQL, LockUrl

POSTGRESQL_LOCATION = ("host", "hostaddr", "port", "dbname", "service", "user", "options")
"""The parameters that can lead to another table. The user and the options select the schema."""
AWAIT_INSTRUCTIONS = (
    "SEND",
    "YIELD_VALUE",
    "RESUME",
    "CACHE",
    "LOAD_CONST",
    "LOAD_COMMON_CONSTANT",
    "PUSH_NULL",
    "EXTENDED_ARG",
)
"""The instructions that follow `GET_AWAITABLE` to wait for its result."""
ASYNC_FLAGS = inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR

log = logging.getLogger("oneleader")


@dataclass(eq=False)
class _Hold:
    thread: threading.Thread
    task: asyncio.Task[object] | None
    is_valid: Callable[[], bool]
    frames: list[FrameType]
    """The frames with a `with` statement that must end before the hold does."""


_holds: ProcessLocal[dict[Hashable, _Hold]] = ProcessLocal(dict)


def identify_store(url: LockUrl) -> Hashable:
    """Return a value that is equal only for URLs of the same store. It ignores options such as TLS and timeouts."""
    if url.scheme in POSTGRESQL:
        hosts = tuple(host.removesuffix(":5432") for host in url.hosts)
        return "postgresql", hosts, url.path, *map(url.options.get, POSTGRESQL_LOCATION)
    if url.scheme in ("redis", "rediss"):
        return "redis", url.hosts, url.database, url.options.get("prefix", "")
    return url.scheme, frozenset(url.hosts), os.path.normpath(url.path), url.database, url.options.get("prefix", "")


def record_hold(key: Hashable, is_valid: Callable[[], bool]) -> contextlib.AbstractContextManager[None]:
    """Record that the caller holds `key`, during the block and while `is_valid` returns True."""
    _test_detection()
    return _register(key, _Hold(threading.current_thread(), find_current_task(), is_valid, _list_with_frames()))


@contextlib.contextmanager
def _register(key: Hashable, hold: _Hold) -> Iterator[None]:
    holds = _holds.get()
    holds[key] = hold
    try:
        yield
    finally:
        hold.frames = []
        if holds.get(key) is hold:
            holds.pop(key, None)


def would_wait_for_itself(key: Hashable, *, blocks_thread: bool) -> bool:
    """Return whether the holder of `key` certainly cannot continue while the caller waits for it."""
    hold = _holds.get().get(key)
    if hold is None or hold.thread is not threading.current_thread() or not hold.is_valid():
        return False
    task = find_current_task()
    if task is not None and hold.task is not None and task is not hold.task:
        return blocks_thread and any(frame.f_code.co_flags & ASYNC_FLAGS for frame in hold.frames)
    return any(frame in hold.frames for frame in _walk_stack())


def _walk_stack() -> Iterator[FrameType]:
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        yield frame
        frame = frame.f_back


def _list_with_frames() -> list[FrameType]:
    """Return the frames whose `with` statements are entering the hold, directly or through `contextmanager`."""
    frames = []
    for frame in _walk_stack():
        if _is_entering_with(frame):
            frames.append(frame)
            if not _starts_generator(frame.f_back):
                break
        elif frame.f_globals.get("__package__") != __package__ and not _starts_generator(frame):
            break
    return frames


def _starts_generator(frame: FrameType | None) -> bool:
    """Return whether `frame` enters the result of `contextmanager` or `asynccontextmanager`."""
    if frame is None or frame.f_globals is not vars(contextlib):
        return False
    return frame.f_code.co_name in ("__enter__", "__aenter__")


def _is_entering_with(frame: FrameType) -> bool:
    """Return whether the current call of `frame` is the one with which a `with` or `async with` statement begins."""
    code, offset = frame.f_code.co_code, frame.f_lasti
    while offset > 0 and dis.opname[code[offset]] in AWAIT_INSTRUCTIONS:
        offset -= 2
    match dis.opname[code[offset]]:
        case "GET_AWAITABLE":
            return code[offset + 1] == 1  # the argument 1 stands for `__aenter__`
        case "CALL":
            return dis.opname[code[offset - 2]] == "LOAD_SPECIAL"
        case _:
            return False


class _Probe:
    """A context manager that records whether each entry looks like the start of a `with` statement."""

    def __init__(self) -> None:
        self.results: list[bool] = []

    def __enter__(self) -> None:
        self.results.append(_is_entering_with(sys._getframe(1)))

    def __exit__(self, *_: object) -> None:
        pass

    async def __aenter__(self) -> None:
        await self  # A real hold is recorded after its task has been suspended.
        self.results.append(_is_entering_with(sys._getframe(1)))

    async def __aexit__(self, *_: object) -> None:
        pass

    def __await__(self) -> Generator[None]:
        yield

    async def enter_in_each_way(self) -> None:
        with self:
            self.__enter__()
        async with self:
            await self.__aenter__()


@cache
def _test_detection() -> None:
    """Warn once if `_is_entering_with` misreads this interpreter's bytecode."""
    probe = _Probe()
    list(probe.enter_in_each_way().__await__())
    if probe.results != [True, False, True, False]:
        log.warning(
            "cannot detect nested locks on Python %d.%d, so a block that requests its own lock or job may wait "
            "forever; upgrade Oneleader, or set a timeout",
            *sys.version_info[:2],
        )


def find_current_task() -> asyncio.Task[object] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None
