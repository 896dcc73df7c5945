"""Record the timeline of a hand-over, from the leader's SIGTERM until its successor acts, and compare it with etcd's.

    python -m bench.nodes.handover [--trials 9] [--probes 50] [--document]

Three real processes run on loopback. Each keeps its events in memory, with the time and with the CPU time that it has
used. Nobody polls them during the hand-over. The trial with the median duration is shown.

Polling would round a time of a few milliseconds. For the comparison, each hand-over therefore gets one question, and
the delays of those questions are evenly spaced. The share of the questions that come too early gives the mean time.
"""

import argparse
import asyncio
import itertools
import json
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from bench.nodes.members import DEFAULT_TIMERS, System, etcd, etcd_version, oneleader, start_cluster
from bench.nodes.trials import wait_for_leader
from bench.support.measure import describe_machine
from bench.support.tables import document, markdown_table
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cli import main as node_main
from oneleader.runtime.node.leadership.change_notifier import ChangeNotifier
from oneleader.runtime.persistence.storage import Storage
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.tcp import TcpTransport
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.handover"
NODES = 3
ACTS = "acts as the leader"
QUIET_SECONDS = 1.0
LATEST_PROBE_SECONDS = 0.03
ETCD_TIMERS = (60, 300)
"""The heartbeat and the election timeout in milliseconds, like the default ones of a node."""


class Event(NamedTuple):
    """An event with its time, and the CPU seconds that its process has used since its previous event."""

    at: float
    node: int
    text: str
    cpu_seconds: float


def run_recording_node(config: Path) -> None:
    """Run a node until SIGTERM, and then write its events beside its configuration."""
    events: list[tuple[float, str, float]] = []

    def record(text: str) -> None:
        if text:
            events.append((time.monotonic(), text, time.process_time()))

    def trace(owner: type, name: str, describe: Callable[..., str], after: str = "") -> None:
        original = getattr(owner, name)

        def traced(self: object, *arguments: Any, **keywords: Any) -> Any:
            record(describe(*arguments))
            result = original(self, *arguments, **keywords)
            record(after)
            return result

        setattr(owner, name, traced)

    trace(Replica, "_take_step", lambda event, name, *_: f"step `{f'{event} {name}'.strip()}`")
    trace(Storage, "store", lambda _: "starts a write", "has synced")
    trace(Storage, "close", lambda: "closes its state file", "has closed its state file")
    trace(TcpTransport, "close", lambda: "closes its connections")
    trace(ChangeNotifier, "_notify_callbacks", lambda token: "stops acting" if token is None else ACTS)
    node_main.main({"node": PROCESS}, [str(config)])
    config.with_name("events.json").write_text(json.dumps(events), encoding="utf-8")


async def record_trial(random: Random) -> list[Event]:
    """Return the events of one hand-over, with times that count from the signal. The old leader is node 0."""
    plain = oneleader(NODES, DEFAULT_TIMERS)
    program = [sys.executable, "-m", "bench.nodes.handover", "--node"]
    system = replace(plain, command=lambda *arguments: [*program, plain.command(*arguments)[-1]])
    events: list[Event] = []
    with tempfile.TemporaryDirectory(prefix="handover-") as root:
        async with start_cluster(system, Path(root, "cluster"), free_ports(2 * NODES)) as cluster:
            leader, _ = await cluster.wait_for_agreement()
            await asyncio.sleep(random.uniform(0.1, 0.6))
            signalled_at = time.monotonic()
            cluster.processes[leader].terminate()
            await asyncio.sleep(QUIET_SECONDS)
            while not any(view and view.leader for view in await asyncio.gather(*map(cluster.view, cluster.everyone))):
                await asyncio.sleep(QUIET_SECONDS)
            for member, process in cluster.processes.items():
                if member != leader:
                    process.terminate()
                process.wait()
                rows = json.loads((cluster.folder / str(member) / "events.json").read_text(encoding="utf-8"))
                events += [
                    Event(at - signalled_at, (member - leader) % NODES, text, cpu - before)
                    for (_, _, before), (at, text, cpu) in itertools.pairwise(rows)
                    if at >= signalled_at
                ]
    end = min(event.at for event in events if event.text == ACTS)
    return sorted(event for event in events if event.at <= end)


async def probe_handovers(system: System, count: int, random: Random) -> list[bool]:
    """Return whether the survivors have reported a new leader, for each delay from the shortest to the longest."""
    has_leader = [False] * count
    with tempfile.TemporaryDirectory(prefix="handover-") as root:
        async with start_cluster(system, Path(root, "cluster"), free_ports(2 * NODES)) as cluster:
            for index in random.sample(range(count), count):
                old, _ = await wait_for_leader(cluster, random)
                others = [member for member in cluster.everyone if member != old]
                names = {cluster.names[member] for member in others}
                cluster.signal(old, signal.SIGTERM)
                time.sleep(LATEST_PROBE_SECONDS * (index + 0.5) / count)  # The loop's timers round to milliseconds.
                views = await asyncio.gather(*map(cluster.view, others))
                has_leader[index] = any(view is not None and view.leader in names for view in views)
                cluster.restart(old)
    return has_leader


def format_probes(results: Mapping[str, Sequence[bool]]) -> str:
    rows = [
        (
            label,
            # If even the last question came too early, the share is only a lower bound.
            f"{'' if answers[-1] else '> '}{1000 * LATEST_PROBE_SECONDS * answers.count(False) / len(answers):.1f}",
            "`" + "".join("#" if has_leader else "." for has_leader in answers) + "`",
        )
        for label, answers in results.items()
    ]
    answers_title = f"Answers from 0 to {1000 * LATEST_PROBE_SECONDS:g} ms (`#` names a new leader)"
    return markdown_table(("System", "Mean ms", answers_title), rows)


def format_timeline(events: Sequence[Event]) -> str:
    roles = {0: "old leader", events[-1].node: "successor"}
    rows = [
        (f"{1000 * event.at:.1f}", roles.get(event.node, "voter"), event.text, f"{1000 * event.cpu_seconds:.2f}")
        for event in events
    ]
    return markdown_table(("ms", "Node", "Event", "CPU ms since the node's previous event"), rows)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the trials, and print the median one. Return 1 if etcd is installed, and hands over sooner."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--trials", type=int, default=9, help="hand-overs to record")
    parser.add_argument("--probes", type=int, default=50, help="hand-overs of each system for the comparison")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results")
    parser.add_argument("--node", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    if options.node is not None:
        run_recording_node(options.node)
        return 0
    random = Random(1)
    trials = sorted((asyncio.run(record_trial(random)) for _ in range(options.trials)), key=lambda trial: trial[-1].at)
    times = ", ".join(f"{1000 * trial[-1].at:.1f}" for trial in trials)
    text = f"{describe_machine()}. The trials took {times} ms.\n\n{format_timeline(trials[len(trials) // 2])}"
    systems = [oneleader(NODES, DEFAULT_TIMERS), *([etcd(NODES, *ETCD_TIMERS)] if etcd_version() else [])]
    probes = {system.label: asyncio.run(probe_handovers(system, options.probes, random)) for system in systems}
    text += f"\n{format_probes(probes)}"
    if options.document:
        document(COMMAND, text)
    print(text)
    early = [answers.count(False) for answers in probes.values()]
    return int(early[0] > early[-1])


if __name__ == "__main__":
    sys.exit(main())
