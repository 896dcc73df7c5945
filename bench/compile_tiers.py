"""Measure whether tiered and background compilation shorten `check`.

python -m bench.compile_tiers [--runs 3] [--document]
"""

from __future__ import annotations

import argparse
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from functools import partial

from bench.measure import FinishedProcess, describe_machine, run_interleaved, run_process
from bench.tables import CHECKER_COSTS, markdown_table, replace_block

COMMAND = "python -m bench.compile_tiers"
SPECS = ("raft", "paxos", "production")
WARM_UP_SPEC = "ring"
TIERED = "from oneleader.__main__ import main; main()"
SINGLE_BUILD = f"""
from oneleader.modelcheck.native.compilation import precompile, tiers
def plan_tiers(program, max_level):
    model, engine = (program.model_unit, program.engine_unit) if program.is_separable else (program.text, "")
    return [tiers.Tier(tiers.Target(model, LEVEL, engine), 0.0)]
tiers.plan_tiers = plan_tiers
precompile.Lookahead = lambda cleanup: None
{TIERED}
"""
"""The product has no option that turns the tiers off, so this compiles each model once, when it is needed."""
LEVELS = ("-O0", "-O1")


def time_check(program: str, spec: str) -> FinishedProcess:
    """Check a spec with a new cache that holds the parser's tables and the engine, but no model of that spec."""
    with tempfile.TemporaryDirectory() as cache:
        _run_check(program, WARM_UP_SPEC, cache)
        return _run_check(program, spec, cache)


def _run_check(program: str, spec: str, cache: str) -> FinishedProcess:
    process = run_process([sys.executable, "-c", program, "check", spec], environment={"ONELEADER_CACHE": cache})
    if process.exit_status != 0:
        raise RuntimeError(f"`check {spec}` failed:\n{process.output}")
    return process


def measure(spec: str, runs: int) -> tuple[str, ...]:
    """Return the table row for one spec."""
    programs = (TIERED, *(f"LEVEL = {level!r}{SINGLE_BUILD}" for level in LEVELS))
    results = run_interleaved([(partial(time_check, program, spec), runs) for program in programs])
    tiered, *single = (statistics.median(process.wall_seconds for process in processes) for processes in results)
    return f"`check {spec}`", *(f"{seconds:.1f}" for seconds in (tiered, *single)), f"{min(single) / tiered:.2f}"


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark and print its table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--runs", type=int, default=3, help="the runs of each command; default: %(default)s")
    parser.add_argument("--document", action="store_true", help="write the table into the results page")
    options = parser.parse_args(arguments)
    if options.runs < 1:
        parser.error("--runs must be positive")
    titles = "command", "tiers: wall s", *(f"only {level}: wall s" for level in LEVELS), "ratio"
    table = markdown_table(titles, [measure(spec, options.runs) for spec in SPECS])
    table = f"{describe_machine()}. Runs of each command: {options.runs}. The figures are medians.\n\n{table}"
    if options.document:
        replace_block(CHECKER_COSTS, COMMAND, table)
    notify(table)
    return 0


if __name__ == "__main__":
    sys.exit(main())
