"""No successor acts before a time that a node has given to another process."""

import asyncio
import contextlib
import json
from dataclasses import replace

import pytest

from oneleader.generated.lease import Election
from oneleader.generated.lease.client import PROCESS as LEASE
from oneleader.generated.production.node import PROCESS as PRODUCTION
from oneleader.runtime.configuration.reading import Config, load_settings, settings_of
from oneleader.runtime.hosting.http import serving
from oneleader.runtime.hosting.services.control import serve_control
from oneleader.runtime.hosting.services.control_socket import connect_to_node
from oneleader.runtime.node.api import open_node
from oneleader.runtime.node.leadership.withdrawal import Cause
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.notes import Inquiry
from oneleader.runtime.replica.lease.layer import LeaseLayer
from oneleader.runtime.testing import simulation
from oneleader.runtime.testing.cluster import BaseCluster
from tests.runtime.hosting.http_support import ANYWHERE, ask, said
from tests.support.founding import found
from tests.support.idle_clock import run_on_idle_clock

pytestmark = pytest.mark.slow

SECONDS = 0.25
LONG_REST_SECONDS = 60
"""Keeps the old leader from winning the race for its own succession."""


def list_settings(kind, folder, ports):
    if kind == "lease":
        (folder / "locks").mkdir()
        timers = {"lease": "30 s", "deadline": "20 s", "asked": "20 s", "pace": "50 ms"}
        keys = {"coordination": f"file://{folder}/locks", "lock": "orders", "timers": timers}
        configs = [Config("test", f"client{n}", str(folder / f"{n}.state"), **keys) for n in (1, 2)]
        return LEASE, [settings_of(config, Election.processes) for config in configs]
    members = {f"node{n}": f"127.0.0.1:{port}" for n, port in enumerate(ports, 1)}
    keys = {"members": members, "exclusive": kind == "grants", "timers": {"election": "400 ms .. 500 ms"}}
    configs = [Config("test", name, str(folder / f"{name}.state"), **keys) for name in members]
    return PRODUCTION, [found(settings_of(config, {"node": PRODUCTION}), PRODUCTION) for config in configs]


async def find_leader(nodes):
    while not (leaders := [node for node in nodes if node.token() is not None]):
        await asyncio.sleep(0.002)
    return leaders[0]


@contextlib.asynccontextmanager
async def open_nodes(kind, folder, ports):
    """Yield the leader, the stack that closes it, and the other nodes."""
    process, all_settings = list_settings(kind, folder, ports)
    async with asyncio.timeout(60), contextlib.AsyncExitStack() as outer:
        stacks = {}
        for settings in all_settings:
            stack = await outer.enter_async_context(contextlib.AsyncExitStack())
            stacks[await stack.enter_async_context(open_node(settings, process))] = stack
        leader = await find_leader(stacks)
        yield leader, stacks.pop(leader), list(stacks)


async def ask_http(node, path):
    async with serving(node, ANYWHERE) as address:
        body = json.loads((await ask(address, path))[1])
    return body.get("leader", body)["seconds_left"]


async def cancel_shutdown(node, stack):
    closing = asyncio.create_task(stack.aclose())
    while node.replica.failure is None:
        await asyncio.sleep(0)
    closing.cancel()
    await asyncio.wait([closing])


async def fail_disk(node, stack):
    node.replica.stop(StorageError("the disk has failed"))
    await stack.aclose()


async def resign(node, _):
    node.resign()
    node.handover.delay_campaign(LONG_REST_SECONDS)


async def withdraw(node, _):
    node.withdrawal.begin(Cause.EXCEPTION, "its work has failed")


async def call_input(node, _):
    while not (node.ask("give_up") if "give_up" in node.replica.process.inputs else await node.transfer()):
        await asyncio.sleep(0.002)
    node.handover.delay_campaign(LONG_REST_SECONDS)


async def shut_down(_, stack):
    await stack.aclose()


@pytest.mark.parametrize("end", [shut_down, cancel_shutdown, fail_disk, resign, withdraw, call_input])
@pytest.mark.parametrize("kind", ["grants", "no grants", "lease"])
def test_successor_waits_for_the_time_in_an_answer(kind, end, tmp_path, ports):
    async def run():
        async with open_nodes(kind, tmp_path, ports) as (leader, stack, others):
            asked_at = leader.loop.time()
            seconds = await ask_http(leader, f"/leader?seconds={SECONDS}")
            ending = asyncio.create_task(end(leader, stack))
            await find_leader(others)
            assert 0 < seconds <= SECONDS
            assert leader.loop.time() >= asked_at + seconds
            await ending

    run_on_idle_clock(run())


def test_only_a_time_that_was_sent_binds_the_node(tmp_path, ports):
    async def run():
        async with open_nodes("lease", tmp_path, ports) as (leader, _, _), serving(leader, ANYWHERE) as address:
            for request in ("HEAD /leader", "GET /healthz", "GET /readyz", "GET /metrics"):
                assert (await said(address, f"{request} HTTP/1.0")).startswith("HTTP/1.1 200")
            for text in ("", "0", "-1", "nan", "inf", "2s"):
                assert (await ask(address, f"/leader?seconds={text}"))[0] == "HTTP/1.1 400 Bad Request"
            assert leader.replica.assurances.measure_wait() == 0
            assert await ask_http(leader, "/status?seconds=0.5") == 0.5
            assert leader.replica.assurances.measure_wait() > 0
            assert await ask_http(leader, "/leader") == 1

    run_on_idle_clock(run())


def test_successor_waits_for_the_time_in_a_watched_line(tmp_path, ports):
    async def run():
        state = tmp_path / "watched"
        async with open_nodes("grants", tmp_path, ports) as (leader, _, others), serve_control(leader, state):
            reader, writer = await asyncio.open_unix_connection(sock=connect_to_node(state))
            with contextlib.closing(writer):
                asked_at = leader.loop.time()
                writer.write(b'{"watch": true, "interval": 1000}\n')
                seconds = json.loads(await reader.readline())["seconds_left"]
                assert seconds <= 0.4  # No assurance outlasts the lease.
                await leader.transfer()
                await find_leader(others)
                assert leader.loop.time() >= asked_at + seconds

    run_on_idle_clock(run())


@pytest.mark.parametrize("is_watched", [False, True])
def test_restart_after_a_crash_releases_the_grants_at_once_only_if_nobody_watched(is_watched, tmp_path, ports):
    async def run():
        state = tmp_path / "watched"
        async with open_nodes("grants", tmp_path, ports) as (leader, _, _), serve_control(leader, state):
            reader, writer = await asyncio.open_unix_connection(sock=connect_to_node(state))
            with contextlib.closing(writer):
                writer.write(b'{"watch": true, "interval": 1000}\n' if is_watched else b'{"watch": true}\n')
                seconds = json.loads(await reader.readline()).get("seconds_left", 0)
            # A second lease layer on the same disk is what a process finds if it starts right after a crash.
            lease, released, due = leader.replica.lease, [], leader.loop.time() + seconds
            world = replace(lease._world, send_at_once=lambda *_: released.append(leader.loop.time()))
            LeaseLayer(world, lease._owner).handle_note(leader.settings.peers[0].number, Inquiry(lease._session.id))
            assert bool(released) != is_watched
            while not released:
                await asyncio.sleep(0.01)
            assert released[0] >= due

    run_on_idle_clock(run())


@pytest.mark.parametrize(("http", "has_crashed"), [(True, True), (True, False), (False, True)])
def test_client_that_gets_its_lock_back_after_a_crash_keeps_it_for_the_earlier_answers(http, has_crashed, monkeypatch):
    def load(keys, *arguments):
        return load_settings(keys | ({"http": "127.0.0.1:9"} if http else {}), *arguments)

    monkeypatch.setattr(simulation, "load_settings", load)
    names = ("client1", "lock_service1", "storage1")
    with type("Cluster", (BaseCluster,), {"processes": Election.processes})(names) as cluster:
        nodes = cluster._simulation._nodes

        client, server = nodes["client1"], nodes["lock_service1"].replica
        cluster.wait_until(client.token)
        if not has_crashed:
            cluster._simulation._loop.call_soon_threadsafe(client.machine._stop.set)
            cluster.wait_until(lambda: not client.machine.is_running)
        cluster.restart("client1")
        restarted_at = client.loop.time()
        token = cluster.wait_until(client.token)
        client.run(client.resign)
        cluster.wait_until(lambda: server.state.holder is None or server.state.last_token > token)
        has_waited = client.loop.time() - restarted_at >= LEASE.timers["deadline"].longest - 0.1
        assert has_waited == (http and has_crashed)
