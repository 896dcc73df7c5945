"""Connect to a Redis or Valkey server, check that it is safe to use, and run Lua scripts on it."""

import asyncio
import functools
import logging
import re
import ssl
import threading
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from pathlib import Path

from oneleader.runtime.coordination.common.sharing import Handle, Pool, Subscriptions
from oneleader.runtime.coordination.drivers.redis_wire import (
    Connection,
    Peer,
    RedisReplyError,
    Reply,
    connect,
    connect_blocking,
)
from oneleader.runtime.coordination.service import RejectedError, UnavailableError, UnusableStoreError
from oneleader.runtime.coordination.url_dialects import SENTINEL_AND_CLUSTER
from oneleader.runtime.transport.addresses import Address

log = logging.getLogger("oneleader")

MICROSECONDS_PER_SECOND = 1_000_000
DURABLE_SETTINGS = {"appendonly": "yes", "appendfsync": "always", "no-appendfsync-on-rewrite": "no"}
EVICTS = (
    "this Redis server can evict the lock's key when memory is low; set `maxmemory-policy` to `noeviction` "
    "or a `volatile-*` policy"
)
FORGETS = (
    "Redis at %s may lose locks and claims when it restarts. No lock is then granted for one lease duration, and an "
    "at-most-once job refuses the current slot. To avoid this, run `CONFIG SET appendonly yes`, "
    "`CONFIG SET appendfsync always`, `CONFIG SET no-appendfsync-on-rewrite no` and `CONFIG REWRITE`, and let the "
    "client run `CONFIG GET`. Do not just restart Redis with `appendonly yes`, because it would discard its snapshot"
)
PERMANENT_CODES = ("WRONGPASS", "NOAUTH", "NOPERM", "WRONGTYPE", "DENIED", "ERR")
"""The codes of the error replies that waiting does not cure, except for `TEMPORARY_ERROR`."""
TEMPORARY_ERROR = re.compile(
    r"ERR (Error running script \(call to \w+\): (@?user_script: ?\d+: )*)?"
    r"(-?(OOM|READONLY|MISCONF|NOREPLICAS) |max number of clients|Script killed|(?i:[a-z/ ]*time(d )?out)$)"
)
"""Matches from the start of a reply, because the rest may quote a user or a key.

Before Redis 7, a script reports all errors with the code ERR, as proxies do with their timeouts.
"""


@dataclass(frozen=True)
class Endpoint:
    """A database of a server, and how to log in. `user` returns a name, empty for the default user, and a password."""

    server: Address | Path
    tls: ssl.SSLContext | None = None
    user: Callable[[], tuple[str, str]] | None = field(default=None, compare=False)
    database: int = 0
    login: Hashable = field(default=None, repr=False)
    """Identifies `user`. Endpoints that are equal may share connections."""


@dataclass(eq=False)
class _Request:
    script: str
    key: str
    arguments: tuple[str | int, ...]
    reply: Reply | RedisReplyError = None
    is_over: bool = False
    """Whether it has been answered or abandoned."""
    batch_ended: asyncio.Event | None = None


@dataclass(frozen=True)
class _Inspected:
    connection: Connection
    started_at: int
    """The time, in microseconds on the server's clock, before which it may have lost data."""
    is_durable: bool

    def send(self, request: _Request) -> None:
        arguments = self.started_at, *request.arguments, int(self.is_durable)
        self.connection.send("EVAL", request.script, 1, request.key, *arguments)

    def close(self) -> None:
        self.connection.close()


class Server:
    """The connections to one endpoint. Methods raise `UnavailableError` on failure."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.subscriptions = Subscriptions(self._listen)
        self._endpoint = endpoint
        self._pool: Pool[_Inspected] = Pool()
        self._unsent: dict[_Request, None] = {}
        self._peer: Peer | None = None
        """Where the latest connection led. None after a blocking request has failed, so that no more are made."""
        self._blocking: _Inspected | None = None
        self._blocking_turn = threading.Lock()
        self._is_closed = False

    @classmethod
    def share(cls, endpoint: Endpoint) -> Handle[Server]:
        return Handle(endpoint, lambda: cls(endpoint))

    async def evaluate(self, script: str, key: str, *arguments: str | int) -> Reply:
        """Run an idempotent script. `arguments` come between the server's start time and 1 if it is durable, or 0."""
        request = _Request(script, key, arguments)
        self._unsent[request] = None
        try:
            while not request.is_over:
                await self._pool.run(self._connect_and_inspect, lambda link: self._send_batch(link, request))
                if request.batch_ended is not None:  # another caller may have sent it
                    await request.batch_ended.wait()
        except UnavailableError as error:
            if not request.is_over:
                raise (_classify(error) if isinstance(error, RedisReplyError) else error) from None
        finally:
            request.is_over = True
            self._unsent.pop(request, None)
        if isinstance(request.reply, RedisReplyError):
            raise _classify(request.reply)
        return request.reply

    async def evaluate_blocking(self, script: str, key: str, *arguments: str | int) -> Reply:
        """Do the same as `evaluate` in any thread, for `run_blocking`. Fail at once unless the server is in use."""
        if (peer := self._peer) is None or not self._blocking_turn.acquire(blocking=False):
            raise UnavailableError("no blocking connection is available")
        try:
            self._blocking = self._blocking or await self._connect_and_inspect(peer)
            self._blocking.send(_Request(script, key, arguments))
            return await self._blocking.connection.receive()
        except BaseException:
            self._peer = None
            self._close_blocking()
            raise
        finally:
            self._blocking_turn.release()
            if self._is_closed:
                self._close_blocking()

    def close(self) -> None:
        self._is_closed, self._peer = True, None
        self.subscriptions.close()
        self._pool.close()
        # This lock is never released. If another thread holds it, that thread closes the connection.
        if self._blocking_turn.acquire(blocking=False):
            self._close_blocking()

    async def _send_batch(self, link: _Inspected, own: _Request) -> None:
        """Send all waiting requests at once, so that the renewals of many locks share a round trip and a disk write."""
        if own not in self._unsent:  # its caller must not wait for the batch of those that came later
            return
        batch, self._unsent, ended = self._unsent, {}, asyncio.Event()
        failure = None
        try:
            for request in batch:
                request.batch_ended = ended
                link.send(request)
            for request in batch:
                try:
                    request.reply = await link.connection.receive()
                except RedisReplyError as error:
                    request.reply = failure = error
                request.is_over = True
        finally:
            self._unsent |= {request: None for request in batch if not request.is_over}
            ended.set()
        if failure is not None:  # so that the next request reconnects, perhaps to a new primary
            raise UnavailableError(str(failure))  # the caller may not be the one whose request was rejected
        self._peer = link.connection.peer

    def _close_blocking(self) -> None:
        link, self._blocking = self._blocking, None
        if link is not None:
            link.close()

    async def _connect(self, peer: Peer | None = None) -> Connection:
        server, tls, user = self._endpoint.server, self._endpoint.tls, self._endpoint.user
        connection = await (connect(server, tls) if peer is None else connect_blocking(server, tls, peer))
        try:
            if user is not None:
                await _log_in(connection, *user())
        except BaseException:
            connection.close()
            raise
        return connection

    async def _connect_and_inspect(self, peer: Peer | None = None) -> _Inspected:
        """Connect, and check the server's eviction and persistence settings."""
        server, connection = self._endpoint.server, await self._connect(peer)
        try:
            info = dict(line.partition(":")[::2] for line in str(await connection.ask("INFO")).splitlines())
            modes = {info.get("redis_mode"), info.get("server_mode")}
            if modes & {"sentinel", "cluster"} or info.get("cluster_enabled") == "1":
                raise UnusableStoreError(f"{server}: {SENTINEL_AND_CLUSTER}")
            if info.get("maxmemory", "0") != "0" and info.get("maxmemory_policy", "").startswith("allkeys"):
                raise UnusableStoreError(f"{server}: {EVICTS}")
            if self._endpoint.database:
                await connection.ask("SELECT", self._endpoint.database)
            if not (is_durable := await _is_durable(connection)):
                _warn_once_about_persistence(server)
            return _Inspected(connection, await _estimate_start_time(connection, info), is_durable)
        except BaseException:
            connection.close()
            raise

    async def _listen(self, subscriptions: Subscriptions) -> None:
        connection = await self._connect()

        async def send_changes() -> None:
            requested: set[str] = set()
            while True:
                for channel in subscriptions.channels.keys() - requested:
                    connection.send("SUBSCRIBE", channel)
                for channel in requested - subscriptions.channels.keys():
                    connection.send("UNSUBSCRIBE", channel)
                requested = set(subscriptions.channels)
                subscriptions.changed.clear()
                await subscriptions.changed.wait()

        sender = asyncio.create_task(send_changes())
        try:
            while True:
                try:
                    reply = await connection.receive()
                except RedisReplyError:  # the user may not use one of the channels, whose waiters then poll
                    continue
                match reply:
                    case ["subscribe", str(channel), _]:
                        subscriptions.confirm(channel)
                    case ["unsubscribe", str(channel), _]:
                        subscriptions.confirmed.discard(channel)
                    case ["message", str(channel), _]:
                        subscriptions.wake(channel)
        finally:
            sender.cancel()
            connection.close()


def _classify(error: RedisReplyError) -> UnavailableError:
    if error.code in ("MOVED", "ASK"):
        return UnusableStoreError(SENTINEL_AND_CLUSTER)
    if error.code in PERMANENT_CODES and not TEMPORARY_ERROR.match(error.reply):
        return RejectedError(str(error))
    return error


async def _log_in(connection: Connection, name: str, password: str) -> None:
    try:
        await connection.ask("AUTH", *([name] if name else []), password)
    except RedisReplyError as problem:
        if problem.reply.startswith("ERR unknown command"):  # this reply quotes the password
            raise RejectedError("Redis: the server has no AUTH command; remove the password") from None
        raise


async def _is_durable(connection: Connection) -> bool:
    """Return whether the server syncs every write before it replies. Return False if it does not reveal that."""
    try:
        settings = await connection.ask("CONFIG", "GET", "*append*")
    except RedisReplyError:
        return False
    words = settings if isinstance(settings, list) else []
    return dict(zip(words[::2], words[1::2], strict=True)).items() >= DURABLE_SETTINGS.items()


async def _estimate_start_time(connection: Connection, info: dict[str, str]) -> int:
    """Return an upper bound on the server's start time, in microseconds on its own clock."""
    match await connection.ask("TIME"):
        case [str(seconds), str(rest)]:
            first_second = int(seconds) - int(info.get("uptime_in_seconds", 0))  # a difference of whole seconds
            return min((first_second + 1) * MICROSECONDS_PER_SECOND, int(seconds) * MICROSECONDS_PER_SECOND + int(rest))
        case other:
            raise UnavailableError(f"unexpected reply to TIME from Redis: {other}")


@functools.cache
def _warn_once_about_persistence(server: Address | Path) -> None:
    log.warning(FORGETS, server)
