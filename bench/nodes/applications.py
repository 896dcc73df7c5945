"""Run the example applications on real nodes through kills, hand-overs and reboots, and count what goes wrong."""

import argparse
import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from random import Random

from bench.support.measure import ROOT
from tests.support.ports import free_ports

EXAMPLES = ROOT / "docs" / "examples"
NAMES = ("node1", "node2", "node3")
TIMEOUT_SECONDS = 120.0


def generate_example(example: str, directory: Path) -> None:
    """Generate the package `elector` for an example in `directory`."""
    (spec,) = (EXAMPLES / example).glob("*.elect")
    command = [sys.executable, "-m", "oneleader", "generate", str(spec), "--out", str(directory / "elector")]
    subprocess.run(command, check=True, capture_output=True)


class Cluster:
    """The processes of an application, which append their output to one file and are restarted when they exit."""

    def __init__(self, program: Path, directory: Path, settings: str, size: int = len(NAMES)) -> None:
        self.directory = directory
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._program = program
        ports = {f"node{number}": port for number, port in enumerate(free_ports(size), 1)}
        self.names = tuple(ports)
        members = "".join(f'{name} = "127.0.0.1:{port}"\n' for name, port in ports.items())
        config = (
            f'cluster = "example"\nstate = "{{node}}.state"\nbootstrap = "disposable"\n{settings}\n[members]\n{members}'
        )
        (directory / "node.toml").write_text(config)

    def list_events(self, *kinds: str) -> list[list[str]]:
        lines = (self.directory / "events").read_text().split("\n")[:-1]
        return [words for words in map(str.split, lines) if words[0] in kinds]

    def wait_for(self, kind: str, condition: Callable[[list[str]], bool] = bool, skip: int = 0) -> list[str]:
        """Return the first event of a kind, after the first `skip`, that meets `condition`."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            self._start_missing()
            if event := next(filter(condition, self.list_events(kind)[skip:]), None):
                return event
            time.sleep(0.05)
        raise TimeoutError(f"no event `{kind}`:\n{(self.directory / 'errors').read_text()[-3000:]}")

    def kill(self, *names: str) -> None:
        for name in names:
            self.processes[name].kill()
        for name in names:
            self.processes[name].wait()

    def close(self) -> None:
        self.kill(*self.processes)

    def _start_missing(self) -> None:
        for name in self.names:
            if name not in self.processes or self.processes[name].poll() is not None:
                with (self.directory / "events").open("a") as out, (self.directory / "errors").open("a") as errors:
                    self.processes[name] = subprocess.Popen(
                        [sys.executable, self._program, "node.toml", name],
                        cwd=self.directory,
                        stdout=out,
                        stderr=errors,
                        env=os.environ | {"PYTHONPATH": str(self.directory), "PYTHONUNBUFFERED": ""},
                    )


def open_cluster(example: str, directory: Path, settings: str = "") -> contextlib.closing[Cluster]:
    return contextlib.closing(Cluster(EXAMPLES / example / "app.py", directory, f"tokens-above = 0\n{settings}"))


def run_log_store(cluster: Cluster, rounds: int) -> dict[str, int]:
    """Kill the primary, or every seventh time all nodes, and look for the acknowledged records in the last log."""
    random = Random(0)
    cluster.wait_for("acknowledged")
    for number in range(1, rounds + 1):
        time.sleep(random.uniform(0, 1))
        cluster.kill(*NAMES if number % 7 == 0 else [cluster.list_events("acknowledged")[-1][1]])
        cluster.wait_for("acknowledged", skip=len(cluster.list_events("acknowledged")))
    cluster.kill(*NAMES)
    events = cluster.list_events("acknowledged")
    _, primary, _ = max(events, key=lambda event: int(event[2]))
    log = (cluster.directory / f"{primary}.log").read_text().split()
    return {"acknowledgements": len(events), "faults": len({record for _, _, record in events} - set(log))}


def run_consumer(cluster: Cluster, rounds: int) -> dict[str, int]:
    """Hand over by `resign()`, SIGTERM and `move-leader` in turn, and count cold starts and wrong offsets."""
    random, cold = Random(0), 0
    cluster.wait_for("started")
    for number in range(rounds):
        cluster.wait_for("ready", skip=2 + number // 3)  # Stopping a second node would leave no majority.
        time.sleep(random.uniform(0.1, 0.6))
        _, leader, token, *_ = (events := cluster.list_events("started"))[-1]
        if number % 3 == 0:
            command = [sys.executable, "-m", "elector", "move-leader", "--node", leader, "node.toml"]
            for peer in sorted(set(NAMES) - {leader}):  # One of them may not be connected yet.
                if subprocess.run([*command, peer], cwd=cluster.directory, capture_output=True).returncode != 2:
                    break
        else:
            cluster.processes[leader].send_signal(signal.SIGTERM if number % 3 == 2 else signal.SIGUSR1)

        def is_successor(event: list[str], token: str = token) -> bool:
            return event[2] != token

        cold += cluster.wait_for("started", is_successor, len(events))[3] == "cold"
    cluster.kill(*NAMES)
    offsets = [int(line) for line in (cluster.directory / "sink").read_text().split()]
    wrong = sum(later != earlier + 1 for earlier, later in pairwise(offsets))
    return {"records": len(offsets), "cold starts": cold, "faults": cold + wrong}


def run_reboots(cluster: Cluster, rounds: int) -> dict[str, int]:
    """Let the agents reboot, kill a random one after every third reboot, and count the overlaps in maintenance."""
    random, overlaps = Random(0), 0
    for number in range(rounds):
        cluster.wait_for("away", skip=number)
        if number % 3 == 2:
            cluster.kill(random.choice(NAMES))
    away: set[str] = set()
    for kind, name in (events := cluster.list_events("away", "back")):
        overlaps += kind == "away" and bool(away - {name})
        away = away | {name} if kind == "away" else away - {name}
    return {"nodes that rebooted": len({name for _, name in events}), "faults": overlaps}


RUNS = {"log_store": run_log_store, "consumer": run_consumer, "reboots": run_reboots}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--example", action="append", choices=RUNS, help="an example to run (default: all)")
    parser.add_argument("--rounds", type=int, default=100, help="the kills, hand-overs or reboots for each example")
    options = parser.parse_args()
    faults = 0
    for example in options.example or RUNS:
        with tempfile.TemporaryDirectory() as directory:
            generate_example(example, Path(directory))
            with open_cluster(example, Path(directory)) as cluster:
                counts = RUNS[example](cluster, options.rounds)
        figures = ", ".join(f"{count} {name}" for name, count in counts.items())
        print(f"{example}: {options.rounds} rounds, {figures}", flush=True)
        faults += counts["faults"]
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
