"""Remember the highest fencing tokens for `FencingMiddleware`."""

import asyncio
import contextlib
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import Final, Protocol, runtime_checkable

from oneleader.runtime.fencing.running_requests import announce_request, wait_for_lower_tokens
from oneleader.runtime.fencing.sqlite import SQLITE_INSERT, SQLITE_UPDATE
from oneleader.runtime.fencing.tokens import Fenced
from oneleader.runtime.fencing.transactions import TABLE
from oneleader.runtime.persistence.sqlite_version import require_supported_sqlite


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


@runtime_checkable
class SharedTokenStore(TokenStore, Protocol):
    """A token store that also knows the running requests of every process that uses it."""

    def announce(self, resource: str, token: int) -> contextlib.AbstractContextManager[None]:
        """Make a request visible to the other processes, from before `reserve` until it has ended."""

    async def wait_for_lower_tokens(self, resource: str, token: int) -> None:
        """Wait until the announced requests with lower tokens have ended. Call this after `reserve`."""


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

    The file is written only when a higher token arrives. Running requests are in the directory `PATH-requests`. Its
    methods may also raise `sqlite3.Error` and `OSError`.
    """

    def __init__(self, path: str | Path, busy_seconds: float = 5.0) -> None:
        require_supported_sqlite()
        self._path = path
        self._busy_seconds = busy_seconds
        self._requests = Path(f"{Path(path).resolve()}-requests")

    def announce(self, resource: str, token: int) -> contextlib.AbstractContextManager[None]:
        return announce_request(self._requests, resource, token)

    async def wait_for_lower_tokens(self, resource: str, token: int) -> None:
        await wait_for_lower_tokens(self._requests, resource, token)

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
