"""ZooKeeper, a real server: what is its own."""

import asyncio
import contextlib
import os
import socket
import threading
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bench.support.servers import Server, ZooKeeperServer, send_request
from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.common.client import import_optional
from oneleader.runtime.coordination.service import UnavailableError
from oneleader.runtime.coordination.zookeeper import ZooKeeperLock
from tests.runtime.coordination.servers import SecureZooKeeperServer
from tests.runtime.coordination.standins.proxy import proxy_to
from tests.runtime.coordination.worlds import answered, closing, granted, granted_in_time
from tests.runtime.transport.certificates import authority
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow


def lock(server: Server, name: str, **named: Any) -> ZooKeeperLock:
    return ZooKeeperLock(f"127.0.0.1:{server.port}", f"/own/{name}-{os.getpid()}", **{"tick_time": 0.0, **named})


def watches(server: Server) -> int:
    """How many the server keeps."""
    return int(send_request(server.port, b"wchs").rpartition(b":")[2])


async def test_session_timeout_includes_half_tick_margin(zookeeper_server: Server) -> None:
    tick = ZooKeeperServer.tick
    below, within, above = (
        lock(zookeeper_server, "below", tick_time=tick),
        lock(zookeeper_server, "within", tick_time=tick),
        lock(zookeeper_server, "above"),
    )
    async with closing(below, within, above):
        assert (await granted_in_time(below, 0.05)).time_to_live == pytest.approx(0.2 - tick / 2)
        grant = await granted(within, 30)
        assert grant.time_to_live == pytest.approx(30)
        assert await within.renew(grant.token) == grant.time_to_live
        assert (await granted(within, 3)).time_to_live == grant.time_to_live  # the session is the one it was
        assert (await granted(above, 3600)).time_to_live == 60


async def test_release_notifies_only_next_waiter(zookeeper_server: Server) -> None:
    holder, *others = (lock(zookeeper_server, "herd") for _ in range(4))
    told: list[int] = []

    async def wait(place: int) -> None:
        async with contextlib.aclosing(others[place].freed()) as hints:
            while await anext(hints, False) is None:
                told.append(place)

    async with closing(holder, *others):
        first = await granted(holder, 30)
        for other in others:
            assert await other.acquire(30) is None
        waiting = [asyncio.create_task(wait(place)) for place in range(3)]
        await holder.release(first.token)
        await eventually_async(lambda: told, "a hint")
        for other in others[1:]:  # A session receives its notifications before the reply to any later request.
            assert await other.acquire(30) is None
        assert told == [0]
        second = await granted(others[0], 30)
        assert second.token > first.token
        await others[1].close()  # who leaves the queue does not break it
        await others[0].release(second.token)
        await eventually_async(lambda: 2 in told, "a hint for the last waiter")
        await granted_in_time(others[2], 30)
        assert watches(zookeeper_server) == 0
    await asyncio.gather(*waiting)


async def test_idle_waiter_is_skipped(zookeeper_server: Server) -> None:
    """Its pings alone would keep it at the head of the queue forever."""
    holder, idle, last = (lock(zookeeper_server, "idle") for _ in range(3))
    async with closing(holder, idle, last):
        first = await granted(holder, 30)
        assert await answered(lambda: idle.acquire(0.5)) is None
        assert await last.acquire(30) is None
        await holder.release(first.token)
        assert (await granted_in_time(last, 30)).token > first.token
        assert await answered(lambda: idle.acquire(0.5)) is None


async def test_blocked_event_loop_loses_lock(zookeeper_server: Server) -> None:
    """kazoo's thread would go on with its pings."""
    hanging = lock(zookeeper_server, "hanging")
    held, freed = threading.Event(), threading.Event()

    def client_of_its_own() -> None:
        async def hang() -> None:
            await granted_in_time(hanging_there := lock(zookeeper_server, "hanging"), 0.5)
            held.set()
            freed.wait()  # blocks the event loop
            await hanging_there.close()

        asyncio.run(hang())

    there = asyncio.create_task(asyncio.to_thread(client_of_its_own))
    async with closing(hanging):
        try:
            await eventually_async(held.is_set, "the first grant")
            await granted_in_time(hanging, 30)
        finally:
            freed.set()
        await there


async def test_deleted_znode_ends_grant(zookeeper_server: Server) -> None:
    one, other = lock(zookeeper_server, "deleted"), lock(zookeeper_server, "deleted")
    kazoo = import_optional("kazoo.client", "zookeeper").KazooClient(f"127.0.0.1:{zookeeper_server.port}")

    def delete_all() -> None:
        kazoo.start()
        path = f"/own/deleted-{os.getpid()}"
        for name in kazoo.get_children(path):
            kazoo.delete(f"{path}/{name}")
        kazoo.delete(path)  # so that the numbers in the names start again
        kazoo.stop()
        kazoo.close()

    async with closing(one, other):
        grant = await granted(one, 30)
        await asyncio.to_thread(delete_all)
        assert await one.renew(grant.token) is None
        second = await granted(other, 30)
        assert second.token > grant.token
        await one.release(grant.token)
        assert await other.renew(second.token) is not None


async def test_expired_session_is_replaced(zookeeper_server: Server) -> None:
    async with proxy_to(zookeeper_server.port) as proxy:
        cut_off = ZooKeeperLock(f"127.0.0.1:{proxy.port}", "/own/over", tick_time=0.0, timeout=1.0)
        successor = ZooKeeperLock(zookeeper_server.hosts, "/own/over", tick_time=0.0)
        async with closing(cut_off, successor):
            first = await granted_in_time(cut_off, 0.5)
            proxy.cut()
            await successor.release((await granted_in_time(successor, 30)).token)  # so the session has expired
            with pytest.raises(UnavailableError):
                await cut_off.acquire(0.5)
            proxy.heal()
            assert (await granted_in_time(cut_off, 30)).token > first.token
            assert await answered(lambda: cut_off.renew(first.token)) is None


async def test_session_moves_away_from_a_silent_server(zookeeper_server: Server) -> None:
    async with proxy_to(zookeeper_server.port) as first, proxy_to(zookeeper_server.port) as second:
        hosts = f"127.0.0.1:{first.port},127.0.0.1:{second.port}"
        async with closing(one := ZooKeeperLock(hosts, "/own/silent", tick_time=0.0, timeout=1.0)):
            second.cut()
            grant = await granted_in_time(one, 60)
            second.heal()
            first.cut()
            assert await answered(lambda: one.renew(grant.token)) == 60


@pytest.mark.parametrize("has_one_name", [False, True])
async def test_first_call_gets_past_a_silent_server(
    zookeeper_server: Server, monkeypatch: pytest.MonkeyPatch, has_one_name: bool
) -> None:
    resolve = socket.getaddrinfo

    def resolve_ensemble(host: str, port: int, *options: int, **named: int) -> list[object]:
        ports = (silent.port, zookeeper_server.port) if host == "ensemble.invalid" else (port,)
        return [entry for each in ports for entry in resolve("127.0.0.1", each, *options, **named)]

    monkeypatch.setattr(socket, "getaddrinfo", resolve_ensemble)
    monkeypatch.setattr("random.shuffle", lambda _: None)  # so that kazoo tries the silent one first
    async with proxy_to(zookeeper_server.port) as silent:
        silent.cut()
        hosts = "ensemble.invalid:2181" if has_one_name else f"127.0.0.1:{silent.port},{zookeeper_server.hosts}"
        async with closing(one := ZooKeeperLock(hosts, "/own/first", tick_time=0.0, timeout=9.0)):
            await granted(one, 60)


async def test_znode_of_previous_session_is_not_reused(zookeeper_server: Server) -> None:
    """It is there for a while after the client has dropped the session, and nothing keeps it alive any more."""
    async with proxy_to(zookeeper_server.port) as proxy:
        one = ZooKeeperLock(f"127.0.0.1:{proxy.port}", f"/own/former-{os.getpid()}", tick_time=0.0)
        async with closing(one):
            first = await granted_in_time(one, 1.5)
            await asyncio.sleep(1.2)  # pings go on, and so the server counts from later than the client
            proxy.cut()
            await asyncio.sleep(0.5)
            proxy.reset()
            proxy.heal()
            second = await answered(lambda: one.acquire(1.5))
            assert second is None or second.token > first.token
            second = await granted_in_time(one, 1.5)
            assert second.token > first.token


async def test_digest_acl_rejects_other_users(zookeeper_server: Server) -> None:
    known, stranger = (
        lock(zookeeper_server, "password", auth=[("digest", f"{name}:geheim")]) for name in ("me", "somebody")
    )
    async with closing(known, stranger):
        grant = await granted(known, 30)
        with pytest.raises(UnavailableError, match="NoAuth"):
            await stranger.acquire(30)
        assert await known.renew(grant.token) is not None


async def test_users_have_their_own_locks_below_one_new_parent(zookeeper_server: Server) -> None:
    first, second, stranger = (
        ZooKeeperLock(zookeeper_server.hosts, f"/new/parent/{name}", auth=[("digest", f"{user}:geheim")])
        for name, user in (("a", "me"), ("b", "you"), ("a", "you"))
    )
    async with closing(first, second, stranger):
        await granted(first, 30)
        await granted(second, 30)
        with pytest.raises(UnavailableError, match="NoAuth"):
            await stranger.acquire(30)


async def test_threads_end_with_the_client(zookeeper_server: Server) -> None:
    before = set(threading.enumerate())  # Threads of earlier tests may still be ending.
    one = lock(zookeeper_server, "threads")
    await granted(one, 30)
    assert set(threading.enumerate()) - before
    await one.close()
    await eventually_async(lambda: set(threading.enumerate()) <= before, "the threads to end")


# TLS -----------------------------------------------------------------------------------------------------------------


@pytest.fixture
def secure(zookeeper_server: Server) -> SecureZooKeeperServer:
    assert isinstance(zookeeper_server, SecureZooKeeperServer)
    return zookeeper_server


async def test_lock_works_over_tls_with_password(secure: SecureZooKeeperServer, tmp_path: Path) -> None:
    files, others = secure.authority.sign("client", "client"), secure.authority.sign("stranger", "stranger")
    password = tmp_path / "password"
    where = f"zookeeper://localhost:{secure.other_port}/own/secure?user=me&password-file={password}"
    password.write_text("geheim")
    known = service_at(where, "client1.test", 10.0, files)
    password.write_text("falsch")
    stranger = service_at(where, "client2.test", 10.0, others)
    async with closing(known, stranger):
        grant = await granted(known, 30)
        with pytest.raises(UnavailableError, match="NoAuth"):
            await stranger.acquire(30)
        assert await known.renew(grant.token) is not None


async def test_tls_verifies_server_host_name_and_ca(
    secure: SecureZooKeeperServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its certificate is for this host, and from the authority that was given: that the system trusts another one does
    not count."""
    files, others = secure.authority.sign("client", "client"), authority(tmp_path, "others").certificate
    monkeypatch.setenv("SSL_CERT_FILE", str(files.authority))
    another, untrusted = (
        ZooKeeperLock(f"{host}:{secure.other_port}", "/own/meant", timeout=0.5, tls=trusted)
        for host, trusted in (("127.0.0.1", files), ("localhost", replace(files, authority=others)))
    )
    async with closing(another, untrusted):
        reasons = await asyncio.gather(read_refusal(another), read_refusal(untrusted))
    assert "IP address mismatch" in reasons[0]
    assert "certificate verify failed" in reasons[1]


async def read_refusal(client: ZooKeeperLock) -> str:
    """Return why the client cannot connect. A call that times out before the handshake has failed gives no reason."""
    while True:
        with pytest.raises(UnavailableError) as refusal:
            await client.acquire(30)
        if reason := str(refusal.value).partition(": ")[2]:
            return reason
