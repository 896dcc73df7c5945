"""Check that real nodes of `production_register` stay linearizable through kills, pauses, hand-overs and lost disks."""

import argparse
import contextlib
import math
import signal
import sys
import tempfile
import time
from collections.abc import Iterable
from itertools import cycle, islice
from pathlib import Path
from random import Random

from bench.nodes.applications import Cluster
from bench.nodes.linearizability import Operation, find_violation
from bench.nodes.register import CLIENTS, PAGE, SPEC
from bench.support.tables import markdown_table, replace_block
from tests.runtime.node.application.package_support import write_package
from tests.runtime.node.application.register_support import SUPPORT

COMMAND = "python -m bench.nodes.register_faults"
FAULTS = (
    "kill all",
    "pause",
    "hand over",
    "kill",
    "pause",
    "hand over",
    "lose disk",
    "lose follower's disk",
    "pause follower",
)
MISTAKE = ("stored_term := term", "stored := (term, committed.version, committed.value)")
"""A new leader continues from the last commit that it has heard of, instead of from its stored entry."""
MAX_BROKEN_FAULTS = 16


def record_history(directory: Path, faults: Iterable[str], *, is_broken: bool = False) -> list[Operation]:
    """Run three nodes in an empty directory through the faults, and return their operations."""
    text, random = SPEC.read_text(encoding="utf-8"), Random(0)
    (spec := directory / SPEC.name).write_text(text.replace(*MISTAKE) if is_broken else text, encoding="utf-8")
    write_package(spec, directory / "elector", SUPPORT)
    with contextlib.closing(Cluster(CLIENTS / "recording.py", directory, "")) as cluster:
        cluster.wait_for("writing")
        for fault in faults:
            _inject(cluster, fault, random)
        _wait_for_writer(cluster)
    return parse_history(line for path in directory.glob("*.history") for line in path.read_text().splitlines())


def _wait_for_writer(cluster: Cluster, above_token: int = 0) -> tuple[str, int]:
    skip = len(cluster.list_events("writing"))
    _, name, token = cluster.wait_for("writing", lambda event: int(event[2]) > above_token, skip)
    return name, int(token)


def _inject(cluster: Cluster, fault: str, random: Random) -> None:
    """Replace the leader by means of a fault, and wait until its successor has committed a write."""
    time.sleep(random.uniform(0, 0.5))
    leader, token = _wait_for_writer(cluster)
    match fault:
        case "kill":
            cluster.kill(leader)
        case "kill all":
            cluster.kill(*cluster.names)
        case "hand over":
            cluster.processes[leader].send_signal(signal.SIGUSR1)
        case "pause":
            cluster.processes[leader].send_signal(signal.SIGSTOP)
        case "pause follower":  # Killing it discards the writes in its socket, so it returns with an old entry.
            follower = random.choice([name for name in cluster.names if name != leader])
            cluster.processes[follower].send_signal(signal.SIGSTOP)
            leader, token = _wait_for_writer(cluster)
            cluster.kill(follower, leader)
        case "lose disk":
            _lose_disk(cluster, leader)
        case "lose follower's disk":  # The leader keeps writing meanwhile, and its successor needs the restored node.
            _lose_disk(cluster, random.choice([name for name in cluster.names if name != leader]))
            leader, token = _wait_for_writer(cluster)
            cluster.kill(leader)
        case _:
            raise ValueError(f"unknown fault {fault!r}")
    _wait_for_writer(cluster, token)
    cluster.processes[leader].send_signal(signal.SIGCONT)


def _lose_disk(cluster: Cluster, name: str) -> None:
    cluster.kill(name)
    for path in cluster.directory.glob(f"{name}.state*"):
        path.unlink()
    cluster.wait_for("joined", lambda event: event[1] == name, len(cluster.list_events("joined")))


def parse_history(lines: Iterable[str]) -> list[Operation]:
    """Return the operations that the clients have recorded. A refused write is left out, so nobody may read it."""
    reads = []
    writes: dict[int, Operation] = {}
    for kind, *numbers in map(str.split, lines):
        version, value, start, end = map(int, numbers)
        if kind == "read":
            reads.append(Operation(False, version, value, start, end))
        elif kind == "refused":
            del writes[value]
        else:
            writes[value] = Operation(True, version, value, start, end if kind == "committed" else math.inf)
    return [*reads, *writes.values()]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--faults", type=int, default=200, help="the number of faults")
    parser.add_argument("--document", action="store_true", help="update the results page")
    options = parser.parse_args()
    rows, is_expected = [], True
    for is_broken, count in ((False, options.faults), (True, min(options.faults, MAX_BROKEN_FAULTS))):
        kinds = [fault for fault in FAULTS if not is_broken or "disk" not in fault]  # An edit waits for an operator.
        with tempfile.TemporaryDirectory() as directory:
            history = record_history(Path(directory), islice(cycle(kinds), count), is_broken=is_broken)
        violation = find_violation(history)
        reads = sum(not operation.is_write for operation in history)
        unknown = sum(operation.end == math.inf for operation in history)
        is_expected &= is_broken == (violation is not None) and 0 < reads < len(history) - unknown
        figures = [f"{number:,}" for number in (count, reads, len(history) - reads - unknown, unknown)]
        name = "The broken variant" if is_broken else f"`{SPEC.stem}`"
        rows.append([name, *figures, "yes" if violation is None else f"no: {violation}"])
    table = markdown_table(["Spec", "Faults", "Reads", "Committed writes", "Unknown outcomes", "Linearizable"], rows)
    print(table)
    if options.document:
        replace_block(PAGE, COMMAND, table)
    return 0 if is_expected else 1


if __name__ == "__main__":
    sys.exit(main())
