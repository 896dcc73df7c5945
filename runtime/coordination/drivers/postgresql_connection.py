"""A PostgreSQL connection whose statements can be abandoned at any moment, and the search for a writable host."""

import asyncio
import os
import socket
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from oneleader.runtime.coordination.common.client import import_optional
from oneleader.runtime.coordination.drivers.postgresql_errors import convert_error
from oneleader.runtime.coordination.service import RejectedError, UnavailableError

if TYPE_CHECKING:
    import psycopg
else:
    psycopg = import_optional("psycopg", "postgresql")

# These come after the import that explains how to install psycopg.
from oneleader.runtime.coordination.drivers.postgresql_authorities import locate_authorities
from oneleader.runtime.coordination.drivers.postgresql_cancel import AsyncCancellableConnection
from oneleader.runtime.coordination.drivers.postgresql_login import find_login_state

MAX_HOST_DELAY_SECONDS = 1.0
"""How long a host may be silent before the next one is tried as well."""
CANCEL_TIMEOUT_SECONDS = 5.0
CANCEL_INTERVAL_SECONDS = 0.5

Row = tuple[Any, ...]

_cancellations: set[asyncio.Task[None]] = set()


class Connection:
    """A connection for one query at a time. `parameters` are those of libpq, for the one host that was reached."""

    def __init__(self, raw: psycopg.AsyncConnection[Row], parameters: Mapping[str, Any]) -> None:
        self.raw, self.parameters = raw, parameters
        self._query: asyncio.Task[Row | None] | None = None
        self._is_unreplicated = False
        raw.add_notice_handler(self._handle_notice)

    async def fetch(self, query: str, parameters: Mapping[str, object] | None = None) -> Row | None:
        """Run the statements in `query` as one transaction, and return the first row of the last one, if any.

        Raises:
            psycopg.Error: The query failed.
            UnavailableError: The commit is visible, but a failover may undo it.
        """
        self._query = asyncio.create_task(self._execute(query, parameters))
        self._query.add_done_callback(lambda query: query.cancelled() or query.exception())
        await asyncio.wait({self._query})  # unlike `await`, this does not wait for the server when it is cancelled
        if self._is_unreplicated:
            raise UnavailableError("PostgreSQL: the commit was not confirmed by the synchronous standby")
        return self._query.result()

    def close(self) -> None:
        """Close the connection without waiting for the server."""
        if self._query is None or self._query.done():
            self.raw.pgconn.finish()
        else:
            task = asyncio.create_task(self._cancel_and_close(self._query))
            _cancellations.add(task)
            task.add_done_callback(_cancellations.discard)

    async def _execute(self, query: str, parameters: Mapping[str, object] | None) -> Row | None:
        cursor = await self.raw.execute(query, parameters)
        while cursor.nextset():
            pass
        return await cursor.fetchone() if cursor.description else None

    def _handle_notice(self, notice: psycopg.errors.Diagnostic) -> None:
        """Notice a cancelled wait for the standby, after which the server reports success with only a warning."""
        if notice.source_function == "SyncRepWaitForLSN" and notice.severity_nonlocalized == "WARNING":
            self._is_unreplicated = True

    async def _cancel_and_close(self, query: asyncio.Task[Row | None]) -> None:
        """End the query first, because a backend that waits for a standby does not notice a closed connection."""
        try:
            with suppress(TimeoutError, psycopg.Error):
                async with asyncio.timeout(CANCEL_TIMEOUT_SECONDS):
                    while not query.done():
                        await self.raw.cancel_safe()
                        await asyncio.wait({query}, timeout=CANCEL_INTERVAL_SECONDS)
        finally:
            if query.done():
                self.raw.pgconn.finish()
            else:  # shutting the socket down fails the query at once
                with suppress(OSError, psycopg.Error), socket.socket(fileno=os.dup(self.raw.fileno())) as duplicate:
                    duplicate.shutdown(socket.SHUT_RDWR)
                query.add_done_callback(lambda _: self.raw.pgconn.finish())


async def connect(url: str, timeout: float) -> Connection:
    """Connect to the first writable host of `url`, starting all attempts within `timeout` seconds.

    Raises:
        UnavailableError: No host can be used.
    """
    try:
        hosts = await psycopg.conninfo.conninfo_attempts_async(
            locate_authorities(psycopg.conninfo.conninfo_to_dict(url))
        )
    except psycopg.Error as error:
        raise convert_error(error) from None
    if len(hosts) == 1:
        return await _connect_to_host(hosts[0])
    delay = min(MAX_HOST_DELAY_SECONDS, timeout / (len(hosts) + 1))
    attempts: list[asyncio.Task[Connection]] = []
    winner = None
    try:
        while True:
            if len(attempts) < len(hosts):
                host = {**hosts[len(attempts)], "target_session_attrs": "read-write"}
                attempts.append(asyncio.create_task(_connect_to_host(host)))
            pending = [attempt for attempt in attempts if not attempt.done()]
            done, _ = await asyncio.wait(pending, timeout=delay, return_when=asyncio.FIRST_COMPLETED)
            finished = [attempt for attempt in attempts if attempt.done()]
            if winner := next((attempt for attempt in finished if attempt.exception() is None), None):
                return winner.result()
            errors = [attempt.exception() for attempt in finished]
            rejection = next((error for error in errors if isinstance(error, RejectedError)), None)
            if len(errors) == len(hosts) or (rejection is not None and len(attempts) == len(hosts) and not done):
                raise rejection or UnavailableError("; ".join(map(str, errors)))
    finally:
        for attempt in attempts:
            if attempt is not winner:
                attempt.cancel()
                attempt.add_done_callback(_close_unused)


def _close_unused(attempt: asyncio.Task[Connection]) -> None:
    if not attempt.cancelled() and attempt.exception() is None:
        attempt.result().close()


async def _connect_to_host(parameters: Mapping[str, Any]) -> Connection:
    # The server converts from UTF-8. Its own encoding may be SQL_ASCII, for which psycopg returns bytes.
    own = {"fallback_application_name": "oneleader", **parameters, "client_encoding": "UTF8"}
    conninfo = ""
    try:
        raw = await AsyncCancellableConnection.connect(
            conninfo := psycopg.conninfo.make_conninfo("", **own),
            autocommit=True,
            prepare_threshold=None,
            cursor_factory=psycopg.AsyncClientCursor,  # only the simple protocol allows several statements
        )
    except psycopg.Error as error:
        failure = convert_error(error)
        if not isinstance(failure, RejectedError) and error.pgconn is not None:
            failure = convert_error(error, await find_login_state(conninfo))
        raise failure from None
    return Connection(raw, parameters)
