"""The fencing checks for aiosqlite and for psycopg's `AsyncConnection`."""

import asyncio
import contextlib
import importlib
import sqlite3

import psycopg
import pytest

from oneleader.runtime.fencing import (
    TABLE,
    Fenced,
    expect_token,
    fenced,
    fenced_async,
    fenced_postgresql,
    fenced_postgresql_async,
)
from tests.support.postgresql import run_postgresql
from tests.support.tools import AIOSQLITE

pytestmark = pytest.mark.slow


class AwaitableSqlite:
    """A stand-in for a connection of aiosqlite and for its cursors."""

    def __init__(self, wrapped):
        self._wrapped = wrapped

    def __getattr__(self, name):
        return getattr(self._wrapped, name)

    async def execute(self, *arguments):
        await asyncio.sleep(0)
        return AwaitableSqlite(self._wrapped.execute(*arguments))

    async def fetchall(self):
        return self._wrapped.fetchall()

    async def commit(self):
        self._wrapped.commit()

    async def close(self):
        self._wrapped.close()


@pytest.fixture(
    params=["standin", *(pytest.param(name, marks=pytest.mark.external(name)) for name in ("aiosqlite", "postgresql"))]
)
def database(request, tmp_path, monkeypatch):
    """Provide a blocking connection, a function that opens an async one, and the check for each."""
    with contextlib.ExitStack() as stack:
        if request.param == "postgresql":
            url = stack.enter_context(run_postgresql()).url
            blocking, checks = psycopg.connect(url), (fenced_postgresql, fenced_postgresql_async)
            blocking.execute(TABLE)
        else:
            blocking, checks = sqlite3.connect(tmp_path / "data"), (fenced, fenced_async)
        stack.callback(blocking.close)
        blocking.execute("CREATE TABLE writes (token bigint)")
        blocking.commit()

        async def connect():
            if request.param == "postgresql":
                return await psycopg.AsyncConnection.connect(url)
            if request.param == "standin":
                return AwaitableSqlite(sqlite3.connect(tmp_path / "data"))
            monkeypatch.syspath_prepend(AIOSQLITE)
            return await importlib.import_module("aiosqlite").connect(tmp_path / "data")

        yield blocking, connect, *checks


def test_async_check_shares_its_table_and_rolls_back_a_cancelled_write(database):
    blocking, connect, check, check_async = database

    async def write(connection, token, *, is_cancelled=False):
        async with check_async(connection, "orders", token):
            await connection.execute(f"INSERT INTO writes VALUES ({token})")
            if is_cancelled:
                asyncio.current_task().cancel()
                await asyncio.sleep(0)

    async def scenario():
        connection = await connect()
        try:
            await write(connection, 5)
            with pytest.raises(Fenced), check(blocking, "orders", 4):
                pass
            with check(blocking, "orders", 7):
                pass
            with pytest.raises(Fenced) as refused:
                await write(connection, 5)
            assert refused.value.newest == 7
            with pytest.raises(asyncio.CancelledError):
                await asyncio.create_task(write(connection, 9, is_cancelled=True))
            await write(connection, 7)
            with pytest.raises(TypeError, match="_async"), check(connection, "orders", 7):
                pass
            with pytest.raises(TypeError, match="not asynchronous"):
                await write(blocking, 7)
        finally:
            await connection.close()

    asyncio.run(scenario())
    assert blocking.execute("SELECT token FROM writes ORDER BY token").fetchall() == [(5,), (7,)]


@pytest.mark.parametrize("token", [None, "7"])
def test_token_that_is_not_a_number_is_named(token):
    with pytest.raises(TypeError, match=repr(token)):
        expect_token(token)


def test_second_task_does_not_end_the_transaction_of_the_first(database):
    blocking, connect, _, check_async = database

    async def write(connection):
        async with check_async(connection, "orders", 5):
            await connection.execute("INSERT INTO writes VALUES (5)")

    async def scenario():
        connection = await connect()
        try:
            return await asyncio.gather(write(connection), write(connection), return_exceptions=True)
        finally:
            await connection.close()

    first, second = asyncio.run(scenario())
    assert first is None and isinstance(second, ValueError)
    assert blocking.execute("SELECT token FROM writes").fetchall() == [(5,)]


@pytest.mark.external("postgresql")
@pytest.mark.parametrize("database", ["postgresql"], indirect=True)
def test_block_that_catches_an_error_does_not_seem_to_commit(database):
    blocking, connect, check, check_async = database

    async def write():
        async with await connect() as connection, check_async(connection, "orders", 5):
            with contextlib.suppress(psycopg.Error):
                await connection.execute("SELECT 1 / 0")

    with pytest.raises(psycopg.errors.InFailedSqlTransaction):
        asyncio.run(write())
    aborted = pytest.raises(psycopg.errors.InFailedSqlTransaction)
    with aborted, check(blocking, "orders", 5), contextlib.suppress(psycopg.Error):
        blocking.execute("SELECT 1 / 0")


def test_connection_without_commit_is_not_sent_to_the_other_form():
    """That of asyncpg has none."""
    with pytest.raises(TypeError, match="asyncpg"):
        asyncio.run(fenced_postgresql_async(object(), "orders", 1).__aenter__())
