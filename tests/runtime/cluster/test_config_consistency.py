"""A node warns about peers whose configuration differs, and gives the remedy."""

import asyncio
import contextlib
import shutil
from pathlib import Path
from random import Random

import msgspec
import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cluster.config_consistency import MAX_RUNS_PER_PEER, ConsistencyChecker
from oneleader.runtime.node.api import open_node
from oneleader.runtime.protocol.notes import decode_note
from oneleader.runtime.protocol.process import Name, Timer
from oneleader.runtime.transport.addresses import Address
from tests.runtime.node_support import LONG, SECONDS, SHORT, settings

ONE, TWO, OTHER = Name("node", 0), Name("node", 1), Name("client", 0)


def like(warned: list[str], seed: int = 0, shortest: float = 0.15, longest_lease: float = 10.0) -> ConsistencyChecker:
    timers = {"election": Timer("election", shortest, 0.3), "heartbeat": Timer("heartbeat", 0.05, 0.05)}
    return ConsistencyChecker(ONE, timers, longest_lease, Random(seed), warned.append)


def test_timer_mismatch_warns_once() -> None:
    warned: list[str] = []
    mine = like(warned)
    mine.handle_note(TWO, decode_note(like([]).greeting))
    # Another type of process has timers of its own.
    mine.handle_note(OTHER, decode_note(like([], shortest=0.2).greeting))
    assert warned == []
    for _ in range(2):
        mine.handle_note(TWO, decode_note(like([], shortest=0.2).greeting))
    (said,) = warned
    assert "node2 uses different timers from node1: election 200 ms .. 300 ms, not 150 ms .. 300 ms. Use the" in said


class EarlierNote(msgspec.Struct, array_like=True, tag="runs"):
    """The note of release 0.9.0."""

    run: int
    timers: tuple[tuple[str, float, float], ...] = ()


def test_longest_lease_is_compared_unless_a_peer_is_too_old_to_send_it() -> None:
    warned: list[str] = []
    mine = like(warned)
    mine.handle_note(TWO, decode_note(like([], longest_lease=30.0).greeting))
    assert (mine.longest_leases, len(warned)) == ({TWO: 30.0}, 1)
    as_read_earlier = msgspec.msgpack.decode(mine.greeting, type=EarlierNote)
    assert len(as_read_earlier.timers) == 2
    mine.handle_note(TWO, decode_note(msgspec.msgpack.encode(as_read_earlier)))
    assert (mine.longest_leases, len(warned)) == ({}, 1)


def test_duplicate_node_process_warns_once() -> None:
    warned: list[str] = []
    mine = like(warned)
    first, second = (like([], seed).greeting for seed in (1, 2))
    for greeting in (first, first, second, second):  # it was started again
        mine.handle_note(TWO, decode_note(greeting))
    assert warned == []
    mine.handle_note(TWO, decode_note(first))
    assert warned[0].startswith("two processes are running as node2")
    for seed in range(3, 3 + 2 * MAX_RUNS_PER_PEER):
        mine.handle_note(TWO, decode_note(like([], seed).greeting))
    assert len(warned) == 1


def test_real_nodes_detect_duplicate_node_process(
    tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture
) -> None:
    """The second node runs twice, with copies of one state: the first one is connected to by each of them in turn."""
    copy = tmp_path / "copy"
    copy.mkdir()

    async def told(what: str) -> None:
        async with asyncio.timeout(SECONDS):
            while not any(what in one for one in caplog.messages):
                await asyncio.sleep(0.01)

    async def main() -> None:
        second = settings(tmp_path, ports, 2, LONG)
        async with open_node(second, PROCESS):
            pass
        shutil.copy(second.config.state, copy)
        twin = msgspec.structs.replace(settings(copy, ports, 2, LONG), listen=Address("127.0.0.1", 0))
        async with contextlib.AsyncExitStack() as stack:
            for one in (settings(tmp_path, ports, 1, SHORT), second):
                await stack.enter_async_context(open_node(one, PROCESS))
            await told("node2 uses different timers from node1: election 5 s .. 6 s, not 150 ms .. 300 ms")
            await stack.enter_async_context(open_node(twin, PROCESS))
            await told("two processes are running as node2")

    asyncio.run(main())
