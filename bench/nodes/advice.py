"""Run real nodes with the timers that `compare` recommends, under the pauses and the delays that it was given."""

import argparse
import asyncio
import contextlib
import re
import signal
import statistics
import sys
import tempfile
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from bench.nodes.members import PACKAGE, RunningCluster, System, Timers, oneleader, start_cluster
from bench.nodes.trials import STOP, run_trial
from bench.support.measure import ROOT, describe_machine
from oneleader import api
from oneleader.runtime.configuration.durations import parse_duration_range
from tests.chaos.proxy import Link
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.advice"
TOLERANCE = 0.25
"""The fraction by which the median failover may differ from the prediction."""
ZONE_ROUND_TRIP = 2
PREFERRED = 0
GUIDE = ROOT / "docs/how-to/choose-a-cluster-size.md"
INTERRUPTED = b"the leader's work has ended\n"


class Environment(NamedTuple):
    """A number of nodes, a round trip and a pause in milliseconds, and `zones` if each node has one of its own."""

    nodes: int
    round_trip: int
    pause: int
    zones: tuple[int, ...] = ()

    @property
    def whole_trip(self) -> int:
        return self.round_trip + (ZONE_ROUND_TRIP if self.zones else 0)

    def list_options(self) -> tuple[str, ...]:
        size = ("--zones", ",".join(map(str, self.zones))) if self.zones else ("--nodes", str(self.nodes))
        return (*size, "--round-trips", f"{self.round_trip}ms", "--pauses", f"{self.pause}ms")

    def __str__(self) -> str:
        unit = "zones" if self.zones else "nodes"
        return f"{self.nodes} {unit}, round trip {self.round_trip} ms, pauses of {self.pause} ms"


GUIDE_EXAMPLE = Environment(3, 40, 200, zones=(1, 1, 1))
ENVIRONMENTS = (Environment(3, 2, 100), GUIDE_EXAMPLE, Environment(5, 80, 400))


@dataclass(frozen=True)
class Row:
    """The results of one cluster. Timers that are too short have no failover times."""

    environment: Environment
    timers: Timers
    pauses: int
    interruptions: int
    predicted: float | None = None
    measured: float | None = None

    @property
    def is_as_expected(self) -> bool:
        if self.predicted is None or self.measured is None:
            return self.interruptions > 0
        return self.interruptions == 0 and abs(self.measured / self.predicted - 1) <= TOLERANCE


class DelayLine(Link):
    """A proxy that delays each piece of data by the same time, however much is in flight."""

    async def _pump(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        loop = asyncio.get_running_loop()
        with contextlib.suppress(OSError):
            while data := await source.read(65536):
                loop.call_later(self.delay, _write_if_open, sink, data)
        sink.transport.abort()


def _write_if_open(sink: asyncio.StreamWriter, data: bytes) -> None:
    if not sink.is_closing():
        sink.write(data)


def ask_for_timers(environment: Environment) -> tuple[Timers, float]:
    """Return the timers that `compare` recommends, and the median failover that it predicts in milliseconds."""
    nodes, round_trip, pause, zones = environment
    spec, placements = api.load("production"), [zones] if zones else []
    result = api.compare(spec, nodes=[nodes], zones=placements, round_trips=f"{round_trip}ms", pauses=f"{pause}ms")
    timers, median = read_timers(result.to_json()["timer_advice"])
    if environment == GUIDE_EXAMPLE and timers != (shown := read_guide()):
        raise SystemExit(f"`compare` recommends {timers}, but {GUIDE.name} shows {shown}")
    return timers, median


def read_guide() -> Timers:
    """Return the timers that the guide's example shows."""
    shown = dict(re.findall(r'^    (election|heartbeat) = "(.*)"$', GUIDE.read_text(encoding="utf-8"), re.MULTILINE))
    election, heartbeat = (parse_duration_range(shown[name], name) for name in ("election", "heartbeat"))
    return Timers(*(round(1000 * seconds) for seconds in (*election, heartbeat[0])))


def read_timers(advice: Mapping[str, Any]) -> tuple[Timers, float]:
    times = (*advice["timers"]["election"], advice["timers"]["heartbeat"][0])
    median = advice["recommended"]["failover"]["median_seconds"]["value"]
    return Timers(*(round(1000 * seconds) for seconds in times)), 1000 * median


def shorten(environment: Environment, timers: Timers) -> Timers:
    """Return timers whose timeout exceeds a pause and a round trip, but not by a whole heartbeat interval."""
    shortest = environment.pause + environment.whole_trip + timers.heartbeat // 2
    return Timers(shortest, shortest + timers.longest - timers.shortest, timers.heartbeat)


async def serve(config: str, package: Path | None) -> None:
    """Run a node that logs the end of each leadership block. That of a `package` is preferred if it is the first."""
    if package is not None:
        sys.path.insert(0, str(package.parent))
    module = import_module(PACKAGE if package is None else package.name)
    async with module.AsyncElection(config) as election:
        if package is not None and Path(config).parent.name == str(PREFERRED):
            await _prefer(election, module.NotParticipatingError)
        async for term in election.leadership():
            async with term:
                try:
                    await asyncio.Event().wait()
                finally:
                    print(INTERRUPTED.decode(), end="", flush=True)


async def _prefer(election: Any, refusal: type[Exception]) -> None:
    while True:
        with contextlib.suppress(refusal):  # A node refuses inputs until it has joined its cluster.
            await election.inputs.prefer(True)
            return
        await asyncio.sleep(0.1)


async def _wait_for_preferred_leader(cluster: RunningCluster) -> None:
    """Wait out the hand-over, which would otherwise count as an interruption or disturb a failover."""
    async with asyncio.timeout(60):
        while (await cluster.wait_for_agreement())[0] != PREFERRED:
            pass


@contextlib.asynccontextmanager
async def _start(environment: Environment, timers: Timers, package: Path | None) -> AsyncIterator[RunningCluster]:
    plain, ports = oneleader(environment.nodes, timers), free_ports(2 * environment.nodes)

    def command(folder: Path, me: int, own_ports: Sequence[int], reach: Callable[[int, int], int]) -> list[str]:
        *_, config = plain.command(folder, me, own_ports, reach)
        if package is not None:  # Its nodes keep what inputs have set, so by default they wait for `init`.
            Path(config).write_text(f'bootstrap = "disposable"\n{Path(config).read_text("utf-8")}', "utf-8")
        return [
            sys.executable,
            "-m",
            "bench.nodes.advice",
            "--serve",
            config,
            *(["--package", str(package)] if package else []),
        ]

    system: System = replace(plain, command=command)
    links = [DelayLine(ports[2 * member], delay=environment.whole_trip / 2000) for member in range(environment.nodes)]
    with tempfile.TemporaryDirectory(prefix="advice-") as root, contextlib.ExitStack() as cleanup:
        for link in links:
            await link.up()
            cleanup.callback(link.close)
        async with start_cluster(system, Path(root, "cluster"), ports, lambda _, to: links[to].port) as cluster:
            yield cluster


async def _count_interruptions(cluster: RunningCluster, environment: Environment, timers: Timers, pauses: int) -> int:
    """Pause the leader repeatedly, and return how many of the pauses ended its leadership block."""

    def count_endings() -> int:
        return sum(log.read_bytes().count(INTERRUPTED) for log in cluster.folder.glob("*/log"))

    random, interruptions = Random(1), 0
    recovery = (2 * timers.heartbeat + 2 * environment.whole_trip) / 1000
    await cluster.wait_for_agreement(settle=2.0)
    for _ in range(pauses):
        before = count_endings()
        leader, _ = await cluster.wait_for_agreement(settle=0.0)
        await asyncio.sleep(random.uniform(0, timers.heartbeat / 1000))
        cluster.signal(leader, signal.SIGSTOP)
        await asyncio.sleep(environment.pause / 1000)
        cluster.signal(leader, signal.SIGCONT)
        await asyncio.sleep(recovery)
        interruptions += count_endings() > before
    return interruptions


async def measure(
    environment: Environment, timers: Timers, pauses: int, failovers: int, package: Path | None = None
) -> Row:
    """Measure nodes of `production`, or those of a `package` with the recipe `preferred`."""

    async def settle() -> None:
        if package is not None:
            await _wait_for_preferred_leader(cluster)

    async with _start(environment, timers, package) as cluster:
        await settle()
        row = Row(environment, timers, pauses, await _count_interruptions(cluster, environment, timers, pauses))
        random, times = Random(1), []
        for _ in range(failovers):
            await settle()
            # A stopped process keeps its connections open, as a lost host does.
            times.append((await run_trial(cluster, STOP, random)).after or float("inf"))
    return replace(row, measured=statistics.median(times) if times else None)


def format_rows(rows: Sequence[Row]) -> str:
    lines = [
        "| Environment | Timers (ms) | Pauses that interrupted the leader | Median failover | Predicted |",
        "|---|---|---|---|---|",
    ]
    for row in rows:
        times = ("-" if time is None else f"{time:,.0f} ms" for time in (row.measured, row.predicted))
        timers = f"{row.timers}{', too short' if row.predicted is None else ''}"
        lines.append(f"| {row.environment} | {timers} | {row.interruptions} of {row.pauses} | {' | '.join(times)} |")
    return "\n".join(lines)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if the advice is not borne out."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__)
    parser.add_argument("--pauses", type=int, default=200, help="pauses of the leader in each environment")
    parser.add_argument("--failovers", type=int, default=21, help="failovers in each environment")
    parser.add_argument("--serve", metavar="CONFIG", help=argparse.SUPPRESS)
    parser.add_argument("--package", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    if options.serve is not None:
        asyncio.run(serve(options.serve, options.package))
        return 0
    advice = {environment: ask_for_timers(environment) for environment in ENVIRONMENTS}

    async def measure_both(environment: Environment) -> list[Row]:
        timers, predicted = advice[environment]
        row = replace(await measure(environment, timers, options.pauses, options.failovers), predicted=predicted)
        return [row, await measure(environment, shorten(environment, timers), max(options.pauses // 10, 1), 0)]

    async def measure_all() -> list[Row]:
        return [row for rows in await asyncio.gather(*map(measure_both, ENVIRONMENTS)) for row in rows]

    rows = asyncio.run(measure_all())
    print(describe_machine(), format_rows(rows), sep="\n\n")
    return 0 if all(row.is_as_expected for row in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
