"""Measure the coverage of the confidence intervals for the rate of spurious elections.

    python -m bench.simulator.intervals [--parts 240] [--jobs N] [--document]

For each setting, `--parts` batches of 30 windows are simulated. The estimate from all batches serves as the true rate.
The table shows how many intervals, each computed from a few batches, contain it.
"""

import argparse
import os
import sys
from collections.abc import Sequence
from dataclasses import dataclass

from bench.support.measure import ROOT
from bench.support.tables import RESULTS, markdown_table, replace_block
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.base.run import RunContext
from oneleader.sizing.trials.distributions import Exponential, Uniform
from oneleader.sizing.trials.importance_sampling import Windows, sample_windows
from oneleader.sizing.trials.measurements import estimate_election_rate
from oneleader.sizing.trials.pool import run_tasks, start_workers
from oneleader.sizing.trials.trials import Processes
from oneleader.sizing.trials.world import Pauses, World
from oneleader.spec.typechecking.typecheck import load

COMMAND = "python -m bench.simulator.intervals"
SPECS = ROOT / "spec" / "protocols"
WORLD = World(Uniform(0.0005, 0.001), 0.001, store=Uniform(0.0, 0.002), pauses=Pauses(600.0, Exponential(0.05)))
"""The default of `oneleader tune`."""
WINDOWS_PER_BATCH = 30
SAMPLE_WINDOWS = (60, 120, 240, 480)


@dataclass(frozen=True)
class Setting:
    """A cluster and its timers, in milliseconds."""

    spec: str
    nodes: int
    election: tuple[float, float]
    heartbeat: float

    def __str__(self) -> str:
        low, high = self.election
        return f"{self.spec}, {self.nodes} nodes, {low:g}-{high:g} ms, heartbeat {self.heartbeat:g} ms"


SETTINGS = (
    Setting("raft", 3, (250, 370), 50),
    Setting("raft", 5, (510, 640), 100),
    Setting("prevote", 3, (300, 500), 100),
    Setting("prevote", 3, (250, 500), 120),
)


@dataclass(frozen=True)
class BatchTask:
    """A worker task that simulates one batch of windows."""

    setting: Setting
    seed: int

    def __call__(self, processes: Processes) -> Windows | None:
        low, high = self.setting.election
        beat = self.setting.heartbeat / 1000
        timers = {"election": (low / 1000, high / 1000), "heartbeat": (beat, beat)}
        return sample_windows(
            processes, {"node": self.setting.nodes}, WORLD, timers, self.seed, WINDOWS_PER_BATCH, "election"
        )


def format_coverage_row(setting: Setting, results: Sequence[Windows]) -> tuple[str, ...]:
    """Return the coverage for each sample size. Raises ValueError if even all windows together give no estimate."""
    whole = estimate_election_rate(results)
    if whole is None:
        raise ValueError(f"{setting}: too few elections in {len(results)} batches")
    cells = [str(setting), f"{whole.value:.3g} [{whole.low:.3g}, {whole.high:.3g}]"]
    for size in SAMPLE_WINDOWS:
        step = size // WINDOWS_PER_BATCH
        estimates = [estimate_election_rate(results[at : at + step]) for at in range(0, len(results) - step + 1, step)]
        available = [estimate for estimate in estimates if estimate is not None]
        covering = sum(estimate.low <= whole.value <= estimate.high for estimate in available)
        cells.append(f"{covering} of {len(available)}")
    return tuple(cells)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--parts", type=int, default=240)
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/intervals.md")
    options = parser.parse_args(arguments)
    rows = []
    for setting in SETTINGS:
        protocol, _ = load(SPECS / f"{setting.spec}.elect")
        files = {file.name: file.text for file in generate_package(protocol, "oneleader.runtime")}
        with start_workers(protocol, files, RunContext(jobs=options.jobs)) as work:
            parts = [
                part for part in run_tasks(work, [BatchTask(setting, seed) for seed in range(options.parts)]) if part
            ]
        rows.append(format_coverage_row(setting, parts))
    table = markdown_table(("", "spurious elections per day", *(f"{size} windows" for size in SAMPLE_WINDOWS)), rows)
    if options.document:
        replace_block(RESULTS / "intervals.md", COMMAND, table)
    print(table)
    return 0


if __name__ == "__main__":
    sys.exit(main())
