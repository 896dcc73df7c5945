"""Helpers for the tests of nodes that have to stay out of elections."""

from dataclasses import replace
from http import HTTPStatus
from typing import ClassVar

from oneleader import AsyncElection
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.hosting.http import _check_health
from tests.support.waiting import eventually_async


class ElectionWithoutRejoining(AsyncElection):
    processes: ClassVar = {"node": replace(PROCESS, rejoining=None, shifts_terms=False)}


def use_host_names(cluster):
    cluster.config["members"] = {f"web-{n}": address for n, address in enumerate(cluster.config["members"].values())}
    cluster.names = list(cluster.config["members"])


def list_first(cluster, count):
    return dict(list(cluster.config["members"].items())[:count])


async def wipe(cluster, directory, *names):
    """Stop the nodes that are running, and delete their state files."""
    for name in names:
        if name in cluster.nodes:
            await cluster.stop(name)
        for path in directory.glob(f"{name}.state*"):
            path.unlink()


async def wait_until_all_follow(cluster, above=0):
    """Return the leader and its token, once every running node has stored that term."""
    leader, token = await cluster.wait_for_leader(above)
    await eventually_async(lambda: all(node.replica.state.term >= token for node in cluster.nodes.values()))
    return leader, token


async def wait_for_failure(node, text):
    await eventually_async(lambda: text in (node.status().failure or ""), f"a failure with {text!r}")
    assert node.replica.is_suspended
    assert not node.status().readiness.ready
    assert _check_health(node)[0] == HTTPStatus.OK


async def wait_for_dials(node, count=3):
    """Wait until `node` has made `count` further unsuccessful attempts to connect."""

    def count_attempts():
        stats = node.transport.stats
        return stats.failed_dials + sum(stats.refused_by_peer.values())

    before = count_attempts()
    await eventually_async(lambda: count_attempts() >= before + count)
