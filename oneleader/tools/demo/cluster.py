"""Run the demo's nodes as local processes, poll their status, and inject faults into them."""

import asyncio
import contextlib
import errno
import json
import os
import random
import signal
import socket
import sys
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, assert_never

from oneleader.runtime.configuration.given import GivenValue
from oneleader.tools.demo import random_inputs
from oneleader.tools.demo.links import Link
from oneleader.tools.demo.script import Action, Verb

Condition = Literal["runs", "paused", "dead"]
ANSWER_SECONDS = 1.0
POLL_SECONDS = 0.05
FAILURE_EXIT_STATUSES = (1, 2)
"""The exit statuses of a node that failed or that rejected its configuration."""
NODE_PORTS = range(30_000, 32_768)
"""These ports are below the ephemeral range, so no other socket is given the port of a node that is stopped."""


type GivenTables = Mapping[str, Mapping[str, GivenValue]]
"""The value of each `given` constant for each node, as in a configuration file."""


class NodeStartError(Exception):
    """A node exited right after it started. The message quotes the last line of its log."""


@dataclass
class Member:
    """A node's process and its last reported status."""

    number: int
    name: str
    port: int
    http: int
    process: asyncio.subprocess.Process | None = None
    condition: Condition = "dead"
    status: dict[str, Any] | None = None
    sent: int = 0
    received: int = 0
    cut: bool = False
    signals: int = 0
    """The number of times that the node was paused or resumed."""

    @property
    def token(self) -> int | None:
        """The fencing token with which the node claims to lead, if any."""
        return None if self.status is None else self.status["token"]


@dataclass
class Cluster:
    """All nodes, numbered from 1, and the links between each pair."""

    package: Path
    members: dict[int, Member]
    keys: Mapping[str, object]
    """The top-level settings that the spec needs."""
    """Whether the configuration has to list the initial members."""
    links: dict[tuple[int, int], Link]
    given: GivenTables | None = None

    def leader(self) -> Member | None:
        """Return the running node that claims to lead with the highest token, if any."""
        leading = [
            member for member in self.members.values() if member.token is not None and member.condition == "runs"
        ]
        return max(leading, key=lambda member: member.token or 0, default=None)

    def resolve_targets(self, act: Action) -> list[int]:
        """Return the numbers of the nodes that `act` targets. The list is empty if it targets a missing leader."""
        if act.whom == "all":
            return list(self.members)
        if act.whom == "leader":
            leader = self.leader()
            return [] if leader is None else [leader.number]
        return [act.whom]

    async def apply(self, verb: Verb, number: int) -> bool:
        """Apply an action to a node, and return whether it had an effect. A dead node cannot be paused, for example."""
        member = self.members[number]
        match verb:
            case "kill":
                was_alive = member.process is not None
                await self.kill(number)
                return was_alive
            case "pause":
                return self._send_signal(number, signal.SIGSTOP, "runs", "paused")
            case "resume":
                return self._send_signal(number, signal.SIGCONT, "paused", "runs")
            case "restart":
                await self.kill(number)
                await self.start(number)
            case "cut":
                was_connected, member.cut = not member.cut, True
                for link in self._get_links(number):
                    link.sever()
                return was_connected
            case "heal":
                cut, member.cut = member.cut, False
                for (source, target), link in self.links.items():
                    if number in (source, target) and not (self.members[source].cut or self.members[target].cut):
                        await link.heal()
                return cut
            case _:
                assert_never(verb)
        return True

    async def start(self, number: int) -> None:
        """Start a node. Its log is written next to its configuration."""
        member = self.members[number]
        for (_, to), link in self.links.items():
            if to == number:
                await link.open()
        with (self.package.parent / f"{member.name}.log").open("ab") as log:
            member.process = await asyncio.create_subprocess_exec(
                sys.executable,
                "-P",
                random_inputs.__file__,
                self.package.name,
                f"{member.name}.toml",
                cwd=self.package.parent,
                env={**os.environ, "PYTHONPATH": str(self.package.parent)},
                stdin=asyncio.subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,  # only the demo receives Ctrl-C, and it then stops the nodes
            )
        member.condition = "runs"

    async def kill(self, number: int) -> None:
        """Kill a node with SIGKILL and stop listening at its address."""
        member = self.members[number]
        if member.process is not None:
            with contextlib.suppress(ProcessLookupError):
                member.process.kill()
            await member.process.wait()
        member.process, member.condition, member.status = None, "dead", None
        for (_, to), link in self.links.items():
            if to == number:
                await link.close()

    def _send_signal(self, number: int, sign: signal.Signals, before: Condition, after: Condition) -> bool:
        member = self.members[number]
        if member.process is None or member.condition != before:
            return False
        member.process.send_signal(sign)
        member.condition, member.status = after, None
        member.signals += 1
        return True

    def _get_links(self, number: int) -> Iterator[Link]:
        return (link for ends, link in self.links.items() if number in ends)

    async def watch(self, number: int) -> None:
        """Poll a node's status forever. Raise `NodeStartError` if it exits before it has reported one."""
        member = self.members[number]
        while True:
            process = member.process
            if process is not None and process.returncode in FAILURE_EXIT_STATUSES and member.status is None:
                log = (self.package.parent / f"{member.name}.log").read_text(encoding="utf-8", errors="replace")
                raise NodeStartError(f"{member.name} exited: {log.strip().splitlines()[-1]}")
            if process is not None and process.returncode is not None:
                await self.kill(number)
            if process is not None and member.condition == "runs":
                signals = member.signals
                body = await ask(member.http, "/status")
                # A response from before a pause does not reflect the node's state after it resumes.
                if body and member.process is process and member.signals == signals:
                    status = member.status = json.loads(body)
                    member.sent, member.received = sum(status["sent"].values()), sum(status["received"].values())
            await asyncio.sleep(POLL_SECONDS)


async def ask(port: int, path: str) -> str:
    """Return the body of a node's response to an HTTP GET, or an empty string if the request fails."""
    writer = None
    try:
        async with asyncio.timeout(ANSWER_SECONDS):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
            head, _, body = (await reader.read(-1)).partition(b"\r\n\r\n")
            return body.decode() if b" 200 " in head.partition(b"\r\n")[0] else ""
    except OSError, TimeoutError:
        return ""
    finally:
        if writer is not None:
            writer.transport.abort()


@contextlib.asynccontextmanager
async def run_cluster(
    package: Path, names: Sequence[str], keys: Mapping[str, object], given: GivenTables | None = None
) -> AsyncIterator[Cluster]:
    """Start a cluster of nodes from a generated package, and kill all of them when the context exits.

    Raises:
        OSError: A port, file or process cannot be created.
    """
    ports = find_free_ports(2 * len(names))
    size = len(names)
    members = {n: Member(n, name, ports[n - 1], ports[size + n - 1]) for n, name in enumerate(names, 1)}
    links = {
        (source, target): Link(members[target].port) for source in members for target in members if source != target
    }
    cluster = Cluster(package, members, keys, links, given)
    try:
        for link in links.values():
            await link.open()
        for member in members.values():
            text = _render_config(cluster, member)
            (package.parent / f"{member.name}.toml").write_text(text, encoding="utf-8")
        for number in members:
            await cluster.start(number)
        yield cluster
    finally:
        await asyncio.gather(*(cluster.kill(number) for number in members), return_exceptions=True)


def _render_config(cluster: Cluster, member: Member) -> str:
    """Return a node's TOML configuration, in which each peer's address is the node's own link to that peer."""
    lines = [
        'cluster = "demo"',
        f'node = "{member.name}"',
        'state = "{node}.state"',
        f'http = "127.0.0.1:{member.http}"',
    ]
    lines += [f"{key} = {json.dumps(value)}" for key, value in cluster.keys.items()]
    for constant, values in (cluster.given or {}).items():
        lines += [f"given.{constant}.{name} = {json.dumps(value)}" for name, value in values.items()]
    lines.append("[members]")
    for number, other in cluster.members.items():
        port = member.port if other is member else cluster.links[member.number, number].port
        lines.append(f'{other.name} = "127.0.0.1:{port}"')
    return "".join(f"{line}\n" for line in lines)


def find_free_ports(count: int) -> list[int]:
    """Return `count` unused local ports from `NODE_PORTS`.

    Raises:
        OSError: Too few ports are free.
    """
    ports: list[int] = []
    for port in random.Random().sample(NODE_PORTS, len(NODE_PORTS)):
        if len(ports) == count:
            return ports
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            ports.append(port)
    raise OSError(errno.EADDRINUSE, f"fewer than {count} ports from {NODE_PORTS[0]} to {NODE_PORTS[-1]} are free")
