"""Measure how much the source, encoding and compilation checks add to the wall time of whole commands.

python -m bench.soundness.source_check_cost [--runs 5] [--document]
"""

import argparse
import statistics
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path

from bench.support.measure import describe_machine, run_interleaved, run_process
from bench.support.tables import RESULTS, markdown_table, replace_block
from oneleader.spec.builtin import list_builtin_specs

COMMAND = "python -m bench.soundness.source_check_cost"
SPECS = ("production", "raft", "ring")
WITH_CHECK = "from oneleader.__main__ import main; main()"
WITH_SOURCE_CHECK_ONLY = f"""
from oneleader.modelcheck.source_check import background
recall = background._recall
background._recall = lambda key: "[]" if " " in key.partition("[")[0] else recall(key)  # A fingerprint is one word.
{WITH_CHECK}
"""
WITHOUT_CHECKS = f"""
from oneleader.modelcheck.source_check import background, result
background.fingerprint = lambda protocol: ""
background.check_source = lambda *_, **__: result.SourceCheck(0, 0, 0, 0, ())
background._recall = lambda key: "[]"
{WITH_CHECK}
"""
"""The product has no option that turns a check off, so these programs pretend that it has passed."""


def list_commands(spec: str) -> Iterator[tuple[str, ...]]:
    file = f"{spec}.elect"
    yield "check", file
    yield "prove", file
    yield "generate", file, "--out", "election"


def time_command(program: str, arguments: Sequence[str], text: str) -> float:
    """Return the wall time of a command that reuses no earlier result, in a new directory with a copy of the spec."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, arguments[1]).write_text(text, encoding="utf-8")
        process = run_process([sys.executable, "-c", program, *arguments], Path(folder))
    if process.exit_status != 0:
        raise RuntimeError(f"`{' '.join(arguments)}` failed:\n{process.output}")
    return process.wall_seconds


def measure(arguments: Sequence[str], text: str, runs: int) -> tuple[str, ...]:
    """Return the table row for one command."""
    programs = WITHOUT_CHECKS, WITH_SOURCE_CHECK_ONLY, WITH_CHECK
    jobs = [(partial(time_command, program, arguments, text), runs + 1) for program in programs]
    # The first run of each may compile the model or the bytecode.
    neither, source, both = (statistics.median(seconds[1:]) for seconds in run_interleaved(jobs))
    ratios = f"{source:.2f} s", f"{source / neither:.2f}", f"{both:.2f} s", f"{both / source:.2f}"
    return f"`{' '.join(arguments)}`", f"{neither:.2f} s", *ratios


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark and print its table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--runs", type=int, default=5, help="the runs of each command; default: %(default)s")
    parser.add_argument("--document", action="store_true", help="write the table into the results page")
    options = parser.parse_args(arguments)
    if options.runs < 1:
        parser.error("--runs must be positive")
    rows = []
    for spec in SPECS:
        text = list_builtin_specs()[spec].read_text(encoding="utf-8")
        for command in list_commands(spec):
            rows.append(measure(command, text, options.runs))
            print(*rows[-1], file=sys.stderr, flush=True)
    table = markdown_table(
        ("command", "without checks", "with the source check", "ratio", "with all checks", "ratio"), rows
    )
    table += f"\nMedians of {options.runs} interleaved runs on {describe_machine()}.\n"
    if options.document:
        replace_block(RESULTS / "source_check.md", COMMAND, table)
    notify(table)
    return 0


if __name__ == "__main__":
    sys.exit(main())
