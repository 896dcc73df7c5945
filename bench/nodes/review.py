"""Take the recipe `preferred` through `compare`, `check` and `report`, and test the report's figures on real nodes."""

import argparse
import asyncio
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from bench.nodes.advice import TOLERANCE, Environment, format_rows, measure, read_timers
from bench.nodes.members import Timers, config_text
from bench.support.measure import describe_machine
from oneleader.report.verify import parse_report
from oneleader.runtime.configuration.durations import parse_duration

COMMAND = "python -m bench.nodes.review"
ENVIRONMENT = Environment(3, 12, 300, zones=(1, 1, 1))
RECIPE = "preferred"
SPEC, PACKAGE = "my.elect", "elector"
SAMPLING_ERROR = 0.1
"""The fraction by which the medians of the three commands may differ."""


def run_command(folder: Path, *words: str) -> str:
    """Run a command that must not find a violation. It may leave a search unfinished within its time limit."""
    print("oneleader", *words, file=sys.stderr, flush=True)
    command = [sys.executable, "-m", "oneleader", *words]
    result = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, encoding="utf-8", check=False)
    if result.returncode not in (0, 3):
        raise SystemExit(f"{result.stdout}\nthe command has failed with status {result.returncode}")
    return result.stdout


def ask_commands(folder: Path, report_options: Sequence[str]) -> tuple[Timers, dict[str, float]]:
    """Return the recommended timers, and the median failover in milliseconds that each command states for them."""
    options = ENVIRONMENT.list_options()
    run_command(folder, "specs", "production", "--with", RECIPE, "--copy", SPEC)
    advice = json.loads(run_command(folder, "compare", SPEC, *options, "--json"))["timer_advice"]
    timers, compared = read_timers(advice)
    _write_timers(folder / SPEC, timers)
    verdict: Any = json.loads(
        run_command(folder, "check", SPEC, "--nodes", "3", "--round-trips", f"{ENVIRONMENT.whole_trip}ms", "--json")
    )
    (checked, *_) = (own["node_failover_ms"] for own in verdict["outages"] if "node_failover_ms" in own)
    members = [f"127.0.0.1:{7001 + number}" for number in range(ENVIRONMENT.nodes)]
    (folder / "node.toml").write_text(config_text(1, members, folder, "127.0.0.1:7000", timers), encoding="utf-8")
    run_command(folder, "report", SPEC, *options, "--config", "node.toml", "--out", "report.html", *report_options)
    section = parse_report((folder / "report.html").read_text(encoding="utf-8")).report.environment
    assert section is not None
    (reported,) = next(row.cells for row in section.rows if row.title == "failover time, p50")
    return timers, {"compare": compared, "check": checked, "report": 1000 * parse_duration(reported)}


def _write_timers(spec: Path, timers: Timers) -> None:
    text = spec.read_text(encoding="utf-8")
    text = re.sub(r"timer election: .*", f"timer election: {timers.shortest} ms .. {timers.longest} ms", text)
    spec.write_text(re.sub(r"timer heartbeat: .*", f"timer heartbeat: {timers.heartbeat} ms", text), encoding="utf-8")


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if the commands disagree, or real nodes contradict them."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__)
    parser.add_argument("--pauses", type=int, default=200, help="pauses of the leader")
    parser.add_argument("--failovers", type=int, default=21, help="failovers")
    parser.add_argument("--search-time", help="passed to `report`")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="a new directory for the spec and the report")
    options = parser.parse_args(arguments)
    with tempfile.TemporaryDirectory(prefix="review-") as temporary:
        folder = (options.keep or Path(temporary)).resolve()
        folder.mkdir(exist_ok=options.keep is None)
        limit = () if options.search_time is None else ("--search-time", options.search_time, "--nodes", "3")
        timers, medians = ask_commands(folder, limit)
        run_command(folder, "generate", SPEC, "--out", PACKAGE)
        row = asyncio.run(measure(ENVIRONMENT, timers, options.pauses, options.failovers, folder / PACKAGE))
    row = replace(row, predicted=medians["report"])
    stated = ", ".join(f"{median:,.0f} ms in `{command}`" for command, median in medians.items())
    print(describe_machine(), f"The median failover is {stated}.", format_rows([row]), sep="\n\n")
    do_agree = max(medians.values()) <= (1 + SAMPLING_ERROR) * min(medians.values())
    if not row.is_as_expected:
        print(f"\nExpected no interruption, and a median within {TOLERANCE:.0%} of the report's.")
    return 0 if do_agree and row.is_as_expected else 1


if __name__ == "__main__":
    sys.exit(main())
