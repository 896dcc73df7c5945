"""A lock in ZooKeeper, following its lock recipe.

Each client creates an ephemeral, sequential node, and the one with the lowest number holds the lock.

**Requests** (through `kazoo`, with one session per client):

- `create` makes an ephemeral, sequential node under the lock's path, and the path itself if it is missing.
- `sync` and `getChildren` find the lowest node. `sync` and `exists` on the client's own node renew.
- `exists` sets a watch on the node *before* the client's own, so only the next waiter is notified when a node goes.
- `delete` on the client's own node releases. The session is closed when the client closes.

**The fencing token is the czxid of the holder's node**, the ID of the transaction that created it. Transactions are
totally ordered across all of the ensemble's elections, because the upper half of the ID is the leader's epoch. The
sequence numbers in the names grow in the same order, so a later holder has a greater czxid. The sequence numbers
themselves would not work, because they restart when the path is deleted and recreated. An ensemble that loses its data
restarts its transaction IDs.

**A renewal** is answered by the leader: `sync` goes through it, and the following read is at least as recent. kazoo
keeps the session alive with pings from its own thread, which this program does not see. The time to live therefore
restarts when a successful *renewal* is sent, not with those pings.

**The time to live is the negotiated session timeout minus half a tick**, so half a tick more is requested. It is
negotiated when a session starts, within the server's limits, which by default are 2 to 20 ticks. The first `acquire`
sets it, and a later request only applies to a new session. The half tick is subtracted because a follower tells the
leader only twice per tick which sessions it has heard from. If it is partitioned before it does, the leader counts from
the previous report. `tick_time` must match the ensemble's. Use 0 for a standalone server.

**A stalled client is dropped.** The pings would keep the session, and the lock, alive long after the program had
stopped renewing. A watchdog thread therefore ends the session if the client holds the lock or is next in line, and
neither renews nor acquires within the time to live.

**A silent server is left.** kazoo counts each request as a ping, so it never notices the silence while requests keep
coming. The client therefore breaks the connection when it gives up a request after more than half of a call's time.

**Failure modes:**

- kazoo adds up to 0.4 s of jitter to each ping interval. Sessions shorter than 1 s were seen to expire spontaneously,
  and those of 0.2 s did so constantly.
- `sync` is not confirmed by a quorum. A leader that has lost its followers answers until it notices, at most
  `syncLimit` ticks later. To cover that, the next leader restarts every session's timeout. This is enough unless the
  new leader is elected before the old one notices, in which case the token tells the holders apart.
- The half tick is what ZooKeeper aims for. A slow follower can take longer to report to the leader.
- A new leader restarts every session's timeout, so a dead holder keeps the lock for longer.
- A waiter keeps its place in the queue. Once notified, it has the time to live in which to acquire.
- Sequence numbers end at 2147483647. Once that many nodes have been created under one path, choose another.
"""

import asyncio
import inspect
import secrets
import ssl
import threading
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from oneleader.runtime.coordination.common.client import Calls, import_optional, validate_time_to_live
from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.coordination.drivers.zookeeper_session import Session, create_tls_handler, in_loop
from oneleader.runtime.coordination.service import Grant, RejectedError, UnavailableError
from oneleader.runtime.transport.tls import TlsFiles

PREFIX = "lock-"
SEQUENCE_DIGITS = 10
"""The number of digits that ZooKeeper appends to the name of a sequential node."""
RECONNECTING = {"max_tries": -1, "delay": 0.05, "backoff": 2, "max_delay": 1.0}
LOOKS = 10


class _Place(NamedTuple):
    """This client's node, and the one before it in the queue, if any."""

    path: str
    czxid: int
    before: str | None


class ZooKeeperLock:
    """A `LockService` backed by a ZooKeeper path.

    Args:
        hosts: The connection string, such as `zk1:2181,zk2:2181/base`.
        path: The path that represents the lock.
        tick_time: The ensemble's tick time, in seconds.
        timeout: The time limit of each call, in seconds.
        auth: Schemes and credentials, such as `[("digest", "user:password")]`. If given, only clients with these
            credentials can change the nodes.
        tls: The TLS files or context. Servers are verified against the names in `hosts`.
    """

    def __init__(
        self,
        hosts: str,
        path: str,
        *,
        tick_time: float = 2.0,
        timeout: float = 5.0,
        auth: Sequence[tuple[str, str]] = (),
        tls: TlsFiles | ssl.SSLContext | None = None,
    ) -> None:
        if not path.startswith("/") or path.endswith("/"):
            raise ValueError(f"the lock's path must start with a slash and must not end with one, got {path!r}")
        if any(part in ("", ".", "..") or not part.isprintable() for part in path[1:].split("/")):
            raise ValueError(f"invalid ZooKeeper path {path!r}")
        if tick_time < 0:
            raise ValueError(f"the tick time must not be negative, got {tick_time}")
        import_optional("kazoo", "zookeeper")
        client = import_optional("kazoo.client", "zookeeper").KazooClient
        if tls is not None and "check_hostname" not in inspect.signature(client).parameters:
            raise ModuleNotFoundError("TLS with ZooKeeper needs kazoo 2.11 or newer: pip install --upgrade kazoo")
        self._errors: Any = import_optional("kazoo.exceptions", "zookeeper")
        self._calls = Calls(timeout)
        self._hosts, self._path, self._slack = hosts, path, tick_time / 2
        self._auth, self._tls = list(auth), context_for(tls) if isinstance(tls, TlsFiles) else tls
        self._me = PREFIX + secrets.token_hex(16) + "-"
        self._session: Session | None = None
        self._perhaps_free = asyncio.Event()
        self._granted: _Place | None = None
        self._released_path: str | None = None
        self._in_line = False
        """Whether this client is queued behind another node, and is watching it."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        validate_time_to_live(time_to_live)
        async with self._calls.turn():
            session = await self._ensure_session(time_to_live + self._slack)
            session.watchdog.wind(session.get_timeout_seconds())
            self._in_line = False
            for _ in range(LOOKS):
                if self._released_path is not None:
                    await self._delete(session, self._released_path)
                    self._released_path = self._granted = None
                place = await self._find_place(session)
                if place is None:
                    await self._enqueue(session)
                elif place.before is None:
                    self._granted = place
                    session.watchdog.wind(session.get_timeout_seconds())
                    return Grant(place.czxid, self._lease_seconds(session))
                elif await self._watch_predecessor(session, place.before):
                    session.watchdog.unwind()
                    self._in_line = True
                    return None
            raise UnavailableError("the queue for the lock changed on every attempt")

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            granted, session = self._granted, self._session
            if granted is None or session is None or granted.czxid != token or granted.path == self._released_path:
                return None
            if not await self._connection(session):
                return None
            client = session.client
            _, stat = await self._await_both(client.sync_async(self._path), client.exists_async(granted.path))
            if stat is None or stat.czxid != token:
                return None
            session.watchdog.wind(session.get_timeout_seconds())
            return self._lease_seconds(session)

    async def release(self, token: int) -> None:
        if self._granted is not None and self._granted.czxid == token:
            self._released_path = self._granted.path  # before waiting for a turn, so that it is never granted again
        async with self._calls.turn():
            granted, session = self._granted, self._session
            if granted is None or session is None or granted.czxid != token:
                return
            if await self._connection(session):
                await self._delete(session, granted.path)
            self._released_path = self._granted = None
            session.watchdog.unwind()
            self._signal_free()

    async def freed(self) -> AsyncGenerator[None]:
        """See `LockService.freed`. A client that is not queued gets a hint at once, and must acquire to get more."""
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if not self._calls.end():
            return
        if (ending := self._end_session()) is not None:
            # If this times out, the thread continues until the server replies or the session expires.
            await asyncio.wait({ending}, timeout=self._calls.timeout)

    # The session --------------------------------------------------------------------------------------------------

    async def _ensure_session(self, time_to_live: float) -> Session:
        """Return a connected session, starting a new one if necessary."""
        if self._session is not None and self._session.has_ended():
            self._end_session()
        if self._session is None:
            self._session = Session(self._create_client(time_to_live), self._signal_free, self._calls.timeout / 3)
        if not await self._connection(self._session):
            raise UnavailableError("the session with ZooKeeper has ended")
        return self._session

    async def _connection(self, session: Session) -> bool:
        """Wait until a server is reached. Return False if the session has ended, and so has lost all that it held."""
        await session.connected.wait()
        self._set_failure_reason("")
        return not session.has_ended()

    def _create_client(self, time_to_live: float) -> Any:
        security = import_optional("kazoo.security", "zookeeper")
        return import_optional("kazoo.client", "zookeeper").KazooClient(
            self._hosts,
            timeout=time_to_live,
            connection_retry=RECONNECTING,
            auth_data=self._auth,
            default_acl=security.CREATOR_ALL_ACL if self._auth else None,
            handler=create_tls_handler(self._tls, self._set_failure_reason),
        )

    def _set_failure_reason(self, reason: str) -> None:
        self._calls.why = reason

    def _end_session(self) -> asyncio.Future[None] | None:
        """Start ending the session, in a daemon thread that nobody has to wait for."""
        session, self._session = self._session, None
        self._granted, self._released_path, self._in_line = None, None, False
        if session is None:
            return None
        loop = asyncio.get_running_loop()
        ended: asyncio.Future[None] = loop.create_future()

        def end() -> None:
            session.end()
            in_loop(loop, lambda: None if ended.done() else ended.set_result(None))

        threading.Thread(target=end, name="lock session end", daemon=True).start()
        return ended

    def _lease_seconds(self, session: Session) -> float:
        return max(0.0, session.get_timeout_seconds() - self._slack)

    # The queue ----------------------------------------------------------------------------------------------------

    async def _find_place(self, session: Session) -> _Place | None:
        """Return this client's place in the queue, or None if it is not queued."""
        client = session.client
        try:
            _, names = await self._await_both(client.sync_async(self._path), client.get_children_async(self._path))
        except self._errors.NoNodeError:
            return None
        queue = sorted(
            (name for name in names if _sequence_number(name) is not None), key=lambda name: _sequence_number(name) or 0
        )
        for index, name in enumerate(queue):
            if name.startswith(self._me):
                path = f"{self._path}/{name}"
                stat = await self._await_result(client.exists_async(path))
                # A node from an earlier session that has not expired yet counts as another client's.
                if stat is not None and stat.owner_session_id == session.number():
                    return _Place(path, stat.czxid, f"{self._path}/{queue[index - 1]}" if index else None)
        return None

    async def _enqueue(self, session: Session) -> None:
        client = session.client
        if self._auth and (parent := self._path.rpartition("/")[0]):
            # Only the lock itself is restricted, because other users may keep their own locks below the same parents.
            security = import_optional("kazoo.security", "zookeeper")
            shared = [*security.CREATOR_ALL_ACL, security.make_acl("world", "anyone", read=True, create=True)]
            await self._await_result(client.ensure_path_async(parent, acl=shared))
        await self._await_result(
            client.create_async(f"{self._path}/{self._me}", ephemeral=True, sequence=True, makepath=True)
        )

    async def _watch_predecessor(self, session: Session, predecessor: str) -> bool:
        """Watch the node `predecessor` for deletion, and return whether it still exists."""
        self._perhaps_free.clear()
        return (
            await self._await_result(session.client.exists_async(predecessor, watch=session.handle_watch_event))
            is not None
        )

    async def _delete(self, session: Session, path: str) -> None:
        with suppress(self._errors.NoNodeError):
            await self._await_result(session.client.delete_async(path))

    async def _watch(self, notify: Callable[[], None]) -> None:
        if not self._in_line:
            notify()
        while True:
            await self._perhaps_free.wait()
            self._perhaps_free.clear()
            notify()

    def _signal_free(self) -> None:
        self._perhaps_free.set()

    # kazoo's threads ----------------------------------------------------------------------------------------------

    async def _await_both(self, first: Any, second: Any) -> tuple[Any, Any]:
        """Await two requests that were sent back to back on one connection."""
        results = await asyncio.gather(self._await_result(first), self._await_result(second), return_exceptions=True)
        for result in results:
            if isinstance(result, BaseException):
                raise result
        return results[0], results[1]

    async def _await_result(self, result: Any) -> Any:
        """Await a kazoo request in the event loop. Every error but `NoNodeError` becomes `UnavailableError`."""
        loop = asyncio.get_running_loop()
        answer: asyncio.Future[Any] = loop.create_future()

        def settle() -> None:
            if answer.done():
                return
            if result.exception is None:
                answer.set_result(result.value)
            else:
                answer.set_exception(result.exception)

        result.rawlink(lambda _: in_loop(loop, settle))
        session, sent_at = self._session, loop.time()
        try:
            return await answer
        except asyncio.CancelledError:
            if session is not None and loop.time() - sent_at > self._calls.timeout / 2:
                session.change_server()
            raise
        except self._errors.NoNodeError:
            raise
        except (self._errors.KazooException, OSError) as error:
            is_denied = isinstance(error, self._errors.NoAuthError | self._errors.AuthFailedError)
            raise (RejectedError if is_denied else UnavailableError)(
                f"ZooKeeper: {str(error) or type(error).__name__}"
            ) from error


def _sequence_number(name: str) -> int | None:
    digits = name[-SEQUENCE_DIGITS:]
    return int(digits) if name.startswith(PREFIX) and digits.isdigit() else None
