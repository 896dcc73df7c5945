"""The client of a lock that the leader of a group of Oneleader nodes hosts (`runtime.hosting.services.lock_hosting`).

**Requests.** The client sends acquire, renew, release and watch to one node at a time, until one replies as a host
whose leadership a quorum has confirmed since the request arrived.

**The fencing token** combines the host's term with the number of the grant in that term. A later host has a later term,
whatever it knows about earlier grants.

**Failure modes.** When a host dies, its leases are lost, and the next host waits for the longest time to live before it
grants any. A holder whose host has died cannot renew, so it gives up in time and asks the next host like everyone else.
A group that loses its disks restarts its terms from the beginning.
"""

import asyncio
import contextlib
import secrets
import ssl
from collections.abc import AsyncIterator, Callable, Sequence

import msgspec

from oneleader.runtime.coordination.common.client import WATCH_RESTART_SECONDS, Calls, validate_time_to_live
from oneleader.runtime.coordination.drivers.hosted_wire import MAX_LINE_BYTES, Answer, Request
from oneleader.runtime.coordination.service import Grant, UnavailableError
from oneleader.runtime.transport.addresses import Address

SHORTEST_PAUSE, LONGEST_PAUSE = 0.02, 0.2
"""The range of the growing delay, in seconds, between two rounds of trying every node."""
WATCH_FAILOVER_SECONDS = 5.0
"""Seconds after which an unanswered watch is also sent to another node."""


class HostedLock:
    """A client of the lock named `lock`, which is hosted by the group at the addresses `nodes`."""

    def __init__(
        self, nodes: Sequence[Address], lock: str, *, timeout: float = 5.0, tls: ssl.SSLContext | None = None
    ) -> None:
        if not nodes:
            raise ValueError("at least one node is required")
        if not lock:
            raise ValueError("the lock's name must not be empty")
        self._calls = Calls(timeout)
        self._nodes, self._lock, self._tls = tuple(nodes), lock, tls
        self._client_id = secrets.token_hex(16)
        self._last_host = 0
        self._token: int | None = None
        self._pending_release: Request | None = None
        """The pending release, under the client ID to which the lock was granted."""
        self._time_to_live = 0.0

    async def acquire(self, time_to_live: float) -> Grant | None:
        self._time_to_live = validate_time_to_live(time_to_live)
        async with self._calls.turn():
            await self._flush_release()
            client_id = self._client_id
            answer = await self._ask(Request("acquire", self._lock, client_id, time_to_live=time_to_live))
            if not answer.done:
                return None
            if client_id == self._client_id:
                self._token = answer.token
            return Grant(answer.token, answer.time_to_live)

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            answer = await self._ask(Request("renew", self._lock, self._client_id, token, self._time_to_live))
        return answer.time_to_live if answer.done else None

    async def release(self, token: int) -> None:
        if token == self._token:
            # Do this before waiting for a turn, which may never come. Taking a new client ID keeps a delayed acquire
            # from being mistaken for one that was made after this release.
            self._pending_release = Request("release", self._lock, self._client_id, token)
            self._client_id, self._token = secrets.token_hex(16), None
        async with self._calls.turn():
            if self._pending_release is not None and self._pending_release.token == token:
                await self._flush_release()

    async def _flush_release(self) -> None:
        """Send the pending release, if there is one."""
        if (request := self._pending_release) is not None:
            await self._ask(request)
            self._pending_release = None

    def freed(self) -> AsyncIterator[None]:
        return self._calls.hints(self._watch)

    async def close(self) -> None:
        token = self._token if self._pending_release is None else self._pending_release.token
        if token is not None and not self._calls.closed:
            with contextlib.suppress(UnavailableError):
                await self.release(token)
        self._calls.end()

    # Requests

    async def _ask(self, request: Request) -> Answer:
        """Find the host and return its reply.

        If a node is silent, for example because it is paused or partitioned, the request stays open while the others
        are tried. The caller's deadline raises `UnavailableError` if no node replies as the host in time.
        """
        wait_seconds = WATCH_FAILOVER_SECONDS if request.what == "watch" else self._calls.timeout / len(self._nodes)
        pending: dict[asyncio.Task[Answer | str], int] = {}
        statuses = dict.fromkeys(self._nodes, "has not responded")
        turn, failures, pause = self._last_host, 0, SHORTEST_PAUSE
        try:
            while True:
                index, turn = turn % len(self._nodes), turn + 1
                if index not in pending.values():
                    pending[asyncio.create_task(self._ask_node(self._nodes[index], request))] = index
                answered, _ = await asyncio.wait(pending, timeout=wait_seconds, return_when=asyncio.FIRST_COMPLETED)
                for task in answered:
                    index = pending.pop(task)
                    answer = task.result()
                    if isinstance(answer, Answer) and answer.is_host:
                        self._last_host, self._calls.why = index, ""
                        return answer
                    statuses[self._nodes[index]] = answer if isinstance(answer, str) else "is not granting locks"
                    failures += 1
                if request.what != "watch":
                    self._calls.why = "; ".join(f"{node} {status}" for node, status in statuses.items())
                if failures >= len(self._nodes):
                    await asyncio.sleep(pause)
                    failures = 0
                    pause = min(2 * pause, LONGEST_PAUSE)
        finally:
            for task in pending:
                task.cancel()

    async def _ask_node(self, node: Address, request: Request) -> Answer | str:
        """Return one node's reply, or a description of why there is none."""
        writer = None
        try:
            reader, writer = await asyncio.open_connection(node.host, node.port, limit=MAX_LINE_BYTES, ssl=self._tls)
            writer.write(msgspec.json.encode(request) + b"\n")
            return msgspec.json.decode(await reader.readline(), type=Answer)
        except ssl.SSLError as problem:
            return f"has a TLS error ({problem.strerror or type(problem).__name__})"
        except OSError as problem:
            return f"cannot be reached ({problem.strerror or type(problem).__name__})"
        except ValueError, msgspec.MsgspecError:
            return "sent an invalid reply (check that this is the node's `locks` address)"
        finally:
            if writer is not None:
                writer.transport.abort()

    async def _watch(self, notify: Callable[[], None]) -> None:
        """Call `notify` when the host reports that the lock may be free.

        Give up after `WATCH_RESTART_SECONDS` seconds.
        """
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(WATCH_RESTART_SECONDS):
                await self._ask(Request("watch", self._lock, self._client_id))
                notify()
