"""Measure sequential writes to `production_register` on loopback, beside etcd if that is installed."""

import argparse
import asyncio
import contextlib
import http.client
import json
import sys
import tempfile
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from statistics import median, quantiles

import msgspec

from bench.nodes.applications import Cluster
from bench.nodes.members import etcd, etcd_version, start_cluster
from bench.support.measure import ROOT, describe_machine, run_interleaved
from bench.support.tables import RESULTS, markdown_table, replace_block
from oneleader.spec.builtin import list_builtin_specs
from tests.runtime.node.application.package_support import write_package
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.register"
SPEC = list_builtin_specs()["production_register"]
CLIENTS = ROOT / "bench/nodes/register_clients"
PAGE = RESULTS / "register.md"
GUIDE = ROOT / "docs" / "explanation" / "performance.md"
MAX_RATIO = 2.0
"""The goal for the median time of a write, as a multiple of etcd's."""


class Latency(msgspec.Struct, frozen=True):
    """The milliseconds that a write takes."""

    run_medians: list[float]
    p99: float

    @property
    def p50(self) -> float:
        return median(self.run_medians)


class Row(msgspec.Struct, frozen=True):
    nodes: int
    register: Latency
    etcd: Latency | None = None

    @property
    def ratio(self) -> float | None:
        return None if self.etcd is None else self.register.p50 / self.etcd.p50


class Results(msgspec.Struct, frozen=True):
    conditions: str
    rows: list[Row]


def time_register(size: int, count: int) -> list[float]:
    """Return the seconds of each write on a new cluster."""
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        write_package(SPEC, directory / "elector")
        (directory / "writes").write_text(str(count))
        with contextlib.closing(Cluster(CLIENTS / "timing.py", directory, "", size)) as cluster:
            calls, inputs = ([float(word) for word in cluster.wait_for(kind)[1:]] for kind in ("seconds", "inputs"))
    ratio = median(calls) / median(inputs)
    print(
        f"{size} nodes: `write` takes {ratio:.2f} of the time of the input and a wait for its commit", file=sys.stderr
    )
    return calls


def time_etcd(size: int, count: int) -> list[float]:
    """Return the seconds of each put on the leader of a new cluster."""

    async def run(directory: Path) -> list[float]:
        async with start_cluster(etcd(size, 100, 1000), directory, list(free_ports(2 * size))) as cluster:
            leader, _ = await cluster.wait_for_agreement()
            connection = http.client.HTTPConnection("127.0.0.1", cluster.ports[2 * leader + 1], timeout=30)
            with contextlib.closing(connection):
                return [_time_put(connection) for _ in range(count)]

    with tempfile.TemporaryDirectory() as name:
        return asyncio.run(run(Path(name) / "etcd"))


def _time_put(connection: http.client.HTTPConnection) -> float:
    start = time.perf_counter()
    connection.request("POST", "/v3/kv/put", b'{"key": "YQ==", "value": "Yg=="}')
    if "header" not in (reply := json.load(connection.getresponse())):
        raise RuntimeError(f"etcd has refused a write: {reply}")
    return time.perf_counter() - start


def _summarize(runs: Sequence[Sequence[float]]) -> Latency:
    p99 = quantiles([seconds for run in runs for seconds in run], n=100, method="inclusive")[-1]
    return Latency([round(1000 * median(run), 3) for run in runs], round(1000 * p99, 3))


def measure(sizes: Sequence[int], count: int, runs: int) -> Results:
    version = etcd_version()
    systems = (time_register, time_etcd) if version else (time_register,)
    times = iter(run_interleaved([(partial(system, size, count), runs) for size in sizes for system in systems]))
    rows = [Row(size, *(_summarize(next(times)) for _ in systems)) for size in sizes]
    return Results(f"{runs} runs of {count} writes; {describe_machine()}; etcd {version or 'not installed'}.", rows)


def results_from(text: str) -> Results:
    return msgspec.json.decode(text, type=Results)


def shown(results: Results) -> str:
    """Format the table of the results page."""
    rows = [
        [
            str(row.nodes),
            name,
            f"{latency.p50:.2f} ms",
            f"{min(latency.run_medians):.2f} .. {max(latency.run_medians):.2f} ms",
            f"{latency.p99:.1f} ms",
            "" if ratio is None else f"{ratio:.2f}",
        ]
        for row in results.rows
        for name, latency, ratio in ((f"`{SPEC.stem}`", row.register, row.ratio), ("etcd", row.etcd, None))
        if latency is not None
    ]
    titles = ["Nodes", "System", "Median", "Medians of the runs", "p99", "Ratio to etcd"]
    return f"{results.conditions}\n\n{markdown_table(titles, rows)}"


def format_quorum_costs(results: Results) -> str:
    """Format the table of the manual's page on performance."""
    rows = [
        [str(row.nodes), str(row.nodes // 2 + 1)]
        + ["-" if latency is None else f"{latency.p50:.1f} ms" for latency in (row.register, row.etcd)]
        for row in results.rows
    ]
    return markdown_table(["Nodes", "Quorum", f"`{SPEC.stem}`", "etcd"], rows)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 4, 5], help="the cluster sizes")
    parser.add_argument("--writes", type=int, default=500, help="the writes in each run")
    parser.add_argument("--runs", type=int, default=5, help="the runs for each system and size")
    parser.add_argument("--save", type=Path, help="store the figures in this file")
    parser.add_argument("--shown", type=Path, help="print the figures in this file instead of measuring")
    parser.add_argument("--document", action="store_true", help="update the saved figures, their page and the guide")
    options = parser.parse_args()
    if options.shown:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        results = measure(options.nodes, options.writes, options.runs)
    encoded = msgspec.json.encode(results) + b"\n"
    if options.save:
        options.save.write_bytes(encoded)
    if options.document:
        PAGE.with_suffix(".json").write_bytes(encoded)
        replace_block(PAGE, COMMAND, shown(results))
        replace_block(GUIDE, COMMAND, format_quorum_costs(results))
    print(shown(results))
    return 1 if any((row.ratio or 0) > MAX_RATIO for row in results.rows) else 0


if __name__ == "__main__":
    sys.exit(main())
