"""An HTTP reverse proxy that checks fencing tokens and rejects writes from deposed leaders."""

import asyncio
import contextlib
import logging
import re
import sqlite3
import ssl
from collections.abc import AsyncIterator, Iterable, Iterator
from http import HTTPStatus

import httpcore

from oneleader.addons.fence.http_redirects import URL_HEADERS, Route, rewrite_location
from oneleader.runtime.fencing import (
    HEADER,
    READING,
    Application,
    FencingMiddleware,
    Message,
    Receive,
    Scope,
    Send,
    TokenStore,
    token_of,
)
from oneleader.runtime.fencing.middleware import NotDeliveredError
from oneleader.runtime.transport.addresses import Address
from oneleader.spec.immutable import immutable

log = logging.getLogger("oneleader")

CONNECT_TIMEOUT_SECONDS = 10.0
"""The timeout in seconds for connecting to the service."""
OF_ONE_LINK = frozenset(
    (b"connection", b"keep-alive", b"proxy-connection", b"te", b"trailer", b"transfer-encoding", b"upgrade")
)
"""The hop-by-hop headers, which describe one connection and are not forwarded."""
TARGET = re.compile(rb"(?:https?://[^/]*)?(?:/fencing-token/([^/]*)(?=/|\Z))?(.*)", re.DOTALL)
"""Splits a request target into the token and the path. Clients of a forward proxy send an absolute URL."""
type Headers = list[tuple[bytes, bytes]]


@immutable
class Service:
    """The address of the service, and its timeout in seconds."""

    scheme: bytes
    host: bytes
    port: int
    seconds: float
    host_header: bytes | None = None
    """The `Host` header to send instead of the client's."""

    @property
    def authority(self) -> bytes:
        return b"%s:%d" % (b"[%s]" % self.host if b":" in self.host else self.host, self.port)


class _ClientDisconnectedError(Exception):
    """The client disconnected before it had sent the whole request."""


def create_fencing_proxy(service: Service, store: TokenStore, *, optional: bool, reads_too: bool) -> Application:
    """Return an ASGI application that forwards requests with the newest fencing token to `service`.

    Args:
        service: The upstream service.
        store: Holds the highest token seen so far.
        optional: Also forward requests that have no token.
        reads_too: Also check read-only requests, which otherwise always pass.
    """
    proxy = _Proxy(service)
    unguarded = frozenset[str]() if reads_too else READING
    fenced = FencingMiddleware(proxy, store, unguarded=unguarded)

    async def application(scope: Scope, receive: Receive, send: Send) -> None:
        scope = _token_from_path(scope)
        is_exempt = optional and all(name != HEADER for name, _ in scope["headers"])
        try:
            with proxy.announce(None if scope["method"] in unguarded else _find_token(scope)):
                await (proxy if is_exempt else fenced)(scope, receive, send)
        except NotDeliveredError as problem:
            is_timeout = isinstance(problem.__cause__, httpcore.ConnectTimeout)
            status = HTTPStatus.GATEWAY_TIMEOUT if is_timeout else HTTPStatus.BAD_GATEWAY
            reason = f"The upstream service did not respond: {problem}"
            log.warning("%s %s: %d: %s", scope["method"], ascii(scope["path"]), status, reason)
            await _send_error(send, status, reason)
        except (sqlite3.Error, OSError) as problem:
            log.error("cannot read or store the highest fencing token: %s", problem)
            await _send_error(
                send,
                HTTPStatus.SERVICE_UNAVAILABLE,
                "The fencing proxy cannot read or store the highest fencing token.",
            )

    return application


def _token_from_path(scope: Scope) -> Scope:
    """Move a token from the path to the header, for clients that accept a URL but no custom headers.

    For example, `/fencing-token/41/orders` becomes `/orders` with the token 41.
    """
    match = TARGET.fullmatch(scope["raw_path"])
    assert match is not None
    token, path = match.groups()
    headers = scope["headers"] if token is None else [*scope["headers"], (HEADER, token)]
    prefix = b"" if token is None else b"/fencing-token/" + token
    return {**scope, "raw_path": path or b"/", "headers": headers, "token_prefix": prefix}


def _find_token(scope: Scope) -> int | None:
    values = _get_header_values(scope["headers"], HEADER)
    return token_of(values[0]) if len(values) == 1 else None


class _Proxy:
    """An ASGI application that forwards requests to the service.

    Requests of a newer leader wait until those of older leaders have finished. Older requests therefore get a deadline
    when a newer token arrives, so that a slow client cannot block the new leader.
    """

    def __init__(self, service: Service) -> None:
        self._service = service
        secure = ssl.create_default_context() if service.scheme == b"https" else None
        self._pool = httpcore.AsyncConnectionPool(secure, max_connections=None, max_keepalive_connections=0)
        self._announced: list[int] = []
        """The tokens of the fenced requests that are waiting or being forwarded."""
        self._limits: dict[asyncio.Timeout, int] = {}

    @contextlib.contextmanager
    def announce(self, token: int | None) -> Iterator[None]:
        """Give a deadline to the requests that one with `token` has to wait for."""
        if token is None:
            yield
            return
        self._announced.append(token)
        for limit, older in self._limits.items():
            self._arm_deadline(limit, older, token)
        try:
            yield
        finally:
            self._announced.remove(token)

    def _arm_deadline(self, limit: asyncio.Timeout, token: int, newest: int) -> None:
        if token < newest and limit.when() is None:
            limit.reschedule(asyncio.get_running_loop().time() + self._service.seconds)

    @contextlib.contextmanager
    def _track_request(self, limit: asyncio.Timeout, scope: Scope) -> Iterator[None]:
        if (token := _find_token(scope)) is None:
            yield
            return
        self._limits[limit] = token
        self._arm_deadline(limit, token, max(self._announced, default=0))
        try:
            yield
        finally:
            del self._limits[limit]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        begun = False

        async def send_with_timeout(message: Message) -> None:
            nonlocal begun
            begun = True
            async with asyncio.timeout(self._service.seconds):
                await send(message)

        try:
            async with asyncio.timeout(None) as limit:
                with self._track_request(limit, scope):
                    await self._forward(scope, receive, send_with_timeout)
        except _ClientDisconnectedError:
            return
        except (httpcore.ConnectError, httpcore.ConnectTimeout) as problem:
            raise NotDeliveredError(str(problem) or "no connection was made") from problem
        except TimeoutError, httpcore.TimeoutException:
            status, reason = HTTPStatus.GATEWAY_TIMEOUT, "The request timed out."
        except (httpcore.NetworkError, httpcore.ProtocolError) as problem:
            status = HTTPStatus.BAD_GATEWAY
            reason = f"The upstream service did not respond: {str(problem) or 'the connection was closed'}"
        else:
            return
        log.warning("%s %s: %d: %s", scope["method"], ascii(scope["path"]), status, reason)
        if not begun:  # otherwise the client sees a broken connection
            await _send_error(send, status, reason)

    async def _forward(self, scope: Scope, receive: Receive, send: Send) -> None:
        service, query = self._service, scope["query_string"]
        target = scope["raw_path"] + (b"?" + query if query else b"")
        timeouts = {"connect": CONNECT_TIMEOUT_SECONDS, "read": service.seconds, "write": service.seconds}
        headers, has_body = _build_upstream_headers(scope, service)
        request = httpcore.Request(
            scope["method"],
            httpcore.URL(scheme=service.scheme, host=service.host, port=service.port, target=target),
            headers=headers,
            content=_stream_body(receive, service.seconds) if has_body else b"",
            extensions={"timeout": timeouts},
        )
        response = await self._pool.handle_async_request(request)
        try:
            if response.status > 599:  # our server could not relay this status
                raise httpcore.RemoteProtocolError(f"invalid status {response.status}")
            response_headers = _rewrite_urls(
                _strip_headers(response.headers, OF_ONE_LINK), _describe_route(scope, service, target)
            )
            await send({"type": "http.response.start", "status": response.status, "headers": response_headers})
            async for part in response.aiter_stream():
                await send({"type": "http.response.body", "body": part, "more_body": True})
            await send({"type": "http.response.body", "body": b""})
        finally:
            await response.aclose()


def _build_upstream_headers(scope: Scope, service: Service) -> tuple[Headers, bool]:
    """Return the headers to send upstream, and whether a body follows. `Expect` has already been handled."""
    received: Headers = list(scope["headers"])
    names = {name for name, _ in received}
    is_chunked = b"transfer-encoding" in names
    headers = _strip_headers(received, OF_ONE_LINK | {b"expect"} | ({b"content-length"} if is_chunked else set()))
    if is_chunked:
        headers.append((b"transfer-encoding", b"chunked"))
    if service.host_header is not None:
        headers = [(b"host", service.host_header), *((name, value) for name, value in headers if name != b"host")]
        if b"x-forwarded-host" not in names:
            headers += [(b"x-forwarded-host", value) for value in _get_header_values(received, b"host")]
    elif b"host" not in names:
        headers.append((b"host", service.authority))
    headers.append((b"via", scope["http_version"].encode() + b" oneleader"))
    headers.append((b"x-forwarded-for", scope["client"][0].encode()))
    return headers, is_chunked or b"content-length" in names


def _describe_route(scope: Scope, service: Service, target: bytes) -> Route:
    """Describe the route of a request, for rewriting the URLs in its response."""
    hosts = _get_header_values(scope["headers"], b"host")
    host = hosts[0].decode("latin-1") if hosts else str(Address(*scope["server"]))
    is_behind_tls = [value.lower() for value in _get_header_values(scope["headers"], b"x-forwarded-proto")] == [
        b"https"
    ]
    scheme = "https" if is_behind_tls else "http"
    names = (service.authority.decode(), service.host_header.decode() if service.host_header else host)
    origins = [f"{protocol}://{name}" for protocol in (scheme, service.scheme.decode()) for name in names]
    if service.host_header:  # a virtual host often redirects to its public URL, whichever scheme reached it
        origins += [f"{protocol}://{service.host_header.decode()}" for protocol in ("http", "https")]
    return Route(f"{scheme}://{host}", origins, scope["token_prefix"].decode("latin-1"), target.decode("latin-1"))


def _rewrite_urls(headers: Headers, route: Route) -> Headers:
    return [
        (name, rewrite_location(value.decode("latin-1"), route).encode("latin-1"))
        if name.lower() in URL_HEADERS
        else (name, value)
        for name, value in headers
    ]


def _strip_headers(headers: Iterable[tuple[bytes, bytes]], left_out: frozenset[bytes]) -> Headers:
    """Remove the headers in `left_out` and those that the `Connection` header names."""
    received = list(headers)
    hop_by_hop = {
        name.strip().lower() for value in _get_header_values(received, b"connection") for name in value.split(b",")
    }
    return [(name, value) for name, value in received if name.lower() not in left_out | hop_by_hop]


def _get_header_values(headers: Headers, wanted: bytes) -> list[bytes]:
    return [value for name, value in headers if name.lower() == wanted]


async def _stream_body(receive: Receive, seconds: float) -> AsyncIterator[bytes]:
    more = True
    while more:
        async with asyncio.timeout(seconds):
            message = await receive()
        if message["type"] == "http.disconnect":
            raise _ClientDisconnectedError
        yield message.get("body", b"")
        more = message.get("more_body", False)


async def _send_error(send: Send, status: HTTPStatus, why: str) -> None:
    body = f"{why}\n".encode()
    headers = [(b"content-type", b"text/plain; charset=utf-8"), (b"content-length", b"%d" % len(body))]
    await send({"type": "http.response.start", "status": status.value, "headers": headers})
    await send({"type": "http.response.body", "body": body})
