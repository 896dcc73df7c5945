"""A node's repeated operations leave no objects behind, on real sockets and files."""

import asyncio
import contextlib
import functools
import logging

import pytest

from oneleader import AsyncElection
from oneleader.runtime.hosting.http import serving
from tests.runtime.hosting.http_support import ANYWHERE, ask
from tests.runtime.node.application.conftest import package as package
from tests.runtime.node.application.package_support import make_config
from tests.support.live_objects import assert_no_leak, repeat
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _drop_log_records():
    """pytest would keep them all."""
    logging.disable()
    yield
    logging.disable(logging.NOTSET)


def run_in_loop(test):
    return functools.wraps(test)(lambda **fixtures: asyncio.run(test(**fixtures)))


@contextlib.asynccontextmanager
async def open_elections(directory):
    members = {f"node{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
    config = {"cluster": "test", "state": f"{directory}/{{node}}.state", "members": members}
    async with contextlib.AsyncExitStack() as stack:
        elections = {name: await stack.enter_async_context(AsyncElection(config, node=name)) for name in members}
        for election in elections.values():
            await election.wait_for(lambda now: now.leader)
        yield elections


@repeat(200, 20_000)
@run_in_loop
async def test_inputs(package, tmp_path, times):
    async with package.AsyncElection(make_config(tmp_path, 1, bootstrap="disposable")) as election:
        await election.wait_for(lambda now: now.token)

        async def advance():
            position = election.snapshot().outputs.position
            assert await election.inputs.advance(1)
            await election.wait_for(lambda now: now.outputs.position > position)

        await assert_no_leak(advance, times)
        election.node.handover.limit_seconds = 0


@repeat(130, 3_000)
@run_in_loop
async def test_leaderships(tmp_path, times):
    leaders = asyncio.Queue()

    async def lead(election):
        async for term in election.leadership():
            async with term:
                leaders.put_nowait(election)
                await asyncio.Event().wait()

    async def hand_over():
        await (await leaders.get()).node.transfer()

    async with open_elections(tmp_path) as elections, asyncio.TaskGroup() as group:
        tasks = [group.create_task(lead(election)) for election in elections.values()]
        await assert_no_leak(hand_over, times)
        for task in tasks:
            task.cancel()


@repeat(130, 3_000)
@run_in_loop
async def test_reconnections(tmp_path, times, monkeypatch):
    monkeypatch.setattr("oneleader.runtime.transport.dialling.delay", lambda *_: 0.0)
    async with open_elections(tmp_path) as elections:
        node = elections["node1"].node

        async def reconnect():
            for connection in tuple(node.transport._open):
                connection.abort()
            reconnects = node.transport.stats.reconnects
            while node.transport.stats.reconnects == reconnects or not all(
                all(each.node.status().connected.values()) for each in elections.values()
            ):
                await asyncio.sleep(0.001)

        await assert_no_leak(reconnect, times)


@repeat(200, 10_000)
@run_in_loop
async def test_scrapes(tmp_path, times):
    async with open_elections(tmp_path) as elections, serving(elections["node1"].node, ANYWHERE) as address:

        async def scrape():
            for path in ("/metrics", "/status", "/healthz"):
                assert (await ask(address, path))[0] == "HTTP/1.1 200 OK"

        await assert_no_leak(scrape, times)
