"""Compare the cost of `check --for`, `diff` and `mutate` with that of a plain check.

    python -m bench.further [NAME ...] [--seconds 10] [--document]

Each runs as a whole command with an empty cache, so the times include the C compiler.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from collections.abc import Sequence
from typing import Any

from bench.measure import describe_machine, run_process
from bench.tables import CHECKER_COSTS, markdown_table, replace_block

COMMAND = "python -m bench.further"
TITLES = ("spec", "check", "diff", "mutants", "mutate", "per mutant", "`--for` adds", "bounds reached")


def time_command(*arguments: str) -> tuple[float, Any]:
    """Run a command and return its CPU seconds and JSON output. Raises ValueError if it prints no JSON."""
    with tempfile.TemporaryDirectory() as cache:
        command = [sys.executable, "-m", "oneleader", *arguments, "--json"]
        done = run_process(command, environment={**os.environ, "ONELEADER_CACHE": cache})
    _, begun, rest = done.output.partition("{\n")
    try:
        return done.cpu_seconds, json.loads(begun + rest)
    except json.JSONDecodeError:
        raise ValueError(f"{' '.join(arguments)}: {done.output[-300:]}") from None


def measure_row(name: str, seconds: float) -> tuple[str, ...]:
    check = ("check", name, "--check", "quick", "--threads", "1")
    checking, _ = time_command(*check)
    comparing, _ = time_command("diff", name, name)
    mutating, survey = time_command("mutate", name, "--check", "quick", "--jobs", "1")
    raising, verdict = time_command(*check, "--for", f"{seconds:g} s")
    mutant_count = len(survey["mistakes"])
    reached = "; ".join(f"`{bound['reached']}`" for bound in verdict["beyond"]["bounds"])
    before = (f"`{name}`", f"{checking:.1f} s", f"{comparing:.1f} s", str(mutant_count), f"{mutating:.0f} s")
    return (*before, f"{mutating / mutant_count:.1f} s", f"{raising - checking:.1f} s", reached)


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("names", nargs="*", metavar="NAME", default=["ring"], help="built-in specs; default: ring")
    parser.add_argument("--seconds", type=float, default=10.0, help="time limit for `--for`; default: %(default)s")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/checker_costs.md")
    options = parser.parse_args(arguments)
    try:
        table = markdown_table(TITLES, [measure_row(name, options.seconds) for name in options.names])
    except ValueError as problem:
        parser.error(str(problem))
    text = f"{describe_machine()}; `--for '{options.seconds:g} s'`.\n\n{table}"
    if options.document:
        replace_block(CHECKER_COSTS, COMMAND, text)
    print(text, end="")


if __name__ == "__main__":
    main()
