"""Run Oneleader and etcd clusters as real processes on loopback, and query their members for the leader."""

import asyncio
import contextlib
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from bench.support.measure import ROOT
from oneleader.generated.production.node import PROCESS

PACKAGE = "oneleader.generated.production"
STATUS_REQUEST = b"GET /status?seconds=0.001 HTTP/1.1\r\nHost: x\r\n\r\n"
"""A hand-over waits until the time in the leader's last answer has passed, so this limits it to a millisecond."""
ETCD_STATUS_REQUEST = b"POST /v3/maintenance/status HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}"
NO_CLEANUP, NOT_EXCLUSIVE = "no cleanup", "not exclusive"
MODES = {"": "", NO_CLEANUP: 'cleanup = "0 ms"\n', NOT_EXCLUSIVE: "exclusive = false\n"}
"""The settings of the lease layer that a cluster can be measured with."""
POLL_SECONDS = 0.02
"""The polling interval outside measurements."""
REQUEST_ERRORS = (OSError, EOFError, ValueError, KeyError, TimeoutError, asyncio.LimitOverrunError)


class NoLeaderError(Exception):
    """A cluster does not agree on a leader."""


class View(NamedTuple):
    """A member's status: its name, the leader that it reports, its term and whether it leads or follows.

    A Oneleader node reports itself once its leadership is confirmed. As a follower, it reports no leader.
    """

    me: str
    leader: str | None
    term: int
    settled: bool


class Timers(NamedTuple):
    """The bounds of the election timeout and the heartbeat interval, in milliseconds."""

    shortest: int
    longest: int
    heartbeat: int

    def __str__(self) -> str:
        return f"{self.shortest}-{self.longest}/{self.heartbeat}"


DEFAULT_TIMERS = Timers(
    round(1000 * PROCESS.timers["election"].shortest),
    round(1000 * PROCESS.timers["election"].longest),
    round(1000 * PROCESS.timers["heartbeat"].shortest),
)


@dataclass(frozen=True)
class System:
    """Describes how to run and query the members of a cluster.

    Member `i` uses the cluster's port number `2 * i` for peers and `2 * i + 1` for status requests. The `reach`
    argument of `command` returns the port at which one member reaches another.
    """

    label: str
    size: int
    longest: float
    """The longest election timeout, in seconds."""
    command: Callable[[Path, int, Sequence[int], Callable[[int, int], int]], list[str]]
    """Writes a member's files into its directory and returns its command line."""
    question: bytes
    read: Callable[[bytes], View]


# Oneleader ------------------------------------------------------------------------------------------------------------


def config_text(
    number: int,
    members: Sequence[str],
    folder: Path,
    http: str,
    timers: Timers,
    hints: bool = True,
    traced: bool = False,
    settings: str = "",
) -> str:
    """Return the configuration of node `number` (from 1), given all members' addresses and its directory."""
    named = "".join(f'node{each} = "{address}"\n' for each, address in enumerate(members, start=1))
    trace = f'trace = "{folder}/trace.ndjson"\n' if traced else ""
    return (
        f'cluster = "bench"\nnode = "node{number}"\nstate = "{folder}/state.db"\nhttp = "{http}"\n'
        f"hints = {'true' if hints else 'false'}\n{trace}{settings}[members]\n{named}[timers]\n"
        f'election = "{timers.shortest} ms .. {timers.longest} ms"\nheartbeat = "{timers.heartbeat} ms"\n'
    )


def node_command(config: Path) -> list[str]:
    return [sys.executable, "-m", PACKAGE, str(config)]


def parse_status(body: bytes) -> View:
    """Parse a node's response to /status."""
    status = json.loads(body)
    leads = status["token"] is not None
    settled = leads or status["state"]["role"] == "follower"
    return View(status["node"], status["node"] if leads else None, status["state"]["term"], settled)


def oneleader(size: int, timers: Timers, hints: bool = True, traced: bool = False, mode: str = "") -> System:
    """Describe a Oneleader cluster. `mode` is a key of `MODES`."""

    def command(folder: Path, me: int, ports: Sequence[int], reach: Callable[[int, int], int]) -> list[str]:
        members = [f"127.0.0.1:{ports[2 * me] if each == me else reach(me, each)}" for each in range(size)]
        http = f"127.0.0.1:{ports[2 * me + 1]}"
        file = folder / "node.toml"
        text = config_text(me + 1, members, folder, http, timers, hints, traced, MODES[mode])
        file.write_text(text, encoding="utf-8")
        return node_command(file)

    label = f"oneleader {timers}{'' if hints else ', no hints'}{mode and ', '}{mode}"
    return System(label, size, timers.longest / 1000, command, STATUS_REQUEST, parse_status)


# etcd -----------------------------------------------------------------------------------------------------------------


def parse_etcd_status(body: bytes) -> View:
    status = json.loads(body)
    leader = status.get("leader", "0")
    named = None if leader == "0" else str(leader)
    return View(str(status["header"]["member_id"]), named, int(status["header"]["raft_term"]), named is not None)


def etcd(size: int, heartbeat: int, election: int) -> System:
    """Describe an etcd cluster. etcd draws its timeouts between `election` and twice that value."""

    def command(folder: Path, me: int, ports: Sequence[int], reach: Callable[[int, int], int]) -> list[str]:
        peers = [f"http://127.0.0.1:{ports[2 * each] if each == me else reach(me, each)}" for each in range(size)]
        client = f"http://127.0.0.1:{ports[2 * me + 1]}"
        flags = {
            "name": f"n{me}",
            "data-dir": str(folder / "data"),
            "logger": "zap",
            "log-level": "error",
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "listen-peer-urls": peers[me],
            "initial-advertise-peer-urls": peers[me],
            "initial-cluster": ",".join(f"n{each}={url}" for each, url in enumerate(peers)),
            "initial-cluster-state": "new",
            "heartbeat-interval": str(heartbeat),
            "election-timeout": str(election),
        }
        return ["etcd", *(word for name, value in flags.items() for word in (f"--{name}", value))]

    return System(
        f"etcd {election}/{heartbeat}", size, 2 * election / 1000, command, ETCD_STATUS_REQUEST, parse_etcd_status
    )


def etcd_version() -> str | None:
    """Return the version of the installed etcd, or None."""
    with contextlib.suppress(OSError):
        output = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=False).stdout
        if match := re.search(r"etcd Version: (\S+)", output):
            return match[1]
    return None


# Running a cluster ----------------------------------------------------------------------------------------------------


async def read_http_body(reader: asyncio.StreamReader) -> bytes:
    """Read the body of an HTTP response. Raises EOFError or ValueError if it is truncated or malformed."""
    head = (await reader.readuntil(b"\r\n\r\n")).lower()
    if match := re.search(rb"content-length: *(\d+)", head):
        return await reader.readexactly(int(match[1]))
    body = b""
    while length := int(await reader.readline(), 16):
        body += (await reader.readexactly(length + 2))[:-2]
    await reader.readline()
    return body


@dataclass
class RunningCluster:
    """The processes of a cluster, numbered from 0."""

    system: System
    folder: Path
    ports: list[int]
    reach: Callable[[int, int], int]
    processes: dict[int, subprocess.Popen[bytes]] = field(default_factory=dict)
    names: dict[int, str] = field(default_factory=dict)
    """The name that each member has reported for itself."""
    _connections: dict[int, tuple[asyncio.StreamReader, asyncio.StreamWriter]] = field(default_factory=dict)

    @property
    def everyone(self) -> list[int]:
        return list(range(self.system.size))

    def start(self, member: int) -> None:
        folder = self.folder / f"{member}"
        folder.mkdir(exist_ok=True)
        command = self.system.command(folder, member, self.ports, self.reach)
        environment: Mapping[str, str] = {
            **os.environ,
            "PYTHONPATH": str(ROOT),
            "PYTHONDONTWRITEBYTECODE": "",
        }
        with (folder / "log").open("ab") as log:
            self.processes[member] = subprocess.Popen(
                command, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment
            )

    def signal(self, member: int, number: int) -> None:
        self.processes[member].send_signal(number)

    def restart(self, member: int) -> None:
        """Wait for a signalled member to exit, and start it again."""
        self.processes[member].wait(10)
        self.disconnect(member)
        self.start(member)

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
        for member in self.everyone:
            self.disconnect(member)

    async def view(self, member: int, seconds: float = 1.0) -> View | None:
        """Return a member's status, or None if it does not respond."""
        try:
            async with asyncio.timeout(seconds):
                if member not in self._connections:
                    self._connections[member] = await asyncio.open_connection("127.0.0.1", self.ports[2 * member + 1])
                reader, writer = self._connections[member]
                writer.write(self.system.question)
                view = self.system.read(await read_http_body(reader))
        except asyncio.CancelledError:
            self.disconnect(member)  # its response may still be in flight
            raise
        except REQUEST_ERRORS:
            self.disconnect(member)
            return None
        self.names[member] = view.me
        return view

    def disconnect(self, member: int) -> None:
        if (connection := self._connections.pop(member, None)) is not None:
            connection[1].transport.abort()

    async def wait_for_agreement(self, settle: float = 0.3, limit: float = 60.0) -> tuple[int, int]:
        """Return the leader and the term once all members have agreed on them for `settle` seconds.

        Raises NoLeaderError after `limit` seconds.
        """
        end, since, last = time.monotonic() + limit, time.monotonic(), None
        while time.monotonic() < end:
            views = [view for view in await asyncio.gather(*map(self.view, self.everyone)) if view is not None]
            named, terms = {view.leader for view in views} - {None}, {view.term for view in views}
            whole = len(views) == self.system.size and all(view.settled for view in views)
            now = (named.pop(), terms.pop()) if whole and len(named) == len(terms) == 1 else None
            if now is None or now != last:
                since, last = time.monotonic(), now
            elif time.monotonic() - since >= settle:
                return next(member for member, name in self.names.items() if name == now[0]), now[1]
            await asyncio.sleep(POLL_SECONDS)
        raise NoLeaderError(
            f"{self.system.label}, {self.system.size} nodes: no leader that all agree on in {limit:g} s"
        )


@contextlib.asynccontextmanager
async def start_cluster(
    system: System, folder: Path, ports: list[int], reach: Callable[[int, int], int] | None = None
) -> AsyncIterator[RunningCluster]:
    """Start all members of a cluster, and kill them on exit."""
    folder.mkdir(parents=True)
    cluster = RunningCluster(system, folder, ports, reach or (lambda _, to: ports[2 * to]))
    try:
        for member in cluster.everyone:
            cluster.start(member)
        yield cluster
    finally:
        cluster.close()
