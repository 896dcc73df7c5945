"""Hand-overs that wait for the application."""

import asyncio
import dataclasses

import msgspec
import pytest

from tests.runtime.node.application.package_support import make_config, open_cluster
from tests.support.idle_clock import run_on_idle_clock
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

TIMERS = {"election": "60 ms .. 100 ms", "heartbeat": "12 ms"}


async def resign(election):
    assert election.node.resign() and election.node.resign()


async def resign_while_guard_is_false(election):
    replica = election.node.replica
    replica.state = msgspec.structs.replace(replica.state, backers=frozenset({replica.me}))
    await resign(election)


async def transfer(election):
    assert await election.node.transfer()


async def close(election):
    await election.__aexit__()


async def end_block(election):
    async with await anext(election.leadership()):
        await asyncio.sleep(0.3)


async def move_leader(election):
    await election.node.mover.move(str(election.node.list_successors()[0]))


@pytest.mark.parametrize("begin", [resign, resign_while_guard_is_false, transfer, close, end_block, move_leader])
def test_leader_leads_until_it_has_drained(package, tmp_path, begin):
    async def run():
        async with open_cluster(package, make_config(tmp_path, timers=TIMERS)) as (old, elections):
            token, request = old.token(), asyncio.create_task(begin(old))
            heir = (await old.wait_for(lambda now: now.outputs.heir)).outputs.heir
            await asyncio.sleep(0.3)
            assert old.token() == token
            assert await old.inputs.drained(token, 2**50)
            outputs = (await elections[heir].wait_for(lambda now: now.token)).outputs
            assert (outputs.warm, outputs.resume_at) == (True, 2**50)
            await request

    run_on_idle_clock(run())


@pytest.mark.parametrize("begin", [resign, transfer, close, end_block])
def test_leader_that_never_drains_steps_down_after_the_configured_time(package, tmp_path, begin):
    async def run():
        async with open_cluster(package, make_config(tmp_path, timers=TIMERS, handover="200 ms")) as (old, _):
            loop, request = asyncio.get_running_loop(), asyncio.create_task(begin(old))
            await old.wait_for(lambda now: now.outputs.heir)
            began_at = loop.time()
            await eventually_async(lambda: old.token() is None)
            assert loop.time() - began_at == pytest.approx(0.2, abs=0.03)
            await request

    run_on_idle_clock(run())


@pytest.mark.parametrize(
    ("limit", "end"), [("0 s", lambda node: node.resign()), ("1 h", lambda node: node.disk_hangs(True))]
)
def test_leader_that_may_not_wait_steps_down_at_once(package, tmp_path, limit, end):
    async def run():
        async with open_cluster(package, make_config(tmp_path, timers=TIMERS, handover=limit)) as (old, _):
            end(old.node)
            assert old.token() is None

    run_on_idle_clock(run())


def test_invalid_time_is_refused(package, tmp_path):
    with pytest.raises(package.ConfigError, match="handover"):
        package.Election(make_config(tmp_path, 1, handover=5))


@pytest.mark.parametrize("settings", [{}, {"handover": "5 s"}], ids=["default", "requested"])
def test_spec_without_outputs_waits_only_on_request(package, tmp_path, settings):
    async def run():
        async with open_cluster(package, make_config(tmp_path, timers=TIMERS, **settings)) as (old, _):
            node = old.node
            node.replica.process = dataclasses.replace(process := node.replica.process, outputs=())
            handover = type(node.handover)(node.settings, node.replica, node.transport, node.list_successors)
            node.replica.process = process
            await eventually_async(lambda: len(node.replica.state.backers) > 1)
            assert handover.resign()
            assert (node.replica.token is not None) == bool(settings)

    run_on_idle_clock(run())
