"""The procedures of "Operate a cluster" and "Change a cluster's members or protocol", step by step.

`follow` asserts for each that no blocks overlapped and that the tokens rose. `tests/released` has the procedures that
need the previous release.
"""

import asyncio
from concurrent.futures import Future
from functools import partial

import pytest

from oneleader.runtime.cli.main import main
from oneleader.runtime.cluster.wanted_members import WantedMembersReconciler
from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.node.lifecycle.node_disk import NodeDisk
from oneleader.runtime.persistence.storage import ForeignStateError
from tests.runtime.cluster import runbook_support
from tests.runtime.cluster.runbook_support import HOST_NAMES, NUMBERED, wait_for

pytestmark = pytest.mark.slow

with_each_spec = pytest.mark.parametrize("spec", [None, "production_members"], ids=["fixed", "changing"])
with_each_naming = pytest.mark.parametrize("names", [NUMBERED, HOST_NAMES], ids=["numbers", "hosts"])


@with_each_spec
def test_restart_nodes(follow, spec):
    async def procedure(hosts):
        await hosts.found()
        await hosts.restart_in_turn()
        assert len(hosts.list_tokens()) == 2

    follow(procedure, spec)


@with_each_spec
def test_move_the_leader(follow, spec):
    async def procedure(hosts):
        first, second, third = await hosts.found(HOST_NAMES[:3])
        for asked, target in ((first, second), (first, third), (first, first), (second, first)):
            assert await hosts.run("move-leader", asked, target) == 0
            assert await hosts.settle() == target
        assert len(hosts.list_tokens()) == 4

    follow(procedure, spec)


def test_turn_on_one_leader_at_a_time(follow):
    async def procedure(hosts):
        hosts.config["exclusive"] = False
        await hosts.found()
        hosts.config["exclusive"] = True
        await hosts.restart_in_turn()
        await wait_for(lambda: all(node.status().exclusive.in_force for node in hosts.nodes.values()))

    follow(procedure)


@pytest.mark.parametrize(("spec", "keeps_disk"), [(None, True), (None, False), ("production_members", True)])
def test_move_a_node_to_another_host(follow, spec, keeps_disk):
    async def procedure(hosts):
        leader, other, moved = await hosts.found()
        await (hosts.stop if keeps_disk else hosts.wipe)(moved)
        hosts.assign_address(moved)
        hosts.configure(leader, other, moved)
        await hosts.start(moved)
        await wait_for(lambda: hosts.nodes[moved].assess_readiness().reason.count(f"is not calling {moved}") == 2)
        for name in (leader, other):
            assert await hosts.run("reload", name) == 0
        await hosts.settle()
        assert len(hosts.list_tokens()) == 1
        await hosts.stop(leader)
        await hosts.settle()

    follow(procedure, spec)


@with_each_spec
def test_reload_reports_what_it_could_not_apply(follow, spec, monkeypatch):
    monkeypatch.setattr("oneleader.runtime.hosting.services.reloading.MOVE_WAIT_SECONDS", 0.2)

    async def procedure(hosts):
        leader, other, _ = await hosts.found()
        before = dict(hosts.nodes[leader].settings.addresses)
        hosts.assign_address(leader if spec is None else other)
        hosts.configure(leader)
        assert await hosts.run("reload", leader) == 1
        hosts.configure(leader, members={leader: "no port"})
        assert await hosts.run("reload", leader) == 2
        assert hosts.nodes[leader].settings.addresses == before

    follow(procedure, spec)


def test_replace_a_machine_of_an_edited_spec(follow):
    timer = "    timer heartbeat: 60 ms\n"
    additions = "    given zone: int 1..3\n    durable jobs: nat = 0\ninput count():\n    jobs := jobs + zone\n"

    async def procedure(hosts):
        hosts.config["given"] = {"zone": dict.fromkeys(NUMBERED[:3], 2)}
        leader, other, dead = await hosts.found()
        assert hosts.nodes[dead].ask("count")
        await hosts.wipe(dead)
        await hosts.prepare(dead)
        for name in (leader, other):
            hosts.nodes[name].reload_addresses(hosts.config["members"])
        await hosts.settle()
        assert await hosts.run("move-leader", other, dead) == 0
        assert (await hosts.settle(), len(hosts.list_tokens())) == (dead, 2)

    follow(procedure, ((timer, timer + additions),))


def test_recover_from_a_lost_disk(follow):
    async def procedure(hosts):
        leader, _, lost = await hosts.found()
        await hosts.wipe(lost)
        await hosts.start(lost)
        await hosts.settle()
        assert len(hosts.list_tokens()) == 1
        await hosts.stop(leader)
        await hosts.settle()

    follow(procedure)


@pytest.mark.parametrize("size", [3, 5], ids=["after-losses", "with-more-nodes"])
def test_start_over(follow, size):
    async def procedure(hosts):
        hosts.config["tokens-above"] = 0
        await hosts.wipe(*await hosts.found())
        hosts.config["tokens-above"] = floor = hosts.list_tokens()[-1] + 1_000_000
        await hosts.found(NUMBERED[:size])
        assert hosts.list_tokens()[-1] > floor

    follow(procedure)


@pytest.mark.parametrize("floor", [1_000_000, "clock"])
def test_start_over_with_changing_members(follow, floor):
    async def procedure(hosts):
        hosts.config["tokens-above"] = 0
        await hosts.wipe(*await hosts.found())
        hosts.config["tokens-above"] = floor
        leader, *_ = await hosts.found(NUMBERED[3:6])
        tokens = hosts.list_tokens()
        assert tokens[-1] > 1_000_000
        assert await hosts.run("members", leader, "add", "node7", await hosts.prepare("node7")) == 0
        await hosts.settle()
        assert hosts.list_tokens() == tokens

    follow(procedure, "production_members")


def test_correct_a_mistyped_cluster_name(follow):
    async def procedure(hosts):
        for name in NUMBERED[:3]:
            hosts.assign_address(name)
        hosts.configure("node1", "node2")
        hosts.configure("node3", cluster="tset")
        await hosts.start(*NUMBERED[:3])
        await wait_for(lambda: hosts.nodes["node1"].status().failure)
        await hosts.stop("node3")
        hosts.configure("node3")
        with pytest.raises(ForeignStateError):
            await hosts.start("node3")
        await hosts.wipe("node3")
        await hosts.start("node3")
        await hosts.settle()

    follow(procedure)


@with_each_naming
def test_add_replace_move_and_remove_members(follow, names):
    async def procedure(hosts):
        files = {"certificate": "{node}.pem", "key": "{node}.key", "authority": "authority.pem"}
        hosts.config["tls"] = {key: f"{hosts.directory}/{file}" for key, file in files.items()}
        leader, lost, other = await hosts.found(names[:3])
        assert await hosts.run("members", other, "add", names[3], await hosts.prepare(names[3])) == 0
        await hosts.wipe(lost)
        address = hosts.config["members"][names[4]] = hosts.config["members"].pop(lost)
        hosts.configure(names[4])
        await hosts.start(names[4])
        for host in (other, leader):  # A command can be repeated.
            assert await hosts.run("members", host, "replace", lost, names[4], address) == 0
        await hosts.stop(names[3])
        assert await hosts.run("members", other, "add", names[3], await hosts.prepare(names[3])) == 0
        await hosts.settle()
        for host in (other, leader):
            assert await hosts.run("members", host, "remove", other) == 0
        assert await hosts.run("members", leader, "add", names[5], await hosts.prepare(names[5])) == 0
        await hosts.settle()
        assert len(hosts.list_tokens()) == 1
        assert await hosts.run("members", leader, "remove", leader) == 0
        status = hosts.nodes[await hosts.settle()].status()
        assert (set(status.state["members"]), status.exclusive.in_force) == (set(names[3:6]), True)
        assert {hosts.nodes[name].status().leader.node for name in names[3:6]} == {status.node}

    follow(procedure, "production_members")


@with_each_naming
def test_change_members_through_the_configuration_file(follow, names):
    async def procedure(hosts):
        leader, other, leaving = await hosts.found(names[:3])
        await hosts.prepare(names[3])
        hosts.configure(other, **{"wanted-members": [leader, other, names[3]]})
        node = hosts.nodes[other]
        read = partial(load_settings, hosts.locate_config(other), hosts.processes)
        node.reloader.reconciler = WantedMembersReconciler(node.electorate, node.settings, read)
        assert await hosts.run("reload", other) == 0
        await wait_for(lambda: leaving not in node.status().connected)
        assert set(node.status().state["members"]) == {leader, other, names[3]}
        assert len(hosts.list_tokens()) == 1

    follow(procedure, "production_members")


def test_upgrade_to_another_spec_and_roll_back(follow):
    async def procedure(hosts):
        await hosts.found()
        for new, old in (("production", "raft"), ("raft", "production")):
            hosts.install(new, old)
            await hosts.restart_in_turn()
            assert {node.status().spec_identity for node in hosts.nodes.values()} == {hosts.processes["node"].spec[0]}

    follow(procedure, "raft")


@with_each_naming
def test_upgrade_with_a_full_cluster_restart(follow, names):
    async def procedure(hosts):
        hosts.config["tokens-above"] = 100
        founders = await hosts.found(names[:3])
        await hosts.stop(*founders)
        hosts.install("production_members", "production")
        hosts.config["founders"] = founders
        hosts.configure(*founders)
        await hosts.start(*founders)
        assert await hosts.run("members", await hosts.settle(), "add", names[3], await hosts.prepare(names[3])) == 0

    follow(procedure)


def test_commands_read_the_environment_of_a_statefulset(follow, monkeypatch):
    async def procedure(hosts):
        leader, successor, _ = await hosts.found(HOST_NAMES[:3])
        members = ",".join(f"{name}={address}" for name, address in hosts.config["members"].items())
        settings = hosts.config | {"node": successor, "members": members, "founders": ",".join(HOST_NAMES[:3])}
        for key, value in settings.items():
            monkeypatch.setenv(f"ONELEADER_{key.upper()}", value)
        for line in (["members"], ["move-leader", successor], ["members", "remove", leader]):
            assert await asyncio.to_thread(main, hosts.processes, line) == 0
        assert (await hosts.settle(), len(hosts.nodes[successor].list_members())) == (successor, 2)

    follow(procedure, "production_members")


BUSY_WRITE_SECONDS = 0.02
BUSY_PROCEDURES = {
    "restart": partial(test_restart_nodes, spec=None),
    "move-leader": partial(test_move_the_leader, spec="production_members"),
    "exclusive": test_turn_on_one_leader_at_a_time,
    "move-node": partial(test_move_a_node_to_another_host, spec=None, keeps_disk=False),
    "lost-disk": test_recover_from_a_lost_disk,
    "start-over": partial(test_start_over, size=3),
    "members": partial(test_add_replace_move_and_remove_members, names=NUMBERED),
    "wanted-members": partial(test_change_members_through_the_configuration_file, names=NUMBERED),
    "upgrade": test_upgrade_to_another_spec_and_roll_back,
    "full-restart": partial(test_upgrade_with_a_full_cluster_restart, names=NUMBERED),
}


@pytest.mark.gate_cases("lost-disk", "members")
@pytest.mark.parametrize("name", BUSY_PROCEDURES)
def test_procedure_under_steady_inputs(name, tmp_path_factory, monkeypatch):
    def write_slowly(disk, changed):
        def finish():
            writing.set_result(BUSY_WRITE_SECONDS)
            disk._end_write(writing)

        writing = Future()
        disk.storage.store(changed)
        asyncio.get_running_loop().call_later(BUSY_WRITE_SECONDS, finish)
        return writing

    monkeypatch.setattr(NodeDisk, "_start_write", write_slowly)  # On the idle clock, a write would take no time.
    BUSY_PROCEDURES[name](lambda steps, spec=None: runbook_support.follow(steps, tmp_path_factory, spec, is_busy=True))
