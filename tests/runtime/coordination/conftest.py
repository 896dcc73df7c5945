"""Start the servers for this package, and run tests that are coroutines.

The servers stop after the last test of the package, because their heartbeats would use CPU for the rest of the run.
"""

import asyncio
import inspect
from collections.abc import Iterator

import pytest

from bench.support.servers import EtcdServer, FirstHostingGroup, RedisServer, Server
from oneleader.runtime.coordination.hosted import HostedLock
from oneleader.runtime.transport.addresses import Address
from tests.runtime.coordination import worlds
from tests.runtime.coordination.servers import SecureZooKeeperServer, started
from tests.runtime.coordination.standins.consul import ConsulStandin
from tests.runtime.coordination.standins.file_server import FileServer
from tests.runtime.coordination.standins.kubernetes import KubernetesStandin
from tests.runtime.coordination.worlds import PATIENCE, World
from tests.support.postgresql import PostgresServer, run_pgbouncer, run_postgresql

SPEED = 10.0
FIXTURE_TOOLS = {
    "etcd_server": "etcd",
    "own_etcd": "etcd",
    "pgbouncer_server": "pgbouncer",
    "postgresql_server": "postgresql",
    "redis_server": "redis",
    "own_redis": "redis",
    "slow_etcd": "etcd",
    "zookeeper_server": "zookeeper",
}


def pytest_itemcollected(item: pytest.Function) -> None:
    """Mark the tests whose fixtures start a real server."""
    for fixture in FIXTURE_TOOLS.keys() & item.fixturenames:
        item.add_marker(pytest.mark.external(FIXTURE_TOOLS[fixture]))


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run a test that is a coroutine."""
    if not inspect.iscoroutinefunction(pyfuncitem.obj):
        return None
    arguments = {name: pyfuncitem.funcargs[name] for name in inspect.signature(pyfuncitem.obj).parameters}

    async def scenario() -> None:
        async with asyncio.timeout(PATIENCE):
            await pyfuncitem.obj(**arguments)

    asyncio.run(scenario())
    return True


@pytest.fixture(scope="package")
def etcd_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(EtcdServer, tmp_path_factory.mktemp("etcd"))


@pytest.fixture(scope="package")
def zookeeper_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(SecureZooKeeperServer, tmp_path_factory.mktemp("zookeeper"))


@pytest.fixture(scope="package")
def redis_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(RedisServer, tmp_path_factory.mktemp("redis"))


@pytest.fixture(scope="package")
def postgresql_server() -> Iterator[Server]:
    with run_postgresql() as server:
        yield server


@pytest.fixture
def pgbouncer_server(postgresql_server: PostgresServer) -> Iterator[Server]:
    """One for each test, because PgBouncer before 1.21 can crash if a test ends while it is cancelling a query."""
    with run_pgbouncer(postgresql_server) as server:
        yield server


@pytest.fixture(scope="package")
def file_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(FileServer, tmp_path_factory.mktemp("files"))


@pytest.fixture(scope="package")
def kubernetes_standin() -> Iterator[KubernetesStandin]:
    standin = KubernetesStandin()
    yield standin
    standin.kill()


@pytest.fixture(scope="package")
def consul_standin() -> Iterator[ConsulStandin]:
    standin = ConsulStandin(SPEED)
    yield standin
    standin.kill()


@pytest.fixture(scope="package")
def hosting_group(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a group whose first node is the leader and has waited out the longest lease."""
    server = FirstHostingGroup(tmp_path_factory.mktemp("hosted"))
    server.start()

    async def grants() -> None:
        client = HostedLock([Address("127.0.0.1", server.port)], "first")
        try:
            await worlds.granted_in_time(client, 1.0)
        finally:
            await client.close()

    try:
        asyncio.run(grants())
        yield server
    finally:
        server.kill()


@pytest.fixture(
    params=[
        *(pytest.param(name, marks=pytest.mark.external(name)) for name in ("etcd", "zookeeper", "redis")),
        pytest.param("postgresql", marks=pytest.mark.external("postgresql")),
        pytest.param("pgbouncer", marks=pytest.mark.external("postgresql", "pgbouncer")),
        "file_server",
        "kubernetes",
        "consul",
        "hosted",
    ]
)
def world(request: pytest.FixtureRequest) -> World:
    """Provide each backend in turn."""
    match request.param:
        case "etcd":
            return worlds.etcd(request.getfixturevalue("etcd_server"))
        case "zookeeper":
            return worlds.zookeeper(request.getfixturevalue("zookeeper_server"))
        case "redis":
            return worlds.redis(request.getfixturevalue("redis_server"))
        case "postgresql" | "pgbouncer":
            return worlds.postgresql(request.getfixturevalue(f"{request.param}_server"))
        case "file_server":
            server = request.getfixturevalue("file_server")
            return World("file", server, server.create_lock, short=1, long=60)
        case "kubernetes":
            return worlds.kubernetes(request.getfixturevalue("kubernetes_standin"))
        case "hosted":
            return worlds.hosted(request.getfixturevalue("hosting_group"))
        case _:
            return worlds.consul(request.getfixturevalue("consul_standin"), SPEED)
