"""The nodes' processes, and what goes wrong with them."""

import asyncio
import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import IO

from oneleader.api.guarantees import check_runtime_support
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.persistence.storage import journal_path
from oneleader.spec.analysis.upgrade import compare_for_upgrade
from oneleader.spec.typechecking.typecheck import load
from tests.chaos.application import STORE_FAILED, count_writes, create_tables
from tests.chaos.faults import Disks, Fault, Network
from tests.chaos.syncs import Syncs
from tests.paths import ROOT
from tests.support.steady_inputs import add_position

SPEC = ROOT / "spec" / "protocols" / "production.elect"
APPLICATION = ("tests.chaos.application",)
FAULTS_A_SECOND = 4.0
SETTLING_SECONDS = 30.0
SECONDS_BETWEEN_SETTLINGS = 60.0
"""How often everything is repaired for long enough to see that the cluster elects again."""
MAX_LATE_SECONDS = 5.0
TOLD_LINES = 20
TIMERS = (("150 ms .. 300 ms", "50 ms"), ("80 ms .. 160 ms", "20 ms"), ("400 ms .. 600 ms", "50 ms"))
"""The election timeouts and heartbeat intervals that a node may have. It starts with the first."""


@dataclass
class World:
    """Nodes, numbered from 0, with their network and their disks. `application` is the module that they run, and what
    that is given first."""

    folder: Path
    count: int
    random: Random
    network: Network
    disks: Disks
    application: Sequence[str] = APPLICATION
    has_inputs: bool = False
    """Whether every node keeps reporting a durable position."""
    running: dict[int, subprocess.Popen[bytes]] = field(default_factory=dict)
    pipes: dict[int, list[subprocess.Popen[bytes]]] = field(default_factory=dict)
    paused: set[int] = field(default_factory=set)
    faults: Counter[str] = field(default_factory=Counter)
    starts: int = 0
    stores_failed: int = 0
    repairs: int = 0
    seconds: float = 0.0
    problems: list[str] = field(default_factory=list)
    timers: dict[int, tuple[str, str]] = field(default_factory=dict)
    late: dict[int, float] = field(default_factory=dict)
    """The nodes that start late, each with the time before which not even a repair starts it."""
    settling_seconds: list[float] = field(default_factory=list)
    """The time from each complete repair until a leader wrote and all nodes were ready, including their start."""
    syncs: Syncs = field(init=False)
    settles_often = True
    first_start = 'bootstrap = "disposable"\ntokens-above = 0\n'

    def __post_init__(self) -> None:
        self.syncs = Syncs(self.folder, self.count, self.random)

    @property
    def writes(self) -> Path:
        return self.folder / "writes.db"

    @property
    def specs(self) -> Sequence[str]:
        """What traces are validated with."""
        return (str(self.prepare_spec(SPEC)),)

    def prepare_spec(self, spec: Path) -> Path:
        """Return the file of the spec that the nodes run in place of `spec`."""
        if not self.has_inputs:
            return spec
        path = self.folder / f"busy_{spec.name}"
        path.write_text(add_position(spec.read_text(encoding="utf-8")), encoding="utf-8")
        return path

    def write_package(self, package: str, spec: Path, before: Path | None = None) -> None:
        protocol = load(self.prepare_spec(spec))[0]
        follows = None if before is None else (compare_for_upgrade(load(self.prepare_spec(before))[0], protocol), True)
        (self.folder / package).mkdir()
        for module in generate_package(protocol, follows=follows, support=check_runtime_support(load(spec)[0])):
            (self.folder / package / module.name).write_text(module.text, encoding="utf-8")

    def name(self, node: int) -> str:
        return f"node{node + 1}"

    def trace(self, node: int) -> Path:
        return self.folder / f"{self.name(node)}.ndjson"

    def log(self, node: int) -> Path:
        return self.folder / f"{self.name(node)}.log"

    def state(self, node: int) -> Path:
        return self.disks.state(node)

    def module(self, node: int) -> Sequence[str]:
        if not self.has_inputs:
            return self.application
        if not (self.folder / "busy").exists():
            self.write_package("busy", SPEC)
        return "tests.chaos.members", str(self.folder), "busy"

    async def open(self) -> None:
        """Start the nodes, of which one is late. The network and the disks must be open already."""
        create_tables(self.writes)
        self.faults["node started late"] += await self.delay_start()
        for node in range(self.count):
            await self.start(node)

    async def start(self, node: int) -> bool:
        if node in self.running or time.monotonic() < self.late.get(node, 0.0):
            return False
        self.late.pop(node, None)
        await self.network.started(node)
        self.disks.prepare(node)
        command = [*self.network.command(node), sys.executable, "-m", *self.module(node)]
        command += [str(self.configuration(node)), str(self.writes)]
        with contextlib.ExitStack() as files:
            error: IO[bytes] = files.enter_context(self.log(node).open("ab"))
            out: IO[bytes] = files.enter_context(self.trace(node).open("ab"))
            if self.disks.pipes:
                self.pipes[node] = [subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=to) for to in (error, out)]
                error, out = (files.enter_context(pipe.stdin) for pipe in self.pipes[node] if pipe.stdin)
            self.running[node] = subprocess.Popen(
                command,
                cwd=ROOT,
                env=os.environ | self.syncs.prepare(node),
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=error,
                start_new_session=True,  # Ctrl-C is for the run, which ends them
            )
        self.disks.started(node, self.running[node].pid)
        self.starts += 1
        return True

    def configuration(self, node: int) -> Path:
        return self.configure(node, self.list_members(node, self.count))

    def list_members(self, node: int, size: int) -> dict[str, str]:
        """Return the names of the first `size` nodes, with the addresses at which `node` reaches them."""
        return {self.name(other): address for other, address in enumerate(self.network.addresses(node)[:size])}

    def configure(self, node: int, members: Mapping[str, str], founders: Sequence[str] = ()) -> Path:
        path = self.folder / f"{self.name(node)}.toml"
        trace = "" if self.disks.pipes else f'trace = "{self.trace(node)}"\n'
        founded = f"founders = {json.dumps(founders)}\n" if founders else ""
        listed = "".join(f'{name} = "{where}"\n' for name, where in members.items())
        election, heartbeat = self.timers.get(node, TIMERS[0])
        draft = path.with_suffix(".draft")
        draft.write_text(
            f'cluster = "chaos"\nnode = "{self.name(node)}"\nstate = "{self.state(node)}"\ninsecure = true\n'
            f"{self.first_start}{trace}{founded}[members]\n{listed}"
            f'[timers]\nelection = "{election}"\nheartbeat = "{heartbeat}"\n',
            encoding="utf-8",
        )
        return draft.replace(path)  # The node may be reading the file.

    async def kill(self, node: int) -> bool:
        process = self.running.get(node)
        if process is None:
            return False
        process.kill()
        self._report(node, "killed")
        await self._ended(node)
        return True

    def _report(self, node: int, event: str) -> None:
        with self.log(node).open("a", encoding="utf-8") as log:
            log.write(f"\n{event} {time.monotonic():.6f}\n")

    async def delay_start(self) -> bool:
        """Keep a node down for several seconds, unless another one is late already."""
        if any(time.monotonic() < until for until in self.late.values()):
            return False
        node = self.random.randrange(self.count)
        await self.kill(node)
        self.late[node] = time.monotonic() + self.random.uniform(0.0, MAX_LATE_SECONDS)
        return True

    async def change_timers(self) -> bool:
        node = self.random.randrange(self.count)
        if not await self.kill(node):
            return False
        self.timers[node] = self.random.choice(TIMERS)
        self.reconfigure(node)
        return await self.start(node)

    async def change_address(self) -> bool:
        """Restart a node at a new address. Its peers keep running, and reload their configurations."""
        node = self.random.randrange(self.count)
        if not await self.kill(node):
            return False
        self.network.move(node)
        for peer in self.running:
            self.configuration(peer)
        return await self.start(node)

    async def delete_states(self) -> None:
        """Delete or empty the state files of a settled cluster, and restart it from those that the nodes write back.

        No other fault is injected meanwhile, because a node that is killed first has lost its disk.
        """
        paths = [self.state(node) for node in self.running]
        for path in paths:
            match self.random.choice(("file", "file and journal", "contents")):
                case "contents":
                    os.truncate(path, 0)
                case lost:
                    if lost == "file and journal":
                        journal_path(path).unlink()
                    path.unlink()
        self.faults["state files deleted"] += 1
        deadline = time.monotonic() + SETTLING_SECONDS
        while missing := [str(path) for path in paths if not (path.exists() and path.stat().st_size)]:
            if time.monotonic() > deadline:
                self.problems.append(f"{', '.join(missing)} not written back after {SETTLING_SECONDS:g} s")
                return
            await asyncio.sleep(0.05)
        for node in tuple(self.running):
            await self.kill(node)
        await self.settle()

    def reconfigure(self, node: int) -> None:
        """Write the configuration of a node again, unless every start does that."""

    async def _ended(self, node: int) -> None:
        """Clears up after a process that has ended, or is about to."""
        process = self.running.pop(node)
        self.paused.discard(node)
        await self.network.ended(node)
        process.wait()
        for pipe in self.pipes.pop(node, []):
            pipe.wait()
        self.disks.ended(node)

    async def look(self) -> None:
        """Notes which nodes have ended by themselves. None may, but for one whose disk fails."""
        for node, process in tuple(self.running.items()):
            status = process.poll()
            if status is None:
                continue
            if status == STORE_FAILED and (self.disks.failing(node) or node in self.syncs.failed):
                self.stores_failed += 1
            else:
                said = self.log(node).read_text(encoding="utf-8", errors="replace").splitlines()[-TOLD_LINES:]
                self.problems.append("\n  ".join([f"{self.name(node)} has ended with status {status}:", *said]))
            await self._ended(node)

    async def pause(self) -> bool:
        node = self.random.randrange(self.count)
        if node not in self.running or node in self.paused:
            return False
        self._report(node, "paused")
        self.running[node].send_signal(signal.SIGSTOP)
        self.paused.add(node)
        return True

    def resume(self, node: int) -> None:
        if node in self.paused:
            self.running[node].send_signal(signal.SIGCONT)
            self._report(node, "resumed")
            self.paused.discard(node)

    async def repair(self) -> None:
        """All is well again."""
        self.repairs += 1
        await self.network.repair()
        self.disks.repair()
        self.syncs.repair()
        for node in range(self.count):
            if self.disks.lost(node):
                await self.kill(node)
            self.resume(node)
            await self.start(node)

    async def suffer(self, seconds: float, stop: asyncio.Event) -> None:
        """Inject faults for `seconds` or until `stop` is set, and then let the nodes settle."""
        began = settled_at = time.monotonic()
        faults = [
            Fault("node killed", 3, lambda: self.kill(self.random.randrange(self.count))),
            Fault("node paused", 2, self.pause),
            Fault("timers changed", 1, self.change_timers),
            Fault("address changed", 1, self.change_address),
            Fault("node started late", 1, self.delay_start),
            *self.network.faults(),
            *self.disks.faults(),
            *self.syncs.list_faults(),
            *self.more_faults(),
        ]
        weights = [fault.weight for fault in faults]
        repair_weight = sum(weights)  # as often as anything goes wrong
        while time.monotonic() < began + seconds and not stop.is_set():
            await asyncio.sleep(self.random.expovariate(FAULTS_A_SECOND))
            await self.look()
            await self.meanwhile()
            if self.settles_often and time.monotonic() > settled_at + SECONDS_BETWEEN_SETTLINGS:
                await self.settle()
                await self.delete_states()
                settled_at = time.monotonic()
            match self.random.choices(
                ("fault", "repair", "start"), (repair_weight, 0.3 * repair_weight, 0.9 * repair_weight)
            )[0]:
                case "fault":
                    (fault,) = self.random.choices(faults, weights)
                    self.faults[fault.name] += await fault.happens()
                case "repair":
                    await self.repair()
                case "start":
                    node = self.random.randrange(self.count)
                    self.resume(node)
                    await self.start(node)
        self.seconds = time.monotonic() - began
        await self.settle()

    def more_faults(self) -> list[Fault]:
        return []

    async def meanwhile(self) -> None:
        """What is done between two faults."""

    async def settle(self) -> None:
        """Repair everything, and wait until a leader writes and every node is ready. Late writes are not enough."""
        await self.look()
        self.late.clear()
        await self.repair()
        before, repaired_at = count_writes(self.writes), time.monotonic()
        log_sizes = {node: self.log(node).stat().st_size for node in range(self.count) if self.settles_often}
        while (unready := self._list_unready(log_sizes)) or count_writes(self.writes) <= before:
            if time.monotonic() > repaired_at + SETTLING_SECONDS:
                problem = f"{', '.join(unready)} not ready" if unready else "nobody leads"
                self.problems.append(f"{problem} {SETTLING_SECONDS:g} s after everything was repaired")
                return
            await asyncio.sleep(0.05)
            await self.look()
            for node in range(self.count):
                await self.start(node)
        self.settling_seconds.append(time.monotonic() - repaired_at)

    def _list_unready(self, log_sizes: Mapping[int, int]) -> list[str]:
        """Return the nodes that have not reported their readiness since their logs had these sizes."""
        names = []
        for node, size in log_sizes.items():
            with self.log(node).open("rb") as log:
                log.seek(size)
                if b"\nready " not in log.read():
                    names.append(self.name(node))
        return names

    async def close(self) -> None:
        """Ends all nodes. Network and disks are left open."""
        for node in list(self.running):
            await self.kill(node)
