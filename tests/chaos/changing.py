"""A chaos run in which an operator adds, removes, replaces and moves members, and nodes switch between two specs.

The hosts stay the same. A node that joins gets the next name, an empty disk and a configuration of its own. Now and
then, a node that was removed returns with an empty disk.
"""

import asyncio
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import AsyncGenerator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.chaos.application import count_writes
from tests.chaos.faults import Fault
from tests.chaos.world import SETTLING_SECONDS, World
from tests.paths import PYTHONPATH
from tests.successor import SPEC, successor

FIRST, NEW, BACK = "first", "upgraded", "gone_back"
"""The packages: of the old spec alone, of the new one in its place, and of the old one in place of the new one."""
FOUNDERS = 3
MOST_NAMES = 999
BETWEEN = 2.0
"""Seconds between two changes of members, on average; and for so long a node runs without its disk."""
PATIENCE = 8.0
"""The mean number of seconds after which the command is interrupted and repeated on another host."""
STUCK = 180.0
"""The seconds after which a change counts as stuck."""
STAYS_OUT = "stays out of elections, because it does not know how it voted"
WAS_REMOVED = "it can join only under a new name"

Steps = AsyncGenerator[None]
"""What the operator does; it yields wherever faults may happen."""


@dataclass
class Changing(World):
    """`names` says which node is on a host, of those that have one."""

    names: dict[int, str] = field(default_factory=dict)
    ever: list[str] = field(default_factory=list)
    packages: dict[int, str] = field(default_factory=dict)
    rolled_out: str = NEW
    """The package that hosts are to get."""
    emptied: int | None = None
    """The host whose node runs under its old name without its state. What it records is not looked at, so any message
    that is taken of it is one that nobody has sent."""
    changes: Counter[str] = field(default_factory=Counter)
    _ending: bool = False
    _command: subprocess.Popen[bytes] | None = None
    settles_often = False

    @property
    def specs(self) -> Sequence[str]:
        return str(self.prepare_spec(self.folder / "successor.elect")), "--upgrades", str(self.prepare_spec(SPEC))

    def name(self, node: int) -> str:
        return self.names[node]

    def trace(self, node: int) -> Path:
        return self.folder / "emptied.trace" if node == self.emptied else super().trace(node)

    def log(self, node: int) -> Path:
        return self.folder / "emptied.log" if node == self.emptied else super().log(node)

    def module(self, node: int) -> Sequence[str]:
        return "tests.chaos.members", str(self.folder), self.packages[node]

    def configuration(self, node: int) -> Path:
        return self.folder / f"{self.name(node)}.toml"

    async def open(self) -> None:
        old, new = SPEC, successor(self.folder)
        for package, spec, before in ((FIRST, old, None), (NEW, new, old), (BACK, old, new)):
            self.write_package(package, spec, before)
        for host in range(FOUNDERS):
            self._named(host, FIRST)
        for host in range(FOUNDERS):
            self._configure(host)
        await super().open()
        self._operating = self._operate()
        # Until its nodes have met, a cluster is indistinguishable from a new one.
        limit = time.monotonic() + SETTLING_SECONDS
        while time.monotonic() < limit and not (count_writes(self.writes) and all(map(self._has_heard, self.names))):
            await asyncio.sleep(0.05)

    def _has_heard(self, host: int) -> bool:
        return b'"receive"' in self.trace(host).read_bytes()

    def _named(self, host: int, package: str) -> None:
        self.ever.append(f"node{len(self.ever) + 1}")
        self.names[host], self.packages[host] = self.ever[-1], package

    def _configure(self, host: int) -> None:
        addresses = self.network.addresses(host)
        self.configure(host, {name: addresses[at] for at, name in self.names.items()}, self.ever[:FOUNDERS])

    def reconfigure(self, node: int) -> None:
        path = self.configuration(node)
        election, heartbeat = self.timers[node]
        settings = path.read_text(encoding="utf-8").partition("[timers]")[0]
        path.write_text(f'{settings}[timers]\nelection = "{election}"\nheartbeat = "{heartbeat}"\n', encoding="utf-8")

    async def start(self, node: int) -> bool:
        return node in self.names and await super().start(node)

    async def delay_start(self) -> bool:
        return False  # The operator's steps start the nodes that they need, and wait for them.

    async def change_address(self) -> bool:
        return False  # This is one of the operator's steps.

    def more_faults(self) -> list[Fault]:
        return [Fault("node restarted with the other spec", 2, self._upgrade)]

    async def _upgrade(self) -> bool:
        """One more host gets the package. Mostly all get it before it is taken back."""
        behind = [host for host in self.names if self.packages[host] != self.rolled_out]
        if not behind or (FIRST not in self.packages.values() and self.random.random() < 0.1):
            self.changes["rollouts ended"] += not behind
            self.rolled_out = BACK if self.rolled_out == NEW else NEW
            return False
        host = self.random.choice(behind)
        await self.kill(host)
        self.packages[host] = self.rolled_out
        return await self.start(host)

    # The operator

    async def meanwhile(self) -> None:
        await anext(self._operating, None)

    async def _operate(self) -> Steps:
        while not self._ending and len(self.ever) < MOST_NAMES and not self.problems:
            async for _ in self._wait():
                yield
            free = [host for host in range(self.count) if host not in self.names]
            ways = [
                self._replace,
                *([self._move] if len(self.ever) > FOUNDERS else []),  # Even a short run changes the members.
                *([self._bring_back] if free and len(self.ever) > len(self.names) else []),
                *([self._add] if free else []),
                *([self._remove] if len(self.names) > FOUNDERS else []),
            ]
            async for _ in self.random.choice(ways)():
                yield

    async def _wait(self) -> Steps:
        until = time.monotonic() + self.random.expovariate(1 / BETWEEN)
        while time.monotonic() < until:
            yield

    async def _add(self) -> Steps:
        host = self.random.choice([host for host in range(self.count) if host not in self.names])
        await self._newcomer(host)
        async for _ in self._say("add", self.names[host], self.network.address(host), but=host):
            yield

    async def _remove(self) -> Steps:
        host = self.random.choice(list(self.names))
        async for _ in self._say("remove", self.names[host], but=host):
            yield
        async for _ in self._wait():  # it runs on for a while
            yield
        await self.kill(host)
        del self.names[host], self.packages[host]

    async def _move(self) -> Steps:
        host = self.random.choice(list(self.names))
        await self.kill(host)
        self.network.move(host)
        self._configure(host)
        await self.start(host)
        async for _ in self._say("add", self.names[host], self.network.address(host), but=host, counted_as="move"):
            yield

    async def _bring_back(self) -> Steps:
        """Run a removed node, often a founder, with an empty disk until it reports its removal."""
        host = self.random.choice([host for host in range(self.count) if host not in self.names])
        removed = [name for name in self.ever if name not in self.names.values()]
        await self._lose_disk(host)
        self.names[host] = self.random.choice(self.random.choice((removed, removed[:FOUNDERS])))
        self.emptied, self.packages[host] = host, self.rolled_out
        self._configure(host)
        self.log(host).touch()
        begins, limit = self.log(host).stat().st_size, time.monotonic() + STUCK
        await self.start(host)
        while WAS_REMOVED.encode() not in self.log(host).read_bytes()[begins:] and not self.problems:
            if time.monotonic() > limit:
                self.problems.append(f"{self.names[host]} has returned, and was not told that it had been removed")
            yield
        self.changes["removed nodes that returned empty"] += 1
        await self.kill(host)
        self.emptied = None
        del self.names[host], self.packages[host]

    async def _replace(self) -> Steps:
        host = self.random.choice(list(self.names))
        old = self.names[host]
        await self._lose_disk(host)
        if old not in self.ever[FOUNDERS:][-2:]:  # all have heard of it by now
            self.emptied = host
            self._configure(host)
            self.changes["starts without a state"] += await self.start(host)
            async for _ in self._wait():
                yield
        await self._newcomer(host)
        async for _ in self._say("replace", old, self.names[host], self.network.address(host), but=host):
            yield

    async def _lose_disk(self, host: int) -> None:
        await self.kill(host)
        self.disks.prepare(host)
        state = self.disks.state(host)
        for file in state.parent.glob(f"{state.name}*"):
            file.unlink()
        folder = os.open(state.parent, os.O_RDONLY)
        try:
            os.fsync(folder)  # or the files are back when the disk is pulled
        finally:
            os.close(folder)

    async def _newcomer(self, host: int) -> None:
        await self._lose_disk(host)
        self.emptied = None
        self._named(host, self.rolled_out)
        self._configure(host)
        await self.start(host)

    async def _say(self, *change: str, but: int, counted_as: str = "") -> Steps:
        """Gives the command on one host after another, until it says that it is done."""
        limit, said = time.monotonic() + STUCK, self.folder / "operator.log"
        while time.monotonic() < limit:
            hosts = [host for host in self.running if host != but]
            if not hosts:
                yield
                continue
            host = self.random.choice(hosts)
            line = [self.packages[host], "members", str(self.configuration(host)), *change]
            with said.open("ab", buffering=0) as out:
                out.write(f"$ {' '.join(line)}\n".encode())
                begins = out.tell()
                environment = {**os.environ, "PYTHONPATH": f"{self.folder}{os.pathsep}{PYTHONPATH}"}
                command = self._command = subprocess.Popen(
                    [sys.executable, "-m", *line], env=environment, stdout=out, stderr=out, start_new_session=True
                )
            until = time.monotonic() + self.random.expovariate(1 / PATIENCE)
            while command.poll() is None and time.monotonic() < until:
                yield
            if command.poll() is None:
                self.changes["commands interrupted"] += 1
                command.send_signal(signal.SIGKILL)
            text = said.read_bytes()[begins:].decode(errors="replace")
            if "Traceback" in text:
                self.problems.append(f"`members {' '.join(change)}` has said: {text}")
            if command.wait() == 0:
                self.changes[counted_as or change[0]] += 1
                return
            yield
        self.problems.append(f"`members {' '.join(change)}` was not done in {STUCK:g} s")

    async def settle(self) -> None:
        """The change that was begun is ended, and nobody stays out who has its state."""
        self._ending = True
        await self.look()
        await self.repair()
        async for _ in self._operating:
            await asyncio.sleep(0.05)
            await self.look()
            for host in self.names:
                await self.start(host)
        await super().settle()
        for name in self.ever:
            said = (self.folder / f"{name}.log").read_text(encoding="utf-8", errors="replace")
            if STAYS_OUT in said or (WAS_REMOVED in said and name in self.names.values()) or "Traceback" in said:
                self.problems.append(f"{name} has stayed out, or logged a traceback: see {name}.log")
        emptied = self.folder / "emptied.log"
        self.changes["of them told to stay out"] = emptied.read_text().count(STAYS_OUT) if emptied.exists() else 0

    async def close(self) -> None:
        if self._command is not None:
            self._command.kill()
            self._command.wait()
        await super().close()
