"""The proxy that sets the token, in front of a server that only records what it receives."""

import asyncio
import contextlib
import json
import ssl
from collections.abc import Awaitable, Callable

import pytest

from oneleader.addons.fence.postgresql_proxy import Server, open_token_proxy
from oneleader.addons.fence.postgresql_wire import (
    GSS,
    TLS,
    MessageParser,
    StartupMessage,
    encode_cancel_request,
    encode_message,
    parse_error_fields,
)
from oneleader.runtime.transport.addresses import Address

LETS_IN = encode_message(b"R", b"\0\0\0\0") + encode_message(b"K", b"pid1key1") + encode_message(b"Z", b"I")
ME = StartupMessage(3 << 16, b"user\0me\0\0")


class World:
    """A sidecar, a server and the proxy between it and clients."""

    def __init__(self) -> None:
        self.token: int | None = 41
        self.began: list[bytes] = []
        self.asked = b""
        self.begins = LETS_IN
        self.proxy = 0
        self.clients: list[asyncio.StreamWriter] = []
        self.afterwards: Awaitable[object] | None = None
        """What goes on when the proxy is stopped."""

    async def sidecar(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while (await reader.readline()).strip():
            pass
        leader = {"leads": self.token is not None, "token": self.token or 99, "seconds_left": 60, "node": "client1"}
        writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + json.dumps(leader).encode())
        writer.close()

    async def server(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Answers each question with itself, as one message."""
        with contextlib.closing(writer):
            length = await reader.readexactly(4)
            self.began.append(length + await reader.readexactly(int.from_bytes(length) - 4))
            writer.write(self.begins)
            while self.begins == LETS_IN and (question := await reader.read(1000)):
                self.asked += question
                writer.write(question)

    async def client(self, beginning: bytes = ME.packed) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection("127.0.0.1", self.proxy)
        self.clients.append(writer)
        writer.write(beginning)
        return reader, writer


def within(work: Callable[[World], Awaitable[None]], needs_tls: bool = False) -> None:
    async def main() -> None:
        world = World()
        sidecar = await asyncio.start_server(world.sidecar, "127.0.0.1", 0)
        server = await asyncio.start_server(world.server, "127.0.0.1", 0)
        behind = Address("127.0.0.1", server.sockets[0].getsockname()[1])
        leader = f"http://127.0.0.1:{sidecar.sockets[0].getsockname()[1]}"
        tls = ssl.create_default_context() if needs_tls else None
        async with asyncio.timeout(60), open_token_proxy(Server(behind, tls, needs_tls), leader) as serve:
            proxy = await asyncio.start_server(serve, "127.0.0.1", 0)
            world.proxy = proxy.sockets[0].getsockname()[1]
            await work(world)
            for one in world.clients if world.afterwards is None else ():
                one.close()
        async with asyncio.timeout(60):
            if world.afterwards is not None:
                await world.afterwards
            for one in (proxy, server, sidecar, *world.clients):
                one.close()

    asyncio.run(main())


def last(said: bytes) -> dict[str, str]:
    """Return the error at the end of the reply to a client."""
    kind, body = MessageParser().feed(said)[-1]
    assert kind == b"E"
    return parse_error_fields(body)


def test_proxy_adds_token_and_forwards_traffic_unchanged() -> None:
    async def work(world: World) -> None:
        reader, writer = await world.client(
            StartupMessage(TLS, b"").packed + StartupMessage(GSS, b"").packed + ME.packed
        )
        assert await reader.readexactly(len(LETS_IN) + 2) == b"NN" + LETS_IN
        question = encode_message(b"Q", bytes(range(256)) * 1000)
        writer.write(question)
        assert await reader.readexactly(len(question)) == question == world.asked
        assert world.began == [ME.with_settings({"oneleader.token": "41"}).packed]

    within(work)


def test_losing_leadership_closes_connections_immediately() -> None:
    async def work(world: World) -> None:
        reader, writer = await world.client()
        await reader.readexactly(len(LETS_IN))
        writer.write(encode_message(b"Q", b"a long one"))
        world.token = 43
        error = last(await reader.read())
        assert (error["C"], error["M"]) == (
            "57P01",
            "this host is now the leader with token 43, but this connection has token 41; reconnect",
        )
        while len(world.began) < 2:  # what runs there is cancelled
            await asyncio.sleep(0.01)
        assert world.began[1] == encode_cancel_request(b"pid1key1")

    within(work)


def test_gaining_leadership_closes_connections_once_idle() -> None:
    async def work(world: World) -> None:
        world.token = None
        reader, writer = await world.client()
        await reader.readexactly(len(LETS_IN))
        assert b"oneleader.token\0none\0" in world.began[0]
        in_transaction = encode_message(b"Z", b"T")
        writer.write(in_transaction)
        await reader.readexactly(len(in_transaction))
        world.token = 43
        newer, _ = await world.client()  # by now the proxy has heard of it
        await newer.readexactly(len(LETS_IN))
        assert b"oneleader.token\x0043\0" in world.began[1]
        writer.write(encode_message(b"Z", b"I"))
        assert last(await reader.read())["C"] == "57P01"

    within(work)


def test_shutdown_lets_open_transaction_finish() -> None:
    said: list[bytes] = []

    async def work(world: World) -> None:
        reader, writer = await world.client()
        await reader.readexactly(len(LETS_IN))
        idle, _ = await world.client()
        await idle.readexactly(len(LETS_IN))
        in_transaction = encode_message(b"Z", b"T")
        writer.write(in_transaction)
        await reader.readexactly(len(in_transaction))

        async def commit() -> None:
            assert last(await idle.read())["C"] == "57P01"
            writer.write(encode_message(b"Z", b"I"))
            said.append(await reader.read())

        world.afterwards = asyncio.create_task(commit())

    within(work)
    assert said[0].startswith(encode_message(b"Z", b"I"))
    assert "is shutting down" in last(said[0])["M"]


def test_trigger_rejection_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    async def work(world: World) -> None:
        reader, writer = await world.client()
        await reader.readexactly(len(LETS_IN))
        refusal = encode_message(b"E", b"SERROR\0COL412\0Mtoken 41 is\nolder than 42\0\0")
        writer.write(refusal)
        assert await reader.readexactly(len(refusal)) == refusal

    within(work)
    assert "user 'me', database 'me': write rejected: token 41 is?older than 42" in caplog.messages


def test_cancel_request_is_forwarded() -> None:
    async def work(world: World) -> None:
        world.begins = b""
        request = encode_cancel_request(b"pid1a longer key")
        reader, _ = await world.client(request)
        await reader.read()
        assert world.began == [request]

    within(work)


@pytest.mark.parametrize(
    ("begins", "beginning", "code", "said"),
    [
        (b"", b"GET / HTTP/1.1\r\n\r\n", "08P01", "invalid PostgreSQL startup message"),
        (b"", StartupMessage(2 << 16, b"").packed, "08P01", "version 3"),
        (b"HTTP/1.1 400 Bad Request\r\n", ME.packed, "08001", "is not a PostgreSQL server"),
        (b"R\0\0\0\x08", ME.packed, "08001", "closed the connection"),
    ],
)
def test_proxy_failures_are_sent_as_postgresql_errors(begins: bytes, beginning: bytes, code: str, said: str) -> None:
    async def work(world: World) -> None:
        world.begins = begins
        reader, _ = await world.client(beginning)
        error = last(await reader.read())
        assert error["C"] == code
        assert said in error["M"]

    within(work)


def test_server_without_tls_is_rejected_when_tls_is_required() -> None:
    async def work(world: World) -> None:
        world.begins = b"N"
        reader, _ = await world.client()
        assert "does not support TLS" in last(await reader.read())["M"]

    within(work, needs_tls=True)
