"""Record the ordinary logs of real clusters on loopback, under injected faults."""

import contextlib
import json
import os
import random
import re
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from bench.support.servers import JARS
from tests.support.ports import free_ports

RECORDING_TIMEOUT_SECONDS = 600.0
LINE_TIMEOUT_SECONDS = 60.0
SETTLING_SECONDS = 2.0
SENTINELS = "abc"
MASTER, REPLICA = 3, 4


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


def record_elections(
    folder: Path, commands: Sequence[Sequence[str]], win: str, elections: int, seed: int = 1
) -> list[Path]:
    """Kill or pause each new leader until `elections` lines match the pattern `win`, and return the logs."""
    rng = random.Random(seed)
    deadline = time.monotonic() + RECORDING_TIMEOUT_SECONDS
    with run_processes(folder, commands) as cluster:
        logs = [cluster.get_log(index) for index in range(len(commands))]

        def wait_for_win(counts: list[int]) -> list[int]:
            while (now := [len(re.findall(win, log.read_text(errors="replace"))) for log in logs]) == counts:
                if time.monotonic() > deadline:
                    raise TimeoutError(f"the cluster elected only {sum(counts)} leaders")
                time.sleep(0.1)
            return now

        before = [0] * len(logs)
        counts = wait_for_win(before)
        while sum(counts) < elections:
            leader = next(index for index, count in enumerate(counts) if count > before[index])
            time.sleep(SETTLING_SECONDS)
            cluster.running[leader].send_signal(signal.SIGSTOP)
            before, counts = counts, wait_for_win(counts)
            killed, paused = ([leader], []) if rng.random() < 0.5 else ([], [leader])
            cluster.interrupt(killed, paused, 0.0)
    return logs


def record_consul(folder: Path, elections: int, level: str) -> list[Path]:
    """Record three Consul servers, which use hashicorp/raft."""
    ports = free_ports(6)
    commands = []
    for index in range(3):
        config = {
            "server": True,
            "bootstrap_expect": 3,
            "node_name": f"n{index}",
            "bind_addr": "127.0.0.1",
            "data_dir": f"data{index}",
            "log_level": level,
            "disable_update_check": True,  # By default, the agent contacts its vendor.
            "retry_join": [f"127.0.0.1:{port}" for port in ports[3:]],
            "retry_interval": "1s",
            "performance": {"raft_multiplier": 1},
            "autopilot": {"cleanup_dead_servers": False},
            "ports": {"server": ports[index], "serf_lan": ports[3 + index], "serf_wan": -1, "http": -1, "dns": -1},
        }
        (folder / f"consul{index}.json").write_text(json.dumps(config))
        commands.append(["consul", "agent", "-config-file", f"consul{index}.json"])
    return record_elections(folder, commands, "election won", elections)


def record_nats(folder: Path, elections: int) -> list[Path]:
    """Record three NATS servers with JetStream."""
    ports = free_ports(6)
    routes = ",".join(f"nats://127.0.0.1:{port}" for port in ports[3:])
    commands = [
        [
            *("nats-server", "-D", "-js", "-sd", f"data{index}", "-n", f"n{index}", "-a", "127.0.0.1"),
            *("-p", str(ports[index]), "--cluster_name", "test", "--routes", routes),
            *("--cluster", f"nats://127.0.0.1:{ports[3 + index]}"),
        ]
        for index in range(3)
    ]
    return record_elections(folder, commands, r"_meta_\] Switching to leader", elections)


def record_zookeeper(folder: Path, elections: int) -> list[Path]:
    """Record an ensemble of three ZooKeeper servers."""
    ports = free_ports(9)
    servers = "".join(
        f"server.{n + 1}=127.0.0.1:{ports[n]}:{ports[3 + n]};127.0.0.1:{ports[6 + n]}\n" for n in range(3)
    )
    commands = []
    for index in range(3):
        data = folder / f"data{index}"
        data.mkdir()
        (data / "myid").write_text(str(index + 1))
        settings = f"tickTime=500\ninitLimit=20\nsyncLimit=4\ndataDir={data}\nadmin.enableServer=false\n"
        (folder / f"zoo{index}.cfg").write_text(settings + servers)
        java = ["java", "-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, JARS))]
        commands.append([*java, "org.apache.zookeeper.server.quorum.QuorumPeerMain", f"zoo{index}.cfg"])
    return record_elections(folder, commands, "Have quorum of supporters", elections)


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


@dataclass
class SentinelCluster:
    """The sentinels a, b and c, a master and a replica. Each sentinel starts a failover without asking the others."""

    processes: Processes
    ports: Sequence[int]

    def send(self, index: int, *words: str) -> None:
        command = ["redis-cli", "-h", "127.0.0.1", "-p", str(self.ports[index]), *words]
        reply = subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
        if reply != "OK":
            raise RuntimeError(f"unexpected reply to {' '.join(words)}: {reply}")

    def wait_for(self, index: int, text: str, count: int = 1) -> None:
        deadline = time.monotonic() + LINE_TIMEOUT_SECONDS
        log = self.processes.get_log(index)
        while log.read_text(errors="replace").count(text) < count:
            if time.monotonic() > deadline:
                raise TimeoutError(f"{log} does not show `{text}`")
            time.sleep(0.02)

    def set_links(self, *links: str, is_up: bool) -> None:
        """Deliver or drop the vote requests on links such as "ab", from a to b. Hello messages always arrive."""
        for sender, receiver in map(tuple, links):
            self.send(SENTINELS.index(receiver), "acl", "setuser", sender, "+sentinel" if is_up else "-sentinel")

    def fail_master(self, observers: str) -> None:
        """Kill the master, and let only some sentinels notice, at about the same time."""
        self.processes.kill(MASTER)
        time.sleep(1.5)
        for name in observers:
            self.send(SENTINELS.index(name), "sentinel", "set", "main", "down-after-milliseconds", "1000")

    def list_logs(self) -> list[Path]:
        return [self.processes.get_log(index) for index in range(len(SENTINELS))]


@contextlib.contextmanager
def run_sentinels(folder: Path, server: str, failover_timeouts_ms: Sequence[int]) -> Iterator[SentinelCluster]:
    ports = free_ports(len(SENTINELS) + 2)
    users = "".join(f"user {name} on >password ~* &* +@all\n" for name in SENTINELS)
    for name, port, timeout_ms in zip(SENTINELS, ports, failover_timeouts_ms, strict=False):
        (folder / f"{name}.conf").write_text(
            f"port {port}\nbind 127.0.0.1\n{users}sentinel myid {name * 40}\n"
            f"sentinel sentinel-user {name}\nsentinel sentinel-pass password\n"
            f"sentinel monitor main 127.0.0.1 {ports[MASTER]} 1\nsentinel down-after-milliseconds main 60000\n"
            f"sentinel failover-timeout main {timeout_ms}\n"
        )
    common = [server, "--bind", "127.0.0.1", "--save", "", "--repl-diskless-sync-delay", "0"]
    commands = [
        *([server, f"{name}.conf", "--sentinel"] for name in SENTINELS),
        [*common, "--port", str(ports[MASTER])],
        [*common, "--port", str(ports[REPLICA]), "--replicaof", "127.0.0.1", str(ports[MASTER])],
    ]
    with run_processes(folder, commands) as processes:
        cluster = SentinelCluster(processes, ports)
        for index in range(len(SENTINELS)):
            cluster.wait_for(index, "+sentinel sentinel", len(SENTINELS) - 1)
            cluster.wait_for(index, "+slave slave")
        yield cluster


def record_split_vote(folder: Path, server: str = "redis-server") -> list[Path]:
    """Let three sentinels vote for themselves in epoch 1, and a win a later epoch. Return their logs."""
    links = ("ab", "ac", "ba", "bc", "ca", "cb")
    with run_sentinels(folder, server, (2000, 3000, 3000)) as cluster:
        cluster.set_links(*links, is_up=False)
        cluster.fail_master(observers="abc")
        for index in range(len(SENTINELS)):
            cluster.wait_for(index, "+try-failover")
        cluster.set_links(*links, is_up=True)
        for index in range(len(SENTINELS)):
            cluster.wait_for(index, "+switch-master")
        return cluster.list_logs()


def record_mixed_epochs(folder: Path, server: str = "redis-server") -> list[Path]:
    """Let b win epoch 1, and then a win its own failover of epoch 1 with a vote from epoch 2. Return the logs."""
    a, b, _ = range(len(SENTINELS))
    with run_sentinels(folder, server, (180_000, 1000, 180_000)) as cluster:
        # Without a replica to promote, b abandons its failover and starts epoch 2.
        cluster.send(REPLICA, "config", "set", "replica-priority", "0")
        cluster.set_links("ab", "ba", "ac", is_up=False)
        cluster.fail_master(observers="ab")
        cluster.wait_for(b, "+elected-leader")
        cluster.set_links("bc", is_up=False)
        cluster.wait_for(b, "-failover-abort")
        cluster.send(REPLICA, "config", "set", "replica-priority", "100")
        cluster.wait_for(a, "+new-epoch 2")
        cluster.set_links("ac", is_up=True)
        cluster.wait_for(a, "+elected-leader")
        return cluster.list_logs()
