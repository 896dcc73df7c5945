"""What is peculiar to locks kept by Kubernetes, on a stand-in for its API server."""

import asyncio
import contextlib
import math
import re
import ssl
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from oneleader.runtime.coordination import addresses, kubernetes
from oneleader.runtime.coordination.drivers.kubernetes_lease import ObservedRecord, Spec, now
from oneleader.runtime.coordination.kubernetes import KubernetesLock, in_cluster
from oneleader.runtime.coordination.service import UnavailableError
from tests.runtime.coordination.standins.http import Fate, Said
from tests.runtime.coordination.standins.kubernetes import KubernetesStandin
from tests.runtime.coordination.worlds import answered, closing, granted, granted_in_time, taken_when_told
from tests.runtime.transport.certificates import authority
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

NAME = ("default", "orders")
LONG = 60
SOMEBODY: dict[str, Any] = {"holderIdentity": "somebody", "leaseDurationSeconds": 1, "leaseTransitions": 6}


@pytest.fixture
def server() -> Iterator[KubernetesStandin]:
    standin = KubernetesStandin()
    yield standin
    standin.kill()


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """The clients' clock, which advances only when the test sets `now`."""
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(kubernetes, "time", clock)
    return clock


def client_of(server: KubernetesStandin, **named: Any) -> KubernetesLock:
    return KubernetesLock(f"http://127.0.0.1:{server.port}", *NAME, **named)


def record(server: KubernetesStandin) -> dict[str, Any]:
    found: dict[str, Any] = server.leases[NAME]["spec"]
    return found


async def wait_for_watches(server: KubernetesStandin, count: int = 1) -> None:
    await eventually_async(lambda: server.watch_count >= count, "a watch")


# The record ----------------------------------------------------------------------------------------------------------


async def test_grant_is_stored_as_standard_lease_record(server: KubernetesStandin) -> None:
    one = client_of(server, identity="pod-7")
    async with closing(one):
        grant = await granted(one, 1.4)
        assert (grant.token, grant.time_to_live) == (1, 2.0)
        assert re.fullmatch("pod-7_[0-9a-f]{32}", record(server)["holderIdentity"])
        assert (record(server)["leaseDurationSeconds"], record(server)["leaseTransitions"]) == (2, 0)
        first = dict(record(server))
        assert await one.renew(grant.token) == 2.0
        assert record(server)["renewTime"] > first["renewTime"]
        assert record(server) == first | {"renewTime": record(server)["renewTime"]}
        await one.release(grant.token)
        assert (record(server)["holderIdentity"], record(server)["leaseTransitions"]) == ("", 0)
        assert (await granted(one, 1.4)).token == 2


async def test_foreign_annotation_is_preserved_and_keeps_grant(server: KubernetesStandin) -> None:
    one = client_of(server)
    async with closing(one):
        grant = await granted(one, LONG)
        server.write(*NAME, {}, annotations={"team": "payments"})
        assert await one.renew(grant.token) == LONG
        assert await one.acquire(LONG) == grant
        assert server.leases[NAME]["metadata"]["annotations"] == {"team": "payments"}


async def test_lease_duration_is_never_shortened(server: KubernetesStandin) -> None:
    """The holder may not hear of it, and count on what it was granted before."""
    one = client_of(server)
    async with closing(one):
        grant = await granted(one, 30)
        server.fate = lambda asked: Fate.UNANSWERED if asked.method == "PUT" else Fate.ANSWERED
        with pytest.raises(UnavailableError):
            await one.acquire(1)
        assert record(server)["leaseDurationSeconds"] == 30
        server.fate = lambda _: Fate.ANSWERED
        assert await one.acquire(1) == grant
        assert (await granted(one, 45)).time_to_live == 45
        assert await one.renew(grant.token) == 45


# Time ----------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("renewed", ["2001-01-01T00:00:00.000000Z", "2999-01-01T00:00:00.000000Z"])
async def test_expiry_ignores_timestamps_of_other_clients(server: KubernetesStandin, renewed: str) -> None:
    server.write(*NAME, SOMEBODY | {"renewTime": renewed, "acquireTime": renewed})
    one = client_of(server)
    async with closing(one):
        begun = time.monotonic()
        grant = await granted_in_time(one, LONG)
        assert time.monotonic() - begun >= 1.0
        assert grant.token == 8


async def test_expiry_timer_restarts_when_record_changes(server: KubernetesStandin, clock: SimpleNamespace) -> None:
    server.write(*NAME, SOMEBODY)
    one = client_of(server)
    async with closing(one):
        for turn in range(3):
            assert await one.acquire(LONG) is None
            clock.now += 0.75
            server.write(*NAME, {"renewTime": f"2026-01-01T00:00:0{turn}.000000Z"})
        assert await one.acquire(LONG) is None
        clock.now += 0.75
        assert await one.acquire(LONG) is None
        clock.now += 0.25
        await granted(one, LONG)


def test_lease_without_duration_never_expires() -> None:
    assert ObservedRecord(Spec("somebody"), 5.0).expires_at() == math.inf
    assert ObservedRecord(Spec("somebody", lease_duration_seconds=3), 5.0).expires_at() == 8.0


async def test_expired_lease_goes_to_exactly_one_waiter(server: KubernetesStandin, clock: SimpleNamespace) -> None:
    server.write(*NAME, SOMEBODY)
    clients = [client_of(server) for _ in range(4)]
    async with closing(*clients):
        assert [await client.acquire(LONG) for client in clients] == [None] * 4
        clock.now += 1.1
        grants = await asyncio.gather(*(client.acquire(LONG) for client in clients))
        assert [grant.token for grant in grants if grant is not None] == [8]


async def test_late_renewal_succeeds_if_lease_was_not_taken(server: KubernetesStandin, clock: SimpleNamespace) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        grant = await granted(one, 1)
        clock.now += 1.1
        assert await one.renew(grant.token) == 1.0
        assert await other.acquire(1) is None
        assert await one.acquire(1) == grant


# A Lease that is deleted ---------------------------------------------------------------------------------------------


async def test_client_that_saw_deleted_lease_waits_and_continues_tokens(server: KubernetesStandin) -> None:
    server.write(*NAME, SOMEBODY)
    one = client_of(server)
    async with closing(one):
        begun = time.monotonic()
        assert await one.acquire(LONG) is None
        server.delete(*NAME)
        grant = await granted_in_time(one, LONG)
        assert time.monotonic() - begun >= 1.0
        assert grant.token == 8
        server.delete(*NAME)
        assert await one.renew(grant.token) is None
        assert (await granted(one, LONG)).token == 9


async def test_fresh_client_continues_above_the_tokens_of_a_deleted_lease(server: KubernetesStandin) -> None:
    tokens = []
    for time_of_day in ("00:00:00", "00:01:00"):
        server.date = f"Thu, 01 Jan 2026 {time_of_day} GMT"
        async with closing(fresh := client_of(server)):
            tokens.append((await granted(fresh, LONG)).token)
        server.delete(*NAME)
    assert tokens == [1, 61]


async def test_waiter_is_notified_of_deletion(server: KubernetesStandin) -> None:
    server.write(*NAME, SOMEBODY | {"leaseDurationSeconds": 2})
    one = client_of(server)
    async with closing(one):
        assert await one.acquire(LONG) is None
        waiting = asyncio.create_task(taken_when_told(one, LONG))
        await wait_for_watches(server)
        server.delete(*NAME)
        assert (await waiting).token == 8


# The watch -----------------------------------------------------------------------------------------------------------


async def test_watch_restarts_after_compaction(server: KubernetesStandin) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        grant = await granted(one, LONG)
        waiting = asyncio.create_task(taken_when_told(other, LONG))
        for count in (1, 2, 3):
            await wait_for_watches(server, count)
            server.compact()
        assert not waiting.done()
        await one.release(grant.token)
        await waiting


async def test_watch_selects_single_lease(server: KubernetesStandin) -> None:
    one = client_of(server)
    async with closing(one):
        async with contextlib.aclosing(one.freed()) as hints:
            await anext(hints)
            await wait_for_watches(server)
        asked = [request for request in server.requests if "watch" in request.query]
        assert asked[0].path.endswith("/namespaces/default/leases")
        assert asked[0].query["fieldSelector"] == "metadata.name=orders"


# What is lost --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("fate", [Fate.LOST, Fate.UNANSWERED, Fate.LATE])
async def test_acquire_after_lost_release_gets_new_token(server: KubernetesStandin, fate: Fate) -> None:
    one, other = client_of(server), client_of(server)
    async with closing(one, other):
        first = await granted(one, LONG)
        server.fate = lambda asked: fate if asked.method == "PUT" else Fate.ANSWERED
        with pytest.raises(UnavailableError):
            await one.release(first.token)
        server.fate = lambda _: Fate.ANSWERED
        assert await one.renew(first.token) is None
        second = await granted(one, LONG)
        assert second.token == 2
        server.deliver()
        assert await one.renew(second.token) == LONG
        assert await other.acquire(LONG) is None


async def test_acquire_after_unsent_release_gets_new_token(server: KubernetesStandin) -> None:
    one = client_of(server, timeout=0.3)
    async with closing(one):
        first = await granted_in_time(one, LONG)
        server.pause()
        calls = await asyncio.gather(one.acquire(LONG), one.release(first.token), return_exceptions=True)
        server.resume()
        assert [type(each) for each in calls] == [UnavailableError] * 2
        assert (await answered(lambda: granted(one, LONG))).token > first.token


async def test_close_releases_grant_whose_response_was_lost(server: KubernetesStandin) -> None:
    one, other = client_of(server), client_of(server)
    server.fate = lambda asked: Fate.LATE if asked.method == "POST" else Fate.ANSWERED
    with pytest.raises(UnavailableError):
        await one.acquire(LONG)
    server.deliver()
    async with closing(other):
        server.fate = lambda _: Fate.ANSWERED
        assert await other.acquire(LONG) is None
        await one.close()
        assert (await granted(other, LONG)).token == 2


@pytest.mark.parametrize(
    ("said", "told_of"),
    [
        (Said(403, {"kind": "Status", "message": "leases is forbidden"}), "403: .*forbidden"),
        (Said(429, "slow down"), "429: .*slow down"),
        (Said(503, "etcd has no leader"), "503: .*no leader"),
        (Said(200, b"<html>"), "invalid response.*<html>"),
        (Said(200, {"metadata": {}, "spec": {"leaseTransitions": "many"}}), "invalid response"),
    ],
)
async def test_invalid_response_raises_unavailable(server: KubernetesStandin, said: Said, told_of: str) -> None:
    server.instead = said
    one = client_of(server)
    async with closing(one):
        with pytest.raises(UnavailableError, match=told_of):
            await one.acquire(LONG)


# Who may -------------------------------------------------------------------------------------------------------------


async def test_bearer_token_is_refreshed_for_each_request(server: KubernetesStandin) -> None:
    server.token = "old"
    token = ["old"]
    one, stranger = client_of(server, token=lambda: token[0]), client_of(server, token="wrong")
    async with closing(one, stranger):
        grant = await granted(one, LONG)
        server.token = token[0] = "new"
        assert await one.renew(grant.token) == LONG
        with pytest.raises(UnavailableError, match="401"):
            await stranger.acquire(LONG)


@pytest.fixture
def pod(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[KubernetesStandin]:
    """An API server as it is seen from a pod, whose service account has a token and the authority's certificate. That
    lacks what Python demands of one by default."""
    signed_by = authority(tmp_path, "ca")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    files = signed_by.sign("server", "localhost")
    tls.load_cert_chain(files.certificate, files.key)
    account = tmp_path / "account"
    account.mkdir()
    (account / "ca.crt").write_bytes(signed_by.certificate.read_bytes())
    (account / "namespace").write_text("shop\n")
    (account / "token").write_text("secret\n")
    monkeypatch.setattr(kubernetes, "ACCOUNT", account)
    server = KubernetesStandin(token="secret", tls=tls)
    yield server
    server.kill()


async def test_in_cluster_uses_service_account(pod: KubernetesStandin, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "localhost")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT_HTTPS", str(pod.port))
    one = in_cluster("orders", identity="pod-7")
    async with closing(one):
        await granted(one, LONG)
        (kubernetes.ACCOUNT / "token").unlink()
        with pytest.raises(UnavailableError, match="token"):
            await one.acquire(LONG)
        (kubernetes.ACCOUNT / "token").write_text("secret\n")
        assert list(pod.leases) == [("shop", "orders")]


async def test_kubernetes_url_uses_pod_credentials_and_tls(
    pod: KubernetesStandin, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The configuration does not mention TLS, and the token is never sent without it."""
    monkeypatch.setattr(addresses, "is_local_host", lambda host: False)  # as the address of a cluster's API server
    one = addresses.service_at(f"kubernetes://localhost:{pod.port}/shop/orders", "client1.test", 5.0, None)
    async with closing(one):
        await granted(one, LONG)


def test_in_cluster_fails_outside_pod(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    with pytest.raises(OSError, match="not running in a Kubernetes pod"):
        in_cluster("orders")


@pytest.mark.parametrize("before", ["2999-01-01T00:00:00.000000Z", "2999-12-31T23:59:59.999999Z"])
def test_renew_time_increases_regardless_of_clock(before: str) -> None:
    """That a record has changed is how others know that it was renewed."""
    assert now(before) > before
    assert now(now(before)) > now(before)
    assert now("2020-01-01T00:00:00.000000Z")[:4] >= "2026"
    assert now("3000, some time") != "3000, some time"
