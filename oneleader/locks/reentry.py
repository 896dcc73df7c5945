"""Notice a thread or task that is about to wait for a lock or a claim that only it could give back."""

from __future__ import annotations

import asyncio
import contextlib
import os
import threading
from collections.abc import Callable, Hashable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass

from oneleader.locks.forks import ProcessLocal
from oneleader.runtime.coordination.urls import POSTGRESQL, LockUrl

POSTGRESQL_LOCATION = ("host", "hostaddr", "port", "dbname", "service", "user", "options")
"""The parameters that can lead to another table. The user and the options select the schema."""


@dataclass(eq=False)
class _Hold:
    thread: threading.Thread
    task: asyncio.Task[object] | None
    is_valid: Callable[[], bool]
    is_open: bool = True


_holds: ProcessLocal[dict[Hashable, _Hold]] = ProcessLocal(dict)
_entered: ContextVar[tuple[_Hold, ...]] = ContextVar("oneleader_holds", default=())
"""The holds around the current code. A pool's thread can be lent to another request while a block is open."""


def identify_store(url: LockUrl) -> Hashable:
    """Return a value that is equal only for URLs of the same store. It ignores options such as TLS and timeouts."""
    if url.scheme in POSTGRESQL:
        hosts = tuple(host.removesuffix(":5432") for host in url.hosts)
        return "postgresql", hosts, url.path, *map(url.options.get, POSTGRESQL_LOCATION)
    if url.scheme in ("redis", "rediss"):
        return "redis", url.hosts, url.database, url.options.get("prefix", "")
    return url.scheme, frozenset(url.hosts), os.path.normpath(url.path), url.database, url.options.get("prefix", "")


@contextlib.contextmanager
def record_hold(key: Hashable, is_valid: Callable[[], bool]) -> Iterator[None]:
    """Record that the caller holds `key`, during the block and while `is_valid` returns True."""
    holds = _holds.get()
    holds[key] = hold = _Hold(threading.current_thread(), find_current_task(), is_valid)
    _entered.set((*(outer for outer in _entered.get() if outer.is_open), hold))
    try:
        yield
    finally:
        hold.is_open, hold.task, hold.is_valid = False, None, bool  # the context keeps it until the next hold
        if holds.get(key) is hold:
            holds.pop(key, None)


def would_wait_for_itself(key: Hashable, *, blocks_thread: bool) -> bool:
    """Return whether the holder of `key` cannot continue while the caller waits for it."""
    hold = _holds.get().get(key)
    if hold is None or hold.thread is not threading.current_thread() or not hold.is_valid():
        return False
    if hold.task is None:
        return hold in _entered.get()
    task = find_current_task()
    return task is hold.task or (blocks_thread and task is not None)


def find_current_task() -> asyncio.Task[object] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None
