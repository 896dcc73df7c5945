"""Run lock clients as real processes, and kill or pause the holder, for the tests of the `lease` command.

Three services use the generated client of spec/protocols/lease.elect. While a service holds the lock, it writes
continuously to a store that checks fencing tokens. The holder is killed, or is paused for longer than its lease and
then resumed. A failover ends when the store accepts the first write with a newer token. A resumed holder keeps writing
with its old token without checking the clock, which produces the attempted stale writes.

Kubernetes and Consul are the test suite's fakes, written from the documented APIs. Consul's clock runs ten times as
fast, so a client can rely on only a tenth of the lease that it requests.
"""

import asyncio
import contextlib
import random
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from bench.support.lease_store import Store
from bench.support.servers import (
    ConsulStandIn,
    EtcdServer,
    HostingGroup,
    KubernetesStandIn,
    RedisServer,
    Server,
    ZooKeeperServer,
)
from tests.support.ports import free_ports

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


# For etcd and ZooKeeper, the renewal interval is a third of the time to live, as in their usual clients.
SETTINGS = {
    "embedded": Setting("embedded", "250 ms", "180 ms", "40 ms"),
    "hosted": Setting("hosted", "250 ms", "180 ms", "40 ms", HostingGroup, "/lease"),
    "etcd": Setting("etcd", "1 s", "800 ms", "330 ms", EtcdServer, "/lease"),
    "zookeeper": Setting("zookeeper", "500 ms", "400 ms", "165 ms", ZooKeeperServer, "/lease?tick=0"),
    "redis": Setting("redis", "250 ms", "180 ms", "40 ms", RedisServer, "/lease"),
    "kubernetes": Setting("kubernetes", "1 s", "800 ms", "150 ms", KubernetesStandIn, "/default/lease"),
    "consul": Setting("consul", "10 s", "800 ms", "150 ms", ConsulStandIn, "/lease"),
}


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
        lines += [f'coordination = "{address}"'] if address else ['bootstrap = "disposable"']
        for section, entries in {"timers": timers, "members": self.members}.items():
            lines += [f"[{section}]", *(f'{name} = "{value}"' for name, value in entries.items())] if entries else []
        path.write_text("\n".join(lines) + "\n", encoding="utf-8")
        command = [sys.executable, "-m"]
        if node.startswith("client"):
            command += ["bench.support.lease_service", str(path), f"127.0.0.1:{self.store.port}"]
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
