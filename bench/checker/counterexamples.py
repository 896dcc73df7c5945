"""Measure the time until `check`, with empty caches, shows the run of a bug.

A liveness bug names its fix in a comment. Both are checked, and the fix must show no run. A bug in
`held_out_bugs`, or in a folder whose name ends in `outages` or `events`, also counts if `check` names a slow recovery
or hand-over, a long wait after an ordinary event, endless messages, broken links or a needless election that the fix
does not have. A bug with the comment `# Violates:` is a safety bug, and counts only by its run.
"""

import argparse
import re
import sys
from collections.abc import Callable, Container, Mapping, Sequence
from functools import partial
from pathlib import Path

from bench.support.measure import ONELEADER, ROOT, Timing, describe_machine, wait_for_answer

SPECS = (
    *sorted((ROOT / "bench/specs/safety_bugs").glob("*.elect")),
    *sorted((ROOT / "docs/examples/postgresql/broken").glob("*.elect")),
)
LIVENESS_BUGS = ROOT / "bench/specs/liveness_bugs"
OUTAGES = (
    *sorted((LIVENESS_BUGS / "outages").glob("*.elect")),
    *(
        LIVENESS_BUGS / f"held_out/{name}.elect"
        for name in ("bridge_held", "candidate_outruns", "farewell_sticks", "fixed_timeout")
    ),
)
LATER_OUTAGES = tuple(sorted((LIVENESS_BUGS / "later_outages").glob("*.elect")))
ORDINARY_EVENTS = tuple(sorted((LIVENESS_BUGS / "ordinary_events").glob("*.elect")))
HELD_OUT_BUGS = ROOT / "bench/specs/held_out_bugs"
SYMPTOMS = {
    "waiting for the timer": "slow recovery",
    "answer each other": "endless messages",
    "if links stay broken": "broken links",
    "better than a crash": "slow hand-over",
    "nobody takes over in": "stuck hand-over",
    "a long wait follows": "long wait",
}
NEEDLESS_ELECTIONS = {
    "deposed if one message": "lost message",
    "deposed if the clocks": "clock drift",
    "deposed if one link": "broken link",
    "deposed if a follower pauses": "paused follower",
    "deposed if a follower is cut": "isolated follower",
    "deposed if a follower loses": "lost disk",
    "deposed if a follower is down": "returning follower",
    "deposed if a process of another": "restarted service",
    "deposed if it has just": "deposed successor",
    "deposed if it has taken over after": "input",
    "deposed if an old leader": "late messages",
    "deposed if a failover": "slow failover",
}
FINDINGS = SYMPTOMS | NEEDLESS_ELECTIONS
FIX = re.compile(r"^# Fix: (\S+)$", re.MULTILINE)
GOAL_SECONDS, OUTAGE_GOAL_SECONDS, GOAL_SHARE = 15.0, 10.0, 0.9
CHART_START = re.compile(r" {0,3}1 {2,}\S|[ │]+│ +at the start")
"""Matches the first step of a chart, or its initial state, because a chart may have no line for step 1."""


def read_run(line: str) -> str:
    return "yes" if CHART_START.match(line) else ""


def read_finding(line: str, harmless: Container[str] = ()) -> str:
    """Return the finding in a line, unless it is one of the `harmless` ones."""
    symptoms = {text: name for text, name in FINDINGS.items() if text not in harmless}
    return read_run(line) or next((f"no, but {name}" for text, name in symptoms.items() if text in line), "")


def find_fix(spec: Path) -> Path | None:
    """Return the fix that a spec names."""
    match = FIX.search(spec.read_text(encoding="utf-8"))
    return None if match is None else ROOT / match[1]


def is_safety_bug(spec: Path) -> bool:
    return "\n# Violates: " in spec.read_text(encoding="utf-8")


def time_run(spec: Path, options: Sequence[str], limit_seconds: float, read: Callable[[str], str] = read_run) -> Timing:
    return wait_for_answer([*ONELEADER, "check", *options], spec.read_text(encoding="utf-8"), read, limit_seconds)


def check_fix(fix: Path, limit_seconds: float) -> tuple[bool, set[str]]:
    """Return whether a fix gets a false alarm, and its findings, which say nothing about the bug."""
    harmless: set[str] = set()

    def read(line: str) -> str:
        harmless.update(text for text in FINDINGS if text in line)
        return read_run(line)

    return bool(time_run(fix, [], limit_seconds, read).answer), harmless


def measure_group(title: str, specs: Sequence[Path], limit_seconds: float) -> bool:
    """Print a table for some specs, and return whether they meet the goal."""
    print(f"\n| {title} | Run shown | Wall time | CPU time |\n|---|---|--:|--:|")
    is_outage = all(
        spec.parent.name.endswith(("outages", "events")) or spec in OUTAGES or spec.resolve().parent == HELD_OUT_BUGS
        for spec in specs
    )
    goal_seconds = OUTAGE_GOAL_SECONDS if is_outage else GOAL_SECONDS
    fixes = {fix: check_fix(fix, limit_seconds) for fix in dict.fromkeys(filter(None, map(find_fix, specs)))}
    quick_count = 0
    for spec in specs:
        harmless = NEEDLESS_ELECTIONS if (fix := find_fix(spec)) is None else fixes[fix][1]
        read = partial(read_finding, harmless=harmless) if is_outage and not is_safety_bug(spec) else read_run
        timing = time_run(spec, [], limit_seconds, read)
        quick_count += bool(timing.answer) and timing.wall_seconds <= goal_seconds
        shown = timing.answer or "no"
        print(f"| `{spec.stem}` | {shown} | {timing.wall_seconds:.1f} s | {timing.cpu_seconds:.1f} s |", flush=True)
    outcome = "problems were named" if is_outage else "runs were shown"
    print(f"\n{quick_count} of {len(specs)} {outcome} within {goal_seconds:.0f} s.")
    alarms = [fix.stem for fix, (has_alarm, _) in fixes.items() if has_alarm]
    if fixes:
        print(f"False alarms on {len(fixes)} fixes, each within {limit_seconds:.0f} s: {', '.join(alarms) or 'none'}.")
    return quick_count >= GOAL_SHARE * len(specs) and not alarms


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="*", type=Path, help="further folders of broken specs, reported separately")
    parser.add_argument("--only-folders", action="store_true", help="leave out the benchmark's own specs")
    parser.add_argument("--outages", action="store_true", help="take the bugs that cause outages as its own specs")
    parser.add_argument("--limit", type=float, default=60.0, metavar="SECONDS", help="the wall time for each spec")
    arguments = parser.parse_args()
    outages = {"Outage": OUTAGES, "Later outage": LATER_OUTAGES, "Ordinary event": ORDINARY_EVENTS}
    own: Mapping[str, Sequence[Path]] = outages if arguments.outages else {"Bug": SPECS}
    groups = {} if arguments.only_folders else dict(own)
    groups |= {str(folder): sorted(folder.glob("*.elect")) for folder in arguments.folders}
    if not groups or not all(groups.values()):
        parser.error("expected folders that contain .elect files")
    print(describe_machine())
    results = [measure_group(title, specs, arguments.limit) for title, specs in groups.items()]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
