"""Measure the time until `check`, without options and with empty caches, shows the run of a bug."""

import argparse
import re
import sys
from collections.abc import Sequence
from pathlib import Path

from bench.measure import ONELEADER, ROOT, describe_machine, wait_for_answer

SPECS = (
    *sorted((ROOT / "bench/bugs").glob("*.elect")),
    *sorted((ROOT / "docs/examples/postgresql/broken").glob("*.elect")),
)
GOAL_SECONDS, GOAL_SHARE = 15.0, 0.9
FIRST_STEP = re.compile(r" {0,3}1 {2,}\S")
"""Matches the first step of a chart."""


def read_run(line: str) -> str:
    return "yes" if FIRST_STEP.match(line) else ""


def measure_group(title: str, specs: Sequence[Path], limit_seconds: float) -> bool:
    """Print a table for some specs, and return whether they meet the goal."""
    print(f"\n| {title} | Run shown | Wall time | CPU time |\n|---|---|--:|--:|")
    quick_count = 0
    for spec in specs:
        timing = wait_for_answer([*ONELEADER, "check"], spec.read_text(encoding="utf-8"), read_run, limit_seconds)
        quick_count += bool(timing.answer) and timing.wall_seconds <= GOAL_SECONDS
        shown = timing.answer or "no"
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
