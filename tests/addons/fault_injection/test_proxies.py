"""The way to a server of somebody's own: what passes, what is held back, and what is broken off."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable

import pytest

from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.listeners import listen_on_endpoint
from oneleader.addons.fault_injection.proxies import ExternalServer, Relay, ServerAddress

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
SOON = 0.2


def run_with_echo_server(what: Callable[[Relay, list[bytes]], Awaitable[None]]) -> None:
    """Before a server that answers each line with the same one."""

    async def main() -> None:
        captured: list[bytes] = []
        serving: list[asyncio.Task[None]] = []

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            serving.append(asyncio.current_task())
            with contextlib.suppress(ConnectionResetError):
                while line := await reader.readline():
                    captured.append(line)
                    writer.write(line)
            writer.close()
            with contextlib.suppress(ConnectionResetError):
                await writer.wait_closed()

        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        async with listen_on_endpoint(
            Relay(address=ServerAddress("127.0.0.1", server.sockets[0].getsockname()[1]))
        ) as front:
            await what(front, captured)
        server.close()
        await asyncio.gather(*serving)

    asyncio.run(main())


async def open_connection(front: Relay) -> Streams:
    return await asyncio.open_connection("127.0.0.1", front.port)


async def nothing_comes(reader: asyncio.StreamReader) -> None:
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(reader.readline(), SOON)


@pytest.mark.parametrize(
    ("kind", "arrives"), [(FaultKind.SILENT, False), (FaultKind.MUTE, False), (FaultKind.LATE, True)]
)
def test_relay_delivers_held_data_when_fault_ends(kind: FaultKind, arrives: bool) -> None:
    async def what(front: Relay, captured: list[bytes]) -> None:
        reader, writer = await open_connection(front)
        writer.write(b"one\n")
        assert await reader.readline() == b"one\n"
        await front.begin(kind)
        writer.write(b"two\n")
        while arrives and len(captured) < 2:
            await asyncio.sleep(0.01)
        await nothing_comes(reader)
        assert len(captured) == 1 + arrives
        await front.end(kind)
        assert await reader.readline() == b"two\n"
        writer.close()

    run_with_echo_server(what)


def test_relay_forwards_requests_but_withholds_replies() -> None:
    async def what(front: Relay, captured: list[bytes]) -> None:
        reader, writer = await open_connection(front)
        writer.write(b"one\n")
        assert await reader.readline() == b"one\n"
        asked = asyncio.ensure_future(front.wait_for_request())
        await asyncio.sleep(0)
        writer.write(b"two\n")
        await asked
        writer.write(b"three\n")
        await nothing_comes(reader)
        assert captured == [b"one\n", b"two\n"]
        front.resume()
        assert [await reader.readline() for _ in range(2)] == [b"two\n", b"three\n"]
        assert front.captured == b"one\ntwo\nthree\n"
        writer.close()

    run_with_echo_server(what)


def test_relay_drops_connection_abandoned_during_partition() -> None:
    async def what(front: Relay, captured: list[bytes]) -> None:
        await front.begin(FaultKind.SILENT)
        impatient, patient = await open_connection(front), await open_connection(front)
        impatient[1].write(b"impatient\n")
        patient[1].write(b"patient\n")
        await nothing_comes(patient[0])
        impatient[1].close()
        while len(front.writers) > 1:
            await asyncio.sleep(0.01)
        await front.end(FaultKind.SILENT)
        assert await patient[0].readline() == b"patient\n"
        assert captured == [b"patient\n"]
        patient[1].close()

    run_with_echo_server(what)


def test_relay_resets_and_refuses_connections_during_fault() -> None:
    async def what(front: Relay, captured: list[bytes]) -> None:
        reader, writer = await open_connection(front)
        writer.write(b"one\n")
        await reader.readline()
        await front.begin(FaultKind.DOWN)
        with pytest.raises(ConnectionResetError):
            await reader.readline()
        with pytest.raises(ConnectionRefusedError):
            await open_connection(front)
        await front.end(FaultKind.DOWN)
        reader, writer = await open_connection(front)
        writer.write(b"two\n")
        assert await reader.readline() == b"two\n"
        await front.begin(FaultKind.RESET)
        with pytest.raises(ConnectionResetError):
            await reader.readline()
        reader, writer = await open_connection(front)
        writer.close()

    run_with_echo_server(what)


def test_lease_mismatch_with_observed_request_warns() -> None:
    place = ServerAddress("127.0.0.1", 1)
    asks = [Relay(address=place, captured=b'PUT /v1/session/create HTTP/1.1\r\n\r\n{"TTL":"15s"}')]
    assert ExternalServer(place, relays=asks).get_lease_seconds() == 15
    assert ExternalServer(place, 14, relays=asks).warn_of_lease_mismatch() == ""
    assert "a lease of 15 s, but --lease is 2 s" in ExternalServer(place, 2, relays=asks).warn_of_lease_mismatch()
