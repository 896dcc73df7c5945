"""Receive activity reports over HTTP, for programs that cannot append to a file."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

import h11


class _ReportProtocol(asyncio.Protocol):
    """A connection that answers every request with status 204 and passes its path to a callback."""

    def __init__(self, noted: Callable[[str], None], callers: set[_ReportProtocol]) -> None:
        self.noted, self.path, self.callers = noted, "", callers
        self.connection = h11.Connection(h11.SERVER)
        self.transport: asyncio.BaseTransport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = transport
        self.callers.add(self)

    def connection_lost(self, exc: Exception | None) -> None:
        self.callers.discard(self)

    def data_received(self, data: bytes) -> None:
        assert isinstance(self.transport, asyncio.Transport)
        try:
            self.connection.receive_data(data)
            while (event := self.connection.next_event()) not in (h11.NEED_DATA, h11.PAUSED):
                if isinstance(event, h11.Request):
                    self.path = event.target.decode("latin-1")
                    if self.connection.they_are_waiting_for_100_continue:
                        go_on = h11.InformationalResponse(status_code=100, headers=[])
                        self.transport.write(self.connection.send(go_on) or b"")
                elif isinstance(event, h11.EndOfMessage):
                    self.noted(self.path)
                    answer = self.connection.send(h11.Response(status_code=204, headers=[]))
                    self.transport.write((answer or b"") + (self.connection.send(h11.EndOfMessage()) or b""))
                    if self.connection.our_state is not h11.DONE:
                        return self.transport.close()
                    self.connection.start_next_cycle()
                elif isinstance(event, h11.ConnectionClosed):
                    return None
        except h11.ProtocolError:
            self.transport.close()


@contextlib.asynccontextmanager
async def serve_activity_reports(noted: Callable[[str], None]) -> AsyncIterator[str]:
    """Serve on loopback while the context lasts, and yield the URL."""
    callers: set[_ReportProtocol] = set()
    server = await asyncio.get_running_loop().create_server(lambda: _ReportProtocol(noted, callers), "127.0.0.1", 0)
    try:
        yield f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
    finally:
        server.close()
        for caller in callers:
            if caller.transport is not None:
                caller.transport.close()
        await asyncio.sleep(0)  # let the transports close
