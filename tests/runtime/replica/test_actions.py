"""Actions that a node runs by itself, and its advice about those that nothing runs."""

import asyncio

import pytest

from oneleader import api
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.node.api import open_node
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import cluster_of
from tests.support.ports import free_ports
from tests.support.waiting import eventually_async

SPEC = api.parse("""protocol requests
process node:
    ready: bool = false
    leads: bool = false
    count: nat = 0
    side: bool = false
input prepare(level: int 1..3) if level == 3 and not ready: ready := true
action stand if ready and not leads: leads := true
action tick if leads: count := count + 1
action left if side: side := false
action right if not side: side := true
leader if leads with token 1
""")
ME = Name("node", 0)


@pytest.fixture(scope="module")
def kinds():
    with load_modules(SPEC, {module.name: module.text for module in generate_package(SPEC)}) as modules:
        yield {"node": modules["node"].PROCESS}


def start_prepared(kinds, *actions):
    cluster = cluster_of(kinds, {"node": 1}, seed=1, actions=actions)
    cluster.run(1)
    assert not cluster.leaders()
    cluster.ask(ME, "prepare", 3)
    return cluster


def configure(kinds, tmp_path, **settings):
    members = [f"node1=127.0.0.1:{free_ports(1)[0]}"]
    return load_settings({"cluster": "c", "state": tmp_path / "state", "members": members, **settings}, kinds, "node1")


def test_listed_action_runs_as_soon_as_it_is_enabled(kinds):
    cluster = start_prepared(kinds, "stand")
    cluster.run(0.001)
    assert cluster.leaders() == {ME: 1}
    cluster.run(5)
    assert cluster.members[ME].replica.state.count == 0


def test_no_action_runs_by_default(kinds):
    cluster = start_prepared(kinds)
    cluster.run(5)
    assert not cluster.leaders()


def test_action_that_stays_enabled_is_repeated_after_a_pause(kinds):
    cluster = start_prepared(kinds, "stand", "tick")
    cluster.run(3)
    assert 6 <= cluster.members[ME].replica.state.count <= 11


def test_actions_that_enable_each_other_do_not_keep_the_loop_busy(kinds):
    cluster = cluster_of(kinds, {"node": 1}, seed=1, actions=("left", "right"))
    cluster.run(3)
    assert 3 <= cluster.members[ME].replica.counts.steps["left"] <= 6


def test_action_waits_while_the_disk_hangs(kinds):
    cluster = start_prepared(kinds, "stand")
    replica = cluster.members[ME].replica
    replica.away = True
    cluster.run(2)
    assert not cluster.leaders()
    replica.away = False
    cluster.run(1)
    assert cluster.leaders()


@pytest.mark.parametrize(("name", "message"), [("stands", "unknown action 'stands'"), ("prepare", "is an input")])
def test_only_actions_can_be_listed(kinds, tmp_path, name, message):
    with pytest.raises(ConfigError, match=message):
        configure(kinds, tmp_path, actions=[name])


def test_actions_come_from_an_environment_variable(kinds, monkeypatch):
    variables = {"CLUSTER": "c", "STATE": "state", "MEMBERS": "node1=127.0.0.1:1", "ACTIONS": "stand, tick"}
    for name, value in variables.items():
        monkeypatch.setenv(f"ONELEADER_{name}", value)
    assert load_settings(None, kinds, "node1").actions == ("stand", "tick")


def test_node_without_a_leader_names_what_nothing_requests(kinds, tmp_path):
    async def run():
        async with open_node(configure(kinds, tmp_path, actions=["left", "right"]), kinds["node"]) as node:
            assert "`prepare`" in node.announcer.explain_no_leader()
            node.ask("prepare", 3)
            assert 'actions = ["stand"]' in node.announcer.explain_no_leader()
        async with open_node(configure(kinds, tmp_path, actions=["stand"]), kinds["node"]) as node:
            node.ask("prepare", 3)
            await eventually_async(node.token)

    asyncio.run(run())
