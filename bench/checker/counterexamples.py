"""Measure the time until `check`, with empty caches, shows the run of a bug.

A liveness bug names its fix in a comment. Both are checked with `--strict`, and the fix must show no run.
"""

import argparse
import re
import sys
from collections.abc import Sequence
from pathlib import Path

from bench.support.measure import ONELEADER, ROOT, Timing, describe_machine, wait_for_answer

SPECS = (
    *sorted((ROOT / "bench/specs/safety_bugs").glob("*.elect")),
    *sorted((ROOT / "docs/examples/postgresql/broken").glob("*.elect")),
)
FIX = re.compile(r"^# Fix: (\S+)$", re.MULTILINE)
GOAL_SECONDS, GOAL_SHARE = 15.0, 0.9
CHART_START = re.compile(r" {0,3}1 {2,}\S|[ │]+│ +at the start")
"""Matches the first step of a chart, or its initial state, because a chart may have no line for step 1."""


def read_run(line: str) -> str:
    return "yes" if CHART_START.match(line) else ""


def find_fix(spec: Path) -> Path | None:
    """Return the fix that a spec names."""
    match = FIX.search(spec.read_text(encoding="utf-8"))
    return None if match is None else ROOT / match[1]


def time_run(spec: Path, options: Sequence[str], limit_seconds: float) -> Timing:
    return wait_for_answer([*ONELEADER, "check", *options], spec.read_text(encoding="utf-8"), read_run, limit_seconds)


def measure_group(title: str, specs: Sequence[Path], limit_seconds: float) -> bool:
    """Print a table for some specs, and return whether they meet the goal."""
    print(f"\n| {title} | Run shown | Wall time | CPU time |\n|---|---|--:|--:|")
    quick_count = 0
    for spec in specs:
        timing = time_run(spec, ["--strict"] if find_fix(spec) else [], limit_seconds)
        quick_count += bool(timing.answer) and timing.wall_seconds <= GOAL_SECONDS
        shown = timing.answer or "no"
        print(f"| `{spec.stem}` | {shown} | {timing.wall_seconds:.1f} s | {timing.cpu_seconds:.1f} s |", flush=True)
    print(f"\n{quick_count} of {len(specs)} runs were shown within {GOAL_SECONDS:.0f} s.")
    fixes = list(dict.fromkeys(filter(None, map(find_fix, specs))))
    alarms = [fix.stem for fix in fixes if time_run(fix, ["--strict"], limit_seconds).answer]
    if fixes:
        print(f"False alarms on {len(fixes)} fixes, each within {limit_seconds:.0f} s: {', '.join(alarms) or 'none'}.")
    return quick_count >= GOAL_SHARE * len(specs) and not alarms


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
