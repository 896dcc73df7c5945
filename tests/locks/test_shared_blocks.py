"""Blocks of one `Lock` or `Once` that end in another thread or task, as the dependencies of a web framework do."""

import asyncio
import contextlib
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest

from oneleader import Once

NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)
HOUR = timedelta(hours=1)


@pytest.fixture
def once(file_url: str, monkeypatch: pytest.MonkeyPatch) -> Once:
    """A job whose first call falls into the slot at noon, and whose second call falls into the next one."""
    times = iter((NOON, NOON + HOUR))

    class Clock(datetime):
        @classmethod
        def now(cls, tz=None):
            return next(times)

    monkeypatch.setattr("oneleader.locks.jobs.datetime", Clock)
    return Once(file_url, "a", per="1h", guarantee="at-least-once")


def is_retried(url: str, at: datetime) -> bool:
    with Once(url, "a", per="1h", at=at, guarantee="at-least-once").claim_or_none() as claim:
        return claim is not None


@pytest.mark.parametrize("exit_thread", [0, 2], ids=["thread_of_other_block", "new_thread"])
def test_block_completes_its_own_slot_in_any_thread(once: Once, file_url: str, exit_thread: int) -> None:
    def dependency():
        with once:
            yield

    failing, succeeding = dependency(), dependency()
    with contextlib.ExitStack() as stack:
        threads = [stack.enter_context(ThreadPoolExecutor(1)) for _ in range(3)]
        threads[0].submit(next, failing).result()
        threads[1].submit(next, succeeding).result()
        threads[exit_thread].submit(next, succeeding, None).result()
    with pytest.raises(KeyError):
        failing.throw(KeyError())
    assert [is_retried(file_url, at) for at in (NOON, NOON + HOUR)] == [True, False]


def test_async_block_completes_its_own_slot_in_any_task(once: Once, file_url: str) -> None:
    async def dependency():
        async with once:
            yield

    async def run() -> None:
        failing, succeeding = dependency(), dependency()
        for generator in (failing, succeeding, succeeding):
            await asyncio.ensure_future(anext(generator, None))
        with pytest.raises(KeyError):
            await failing.athrow(KeyError())

    asyncio.run(run())
    assert [is_retried(file_url, at) for at in (NOON, NOON + HOUR)] == [True, False]


def test_exit_that_matches_no_block_does_not_guess_the_slot(once: Once) -> None:
    with ThreadPoolExecutor(1) as first, ThreadPoolExecutor(1) as second:
        for thread in (first, second):
            thread.submit(once.__enter__).result()
        with pytest.raises(RuntimeError, match="several"):
            once.__exit__(None, None, None)
        first.submit(once.__exit__, None, None, None).result()
    once.__exit__(None, None, None)  # Only one block is left.
