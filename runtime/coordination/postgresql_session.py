"""A PostgreSQL connection for single autocommit statements, which can be abandoned at any moment.

No state is kept in the server's session, so the statements also work through a pooler in transaction mode.
"""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from oneleader.runtime.coordination.client import import_optional
from oneleader.runtime.coordination.service import UnavailableError
from oneleader.runtime.coordination.urls import CoordinationUrlError

if TYPE_CHECKING:
    import psycopg
else:
    psycopg = import_optional("psycopg", "postgresql")

COMMIT_DURABLY = "set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)"
"""An SQL expression that makes the current transaction wait for the disk, even if the server's default does not."""

Row = tuple[Any, ...]


def make_create_statement(table: str, columns: str) -> str:
    """Return a statement that creates a table, unless another schema has it and the URL names no `search_path`.

    By default, each role prefers a schema of its own name. Two roles would then each hold the lock in their own table.
    """
    return f"""
DO $$ BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('{table}'));
    IF EXISTS (
        SELECT FROM pg_tables WHERE tablename = '{table}' AND schemaname <> ALL (current_schemas(false))
    ) AND (SELECT source FROM pg_settings WHERE name = 'search_path') <> 'client' THEN
        RAISE 'the table {table} exists in a schema outside this role''s search_path; add that schema to it';
    END IF;
    IF NOT EXISTS (SELECT FROM pg_tables WHERE tablename = '{table}' AND schemaname = ANY (current_schemas(false))) THEN
        CREATE TABLE {table} ({columns});
    END IF;
END $$"""


def validate_conninfo(url: str) -> str:
    """Return `url`, or raise `CoordinationUrlError` if libpq rejects it."""
    try:
        psycopg.conninfo.conninfo_to_dict(url)
    except psycopg.Error as error:
        # libpq quotes the part that it rejects, which may belong to a password.
        reason = "check the names of its parameters" if "password=" in url else _describe(error)
        raise CoordinationUrlError(f"invalid PostgreSQL URL: {reason}") from None
    return url


class Session:
    """A connection to the database at the libpq URL `url`, which is opened on demand. Calls must not overlap.

    `create_table` is run when a statement finds that its table does not exist.
    """

    def __init__(self, url: str, create_table: str) -> None:
        self._url, self._create_table = validate_conninfo(url), create_table
        self._connection: psycopg.AsyncConnection[Row] | None = None
        self._query: asyncio.Task[Row | None] | None = None

    async def fetch(self, statement: str, parameters: Mapping[str, object] | None = None) -> Row | None:
        """Run an idempotent statement and return its first row, if any. Raise `UnavailableError` on failure."""
        if self._connection is not None:
            with suppress(UnavailableError):  # a connection is often found to be broken only when it is used
                return await self._fetch_once(statement, parameters)
        return await self._fetch_once(statement, parameters)

    async def listen(self, channel: str) -> bool:
        """Subscribe to `channel`. Return False if there is a pooler, which may not deliver notifications."""
        row = await self.fetch("SELECT pg_backend_pid()")
        assert self._connection is not None
        if row != (self._connection.info.backend_pid,):  # a pooler invents the process ID that it reports
            return False
        await self.fetch(f"LISTEN {channel}")
        return True

    async def wait_for_notification(self, seconds: float) -> None:
        """Wait until a notification arrives, for at most `seconds`. Raise `UnavailableError` on failure."""
        assert self._connection is not None
        try:
            async for _ in self._connection.notifies(timeout=seconds, stop_after=1):
                pass
        except psycopg.Error as error:
            raise UnavailableError(_describe(error)) from None

    def disconnect(self) -> None:
        """Close the connection without waiting for the server."""
        connection, query = self._connection, self._query
        self._connection = self._query = None
        if connection is None:
            return
        if query is None or query.done():
            connection.pgconn.finish()
            return
        # A cancelled psycopg query waits for the server to confirm. Shutting the socket down fails it at once.
        with suppress(OSError, psycopg.Error), socket.socket(fileno=os.dup(connection.fileno())) as duplicate:
            duplicate.shutdown(socket.SHUT_RDWR)
        query.add_done_callback(lambda _: connection.pgconn.finish())

    async def _fetch_once(self, statement: str, parameters: Mapping[str, object] | None) -> Row | None:
        try:
            if self._connection is None:
                self._connection = await psycopg.AsyncConnection.connect(
                    self._url, autocommit=True, prepare_threshold=None, fallback_application_name="oneleader"
                )
            self._query = asyncio.create_task(self._execute(self._connection, statement, parameters))
            self._query.add_done_callback(lambda query: query.cancelled() or query.exception())
            await asyncio.wait({self._query})
            return self._query.result()
        except BaseException as error:
            self.disconnect()
            if isinstance(error, psycopg.Error):
                raise UnavailableError(_describe(error)) from None
            raise

    async def _execute(
        self, connection: psycopg.AsyncConnection[Row], statement: str, parameters: Mapping[str, object] | None
    ) -> Row | None:
        errors = psycopg.errors
        try:
            cursor = await connection.execute(statement, parameters)
        except errors.UndefinedTable:
            with suppress(errors.UniqueViolation, errors.DuplicateTable, errors.DuplicateObject):  # a concurrent client
                await connection.execute(self._create_table)
            cursor = await connection.execute(statement, parameters)
        return await cursor.fetchone() if cursor.description else None


def _describe(error: psycopg.Error) -> str:
    return f"PostgreSQL: {error.diag.message_primary or ' '.join(str(error).split())}"
