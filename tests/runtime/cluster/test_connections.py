"""Clusters whose connections go silent, work in one direction, or come from the wrong machine."""

import asyncio
import contextlib
import socket

import pytest

from oneleader import AsyncElection
from oneleader.runtime.cli.main import main
from oneleader.runtime.transport.addresses import parse_address
from oneleader.runtime.transport.peer_connections import NEWS_SECONDS
from tests.runtime.cluster.runbook_support import HOST_NAMES, NUMBERED, wait_for
from tests.support.proxy import Proxy

pytestmark = pytest.mark.slow


def list_unready(hosts):
    return [name for name, node in hosts.nodes.items() if not node.assess_readiness().ready]


@contextlib.asynccontextmanager
async def start_behind_proxies(hosts):
    async with contextlib.AsyncExitStack() as stack:
        places = {name: hosts.create_address() for name in NUMBERED[:3]}
        proxies = {name: await stack.enter_async_context(Proxy(parse_address(at))) for name, at in places.items()}
        stack.push_async_callback(lambda: hosts.stop(*hosts.nodes))
        hosts.config["members"] = {name: str(proxy.address) for name, proxy in proxies.items()}
        for name, place in places.items():
            hosts.configure(name, listen=place)
        await hosts.start("node1", "node2", "node3")
        await hosts.settle()
        yield proxies


def test_cluster_recovers_when_all_connections_go_silent(follow):
    async def procedure(hosts):
        async with start_behind_proxies(hosts) as proxies:
            token, silent_at = hosts.list_tokens()[-1], asyncio.get_running_loop().time()
            for proxy in proxies.values():
                proxy.silence()
            await wait_for(lambda: all(hosts.nodes[name].transport.stats.reconnects == 2 for name in NUMBERED[:2]))
            assert asyncio.get_running_loop().time() - silent_at < 3
            await hosts.wait_for_leader(above=token)

    follow(procedure)


@pytest.mark.parametrize("successor", ["restarted", "replaced"])
def test_node_returns_while_a_proxy_holds_an_unanswered_connection_to_it(follow, successor):
    async def procedure(hosts):
        async with start_behind_proxies(hosts) as proxies:
            for proxy in proxies.values():
                proxy.silence()
            await wait_for(lambda: all(hosts.nodes[name].transport.stats.reconnects == 2 for name in NUMBERED[:2]))
            proxies["node3"].silence()
            await (hosts.wipe if successor == "replaced" else hosts.stop)("node3")
            await hosts.start("node3")
            await wait_for(lambda: not list_unready(hosts))
            await hosts.settle()

    follow(procedure)


@pytest.mark.parametrize("names", [NUMBERED, HOST_NAMES], ids=["numbers", "hosts"])
def test_leading_founder_is_replaced_by_a_node_that_does_not_list_it(follow, names):
    async def procedure(hosts):
        leader, *others = await hosts.found(names[:3])
        del hosts.config["members"][leader]
        assert await hosts.run("members", others[0], "replace", leader, names[3], await hosts.prepare(names[3])) == 0
        await hosts.stop(leader)
        await hosts.settle()
        await wait_for(lambda: set(hosts.nodes[names[3]].status().connected) == set(others))

    follow(procedure, "production_members")


@pytest.mark.parametrize("fault", ["is not called", "has no link with the other", "cannot call the leader"])
def test_only_the_follower_that_lacks_a_connection_is_not_ready(follow, fault):
    async def procedure(hosts):
        leader, other, restarted = await hosts.found()
        await hosts.stop(restarted)
        if fault != "cannot call the leader":
            hosts.assign_address(restarted)
            hosts.nodes[leader].reload_addresses(hosts.config["members"])
        wrong = {"has no link with the other": [other], "cannot call the leader": [leader]}.get(fault, [])
        hosts.configure(restarted, members=hosts.config["members"] | dict.fromkeys(wrong, hosts.create_address()))
        await hosts.start(restarted)
        await asyncio.sleep(NEWS_SECONDS + 0.5)
        assert hosts.nodes[restarted].status().leader.node == leader
        assert list_unready(hosts) == ([other, restarted] if other in wrong else [restarted])
        for node in hosts.nodes.values():
            node.reload_addresses(hosts.config["members"])
        await hosts.settle()

    follow(procedure)


def test_dead_follower_leaves_the_others_ready(follow):
    async def procedure(hosts):
        _, _, dead = await hosts.found()
        await asyncio.sleep(1)  # The leader has reported its link with that node.
        await hosts.stop(dead)
        for _ in range(50):
            assert not list_unready(hosts)
            await asyncio.sleep(NEWS_SECONDS / 40)

    follow(procedure)


def test_replaced_machine_does_not_displace_its_replacement(follow, caplog):
    async def procedure(hosts):
        leader, other, replaced = await hosts.found()
        await hosts.stop(replaced)
        hosts.configure("old", node=replaced)
        hosts.assign_address(replaced)
        hosts.configure(replaced, state=str(hosts.directory / "replacement.state"))
        await hosts.start(replaced)
        for name in (leader, other):
            hosts.nodes[name].reload_addresses(hosts.config["members"])
        await hosts.settle()
        await hosts.start("old")
        await hosts.stop(other)
        old = hosts.nodes["old"]
        await wait_for(
            lambda: old.transport.stats.reconnects > 5 and "another process" in old.status().rejoining.reason
        )
        assert (hosts.nodes[leader].transport.stats.replaced, len(hosts.list_tokens())) == (0, 1)
        assert list_unready(hosts) == ["old"]
        assert "caller_superseded" in caplog.text

    follow(procedure)


@pytest.mark.parametrize(
    ("peer", "extra", "warns"),
    [("192.0.2.2", "", True), ("127.0.0.1", "", False), ("192.0.2.2", 'listen = "127.0.0.1:7000"', False)],
)
def test_check_warns_if_only_the_own_name_resolves_to_loopback(peer, extra, warns, tmp_path, monkeypatch, caplog):
    records, look_up = {"a.test": "127.0.1.1", "b.test": peer}, socket.getaddrinfo
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda host, *rest, **named: look_up(records.get(host, host), *rest, **named)
    )
    (config := tmp_path / "node.toml").write_text(
        f'cluster = "c"\nnode = "a"\nstate = "{tmp_path}/state"\nmembers = ["a=a.test:7000", "b=b.test:7000"]\n{extra}'
    )
    assert main(AsyncElection.processes, ["--check", str(config)]) == 0
    assert ('listen = "0.0.0.0:7000"' in caplog.text) == warns
