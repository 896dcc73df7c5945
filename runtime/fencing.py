"""Fencing checks for the resources that a leader writes to: once a newer leader has written, an older one cannot.

A leader may be paused between confirming its leadership and the arrival of its write. The receiver must therefore
compare fencing tokens, atomically with the write. Each guard here remembers the highest token seen for each resource
and rejects writes with a lower one. The same token may be used repeatedly.

A resource is any name for a unit of writing. Writes that must not overtake each other have to share one resource.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import secrets
import sqlite3
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, MutableMapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Protocol

from oneleader.runtime.base.current_block import CURRENT_BLOCK
from oneleader.runtime.persistence.sqlite_version import require_supported_sqlite

log = logging.getLogger("oneleader")

MAX_TOKEN: Final = 2**63 - 1
"""The largest integer that a database can store."""
INTERRUPT_INTERVAL_SECONDS: Final = 0.01


class Fenced(Exception):  # noqa: N818 (the manual shows this name)
    """The fencing token is stale, so its leader has been deposed. Nothing was written.

    The caller should stop acting as leader and should not retry.
    """

    def __init__(self, resource: str, token: int, newest: int) -> None:
        super().__init__(f"Stale fencing token {token} for `{resource}`: the highest token seen is {newest}.")
        self.resource = resource
        self.token = token
        self.newest = newest


def expect_token(token: int) -> int:
    """Return `token`. Raise `TypeError` if it is not a number, and `ValueError` if it is outside 0 to `MAX_TOKEN`."""
    if not hasattr(token, "__float__"):
        raise TypeError(f"A fencing token must be an integer, got {token!r}.")
    if not 0 <= token <= MAX_TOKEN:
        raise ValueError(f"A fencing token must be an integer from 0 to {MAX_TOKEN}, got {token}.")
    return token


# In memory -----------------------------------------------------------------------------------------------------------


class Fence:
    """A thread-safe, in-memory fencing check for one resource whose data is also lost when the process exits.

    The check and the write are separate steps. If another thread may write in between, hold a lock around both.
    """

    def __init__(self, resource: str = "resource") -> None:
        self._resource = resource
        self._newest = 0
        self._lock = threading.Lock()

    def check(self, token: int) -> None:
        """Record `token` as the highest one seen.

        Raises:
            Fenced: A higher token has been seen.
            ValueError: `token` is out of range.
        """
        expect_token(token)
        with self._lock:
            if token < self._newest:
                raise Fenced(self._resource, token, self._newest)
            self._newest = token


# In a database, in the transaction of the write ----------------------------------------------------------------------

TABLE: Final = "CREATE TABLE IF NOT EXISTS fences (resource text PRIMARY KEY, token bigint NOT NULL)"
"""The table definition, for both SQLite and PostgreSQL."""
ADVANCE: Final = """
INSERT INTO fences (resource, token) VALUES ({0}, {0})
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token
"""
# If the condition fails, no row changes. PostgreSQL locks the row before it evaluates the condition, so the
# transactions of two leaders are serialized and the later one sees the earlier one's token.
GUARDED: Final = "oneleader_guarded"
NEWEST: Final = "SELECT token FROM fences WHERE resource = {0}"
# SQLite supports ON CONFLICT DO UPDATE only from 3.24. Two statements are as good under BEGIN IMMEDIATE.
SQLITE_INSERT: Final = "INSERT OR IGNORE INTO fences (resource, token) VALUES (:resource, :token)"
SQLITE_UPDATE: Final = "UPDATE fences SET token = :token WHERE resource = :resource AND token <= :token"
SQLITE_NEWEST: Final = NEWEST.format("?")
POSTGRESQL_ADVANCE = f"{ADVANCE.format('%s')}RETURNING token"
POSTGRESQL_NEWEST = NEWEST.format("%s")
ALREADY_OPEN: Final = (
    "A transaction is already open. Commit it first, and do not use a connection with autocommit=False."
)
ENDED_EARLY: Final = "The transaction ended inside the block, so later writes were not fenced."
AUTOCOMMIT: Final = "The connection uses autocommit, so the token check and the writes would not share a transaction."
IN_USE: Final = "Another fenced block is using this connection. Give each task its own."
STILL_RUNNING: Final = "SELECT 1"
"""Fails if an error has aborted the transaction, whose COMMIT would roll back in silence."""

_connections_in_use: set[int] = set()


@contextlib.contextmanager
def _use_exclusively(connection: object) -> Iterator[None]:
    """Keep a second task from ending the transaction of the first."""
    if id(connection) in _connections_in_use:
        raise ValueError(IN_USE)
    _connections_in_use.add(id(connection))
    try:
        yield
    finally:
        _connections_in_use.remove(id(connection))


def _require_kind(connection: object, name: str, *, is_async: bool) -> None:
    """Raise `TypeError` if `connection` needs the other form of the function `name`."""
    if not hasattr(connection, "commit"):
        raise TypeError(
            f"`{type(connection).__name__}` has no `commit` method. Pass a connection of sqlite3, aiosqlite, psycopg, "
            "psycopg2 or pg8000. Other drivers, such as asyncpg, can use the triggers of `oneleader fence postgres`."
        )
    if inspect.iscoroutinefunction(getattr(connection, "commit", None)) != is_async:
        form = f"with {name}(...)" if is_async else f"async with {name}_async(...)"
        raise TypeError(f"This connection is {'not ' if is_async else ''}asynchronous, so use `{form}`.")


@contextlib.contextmanager
def fenced(connection: sqlite3.Connection, resource: str, token: int) -> Iterator[None]:
    """Run a SQLite transaction only if no higher fencing token has been seen for the resource.

        with fenced(connection, "orders", leadership.token):
            connection.execute("UPDATE ...")

    The transaction commits when the block ends and rolls back if it raises. The table `fences` is created if needed. No
    other connection can write in the meantime, so a leader that is paused inside the block cannot be overtaken. Its
    successor waits, or gets `database is locked`.

    Args:
        connection: A connection with no open transaction.
        resource: The name of the resource that the block writes to.
        token: The leader's fencing token.

    Raises:
        Fenced: A higher token has been seen. The block does not run.
        ValueError: `token` is out of range, or a transaction is already open.
        RuntimeError: The block ended the transaction itself, so its later writes were not fenced.
        sqlite3.Error: The database reported an error.
    """
    expect_token(token)
    _require_kind(connection, "fenced", is_async=False)
    if _is_open(connection):
        raise ValueError(ALREADY_OPEN)
    connection.execute("BEGIN IMMEDIATE")
    try:
        connection.execute(TABLE)
        parameters = {"resource": resource, "token": token}
        connection.execute(SQLITE_INSERT, parameters)
        if connection.execute(SQLITE_UPDATE, parameters).rowcount == 0:
            raise Fenced(resource, token, _newest(connection, resource))
        connection.execute(f"SAVEPOINT {GUARDED}")
        yield
        if not _is_guarded(connection):
            raise RuntimeError(ENDED_EARLY)
        connection.execute("COMMIT")
    except BaseException:
        if _is_open(connection):
            connection.execute("ROLLBACK")
        raise


def _newest(connection: sqlite3.Connection, resource: str) -> int:
    """Return the highest token seen for `resource`, regardless of the connection's row factory."""
    cursor = connection.cursor()
    cursor.row_factory = None
    ((newest,),) = cursor.execute(SQLITE_NEWEST, (resource,)).fetchall()
    return int(newest)


def _is_open(connection: sqlite3.Connection) -> bool:
    return connection.in_transaction


def _is_guarded(connection: sqlite3.Connection) -> bool:
    """Return whether the transaction in which the token was checked is still open.

    Another transaction may have begun implicitly since then, so this tests a savepoint, which ends with its
    transaction.
    """
    try:
        connection.execute(f"RELEASE {GUARDED}")
    except sqlite3.OperationalError:
        return False
    return True


@contextlib.asynccontextmanager
async def fenced_async(connection: Any, resource: str, token: int) -> AsyncIterator[None]:
    """Do the same as `fenced` with a connection of aiosqlite, which no other task may use meanwhile."""
    expect_token(token)
    _require_kind(connection, "fenced", is_async=True)
    if _is_open(connection):
        raise ValueError(ALREADY_OPEN)
    with _use_exclusively(connection):
        try:
            await connection.execute("BEGIN IMMEDIATE")  # Its thread runs this even after a cancellation.
            await connection.execute(TABLE)
            parameters = {"resource": resource, "token": token}
            await connection.execute(SQLITE_INSERT, parameters)
            if (await connection.execute(SQLITE_UPDATE, parameters)).rowcount == 0:
                cursor = await connection.execute(SQLITE_NEWEST, (resource,))
                cursor.row_factory = None
                ((newest,),) = await cursor.fetchall()
                raise Fenced(resource, token, newest)
            await connection.execute(f"SAVEPOINT {GUARDED}")
            yield
            try:
                await connection.execute(f"RELEASE {GUARDED}")
            except sqlite3.OperationalError:
                raise RuntimeError(ENDED_EARLY) from None
            await connection.execute("COMMIT")
        except BaseException:
            with contextlib.suppress(sqlite3.OperationalError):  # No transaction is open.
                await connection.execute("ROLLBACK")
            raise


class Cursor(Protocol):
    """The subset of a DB-API cursor that this module uses."""

    def execute(self, statement: str, parameters: tuple[object, ...], /) -> object: ...
    def fetchone(self) -> Any: ...
    def close(self) -> object: ...


class Connection(Protocol):
    """The subset of a DB-API connection, such as psycopg's, that this module uses."""

    def cursor(self) -> Cursor: ...
    def commit(self) -> object: ...
    def rollback(self) -> object: ...


@contextlib.contextmanager
def fenced_postgresql(connection: Connection, resource: str, token: int) -> Iterator[None]:
    """Run a PostgreSQL transaction only if no higher fencing token has been seen for the resource.

    Create the table `fences` first, with the statement in `TABLE`. Do not end the transaction inside the block: later
    writes would not be fenced and, unlike `fenced`, this function does not detect that.

    A leader that is paused inside the block holds the lock on its resource's row, so its successor waits. Limit the
    wait with `idle_in_transaction_session_timeout`. The server then aborts the paused leader's transaction, and its
    commit fails.

    Driver exceptions propagate. They include serialization failures at isolation levels above READ COMMITTED, which may
    be retried. If the block catches an error that has aborted the transaction, its end raises the driver's error too.

    Args:
        connection: A connection with `%s` placeholders (psycopg, psycopg2, pg8000). It should have no open transaction,
            because that would be committed together with the block.
        resource: The name of the resource that the block writes to.
        token: The leader's fencing token.

    Raises:
        Fenced: A higher token has been seen. The block does not run.
        ValueError: `token` is out of range, or the connection is in autocommit mode.
    """
    expect_token(token)
    _require_kind(connection, "fenced_postgresql", is_async=False)
    if getattr(connection, "autocommit", False) is True:
        raise ValueError(AUTOCOMMIT)
    try:
        with contextlib.closing(connection.cursor()) as cursor:
            cursor.execute(POSTGRESQL_ADVANCE, (resource, token))
            if cursor.fetchone() is None:
                cursor.execute(POSTGRESQL_NEWEST, (resource,))
                raise Fenced(resource, token, _read_token(cursor.fetchone()))
        yield
        with contextlib.closing(connection.cursor()) as cursor:
            cursor.execute(STILL_RUNNING, ())
        connection.commit()
    except BaseException:
        connection.rollback()
        raise


@contextlib.asynccontextmanager
async def fenced_postgresql_async(connection: Any, resource: str, token: int) -> AsyncIterator[None]:
    """Do the same as `fenced_postgresql` with psycopg's `AsyncConnection`, which no other task may use meanwhile.

    If the server does not answer within half of `cleanup` after leadership is lost, this closes the connection, so that
    the leadership block still ends in time.
    """
    expect_token(token)
    _require_kind(connection, "fenced_postgresql", is_async=True)
    if connection.autocommit:
        raise ValueError(AUTOCOMMIT)
    with _use_exclusively(connection), _stop_waiting_after_loss(connection):
        try:
            async with connection.cursor() as cursor:
                await cursor.execute(POSTGRESQL_ADVANCE, (resource, token))
                if await cursor.fetchone() is None:
                    await cursor.execute(POSTGRESQL_NEWEST, (resource,))
                    raise Fenced(resource, token, _read_token(await cursor.fetchone()))
            yield
            await connection.execute(STILL_RUNNING)
            await connection.commit()
        except BaseException:
            await _roll_back(connection)
            raise


async def _roll_back(connection: Any) -> None:
    """End a transaction of psycopg. If a statement is left without its reply, only closing the connection does that."""
    try:
        with contextlib.suppress(Exception):  # A broken connection's error must not replace a cancellation.
            await connection.rollback()
    finally:
        if _awaits_reply(connection):
            await connection.close()


@contextlib.contextmanager
def _stop_waiting_after_loss(connection: Any) -> Iterator[None]:
    """Interrupt psycopg if it keeps a deposed leader waiting.

    When its task is cancelled, psycopg waits for the server to cancel the statement, and a rollback waits for a reply
    too. A leader often loses both its leadership and its server at once. Only a further cancellation ends those waits.
    """
    term, task = CURRENT_BLOCK.get(), asyncio.current_task()
    if term is None or task is None:
        yield
        return
    timer: asyncio.TimerHandle | None = None

    def schedule(seconds: float) -> None:
        nonlocal timer
        timer = task.get_loop().call_later(seconds, interrupt)

    def interrupt() -> None:
        from oneleader.runtime.coordination.drivers.postgresql_cancel import start_cancelling  # It needs psycopg.

        if task.cancelling() and _awaits_reply(connection) and task.cancel():
            start_cancelling(connection.pgconn)  # A statement that kept running would block the next leader.
            task.uncancel()  # This only repeats a cancellation, which its sender takes back once.
        schedule(INTERRUPT_INTERVAL_SECONDS)

    term.on_loss.append(begin := lambda: schedule(term.cleanup_seconds / 2))
    try:
        yield
    finally:
        term.on_loss.remove(begin)
        if timer is not None:
            timer.cancel()


def _awaits_reply(connection: Any) -> bool:
    return bool(connection.info.transaction_status.name == "ACTIVE")


def _read_token(row: Any) -> int:
    """Return the only column of `row`, whatever the connection's row factory has made of it."""
    if isinstance(row, Mapping):
        return int(row["token"])
    return int(row[0] if hasattr(row, "__getitem__") else getattr(row, "token", row))


# At a web service ----------------------------------------------------------------------------------------------------


class TokenStore(Protocol):
    """Storage for the highest fencing token of each resource.

    A request with a higher token reserves it until the service has answered. A reservation keeps lower tokens out like
    a recorded token, and outlives a crash, because the request may have written.
    """

    async def reserve(self, resource: str, token: int, request: str) -> bool:
        """Reserve `token` for the unique ID `request`. Return False, and do nothing, if it is already recorded.

        Raises:
            Fenced: A higher token is recorded or reserved.
        """

    async def settle(self, resource: str, token: int, request: str, *, is_accepted: bool) -> None:
        """End the reservation of `request`, and record its token if the service has accepted it."""


class MemoryTokens:
    """An in-memory token store. After a restart, a deposed leader can write until a newer one has written."""

    def __init__(self) -> None:
        self._recorded: dict[str, int] = {}
        self._reserved: dict[str, dict[str, int]] = {}

    async def reserve(self, resource: str, token: int, request: str) -> bool:
        reserved = self._reserved.setdefault(resource, {})
        if is_new := _check_token(resource, token, self._recorded.get(resource, 0), max(reserved.values(), default=0)):
            reserved[request] = token
        return is_new

    async def settle(self, resource: str, token: int, request: str, *, is_accepted: bool) -> None:
        del self._reserved[resource][request]
        if is_accepted:
            self._recorded[resource] = max(self._recorded.get(resource, 0), token)


RESERVATIONS: Final = """
CREATE TABLE IF NOT EXISTS fence_reservations (request text PRIMARY KEY, resource text NOT NULL, token bigint NOT NULL)
"""
READ_TOKENS: Final = """
SELECT coalesce((SELECT token FROM fences WHERE resource = :resource), 0),
    coalesce((SELECT max(token) FROM fence_reservations WHERE resource = :resource), 0)
"""


class SQLiteTokens:
    """A token store in a SQLite file, which survives power loss and can be shared by processes on one machine.

    The file is written only when a higher token arrives. Its methods may also raise `sqlite3.Error`.
    """

    def __init__(self, path: str | Path, busy_seconds: float = 5.0) -> None:
        require_supported_sqlite()
        self._path = path
        self._busy_seconds = busy_seconds

    async def reserve(self, resource: str, token: int, request: str) -> bool:
        return await asyncio.to_thread(self._reserve, resource, token, request)

    async def settle(self, resource: str, token: int, request: str, *, is_accepted: bool) -> None:
        await asyncio.to_thread(self._settle, resource, token, request, is_accepted)

    def _reserve(self, resource: str, token: int, request: str) -> bool:
        row = {"resource": resource, "token": token, "request": request}
        with self._connect() as connection:
            if not _check_token(resource, token, *connection.execute(READ_TOKENS, row).fetchall()[0]):
                return False
            connection.execute("BEGIN IMMEDIATE")
            _check_token(resource, token, *connection.execute(READ_TOKENS, row).fetchall()[0])
            connection.execute("INSERT INTO fence_reservations VALUES (:request, :resource, :token)", row)
            connection.execute("COMMIT")
            return True

    def _settle(self, resource: str, token: int, request: str, is_accepted: bool) -> None:
        row = {"resource": resource, "token": token, "request": request}
        with self._connect() as connection:
            connection.execute("BEGIN IMMEDIATE")
            if is_accepted:
                connection.execute(SQLITE_INSERT, row)
                connection.execute(SQLITE_UPDATE, row)
                connection.execute("DELETE FROM fence_reservations WHERE resource = :resource AND token <= :token", row)
            else:
                connection.execute("DELETE FROM fence_reservations WHERE request = :request", row)
            connection.execute("COMMIT")

    @contextlib.contextmanager
    def _connect(self) -> Iterator[sqlite3.Connection]:
        """Yield a connection. A transaction that is left open is rolled back."""
        connection = sqlite3.connect(self._path, timeout=self._busy_seconds, isolation_level=None)
        with contextlib.closing(connection):
            for statement in ("PRAGMA synchronous = EXTRA", "PRAGMA fullfsync = ON", TABLE, RESERVATIONS):
                connection.execute(statement)
            yield connection


def _check_token(resource: str, token: int, recorded: int, reserved: int) -> bool:
    """Return whether `token` is above the recorded one. Raise `Fenced` if it is stale."""
    if token < (newest := max(recorded, reserved)):
        raise Fenced(resource, token, newest)
    return token > recorded


Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Application = Callable[[Scope, Receive, Send], Awaitable[None]]

HEADER: Final = b"fencing-token"
READING: Final = frozenset({"GET", "HEAD", "OPTIONS", "TRACE"})
"""The HTTP methods that do not write."""
# The token is a precondition on the request ("no newer leader has written"). HTTP uses 412 for a failed precondition
# and 428 for a missing one. 409 would invite the client to resolve a conflict and retry, which a deposed leader must
# never do.
BAD_REQUEST, PRECONDITION_FAILED, PRECONDITION_REQUIRED = 400, 412, 428
UNAUTHORIZED: Final = (401, 403)
"""The statuses with which a service refuses the client itself, whose token therefore means nothing."""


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

    A request waits until all requests with lower tokens have finished, so that none of them writes late. This holds
    only within one process, and for writes that are complete when the application returns. With several server
    processes or background work, also use `fenced` around the write. The server must time out requests that hang,
    because a newer leader waits for them.

    A higher token is reserved in `store` before its request reaches the application, and new requests with lower tokens
    wait for the answer. The token is then recorded, unless the status is 401 or 403.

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
                    await settle(is_accepted=message["status"] not in UNAUTHORIZED)
                await send(message)

            try:
                await self._application(scope, receive, settle_and_send)
            finally:
                await settle(is_accepted=True)  # Without an answer, the request may have written.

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
