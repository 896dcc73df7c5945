"""One table of ordinary operations, which a lock in every store must survive. The gate runs it on a stand-in."""

import asyncio
import contextlib
import secrets
import subprocess
import sys
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

import pytest

from oneleader import Lock, LockLostError
from oneleader.locks.lease_client import LeaseClient
from oneleader.runtime.transport.addresses import Address
from tests.locks import deployments_support as deployments
from tests.locks.deployments_support import Deployment
from tests.locks.stores_support import ENVIRONMENT
from tests.support.proxy import Proxy
from tests.support.waiting import TIMEOUT_SECONDS, eventually, eventually_async

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")]
"""A client that gives up on a silent server leaves its TLS connection to the garbage collector."""

TTL_SECONDS = 2
CRASH = """
import os, pathlib, sys, oneleader
url, name, ttl, *authority = sys.argv[1:]
tls = oneleader.TlsFiles(None, None, pathlib.Path(*authority)) if authority else None
with oneleader.Lock(url, name, ttl=float(ttl), tls=tls) as lease:
    print(lease.token, flush=True)
    os._exit(0)
"""
external = pytest.mark.external
STORES = [
    pytest.param(deployments.deploy_kubernetes_standin, id="standin"),
    pytest.param(deployments.deploy_etcd, id="etcd", marks=external("etcd")),
    pytest.param(deployments.deploy_postgresql, id="postgresql", marks=external("postgresql")),
    pytest.param(deployments.deploy_pgbouncer, id="pgbouncer", marks=external("postgresql", "pgbouncer")),
    pytest.param(deployments.deploy_redis, id="redis", marks=external("redis")),
    pytest.param(deployments.deploy_zookeeper, id="zookeeper", marks=external("zookeeper")),
    pytest.param(deployments.deploy_consul, id="consul", marks=external("consul")),
    pytest.param(deployments.deploy_kubernetes, id="kubernetes", marks=external("kubernetes")),
]


@pytest.fixture(scope="module", params=STORES)
def deployment(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    with request.param(tmp_path_factory.mktemp("store")) as deployed:
        yield deployed


@pytest.fixture
def name() -> str:
    return f"lock-{secrets.token_hex(4)}"


@pytest.fixture
def create_lock(deployment: Deployment, name: str) -> Callable[..., Lock]:
    def create(ports: Sequence[int] = (), ttl: float = TTL_SECONDS, timeout: float | None = None) -> Lock:
        return Lock(deployment.format_url(ports), name, ttl=ttl, timeout=timeout, tls=deployment.tls)

    return create


@pytest.fixture
def waiters(monkeypatch: pytest.MonkeyPatch) -> set[LeaseClient]:
    """The clients that the store has told that the lock is held."""
    refused, receive = set(), LeaseClient._receive

    def record(client: LeaseClient, *message: object) -> None:
        receive(client, *message)
        if client._replica.counts.received["refused"]:
            refused.add(client)

    monkeypatch.setattr(LeaseClient, "_receive", record)
    return refused


async def take_token(lock: Lock) -> int:
    """Take the lock once. A lease that a busy machine loses at once has still been granted."""
    async with asyncio.timeout(TIMEOUT_SECONDS):
        with contextlib.suppress(LockLostError):
            async with lock as lease:
                pass
    return lease.token


@contextlib.asynccontextmanager
async def hold_through_fault(lock: Lock) -> AsyncIterator[int]:
    """Hold a lock in a task of its own, so that its loss does not cancel the test."""
    token, ended = asyncio.get_running_loop().create_future(), asyncio.Event()

    async def hold() -> None:
        with contextlib.suppress(LockLostError):
            async with lock as lease:
                token.set_result(lease.token)
                await ended.wait()

    async with asyncio.timeout(TIMEOUT_SECONDS), asyncio.TaskGroup() as tasks:
        tasks.create_task(hold())
        yield await token
        ended.set()


@pytest.mark.parametrize("timeout", [0, TTL_SECONDS / 4, None])
def test_crashed_holder_loses_its_lock(
    deployment: Deployment, name: str, create_lock: Callable[..., Lock], timeout: float | None
) -> None:
    authority = [] if deployment.tls is None else [str(deployment.tls.authority)]
    command = [sys.executable, "-c", CRASH, deployment.format_url(), name, str(TTL_SECONDS), *authority]
    crashed = int(subprocess.run(command, env=ENVIRONMENT, stdout=subprocess.PIPE, check=True).stdout)

    def attempt() -> int | None:
        with contextlib.suppress(TimeoutError):
            return asyncio.run(take_token(create_lock(timeout=timeout)))
        return None

    assert eventually(attempt) > crashed


@pytest.mark.parametrize("timeout", [0, 0.2])
def test_short_timeout_does_not_wait_for_a_live_holder(create_lock: Callable[..., Lock], timeout: float) -> None:
    with create_lock(ttl=30) as lease, ThreadPoolExecutor() as other:
        with pytest.raises(TimeoutError, match="did not acquire"):
            other.submit(asyncio.run, take_token(create_lock(timeout=timeout))).result()
        assert lease.held()


def test_standby_survives_a_restart(
    deployment: Deployment, create_lock: Callable[..., Lock], waiters: set[LeaseClient]
) -> None:
    async def scenario() -> None:
        async with hold_through_fault(create_lock()) as first:
            standby = asyncio.create_task(take_token(create_lock()))
            await eventually_async(lambda: waiters)
            await asyncio.to_thread(deployment.restart)
        assert await standby > first

    asyncio.run(scenario())


def test_standby_survives_a_silent_failover(
    deployment: Deployment, create_lock: Callable[..., Lock], waiters: set[LeaseClient]
) -> None:
    async def scenario() -> None:
        async with Proxy(Address("127.0.0.1", deployment.port)) as proxy:
            async with hold_through_fault(create_lock([proxy.address.port])) as first:
                standby = asyncio.create_task(take_token(create_lock([proxy.address.port])))
                await eventually_async(lambda: waiters)
                proxy.silence()
            assert await standby > first

    asyncio.run(scenario())


def test_slow_server_grants_the_lock_through_all_its_addresses(
    deployment: Deployment, create_lock: Callable[..., Lock]
) -> None:
    async def scenario() -> None:
        async with contextlib.AsyncExitStack() as stack:
            target = Address("127.0.0.1", deployment.port)
            proxies = [await stack.enter_async_context(Proxy(target)) for _ in range(deployment.endpoint_count)]
            for proxy in proxies:
                proxy.delay_seconds = deployment.slow_seconds / 2
            first = await take_token(create_lock([proxy.address.port for proxy in proxies], ttl=10))
            assert await take_token(create_lock()) > first

    asyncio.run(scenario())
