"""Measure the time until `check`, without options and with empty caches, shows the run of a bug."""

import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from bench.measure import ROOT, describe_machine

SPECS = (
    *sorted((ROOT / "bench/bugs").glob("*.elect")),
    *sorted((ROOT / "docs/examples/postgresql/broken").glob("*.elect")),
)
GOAL_SECONDS, GOAL_SHARE = 15.0, 0.9
FIRST_STEP = re.compile(r" {0,3}1 {2,}\S")
"""Matches the first step of a chart."""


@dataclass(frozen=True)
class Timing:
    """The time until a command showed a run, ended without one, or was stopped."""

    has_run: bool
    wall_seconds: float
    cpu_seconds: float


def measure_spec(spec: Path, limit_seconds: float) -> Timing:
    """Run `check` until it prints a chart. SIGTERM lets it collect its children, whose CPU time then counts too."""
    with tempfile.TemporaryDirectory() as cache:
        start = time.perf_counter()
        with subprocess.Popen(
            [sys.executable, "-u", "-m", "oneleader", "check", str(spec)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            encoding="utf-8",
            env={**os.environ, "ONELEADER_CACHE": cache, "PYTHONUTF8": "1"},
        ) as process:
            assert process.stdout is not None
            limit = threading.Timer(limit_seconds, os.kill, (process.pid, signal.SIGTERM))
            limit.start()
            try:
                has_run = any(FIRST_STEP.match(line) for line in process.stdout)
                seconds = time.perf_counter() - start
            finally:
                limit.cancel()
                os.kill(process.pid, signal.SIGTERM)
            process.stdout.read()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode == 2:
        sys.exit(f"{spec} is invalid; run `oneleader check {spec}`")
    return Timing(has_run, seconds, usage.ru_utime + usage.ru_stime)


def measure_group(title: str, specs: Sequence[Path], limit_seconds: float) -> bool:
    """Print a table for some specs, and return whether they meet the goal."""
    print(f"\n| {title} | Run shown | Wall time | CPU time |\n|---|---|--:|--:|")
    quick_count = 0
    for spec in specs:
        timing = measure_spec(spec, limit_seconds)
        quick_count += timing.has_run and timing.wall_seconds <= GOAL_SECONDS
        shown = "yes" if timing.has_run else "no"
        print(f"| `{spec.stem}` | {shown} | {timing.wall_seconds:.1f} s | {timing.cpu_seconds:.1f} s |", flush=True)
    print(f"\n{quick_count} of {len(specs)} runs were shown within {GOAL_SECONDS:.0f} s.")
    return quick_count >= GOAL_SHARE * len(specs)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="*", type=Path, help="further folders of broken specs, reported separately")
    parser.add_argument("--only-folders", action="store_true", help="leave out the benchmark's own specs")
    parser.add_argument("--limit", type=float, default=60.0, metavar="SECONDS", help="the wall time for each spec")
    arguments = parser.parse_args()
    groups: dict[str, Sequence[Path]] = {} if arguments.only_folders else {"Bug": SPECS}
    groups |= {str(folder): sorted(folder.glob("*.elect")) for folder in arguments.folders}
    if not groups or not all(groups.values()):
        parser.error("expected folders that contain .elect files")
    print(describe_machine())
    results = [measure_group(title, specs, arguments.limit) for title, specs in groups.items()]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
