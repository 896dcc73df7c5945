"""The periodic test of the disk under a node's state."""

import asyncio
import threading
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.node.api import Node
from oneleader.runtime.persistence import disk_watch
from oneleader.runtime.persistence.disk_watch import watch_disk
from oneleader.runtime.persistence.storage import Identity, Storage, StorageError
from oneleader.runtime.protocol.process import Name
from tests.runtime.node_support import SECONDS, cluster_of_three
from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.waiting import eventually_async


class Disk:
    """Writes when it is let."""

    def __init__(self) -> None:
        self.works = threading.Event()
        self.tried = self.written = 0
        self.problem: StorageError | None = None

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None:
        self.written += 1
        self.sync()

    def check_path(self) -> None:
        pass

    def sync(self) -> None:
        self.tried += 1
        assert self.works.wait(SECONDS)
        if self.problem is not None:
            raise self.problem


def test_hung_disk_is_reported_until_it_recovers(tmp_path: Path) -> None:
    async def main() -> None:
        disk, told, answers = Disk(), list[bool](), asyncio.Event()

        def hangs(does: bool) -> None:
            told.append(does)
            if len(told) == 3:
                disk.works.set()
            if not does:
                answers.set()

        watch = asyncio.create_task(watch_disk(disk, tmp_path, lambda: True, hangs, 0.01))
        async with asyncio.timeout(SECONDS):
            await answers.wait()
        assert told[:3] == [True, True, True]
        watch.cancel()

    asyncio.run(main())


def test_failed_disk_probe_raises_storage_failed(tmp_path: Path) -> None:
    async def main() -> None:
        disk = Disk()
        disk.works.set()
        disk.problem = StorageError("it is gone")
        async with asyncio.timeout(SECONDS):
            with pytest.raises(StorageError, match="it is gone"):
                await watch_disk(disk, tmp_path, lambda: True, lambda _: None, 0.01)

    asyncio.run(main())


@pytest.mark.parametrize(("is_suspect", "expected"), [(False, 2), (True, 24)])
def test_most_tests_of_a_healthy_disk_write_nothing(tmp_path: Path, is_suspect: bool, expected: int) -> None:
    async def main() -> None:
        disk, written = Disk(), list[int]()
        disk.works.set()

        def measure(operation) -> None:
            operation()
            written.append(disk.written)

        watch = asyncio.create_task(
            watch_disk(
                disk, tmp_path, lambda: False, lambda _: None, 0.001, is_suspect=lambda: is_suspect, measure=measure
            )
        )
        await eventually_async(lambda: len(written) >= 24)
        watch.cancel()
        assert written[23] == expected

    asyncio.run(main())


@pytest.mark.parametrize("is_replaced", [False, True])
def test_deleted_state_file_is_noticed(tmp_path: Path, is_replaced: bool) -> None:
    identity = Identity(PROCESS.protocol, PROCESS.spec, "test", {"node": 3}, Name("node", 0))
    path = tmp_path / "state"

    async def main() -> None:
        path.unlink()
        if is_replaced:
            path.touch()
        watch = asyncio.create_task(watch_disk(storage, path, lambda: False, lambda _: None, 0.001))
        await eventually_async(lambda: path.exists() and path.stat().st_size)
        assert watch.cancel()

    with Storage.open(path, identity) as storage:
        asyncio.run(main())


@pytest.mark.parametrize(
    ("leads", "is_writing", "is_tested"), [(False, False, False), (True, False, True), (False, True, True)]
)
def test_test_by_another_follower_excuses_only_an_idle_follower(
    leads: bool, is_writing: bool, is_tested: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(disk_watch, "_LAST_TESTED", {(tmp_path.stat().st_dev, False): float("inf")})

    async def main() -> None:
        disk, rounds = Disk(), list[None]()
        disk.works.set()
        watch = asyncio.create_task(
            watch_disk(
                disk,
                tmp_path,
                lambda: rounds.append(None) or leads,
                lambda _: None,
                0.001,
                is_suspect=lambda: is_writing,
            )
        )
        await eventually_async(lambda: len(rounds) >= 3)
        watch.cancel()
        assert bool(disk.tried) == is_tested

    asyncio.run(main())


def test_disk_probe_does_not_change_state(tmp_path: Path) -> None:
    identity = Identity(PROCESS.protocol, PROCESS.spec, "test", {"node": 3}, Name("node", 0))
    with Storage.open(tmp_path / "state", identity) as storage:
        storage.store({"term": b"\x01"})
        before = storage.load()
        storage.store({}, again=True)
        assert storage.load() == before


def test_leader_with_hung_disk_steps_down(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, _ = await cluster.leader()
            node: Node = cluster.nodes[number]
            node.disk_hangs(True)
            assert node.token() is None
            assert (await cluster.leader())[0] != number
            assert node.replica.state.role == "follower"
            node.disk_hangs(False)
            while node.replica.state.term < max(one.replica.state.term for one in cluster.nodes.values()):
                await asyncio.sleep(0.005)

    asyncio.run(main())


@pytest.mark.parametrize("is_timed", [False, True])
def test_follower_with_a_hung_disk_drops_messages_only_if_its_spec_allows_that(tmp_path: Path, is_timed: bool) -> None:
    async def main() -> None:
        async with open_cluster(tmp_path) as cluster:
            node = (await cluster.start("node1")).node
            node.replica.process = replace(node.replica.process, timed=is_timed)
            node.disk_hangs(True)
            assert node.replica.away is not is_timed

    asyncio.run(main())
