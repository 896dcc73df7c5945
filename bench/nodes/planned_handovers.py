"""Compare the time without a leader that `check` states for a planned hand-over with that of real nodes."""

import argparse
import asyncio
import contextlib
import importlib
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from pathlib import Path
from random import Random
from statistics import median
from typing import NamedTuple

from bench.support.measure import describe_machine
from bench.support.tables import document, markdown_table
from oneleader import api
from oneleader.modelcheck.liveness.timely.cluster import Cluster as SimulatedCluster
from oneleader.modelcheck.liveness.timely.handovers import measure_handovers
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.spec.typechecking.overrides import check_from
from tests.modelcheck.liveness.timely.timely_support import DRAINING
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.planned_handovers"
NAMES = ("node1", "node2", "node3", "node4", "node5")
INPUTS = {"transfer": "One heir", "drain": "Every follower"}
GOAL_SHARE, GOAL_MS = 0.25, 20
MAX_WAIT_SECONDS = 20.0
SETTLE_SECONDS = 0.6


async def serve(directory: str, name: str) -> None:
    """Run a node that prints its changes of leadership, and calls the input that each line names."""
    sys.path.insert(0, directory)
    config = json.loads(Path(directory, "config.json").read_text())

    def report(token: object) -> None:
        print(json.dumps([token is not None, time.monotonic()]), flush=True)

    async with importlib.import_module("elector").AsyncElection(config, node=name) as election:
        election.node.on_change(report)
        await election.wait_for()
        while line := await asyncio.to_thread(sys.stdin.readline):
            called, *arguments = line.split()
            await getattr(election.inputs, called)(*arguments)


class Cluster:
    """The node processes, and the moments at which they have last begun and ceased to lead."""

    def __init__(self) -> None:
        self.processes: dict[str, asyncio.subprocess.Process] = {}
        self._began: dict[str, float] = {}
        self._ceased: dict[str, float] = {}

    async def follow(self, name: str) -> None:
        lines = self.processes[name].stdout
        assert lines is not None
        async for line in lines:
            leads, moment = json.loads(line)
            (self._began if leads else self._ceased)[name] = moment

    async def wait_for_leader(self, since: float = 0.0) -> str:
        async with asyncio.timeout(MAX_WAIT_SECONDS):
            while True:
                for name, began in self._began.items():
                    if began > max(since, self._ceased.get(name, 0.0)):
                        return name
                await asyncio.sleep(0.02)

    async def time_handover(self, called: str, random: Random) -> float | None:
        """Return the milliseconds without a leader after a call at the leader, or None if that has refused it."""
        await self.wait_for_leader()
        await asyncio.sleep(SETTLE_SECONDS * random.uniform(1, 1.5))
        leader = await self.wait_for_leader()
        heir = random.choice([name for name in NAMES if name != leader]) if called == "transfer" else ""
        pipe = self.processes[leader].stdin
        assert pipe is not None
        called_at = time.monotonic()
        pipe.write(f"{called} {heir}\n".encode())
        await asyncio.sleep(SETTLE_SECONDS / 2)
        if (ceased := self._ceased.get(leader, 0.0)) < called_at:  # It has just cleared its list of backers.
            return None
        return 1000 * (self._began[await self.wait_for_leader(ceased)] - ceased)


@contextlib.asynccontextmanager
async def open_cluster(directory: Path) -> AsyncIterator[Cluster]:
    members = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(len(NAMES)), strict=True)}
    config = {"cluster": "bench", "state": f"{directory}/{{node}}", "members": members, "bootstrap": "disposable"}
    (directory / "config.json").write_text(json.dumps(config))
    cluster = Cluster()
    async with contextlib.AsyncExitStack() as stack:
        for name in NAMES:
            process = await asyncio.create_subprocess_exec(
                *(sys.executable, "-m", "bench.nodes.planned_handovers", "--serve", directory, name),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
            )
            cluster.processes[name] = process
            stack.callback(asyncio.create_task(cluster.follow(name)).cancel)
            stack.push_async_callback(process.wait)
            stack.callback(process.kill)
        yield cluster


class Row(NamedTuple):
    """The stated and the measured milliseconds of one input."""

    called: str
    stated: int
    gaps: list[float]

    @property
    def is_met(self) -> bool:
        return abs(median(self.gaps) - self.stated) <= max(GOAL_SHARE * self.stated, GOAL_MS)


def list_stated_gaps() -> dict[str, int]:
    """Return the figures that `check`, `compare` and `report` state for this size."""
    protocol = api.parse(DRAINING)
    check = check_from(f"{len(NAMES)} nodes, term <= 2", protocol, "<bounds>")
    cluster = SimulatedCluster(build_models(protocol, check, Options())[0])
    return {item.input: item.typical for item in measure_handovers(cluster, lambda: None) if item.typical is not None}


async def measure(directory: Path, trials: int) -> list[Row]:
    stated = list_stated_gaps()
    rows = [Row(called, stated[called], []) for called in INPUTS]
    random = Random(1)
    async with open_cluster(directory) as cluster:
        for row in rows:
            for _ in range(10 * trials):
                if len(row.gaps) < trials and (gap := await cluster.time_handover(row.called, random)) is not None:
                    row.gaps.append(gap)
    return rows


def format_table(rows: list[Row]) -> str:
    cells = [
        (
            f"{INPUTS[row.called]} (`{row.called}`)",
            *(f"{time:.0f} ms" for time in (row.stated, median(row.gaps), min(row.gaps), max(row.gaps))),
            "met" if row.is_met else "missed",
        )
        for row in rows
    ]
    return markdown_table(("Told to take over", "Stated", "Median", "Shortest", "Longest", "Goal"), cells)


def main() -> int:
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__)
    parser.add_argument("--trials", type=int, default=21, help="the hand-overs with each input")
    parser.add_argument("--document", action="store_true", help="update bench/results/planned_handovers.md")
    parser.add_argument("--serve", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        asyncio.run(serve(*options.serve))
        return 0
    with tempfile.TemporaryDirectory() as name:
        Path(name, "draining.elect").write_text(DRAINING)
        program = "from oneleader import api; api.generate(api.load('draining.elect'), 'elector', allow_unsafe=True)"
        subprocess.run([sys.executable, "-c", program], cwd=name, check=True)
        rows = asyncio.run(measure(Path(name), options.trials))
    text = f"{format_table(rows)}\nEach row has {options.trials} hand-overs.\n\n{describe_machine()}"
    print(text)
    if options.document:
        document(COMMAND, text)
    return 0 if all(row.is_met for row in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
