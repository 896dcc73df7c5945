"""An HTTP and JSON client for lock services, which tries several endpoints in turn."""

import asyncio
import contextlib
import functools
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from oneleader.runtime.coordination.common.client import import_optional
from oneleader.runtime.coordination.common.tls import context_for, is_tls_rejection
from oneleader.runtime.coordination.service import RejectedError, UnavailableError

if TYPE_CHECKING:
    import httpx

ATTEMPTS_PER_ENDPOINT = 2
"""How many times each endpoint is tried. A keep-alive connection is often found to be broken only when it is used."""
MAX_QUOTE_CHARACTERS = 200
"""The maximum number of characters to quote from an error response."""
MAX_LINE_BYTES = 1024 * 1024


class Reply(NamedTuple):
    """An HTTP response."""

    status: int
    body: bytes
    headers: Mapping[str, str]

    def read[AnswerT](self, kind: type[AnswerT]) -> AnswerT:
        """Decode the JSON body as `kind`, accepting numbers written as strings. May raise `UnavailableError`."""
        return read_json(self.body, kind)

    def make_unexpected_error(self, what: str) -> UnavailableError:
        """Return the error for a response that the service's API does not document."""
        excerpt = self.body.decode("utf-8", "replace").strip()[:MAX_QUOTE_CHARACTERS]
        kind = RejectedError if self.status in (401, 403) else UnavailableError
        return kind(f"{what} failed with status {self.status}: {excerpt}")


type Headers = Callable[[], Mapping[str, str]]


def is_busy(reply: Reply) -> bool:
    """Return whether the server reports that it cannot handle the request right now."""
    return reply.status >= 500 or reply.status == 429


class Endpoints:
    """The servers of one service.

    A request that fails at one server is retried at the next, so it may be executed twice and must be idempotent. If a
    server is silent, the request stays open while the next one is tried, because all of them may just be slow.
    `unable` tells whether to try the next server after a reply, and `explain` returns the cause of such a reply if it
    is a known misconfiguration.
    """

    def __init__(
        self,
        urls: Sequence[str],
        extra: str,
        timeout: float,
        tls: ssl.SSLContext | None,
        headers: Headers,
        unable: Callable[[Reply], bool] = is_busy,
        explain: Callable[[Reply], str | None] = lambda _: None,
    ) -> None:
        if not urls:
            raise ValueError("at least one endpoint is required")
        for url in urls:
            if not url.startswith(("http://", "https://")):
                raise ValueError(f"an endpoint must start with http:// or https://, got {url!r}")
        self._httpx = import_optional("httpx", extra)
        self._urls = [url.rstrip("/") for url in urls]
        self._current = 0
        self._timeout = timeout
        self._headers = headers
        self._unable, self._explain = unable, explain
        if tls is None:
            # Loading the system's CAs is slow, so plain HTTP gets a context that trusts no certificate.
            uses_tls = any(url.startswith("https://") for url in urls)
            tls = context_for(None) if uses_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        # Proxies set in the environment are meant for other traffic, and timeouts apply to whole calls.
        self._client: httpx.AsyncClient = self._httpx.AsyncClient(verify=tls, timeout=None, trust_env=False)

    async def ask(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        content: bytes | None = None,
        params: Mapping[str, str] | None = None,
        share: float | None = None,
        unable: Callable[[Reply], bool] | None = None,
    ) -> Reply:
        """Send one request, within the caller's deadline.

        `share` is the time limit per endpoint in seconds. `unable` replaces the constructor's for this request.

        Raises:
            UnavailableError: No endpoint gave a usable reply.
        """
        content = content if body is None else msgspec.json.encode(body)

        send = functools.partial(self._send, method, path, content, params, share or self._timeout, unable)
        return await self._try_in_turn(send, (share or self._timeout) / len(self._urls))

    async def ask_each(self, path: str, grace_seconds: float) -> list[Reply | None]:
        """Send a GET request to every endpoint at once. The result is None for each that is busy or does not reply.

        After the first reply, the others have `grace_seconds`. Raise `UnavailableError` if none replies.
        """
        send = functools.partial(self._send, "GET", path, None, None, self._timeout, is_busy)
        requests = [asyncio.ensure_future(send(url)) for url in self._urls]
        try:
            async for request in asyncio.as_completed(requests):
                if isinstance(request.result(), Reply):
                    break
            else:
                raise UnavailableError(str(requests[-1].result()))
            await asyncio.wait(requests, timeout=grace_seconds)
        finally:
            for request in requests:
                request.cancel()
            results = await asyncio.gather(*requests, return_exceptions=True)
        return [each if isinstance(each, Reply) else None for each in results]

    async def _send(
        self,
        method: str,
        path: str,
        content: bytes | None,
        params: Mapping[str, str] | None,
        seconds: float,
        unable: Callable[[Reply], bool] | None,
        url: str,
    ) -> Reply | UnavailableError:
        try:
            async with asyncio.timeout(seconds):
                response = await self._client.request(
                    method, url + path, content=content, params=params, headers=self._request_headers(content)
                )
        except (self._httpx.HTTPError, OSError) as error:  # OSError includes TimeoutError
            kind = RejectedError if is_tls_rejection(error) else UnavailableError
            return kind(f"{url}: {_describe_error(error)}")
        reply = Reply(response.status_code, response.content, response.headers)
        if not (unable or self._unable)(reply):
            return reply
        if (cause := self._explain(reply)) is not None:
            return RejectedError(f"{url}: {cause}")
        return UnavailableError(f"{url}: {reply.make_unexpected_error(f'{method} {path}')}")

    async def _try_in_turn(self, send: Callable[[str], Awaitable[Reply | UnavailableError]], delay: float) -> Reply:
        """Return the first usable reply. Each endpoint is tried after a failure or `delay` seconds of silence."""
        pending: dict[asyncio.Future[Reply | UnavailableError], int] = {}
        failures: list[UnavailableError] = []
        index, attempts = self._current, ATTEMPTS_PER_ENDPOINT * len(self._urls)
        try:
            while len(failures) < attempts:
                if index not in pending.values() and len(failures) + len(pending) < attempts:
                    pending[asyncio.ensure_future(send(self._urls[index]))] = index
                done, _ = await asyncio.wait(pending, timeout=delay, return_when=asyncio.FIRST_COMPLETED)
                for request in done:
                    asked = pending.pop(request)
                    if isinstance(result := request.result(), Reply):
                        self._current = asked
                        return result
                    failures.append(result)
                self._current = index = (index + 1) % len(self._urls)
        finally:
            for request in pending:
                request.cancel()
            await asyncio.gather(*pending, return_exceptions=True)
        is_permanent = all(isinstance(failure, RejectedError) for failure in failures)
        raise (RejectedError if is_permanent else UnavailableError)(str(failures[-1]))

    @contextlib.asynccontextmanager
    async def stream(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        params: Mapping[str, str] | None = None,
    ) -> AsyncIterator[AsyncIterator[bytes]]:
        """Yield the lines of a streaming response from one endpoint.

        Raise `UnavailableError` if it fails or breaks off.
        """
        content = None if body is None else msgspec.json.encode(body)
        url = self._urls[self._current]
        try:
            request = self._client.build_request(
                method, url + path, content=content, params=params, headers=self._request_headers(content)
            )
            async with asyncio.timeout(self._timeout):
                response = await self._client.send(request, stream=True)
            try:
                if response.status_code != 200:
                    async with asyncio.timeout(self._timeout):
                        raise Reply(
                            response.status_code, await response.aread(), response.headers
                        ).make_unexpected_error(path)
                yield _split_lines(response.aiter_bytes())
            finally:
                await response.aclose()
        except (self._httpx.HTTPError, OSError, UnavailableError) as error:
            self._current = (self._current + 1) % len(self._urls)
            if isinstance(error, UnavailableError):
                raise
            raise UnavailableError(f"{url}: {_describe_error(error)}") from error

    async def close(self) -> None:
        await self._client.aclose()

    def _request_headers(self, content: bytes | None) -> dict[str, str]:
        return {**({} if content is None else {"Content-Type": "application/json"}), **self._headers()}


def read_json[AnswerT](text: bytes, kind: type[AnswerT]) -> AnswerT:
    """Decode `text` as `kind`. Raise `UnavailableError` if it is invalid, because the outcome is then unknown."""
    try:
        return msgspec.json.decode(text, type=kind, strict=False)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:  # includes type mismatches
        excerpt = text.decode("utf-8", "replace")[:MAX_QUOTE_CHARACTERS]
        raise UnavailableError(f"invalid response ({error}): {excerpt}") from error


async def with_repeat[AnswerT](attempt: Callable[[], Awaitable[AnswerT | None]], times: int, what: str) -> AnswerT:
    """Retry `attempt` up to `times` times until it returns a value, for requests that can conflict with others."""
    for _ in range(times):
        if (result := await attempt()) is not None:
            return result
    raise UnavailableError(f"{what} conflicted with other clients {times} times")


async def _split_lines(chunks: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    rest = b""
    async for chunk in chunks:
        *lines, rest = (rest + chunk).split(b"\n")
        for line in lines:
            if line.strip():
                yield line
        if len(rest) > MAX_LINE_BYTES:
            raise UnavailableError("a line of the response is too long")


def _describe_error(error: Exception) -> str:
    return str(error) or type(error).__name__
