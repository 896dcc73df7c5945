"""Specs and helpers that `test_http_proxy.py` shares with other test modules."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable

from oneleader.addons.fence.http_proxy import Service, create_fencing_proxy
from oneleader.runtime.fencing import Application, MemoryTokens, Message, TokenStore

OK = (
    b"HTTP/1.1 200 OK\r\nX-Own: 1\r\nConnection: X-Hop\r\nX-Hop: 1\r\nTransfer-Encoding: chunked\r\n\r\n"
    b"2\r\nhi\r\n0\r\n\r\n"
)


class Behind:
    """A service that writes down whole requests, as they come, and gives one answer."""

    def __init__(self, answer: bytes = OK) -> None:
        self.answer = answer
        self.got: list[bytes] = []
        self.port = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            head = await reader.readuntil(b"\r\n\r\n")
            body = await reader.readuntil(b"0\r\n\r\n") if b"chunked" in head else b""
            self.got.append(head + body)
            writer.write(self.answer)
            await writer.drain()


def with_a_service(
    work: Callable[[Behind, Application], Awaitable[None]],
    behind: Behind | None = None,
    store: TokenStore | None = None,
    seconds: float = 30.0,
    **options: bool,
) -> None:
    async def main() -> None:
        service = behind or Behind()
        async with await asyncio.start_server(service.serve, "127.0.0.1", 0) as server:
            service.port = server.sockets[0].getsockname()[1]
            where = Service(b"http", b"127.0.0.1", service.port, seconds)
            given = {"optional": False, "reads_too": False} | options
            await work(service, create_fencing_proxy(where, store or MemoryTokens(), **given))

    asyncio.run(main())


async def ask(
    proxy: Application,
    method: str,
    path: bytes,
    *headers: tuple[bytes, bytes],
    parts: AsyncIterator[bytes] | None = None,
) -> tuple[int, dict[bytes, bytes], bytes]:
    """Its status, headers and body."""
    said: list[Message] = []

    async def receive() -> Message:
        part = None if parts is None else await anext(parts, None)
        return {"type": "http.request", "body": part or b"", "more_body": part is not None}

    async def send(message: Message) -> None:
        said.append(message)

    scope = {
        "type": "http",
        "method": method,
        "http_version": "1.1",
        "path": path.decode(),
        "raw_path": path,
        "query_string": b"a=%20",
        "headers": [(b"host", b"orders"), *headers],
        "client": ("10.0.0.7", 1),
    }
    await proxy(scope, receive, send)
    return said[0]["status"], dict(said[0]["headers"]), b"".join(one.get("body", b"") for one in said[1:])
