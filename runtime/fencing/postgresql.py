"""Fence the writes to a PostgreSQL database."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Any, Final, Protocol

from oneleader.runtime.base.current_block import CURRENT_BLOCK
from oneleader.runtime.fencing.tokens import Fenced, expect_token
from oneleader.runtime.fencing.transactions import NEWEST, require_kind, use_exclusively

INTERRUPT_INTERVAL_SECONDS: Final = 0.01
ADVANCE: Final = """
INSERT INTO fences (resource, token) VALUES ({0}, {0})
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token
"""
# If the condition fails, no row changes. PostgreSQL locks the row before it evaluates the condition, so the
# transactions of two leaders are serialized and the later one sees the earlier one's token.
POSTGRESQL_ADVANCE = f"{ADVANCE.format('%s')}RETURNING token"
POSTGRESQL_NEWEST = NEWEST.format("%s")
AUTOCOMMIT: Final = "The connection uses autocommit, so the token check and the writes would not share a transaction."
STILL_RUNNING: Final = "SELECT 1"
"""Fails if an error has aborted the transaction, whose COMMIT would roll back in silence."""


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
    require_kind(connection, "fenced_postgresql", is_async=False)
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
    require_kind(connection, "fenced_postgresql", is_async=True)
    if connection.autocommit:
        raise ValueError(AUTOCOMMIT)
    with use_exclusively(connection), _stop_waiting_after_loss(connection):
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
