"""Measure lock failover after the holder is killed or paused, and check that no stale write is accepted.

    python -m bench.lease_failover [--system embedded hosted etcd zookeeper redis kubernetes consul] [--trials 20]
        [--pauses 100] [--save bench/results/lease_failover.json] [--shown FILE] [--document]

Three services use the generated client of spec/protocols/lease.elect. While a service holds the lock, it writes
continuously to a store that checks fencing tokens. The holder is killed, or is paused for longer than its lease and
then resumed. The benchmark measures the time until the store accepts the first write with a newer token. A resumed
holder keeps writing with its old token without checking the clock, which produces the attempted stale writes.

Kubernetes and Consul are the test suite's fakes, written from the documented APIs. Consul's clock runs ten times as
fast, so a client can rely on only a tenth of the lease that it requests.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from bench.lease_store import Store
from bench.measure import describe_machine
from bench.servers import (
    ConsulStandIn,
    EtcdServer,
    HostingGroup,
    KubernetesStandIn,
    RedisServer,
    Server,
    ZooKeeperServer,
)
from bench.tables import document, markdown_table
from tests.support.ports import free_ports

COMMAND = "python -m bench.lease_failover"
CLIENTS = 3
TIMEOUT_SECONDS = 60.0
MIN_HOLD_SECONDS = 0.3
"""The minimum time for which a holder has the lock before a fault, in seconds."""
PHASE = 0.5
"""The maximum random extra wait, in seconds. etcd expires leases twice a second, so its grants are synchronized."""


@dataclass(frozen=True)
class Setting:
    """A lock service and its timers. `lease` is the time to live."""

    system: str
    lease: str
    deadline: str
    pace: str
    server: Callable[[Path], Server] | None = None
    path: str = ""
    speed: float = 1.0
    """The rate of the lock service's clock relative to real time."""

    @property
    def seconds(self) -> float:
        amount, unit = self.lease.split()
        return float(amount) / (1000 if unit == "ms" else 1) / self.speed


# For etcd and ZooKeeper, the renewal interval is a third of the time to live, as in their usual clients.
SETTINGS = {
    "embedded": Setting("embedded", "250 ms", "180 ms", "40 ms"),
    "hosted": Setting("hosted", "250 ms", "180 ms", "40 ms", HostingGroup, "/lease"),
    "etcd": Setting("etcd", "1 s", "800 ms", "330 ms", EtcdServer, "/lease"),
    "zookeeper": Setting("zookeeper", "500 ms", "400 ms", "165 ms", ZooKeeperServer, "/lease?tick=0"),
    "redis": Setting("redis", "250 ms", "180 ms", "40 ms", RedisServer, "/lease"),
    "kubernetes": Setting("kubernetes", "1 s", "800 ms", "150 ms", KubernetesStandIn, "/default/lease"),
    "consul": Setting("consul", "10 s", "800 ms", "150 ms", ConsulStandIn, "/lease", speed=10.0),
}


@dataclass(frozen=True)
class TrialSummary:
    """The results for one system, with times in seconds.

    `believed` counts the stale writes that were sent while the client's clock still showed a valid lease. For these,
    the pause came between the check and the write.
    """

    system: str
    lease_seconds: float
    killed: tuple[float, ...]
    paused: tuple[float, ...]
    taken: int
    stale_attempted: int
    stale_taken: int
    believed: int
    in_order: bool


@dataclass(frozen=True)
class Results:
    machine: str
    found: tuple[TrialSummary, ...]


@dataclass
class World:
    """A store, a lock service, and the services that want the lock."""

    folder: Path
    setting: Setting
    store: Store
    address: str
    """The address of the lock service, or an empty string for the spec's own service."""
    reached: Mapping[str, str]
    """The address at which each client reaches the lock service, if it differs from `address`."""
    members: Mapping[str, str]
    processes: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)

    def start(self, node: str) -> None:
        path = self.folder / f"{node}.toml"
        timers = {
            "lease": self.setting.lease,
            "deadline": self.setting.deadline,
            "asked": self.setting.deadline,
            "pace": self.setting.pace,
        }
        lines = [f'cluster = "bench"\nnode = "{node}"\nstate = "{self.folder}/{node}.state"']
        lines += [f'trace = "{self.folder}/{node}.ndjson"']
        address = self.reached.get(node, self.address)
        lines += [f'coordination = "{address}"'] if address else []
        for section, entries in {"timers": timers, "members": self.members}.items():
            lines += [f"[{section}]", *(f'{name} = "{value}"' for name, value in entries.items())] if entries else []
        path.write_text("\n".join(lines) + "\n", encoding="utf-8")
        command = [sys.executable, "-m"]
        if node.startswith("client"):
            command += ["bench.lease_service", str(path), f"127.0.0.1:{self.store.port}"]
        else:
            command += ["oneleader.generated.lease", str(path)]
        with (self.folder / f"{node}.log").open("ab") as log:
            self.processes[node] = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def signal(self, node: str, number: signal.Signals) -> None:
        self.processes[node].send_signal(number)
        if number is signal.SIGKILL:
            self.processes.pop(node).wait()

    def stop(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()


@contextlib.asynccontextmanager
async def start_world(
    setting: Setting, folder: Path, clients: int = CLIENTS, between: Callable[[str, str], str] | None = None
) -> AsyncIterator[World]:
    """Start the store, the lock service and the clients, and stop them all on exit.

    `between` maps a client's name and the lock service's address to the address that the client should use.
    """
    store = Store()
    server = await asyncio.start_server(store.serve, "127.0.0.1", 0)
    store.port = server.sockets[0].getsockname()[1]
    with _run_lock_service(setting, folder) as address:
        names = [f"client{number + 1}" for number in range(clients)]
        members: dict[str, str] = {}
        if not address:
            names = ["lock_service1", *names]
            members = {name: f"127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)), strict=True)}
        reached = {name: between(name, address) for name in names} if between is not None else {}
        whole = World(folder, setting, store, address, reached, members)
        try:
            for name in names:
                whole.start(name)
            yield whole
        finally:
            whole.stop()
            server.close()
            while store.connected:
                await asyncio.sleep(0.01)


@contextlib.contextmanager
def _run_lock_service(setting: Setting, folder: Path) -> Iterator[str]:
    """Run the lock service and yield its address, or an empty string for the spec's own service."""
    if setting.server is None:
        yield ""
        return
    place = folder / setting.system
    place.mkdir()
    server = setting.server(place)
    server.start()
    try:
        yield f"{setting.system}://{server.hosts}{setting.path}"
    finally:
        server.kill()


async def wait_for_holder(world: World, above: int = -1) -> tuple[str, int]:
    """Wait until one client has held the lock for a moment, and return its name and token."""
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while True:
            first = await world.store.wait_for_accepted(max(len(world.store.seen) - 1, 0), above)
            await asyncio.sleep(MIN_HOLD_SECONDS + random.uniform(0, PHASE))
            last = [seen for seen in world.store.seen if seen.taken][-1]
            if last.write.token == first.write.token and time.monotonic() - last.at < MIN_HOLD_SECONDS / 2:
                return last.write.node, last.write.token


async def time_kill_failover(world: World) -> float:
    """Kill the holder and return the seconds until the next holder's first write."""
    node, token = await wait_for_holder(world)
    after, start_time = len(world.store.seen), time.monotonic()
    world.signal(node, signal.SIGKILL)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        seen = await world.store.wait_for_accepted(after, token)
    world.start(node)
    return seen.at - start_time


async def time_pause_failover(world: World) -> float:
    """Pause the holder and return the seconds until the next holder's first write. Then resume the old holder."""
    node, token = await wait_for_holder(world)
    after, start_time = len(world.store.seen), time.monotonic()
    world.signal(node, signal.SIGSTOP)
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            seen = await world.store.wait_for_accepted(after, token)
            await asyncio.sleep(0.05)
    finally:
        world.signal(node, signal.SIGCONT)
    return seen.at - start_time


async def measure(
    setting: Setting, trials: int, pauses: int, folder: Path, notify: Callable[[str], None]
) -> TrialSummary:
    async with start_world(setting, folder) as whole:
        killing, pausing = [], []
        for number in range(max(trials, pauses)):
            if number < trials:
                killing.append(await time_kill_failover(whole))
            if number < pauses:
                pausing.append(await time_pause_failover(whole))
            notify(f"{setting.system}: {number + 1} of {max(trials, pauses)}")
        await asyncio.sleep(0.3)
        seen = whole.store.seen
    refused = [entry for entry in seen if not entry.taken]
    tokens = [entry.write.token for entry in seen if entry.taken]
    stale = sum(later < max(tokens[: at + 1]) for at, later in enumerate(tokens))
    return TrialSummary(
        setting.system,
        setting.seconds,
        tuple(killing),
        tuple(pausing),
        len(tokens),
        len(refused) + stale,
        stale,
        sum(entry.write.believed for entry in refused),
        whole.store.has_monotonic_tokens(),
    )


NAMES = {
    "embedded": "embedded, one process on SQLite",
    "hosted": "hosted by three Oneleader nodes",
    "etcd": "etcd",
    "zookeeper": "ZooKeeper",
    "redis": "Redis",
    "kubernetes": "Kubernetes (mock)",
    "consul": "Consul (mock, 10x speed)",
}


def shown(results: Results) -> str:
    """Format the results as Markdown."""
    titles = (
        *("lock service", "time to live", "renews every", "killed", "stopped"),
        *("writes accepted", "stale, attempted", "stale, unavoidable", "stale, accepted"),
    )
    rows = [
        (
            NAMES[summary.system],
            f"{summary.lease_seconds:g} s",
            SETTINGS[summary.system].pace,
            _format_quantiles(summary.killed),
            _format_quantiles(summary.paused),
            *(
                f"{count:,}"
                for count in (summary.taken, summary.stale_attempted, summary.believed, summary.stale_taken)
            ),
        )
        for summary in results.found
    ]
    return f"Milliseconds: median / 95th percentile / maximum. {results.machine}.\n\n{markdown_table(titles, rows)}"


def _median(seconds: Sequence[float]) -> str:
    return f"{statistics.median(seconds) * 1000:.0f}" if seconds else "-"


def _format_quantiles(seconds: Sequence[float]) -> str:
    if not seconds:
        return "-"
    ordered = sorted(seconds)
    parts = (statistics.median(ordered), ordered[min(len(ordered) - 1, int(len(ordered) * 0.95))], ordered[-1])
    return " / ".join(f"{part * 1000:.0f}" for part in parts)


def _print_progress(line: str) -> None:
    if sys.stderr.isatty():
        print(f"\r{line}", end="", file=sys.stderr)


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    data = json.loads(text)
    return Results(data["machine"], tuple(TrialSummary(**summary) for summary in data["found"]))


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a stale write was accepted."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--system", nargs="+", choices=SETTINGS, default=[*SETTINGS])
    parser.add_argument("--trials", type=int, default=20, help="lock holders to kill per system")
    parser.add_argument("--pauses", type=int, default=100, help="lock holders to pause per system")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save all times as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        results = Results(describe_machine(), tuple(_measure_systems(options)))
    if options.save is not None:
        options.save.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    if options.document:
        document(COMMAND, shown(results))
    print(shown(results))
    return 0 if all(summary.in_order and summary.stale_taken == 0 for summary in results.found) else 1


def _measure_systems(options: argparse.Namespace) -> Iterator[TrialSummary]:
    for name in options.system:
        with tempfile.TemporaryDirectory(prefix="lease-") as folder:
            yield asyncio.run(measure(SETTINGS[name], options.trials, options.pauses, Path(folder), _print_progress))


if __name__ == "__main__":
    sys.exit(main())
