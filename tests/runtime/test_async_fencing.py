"""The fencing checks for aiosqlite and for psycopg's `AsyncConnection`."""

import asyncio
import contextlib
import importlib
import sqlite3

import psycopg
import pytest

from oneleader import AsyncElection
from oneleader.runtime.fencing import (
    TABLE,
    Fenced,
    fenced,
    fenced_async,
    fenced_postgresql,
    fenced_postgresql_async,
)
from oneleader.runtime.fencing.tokens import expect_token
from oneleader.runtime.transport.addresses import Address
from oneleader.testing import AsyncCluster
from tests.support.postgresql import run_postgresql
from tests.support.proxy import Proxy
from tests.support.tools import AIOSQLITE
from tests.support.waiting import TIMEOUT_SECONDS, eventually_async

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


@pytest.mark.external("postgresql")
@pytest.mark.parametrize("is_in_statement", [True, False])
def test_deposed_leader_does_not_wait_for_a_silent_server(is_in_statement, caplog):
    async def work(election, port, entered):
        async with await anext(election.leadership()) as token:
            database = await psycopg.AsyncConnection.connect(host="127.0.0.1", port=port, user="postgres")
            async with database, fenced_postgresql_async(database, "orders", token):
                entered.set()
                await (database.execute("SELECT pg_sleep(1000)") if is_in_statement else asyncio.Event().wait())
        return asyncio.current_task().cancelling()

    async def run(server):
        async with (
            asyncio.timeout(TIMEOUT_SECONDS),
            Proxy(Address("127.0.0.1", server.port)) as proxy,
            AsyncCluster(timeout=TIMEOUT_SECONDS) as cluster,
            AsyncElection(cluster.config("node1")) as election,
        ):
            working = asyncio.create_task(work(election, proxy.address.port, entered := asyncio.Event()))
            await cluster.elect("node1")
            await entered.wait()
            await eventually_async(lambda: count_sessions("active") == is_in_statement)
            proxy.flowing.clear()
            await cluster.crash("node1")
            assert await working == 0
            assert "cancellation failed" not in caplog.text, "psycopg has waited for its own time limit"
            proxy.flowing.set()
            await eventually_async(lambda: count_sessions("%") == 0, "the server to release the fence")

    def count_sessions(state):
        query = "SELECT count(*) FROM pg_stat_activity WHERE backend_xid IS NOT NULL AND state LIKE %s"
        return observer.execute(query, (state,)).fetchone()[0]

    with run_postgresql() as server, psycopg.connect(server.url, autocommit=True) as observer:
        observer.execute(TABLE)
        asyncio.run(run(server))
