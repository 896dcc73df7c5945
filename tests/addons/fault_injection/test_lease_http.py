"""An address of the Lease API, asked over HTTP while it is well and while it is not."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from typing import Any

import httpx
import pytest

from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.lease_http import Api, LeaseEndpoint
from oneleader.addons.fault_injection.listeners import listen_on_endpoint

LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
LEASE = {"metadata": {"name": "mine"}, "spec": {"holderIdentity": "a", "leaseDurationSeconds": 15}}


def run_client(what: Callable[[LeaseEndpoint, httpx.AsyncClient], Awaitable[None]]) -> None:
    async def main() -> None:
        async with (
            listen_on_endpoint(LeaseEndpoint(api=Api())) as front,
            httpx.AsyncClient(
                base_url=f"http://127.0.0.1:{front.port}", trust_env=False, verify=False, timeout=60
            ) as client,
        ):
            await what(front, client)

    asyncio.run(main())


def test_endpoint_serves_requests_and_records_holders() -> None:
    async def what(front: LeaseEndpoint, client: httpx.AsyncClient) -> None:
        assert (await client.post(LEASES, json=LEASE)).status_code == 201
        assert (await client.get(f"{LEASES}/mine")).json()["spec"] == LEASE["spec"]
        assert (await client.get("/api/v1/pods")).status_code == 404
        assert (front.requests, front.others) == (2, {"/api/v1/pods"})
        assert [holder for _, holder in front.identities] == ["a"]
        assert front.api.get_lease_seconds() == 15

    run_client(what)


def test_lost_response_fault_still_applies_write() -> None:
    async def what(front: LeaseEndpoint, client: httpx.AsyncClient) -> None:
        await front.begin(FaultKind.LOST)
        with pytest.raises(httpx.TransportError):
            await client.post(LEASES, json=LEASE)
        assert (await client.get(f"{LEASES}/mine")).status_code == 200

    run_client(what)


@pytest.mark.parametrize(("kind", "code"), [(FaultKind.BUSY, 429), (FaultKind.ERROR, 500)])
def test_rejected_write_is_not_applied(kind: FaultKind, code: int) -> None:
    async def what(front: LeaseEndpoint, client: httpx.AsyncClient) -> None:
        await front.begin(kind)
        answer = await client.post(LEASES, json=LEASE)
        assert answer.status_code == code
        assert ("Retry-After" in answer.headers) == (kind is FaultKind.BUSY)
        await front.end(kind)
        assert (await client.get(f"{LEASES}/mine")).status_code == 404

    run_client(what)


def test_partition_and_outage_faults_block_requests() -> None:
    async def what(front: LeaseEndpoint, client: httpx.AsyncClient) -> None:
        await front.begin(FaultKind.DOWN)
        with pytest.raises(httpx.TransportError):
            await client.get(LEASES)
        await front.end(FaultKind.DOWN)
        await front.begin(FaultKind.SILENT)
        with pytest.raises(httpx.TimeoutException):
            await client.post(LEASES, json=LEASE, timeout=0.2)
        await front.end(FaultKind.SILENT)
        assert (await client.get(LEASES)).json()["items"] == []

    run_client(what)


def test_late_response_fault_applies_write_first() -> None:
    async def what(front: LeaseEndpoint, client: httpx.AsyncClient) -> None:
        await front.begin(FaultKind.LATE, late=1000)
        writing = asyncio.ensure_future(client.post(LEASES, json=LEASE))
        while not front.api.store.leases:
            await asyncio.sleep(0.01)
        assert not writing.done()
        writing.cancel()

    run_client(what)


def test_watch_streams_lease_events() -> None:
    async def what(front: LeaseEndpoint, client: httpx.AsyncClient) -> None:
        async with client.stream("GET", LEASES, params={"watch": "1"}) as answer:
            lines = answer.aiter_lines()
            await client.post(LEASES, json=LEASE)
            first: Any = json.loads(await anext(lines))
            front.api.delete()
            second: Any = json.loads(await anext(lines))
        assert [first["type"], second["type"]] == ["ADDED", "DELETED"]
        assert first["object"]["spec"] == LEASE["spec"]

    run_client(what)
