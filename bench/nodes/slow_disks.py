"""Measure hand-overs and elections on slow disks, and compare them with etcd's if that is installed.

    python -m bench.nodes.slow_disks [--trials 10] [--sync-ms 0 20 70 150 250] [--without-etcd]
        [--save bench/results/slow_disks.json] [--shown FILE] [--document] [--seed 1]

Three real processes run on loopback with equal timers. strace delays each of their syncs, which works for etcd too,
although Go programs bypass the C library. The leader is then terminated, so that it hands over, or killed. In each
round, every cluster is started afresh, and only one runs at a time. The whole benchmark takes about 30 minutes.
"""

import argparse
import asyncio
import json
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from random import Random

from bench.nodes.members import NoLeaderError, System, Timers, etcd, etcd_version, oneleader, start_cluster
from bench.nodes.trials import END, KILL, run_trial
from bench.support.measure import describe_machine
from bench.support.tables import document, markdown_table
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.slow_disks"
NODES = 3
HEARTBEAT_MS, ELECTION_MS = 60, 300
OURS = oneleader(NODES, Timers(ELECTION_MS, 2 * ELECTION_MS, HEARTBEAT_MS))
ETCD = etcd(NODES, HEARTBEAT_MS, ELECTION_MS)
SYNC_CALLS = "fsync,fdatasync"


@dataclass(frozen=True)
class Sample:
    """The milliseconds from the signal `how` until another node led, or None if the cluster found no leader."""

    system: str
    sync_ms: int
    how: str
    after_ms: float | None


@dataclass(frozen=True)
class Results:
    machine: str
    etcd_version: str | None
    samples: tuple[Sample, ...]

    def select(self, system: str, sync_ms: int, how: str) -> list[float | None]:
        """Return the times of one kind of trial."""
        wanted = system, sync_ms, how
        return [sample.after_ms for sample in self.samples if (sample.system, sample.sync_ms, sample.how) == wanted]

    def list_delays(self) -> list[int]:
        return sorted({sample.sync_ms for sample in self.samples})


def delay_syncs(system: System, milliseconds: int) -> System:
    """Return `system` with each sync delayed. Its processes stay direct children, so that signals reach them."""
    if not milliseconds:
        return system
    strace = ["strace", "-D", "-f", "--seccomp-bpf", "-o", os.devnull, "-e", f"trace={SYNC_CALLS}"]
    strace += ["-e", f"inject={SYNC_CALLS}:delay_enter={1000 * milliseconds}"]
    return replace(system, command=lambda *arguments: [*strace, *system.command(*arguments)])


async def run_round(system: System, sync_ms: int, random: Random, say: Callable[[str], None]) -> list[Sample]:
    """Start a cluster, and time one hand-over and one election. After a trial without a leader, the round ends."""
    samples: list[Sample] = []
    with tempfile.TemporaryDirectory(prefix="slow-disks-") as root:
        async with start_cluster(delay_syncs(system, sync_ms), Path(root, "cluster"), free_ports(2 * NODES)) as cluster:
            for how in random.sample((END, KILL), 2):
                try:
                    samples.append(Sample(system.label, sync_ms, how, (await run_trial(cluster, how, random)).after))
                except (NoLeaderError, subprocess.TimeoutExpired) as problem:
                    say(f"{system.label}, {sync_ms} ms per sync, {how}: {problem}")
                    return [*samples, Sample(system.label, sync_ms, how, None)]
    return samples


async def measure(
    systems: Sequence[System], delays: Sequence[int], trials: int, random: Random, say: Callable[[str], None]
) -> tuple[Sample, ...]:
    """Run `trials` rounds of each system at each delay, in random order."""
    rounds = [(system, sync_ms) for system in systems for sync_ms in delays]
    samples: list[Sample] = []
    for turn in range(trials):
        for system, sync_ms in random.sample(rounds, len(rounds)):
            samples += await run_round(system, sync_ms, random, say)
        say(f"round {turn + 1} of {trials}")
    return tuple(samples)


def find_median(times: Sequence[float | None]) -> float:
    """Return the median, in which a trial without a leader counts as infinitely long."""
    return statistics.median(float("inf") if time is None else time for time in times)


def list_missed_goals(results: Results) -> list[str]:
    """Return where etcd hands over faster, or always elects although Oneleader does not."""
    missed = []
    for sync_ms in results.list_delays():
        ours, theirs = (results.select(system.label, sync_ms, END) for system in (OURS, ETCD))
        if ours and theirs and find_median(ours) > find_median(theirs):
            missed.append(f"With {sync_ms} ms per sync, a hand-over is slower than etcd's.")
        ours, theirs = (
            results.select(system.label, sync_ms, END) + results.select(system.label, sync_ms, KILL)
            for system in (OURS, ETCD)
        )
        if theirs and None in ours and None not in theirs:
            missed.append(f"With {sync_ms} ms per sync, only etcd always elects a leader.")
    return missed


def _format_times(times: Sequence[float | None]) -> list[str]:
    finished = [time for time in times if time is not None]
    median = f"{statistics.median(finished):,.0f}" if finished else "-"
    return [median, f"{len(finished)} of {len(times)}"]


def shown(results: Results) -> str:
    """Return the table of medians, and the goals that were missed."""
    titles = ["Added per sync, ms", "System", "Hand-over, ms", "Succeeded", "Election after a kill, ms", "Succeeded"]
    rows = [
        [
            str(sync_ms),
            system,
            *_format_times(results.select(system, sync_ms, END)),
            *_format_times(results.select(system, sync_ms, KILL)),
        ]
        for sync_ms in results.list_delays()
        for system in sorted({sample.system for sample in results.samples}, reverse=True)
    ]
    compared = "" if results.etcd_version is None else f", etcd {results.etcd_version}"
    missed = "".join(f"\nMissed: {goal}\n" for goal in list_missed_goals(results))
    return f"{results.machine}{compared}\n\n{markdown_table(titles, rows)}{missed}"


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    data = json.loads(text)
    return Results(**{**data, "samples": tuple(Sample(**saved) for saved in data["samples"])})


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a goal is missed."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--trials", type=int, default=10, help="trials per signal, delay and system")
    parser.add_argument("--sync-ms", type=int, nargs="+", default=[0, 20, 70, 150, 250], help="delays of each sync")
    parser.add_argument("--without-etcd", action="store_true", help="skip etcd even if it is installed")
    parser.add_argument("--seed", type=int, default=1, help="random seed for the order and timing of trials")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the trials as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        version = None if options.without_etcd else etcd_version()
        measuring = measure(
            [OURS] if version is None else [OURS, ETCD],
            options.sync_ms,
            options.trials,
            Random(options.seed),
            lambda text: print(text, file=sys.stderr, flush=True),
        )
        results = Results(describe_machine(), version, asyncio.run(measuring))
    if options.save is not None:
        options.save.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    if options.document:
        document(COMMAND, shown(results))
    print(shown(results))
    return 1 if list_missed_goals(results) else 0


if __name__ == "__main__":
    sys.exit(main())
