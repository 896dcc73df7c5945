"""Measure how many recorded steps per second `validate-trace` checks.

    python -m bench.traces [--steps 200000] [--seed 1]

The traces come from a simulated five-node cluster with message loss and crashes.
"""

from __future__ import annotations

import argparse
import statistics
import time
from pathlib import Path
from random import Random

from oneleader.generated.raft.node import PROCESS
from oneleader.modelcheck.trace_validation.trace_file import read_traces
from oneleader.modelcheck.trace_validation.validate import validate
from oneleader.runtime.simulation.cluster import cluster_of
from oneleader.runtime.simulation.record import Recorder
from oneleader.runtime.simulation.world import Link
from oneleader.spec.typechecking.typecheck import load

SPEC = Path(__file__).parents[1] / "spec" / "protocols" / "raft.elect"
NODES = 5
MEAN_CRASH_INTERVAL_SECONDS = 5.0
"""The mean time between crashes, in seconds. A node stays down for up to two seconds."""


def record_traces(steps: int, seed: int) -> dict[str, bytes]:
    """Simulate at least `steps` steps and return the trace files."""
    processes, sizes = {"node": PROCESS}, {"node": NODES}
    recorder = Recorder(processes, sizes)
    cluster = cluster_of(processes, sizes, seed, Link(loss=0.02, duplication=0.01), seen=recorder)
    random = Random(seed)
    while sum(map(len, recorder.lines.values())) < steps:
        cluster.run(random.uniform(0, 2 * MEAN_CRASH_INTERVAL_SECONDS))
        name = random.choice(list(cluster.members))
        cluster.kill(name)
        cluster.run(random.uniform(0, 2))
        cluster.start(name)
    cluster.close()
    return recorder.files()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=200_000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    protocol, _ = load(SPEC)
    files = record_traces(options.steps, options.seed)
    rates, steps = [], 0
    for _ in range(options.runs):
        start_time = time.process_time()
        result = validate(protocol, read_traces(files.items(), protocol))
        rates.append(result.steps / (time.process_time() - start_time))
        steps = result.steps
        assert result.refusal is None, result.refusal
    print(f"{steps:,} steps of {NODES} processes, {sum(map(len, files.values())) / 1e6:.1f} MB:", end=" ")
    print(f"{statistics.median(rates):,.0f} steps per second on one core, including parsing")


if __name__ == "__main__":
    main()
