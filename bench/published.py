"""Reproduce published experiments on Raft's elections with the generated node in the simulator.

    python -m bench.published [--part 1.0] [--jobs N] [--save bench/results/published.json] [--shown FILE]
                              [--plots bench/results] [--document]

`--part 0.1` runs a tenth of the trials. bench/results/published.md describes the comparisons and explains the
differences.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

import msgspec

from bench.published_experiments import EXPERIMENTS, Line, Trials, generate_processes
from bench.published_found import CurveResult, summarize_curve
from bench.published_tables import shown
from bench.tables import RESULTS, replace_block
from oneleader.modelcheck.base.run import RunContext
from oneleader.tools.tune.pool import run_tasks, start_workers

COMMAND = "python -m bench.published"
PAGE = RESULTS / "published.md"


def measure(part: float, jobs: int, say: Callable[[str], None]) -> list[CurveResult]:
    """Run all experiments with the fraction `part` of their trials."""
    curves = []
    for ordered in (False, True):
        protocol, files = generate_processes(ordered=ordered)
        with start_workers(protocol, files, RunContext(jobs=jobs)) as work:
            for experiment in EXPERIMENTS:
                for line in experiment.lines:
                    if line.ordered != ordered:
                        continue
                    tasks = split_into_tasks(line, part)
                    parts = list(run_tasks(work, tasks))
                    curves.append(summarize_curve(experiment.name, line.name, parts))
                    say(f"{experiment.name}, {line.name}: {curves[-1].trials:,} trials")
    order = [(experiment.name, line.name) for experiment in EXPERIMENTS for line in experiment.lines]
    return sorted(curves, key=lambda curve: order.index((curve.experiment, curve.line)))


def split_into_tasks(line: Line, part: float, each: int = 50) -> list[Trials]:
    """Split the trials of a curve into tasks of at most `each` trials."""
    count = max(int(line.trials * part), 1)
    return [Trials(line, number, min(each, count - number * each)) for number in range(-(-count // each))]


def parse_results(text: str) -> list[CurveResult]:
    """Parse results that were saved as JSON. Raises msgspec.ValidationError if they are invalid."""
    return msgspec.json.decode(text, type=list[CurveResult])


def serialize_results(results: Sequence[CurveResult]) -> str:
    """Serialize the results as JSON, with one curve per line."""
    return "[\n" + ",\n".join(msgspec.json.encode(curve).decode() for curve in results) + "\n]\n"


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark or load saved results, and print the tables."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--part", type=float, default=1.0, help="the fraction of the trials to run")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the trials as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--plots", type=Path, metavar="FOLDER", help="write published-*.svg to this directory")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results/published.md")
    options = parser.parse_args(arguments)
    if not 0 < options.part <= 1 or options.jobs < 1:
        parser.error("--part must be above 0 and at most 1, and --jobs must be at least 1")
    if options.shown is not None:
        curves = parse_results(options.shown.read_text(encoding="utf-8"))
    else:
        curves = measure(options.part, options.jobs, lambda text: print(text, file=sys.stderr, flush=True))
    if options.save is not None:
        options.save.write_text(serialize_results(curves), encoding="utf-8")
    if options.plots is not None:
        from bench.published_plot import draw

        for experiment in EXPERIMENTS:
            draw(experiment, [curve for curve in curves if curve.experiment == experiment.name], options.plots)
    tables = shown(curves)
    if options.document:
        replace_block(PAGE, COMMAND, tables)
    print(tables)
    return 0


if __name__ == "__main__":
    sys.exit(main())
