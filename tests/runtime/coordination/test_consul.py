"""What is peculiar to locks kept by Consul, on a stand-in for its agent."""

import asyncio
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any, Literal

import pytest

from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.consul import ConsulLock, _seconds
from oneleader.runtime.coordination.service import RejectedError, UnavailableError
from tests.runtime.coordination.standins.consul import ConsulStandin, Key
from tests.runtime.coordination.standins.http import Asked, Fate, Said
from tests.runtime.coordination.worlds import answered, closing, granted, granted_in_time, taken_when_told
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

KEY = "locks/orders"
LONG = 3600


@pytest.fixture
def server() -> Iterator[ConsulStandin]:
    """Run an agent with a paused clock, so that no session expires on a busy machine."""
    standin = ConsulStandin(speed=0)
    yield standin
    standin.kill()


def client_of(server: ConsulStandin, **named: Any) -> ConsulLock:
    return ConsulLock(f"http://127.0.0.1:{server.port}", KEY, **{"lock_delay": 0, **named})


def key(server: ConsulStandin) -> Key:
    return server.keys[KEY]


def acquiring(asked: Asked) -> bool:
    return "acquire" in asked.query


async def wait_for_watch(server: ConsulStandin) -> None:
    await eventually_async(lambda: any(asked.query.get("index") for asked in server.requests), "a blocking query")


# Sessions ------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("asked", "given"), [(0.5, 10), (10, 10), (17.2, 18), (1e9, 86400)])
async def test_ttl_is_clamped_to_consul_limits(server: ConsulStandin, asked: float, given: float) -> None:
    one = client_of(server)
    async with closing(one):
        grant = await granted(one, asked)
        assert grant.time_to_live == given
        assert await one.renew(grant.token) == given


@pytest.mark.parametrize(("least", "asked", "given"), [(2, 3, 3), (2, 1, 2), (15, 10, 15)])
async def test_ttl_respects_server_minimum(server: ConsulStandin, least: int, asked: float, given: float) -> None:
    server.least = least
    one = client_of(server)
    async with closing(one):
        grant = await granted(one, asked)
        assert grant.time_to_live == given
        assert await granted(one, asked) == grant
        assert len(server.sessions) == 1


async def test_session_has_no_health_checks(server: ConsulStandin) -> None:
    """Not on the health of the agent's node, which would end it before its time."""
    one = client_of(server)
    async with closing(one):
        await granted(one, LONG)
        (session,) = server.sessions.values()
        assert (session.time_to_live, session.lock_delay, session.behavior) == (LONG, 0, "release")
        (asked,) = [each for each in server.requests if each.path.endswith("/create")]
        assert b'"NodeChecks":[]' in asked.body and b'"Checks":[]' in asked.body


@pytest.mark.parametrize(("asked", "delay"), [(2, 10), (60, 60)])
async def test_lease_outlasts_a_session_that_ends_early(server: ConsulStandin, asked: float, delay: float) -> None:
    """An agent that leaves the cluster ends its sessions at once."""
    one, other = (service_at(f"consul://127.0.0.1:{server.port}", "test", 10, None, lock=KEY) for _ in range(2))
    async with closing(one, other):
        await granted(one, asked)
        assert [session.lock_delay for session in server.sessions.values()] == [delay]
        server.end_sessions()
        assert await other.acquire(asked) is None


async def test_ttl_above_the_longest_delay_needs_an_explicit_delay(server: ConsulStandin) -> None:
    default, explicit = client_of(server, lock_delay=None), client_of(server, lock_delay=60)
    async with closing(default, explicit):
        with pytest.raises(RejectedError, match="lock-delay=60"):
            await default.acquire(61)
        assert not server.sessions
        await granted(explicit, 61)


async def test_renew_returns_ttl_extended_by_loaded_server(server: ConsulStandin) -> None:
    server.load = 2.5
    one = client_of(server)
    async with closing(one):
        assert await one.renew((await granted(one, 10)).token) == 25


async def test_waiter_creates_no_session_and_close_destroys_session(server: ConsulStandin) -> None:
    one, other = client_of(server), client_of(server)
    grant = await granted(one, LONG)
    assert await other.acquire(LONG) is None
    assert len(server.sessions) == 1
    await one.release(grant.token)
    await granted(other, LONG)
    assert len(server.sessions) == 1
    await one.close()
    await other.close()
    assert not server.sessions
    assert key(server).session == ""


async def test_ended_session_is_replaced(server: ConsulStandin) -> None:
    one = client_of(server)
    async with closing(one):
        first = await granted(one, LONG)
        server.end_sessions()
        assert await one.renew(first.token) is None
        assert (await granted(one, LONG)).token > first.token


async def test_session_is_reused_after_lost_acquire_response(server: ConsulStandin) -> None:
    one = client_of(server)
    async with closing(one):
        server.fate = lambda asked: Fate.UNANSWERED if acquiring(asked) else Fate.ANSWERED
        with pytest.raises(UnavailableError):
            await one.acquire(100)
        server.fate = lambda _: Fate.ANSWERED
        assert (await granted(one, 200)).time_to_live == 100


# The token -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("behavior", ["release", "delete"])
async def test_tokens_increase_even_when_lock_index_resets(
    server: ConsulStandin, behavior: Literal["release", "delete"]
) -> None:
    one, other = client_of(server, behavior=behavior), client_of(server, behavior=behavior)
    async with closing(one, other):
        tokens, lock_indexes = [], []
        for turn in range(12):
            holder = (one, other)[turn % 2]
            grant = await granted(holder, LONG)
            tokens.append(grant.token)
            lock_indexes.append(key(server).lock_index)
            match turn % 3:
                case 0:
                    await holder.release(grant.token)
                case 1:
                    server.end_sessions()
                case _:
                    server.write(KEY, None)
        assert tokens == sorted(set(tokens))
        assert lock_indexes != sorted(set(lock_indexes))


async def test_reacquire_in_same_session_keeps_token(server: ConsulStandin) -> None:
    one = client_of(server)
    async with closing(one):
        grant = await granted(one, LONG)
        server.write("locks/others", b"")
        assert await one.acquire(LONG) == grant
        assert await one.renew(grant.token) == LONG
        assert grant.token == key(server).modify_index


@pytest.mark.parametrize("older", [False, True])
async def test_duplicate_acquire_request_keeps_token(server: ConsulStandin, older: bool) -> None:
    server.older = older
    one = client_of(server)
    async with closing(one):
        fates = [Fate.LATE]
        server.fate = lambda asked: fates.pop() if acquiring(asked) and fates else Fate.ANSWERED
        grant = await granted(one, LONG)
        assert server.deliver() == [200]
        assert (key(server).modify_index > grant.token) == older
        assert await one.acquire(LONG) == grant
        assert await one.renew(grant.token) == LONG


async def test_overwritten_key_ends_grant_and_next_token_is_higher(server: ConsulStandin) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        first = await granted(one, LONG)
        server.write(KEY, b"somebody was here")
        assert key(server).lock_index == 0
        assert await one.renew(first.token) is None
        assert await other.acquire(LONG) is None
        second = await granted(one, LONG)
        assert second.token > first.token
        assert await one.renew(second.token) == LONG


async def test_external_release_ends_grant(server: ConsulStandin) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        first = await granted(one, LONG)
        server.release(KEY)
        assert await one.renew(first.token) is None
        second = await granted(other, LONG)
        assert second.token > first.token
        assert await one.acquire(LONG) is None
        await one.release(first.token)
        assert await other.renew(second.token) == LONG
        await other.release(second.token)
        assert (await granted(one, LONG)).token > second.token
        assert await one.renew(first.token) is None


async def test_deleted_key_ends_grant(server: ConsulStandin) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        first = await granted(one, LONG)
        server.write(KEY, None)
        assert await one.renew(first.token) is None
        assert (await granted(other, LONG)).token > first.token


async def test_key_reads_are_consistent(server: ConsulStandin) -> None:
    one = client_of(server)
    async with closing(one):
        await one.renew((await granted(one, LONG)).token)
        reads = [each for each in server.requests if each.method == "GET"]
        assert reads and all("consistent" in each.query for each in reads)


# Time ----------------------------------------------------------------------------------------------------------------


async def test_lock_delay_applies_after_session_end_but_not_release(
    server: ConsulStandin, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("oneleader.runtime.coordination.consul.time", SimpleNamespace(monotonic=server.now))
    one, other = client_of(server, lock_delay=20), client_of(server, lock_delay=20)
    async with closing(one, other):
        first = await granted(one, LONG)
        await one.release(first.token)
        second = await granted(other, LONG)
        server.end_sessions()
        assert await one.acquire(LONG) is None
        server.skipped_seconds = 19.9
        assert await one.acquire(LONG) is None
        server.skipped_seconds = 20
        assert (await granted(one, LONG)).token > second.token


async def test_waiter_is_notified_when_lock_delay_ends(server: ConsulStandin) -> None:
    one, other = client_of(server, lock_delay=1), client_of(server, lock_delay=1)
    server.speed = 1.0
    async with closing(one, other):
        await granted(one, LONG)
        waiting = asyncio.create_task(taken_when_told(other, LONG))
        await wait_for_watch(server)
        server.end_sessions()
        await waiting


async def test_watch_survives_index_going_backwards(server: ConsulStandin) -> None:
    server.index = 1000
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        first = await granted(one, LONG)
        hints = 0

        async def count() -> None:
            nonlocal hints
            async for _ in other.freed():
                hints += 1

        counting = asyncio.create_task(count())
        await wait_for_watch(server)
        server.restore(5)
        second = await granted(one, LONG)
        assert second.token < first.token  # what the documentation warns of
        # The watch blocks at this index only after it has seen the second grant, so a further hint is for the release.
        await eventually_async(lambda: any(asked.query.get("index") == str(second.token) for asked in server.requests))
        before = hints
        await one.release(second.token)
        await eventually_async(lambda: hints > before, "a hint")
        counting.cancel()


# What is lost --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("fate", [Fate.LOST, Fate.UNANSWERED, Fate.LATE])
@pytest.mark.parametrize("request_", ["release", "destroy"])
async def test_acquire_after_lost_release_gets_new_token(server: ConsulStandin, fate: Fate, request_: str) -> None:
    def concerned(asked: Asked) -> bool:
        return request_ in asked.query or request_ in asked.path

    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        first = await granted(one, LONG)
        server.fate = lambda asked: fate if concerned(asked) else Fate.ANSWERED
        with pytest.raises(UnavailableError):
            await one.release(first.token)
        server.fate = lambda _: Fate.ANSWERED
        assert await one.renew(first.token) is None
        second = await granted(one, LONG)
        assert second.token > first.token
        server.deliver()
        assert await one.renew(second.token) == LONG
        assert await other.acquire(LONG) is None


async def test_delayed_acquire_after_release_does_not_take_lock(server: ConsulStandin) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        lost = True

        def first_time(asked: Asked) -> Fate:
            nonlocal lost
            late, lost = lost and acquiring(asked), lost and not acquiring(asked)
            return Fate.LATE if late else Fate.ANSWERED

        server.fate = first_time
        first = await granted(one, LONG)
        await one.release(first.token)
        assert server.deliver() == [500]  # the session is gone
        await granted(other, LONG)


async def test_acquire_after_unsent_release_gets_new_token(server: ConsulStandin) -> None:
    one = client_of(server, timeout=0.3)
    async with closing(one):
        first = await granted_in_time(one, LONG)
        server.pause()
        calls = await asyncio.gather(one.acquire(LONG), one.release(first.token), return_exceptions=True)
        server.resume()
        assert [type(each) for each in calls] == [UnavailableError] * 2
        assert (await answered(lambda: granted_in_time(one, LONG))).token > first.token


@pytest.mark.parametrize(
    ("said", "told_of"),
    [
        (Said(403, b"Permission denied"), "403: Permission denied"),
        (Said(500, b"No cluster leader"), "500: No cluster leader"),
        (Said(200, b"<html>"), "invalid response.*<html>"),
        (Said(200, []), "reading the key"),
    ],
)
async def test_invalid_response_raises_unavailable(server: ConsulStandin, said: Said, told_of: str) -> None:
    server.instead = said
    one = client_of(server)
    async with closing(one):
        with pytest.raises(UnavailableError, match=told_of):
            await one.acquire(LONG)


# Who may, and what can be given --------------------------------------------------------------------------------------


async def test_acl_token_is_sent_with_every_request(server: ConsulStandin) -> None:
    server.token = "secret"
    one, stranger = client_of(server, token="secret"), client_of(server)
    async with closing(one, stranger):
        await one.renew((await granted(one, LONG)).token)
        waiting = asyncio.create_task(taken_when_told(one, LONG))
        with pytest.raises(UnavailableError, match="403"):
            await stranger.acquire(LONG)
        await wait_for_watch(server)
        server.end_sessions()
        await waiting


@pytest.mark.parametrize("status", [301, 400])
@pytest.mark.parametrize("name", [KEY, "a//b", "a.json"])
async def test_bad_request_is_blamed_only_on_a_doubtful_name(server: ConsulStandin, status: int, name: str) -> None:
    server.instead = Said(status, "no")
    async with closing(one := ConsulLock(f"http://127.0.0.1:{server.port}", name)):
        with pytest.raises(RejectedError) as error:
            await one.acquire(10)
    assert ("name the lock" in str(error.value)) == (name != KEY)


@pytest.mark.parametrize(("is_earlier_release", "delay"), [(False, 60), (True, 10)])
async def test_client_waits_for_a_lock_delay_that_consul_has_forgotten(
    server: ConsulStandin, monkeypatch: pytest.MonkeyPatch, is_earlier_release: bool, delay: int
) -> None:
    now = 0.0
    monkeypatch.setattr("oneleader.runtime.coordination.consul.time", SimpleNamespace(monotonic=lambda: now))
    holder, waiter = client_of(server, lock_delay=None), client_of(server, lock_delay=None)
    async with closing(holder, waiter):
        await granted(holder, 60)
        if is_earlier_release:
            key(server).value = b"oneleader 0123456789abcdef"
        server.end_sessions()
        server.delayed.clear()
        assert await waiter.acquire(10) is None
        assert waiter.find_takeover_time() == delay
        now = delay
        await waiter.release((await granted(waiter, 10)).token)
        await granted(holder, 60)


async def test_key_rejected_by_newer_consul_is_reported(server: ConsulStandin) -> None:
    one = ConsulLock(f"http://127.0.0.1:{server.port}", "locks/a b")
    async with closing(one):
        with pytest.raises(RejectedError, match="invalid character"):
            await one.acquire(10)


@pytest.mark.parametrize(
    "wrong", [{"key": ""}, {"key": "/locks"}, {"lock_delay": 61}, {"lock_delay": -1}, {"behavior": "keep"}]
)
def test_consul_lock_rejects_invalid_arguments(wrong: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=r"key|delay|behavior"):
        ConsulLock("http://127.0.0.1:8500", **({"key": KEY} | wrong))


@pytest.mark.parametrize(
    ("text", "seconds"), [("10s", 10), ("1m30s", 90), ("24h0m0s", 86400), ("1.5s", 1.5), ("250ms", 0.25), ("5µs", 5e-6)]
)
def test_go_durations_are_parsed(text: str, seconds: float) -> None:
    assert _seconds(text) == pytest.approx(seconds)


@pytest.mark.parametrize("text", ["", "10", "s", "10x", "10s ", "-10s"])
def test_invalid_duration_raises_unavailable(text: str) -> None:
    with pytest.raises(UnavailableError, match="TTL"):
        _seconds(text)
