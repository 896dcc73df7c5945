"""Measure leadership and failover while every node takes as many durable inputs as it accepts."""

import argparse
import asyncio
import contextlib
import importlib
import itertools
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from random import Random
from statistics import median
from typing import Any

from bench.support.measure import describe_machine
from bench.support.tables import document, markdown_table
from oneleader.spec.builtin import list_builtin_specs
from tests.chaos.syncs import Syncs
from tests.support.ports import free_ports
from tests.support.steady_inputs import add_position

NAMES = ("node1", "node2", "node3")
CALLERS = 200
MAX_FAILOVER_RATIO = 1.5
MAX_WAIT_SECONDS = 20.0
SETTLE_SECONDS = 0.8
SINGLE_CALLER_SECONDS = 3.0


async def serve(directory: str, name: str) -> None:
    """Run a node that prints its changes of leadership, and reads the number of its callers from each input line."""
    sys.path.insert(0, directory)
    config = json.loads(Path(directory, "config.json").read_text())
    positions, stored = itertools.count(1), 0
    callers: list[asyncio.Task[None]] = []

    def report(**event: object) -> None:
        print(json.dumps(event | {"at": time.monotonic()}), flush=True)

    async def call() -> None:
        nonlocal stored
        for position in positions:
            if await election.inputs.reached(position):
                stored += 1

    async with importlib.import_module("elector").AsyncElection(config, node=name) as election:
        election.node.on_change(lambda token: report(token=token))
        await election.wait_for()
        while line := await asyncio.to_thread(sys.stdin.readline):
            for task in callers:
                task.cancel()
            callers = [asyncio.create_task(call()) for _ in range(int(line))]
            report(stored=stored, cpu=time.process_time())


class Cluster:
    """Three node processes, and what they have printed."""

    def __init__(self) -> None:
        self.processes: dict[str, asyncio.subprocess.Process] = {}
        self.leading_since: dict[str, float] = {}
        self.losses = 0
        self._totals: dict[str, asyncio.Queue[Any]] = {name: asyncio.Queue() for name in NAMES}

    async def follow(self, name: str) -> None:
        lines = self.processes[name].stdout
        assert lines is not None
        async for line in lines:
            if "token" not in (event := json.loads(line)):
                self._totals[name].put_nowait(event)
            elif event["token"] is None:
                self.losses += 1
                self.leading_since.pop(name, None)
            else:
                self.leading_since[name] = event["at"]

    async def set_callers(self, count: int, *names: str) -> tuple[int, float]:
        """Change the load of some nodes, and return their stored inputs and CPU seconds so far."""
        for pipe in (self.processes[name].stdin for name in names):
            assert pipe is not None
            pipe.write(b"%d\n" % count)
        async with asyncio.timeout(3 * MAX_WAIT_SECONDS):
            totals = [await self._totals[name].get() for name in names]
        return sum(total["stored"] for total in totals), sum(total["cpu"] for total in totals)

    async def apply_load(self, count: int, seconds: float, *names: str) -> tuple[float, float]:
        """Return the inputs that each of the nodes stores in a second, and the CPU seconds of one input."""
        before = await self.set_callers(count, *names)
        await asyncio.sleep(seconds)
        after = await self.set_callers(0, *names)
        stored = after[0] - before[0]
        return stored / seconds / len(names), (after[1] - before[1]) / max(stored, 1)

    async def wait_for_leader(self, other_than: str = "") -> str:
        async with asyncio.timeout(MAX_WAIT_SECONDS):
            while not (leaders := self.leading_since.keys() - {other_than}):
                await asyncio.sleep(0.01)
        return max(leaders, key=self.leading_since.__getitem__)

    async def time_failover(self, callers: int, random: Random) -> float:
        """Freeze the leader, and return the seconds until another node acts."""
        await self.set_callers(callers, *NAMES)
        await asyncio.sleep(SETTLE_SECONDS * random.uniform(1, 1.2))
        process = self.processes[leader := await self.wait_for_leader()]
        frozen_at = time.monotonic()
        process.send_signal(signal.SIGSTOP)
        try:
            return self.leading_since[await self.wait_for_leader(leader)] - frozen_at
        except TimeoutError:
            return float("inf")
        finally:
            process.send_signal(signal.SIGCONT)


@contextlib.asynccontextmanager
async def open_cluster(directory: Path, sync_ms: int) -> AsyncIterator[Cluster]:
    members = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(len(NAMES)), strict=True)}
    config = {
        "cluster": "bench",
        "state": f"{directory}/{sync_ms}-{{node}}",
        "members": members,
        "bootstrap": "disposable",
    }
    (directory / "config.json").write_text(json.dumps(config))
    cluster, syncs = Cluster(), Syncs(directory, len(NAMES), Random(0))
    async with contextlib.AsyncExitStack() as stack:
        for number, name in enumerate(NAMES):
            syncs.set_fault(number, sync_ms)
            cluster.processes[name] = process = await asyncio.create_subprocess_exec(
                *(sys.executable, "-m", "bench.nodes.inputs", "--serve", directory, name),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                env=os.environ | syncs.prepare(number),
            )
            stack.callback(asyncio.create_task(cluster.follow(name)).cancel)
            stack.push_async_callback(process.wait)
            stack.callback(process.kill)
        await cluster.set_callers(0, *NAMES)
        yield cluster


@dataclass(frozen=True)
class Row:
    """The figures for one disk. Times are in seconds, and rates are for one node."""

    sync_ms: int
    single_rate: float
    single_cpu: float
    busy_rate: float
    busy_cpu: float
    losses: int
    idle_failover: float
    busy_failover: float

    @property
    def ratio(self) -> float:
        return self.busy_failover / self.idle_failover


async def measure(directory: Path, sync_ms: int, seconds: float, trials: int) -> Row:
    async with open_cluster(directory, sync_ms) as cluster:
        single = await cluster.apply_load(1, min(seconds, SINGLE_CALLER_SECONDS), await cluster.wait_for_leader())
        busy = await cluster.apply_load(CALLERS, seconds, *NAMES)
        losses, random = cluster.losses, Random(sync_ms)
        times = [await cluster.time_failover(callers, random) for callers in (0, CALLERS) * trials]
        return Row(sync_ms, *single, *busy, losses, median(times[::2]), median(times[1::2]))


def format_tables(rows: list[Row]) -> str:
    def format_ms(seconds: float, digits: int = 0) -> str:
        return f"{seconds * 1000:.{digits}f} ms"

    availability = markdown_table(
        ("Sync", "Inputs a second on each node", "Losses of leadership", "Idle failover", "Busy failover", "Ratio"),
        [
            (
                f"{row.sync_ms} ms",
                f"{row.busy_rate:,.0f}",
                str(row.losses),
                format_ms(row.idle_failover),
                format_ms(row.busy_failover),
                f"{row.ratio:.2f}",
            )
            for row in rows
        ],
    )
    cost = markdown_table(
        ("Sync", "Inputs a second, one caller", "CPU per input, one caller", f"CPU per input, {CALLERS} callers"),
        [
            (f"{row.sync_ms} ms", f"{row.single_rate:,.0f}", format_ms(row.single_cpu, 2), format_ms(row.busy_cpu, 2))
            for row in rows
        ],
    )
    return f"{availability}\n{cost}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="the duration of the load on each disk")
    parser.add_argument("--trials", type=int, default=11, help="the failovers on each disk, with and without inputs")
    parser.add_argument("--sync-ms", type=int, nargs="+", default=[1, 10, 70], help="the time added to each sync")
    parser.add_argument("--document", action="store_true", help="update bench/results/inputs.md")
    parser.add_argument("--serve", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        asyncio.run(serve(*options.serve))
        return 0
    load = os.getloadavg()[0]
    with tempfile.TemporaryDirectory() as name:
        Path(name, "busy.elect").write_text(add_position(list_builtin_specs()["production"].read_text()))
        program = "from oneleader import api; api.generate(api.load('busy.elect'), 'elector', allow_unsafe=True)"
        subprocess.run([sys.executable, "-c", program], cwd=name, check=True)
        rows = [asyncio.run(measure(Path(name), ms, options.seconds, options.trials)) for ms in options.sync_ms]
    is_met = all(row.losses == 0 and row.ratio <= MAX_FAILOVER_RATIO for row in rows)
    text = (
        f"{format_tables(rows)}\nThe goals were {'met' if is_met else 'missed'}, with {options.seconds:g} s of load "
        f"and medians of {options.trials} failovers. The load average was {load:.1f} at the start.\n\n"
        f"{describe_machine()}"
    )
    print(text)
    if options.document:
        document("python -m bench.nodes.inputs", text)
    return 0 if is_met else 1


if __name__ == "__main__":
    sys.exit(main())
