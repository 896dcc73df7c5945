"""Record the ordinary logs of real etcd and Redis Sentinel clusters on loopback, under kills and pauses."""

from __future__ import annotations

import contextlib
import os
import random
import re
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.ports import free_ports

RECORDING_TIMEOUT_SECONDS = 600.0


@dataclass
class Processes:
    """Server processes that append their output to `n1.log`, `n2.log` and so on."""

    folder: Path
    commands: Sequence[Sequence[str]]
    running: dict[int, subprocess.Popen[bytes]] = field(default_factory=dict)

    def get_log(self, index: int) -> Path:
        return self.folder / f"n{index + 1}.log"

    def start(self, index: int) -> None:
        with self.get_log(index).open("ab") as log:
            self.running[index] = subprocess.Popen(
                self.commands[index],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.folder,
                env={**os.environ, "GOMAXPROCS": "1"},
            )

    def kill(self, index: int) -> None:
        self.running[index].kill()
        self.running.pop(index).wait()

    def interrupt(self, killed: Sequence[int], paused: Sequence[int], seconds: float) -> None:
        """Kill some processes and pause others, and bring all of them back after `seconds`."""
        for index in paused:
            self.running[index].send_signal(signal.SIGSTOP)
        for index in killed:
            self.kill(index)
        time.sleep(seconds)
        for index in killed:
            self.start(index)
        for index in paused:
            self.running[index].send_signal(signal.SIGCONT)

    def find_all(self, pattern: str, nodes: int) -> list[tuple[int, int]]:
        """Return each number that the pattern captures in the first `nodes` logs, with the index of the log."""
        texts = (self.get_log(index).read_text(errors="replace") for index in range(nodes))
        return [(int(number), index) for index, text in enumerate(texts) for number in re.findall(pattern, text)]


@contextlib.contextmanager
def run_processes(folder: Path, commands: Sequence[Sequence[str]]) -> Iterator[Processes]:
    processes = Processes(folder, commands)
    try:
        for index in range(len(commands)):
            processes.start(index)
        yield processes
    finally:
        for index in list(processes.running):
            processes.kill(index)


def record_etcd(folder: Path, nodes: int, elections: int, flags: Sequence[str] = (), seed: int = 1) -> list[Path]:
    """Disturb an etcd cluster until it has elected a leader `elections` times, and return its logs.

    A leader that is stopped with SIGTERM transfers its leadership first.
    """
    urls = [f"http://127.0.0.1:{port}" for port in free_ports(2 * nodes)]
    members = ",".join(f"n{index}={urls[index]}" for index in range(nodes))
    commands = [
        [
            *("etcd", "--name", f"n{index}", "--data-dir", f"data{index}", "--initial-cluster", members),
            *("--listen-peer-urls", urls[index], "--initial-advertise-peer-urls", urls[index]),
            *("--listen-client-urls", urls[nodes + index], "--advertise-client-urls", urls[nodes + index]),
            *("--heartbeat-interval", "25", "--election-timeout", "125", *flags),
        ]
        for index in range(nodes)
    ]
    rng = random.Random(seed)
    deadline = time.monotonic() + RECORDING_TIMEOUT_SECONDS
    with run_processes(folder, commands) as cluster:
        while len(leaders := cluster.find_all(r"became leader at term (\d+)", nodes)) < elections:
            if time.monotonic() > deadline:
                raise TimeoutError(f"etcd elected only {len(leaders)} leaders")
            time.sleep(rng.uniform(0.1, 0.5))
            if not leaders:
                continue
            _, leader = max(leaders)
            victims = sorted({leader, *rng.sample(range(nodes), rng.choice([0, 0, 1, 2]))})
            fault = rng.choice(["pause", "pause", "kill", "transfer"])
            if fault == "transfer":
                cluster.running[leader].terminate()
                time.sleep(0.2)
            killed, paused = ([], victims) if fault == "pause" else (victims, [])
            cluster.interrupt(killed, paused, rng.uniform(0.1, 0.4))
    return [cluster.get_log(index) for index in range(nodes)]


def record_sentinel(folder: Path, nodes: int, epochs: int, seed: int = 1) -> list[Path]:
    """Disturb sentinels and their Redis servers until an election is won in epoch `epochs` or later.

    Return the logs of the sentinels.
    """
    ports = free_ports(nodes + 3)
    master = ports[nodes]
    for index in range(nodes):
        (folder / f"sentinel{index}.conf").write_text(
            f"port {ports[index]}\nbind 127.0.0.1\nsentinel monitor main 127.0.0.1 {master} {nodes // 2 + 1}\n"
            "sentinel down-after-milliseconds main 400\nsentinel failover-timeout main 1000\n"
        )
    commands = [["redis-server", f"sentinel{index}.conf", "--sentinel"] for index in range(nodes)]
    for port in ports[nodes:]:
        role = [] if port == master else ["--replicaof", "127.0.0.1", str(master)]
        storage = ["--save", "", "--dbfilename", f"{port}.rdb", "--repl-diskless-sync-delay", "0"]
        commands.append(["redis-server", "--port", str(port), "--bind", "127.0.0.1", *storage, *role])
    rng = random.Random(seed)
    deadline = time.monotonic() + RECORDING_TIMEOUT_SECONDS
    with run_processes(folder, commands) as cluster:
        won = r"\+vote-for-leader \w+ (\d+)\n(?:(?!.*\+vote-for-leader).*\n)*?.*\+elected-leader"
        while max(cluster.find_all(won, nodes), default=(0, 0))[0] < epochs:
            if time.monotonic() > deadline:
                raise TimeoutError("the sentinels won too few elections")
            time.sleep(rng.uniform(0.5, 1.5))
            if len(cluster.find_all(r"\+sentinel sentinel \w+ \S+ (\d+)", nodes)) < nodes * (nodes - 1):
                continue  # A sentinel that does not know all the others yet would count a smaller quorum.
            switches = re.findall(r"\+switch-master .* (\d+)\n", cluster.get_log(rng.randrange(nodes)).read_text())
            server = ports.index(int(switches[-1]) if switches else master)
            victims = rng.sample(range(nodes), rng.choice([0, 1, 1]))
            killed, paused = (victims, []) if rng.random() < 0.5 else ([], victims)
            cluster.running[server].send_signal(signal.SIGSTOP)
            time.sleep(rng.uniform(0.3, 1.2))
            cluster.interrupt(killed, [server, *paused], rng.uniform(0.5, 2))
    return [cluster.get_log(index) for index in range(nodes)]
