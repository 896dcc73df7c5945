"""Fence the requests to a web service."""

import asyncio
import contextlib
import logging
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, MutableMapping
from dataclasses import dataclass, field
from typing import Any, Final

from oneleader.runtime.fencing.token_stores import SharedTokenStore, TokenStore
from oneleader.runtime.fencing.tokens import MAX_TOKEN, Fenced

log = logging.getLogger("oneleader")

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
type Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
type Application = Callable[[Scope, Receive, Send], Awaitable[None]]

HEADER: Final = b"fencing-token"
READING: Final = frozenset({"GET", "HEAD", "OPTIONS", "TRACE"})
"""The HTTP methods that do not write."""
# The token is a precondition on the request ("no newer leader has written"). HTTP uses 412 for a failed precondition
# and 428 for a missing one. 409 would invite the client to resolve a conflict and retry, which a deposed leader must
# never do.
BAD_REQUEST, PRECONDITION_FAILED, PRECONDITION_REQUIRED = 400, 412, 428
NOT_PERFORMED: Final = frozenset({301, 304, 307, 308, *range(400, 500), 501, 505})
"""The statuses with which a service says that it has not written. 302 and 303 often follow a successful write."""


class NotDeliveredError(Exception):
    """An application that forwards requests could not connect, so the request has not written."""


@dataclass
class _InFlightRequests:
    """The fencing tokens of the requests in flight for one resource, by the ID of the request."""

    at_work: dict[str, int] = field(default_factory=dict)
    undecided: dict[str, int] = field(default_factory=dict)
    """Those that may still either raise the fence or leave it as it is."""
    changed: asyncio.Event = field(default_factory=asyncio.Event)

    def mark_decided(self, request: str) -> None:
        self.undecided.pop(request, None)
        self.changed.set()
        self.changed = asyncio.Event()


class FencingMiddleware:
    """ASGI middleware that passes on only requests whose `Fencing-Token` header is not stale.

    A stale token gets status 412, a missing one 428, and a malformed or repeated one 400. The reason is given in the
    response body and in the log. WebSockets are rejected, because a token in the handshake says nothing about later
    messages.

    A request waits until all requests with lower tokens have finished, so that none of them writes late. This holds for
    writes that are complete when the application returns, in one process or in all that share a `SQLiteTokens` file.
    With several hosts or background work, also use `fenced` around the write. The server must time out requests that
    hang, because a newer leader waits for them.

    A higher token is reserved in `store` before its request reaches the application, and new requests with lower tokens
    wait for the answer, or are rejected in other processes. The token is then recorded, unless the status is in
    `NOT_PERFORMED`.

    Args:
        application: The ASGI application to protect.
        store: Storage for the highest tokens.
        resource: Maps a request's scope to the resource it writes to. By default, all requests share one resource.
        unguarded: The HTTP methods that need no token. By default, those that do not write.
    """

    def __init__(
        self,
        application: Application,
        store: TokenStore,
        resource: Callable[[Scope], str] = lambda scope: "all",
        unguarded: frozenset[str] = READING,
    ) -> None:
        self._application = application
        self._store = store
        self._resource = resource
        self._unguarded = unguarded
        self._in_flight: dict[str, _InFlightRequests] = {}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await send({"type": "websocket.close", "code": 1008})
        elif scope["type"] != "http" or scope["method"] in self._unguarded:
            await self._application(scope, receive, send)
        else:
            await self._handle_fenced_request(scope, receive, send)

    async def _handle_fenced_request(self, scope: Scope, receive: Receive, send: Send) -> None:
        values = [value for name, value in scope["headers"] if name.lower() == HEADER]
        if not values:
            await _reject(
                scope, send, PRECONDITION_REQUIRED, "This request needs a Fencing-Token header with the leader's token."
            )
            return
        token = token_of(values[0]) if len(values) == 1 else None
        if token is None:
            await _reject(scope, send, BAD_REQUEST, f"Fencing-Token must be a single integer from 0 to {MAX_TOKEN}.")
            return
        resource, request = self._resource(scope), secrets.token_hex(16)
        async with self._take_turn(resource, token, request) as requests:
            try:
                is_reserved = await self._store.reserve(resource, token, request)
            except Fenced as error:
                requests.mark_decided(request)
                await _reject(scope, send, PRECONDITION_FAILED, str(error))
                return
            if not is_reserved:
                requests.mark_decided(request)

            async def settle(*, is_accepted: bool) -> None:
                if request in requests.undecided:
                    try:
                        await self._store.settle(resource, token, request, is_accepted=is_accepted)
                    except Exception as error:  # The client must still learn what became of its write.
                        log.error("the fencing token %d stays reserved: %s", token, error)
                    requests.mark_decided(request)

            async def settle_and_send(message: Message) -> None:
                if message["type"] == "http.response.start":
                    await settle(is_accepted=message["status"] not in NOT_PERFORMED)
                await send(message)

            may_have_written = False
            try:
                if isinstance(self._store, SharedTokenStore):
                    await self._store.wait_for_lower_tokens(resource, token)
                may_have_written = True
                await self._application(scope, receive, settle_and_send)
            except NotDeliveredError:
                may_have_written = False
                raise
            finally:
                await settle(is_accepted=may_have_written)

    @contextlib.asynccontextmanager
    async def _take_turn(self, resource: str, token: int, request: str) -> AsyncIterator[_InFlightRequests]:
        """Wait until no higher token is undecided, and then until the requests with lower tokens have finished."""
        while True:
            requests = self._in_flight.setdefault(resource, _InFlightRequests())
            if max(requests.undecided.values(), default=0) <= token:
                break
            await requests.changed.wait()
        requests.at_work[request] = requests.undecided[request] = token
        try:
            while min(requests.at_work.values()) < token:
                await requests.changed.wait()
            store = self._store
            with store.announce(resource, token) if isinstance(store, SharedTokenStore) else contextlib.nullcontext():
                yield requests
        finally:
            del requests.at_work[request]
            if not requests.at_work:
                del self._in_flight[resource]
            requests.mark_decided(request)


def token_of(value: bytes) -> int | None:
    """Parse the value of a `Fencing-Token` header. Return None if it is not a valid token."""
    text = value.strip(b" \t")
    if not text.isdigit() or len(text) > len(str(MAX_TOKEN)):
        return None
    token = int(text)
    return token if token <= MAX_TOKEN else None


async def _reject(scope: Scope, send: Send, status: int, reason: str) -> None:
    client, _ = scope.get("client") or ("an unknown client", None)
    log.warning("rejected %s %s from %s: %s", scope["method"], ascii(scope.get("path", "")), client, reason)
    body = f"{reason}\n".encode()
    headers = [(b"content-type", b"text/plain; charset=utf-8"), (b"content-length", b"%d" % len(body))]
    await send({"type": "http.response.start", "status": status, "headers": headers})
    await send({"type": "http.response.body", "body": body})
