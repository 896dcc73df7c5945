"""An edit of `production` with every kind of input and output, and a hand-over that waits for the application."""

import asyncio
import contextlib
from pathlib import Path

from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT
from tests.support.ports import free_ports
from tests.support.waiting import TIMEOUT_SECONDS

NAMES = ("node1", "node2", "node3")
VARIABLES = """type place = (offset: nat, owner: node?)

process node:
    given weight: int 1..3
    durable output position: nat = 0
    durable output beats: nat = 0
    output healthy: set of node = {}
    output mode: idle | busy = idle
    output marks: map from node to nat = 0
    output last_place: place = (0, none)
"""
INPUTS = """
input flushed(p: nat) if p > position:
    position := p

input advance(amount: nat):
    mode := busy
    position := position + amount * weight

input report(peers: set of node, where: place, class: idle | busy):
    healthy := peers
    last_place := where
    mode := class
    marks[self] := where.offset
"""


def write_spec(directory):
    text = (ROOT / "docs/examples/consumer/clean_handover.elect").read_text().partition("\nsafety ")[0]
    text = text.replace("    content := true\n", "    content := true\n    beats := beats + min(position, 1)\n")
    (path := directory / "service.elect").write_text(text.replace("process node:\n", VARIABLES) + INPUTS)
    return path


def write_package(spec: Path, directory: Path, support: RuntimeSupport | None = None) -> None:
    """Generate a package without the proofs, which other tests cover."""
    directory.mkdir()
    for module in generate_package(load(spec)[0], support=support or RuntimeSupport("")):
        (directory / module.name).write_text(module.text)


def make_config(directory, size=3, **settings):
    members = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(size), strict=False)}
    given = {"weight": dict.fromkeys(members, 1)}
    config = {"cluster": "test", "state": f"{directory}/{{node}}.state", "members": members, "given": given}
    return config | {"bootstrap": "disposable", **settings}


@contextlib.asynccontextmanager
async def open_cluster(package, config):
    """Yield the election of the leader, and all elections by name."""
    async with asyncio.timeout(TIMEOUT_SECONDS), contextlib.AsyncExitStack() as stack:
        elections = {
            name: await stack.enter_async_context(package.AsyncElection(config, node=name))
            for name in config["members"]
        }
        for election in elections.values():
            leader = (await election.wait_for(lambda now: now.leader)).leader
        try:
            yield elections[leader], elections
        finally:
            for election in elections.values():
                if election.node is not None:
                    election.node.handover.limit_seconds = 0
