"""Measure how long each of the four jobs takes, on `production` and on a typical edit of it."""

import argparse
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import msgspec

from bench.support.measure import ONELEADER, describe_machine, run_process
from bench.support.tables import document, markdown_table
from tests.recipes.recipes_support import edit_production

COMMAND = "python -m bench.jobs"
JOBS = {
    "Look for counterexamples": ("check",),
    "Generate a node": ("generate", "--out", "elector"),
    "Compare 3, 4 and 5 nodes": ("compare",),
    "Prove it for any size": ("prove",),
    "Write a report for a review": ("report", "--out", "report.html"),
}
SPECS = {"`production`": (), "A typical edit": ("tenure",)}
"""The title of each column, and the recipes that its spec applies to `production`."""


@dataclass(frozen=True)
class Cell:
    job: str
    spec: str
    wall_seconds: float
    cpu_seconds: float


@dataclass(frozen=True)
class Results:
    machine: str
    cells: list[Cell]


def measure(job: str, spec: str) -> Cell:
    """Run a command with its default options and an empty cache. Exit unless it succeeds."""
    name, *options = JOBS[job]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "my.elect").write_text(edit_production(*SPECS[spec]), encoding="utf-8")
        environment = {"ONELEADER_CACHE": f"{folder}/cache", "ONELEADER_REUSE": "1"}
        process = run_process([*ONELEADER, name, "my.elect", *options], Path(folder), environment)
    if process.exit_status:
        sys.exit(process.output)
    return Cell(job, spec, round(process.wall_seconds, 1), round(process.cpu_seconds, 1))


def format_table(results: Results, *, has_cpu: bool = False) -> str:
    """Return a row for each job, with its wall time on each spec."""
    rows: dict[str, list[str]] = {}
    for cell in results.cells:
        text = f"{cell.wall_seconds:.1f} s ({cell.cpu_seconds:.0f})" if has_cpu else f"{cell.wall_seconds:.0f} s"
        rows.setdefault(cell.job, [cell.job, f"`{JOBS[cell.job][0]}`"]).append(text)
    return markdown_table(("Job", "Command", *SPECS), list(rows.values()))


def shown(results: Results) -> str:
    return f"{results.machine}.\n\n{format_table(results, has_cpu=True)}"


def headline(results: Results) -> str:
    return f"{results.machine}.\n\n{format_table(results)}"


def results_from(text: str) -> Results:
    return msgspec.json.decode(text, type=Results)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print its table."""
    parser = argparse.ArgumentParser(COMMAND, description=__doc__)
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        results = Results(describe_machine(), [measure(job, spec) for job in JOBS for spec in SPECS])
    if options.save is not None:
        options.save.write_bytes(msgspec.json.format(msgspec.json.encode(results)) + b"\n")
    if options.document:
        document(COMMAND, shown(results), headline(results))
    print(shown(results), end="")
    return 0


if __name__ == "__main__":
    sys.exit(main())
