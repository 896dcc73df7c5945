"""A request to a service with several endpoints."""

import asyncio

import httpx
import pytest

from oneleader.runtime.coordination.common.http import Endpoints
from tests.support.idle_clock import run_on_idle_clock

LIMIT_SECONDS = 0.3


@pytest.mark.parametrize(
    ("delays", "winner"), [((0.8, 0.8, 0.8), "member0"), ((9, 0.1, 0.1), "member1"), ((9, 9, 0.1), "member2")]
)
def test_slow_endpoint_has_the_whole_limit_and_a_silent_one_is_passed_over(
    delays: tuple[float, ...], winner: str
) -> None:
    async def answer(request: httpx.Request) -> httpx.Response:
        await asyncio.sleep(LIMIT_SECONDS * delays[int(request.url.host[-1])])
        return httpx.Response(200, content=request.url.host)

    async def scenario() -> None:
        endpoints = Endpoints([f"http://member{number}" for number in range(3)], "etcd", LIMIT_SECONDS, None, dict)
        endpoints._client = httpx.AsyncClient(transport=httpx.MockTransport(answer))
        async with asyncio.timeout(LIMIT_SECONDS):
            assert (await endpoints.ask("GET", "/")).body == winner.encode()
        await endpoints.close()

    run_on_idle_clock(scenario())
