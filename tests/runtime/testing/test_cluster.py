"""The clusters with which users test their own services."""

import asyncio
import contextlib
import importlib
import socket
import sqlite3
import threading

import pytest

from oneleader import AsyncElection, ConfigError, Election, Node, NotParticipatingError
from oneleader.testing import AsyncCluster, Cluster
from tests.paths import ROOT
from tests.runtime.node.application.conftest import package as package
from tests.runtime.node.application.package_support import NAMES, write_package
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.slow


@contextlib.asynccontextmanager
async def serve(cluster, election_type=AsyncElection):
    """Run a service on every node. Yield the elections, and the starts and ends of their leadership blocks."""
    events = []

    async def lead(name):
        async for term in elections[name].leadership():
            async with term:
                events.append(f"+{name}")
                try:
                    await asyncio.Event().wait()
                finally:
                    await asyncio.sleep(0.005)
                    events.append(f"-{name}")

    async with cluster, contextlib.AsyncExitStack() as stack:
        elections = {n: await stack.enter_async_context(election_type(cluster.config(n))) for n in cluster.names}
        for name in elections:
            stack.callback(asyncio.create_task(lead(name)).cancel)
        yield elections, events


@pytest.mark.parametrize("fault", ["isolate", "crash", "restart", None])
def test_failover_needs_no_ports_or_files_and_blocks_do_not_overlap(fault, monkeypatch):
    monkeypatch.setattr(socket.socket, "bind", None)
    monkeypatch.setattr(sqlite3, "connect", None)

    async def run():
        async with serve(cluster := AsyncCluster(timeout=TIMEOUT_SECONDS)) as (elections, events):
            changes = []
            elections["node2"].node.on_change(lambda token: changes.append((token, threading.current_thread())))
            first = await cluster.elect("node3")
            if fault is not None:
                await getattr(cluster, fault)("node3")
            assert (second := await cluster.elect("node2")) > first
            assert events == ["+node3", "-node3", "+node2"]
            assert changes == [(second, threading.current_thread())]
            assert elections["node1"].node.status().leader.node == elections["node1"].snapshot().leader == "node2"
            await cluster.heal()
            await cluster.restart("node3")
            assert await cluster.elect("node3") > second
            assert events[3:] == ["-node2", "+node3"]

    asyncio.run(run(), debug=True)


def test_paused_leader_keeps_its_stale_token_until_it_resumes():
    async def run():
        async with serve(cluster := AsyncCluster(timeout=TIMEOUT_SECONDS)) as (elections, events):
            stale = await cluster.elect("node1")
            await cluster.pause("node1")
            leader = await cluster.wait_for_leader()
            await cluster.advance(3)
            assert elections[leader].token() > elections["node1"].token() == stale
            assert events == ["+node1", f"+{leader}"]
            await cluster.resume("node1")
            assert (events[2:], elections["node1"].token()) == (["-node1"], None)
            assert await cluster.wait_for_leader() == leader

    asyncio.run(run())


def test_impossible_wait_shows_every_node():
    with Cluster(timeout=0) as cluster:
        cluster.elect("node1")
        cluster.crash("node2")
        cluster.isolate("node3")
        with pytest.raises(TimeoutError, match=r"(?s)node1.*term=1.*node2 is down.*node3 is isolated"):
            cluster.wait_for_leader()


def test_block_that_ignores_its_cancellation_fails_the_wait():
    with Cluster(timeout=0) as cluster, Election(cluster.config("node1")) as election:
        cluster.elect("node1")
        with election.leadership(), pytest.raises(TimeoutError, match=r"node1 .* still running a leadership block"):
            cluster.crash("node1")


def test_threaded_election_resigns_closes_and_opens_again():
    with Cluster(["web-0", "web-1", "web-2"], timeout=TIMEOUT_SECONDS) as cluster:
        for _ in range(2):
            with Election(cluster.config("web-0")) as election:
                token = cluster.elect("web-0")
                with election.leadership() as leading:
                    assert (leading.token, leading.leads()) == (token, True)
                    assert election.call(Node.resign)
                assert cluster.wait_for_leader() != "web-0"
                cluster.elect("web-0")
            assert cluster.wait_for_leader() != "web-0"


def test_misuse_is_refused():
    with Cluster(1) as cluster, Election(cluster.config("node1")):
        with pytest.raises(ValueError, match="node1"):
            cluster.crash("node2")
        with pytest.raises(ValueError, match="advance"):
            cluster.advance(-1)
        with pytest.raises(TypeError):
            cluster.wait_until(lambda: asyncio.sleep(0, False))
        with pytest.raises(ConfigError, match=r"cluster\.config"):
            Election({**cluster.config("node1")})
        with pytest.raises(RuntimeError):
            Election(cluster.config("node1")).start()
        assert cluster.elect("node1") == 1
    with pytest.raises(RuntimeError):
        cluster.heal()


def test_edited_spec_has_its_inputs_outputs_and_hand_over(package):
    testing = importlib.import_module(f"{package.__name__}.testing")
    settings = {"given": {"weight": dict.fromkeys(NAMES, 2)}, "handover": "1 min"}

    async def run():
        async with testing.AsyncCluster(3, settings, timeout=TIMEOUT_SECONDS) as cluster:
            old, new = (package.AsyncElection(cluster.config(name)) for name in NAMES[:2])
            async with old, new:
                token = await cluster.elect("node1")
                electing = asyncio.create_task(cluster.elect("node2"))
                await old.wait_for(lambda now: now.outputs.heir == "node2")
                assert await old.inputs.drained(token, 2**40) and await electing
                assert await new.inputs.advance(3)
                assert (before := new.snapshot()).outputs.resume_at == 2**40
                await cluster.crash("node2")
                with pytest.raises(NotParticipatingError):
                    await new.inputs.advance(1)
                await cluster.restart("node2")
                after = new.snapshot()
                assert (after.outputs.position, after.outputs.mode) == (6, "idle") and after.run_id != before.run_id

    asyncio.run(run())


@pytest.mark.parametrize(
    ("spec", "names"),
    [(spec, NAMES) for spec in ("raft", "prevote", "production_members")]
    + [("lease", ("client1", "client2", "lock_service1"))],
)
def test_each_node_of_a_built_in_spec_can_be_elected(spec, names, tmp_path, monkeypatch):
    write_package(ROOT / f"spec/protocols/{spec}.elect", tmp_path / f"tested_{spec}")
    monkeypatch.syspath_prepend(tmp_path)
    with importlib.import_module(f"tested_{spec}.testing").Cluster(names, timeout=0) as cluster:
        tokens = [cluster.elect(name) for name in names[:2] * 2]
    assert tokens == sorted(set(tokens))


@pytest.mark.parametrize("bootstrap", ["all", "command"])
@pytest.mark.parametrize(("floor", "lowest"), [(1000, 1001), ("clock", 10**15)])
def test_settings_of_the_first_start_apply(bootstrap, floor, lowest):
    settings = {"bootstrap": bootstrap, "tokens-above": floor}
    with Cluster(3, settings, timeout=0) as cluster, Election(cluster.config("node1")) as election:
        assert (election.snapshot().unavailable is None) == (bootstrap != "command")
        cluster.crash("node3")
        assert cluster.elect("node1") >= lowest


def test_wait_of_an_election_runs_init():
    async def watch(config):
        async with AsyncElection(config) as election, asyncio.timeout(TIMEOUT_SECONDS):
            return await anext(now async for now in election.watch() if now.unavailable is None)

    with Cluster(3, {"bootstrap": "command"}, timeout=0) as cluster:
        assert asyncio.run(watch(cluster.config("node1"))).leader is None
    with Cluster(3, {"bootstrap": "command"}, timeout=0) as cluster, Election(cluster.config("node1")) as election:
        assert election.wait_for(timeout=TIMEOUT_SECONDS).leader is None
        assert cluster.elect("node1") == election.token()


def test_input_runs_init():
    async def transfer(config):
        async with AsyncElection(config) as election:
            return await election.inputs.transfer("node2")

    with Cluster(3, {"bootstrap": "command"}, timeout=0) as cluster:
        assert asyncio.run(transfer(cluster.config("node1"))) is False
    for call in (lambda own: own.inputs.transfer("node2"), lambda own: own.call(lambda node: node.ask("transfer", 1))):
        with Cluster(3, {"bootstrap": "command"}, timeout=0) as cluster, Election(cluster.config("node1")) as election:
            assert call(election) is False
            assert election.snapshot().unavailable is None


def test_node_rejoins_after_a_lost_disk_only_with_every_member():
    with Cluster(3, {"bootstrap": "all"}, timeout=0) as cluster:
        first = cluster.elect("node1")
        cluster.lose_disk("node1")
        cluster.pause("node3")
        with Election(cluster.config("node1")) as election:
            cluster.advance(3)
            assert election.call(Node.status).rejoining.waiting_for == ("node3",)
            cluster.resume("node3")
            assert cluster.elect("node1") > first


@pytest.mark.parametrize("bootstrap", ["all", "command"])
def test_cluster_that_loses_all_disks_starts_again_unless_it_needs_init(bootstrap):
    with Cluster(3, {"bootstrap": bootstrap}, timeout=0) as cluster:
        assert cluster.elect("node1") < 100
        for change in (cluster.lose_disk, cluster.restart):
            for name in cluster.names:
                change(name)
        with pytest.raises(TimeoutError, match="`init`") if bootstrap == "command" else contextlib.nullcontext():
            assert cluster.elect("node2") > 10**15


def test_leader_whose_disk_hangs_gives_way_until_it_recovers():
    with Cluster(timeout=0) as cluster, Election(cluster.config("node1")) as election:
        cluster.elect("node1")
        with pytest.raises(ValueError, match="write"):
            cluster.slow_disk("node1", -1)
        cluster.slow_disk("node1", 3600)
        cluster.wait_until(lambda: election.snapshot().unavailable)
        assert cluster.wait_for_leader() != "node1"
        cluster.slow_disk("node1", 0)
        assert cluster.elect("node1") == election.token()


def test_settings_that_need_ports_or_files_are_named(caplog, tmp_path):
    with Cluster(3, {"http": "127.0.0.1:1", "trace": str(tmp_path / "{node}")}, timeout=0) as cluster:
        assert cluster.elect("node1") == 1
    assert "`http`, `trace`" in caplog.text and not list(tmp_path.iterdir())
