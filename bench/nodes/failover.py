"""Measure failover time with real processes on loopback, and compare it with etcd if that is installed.

    python -m bench.nodes.failover [--trials 30] [--nodes 3 5] [--flaps 3] [--flap-seconds 30] [--without-etcd]
        [--save bench/results/failover.json] [--shown FILE] [--document] [--seed 1]

The leader is killed, paused (and later resumed), terminated, or cut off from all followers. The remaining nodes are
then polled every 5 ms for the leader. In each round, every cluster is started afresh and runs one trial of each kind in
random order. Only one cluster runs at a time. Finally, all of the leader's connections are broken every 200 ms for a
while. An undisturbed control cluster runs equally long, to reveal elections that have other causes.

Debian packages etcd as `etcd-server`. A trial takes about 3 s, and the whole benchmark about 40 minutes.
"""

import argparse
import asyncio
import json
import shutil
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import asdict
from pathlib import Path
from random import Random

from bench.nodes.failover_tables import OURS, Results, evaluate_goals, headline, shown
from bench.nodes.members import (
    DEFAULT_TIMERS,
    NO_CLEANUP,
    NOT_EXCLUSIVE,
    NoLeaderError,
    System,
    Timers,
    etcd,
    etcd_version,
    oneleader,
    start_cluster,
)
from bench.nodes.trials import ALONE, CUT_OFF, END, FLAP, KILL, STOP, Trial, flap_links, run_trial, start_proxies
from bench.support.measure import describe_machine
from bench.support.tables import document
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.failover"
ETCD_HEARTBEAT_MS, ETCD_ELECTION_MS = 10, 50
"""The shortest timers that etcd accepts. Its election timeout must be at least five heartbeats."""
SETUPS = (
    (DEFAULT_TIMERS, ""),
    (DEFAULT_TIMERS, NOT_EXCLUSIVE),
    (Timers(ETCD_ELECTION_MS, 2 * ETCD_ELECTION_MS, ETCD_HEARTBEAT_MS), NO_CLEANUP),
)
"""The timers and modes to measure. The last one equals etcd's timers."""
KINDS = (KILL, STOP, END, CUT_OFF)


def list_systems(nodes: Sequence[int], with_etcd: bool) -> list[System]:
    ours = [oneleader(size, timers, mode=mode) for size in nodes for timers, mode in SETUPS]
    return [*ours, *(etcd(size, ETCD_HEARTBEAT_MS, ETCD_ELECTION_MS) for size in nodes if with_etcd)]


async def run_round(system: System, folder: Path, random: Random, say: Callable[[str], None]) -> list[Trial]:
    """Start a cluster and run one trial of each kind on it."""
    results: list[Trial] = []
    async with start_cluster(system, folder, free_ports(2 * system.size)) as cluster:
        for how in random.sample(KINDS, len(KINDS)):
            try:
                results.append(await run_trial(cluster, how, random))
            except NoLeaderError as problem:
                say(f"{how}: {problem}")
                break
    return results


async def run_flap_trial(system: System, folder: Path, how: str, seconds: float) -> Trial:
    ports = free_ports(2 * system.size)
    async with (
        start_proxies(system.size, ports) as between,
        start_cluster(system, folder, ports, lambda sender, receiver: between[sender, receiver].port) as cluster,
    ):
        return await flap_links(cluster, between, how, seconds)


async def measure(given: argparse.Namespace, say: Callable[[str], None]) -> list[Trial]:
    """Run all trials."""
    random = Random(given.seed)
    clusters = list_systems(given.nodes, not given.without_etcd and etcd_version() is not None)
    results: list[Trial] = []
    with tempfile.TemporaryDirectory(prefix="failover-") as root:
        folder = Path(root, "cluster")
        for turn in range(given.trials):
            for system in random.sample(clusters, len(clusters)):
                results += await run_round(system, folder, random, say)
                shutil.rmtree(folder)
            say(f"round {turn + 1} of {given.trials}")
        for turn in range(given.flaps):
            for system in [candidate for candidate in clusters if candidate.label.startswith(OURS)]:
                for how in random.sample((FLAP, ALONE), 2):
                    results.append(await run_flap_trial(system, folder, how, given.flap_seconds))
                    shutil.rmtree(folder)
            say(f"flapping links, round {turn + 1} of {given.flaps}")
    return results


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    data = json.loads(text)
    return Results(**{**data, "trials": tuple(Trial(**saved) for saved in data["trials"])})


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a goal is missed."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--trials", type=int, default=30, help="trials per fault and cluster")
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 5])
    parser.add_argument("--flaps", type=int, default=3, help="runs with a flapping link per Oneleader cluster")
    parser.add_argument("--flap-seconds", type=float, default=30.0)
    parser.add_argument("--without-etcd", action="store_true", help="skip etcd even if it is installed")
    parser.add_argument("--seed", type=int, default=1, help="random seed for the order and timing of trials")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the trials as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        trials = asyncio.run(measure(options, lambda text: print(text, file=sys.stderr, flush=True)))
        version = None if options.without_etcd else etcd_version()
        results = Results(describe_machine(), version, options.flap_seconds, tuple(trials))
    if options.save is not None:
        options.save.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    if options.document:
        document(COMMAND, shown(results), headline(results))
    print(shown(results))
    return 0 if all(goal.holds for goal in evaluate_goals(results.trials)) else 1


if __name__ == "__main__":
    sys.exit(main())
