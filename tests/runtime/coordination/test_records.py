"""The waiters for a lock in a record take turns."""

import asyncio
import time
from types import SimpleNamespace

import pytest

from oneleader.runtime.coordination.common import records
from oneleader.runtime.coordination.common.records import RESERVATION_SECONDS, RecordLock, Snapshot


class MemoryRecord:
    """A record whose clock moves only when a test sets it."""

    def __init__(self):
        self.text, self.now, self.written = "", 100.0, asyncio.Event()

    async def read(self):
        return Snapshot(self.text, self.now)

    async def swap(self, expected, text):
        if is_current := expected.text == self.text:
            self.text = text
            self.written.set()
        return is_current

    def disconnect(self):
        pass


async def watch_until_reserved(lock, record):
    async def watch():
        async for _ in lock.freed():
            pass

    record.written.clear()
    task = asyncio.create_task(watch())
    await record.written.wait()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


async def test_oldest_waiter_comes_before_the_previous_holder():
    record = MemoryRecord()
    holder, older, newer = (RecordLock(record) for _ in range(3))
    grant = await holder.acquire(60)
    for waiter in (older, newer):
        assert await waiter.acquire(60) is None
        record.now += 1
    for waiter in (newer, older):
        await watch_until_reserved(waiter, record)
    assert await holder.renew(grant.token) and await older.acquire(60) is None
    await holder.release(grant.token)
    assert [await lock.acquire(60) for lock in (holder, newer)] == [None, None]
    assert (await older.acquire(60)).token > grant.token


@pytest.mark.parametrize("seconds", [0, RESERVATION_SECONDS, -3600], ids=["closes", "crashes", "clock is set back"])
async def test_waiter_that_is_gone_loses_its_turn(seconds):
    record = MemoryRecord()
    record.now = 10_000.0
    holder, waiter = RecordLock(record), RecordLock(record)
    grant = await holder.acquire(60)
    await waiter.acquire(60)
    await watch_until_reserved(waiter, record)
    await holder.release(grant.token)
    record.now += seconds
    if not seconds:
        await waiter.close()
    assert await holder.acquire(60)


@pytest.mark.parametrize("is_waiter_alive", [False, True])
async def test_last_try_gets_a_free_lock_unless_the_waiter_takes_its_turn(is_waiter_alive, monkeypatch):
    record = MemoryRecord()
    holder, waiter, hurried = (RecordLock(record) for _ in range(3))
    hurried.gives_up_at = time.monotonic()
    grant = await holder.acquire(60)
    await waiter.acquire(60)
    await watch_until_reserved(waiter, record)
    assert await hurried.acquire(60) is None
    await holder.release(grant.token)
    if is_waiter_alive:
        monkeypatch.setattr(records, "asyncio", SimpleNamespace(sleep=lambda _: waiter.acquire(60)))
    assert (await hurried.acquire(60) is None) == is_waiter_alive
