"""Measure the cost of spilling a search to disk.

    python -m bench.checker.disk [--folder FOLDER] [--runs N] [--save FILE] [--shown FILE] [--document]

One thread searches each model twice: in memory, and with a tenth of the memory that its packed states need.
"""

import argparse
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import msgspec

from bench.checker.search import Task, search
from bench.support.measure import describe_machine, run_interleaved
from bench.support.tables import document, markdown_table

COMMAND = "python -m bench.checker.disk"
TIMES = 10
MAX_CPU_RATIO = 5.0
"""The goal: the maximum CPU time of a disk-based search, relative to the in-memory search."""
MODELS = {
    "Raft's election, no reductions": Task("tests/oracles/raft_election.elect", "3 nodes, term <= 4", reductions=()),
    "`raft`, 5 nodes, 3 terms": Task("spec/protocols/raft.elect", "5 nodes, term <= 3"),
    "`etcd_election`, 3 revisions": Task(
        "spec/protocols/etcd_election.elect", "2 clients, 1 server, revision <= 3, channel <= 1"
    ),
}
MIB = 2**20


class Row(msgspec.Struct, frozen=True):
    """The results for one model.

    Times are CPU seconds, including system time. `took` is the growth of the process's memory, and `moved` is the
    number of bytes that it read and wrote.
    """

    name: str
    states: int
    depth: int
    in_memory: float
    took_in_memory: int
    limit: int
    from_disk: float
    took: int
    moved: int


class Results(msgspec.Struct, frozen=True):
    machine: str
    runs: int
    rows: list[Row]


def measure(name: str, folder: Path, runs: int) -> Row:
    task = MODELS[name]
    first = search(task)
    spilling = replace(task, memory_bytes=first.states * first.packed_bytes // TIMES, disk=str(folder))
    spilled, plain = run_interleaved([(partial(search, spilling), runs), (partial(search, task), runs - 1)])
    for result in spilled:
        if (result.status, result.states, result.steps) != (first.status, first.states, first.steps):
            raise SystemExit(f"{name}: the search on disk gave {result}, but the search in memory gave {first}")
    return Row(
        name,
        first.states,
        first.depth,
        statistics.median(result.cpu_seconds for result in (first, *plain)),
        first.memory,
        spilling.memory_bytes,
        statistics.median(result.cpu_seconds for result in spilled),
        max(result.memory for result in spilled),
        spilled[0].moved,
    )


def _format_required_bandwidth(row: Row) -> str:
    spare = MAX_CPU_RATIO * row.in_memory - row.from_disk
    return f"{row.moved / MIB / spare:,.0f}" if spare > 0 else "-"


def shown(of: Results) -> str:
    titles = ("model", "CPU s in memory", "on disk", "MiB in memory", "limit", "used", "disk I/O", "MiB/s")
    rows = [
        (
            row.name,
            f"{row.in_memory:.1f}",
            f"{row.from_disk:.1f}",
            *(f"{amount / MIB:,.1f}" for amount in (row.took_in_memory, row.limit, row.took)),
            f"{row.moved / MIB:,.0f}",
            _format_required_bandwidth(row),
        )
        for row in of.rows
    ]
    runs = "One run each" if of.runs == 1 else f"Medians of {of.runs} runs"
    return f"{runs}. {of.machine}.\n\n" + markdown_table(titles, rows)


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark or load saved results, and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument(
        "--folder", type=Path, default=Path(tempfile.gettempdir()), help="directory for the state files"
    )
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="runs of each search")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the figures as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results/disk.md")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        results = Results(
            describe_machine(), options.runs, [measure(name, options.folder, options.runs) for name in MODELS]
        )
    if options.save is not None:
        options.save.write_bytes(msgspec.json.format(msgspec.json.encode(results), indent=1) + b"\n")
    if options.document:
        document(COMMAND, shown(results))
    notify(shown(results))
    return int(any(row.from_disk > MAX_CPU_RATIO * row.in_memory for row in results.rows))


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    return msgspec.json.decode(text, type=Results)


if __name__ == "__main__":
    sys.exit(main())
