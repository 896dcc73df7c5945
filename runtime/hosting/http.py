"""A minimal HTTP server for a node's health, readiness, leadership, status and metrics."""

import asyncio
import contextlib
import math
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from http import HTTPStatus
from urllib.parse import parse_qsl

import msgspec

from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.node.api import Node
from oneleader.runtime.replica.assurances import DEFAULT_ASSURANCE_SECONDS
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.sockets import resolve

SECONDS = 30.0
"""The time limit for receiving the next request and delivering its response."""
MAX_REQUEST_BYTES = 8 * 1024
NO_METRICS = (
    b"metrics need the prometheus-client library: pip install prometheus-client (or install this wheel with its "
    b"`metrics` extra)\n"
)
INVALID_SECONDS = b"seconds: expected a number of at least 0.001, as in /leader?seconds=2.5\n"
MIN_SECONDS = 0.001
Answer = tuple[HTTPStatus, str, bytes]
Handler = Callable[[float | None], Answer]
"""Receives the most seconds of leadership that its answer may assure, or None if the body will not be sent."""


@contextlib.asynccontextmanager
async def serving(node: Node, where: Address) -> AsyncIterator[Address]:
    """Serve `GET /healthz`, `/readyz`, `/leader`, `/status` and `/metrics` during an `async with` block.

    Args:
        node: The node to report on.
        where: The address to listen on.

    Yields:
        The address that was bound.

    Raises:
        OSError: The server cannot listen on `where`.
    """
    metrics = metrics_answer()
    handlers: dict[str, Handler] = {
        "/healthz": lambda _: _check_health(node),
        "/readyz": lambda _: _check_readiness(node),
        "/leader": lambda seconds: _report_leader(node, seconds),
        "/status": lambda seconds: _report_status(node, seconds),
        "/metrics": lambda _: metrics(node),
    }

    writers: set[asyncio.StreamWriter] = set()
    is_closed = False

    async def serve_connection(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers.add(writer)
        close_on_fork(writer.get_extra_info("socket"))
        try:
            keep_alive = True
            while keep_alive and not is_closed:  # A connection can be accepted just before the server closes.
                async with asyncio.timeout(SECONDS):
                    head = await reader.readuntil(b"\r\n\r\n")
                    keep_alive = _is_keep_alive(head)
                    writer.write(_build_response(head, handlers, keep_alive))
                    await writer.drain()
        except OSError, TimeoutError, asyncio.IncompleteReadError, asyncio.LimitOverrunError:
            pass
        finally:
            writers.discard(writer)
            writer.close()

    try:
        server = await asyncio.start_server(serve_connection, await resolve(where), where.port, limit=MAX_REQUEST_BYTES)
    except (OSError, UnicodeError) as error:  # UnicodeError means an invalid host name
        raise OSError(f"cannot serve HTTP at {where}: {getattr(error, 'strerror', None) or error}") from error
    for listener in server.sockets:
        close_on_fork(listener)
    try:
        yield Address(where.host, server.sockets[0].getsockname()[1])
    finally:
        is_closed = True
        server.close()  # `async with server` would also wait for the clients, while the node still leads.
        for writer in tuple(writers):
            writer.transport.abort()


def metrics_answer() -> Callable[[Node], Answer]:
    """Return the handler for `/metrics`.

    Call this once before any node starts, because its imports take longer than some heartbeat intervals.
    """
    try:
        from oneleader.runtime.hosting.metrics import CONTENT_TYPE, metrics_of
    except ModuleNotFoundError as missing:
        if missing.name is None or missing.name.partition(".")[0] != "prometheus_client":
            raise
        return lambda _: (HTTPStatus.NOT_IMPLEMENTED, "text/plain", NO_METRICS)
    return lambda node: (HTTPStatus.OK, CONTENT_TYPE, metrics_of(node))


def _is_keep_alive(head: bytes) -> bool:
    """Return whether another request may follow on this connection. HTTP/1.0 clients wait for it to close."""
    request, *lines = head.lower().split(b"\r\n")
    headers = {name: value for name, _, value in (line.partition(b":") for line in lines)}
    closes = b"close" in headers.get(b"connection", b"")
    has_body = b"content-length" in headers or b"transfer-encoding" in headers
    return request.startswith((b"get ", b"head ")) and request.endswith(b" http/1.1") and not closes and not has_body


def _build_response(head: bytes, handlers: dict[str, Handler], keep_alive: bool) -> bytes:
    method, _, rest = head.partition(b" ")
    path, _, query = rest.partition(b" ")[0].decode("latin-1").partition("?")
    if method not in (b"GET", b"HEAD"):
        status, content_type, body = HTTPStatus.METHOD_NOT_ALLOWED, "text/plain", b"only GET and HEAD are supported\n"
    elif (handler := handlers.get(path)) is None:
        status, content_type, body = HTTPStatus.NOT_FOUND, "text/plain", " ".join(handlers).encode() + b"\n"
    elif (seconds := _parse_seconds(query)) is None:
        status, content_type, body = HTTPStatus.BAD_REQUEST, "text/plain", INVALID_SECONDS
    else:
        status, content_type, body = handler(seconds if method == b"GET" else None)
    response_head = (
        f"HTTP/1.1 {status.value} {status.phrase}\r\nContent-Type: {content_type}\r\nContent-Length: {len(body)}\r\n"
        f"Cache-Control: no-store\r\nConnection: {'keep-alive' if keep_alive else 'close'}\r\n\r\n"
    )
    return response_head.encode("latin-1") + (body if method == b"GET" else b"")


def _parse_seconds(query: str) -> float | None:
    """Return the seconds of leadership that a request asks for, or None if they are invalid."""
    try:
        seconds = float(dict(parse_qsl(query, keep_blank_values=True)).get("seconds", DEFAULT_ASSURANCE_SECONDS))
    except ValueError:
        return None
    return seconds if MIN_SECONDS <= seconds < math.inf else None


def _check_health(node: Node) -> Answer:
    """Answer the liveness probe. A follower is as healthy as a leader.

    Problems that a restart would not fix are reported, but with status 200. These are a hanging disk, waiting to
    rejoin or for restored data, a dispute about the members, a missing control file, a rest after failed work, and an
    application that keeps doing a leader's work after losing leadership.
    """
    if (failure := node.explain_failure()) is not None:
        is_benign = node.replica.is_suspended or not node.withdrawal.needs_restart
        is_waiting = (node.replica.failure is None and is_benign) or node.status().unrestored
        if is_waiting and node.tasks.explain_failure() is None:
            return HTTPStatus.OK, "text/plain", f"ok, but {failure}\n".encode()
        return HTTPStatus.SERVICE_UNAVAILABLE, "text/plain", f"{failure}\n".encode()
    if node.replica.away:
        return HTTPStatus.OK, "text/plain", b"ok, but the disk is not responding, so the node is not participating\n"
    status = node.status()
    if status.rejoining is not None:
        return HTTPStatus.OK, "text/plain", f"ok, but {status.rejoining.reason}\n".encode()
    if status.overdue:
        return HTTPStatus.OK, "text/plain", b"ok, but a leadership block is still running after leadership was lost\n"
    return HTTPStatus.OK, "text/plain", b"ok\n"


def _check_readiness(node: Node) -> Answer:
    """Answer the readiness probe."""
    readiness = node.assess_readiness()
    status = HTTPStatus.OK if readiness.ready else HTTPStatus.SERVICE_UNAVAILABLE
    return status, "text/plain", f"{readiness.reason}\n".encode()


def _report_status(node: Node, seconds: float | None) -> Answer:
    status = replace(node.status(), leader=node.announcer.leader(seconds))
    return HTTPStatus.OK, "application/json", _encode_json(status)


def _report_leader(node: Node, seconds: float | None) -> Answer:
    """Report who the leader is, with status 200 only on the leader, so that a load balancer routes requests there."""
    leader = node.announcer.leader(seconds)
    leads = node.token() is not None and leader is not None and leader.node == str(node.settings.me)
    status = HTTPStatus.OK if leads else HTTPStatus.SERVICE_UNAVAILABLE
    return status, "application/json", _encode_json(leader and {"leads": leads, **msgspec.to_builtins(leader)})


def _encode_json(value: object) -> bytes:
    return msgspec.json.format(msgspec.json.encode(value), indent=2) + b"\n"
