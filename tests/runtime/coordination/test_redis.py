"""Redis, a real server: what is its own."""

import asyncio
import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.support.servers import RedisServer, Server
from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.drivers.redis_wire import Reply, connect
from oneleader.runtime.coordination.redis import RedisLock
from oneleader.runtime.coordination.service import LockService, UnavailableError
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.tls import TlsFiles
from tests.runtime.coordination.servers import started
from tests.runtime.coordination.worlds import answered, closing, granted, granted_in_time
from tests.runtime.transport.certificates import authority

LEASE = 2.0
RIGHTS = ["~orders", "&orders", "+eval", "+time", "+hmget", "+hset", "+publish", "+subscribe", "+info", "+config|get"]
"""The smallest set of commands that an ACL has to allow."""


class ForgetfulServer(RedisServer):
    keeps = ()


running = contextlib.contextmanager(started)


@pytest.fixture
def own_redis(tmp_path: Path) -> Iterator[Server]:
    """A server that a test may change permanently."""
    yield from started(RedisServer, tmp_path)


def lock(server: Server, key: str = "orders") -> RedisLock:
    return RedisLock(Address("127.0.0.1", server.port), key)


async def ask(server: Server, *words: str | int) -> Reply:
    connection = await connect(Address("127.0.0.1", server.port), None)
    try:
        return await connection.ask(*words)
    finally:
        connection.close()


@pytest.mark.external("redis")
async def test_restart_without_persistence_waits_one_lease(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """What it remembers is not so any more: that the first client holds the lock, with a token that it gave back."""
    with running(ForgetfulServer, tmp_path) as server:
        one, other = lock(server), lock(server)
        async with closing(one, other):
            for turn in range(2):
                first = await granted_in_time(one, LEASE)
                if turn == 0:
                    await ask(server, "SAVE")
                await one.release(first.token)
            second = await granted_in_time(other, LEASE)
            server.kill()
            began = time.monotonic()
            await asyncio.to_thread(server.start)
            assert await answered(lambda: other.renew(second.token)) is None
            third = await granted_in_time(one, LEASE)
            assert time.monotonic() - began >= LEASE
            assert third.token > second.token
    assert caplog.text.count("CONFIG SET appendonly yes") == 1, "a process says it once"


async def test_tokens_increase_after_data_loss(own_redis: Server) -> None:
    """By the server's clock; and above what a client has seen, where that is greater."""
    one, other = lock(own_redis), lock(own_redis)
    async with closing(one, other):
        first = await granted(one, 60)
        await ask(own_redis, "FLUSHALL")
        second = await granted(other, 60)
        assert second.token > first.token
        assert await one.renew(first.token) is None
        later = 2**52
        await ask(own_redis, "HSET", "orders", "token", later, "until", 0)
        third = await granted(one, 60)
        assert third.token > later
        await one.release(third.token)
        await ask(own_redis, "FLUSHALL")
        assert (await granted(one, 60)).token > third.token


async def test_free_lock_is_announced_only_once(redis_server: Server) -> None:
    one, hints = lock(redis_server, "free"), 0
    async with closing(one):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0.5):
                async for _ in one.freed():
                    hints += 1
    assert hints == 1


async def test_server_with_allkeys_eviction_is_rejected(own_redis: Server) -> None:
    await ask(own_redis, "CONFIG", "SET", "maxmemory", "100mb")
    await ask(own_redis, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    one = lock(own_redis)
    async with closing(one):
        with pytest.raises(UnavailableError, match="can evict the lock's key"):
            await one.acquire(60)
        await ask(own_redis, "CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        await granted(one, 60)


@pytest.mark.external("redis")
async def test_lock_works_over_tls_with_password(tmp_path: Path) -> None:
    signed_by = authority(tmp_path, "authority")
    files, password = signed_by.sign("redis", "localhost"), tmp_path / "password"
    password.write_text("geheim\n")

    class SecureServer(RedisServer):
        def command(self) -> list[str]:
            own = ("--tls-cert-file", str(files.certificate), "--tls-key-file", str(files.key))
            trusted = ("--tls-ca-cert-file", str(files.authority), "--tls-auth-clients", "no")
            return [*super().command(), "--tls-port", str(self.other_port), *own, *trusted]

    with running(SecureServer, tmp_path) as server:
        await ask(server, "ACL", "SETUSER", "locks", "on", ">geheim", *RIGHTS)
        option, trust = f"/orders?user=locks&password-file={password}", TlsFiles(None, None, signed_by.certificate)
        known, misled, nobody = (
            service_at(f"redis://{host}:{server.other_port}{more}", "client.test", 5.0, trust)
            for host, more in (("localhost", option), ("127.0.0.1", option), ("localhost", "/others"))
        )
        async with closing(known, misled, nobody):
            grant = await granted(known, 60)
            with pytest.raises(UnavailableError, match="certificate verify failed"):
                await misled.acquire(60)
            await ask(server, "CONFIG", "SET", "requirepass", "geheim")
            with pytest.raises(UnavailableError, match="NOAUTH"):
                await nobody.acquire(60)
            await known.release(grant.token)
            async for _ in known.freed():
                break


async def test_non_redis_server_raises_unavailable() -> None:
    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(10)
        writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        writer.close()

    server = await asyncio.start_server(answer, "127.0.0.1", 0)
    one = RedisLock(Address("127.0.0.1", server.sockets[0].getsockname()[1]), "orders")
    async with closing(one):
        with pytest.raises(UnavailableError, match="unexpected reply from Redis"):
            await one.acquire(60)
    server.close()


async def test_url_selects_database_and_lock_names_key(own_redis: Server) -> None:
    orders, billing, orders_in_3, same_in_3, path_as_name, same_as_path = clients = [
        service_at(f"redis://{own_redis.hosts}{rest}", "client.test", 5.0, None, lock=name)
        for rest, name in (
            ("/0", "orders"),
            ("/0", "billing"),
            ("/3", "orders"),
            ("?db=3", "orders"),
            ("/reports", None),
            ("", "reports"),
        )
    ]
    async with closing(*clients):
        for client in (orders, billing, orders_in_3, path_as_name):
            await granted(client, 60)
        assert await same_in_3.acquire(60) is None
        assert await same_as_path.acquire(60) is None
        assert await ask(own_redis, "EXISTS", "orders", "billing", "reports") == await ask(own_redis, "DBSIZE") == 3


async def test_database_out_of_range_is_reported(redis_server: Server) -> None:
    client = service_at(f"redis://{redis_server.hosts}/99", "client.test", 5.0, None, lock="orders")
    async with closing(client):
        with pytest.raises(UnavailableError, match="DB index is out of range"):
            await client.acquire(60)


@pytest.mark.external("redis")
async def test_rediss_uses_system_cas_and_url_credentials(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = authority(tmp_path, "authority").sign("redis", "localhost")

    class TlsServer(RedisServer):
        def command(self) -> list[str]:
            own = ("--tls-cert-file", str(files.certificate), "--tls-key-file", str(files.key))
            return [*super().command(), "--tls-port", str(self.other_port), *own, "--tls-auth-clients", "no"]

    with running(TlsServer, tmp_path) as server:
        await ask(server, "ACL", "SETUSER", "locks", "on", ">p@ss/w+rd", *RIGHTS, "+select")
        await ask(server, "CONFIG", "SET", "requirepass", "default-secret")

        def connect(credentials: str) -> LockService:
            url = f"rediss://{credentials}@localhost:{server.other_port}/2"
            return service_at(url, "client.test", 5.0, None, lock="orders")

        untrusted = connect(":default-secret")
        monkeypatch.setenv("SSL_CERT_FILE", str(files.authority))
        named, default, wrong = map(connect, ("locks:p%40ss%2Fw+rd", ":default-secret", "locks:wrong"))
        async with closing(untrusted, named, default, wrong):
            await granted(named, 60)
            assert await default.acquire(60) is None
            with pytest.raises(UnavailableError, match="WRONGPASS"):
                await wrong.acquire(60)
            with pytest.raises(UnavailableError, match="certificate verify failed"):
                await untrusted.acquire(60)


@pytest.mark.external("redis")
async def test_error_omits_password_that_server_echoes(tmp_path: Path) -> None:
    class ServerWithoutAuth(RedisServer):
        def command(self) -> list[str]:
            return [*super().command(), "--rename-command", "AUTH", ""]

    with running(ServerWithoutAuth, tmp_path) as server:
        client = service_at(f"redis://:hunter2@{server.hosts}", "client.test", 5.0, None, lock="orders")
        async with closing(client):
            with pytest.raises(UnavailableError, match="AUTH") as error:
                await client.acquire(60)
    assert "hunter2" not in str(error.value)
