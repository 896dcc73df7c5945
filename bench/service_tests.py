"""Time a user's test with one failover on a test cluster, and count how often it fails."""

from __future__ import annotations

import argparse
import sys
import time
import traceback
from pathlib import Path
from statistics import median
from typing import Any

GUIDE = Path(__file__).parent.parent / "docs" / "how-to" / "test-your-service.md"
MAX_SECONDS = 0.1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=1000, help="how often to run each test of the guide")
    options = parser.parse_args()
    names: dict[str, Any] = {}
    for block in GUIDE.read_text().split("```python file=")[1:]:
        exec(block.partition("\n")[2].partition("```")[0], names)
    has_missed = False
    for name in [name for name in names if name.startswith("test_")]:
        durations, failures, cpu = [], 0, time.process_time()
        for _ in range(options.runs):
            started_at = time.perf_counter()
            try:
                names[name]()
            except Exception:
                failures += 1
                traceback.print_exc()
            durations.append(time.perf_counter() - started_at)
        cpu = (time.process_time() - cpu) / options.runs
        times = f"median {median(durations) * 1000:.0f} ms, CPU {cpu * 1000:.0f} ms"
        print(f"{name}: {times}, {failures} of {options.runs} failed", flush=True)
        has_missed |= failures > 0 or median(durations) > MAX_SECONDS
    return 1 if has_missed else 0


if __name__ == "__main__":
    sys.exit(main())
