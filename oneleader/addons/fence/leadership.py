"""Poll the local sidecar to learn whether this host is the leader, and with which fencing token."""

import asyncio
import logging
from collections.abc import Callable

import httpcore
import msgspec

log = logging.getLogger("oneleader")

POLL_INTERVAL_SECONDS = 0.25
"""The longest poll interval in seconds. A short lease needs `POLLS_PER_LEASE` within the time that is left."""
POLLS_PER_LEASE = 4
MIN_POLL_INTERVAL_SECONDS = 0.005
WANTED_SECONDS = 2
"""The leadership to ask for, which outlasts one request that times out. A hand-over has to wait this long."""
REQUEST_TIMEOUT_SECONDS = 1.0
"""The request timeout in seconds."""
DEFAULT_LEASE_SECONDS = 3.0
"""How many seconds a response without `seconds_left` stays valid if no later response arrives."""


class LeaderResponse(msgspec.Struct):
    """The fields of the response to `GET /leader` that are used here."""

    leads: bool
    token: int
    seconds_left: float | None = None


ANSWERS = msgspec.json.Decoder(LeaderResponse | None)


class Leadership:
    """Tracks this host's fencing token, and calls `changed` whenever it changes."""

    def __init__(self, sidecar: str, changed: Callable[[], None]) -> None:
        self.token: int | None = None
        """None if this host is not the leader."""
        self._url = f"{sidecar}/leader?seconds={WANTED_SECONDS}"
        self._changed = changed
        self._until = 0.0
        self._expiry: asyncio.TimerHandle | None = None
        self._asked = -1.0
        self._one_at_a_time = asyncio.Lock()
        self._trouble = ""
        self._told = False
        self._pool = httpcore.AsyncConnectionPool(max_connections=1)

    async def fetch_token(self) -> int | None:
        """Return the current token, from a request that started no earlier than this call."""
        called = asyncio.get_running_loop().time()
        async with self._one_at_a_time:
            if self._asked < called:
                await self._poll()
        return self.token

    async def watch(self) -> None:
        while True:
            await self.fetch_token()
            share = (self._until - asyncio.get_running_loop().time()) / POLLS_PER_LEASE
            interval = min(POLL_INTERVAL_SECONDS, max(MIN_POLL_INTERVAL_SECONDS, share))
            await asyncio.sleep(POLL_INTERVAL_SECONDS if self.token is None else interval)

    async def close(self) -> None:
        self._cancel_expiry()
        await self._pool.aclose()

    def _cancel_expiry(self) -> None:
        if self._expiry is not None:
            self._expiry.cancel()

    async def _poll(self) -> None:
        clock = asyncio.get_running_loop().time
        self._asked = clock()
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_SECONDS):
                response = await self._pool.request("GET", self._url)
            status = ANSWERS.decode(response.content)
        except TimeoutError, httpcore.TimeoutException:
            self._handle_failure("the sidecar did not respond in time")
        except httpcore.ConnectError as problem:
            if _is_refused(problem):
                self._until = self._asked
            self._handle_failure("connection refused" if _is_refused(problem) else "cannot reach the sidecar")
        except (httpcore.NetworkError, httpcore.ProtocolError) as problem:
            self._handle_failure(str(problem) or "the connection was closed")
        except msgspec.MsgspecError:
            self._handle_failure("the response is not from a Oneleader sidecar")
        else:
            if self._trouble:
                log.info("%s is responding again", self._url)
                self._trouble = ""
            if status is not None and status.leads:
                self._until = self._asked + (
                    DEFAULT_LEASE_SECONDS if status.seconds_left is None else status.seconds_left
                )
                self._cancel_expiry()  # A timer is needed, because the next request may hang beyond the expiry.
                self._expiry = asyncio.get_running_loop().call_at(self._until, self._set_token, None)
                self._set_token(status.token if clock() < self._until else None)
            else:
                self._set_token(None)

    def _handle_failure(self, trouble: str) -> None:
        """Handle a failed poll. This host stays the leader until its lease expires.

        A refused connection ends the lease at once: a stopped sidecar releases the lock, and a restarted one leads only
        after it acquires the lock again.
        """
        if trouble != self._trouble:
            self._trouble = trouble
            log.warning("%s: %s", self._url, trouble)
        if asyncio.get_running_loop().time() >= self._until:
            self._set_token(None)

    def _set_token(self, token: int | None) -> None:
        if token == self.token and self._told:
            return
        self.token = token
        self._told = True
        log.info("this host is not the leader" if token is None else f"this host is the leader (token {token})")
        self._changed()


def _is_refused(problem: BaseException) -> bool:
    """Return whether the connection was refused, at any one address if the host name has several."""
    if isinstance(problem, ConnectionRefusedError):
        return True
    causes = (
        problem.exceptions if isinstance(problem, BaseExceptionGroup) else (problem.__cause__ or problem.__context__,)
    )
    return any(cause is not None and _is_refused(cause) for cause in causes)
