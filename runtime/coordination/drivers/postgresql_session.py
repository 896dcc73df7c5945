"""Run single statements on a table of PostgreSQL, which is created on first use.

No state is kept in the server's session, so the statements also work through a pooler in transaction mode. Each is sent
together with its settings and its commit, so a paused client never holds a row lock.
"""

import asyncio
import functools
import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from oneleader.runtime.coordination.common.sharing import Handle, Pool, Subscriptions
from oneleader.runtime.coordination.drivers.postgresql_connection import Connection, Row, connect
from oneleader.runtime.coordination.drivers.postgresql_errors import convert_error
from oneleader.runtime.coordination.service import RejectedError
from oneleader.runtime.coordination.urls import CoordinationUrlError

# isort: split
import psycopg  # after `postgresql_connection`, which explains how to install it

COMMIT_DURABLY = "set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)"
"""An SQL expression that makes the current transaction wait for the disk, even if the server's default does not."""
NOW_MICROSECONDS = "(extract(epoch FROM now()) * 1000000)::bigint"
SETTINGS = """
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL statement_timeout = {milliseconds}; SET LOCAL lock_timeout = 0; SET LOCAL client_min_messages = warning;
"""
"""The statements need the latest rows, a limit on waiting for them, and warnings, whatever the defaults are."""
MAX_TIMEOUT_MILLISECONDS = 2**31 - 1
LISTENER_CONNECT_SECONDS = 3.0


@dataclass(frozen=True)
class Table:
    name: str
    columns: str

    def format_definition(self) -> str:
        return f"CREATE TABLE {self.name} ({self.columns})"

    def format_creation(self) -> str:
        """Return a statement that creates the table, unless another schema has it and the URL names no `search_path`.

        By default, each role prefers a schema of its own name. Two roles would then each hold the lock in their own
        table.
        """
        tables = f"SELECT FROM pg_tables WHERE tablename = '{self.name}'"
        return f"""
DO $$ BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('{self.name}'));
    IF EXISTS ({tables} AND schemaname <> ALL (current_schemas(false)))
    AND (SELECT source FROM pg_settings WHERE name = 'search_path') <> 'client' THEN
        RAISE 'the table {self.name} exists in a schema outside this role''s search_path; add that schema to it';
    END IF;
    IF NOT EXISTS ({tables} AND schemaname = ANY (current_schemas(false))) THEN
        {self.format_definition()};
    END IF;
END $$"""


def convert_to_milliseconds(seconds: float) -> int:
    return min(math.ceil(seconds * 1000), MAX_TIMEOUT_MILLISECONDS)


@functools.lru_cache(maxsize=64)
def validate_conninfo(url: str) -> str:
    """Return `url`, or raise `CoordinationUrlError` if libpq rejects it."""
    try:
        psycopg.conninfo.conninfo_to_dict(url)
    except psycopg.Error as error:
        # libpq quotes the part that it rejects, which may belong to a password.
        reason = "this version of libpq rejects one of its parameters" if "password=" in url else convert_error(error)
        raise CoordinationUrlError(f"invalid PostgreSQL URL: {reason}") from None
    return url


class Database:
    """The connections to the database at the libpq URL `url`."""

    def __init__(self, url: str) -> None:
        self.pool: Pool[Connection] = Pool()
        self.spare_pool: Pool[Connection] = Pool()
        """For urgent statements that take no lock. Those in `pool` may all be waiting for a row."""
        self.subscriptions = Subscriptions(self._listen)
        self._url = url

    def close(self) -> None:
        self.subscriptions.close()
        self.pool.close()
        self.spare_pool.close()

    async def _listen(self, subscriptions: Subscriptions) -> None:
        loop, connection = asyncio.get_running_loop(), await connect(self._url, LISTENER_CONNECT_SECONDS)
        pgconn = connection.raw.pgconn
        connection.raw.add_notify_handler(lambda notification: subscriptions.wake(notification.channel))
        try:
            # A pooler invents the process ID that it reports, and may not deliver notifications.
            is_direct = await connection.fetch("SELECT pg_backend_pid()") == (pgconn.backend_pid,)
            while is_direct:
                subscriptions.changed.clear()
                added = subscriptions.channels.keys() - subscriptions.confirmed
                removed = subscriptions.confirmed - subscriptions.channels.keys()
                if changes := [*(f"LISTEN {name}" for name in added), *(f"UNLISTEN {name}" for name in removed)]:
                    subscriptions.confirmed -= removed
                    await connection.fetch(";".join(changes))
                    for channel in added:
                        subscriptions.confirm(channel)
                loop.add_reader(descriptor := pgconn.socket, subscriptions.changed.set)
                try:
                    await subscriptions.changed.wait()
                finally:
                    loop.remove_reader(descriptor)
                pgconn.consume_input()
                while notification := pgconn.notifies():
                    subscriptions.wake(notification.relname.decode())
        except psycopg.Error as error:
            raise convert_error(error) from None
        finally:
            connection.close()
        await loop.create_future()  # the waiters poll


class Session:
    """A client of the row `name` of `table`, in the database at the libpq URL `url`. Calls must not overlap."""

    def __init__(self, url: str, table: Table, name: str, timeout: float) -> None:
        self.name = name
        """The row's name, which is escaped if the database's encoding cannot represent it."""
        self.parameters: Mapping[str, Any] = {}
        """The libpq parameters of the host that answered last."""
        # Each table has its own pool, so that jobs that wait for a row cannot delay the renewal of a lock.
        self.database = Handle((validate_conninfo(url), table), lambda: Database(url))
        self._url, self._table, self._timeout = url, table, timeout
        self._settings = SETTINGS.format(milliseconds=convert_to_milliseconds(timeout))

    async def fetch(self, statement: str, parameters: Mapping[str, object], *, is_urgent: bool = False) -> Row | None:
        """Run an idempotent statement and return its first row, if any. Raise `UnavailableError` on failure.

        An urgent statement must take no lock. It may overlap with another call, and never waits behind an ordinary one.
        """

        async def request(connection: Connection) -> Row | None:
            self.parameters = connection.parameters
            try:
                return await self._execute(connection, statement, parameters)
            except psycopg.Error as error:
                raise convert_error(error) from None

        database = self.database.get()
        pool = database.spare_pool if is_urgent else database.pool
        return await pool.run(lambda: connect(self._url, self._timeout), request)

    async def _execute(self, connection: Connection, statement: str, parameters: Mapping[str, object]) -> Row | None:
        try:
            return await connection.fetch(self._settings + statement, {**parameters, "name": self.name})
        except psycopg.errors.UntranslatableCharacter:
            if self.name.isascii():
                raise
            self.name = self.name.encode("ascii", "backslashreplace").decode()
            return await self._execute(connection, statement, parameters)
        except psycopg.errors.UndefinedTable:
            await self._create_table(connection)
            return await connection.fetch(self._settings + statement, {**parameters, "name": self.name})

    async def _create_table(self, connection: Connection) -> None:
        errors = psycopg.errors
        try:
            await connection.fetch(self._settings + self._table.format_creation())
        except errors.UniqueViolation, errors.DuplicateTable, errors.DuplicateObject:  # a concurrent client
            pass
        except (errors.InsufficientPrivilege, errors.InvalidSchemaName) as error:
            raise RejectedError(
                f"{convert_error(error)}; have an administrator run `{self._table.format_definition()}` in a schema on "
                "this role's search_path, and grant SELECT, INSERT and UPDATE on it"
            ) from None
