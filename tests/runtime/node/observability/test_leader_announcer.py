"""Real nodes say who leads, and what is wrong where nobody does."""

import asyncio
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.node.api import open_node
from oneleader.runtime.node.observability import leader_announcer
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.wire import Letter, codec_of
from tests.runtime.node.observability.leader_announcer_support import follow, led_by_the_first
from tests.runtime.node_support import SHORT, founded

pytestmark = pytest.mark.slow


def test_all_nodes_report_leader_and_reason(tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster:
            node = cluster.nodes[1]
            own, others = node.status(), [one.status() for one in cluster.nodes.values() if one is not node]
            assert own.leader is not None
            assert own.leader.until is not None
            assert own.leader.until > own.leader.since
            assert own.leader.seconds_left is not None
            assert 0 < own.leader.seconds_left <= 60.0
            for one in others:
                assert one.leader is not None
                assert (one.leader.until, one.leader.seconds_left) == (None, None)
                assert one.last_change is not None
                assert own.last_change is not None
                assert one.last_change.said == own.last_change.said in caplog.messages
            await cluster.close(1)
            number, token = await cluster.leader()
            await follow(list(cluster.nodes.values()), number, token)

    with caplog.at_level("INFO"):
        asyncio.run(main())
    assert "test has no known leader: node1 was stopped" in caplog.messages


def test_reason_for_step_down_is_reported(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster:
            node = cluster.nodes[1]
            newer = PROCESS.message_types["request_vote"](term=node.replica.state.term + 1)
            node.replica.received(Name("node", 2), codec_of(PROCESS).encode(Letter(1, 0, newer)))
            change = node.status().last_change
            assert change is not None
            assert change.said == (
                "test has no known leader: node1 stepped down because it received request_vote from node3"
            )

    asyncio.run(main())


def test_leaderless_node_logs_diagnosis(
    tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leader_announcer, "ANNOUNCE_INTERVAL_SECONDS", 0.02)
    monkeypatch.setattr(leader_announcer, "NO_LEADER_WARNING_SECONDS", 0.2)

    async def main() -> None:
        async with open_node(founded(tmp_path, ports, 1, SHORT), PROCESS) as node:
            while not any("cluster test, this node has had no known leader for" in one for one in caplog.messages):
                await asyncio.sleep(0.01)
            assert node.status().leader is None

    with caplog.at_level("WARNING"):
        asyncio.run(main())
    (line,) = (one for one in caplog.messages if "cluster test, this node has had no known leader for" in one)
    for number in (2, 3):
        assert f"node{number}: cannot connect to 127.0.0.1:{ports[number - 1]} (Connection refused)" in line
