"""Measure the CPU time and memory that `validate-trace` needs for long recordings.

    python -m bench.checker.traces [--rounds 10000,100000]

In each round, one of three nodes sends a message to the others, which answer. An idle cluster repeats its states, and
one with a busy input never does. The goal is at most 1.2 times the memory for ten times the input.
"""

import argparse
import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from bench.support.measure import describe_machine, run_process
from oneleader.spec.source import Source

SPEC = """\
protocol echo
process node:
    seen: nat = 0
message tell(value: nat)
message heard(value: nat)
input write(value: nat):
    seen := value
    broadcast tell(value)
on tell(value) from sender:
    seen := value
    send heard(value) to sender
on heard(value) from peer if value > seen:
    seen := value
check quick: 3 nodes, seen <= 1
"""
MAX_GROWTH = 1.2


def iter_steps(node: int, rounds: int, *, is_busy: bool) -> Iterator[dict[str, object]]:
    yield {"event": "start", "letter": 0, "state": {"seen": 0, "armed": []}}
    for turn in range(rounds):
        value = turn if is_busy else 1
        state = {"seen": value, "armed": []}
        if node == 0:
            sent = [["node", peer, 2 * turn + peer - 1, ["tell", value]] for peer in (1, 2)]
            yield {"event": "write", "arguments": [value], "state": state, "sent": sent}
        for peer in (1, 2) if node == 0 else (0,):
            receipt = {"event": "receive", "from": ["node", peer], "state": state}
            if node == 0:
                yield {**receipt, "letter": turn, "message": ["heard", value]}
            else:
                sent = [["node", 0, turn, ["heard", value]]]
                yield {**receipt, "letter": 2 * turn + node - 1, "message": ["tell", value], "sent": sent}


def write_traces(folder: Path, rounds: int, *, is_busy: bool) -> list[Path]:
    """Write the spec and the trace of each node, and return their paths in that order."""
    paths = [folder / "echo.elect", *(folder / f"node{node + 1}.ndjson" for node in range(3))]
    paths[0].write_text(SPEC)
    header = {"oneleader-trace": 1, "protocol": "echo", "spec_sha256": Source("", SPEC).sha256, "cluster": "bench"}
    for node, path in enumerate(paths[1:]):
        with path.open("w") as file:
            print(json.dumps({**header, "process": ["node", node], "sizes": {"node": 3}}), file=file)
            for number, step in enumerate(iter_steps(node, rounds, is_busy=is_busy), 1):
                print(json.dumps({"step": number, **step}), file=file)
    return paths


def measure(rounds: int, *, is_busy: bool) -> tuple[int, float, int]:
    """Return the bytes of the traces, and the CPU seconds and peak bytes of the whole command."""
    with tempfile.TemporaryDirectory() as folder:
        paths = write_traces(Path(folder), rounds, is_busy=is_busy)
        process = run_process([sys.executable, "-m", "oneleader", "validate-trace", *map(str, paths)])
        if process.exit_status != 0:
            raise SystemExit(process.output)
        return sum(path.stat().st_size for path in paths[1:]), process.cpu_seconds, process.memory


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", default="10000,100000", help="the numbers of rounds, separated by commas")
    options = parser.parse_args()
    measure(1, is_busy=False)  # Only the first command checks the source of the spec.
    print(describe_machine())
    print("| Cluster | Traces | CPU seconds | Peak memory |\n|---|--:|--:|--:|")
    is_met = True
    for name, is_busy in (("Idle", False), ("Busy", True)):
        rows = [measure(int(count), is_busy=is_busy) for count in options.rounds.split(",")]
        for size, seconds, memory in rows:
            print(f"| {name} | {size / 1e6:.0f} MB | {seconds:.1f} | {memory / 1e6:.0f} MB |")
        is_met &= rows[-1][2] <= MAX_GROWTH * rows[0][2]
    sys.exit(0 if is_met else 1)


if __name__ == "__main__":
    main()
