"""Fence the writes to a SQLite database."""

import contextlib
import sqlite3
from collections.abc import AsyncIterator, Iterator
from typing import Any, Final

from oneleader.runtime.fencing.tokens import Fenced, expect_token
from oneleader.runtime.fencing.transactions import NEWEST, TABLE, require_kind, use_exclusively

GUARDED: Final = "oneleader_guarded"
# SQLite supports ON CONFLICT DO UPDATE only from 3.24. Two statements are as good under BEGIN IMMEDIATE.
SQLITE_INSERT: Final = "INSERT OR IGNORE INTO fences (resource, token) VALUES (:resource, :token)"
SQLITE_UPDATE: Final = "UPDATE fences SET token = :token WHERE resource = :resource AND token <= :token"
SQLITE_NEWEST: Final = NEWEST.format("?")
ALREADY_OPEN: Final = (
    "A transaction is already open. Commit it first, and do not use a connection with autocommit=False."
)
ENDED_EARLY: Final = "The transaction ended inside the block, so later writes were not fenced."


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
    require_kind(connection, "fenced", is_async=False)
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
    require_kind(connection, "fenced", is_async=True)
    if _is_open(connection):
        raise ValueError(ALREADY_OPEN)
    with use_exclusively(connection):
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
