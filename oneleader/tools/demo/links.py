"""A TCP proxy between two nodes, which simulates a cut link without a firewall."""

import asyncio
import contextlib

CHUNK_BYTES = 64 * 1024


class Link:
    """Forwards the connections from one node to another.

    A cut link silently stalls all traffic, like an unplugged cable. A link that is down refuses connections, like a
    host whose process has died.
    """

    def __init__(self, to_port: int) -> None:
        self.cut = False
        self.port = 0
        self._to_port = to_port
        self._server: asyncio.Server | None = None
        self._passing: set[asyncio.Task[None]] = set()
        self._open = asyncio.Event()
        self._open.set()

    async def open(self) -> None:
        """Start listening, on the same port each time."""
        if self._server is None:
            self._server = await asyncio.start_server(self._handle_connection, "127.0.0.1", self.port)
            self.port = self._server.sockets[0].getsockname()[1]

    async def close(self) -> None:
        """Stop listening and close all connections."""
        if self._server is not None:
            self._server.close()
            self._server = None
        await self._close_connections()

    def sever(self) -> None:
        """Stall all traffic until `heal` is called."""
        self.cut = True
        self._open.clear()

    async def heal(self) -> None:
        """Restore the link. Stalled connections are closed, so that the nodes reconnect."""
        if self.cut:
            self.cut = False
            self._open.set()
            await self._close_connections()

    async def _close_connections(self) -> None:
        passing = tuple(self._passing)
        for task in passing:
            task.cancel()
        if passing:
            await asyncio.wait(passing)

    async def _handle_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._passing.add(task)
        try:
            await self._relay(reader, writer)
        except OSError, asyncio.CancelledError:
            pass
        finally:
            self._passing.discard(task)
            writer.transport.abort()

    async def _relay(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await self._open.wait()
        peer_reader, peer_writer = await asyncio.open_connection("127.0.0.1", self._to_port)
        pumps = {
            asyncio.ensure_future(self._copy_stream(reader, peer_writer)),
            asyncio.ensure_future(self._copy_stream(peer_reader, writer)),
        }
        try:
            await asyncio.wait(pumps, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for pump in pumps:
                pump.cancel()
            peer_writer.transport.abort()

    async def _copy_stream(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(CHUNK_BYTES):
                await self._open.wait()
                writer.write(data)
                await writer.drain()
