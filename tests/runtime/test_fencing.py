"""Guards for downstream writers. SQLite is the real one, also between processes. The adapter for PostgreSQL runs on a
DB-API connection made here: on one that writes down what it is asked for, and, where a server is installed, on one that
talks to a real server (slow). No driver is tested. The middleware is driven by hand, without a server."""

import asyncio
import contextlib
import sqlite3
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from oneleader.runtime.fencing import (
    MAX_TOKEN,
    TABLE,
    Fence,
    Fenced,
    FencingMiddleware,
    MemoryTokens,
    Message,
    Receive,
    Scope,
    Send,
    SQLiteTokens,
    TokenStore,
    fenced,
    fenced_postgresql,
    running_requests,
    token_of,
)
from tests.runtime.fencing_support import Psql, server
from tests.runtime.persistence.disk import child

__all__ = ["server"]  # a fixture

# In memory -----------------------------------------------------------------------------------------------------------


def test_fence_accepts_equal_token_and_rejects_older() -> None:
    fence = Fence("orders")
    for token in (0, 3, 3, 7, 7):
        fence.check(token)
    with pytest.raises(Fenced, match="token 6 for `orders`: the highest token seen is 7") as refused:
        fence.check(6)
    assert (refused.value.resource, refused.value.token, refused.value.newest) == ("orders", 6, 7)
    fence.check(7)


@pytest.mark.parametrize("token", [-1, MAX_TOKEN + 1])
def test_all_fences_reject_invalid_token(token: int, database: sqlite3.Connection) -> None:
    with pytest.raises(ValueError, match="A fencing token must be an integer"):
        Fence().check(token)
    with pytest.raises(ValueError, match="A fencing token must be an integer"), fenced(database, "orders", token):
        pass
    with pytest.raises(ValueError, match="A fencing token must be an integer"):
        run_fenced_postgresql(Recorded(()), token)


def test_max_token_can_be_stored(database: sqlite3.Connection) -> None:
    write(database, MAX_TOKEN)
    assert written(database) == [MAX_TOKEN]


# SQLite --------------------------------------------------------------------------------------------------------------


def opened(path: Path) -> sqlite3.Connection:
    """As applications open one: Python begins transactions by itself."""
    return sqlite3.connect(path, timeout=30)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    connection = opened(tmp_path / "orders")
    connection.execute("CREATE TABLE written (token)")
    connection.close()
    return tmp_path / "orders"


@pytest.fixture
def database(path: Path) -> Iterator[sqlite3.Connection]:
    connection = opened(path)
    yield connection
    connection.close()


def write(connection: sqlite3.Connection, token: int, resource: str = "orders") -> None:
    with fenced(connection, resource, token):
        connection.execute("INSERT INTO written VALUES (?)", (token,))


def written(connection: sqlite3.Connection) -> list[int]:
    return [token for (token,) in connection.execute("SELECT token FROM written ORDER BY rowid")]


def test_write_with_stale_token_is_rejected(database: sqlite3.Connection) -> None:
    write(database, 3)
    write(database, 5)
    with pytest.raises(Fenced, match="token 4 for `orders`: the highest token seen is 5"):
        write(database, 4)
    write(database, 5)
    write(database, 1, "another resource")
    assert written(database) == [3, 5, 5, 1]
    assert not database.in_transaction


def test_failed_block_rolls_back_write_and_token(database: sqlite3.Connection) -> None:
    def failing() -> None:
        with fenced(database, "orders", 9):
            database.execute("INSERT INTO written VALUES (9)")
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        failing()
    write(database, 1)
    assert written(database) == [1]


def test_highest_token_persists_across_connections(path: Path) -> None:
    for token in (5, 4):
        connection = opened(path)
        try:
            write(connection, token)
        except Fenced:
            assert token == 4
        connection.close()


def test_fenced_rejects_open_transaction(database: sqlite3.Connection) -> None:
    database.execute("INSERT INTO written VALUES (0)")
    with pytest.raises(ValueError, match="A transaction is already open"):
        write(database, 1)
    database.rollback()
    assert written(database) == []


def test_second_transaction_inside_block_raises_and_rolls_back(database: sqlite3.Connection) -> None:
    """One has begun by itself, since the connection was used again."""

    def going_on() -> None:
        with fenced(database, "orders", 1):
            database.execute("INSERT INTO written VALUES (1)")
            database.commit()
            database.execute("INSERT INTO written VALUES (2)")

    with pytest.raises(RuntimeError, match="ended inside the block"):
        going_on()
    assert written(database) == [1]
    assert not database.in_transaction


def test_a_block_may_have_savepoints(database: sqlite3.Connection) -> None:
    with fenced(database, "orders", 1):
        database.execute("SAVEPOINT own")
        database.execute("INSERT INTO written VALUES (1)")
        database.execute("ROLLBACK TO own")
        database.execute("INSERT INTO written VALUES (2)")
    assert written(database) == [2]


def test_commit_inside_block_raises(database: sqlite3.Connection) -> None:
    def committing() -> None:
        with fenced(database, "orders", 1):
            database.commit()

    with pytest.raises(RuntimeError, match="ended inside the block"):
        committing()


def test_the_late_write_of_a_paused_leader_is_refused(path: Path) -> None:
    """The older leader is a process that stops where it knows that it leads and is about to write."""
    program = """
import sqlite3
from oneleader.runtime.fencing import Fenced, fenced
connection = sqlite3.connect(sys.argv[1])
print("I lead with 3", flush=True)
sys.stdin.readline()  # paused
try:
    with fenced(connection, "orders", 3):
        connection.execute("INSERT INTO written VALUES (3)")
except Fenced as error:
    print(error)
"""
    with subprocess.Popen(child(program, str(path)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as older:
        assert older.stdout is not None
        assert older.stdout.readline() == "I lead with 3\n"
        connection = opened(path)
        write(connection, 4)
        said, _ = older.communicate("\n")
        assert said == "Stale fencing token 3 for `orders`: the highest token seen is 4.\n"
        assert written(connection) == [4]
        connection.close()


def test_new_leader_waits_for_write_in_progress(path: Path) -> None:
    inside, resume, order = threading.Event(), threading.Event(), []

    def older() -> None:
        connection = opened(path)
        with fenced(connection, "orders", 3):
            inside.set()
            resume.wait()
            connection.execute("INSERT INTO written VALUES (3)")
            order.append(3)
        connection.close()

    def newer() -> None:
        connection = opened(path)
        inside.wait()
        impatient = sqlite3.connect(path, timeout=0)
        with pytest.raises(sqlite3.OperationalError, match="locked"):
            write(impatient, 4)
        impatient.close()
        resume.set()
        write(connection, 4)
        order.append(4)
        connection.close()

    threads = [threading.Thread(target=older), threading.Thread(target=newer)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    connection = opened(path)
    assert written(connection) == [3, 4] == order
    connection.close()


def test_written_tokens_never_decrease_under_concurrency(path: Path) -> None:
    def lead(tokens: range) -> None:
        connection = opened(path)
        for token in tokens:
            with contextlib.suppress(Fenced):
                write(connection, token)
        connection.close()

    threads = [threading.Thread(target=lead, args=(range(first, 30, 3),)) for first in range(3)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    connection = opened(path)
    assert written(connection) == sorted(written(connection))
    assert written(connection)[-1] == 29
    connection.close()


# PostgreSQL ----------------------------------------------------------------------------------------------------------


class Recorded:
    """A DB-API connection, and its cursor, that writes down what it is asked for, and answers what it was given."""

    def __init__(self, answers: tuple[Any, ...], autocommit: bool = False) -> None:
        self.asked: list[tuple[object, ...]] = []
        self.answers = list(answers)
        self.autocommit = autocommit

    def cursor(self) -> Recorded:
        return self

    def execute(self, statement: str, parameters: tuple[object, ...], /) -> None:
        self.asked.append((" ".join(statement.split()), *parameters))

    def fetchone(self) -> Any:
        return self.answers.pop(0)

    def close(self) -> None: ...

    def commit(self) -> None:
        self.asked.append(("commit",))

    def rollback(self) -> None:
        self.asked.append(("rollback",))


ADVANCE = (
    "INSERT INTO fences (resource, token) VALUES (%s, %s) ON CONFLICT (resource) DO UPDATE "
    "SET token = excluded.token WHERE fences.token <= excluded.token RETURNING token"
)


def run_fenced_postgresql(connection: Recorded, token: int = 3, fails: bool = False) -> None:
    with fenced_postgresql(connection, "orders", token):
        connection.execute("the write", ())
        if fails:
            raise ZeroDivisionError


def test_postgresql_check_runs_in_same_transaction_as_write() -> None:
    connection = Recorded(((3,),))
    run_fenced_postgresql(connection)
    assert connection.asked == [(ADVANCE, "orders", 3), ("the write",), ("SELECT 1",), ("commit",)]


@pytest.mark.parametrize("row", [(5,), {"token": 5}, SimpleNamespace(token=5), 5])
def test_postgresql_refuses_an_older_token(row: object) -> None:
    connection = Recorded((None, row))
    with pytest.raises(Fenced, match="token 3 for `orders`: the highest token seen is 5"):
        run_fenced_postgresql(connection)
    newest = "SELECT token FROM fences WHERE resource = %s"
    assert connection.asked == [(ADVANCE, "orders", 3), (newest, "orders"), ("rollback",)]


def test_postgresql_rolls_back_a_block_that_fails() -> None:
    connection = Recorded(((3,),))
    with pytest.raises(ZeroDivisionError):
        run_fenced_postgresql(connection, fails=True)
    assert connection.asked[-1] == ("rollback",)


def test_postgresql_needs_a_transaction() -> None:
    connection = Recorded((), autocommit=True)
    with pytest.raises(ValueError, match="autocommit"):
        run_fenced_postgresql(connection)
    assert connection.asked == []


@pytest.mark.external("postgresql")
def test_real_postgresql_rejects_stale_token_after_lock_wait(server: Path) -> None:
    older, newer = Psql(server), Psql(server)
    older.ask(TABLE)
    older.ask("CREATE TABLE written (place serial, token bigint)")
    for token in (1, 2, 2):
        with fenced_postgresql(older, "orders", token):
            older.execute("INSERT INTO written (token) VALUES (%s)", (token,))

    def late() -> None:
        with fenced_postgresql(older, "orders", 2):
            older.execute("INSERT INTO written (token) VALUES (2)")

    refusals: list[Fenced] = []

    def waiting() -> None:
        try:
            late()
        except Fenced as refused:
            refusals.append(refused)

    with fenced_postgresql(newer, "orders", 3):
        newer.execute("INSERT INTO written (token) VALUES (3)")
        thread = threading.Thread(target=waiting)
        thread.start()
        # The older leader waits for the row by now, or will; it must not get through either way.
        watcher = Psql(server)
        while watcher.ask("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") != ["1"]:
            assert thread.is_alive()
        watcher.end()
    thread.join()
    assert [(refused.token, refused.newest) for refused in refusals] == [(2, 3)]
    assert newer.ask("SELECT token FROM written ORDER BY place") == ["1", "2", "2", "3"]
    older.end()
    newer.end()


# Web services --------------------------------------------------------------------------------------------------------


class Service:
    """An application that records the tokens that reach it, and handles each request when the test allows it."""

    def __init__(self) -> None:
        self.written: list[str] = []
        self.statuses: dict[str, int] = {}
        self.arrived: dict[str, asyncio.Event] = {}
        self.may_go_on: dict[str, asyncio.Event] = {}

    def hold(self, token: str) -> None:
        self.arrived[token], self.may_go_on[token] = asyncio.Event(), asyncio.Event()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        token = dict(scope.get("headers", ())).get(b"fencing-token", b"-").decode()
        if token in self.arrived:
            self.arrived[token].set()
            await self.may_go_on[token].wait()
        self.written.append(token)
        await send({"type": "http.response.start", "status": self.statuses.get(token, 204), "headers": []})
        await send({"type": "http.response.body", "body": b""})


async def receive() -> Message:
    raise AssertionError("nobody reads the request")


async def request(guarded: FencingMiddleware, *tokens: str, method: str = "POST", path: str = "/") -> tuple[int, str]:
    """The status of the answer, and its text."""
    sent: list[Message] = []

    async def send(message: Message) -> None:
        sent.append(message)

    headers = [(b"host", b"example"), *((b"fencing-token", token.encode()) for token in tokens)]
    await guarded({"type": "http", "method": method, "path": path, "headers": headers}, receive, send)
    start, body = sent
    return start["status"], body["body"].decode()


@pytest.fixture(params=["memory", "file"])
def tokens(request: pytest.FixtureRequest, tmp_path: Path) -> TokenStore:
    return MemoryTokens() if request.param == "memory" else SQLiteTokens(tmp_path / "tokens")


def test_requests_with_the_newest_token_pass(tokens: TokenStore) -> None:
    service = Service()
    guarded = FencingMiddleware(service, tokens)

    async def scenario() -> None:
        for token in ("3", "3", "5"):
            assert await request(guarded, token) == (204, "")
        status, text = await request(guarded, "4")
        assert (status, text) == (412, "Stale fencing token 4 for `all`: the highest token seen is 5.\n")
        assert await request(guarded, " 5\t") == (204, "")

    asyncio.run(scenario())
    assert service.written == ["3", "3", "5", " 5\t"]


@pytest.mark.parametrize(
    ("sent", "status"),
    [((), 428), (("",), 400), (("-1",), 400), (("1.5",), 400), (("²",), 400), (("1", "2"), 400), (("9" * 30,), 400)],
)
def test_middleware_rejects_missing_or_invalid_token(sent: tuple[str, ...], status: int) -> None:
    service = Service()
    answer = asyncio.run(request(FencingMiddleware(service, MemoryTokens()), *sent))
    assert answer[0] == status
    assert "Fencing-Token" in answer[1]
    assert service.written == []


def test_token_header_accepts_only_decimal_in_range() -> None:
    assert [token_of(value) for value in (b"0", b"007", b"%d" % MAX_TOKEN)] == [0, 7, MAX_TOKEN]
    assert [token_of(value) for value in (b"1_0", b"+1", b"0x1", b"%d" % (MAX_TOKEN + 1))] == [None] * 4


def test_get_requests_need_no_token_by_default() -> None:
    guarded = FencingMiddleware(Service(), MemoryTokens())
    assert asyncio.run(request(guarded, method="GET"))[0] == 204
    guarded = FencingMiddleware(Service(), MemoryTokens(), unguarded=frozenset())
    assert asyncio.run(request(guarded, method="GET"))[0] == 428


def test_middleware_fences_each_resource_separately(tokens: TokenStore) -> None:
    guarded = FencingMiddleware(Service(), tokens, lambda scope: str(scope["path"]))

    async def scenario() -> None:
        assert await request(guarded, "5", path="/a") == (204, "")
        assert await request(guarded, "4", path="/b") == (204, "")
        assert (await request(guarded, "4", path="/a"))[0] == 412

    asyncio.run(scenario())


def test_web_sockets_are_refused_and_the_lifespan_passes() -> None:
    service = Service()
    guarded = FencingMiddleware(service, MemoryTokens())
    sent: list[Message] = []

    async def send(message: Message) -> None:
        sent.append(message)

    asyncio.run(guarded({"type": "websocket", "headers": []}, receive, send))
    assert sent == [{"type": "websocket.close", "code": 1008}]
    asyncio.run(guarded({"type": "lifespan"}, receive, send))
    assert service.written == ["-"]


def test_the_newest_token_survives_a_restart(tmp_path: Path) -> None:
    first = FencingMiddleware(Service(), SQLiteTokens(tmp_path / "tokens"))
    assert asyncio.run(request(first, "5"))[0] == 204
    second = FencingMiddleware(Service(), SQLiteTokens(tmp_path / "tokens"))
    assert asyncio.run(request(second, "4"))[0] == 412


def test_a_newer_request_waits_until_older_ones_are_done(tokens: TokenStore) -> None:
    """The older one was let in, and is paused before it writes. It writes before the newer one, or not at all."""
    service = Service()
    guarded = FencingMiddleware(service, tokens)

    async def scenario() -> None:
        service.hold("3")
        older = asyncio.create_task(request(guarded, "3"))
        await service.arrived["3"].wait()
        newer = asyncio.create_task(request(guarded, "5"))
        late = asyncio.create_task(request(guarded, "4"))
        await asyncio.sleep(0)
        assert not newer.done()
        service.may_go_on["3"].set()
        assert [(await task)[0] for task in (older, newer, late)] == [204, 204, 412]

    asyncio.run(scenario())
    assert service.written == ["3", "5"]


def test_newer_request_waits_for_an_older_one_of_another_process(tmp_path: Path, monkeypatch) -> None:
    service = Service()
    first, second = (FencingMiddleware(service, SQLiteTokens(tmp_path / "tokens")) for _ in range(2))
    remove_if_ended = running_requests._remove_if_ended

    def look_and_let_go(path: Path) -> bool:
        service.may_go_on["3"].set()
        return remove_if_ended(path)

    async def scenario() -> None:
        service.hold("3")
        older = asyncio.create_task(request(first, "3"))
        await service.arrived["3"].wait()
        assert (await request(second, "5"))[0] == 204
        assert service.written == ["3", "5"]
        await older

    monkeypatch.setattr(running_requests, "_remove_if_ended", look_and_let_go)
    asyncio.run(scenario())
    assert not list((tmp_path / "tokens-requests").iterdir())


def test_newer_request_does_not_wait_for_a_process_that_has_died(tmp_path: Path) -> None:
    store = SQLiteTokens(tmp_path / "tokens")
    with store.announce("all", 3):
        (announcement,) = (tmp_path / "tokens-requests").iterdir()
    announcement.touch()  # A crash leaves the file, but not its lock.
    assert asyncio.run(request(FencingMiddleware(Service(), store), "5"))[0] == 204
    assert not announcement.exists()


@pytest.mark.parametrize(
    ("status", "leader_gets"), [(307, 204), (401, 204), (404, 204), (429, 204), (302, 412), (303, 412), (500, 412)]
)
def test_token_is_recorded_only_if_its_request_may_have_written(
    tokens: TokenStore, status: int, leader_gets: int
) -> None:
    service = Service()
    service.statuses["1000"] = status
    guarded = FencingMiddleware(service, tokens)

    async def scenario() -> None:
        await request(guarded, "41")
        service.hold("1000")
        stranger = asyncio.create_task(request(guarded, "1000"))
        await service.arrived["1000"].wait()
        leader = asyncio.create_task(request(guarded, "41"))
        await asyncio.sleep(0)
        service.may_go_on["1000"].set()
        assert [(await task)[0] for task in (stranger, leader)] == [status, leader_gets]
        assert [(await request(guarded, token))[0] for token in ("40", "41")] == [412, leader_gets]

    asyncio.run(scenario())


def test_refused_request_does_not_withdraw_the_same_token_of_another(tokens: TokenStore) -> None:
    async def scenario() -> None:
        assert [await tokens.reserve("all", 5, request) for request in ("leader", "stranger")] == [True, True]
        await tokens.settle("all", 5, "stranger", is_accepted=False)
        with pytest.raises(Fenced):
            await tokens.reserve("all", 4, "deposed")

    asyncio.run(scenario())


def test_token_of_an_unanswered_request_survives_a_crash(tmp_path: Path) -> None:
    service = Service()
    crashing, restarted = (FencingMiddleware(service, SQLiteTokens(tmp_path / "tokens")) for _ in range(2))

    async def scenario() -> None:
        service.hold("5")
        unanswered = asyncio.create_task(request(crashing, "5"))
        await service.arrived["5"].wait()
        assert (await request(restarted, "4"))[0] == 412
        unanswered.cancel()

    asyncio.run(scenario())


def test_token_file_without_reservations_keeps_its_token(tmp_path: Path) -> None:
    with contextlib.closing(sqlite3.connect(tmp_path / "tokens")) as connection, fenced(connection, "all", 5):
        pass
    guarded = FencingMiddleware(Service(), SQLiteTokens(tmp_path / "tokens"))
    assert [asyncio.run(request(guarded, token))[0] for token in "45"] == [412, 204]


def test_newer_request_does_not_wait_for_cancelled_one() -> None:
    service = Service()
    guarded = FencingMiddleware(service, MemoryTokens())

    async def scenario() -> None:
        service.hold("3")
        older = asyncio.create_task(request(guarded, "3"))
        await service.arrived["3"].wait()
        newer = asyncio.create_task(request(guarded, "5"))
        older.cancel()
        with pytest.raises(asyncio.CancelledError):
            await older
        assert await newer == (204, "")

    asyncio.run(scenario())
    assert service.written == ["5"]


def test_middleware_propagates_application_fenced_error() -> None:
    async def raising(scope: Scope, receive: Receive, send: Send) -> None:
        raise Fenced("its own", 1, 2)

    with pytest.raises(Fenced, match="its own"):
        asyncio.run(request(FencingMiddleware(raising, MemoryTokens()), "1"))


def test_fenced_works_with_custom_row_factory(tmp_path: Path) -> None:
    with contextlib.closing(sqlite3.connect(tmp_path / "data.db")) as connection:
        with fenced(connection, "orders", 7):
            pass
        connection.row_factory = lambda cursor, row: {"first": row[0]}
        with pytest.raises(Fenced) as refused, fenced(connection, "orders", 3):
            pass
        assert refused.value.newest == 7
