"""The mock Lease API replies like a real kube-apiserver."""

import asyncio
import json
from collections.abc import Iterator
from typing import Any

import httpx
import pytest

from oneleader.addons.fault_injection.lease_http import Api, LeaseEndpoint
from oneleader.addons.fault_injection.listeners import listen_on_endpoint
from tests.addons.fault_injection.lease_probes import PROBES, RECORDED, connect, run_probe
from tests.runtime.coordination.servers import KubernetesServer, started

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def apiserver(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    yield from started(KubernetesServer, tmp_path_factory.mktemp("kubernetes"))


async def probe_mock(name: str) -> list[dict[str, Any]]:
    async with listen_on_endpoint(LeaseEndpoint(api=Api())) as front:
        url = f"http://127.0.0.1:{front.port}"
        async with httpx.AsyncClient(base_url=url, trust_env=False, verify=False, timeout=60) as client:
            return await run_probe(name, client)


@pytest.mark.parametrize("name", PROBES)
def test_mock_matches_recorded_replies(name: str) -> None:
    assert asyncio.run(probe_mock(name)) == json.loads(RECORDED.read_text(encoding="utf-8"))[name]


@pytest.mark.external("kubernetes")
@pytest.mark.parametrize("name", PROBES)
def test_mock_matches_real_apiserver(name: str, apiserver: KubernetesServer) -> None:
    async def probe_real() -> list[dict[str, Any]]:
        async with connect(apiserver) as client:
            return await run_probe(name, client)

    assert asyncio.run(probe_mock(name)) == asyncio.run(probe_real())
