"""The URL of each store, with a real server where it needs one."""

import secrets
from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.support.servers import RedisServer, Server
from oneleader import Lock
from tests.locks.stores_support import STORES, Store
from tests.runtime.coordination.servers import started
from tests.support.postgresql import PostgresServer, run_pgbouncer, run_postgresql


@pytest.fixture(scope="session")
def postgresql_server() -> Iterator[Server]:
    with run_postgresql() as server:
        yield server


@pytest.fixture
def pgbouncer_server(postgresql_server: PostgresServer) -> Iterator[Server]:
    """One for each test, because PgBouncer before 1.21 can crash if a test ends while it is cancelling a query."""
    with run_pgbouncer(postgresql_server) as server:
        yield server


@pytest.fixture(scope="session")
def redis_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(RedisServer, tmp_path_factory.mktemp("redis"))


@pytest.fixture(params=STORES.values())
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Store:
    if request.param == "file":
        return Store((tmp_path / "locks").as_uri())
    server = request.getfixturevalue(f"{request.param}_server")
    if request.param == "redis":
        return Store("redis://127.0.0.1:{port}/2", (server,))
    behind = (request.getfixturevalue("postgresql_server"),) if request.param == "pgbouncer" else ()
    return Store("postgresql://postgres@127.0.0.1:{port}/postgres", (server, *behind))


@pytest.fixture
def file_url(tmp_path: Path) -> str:
    return (tmp_path / "locks").as_uri()


@pytest.fixture
def name() -> str:
    """A unique name that needs escaping in a URL, a path and a query."""
    return f"../it's 100% a+b&é/{secrets.token_hex(4)}"


@pytest.fixture
def first_token(file_url: str) -> int:
    """The token of a first grant of the lock `a`. It is ahead of the clock, so each later grant adds one."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("time.time_ns", lambda: 2**62)
        with Lock(file_url, "a") as lease:
            return lease.token
