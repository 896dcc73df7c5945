"""The client of a lock service that has an overdue block leads only if the lock stays free."""

import asyncio
import contextlib

import pytest

from oneleader.generated.lease import AsyncElection
from oneleader.runtime.node.leadership import healthy_peers
from oneleader.runtime.node.term import Term
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

TIMERS = {"lease": "60 s", "deadline": "40 s", "asked": "40 s", "pace": "20 ms"}


@pytest.fixture
def open_client(tmp_path, monkeypatch):
    monkeypatch.setattr(healthy_peers, "ASK_INTERVAL_SECONDS", 0.01)
    monkeypatch.setattr(healthy_peers, "PATIENCE_SECONDS", 0.1)
    config = {"cluster": "orders", "state": str(tmp_path / "{node}.state"), "lock": "orders", "timers": TIMERS}
    return lambda name: AsyncElection(config | {"node": name, "coordination": tmp_path.as_uri()})


def test_only_client_leads_again_with_a_new_token(open_client):
    async def main():
        async with open_client("client1") as only:
            await eventually_async(only.token)
            first = only.token()
            only.node.overdue(Term(only.node))
            assert only.token() is None
            await eventually_async(lambda: (only.token() or 0) > first)
            assert only.node.status().overdue == 1

    asyncio.run(main())


def test_client_stays_out_for_as_long_as_another_holds_the_lock(open_client):
    async def main():
        async with contextlib.AsyncExitStack() as holder:
            healthy = await holder.enter_async_context(open_client("client2"))
            await eventually_async(healthy.token)
            async with open_client("client1") as overdue:
                await eventually_async(lambda: overdue.node.status().received.get("refused", 0))
                overdue.node.overdue(Term(overdue.node))
                refusals = overdue.node.status().received.get("refused", 0)
                await eventually_async(lambda: overdue.node.status().received.get("refused", 0) > refusals + 15)
                assert overdue.node.replica.withdrawn
                await holder.aclose()
                await eventually_async(overdue.token)

    asyncio.run(main())
