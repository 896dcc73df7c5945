"""Measure the CPU time and memory that `validate-trace --logs` needs for long etcd logs.

    python -m bench.checker.logs [--events 10000,100000]

The logs repeat a recording of a real five-node cluster with PreVote, each time in higher terms. The goal is 100,000
events in a CPU minute and within 1 GB, with time that grows linearly.
"""

import argparse
import json
import lzma
import re
import sys
import tempfile
from itertools import takewhile
from pathlib import Path

from bench.support.measure import ROOT, describe_machine, run_process

RECORDING = ROOT / "tests/addons/logs/recordings/etcd-json-5"
TERM = re.compile(r"(at term |\bterm: )([1-9]\d*)")
GOAL_SECONDS_PER_EVENT = 60 / 100_000
GOAL_BYTES = 10**9
MAX_SLOWDOWN = 1.25
"""The factor by which the time per event of the longest logs may exceed that of the shortest."""


def write_logs(folder: Path, repetitions: int) -> list[Path]:
    """Write the recording repeatedly. Each copy ends in a term that all nodes reach, and all of them then restart."""
    texts = [lzma.decompress(path.read_bytes()).decode() for path in sorted(RECORDING.iterdir())]
    last = max(set.intersection(*({int(term) for _, term in TERM.findall(text)} for text in texts)))
    paths = []
    for node, text in enumerate(texts, 1):
        lines = takewhile(lambda line: all(int(term) <= last for _, term in TERM.findall(line)), text.splitlines())
        copy = "".join(f"{line}\n" for line in lines)
        paths.append(folder / f"n{node}.log")
        with paths[-1].open("w") as file:
            for repetition in range(repetitions):
                file.write(shift_terms(copy, repetition * (last - 1)) + '{"msg":"restarting local member"}\n')
    return paths


def shift_terms(text: str, amount: int) -> str:
    return TERM.sub(lambda match: f"{match[1]}{int(match[2]) + amount}", text)


def measure(repetitions: int) -> tuple[int, float, int]:
    """Return the number of events, and the CPU seconds and peak bytes of the whole command."""
    with tempfile.TemporaryDirectory() as folder:
        files = map(str, write_logs(Path(folder), repetitions))
        arguments = ["validate-trace", "etcd_raft", "--logs", "etcd", "--json", "--time", "3600", *files]
        process = run_process([sys.executable, "-m", "oneleader", *arguments])
    if process.exit_status != 0:
        raise SystemExit(process.output)
    verdict = json.loads(process.output[process.output.index("{") :])  # Lines of progress may come first.
    return verdict["events"], process.cpu_seconds, process.memory


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--events", default="10000,100000", help="the least numbers of events, separated by commas")
    options = parser.parse_args()
    events_per_copy, _, _ = measure(1)
    rows = [measure(-(-int(count) // events_per_copy)) for count in options.events.split(",")]
    print(describe_machine())
    print("| Events | CPU seconds | CPU ms per event | Peak memory |\n|--:|--:|--:|--:|")
    for events, seconds, memory in rows:
        print(f"| {events:,} | {seconds:.1f} | {1000 * seconds / events:.2f} | {memory / 1e6:.0f} MB |")
    costs = [seconds / events for events, seconds, _ in rows]
    is_met = costs[-1] <= min(GOAL_SECONDS_PER_EVENT, MAX_SLOWDOWN * costs[0]) and rows[-1][2] <= GOAL_BYTES
    sys.exit(0 if is_met else 1)


if __name__ == "__main__":
    main()
