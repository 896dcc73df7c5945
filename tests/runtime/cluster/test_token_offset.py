"""The tokens of every built-in spec rise after a second `init`, by an offset if the spec has no term to raise."""

import asyncio
import contextlib
import itertools
import time

import pytest
from msgspec.structs import replace

from oneleader.codegen.python.in_memory import load_modules
from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.rejoin import bootstrap
from oneleader.runtime.hosting.services.founding import InitFailedError, found_cluster
from oneleader.runtime.persistence.database import OFFSET_ROW, connect, read_state
from oneleader.runtime.testing.cluster import BaseCluster
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs
from tests.runtime.cluster.runbook_support import NUMBERED, generate_files, wait_for

pytestmark = pytest.mark.slow

WITHOUT_INIT = ("bully_timed", "redlock", "ring")
"""These have no durable state."""
ASKING_FOR_A_NUMBER = ("raft_log",)
IN_THE_GATE = ("lease", "lock_service", "paxos")
STARTERS = {
    "job_claim": [("fire", False)],
    "lock_service": [("want_lock",)],
    "redis_sentinel": [("ask_again",)],
    "zookeeper_epochs": [("lead",), ("follow",)],
}
"""The inputs without which nobody leads. The first node calls the first one, and the other nodes the last."""


@contextlib.contextmanager
def open_cluster(spec, **settings):
    """Yield a function that opens a new cluster with empty disks, and runs `init` on all of its nodes at once."""
    protocol, files = generate_files(spec, None)
    counts = {kind.name: 3 if kind.name == protocol.leader.kind else 1 for kind in protocol.kinds}
    names = [f"{kind}{number + 1}" for kind, count in counts.items() for number in range(count)]
    with load_modules(protocol, files) as modules:
        kinds = {kind: module.PROCESS for kind, module in modules.items()}
        settings |= {"bootstrap": "command", "actions": [name for kind in kinds.values() for name in kind.actions]}
        if spec == "job_claim":  # Its store would remove the slot before anyone has claimed it.
            settings["actions"] = []
        if spec == "priority":
            settings["given"] = {"priority": dict.fromkeys(names, 1)}
        yield lambda: type("Cluster", (BaseCluster,), {"processes": kinds})(names, settings)


@pytest.fixture(autouse=True)
def deployed_defaults(monkeypatch):
    monkeypatch.setattr("oneleader.runtime.testing.simulation.choose_founding_keys", lambda _: {})


def list_nodes(cluster):
    return list(cluster._simulation._nodes.values())


def wait_for_token(cluster, spec):
    cluster.advance(0.1)
    leaders = [node for node in list_nodes(cluster) if STARTERS.get(spec, [("",)])[0][0] in node.replica.process.inputs]
    for index, node in reversed(list(enumerate(leaders))):
        node.run(lambda node=node, index=index: node.replica.ask(*STARTERS[spec][-bool(index)]))
    return cluster.wait_until(lambda: [token for node in list_nodes(cluster) if (token := node.token()) is not None])[0]


@pytest.mark.parametrize(
    "spec",
    [
        pytest.param(name, marks=() if name in IN_THE_GATE else pytest.mark.exhaustive)
        for name in list_builtin_specs(PROTOCOLS)
        if name not in WITHOUT_INIT
    ],
)
def test_tokens_rise_after_a_second_init(spec):
    with open_cluster(spec) as create, create() as cluster:
        assert any(node.settings.lacks_floor for node in list_nodes(cluster)) == (spec in ASKING_FOR_A_NUMBER)
        first = wait_for_token(cluster, spec)
    lowest = first if spec in ASKING_FOR_A_NUMBER else time.time_ns() // 1000
    keys = {"tokens-above": first} if spec in ASKING_FOR_A_NUMBER else {}
    with open_cluster(spec, **keys) as create, create() as cluster:
        assert first <= lowest < wait_for_token(cluster, spec) < time.time_ns() // 1000 + 1000
        assert len({node.replica.token_offset for node in list_nodes(cluster)}) == 1


@pytest.mark.parametrize("spec", IN_THE_GATE)
def test_configured_number_is_the_floor_even_after_all_nodes_restart(spec):
    with open_cluster(spec, **{"tokens-above": 500}) as create, create() as cluster:
        first = wait_for_token(cluster, spec)
        for change, name in itertools.product((cluster.crash, cluster.restart), cluster.names):
            change(name)
        cluster.advance(30 if spec == "lock_service" else 0)  # The service waits out the lease of the first holder.
        assert 500 < first <= wait_for_token(cluster, spec) < 600


def test_client_without_state_never_passes_on_an_offset(monkeypatch):
    announcers = set()
    list_greetings = Admission.list_greetings

    def record(admission):
        if notes := list_greetings(admission):
            announcers.add(admission._settings.me.kind)
        return notes

    monkeypatch.setattr(Admission, "list_greetings", record)
    with open_cluster("lock_service") as create, create() as cluster:
        wait_for_token(cluster, "lock_service")
        for change in (cluster.crash, cluster.restart):
            change("client2")
        cluster.advance(5)
        (offset,) = {node.replica.token_offset for node in list_nodes(cluster)}
    assert (offset > 0, bool(announcers), "client" in announcers) == (True, True, False)


def test_member_of_the_previous_release_keeps_a_cluster_from_getting_an_offset(monkeypatch):
    def receive_without_time(census, peer, report, nonce, receive=bootstrap.receive):
        return receive(census, peer, replace(report, time=None), nonce)

    monkeypatch.setattr(bootstrap, "receive", receive_without_time)
    with open_cluster("paxos") as create, create() as cluster:
        cluster.advance(5)
        assert all(node.replica.is_suspended for node in list_nodes(cluster))


async def start_waiting(hosts, names=NUMBERED[:3], **keys):
    members = {name: hosts.create_address() for name in names}
    hosts.config |= {"bootstrap": "command", "exclusive": False, "members": members, **keys}
    hosts.configure(*names)
    await hosts.start(*names)


@pytest.mark.parametrize("spec", ["paxos", "raft"])
@pytest.mark.parametrize("floors", [(0, 0, 500), (0, 500, 0), (500, 0, 0)])
def test_simultaneous_inits_agree_and_succeed_only_if_their_floor_applies(follow, spec, floors):
    async def procedure(hosts):
        await start_waiting(hosts, **{"tokens-above": 0})
        nodes = list(hosts.nodes.values())
        commands = (found_cluster(node, print, floor) for node, floor in zip(nodes, floors, strict=True))
        results = await asyncio.gather(*commands, return_exceptions=True)
        await wait_for(hosts.list_tokens)
        assert len({(node.replica.token_offset, node.admission._founding.floor) for node in nodes}) == 1
        for result, floor in zip(results, floors, strict=True):
            assert isinstance(result, str if hosts.list_tokens()[0] > floor else InitFailedError)

    follow(procedure, spec)


@pytest.mark.parametrize("spec", ["paxos", "raft"])
def test_later_init_fails_if_the_tokens_are_below_its_floor(follow, spec):
    async def procedure(hosts):
        await start_waiting(hosts, **{"tokens-above": 0})
        floors = ("500", "0", "500", "9000")
        assert [await hosts.run("init", "node2", "--tokens-above", floor) for floor in floors] == [0, 0, 0, 1]
        await wait_for(hosts.list_tokens)
        assert 500 < hosts.list_tokens()[0] < 600

    follow(procedure, spec)


def test_client_forgets_the_offset_of_a_former_cluster():
    with open_cluster("lock_service", **{"tokens-above": 0}) as create, create() as cluster:
        client = next(node for node in list_nodes(cluster) if node.settings.me.kind == "client")
        client.run(lambda: client.admission._set_offset(10**15))
        for change in (cluster.crash, cluster.restart):
            change(str(client.settings.me))
        cluster.advance(5)
        assert {node.replica.token_offset for node in list_nodes(cluster)} == {0}


@pytest.mark.parametrize(("keys", "formats"), [({}, (4, True)), ({"tokens-above": 0}, (2, False))])
def test_only_a_state_with_an_offset_has_a_format_that_the_previous_release_refuses(follow, keys, formats):
    async def procedure(hosts):
        await start_waiting(hosts, names := NUMBERED[:3], **keys)
        assert await hosts.run("init", "node2") == 0
        await wait_for(hosts.list_tokens)
        await hosts.stop(*names)
        path = hosts.directory / "node3.state"
        with contextlib.closing(connect(path, is_locked=False)) as connection:
            (version,) = connection.execute("PRAGMA user_version").fetchone()
            assert (version, OFFSET_ROW in read_state(path, connection)[1]) == formats
        await hosts.start(*names)
        await wait_for(lambda: hosts.list_tokens()[1:])

    follow(procedure, "paxos")
