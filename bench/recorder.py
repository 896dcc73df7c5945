"""Measure the overhead of recording a trace.

    python -m bench.recorder [--runs 9] [--seconds 20] [--steps 50000]
                             [--save bench/results/recorder.json] [--shown FILE] [--document]

The *step* benchmark times one follower that receives and answers a heartbeat, without network or disk. It alternates
between three variants: recording to a file, recording disabled, and the recording code removed.

The *node* benchmark runs two clusters of three real nodes on loopback at the same time, with a heartbeat every 50 ms.
One cluster records, and the CPU time of all processes of each is summed. Ratios are computed per run. Requires Linux.
"""

from __future__ import annotations

import argparse
import ast
import asyncio
import json
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from random import Random
from types import ModuleType
from typing import Any, NamedTuple

from bench.measure import describe_machine
from bench.members import RunningCluster, Timers, oneleader, start_cluster
from bench.processes import cpu_seconds
from bench.tables import document, markdown_table
from oneleader.generated.raft.messages import Heartbeat
from oneleader.generated.raft.node import PROCESS
from oneleader.runtime import replica
from oneleader.runtime.config import Config, settings_of
from oneleader.runtime.process import Name
from oneleader.runtime.replica import Replica, Took, World
from oneleader.runtime.storage import MemoryStorage
from oneleader.runtime.trace import record_trace
from oneleader.runtime.wire import Letter, codec_of
from tests.support.ports import free_ports

COMMAND = "python -m bench.recorder"
TIMERS = Timers(150, 300, 50)
NODES = 3
STEP, NODE = "a step", "three nodes"
ON, OFF, BEFORE = "on", "off", "none in it"
MAX_CPU_RATIO = 1.05
"""The maximum CPU time of a recording node, relative to one that does not record."""


@dataclass(frozen=True)
class Run:
    """One measurement. `spent` is the CPU seconds per step, or of all three nodes per second of wall time."""

    what: str
    recorder: str
    spent: float


@dataclass(frozen=True)
class Results:
    machine: str
    seconds: float
    steps: int
    runs: tuple[Run, ...]


# A step ---------------------------------------------------------------------------------------------------------------


class PendingCall(NamedTuple):
    """A timer handle whose callback never runs."""

    at: float

    def cancel(self) -> None: ...

    def when(self) -> float:
        return self.at


class Clock:
    """A clock that needs no event loop."""

    time = staticmethod(time.monotonic)

    def call_at(self, when: float, callback: Callable[..., Any], *args: Any) -> PendingCall:
        return PendingCall(when)


def without_recorder() -> type[Replica]:
    """Return a copy of `Replica` with the recording code removed from its syntax tree.

    Raises ValueError unless that code occurs exactly once.
    """
    tree = ast.parse(Path(replica.__file__).read_text(encoding="utf-8"))

    class Cut(ast.NodeTransformer):
        found = 0

        def visit_If(self, node: ast.If) -> ast.AST:
            if ast.unparse(node.test) != "self._world.record is not None":
                return self.generic_visit(node)
            self.found += 1
            return ast.Pass()

    cut = Cut()
    tree = ast.fix_missing_locations(cut.visit(tree))
    if cut.found != 1:
        raise ValueError(f"unexpected number of recording sites in runtime/replica.py: {cut.found}")
    module = sys.modules["replica_without_recorder"] = ModuleType("replica_without_recorder")
    exec(compile(tree, "<replica without recorder>", "exec", dont_inherit=True), module.__dict__)
    found: type[Replica] = module.Replica
    return found


def step_seconds(kind: type[Replica], steps: int, record: Callable[[Took], None] | None) -> float:
    """Return the CPU seconds that a follower needs to receive and answer a heartbeat."""
    payload = codec_of(PROCESS).encode(Letter(1, 0, Heartbeat(term=1)))
    world = World(Clock(), Random(1), MemoryStorage(), lambda to, sent: None, record=record)
    replica = kind(PROCESS, 0, {"node": frozenset(range(NODES))}, world)
    replica.start()
    leader = Name("node", 1)
    replica.received(leader, payload)
    start_time = time.process_time()
    for _ in range(steps):
        replica.received(leader, payload)
    return (time.process_time() - start_time) / steps


def measure_steps(runs: int, steps: int, folder: Path) -> list[Run]:
    members = {f"node{each + 1}": f"127.0.0.1:{each + 1}" for each in range(NODES)}
    settings = settings_of(Config("bench", "node1", str(folder / "state.db"), members), {"node": PROCESS})
    before = without_recorder()
    results = []
    for turn in range(runs):
        results.append(Run(STEP, BEFORE, step_seconds(before, steps, None)))
        results.append(Run(STEP, OFF, step_seconds(Replica, steps, None)))
        with record_trace(folder / f"{turn}.ndjson", settings, PROCESS) as record:
            results.append(Run(STEP, ON, step_seconds(Replica, steps, record)))
    return results


# Nodes ----------------------------------------------------------------------------------------------------------------


async def measure_nodes(runs: int, seconds: float, folder: Path) -> list[Run]:
    """Measure a recording and a plain cluster at the same time, so that noise affects both equally.

    Raises NoLeaderError if a cluster elects no leader.
    """
    results = []
    for turn in range(runs):
        ports = free_ports(4 * NODES)
        async with (
            start_cluster(oneleader(NODES, TIMERS, traced=True), folder / f"on{turn}", ports[: 2 * NODES]) as on,
            start_cluster(oneleader(NODES, TIMERS), folder / f"off{turn}", ports[2 * NODES :]) as off,
        ):
            clusters = {ON: on, OFF: off}
            terms = [await cluster.wait_for_agreement() for cluster in clusters.values()]
            for cluster in clusters.values():
                for member in cluster.everyone:
                    cluster.disconnect(member)
            before, start_time = (
                {name: _total_cpu_seconds(cluster) for name, cluster in clusters.items()},
                time.monotonic(),
            )
            await asyncio.sleep(seconds)
            spent = {name: _total_cpu_seconds(cluster) - before[name] for name, cluster in clusters.items()}
            passed = time.monotonic() - start_time
            if terms != [await cluster.wait_for_agreement() for cluster in clusters.values()]:
                continue  # an election in one cluster would distort the comparison
            results += [Run(NODE, name, used / passed) for name, used in spent.items()]
    return results


def _total_cpu_seconds(cluster: RunningCluster) -> float:
    return sum(cpu_seconds(process.pid) for process in cluster.processes.values())


# Output ---------------------------------------------------------------------------------------------------------------


def compute_ratios(runs: Sequence[Run], what: str, recorder: str, base: str) -> list[float]:
    """Return each run's ratio of the CPU time of variant `recorder` to that of variant `base`."""
    of = {
        name: [sample.spent for sample in runs if (sample.what, sample.recorder) == (what, name)]
        for name in (recorder, base)
    }
    return [sample / other for sample, other in zip(of[recorder], of[base], strict=True)]


def shown(results: Results) -> str:
    """Format the results as Markdown."""
    rows = []
    for what, unit, scale in ((STEP, "us", 1e6), (NODE, "ms/s", 1e3)):
        base = BEFORE if what == STEP else OFF
        for recorder in (BEFORE, OFF, ON):
            spent = [
                sample.spent * scale for sample in results.runs if (sample.what, sample.recorder) == (what, recorder)
            ]
            if not spent:
                continue
            figures = [f"{each:.3g}" for each in (statistics.median(spent), min(spent), max(spent))]
            ratio = compute_ratios(results.runs, what, recorder, base)
            spread = ["1", ""] if recorder == base else [f"{statistics.median(ratio):.3f}", _format_range(ratio)]
            label = "removed" if recorder == BEFORE else recorder
            rows.append((what, label, str(len(spent)), unit, *figures, *spread))
    titles = ("workload", "recorder", "runs", "CPU", "median", "min", "max", "ratio", "ratio range")
    judged = [(goal, measured, "yes" if holds else "**no**") for goal, measured, holds in evaluate_goals(results.runs)]
    return (
        f"{results.steps:,} steps, {results.seconds:g} s with three nodes. {results.machine}.\n\n"
        + markdown_table(titles, rows)
        + "\n"
        + markdown_table(("goal", "measured", "holds"), judged)
    )


def _format_range(ratio: Sequence[float]) -> str:
    return f"{min(ratio):.3f} to {max(ratio):.3f}"


def evaluate_goals(runs: Sequence[Run]) -> list[tuple[str, str, bool]]:
    """Return each goal, the measured value and whether the goal is met."""
    results = []
    if off := compute_ratios(runs, STEP, OFF, BEFORE):
        least, most = min(off), max(off)
        middle = statistics.median(off)
        what = "a disabled recorder adds at most 2 % to a step, or stays within the variation between runs"
        results.append((what, f"{middle:.3f} ({least:.3f} to {most:.3f})", middle <= 1.02 or least <= 1.0))
    if on := compute_ratios(runs, NODE, ON, OFF):
        middle = statistics.median(on)
        results.append(
            (
                f"a node with recording uses at most {MAX_CPU_RATIO:g} times as much CPU time",
                f"{middle:.3f}",
                middle <= MAX_CPU_RATIO,
            )
        )
    return results


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    data = json.loads(text)
    return Results(**{**data, "runs": tuple(Run(**sample) for sample in data["runs"])})


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a goal is missed."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n\n")[0])
    parser.add_argument("--runs", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=20.0, help="duration of each three-node run")
    parser.add_argument("--steps", type=int, default=50_000, help="steps in each single-replica run")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the runs as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        with tempfile.TemporaryDirectory(prefix="recorder-") as root:
            runs = measure_steps(options.runs, options.steps, Path(root))
            runs += asyncio.run(measure_nodes(options.runs, options.seconds, Path(root)))
        results = Results(describe_machine(), options.seconds, options.steps, tuple(runs))
    if options.save is not None:
        options.save.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    if options.document:
        document(COMMAND, shown(results))
    print(shown(results))
    return 0 if all(holds for _, _, holds in evaluate_goals(results.runs)) else 1


if __name__ == "__main__":
    sys.exit(main())
