"""What every back end promises. etcd and ZooKeeper are real servers; Kubernetes and Consul are stand-ins:
`test_real_servers` has the others."""

import asyncio
import contextlib
import math
import time
from collections.abc import Iterator
from functools import partial

import pytest

from oneleader.runtime.coordination.service import MAX_TOKEN, LockService, UnavailableError
from tests.runtime.coordination.standins.proxy import proxy_to
from tests.runtime.coordination.worlds import World, answered, granted, granted_in_time, taken_when_told
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

IMPATIENT = 0.5
"""A timeout for calls that are not to be answered."""

# Holding -------------------------------------------------------------------------------------------------------------


async def test_lock_is_mutually_exclusive(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        grant = await granted(one, world.long)
        assert 0 <= grant.token <= MAX_TOKEN
        assert 0 < grant.time_to_live < math.inf
        assert await other.acquire(world.long) is None


async def test_different_locks_are_independent(world: World) -> None:
    async with world.lock() as client, world.lock() as other_client:
        await granted(client(), world.long)
        await granted(other_client(), world.long)


async def test_acquire_is_idempotent_for_holder(world: World) -> None:
    async with world.lock() as client:
        one = client()
        grant = await granted(one, world.long)
        assert await one.acquire(world.long) == grant
        assert await one.renew(grant.token) == grant.time_to_live
        assert await one.acquire(world.long) == grant


async def test_renewal_extends_lease_beyond_ttl(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        while not await keep_renewing(one, other, world):
            pass


async def keep_renewing(holder: LockService, rival: LockService, world: World) -> bool:
    """Hold the lock for longer than its time to live. Return False if a stall of the machine let the lease expire."""
    renewed_at = time.monotonic()
    grant = await granted_in_time(holder, world.short)
    seconds = grant.time_to_live / world.speed
    deadline = time.monotonic() + 1.7 * seconds
    while True:
        asked_at = time.monotonic()
        if await answered(lambda: holder.renew(grant.token)) is None:
            break
        renewed_at = asked_at
        if (taken := await answered(lambda: rival.acquire(world.short))) is not None:
            assert await answered(lambda: holder.renew(grant.token)) is None
            await answered(partial(rival.release, taken.token))
            break
        if asked_at > deadline:
            if await answered(lambda: holder.acquire(world.short)) == grant:
                return True
            break
        await asyncio.sleep(seconds / 10)
    assert time.monotonic() - renewed_at > 0.5 * seconds, "the lease ended although it was renewed"
    return False


async def test_renew_accepts_only_current_grant(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        assert await one.renew(0) is None
        assert await one.renew(1) is None
        grant = await granted(one, world.long)
        assert await one.renew(grant.token + 1) is None
        assert await one.renew(max(grant.token - 1, 0)) is None
        assert await other.renew(grant.token) is None
        assert await one.renew(grant.token) is not None


@pytest.mark.parametrize("wrong", [0.0, -1.0, math.inf, math.nan])
async def test_acquire_rejects_invalid_ttl(world: World, wrong: float) -> None:
    async with world.lock() as client:
        with pytest.raises(ValueError, match="time to live"):
            await client().acquire(wrong)


# Releasing -----------------------------------------------------------------------------------------------------------


async def test_released_lock_is_immediately_available(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.long)
        assert await other.acquire(world.long) is None
        await one.release(first.token)
        second = await granted(other, world.long)
        assert second.token > first.token
        assert await one.renew(first.token) is None
        assert await one.acquire(world.long) is None


async def test_stale_release_does_not_affect_next_holder(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.long)
        await one.release(first.token)
        second = await granted(other, world.long)
        await one.release(first.token)
        assert await other.renew(second.token) is not None
        assert await client().acquire(world.long) is None


async def test_stale_release_does_not_affect_own_next_grant(world: World) -> None:
    async with world.lock() as client:
        one = client()
        first = await granted(one, world.long)
        await one.release(first.token)
        second = await granted(one, world.long)
        assert second.token > first.token
        await one.release(first.token)
        assert await one.renew(second.token) is not None
        assert await client().acquire(world.long) is None


async def test_release_of_unknown_token_is_ignored(world: World) -> None:
    async with world.lock() as client:
        one = client()
        await one.release(0)
        await one.release(MAX_TOKEN)
        grant = await granted(one, world.long)
        await one.release(grant.token + 1)
        assert await one.renew(grant.token) is not None


# Time ----------------------------------------------------------------------------------------------------------------


async def test_unrenewed_lease_expires_no_earlier_than_ttl(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        asked = time.monotonic()
        first = await granted(one, world.short)
        second = await granted_in_time(other, world.short)
        assert time.monotonic() - asked >= first.time_to_live / world.speed
        assert second.token > first.token
        assert await one.renew(first.token) is None


async def test_release_after_expiry_does_not_affect_next_holder(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.short)
        second = await granted_in_time(other, world.long)
        await one.release(first.token)
        assert await other.renew(second.token) is not None
        assert await one.acquire(world.long) is None


async def test_reacquire_after_expiry_gets_higher_token(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.short)
        second = await granted_in_time(other, world.long)
        await other.release(second.token)
        third = await granted_in_time(one, world.long)
        assert first.token < second.token < third.token


# Tokens --------------------------------------------------------------------------------------------------------------


async def test_tokens_grow_over_many_handovers(world: World) -> None:
    async with world.lock() as client:
        clients = [client() for _ in range(3)]
        tokens = []
        for turn in range(30):
            holder = clients[turn % 3]
            grant = await granted_in_time(holder, world.long)
            tokens.append(grant.token)
            await holder.release(grant.token)
        assert tokens == sorted(set(tokens))


async def test_tokens_increase_across_short_lived_clients(world: World) -> None:
    """Nothing is left of the lock between two of them."""
    async with world.lock() as client:
        tokens = []
        for _ in range(4):
            one = client()
            tokens.append((await granted_in_time(one, world.long)).token)
            await one.close()
        assert tokens == sorted(set(tokens))


async def test_concurrent_acquires_have_one_winner(world: World) -> None:
    async with world.lock() as client:
        both = client(), client()
        last = -1
        for _ in range(50):
            grants = await asyncio.gather(*(each.acquire(world.long) for each in both))
            held = [(each, grant) for each, grant in zip(both, grants, strict=True) if grant is not None]
            assert len(held) == 1
            ((holder, grant),) = held
            assert grant.token > last
            last = grant.token
            await holder.release(grant.token)


# Hints ---------------------------------------------------------------------------------------------------------------


async def test_waiter_is_notified_of_release(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.long)
        assert await other.acquire(world.long) is None
        waiting = asyncio.create_task(taken_when_told(other, world.long))
        await asyncio.sleep(0.2)
        assert not waiting.done()
        await one.release(first.token)
        assert (await waiting).token > first.token


async def test_waiter_is_notified_of_expiry(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.short)
        assert (await taken_when_told(other, world.long)).token > first.token


async def test_waiter_is_notified_after_connection_reset(world: World) -> None:
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one, other = client(), client(proxy.port)
        first = await granted(one, world.long)
        assert await other.acquire(world.long) is None
        waiting = asyncio.create_task(taken_when_told(other, world.long))
        await asyncio.sleep(0.2)
        proxy.reset()
        await asyncio.sleep(0.1)
        await one.release(first.token)
        assert (await waiting).token > first.token


# A service that cannot be reached ------------------------------------------------------------------------------------


@contextlib.contextmanager
def paused(world: World) -> Iterator[None]:
    world.server.pause()
    try:
        yield
    finally:
        world.server.resume()


async def test_paused_server_raises_unavailable(world: World) -> None:
    async with world.lock() as client:
        one, other = client(timeout=IMPATIENT), client(timeout=IMPATIENT)
        grant = await granted_in_time(one, world.long)
        await answered(lambda: other.acquire(world.long))
        with paused(world):
            with pytest.raises(UnavailableError):
                await one.renew(grant.token)
            with pytest.raises(UnavailableError):
                await other.acquire(world.long)
            with pytest.raises(UnavailableError):
                await one.acquire(world.long)
        assert await answered(lambda: one.renew(grant.token)) is not None
        assert await answered(lambda: other.acquire(world.long)) is None


async def test_acquire_after_lost_release_gets_new_token(world: World) -> None:
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one = client(proxy.port, timeout=IMPATIENT)
        first = await granted_in_time(one, world.long)
        proxy.cut()
        with pytest.raises(UnavailableError):
            await one.release(first.token)
        proxy.heal()
        second = await granted_in_time(one, world.long)
        assert second.token > first.token
        await asyncio.sleep(0.2)  # for what was sent first to arrive
        assert await answered(lambda: one.renew(second.token)) is not None
        assert await answered(lambda: one.renew(first.token)) is None


async def test_acquire_after_unsent_release_gets_new_token(world: World) -> None:
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one = client(proxy.port, timeout=IMPATIENT)
        first = await granted_in_time(one, world.long)
        proxy.cut()
        calls = await asyncio.gather(
            one.renew(first.token), one.renew(first.token), one.release(first.token), return_exceptions=True
        )
        assert isinstance(calls[2], UnavailableError)
        for renewed in calls[:2]:  # one that has its turn at the last moment sees that the lock was given up
            assert renewed is None or isinstance(renewed, UnavailableError)
        proxy.heal()
        second = await granted_in_time(one, world.long)
        assert second.token > first.token
        assert await answered(lambda: one.renew(first.token)) is None
        assert await answered(lambda: one.renew(second.token)) is not None


async def test_failed_release_can_be_retried(world: World) -> None:
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one, other = client(proxy.port, timeout=IMPATIENT), client()
        first = await granted_in_time(one, world.long)
        proxy.cut()
        with pytest.raises(UnavailableError):
            await one.release(first.token)
        proxy.reset()
        proxy.heal()
        await answered(lambda: one.release(first.token))
        assert (await granted_in_time(other, world.long)).token > first.token


async def test_acquire_recovers_grant_after_lost_response(world: World) -> None:
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one, other = client(proxy.port, timeout=IMPATIENT), client()
        first = await granted_in_time(one, world.long)
        await answered(lambda: one.release(first.token))
        proxy.cut_answers()
        with pytest.raises(UnavailableError):
            await one.acquire(world.long)
        proxy.heal()
        grant = await granted_in_time(one, world.long)
        assert grant.token > first.token
        assert await other.acquire(world.long) is None
        assert await answered(lambda: one.renew(grant.token)) is not None


async def test_unanswered_request_for_shorter_ttl_keeps_grant(world: World) -> None:
    """It counts on what it was granted before."""
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one, other = client(proxy.port, timeout=IMPATIENT), client()
        first = await granted_in_time(one, world.long)
        proxy.cut_answers()
        with pytest.raises(UnavailableError):
            await one.acquire(world.short)
        await asyncio.sleep(2.5 * world.short / world.speed)
        assert await answered(lambda: other.acquire(world.long)) is None
        proxy.heal()
        assert await answered(lambda: one.renew(first.token)) is not None


async def test_partitioned_holder_loses_lock_and_learns_on_reconnect(world: World) -> None:
    async with world.lock() as client, proxy_to(world.server.port) as proxy:
        one, other = client(proxy.port, timeout=IMPATIENT), client()
        asked = time.monotonic()
        first = await granted_in_time(one, world.short)
        proxy.cut()
        with pytest.raises(UnavailableError):
            await one.renew(first.token)
        second = await granted_in_time(other, world.long)
        assert time.monotonic() - asked >= first.time_to_live / world.speed
        assert second.token > first.token
        proxy.heal()
        assert await answered(lambda: one.renew(first.token)) is None
        assert await answered(lambda: one.acquire(world.long)) is None
        assert await other.renew(second.token) is not None


async def test_unreachable_server_raises_unavailable(world: World) -> None:
    async with world.lock() as client:
        one = client(free_ports(1)[0], timeout=IMPATIENT)
        with pytest.raises(UnavailableError):
            await one.acquire(world.long)


async def test_queued_calls_respect_their_timeout(world: World) -> None:
    async with world.lock() as client:
        one = client(timeout=IMPATIENT)
        await granted_in_time(one, world.long)
        with paused(world):
            calls = await asyncio.gather(*(one.acquire(world.long) for _ in range(5)), return_exceptions=True)
        assert [type(each) for each in calls] == [UnavailableError] * 5


async def test_a_call_can_be_cancelled(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        await granted(one, world.long)
        with paused(world):
            for call in (one.acquire(world.long), other.acquire(world.long)):
                task = asyncio.ensure_future(call)
                await asyncio.sleep(0.05)
                task.cancel()
                with pytest.raises(asyncio.CancelledError):
                    await task
        await granted_in_time(one, world.long)
        assert await answered(lambda: other.acquire(world.long)) is None


# Ending --------------------------------------------------------------------------------------------------------------


async def test_close_releases_lock(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        first = await granted(one, world.long)
        await one.close()
        await one.close()
        assert (await granted_in_time(other, world.long)).token > first.token
        with pytest.raises(RuntimeError, match="closed"):
            await one.acquire(world.long)
        with pytest.raises(RuntimeError, match="closed"):
            await one.renew(first.token)


async def test_freed_iterator_ends_on_close(world: World) -> None:
    async with world.lock() as client:
        one, other = client(), client()
        await granted(one, world.long)

        async def all_of_them() -> int:
            return len([None async for _ in other.freed()])

        told = asyncio.create_task(all_of_them())
        await asyncio.sleep(0.1)
        await other.close()
        assert await told <= 1
        assert [None async for _ in other.freed()] == []


async def test_close_does_not_hang_on_paused_server(world: World) -> None:
    async with world.lock() as client:
        one = client(timeout=IMPATIENT)
        await granted_in_time(one, world.long)
        with paused(world):
            await one.close()


# A server that dies --------------------------------------------------------------------------------------------------


async def test_lock_survives_server_restart(world: World) -> None:
    server = world.restartable
    if server is None:
        pytest.skip("a stand-in has no disk")
    async with world.lock() as client:
        one, other = client(timeout=2.0), client(timeout=2.0)
        first = await granted_in_time(one, world.long)
        server.kill()
        with pytest.raises(UnavailableError):
            await one.renew(first.token)
        await asyncio.to_thread(server.start)
        assert await answered(lambda: other.acquire(world.long)) is None
        assert await answered(lambda: one.renew(first.token)) is not None
        await answered(lambda: one.release(first.token))
        assert (await granted_in_time(other, world.long)).token > first.token
