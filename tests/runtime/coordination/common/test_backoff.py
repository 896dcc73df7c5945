"""No back end sends requests in a tight loop, whatever the server replies.

The timing assertions are lower bounds, so a slow machine cannot fail them.
"""

import asyncio
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from oneleader.runtime.coordination.consul import ConsulLock
from oneleader.runtime.coordination.etcd import EtcdLock
from oneleader.runtime.coordination.hosted import HostedLock
from oneleader.runtime.coordination.kubernetes import KubernetesLock
from oneleader.runtime.coordination.service import LockService
from oneleader.runtime.transport.addresses import Address
from tests.runtime.coordination.client_support import Answering
from tests.runtime.coordination.standins.http import Asked, Said
from tests.runtime.coordination.standins.kubernetes import KubernetesStandin
from tests.runtime.coordination.transport_support import Lock, client
from tests.runtime.coordination.worlds import closing, taken_when_told

pytestmark = pytest.mark.slow

REQUESTS = 6
MIN_SECONDS = 0.35
"""Less than the first four pauses of the backoff add up to."""
GONE = {"type": "ERROR", "object": {"kind": "Status", "code": 410, "reason": "Expired"}}


@pytest.fixture
def kubernetes() -> Iterator[KubernetesStandin]:
    server = KubernetesStandin()
    yield server
    server.kill()


def count_watches(server: KubernetesStandin) -> int:
    return sum("watch" in request.query for request in server.requests)


async def assert_backs_off(lock: LockService, count_requests: Callable[[], int]) -> None:
    async def consume_hints() -> None:
        async for _ in lock.freed():
            pass

    async with closing(lock):
        start = time.monotonic()
        consumer = asyncio.create_task(consume_hints())
        while count_requests() < REQUESTS:
            await asyncio.sleep(0.005)
        assert time.monotonic() - start >= MIN_SECONDS
    await consumer


async def test_kubernetes_watches_once_for_lease_older_than_watch_cache(kubernetes: KubernetesStandin) -> None:
    kubernetes.write("default", "orders", {"holderIdentity": "gone", "leaseDurationSeconds": 1})
    kubernetes.compact()
    lock = KubernetesLock(f"http://127.0.0.1:{kubernetes.port}", "default", "orders")
    async with closing(lock):
        assert (await taken_when_told(lock, 60)).token == 2
    assert count_watches(kubernetes) == 1


@pytest.mark.parametrize("events", [[GONE], []], ids=["410 Gone", "closed at once"])
async def test_kubernetes_backs_off_when_watch_ends(
    kubernetes: KubernetesStandin, events: list[object], monkeypatch: pytest.MonkeyPatch
) -> None:
    answer = kubernetes.answer

    def end_watches(request: Asked) -> Said:
        return Said(200, iter(events)) if "watch" in request.query else answer(request)

    monkeypatch.setattr(kubernetes, "answer", end_watches)
    lock = KubernetesLock(f"http://127.0.0.1:{kubernetes.port}", "default", "orders")
    await assert_backs_off(lock, lambda: count_watches(kubernetes))


@pytest.mark.parametrize("index_step", [0, 1], ids=["query does not block", "other keys change"])
async def test_consul_backs_off_when_key_is_unchanged(index_step: int) -> None:
    class Agent(Answering):
        def answer(self, asked: Asked) -> Said:
            return Said(404, b"", {"X-Consul-Index": str(7 + index_step * len(self.requests))})

    agent = Agent(Said(404, b""))
    try:
        await assert_backs_off(ConsulLock(f"http://127.0.0.1:{agent.port}", "orders"), lambda: len(agent.requests))
    finally:
        agent.kill()


async def test_etcd_backs_off_when_watch_is_canceled() -> None:
    server = Answering(Said(200, b'{"result": {"canceled": true}}\n'))
    try:
        await assert_backs_off(EtcdLock([f"http://127.0.0.1:{server.port}"], "orders"), lambda: len(server.requests))
    finally:
        server.kill()


async def test_hosted_backs_off_while_lock_stays_free() -> None:
    requests: list[bytes] = []

    async def report_free(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        requests.append(await reader.readline())
        writer.write(b'{"is_host": true}\n')
        writer.close()

    async with await asyncio.start_server(report_free, "127.0.0.1", 0) as server:
        lock = HostedLock([Address(*server.sockets[0].getsockname())], "orders")
        await assert_backs_off(lock, lambda: len(requests))


async def test_client_pauses_after_returning_a_grant_that_is_too_short(tmp_path: Path) -> None:
    """Its own release makes the service report a free lock."""
    lock, start = Lock(grants_for=0.3), time.monotonic()
    async with client(tmp_path, lock):
        while lock.calls.count("acquire") < 3:
            await asyncio.sleep(0.005)
        assert time.monotonic() - start >= 2 * 0.4
