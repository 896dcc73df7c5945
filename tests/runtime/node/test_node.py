"""Nodes on loopback, with real sockets and files, as a service uses them."""

import asyncio
import contextlib
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from oneleader.generated.raft.messages import Message
from oneleader.generated.raft.node import PROCESS, State
from oneleader.runtime.node.api import NodeFailedError, open_node
from oneleader.runtime.node.term import Term
from oneleader.runtime.persistence.storage import StorageError, StorageInUseError
from oneleader.runtime.protocol.process import Everyone
from oneleader.runtime.protocol.steps import Step
from oneleader.runtime.replica.step_down import CannotStepDownError
from oneleader.runtime.transport.tcp import TcpTransport
from tests.runtime.node_support import LONG, SHORT, cluster_of_three, founded, settings
from tests.support.idle_clock import run_on_idle_clock

pytestmark = pytest.mark.slow

IGNORE_IMMEDIATE_RETURN = pytest.mark.filterwarnings("ignore:the leadership block returned immediately")


def test_cluster_elects_leader_and_fails_over_when_it_closes(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, token = await cluster.leader()
            assert cluster.nodes[number].status().token == token
            assert sum(node.token() is not None for node in cluster.nodes.values()) == 1
            await cluster.close(number)
            other, newer = await cluster.leader()
            assert other != number
            assert newer > token

    asyncio.run(main())


def test_leader_shutdown_triggers_fast_failover(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports, LONG) as cluster:
            first = cluster.nodes[1].replica
            first._timers.hasten("election", asyncio.get_running_loop().time())
            assert (await cluster.leader())[0] == 1
            # Those that follow it have heard from it: until then they wait for nobody.
            while any(cluster.nodes[one].replica.state.term != first.state.term for one in (2, 3)):
                await asyncio.sleep(0.005)
            await cluster.close(1)
            async with asyncio.timeout(4.0):
                number, token = await cluster.leader()
            assert token > first.state.term
            assert cluster.nodes[number].replica.counts.shortened_timers == 1

    run_on_idle_clock(main())


def test_leadership_block_is_cancelled_on_loss_and_can_run_again(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, _ = await cluster.leader()
            node = cluster.nodes[number]
            tokens: list[int] = []
            ended: list[str] = []

            async def serve() -> None:
                async for term in node.leadership():
                    async with term as token:
                        tokens.append(token)
                        try:
                            await asyncio.sleep(3600)
                        except asyncio.CancelledError:
                            ended.append("cancelled")
                            raise

            serving = asyncio.create_task(serve())
            while not tokens:
                await asyncio.sleep(0.005)
            others = [other for other in (1, 2, 3) if other != number]
            for other in others:
                await cluster.close(other)
            # On a busy machine, the lease may have lapsed and been renewed before, which ends a block too.
            while len(ended) < len(tokens) or node.token() is not None:
                await asyncio.sleep(0.005)
            blocks = len(tokens)
            assert not serving.done()
            # The others come back, and this one leads again at some time: with its old token, if none of them has led.
            for other in others:
                await cluster.open(other)
            while len(tokens) == blocks:
                leader, _ = await cluster.leader()
                if leader != number:
                    await cluster.close(leader)
                    await cluster.open(leader)
                await asyncio.sleep(0.005)
            assert tokens == sorted(tokens)
            serving.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await serving

    asyncio.run(main())


@IGNORE_IMMEDIATE_RETURN
def test_leaving_leadership_block_resigns(tmp_path: Path, ports: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "oneleader.runtime.node.leadership.handover.CAMPAIGN_DELAY_FACTOR", 100
    )  # however busy the machine is

    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, token = await cluster.leader()
            node = cluster.nodes[number]
            async for term in node.leadership():
                async with term:
                    pass
                assert node.token() is None
                break
            other, newer = await cluster.leader()
            assert other != number
            assert newer > token

    asyncio.run(main())


def test_leadership_lasts_while_a_block_is_active_or_keep_is_called(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS) as node:
            leads = [3]
            node.token = lambda: leads[0]  # type: ignore[method-assign]
            node.handover.step_down = leads.clear  # type: ignore[method-assign, assignment]
            node.replica._token = 3
            async with Term(node):
                async with Term(node):
                    pass
                assert leads
                async with Term(node) as _, Term(node) as _:
                    pass
                assert leads
            assert not leads
            leads.append(4)
            node.replica._token = 4
            term = Term(node)
            async with term:
                term.keep()
            assert leads
            del node.token

    asyncio.run(main())


@IGNORE_IMMEDIATE_RETURN
def test_transfer_retries_until_spec_allows_it(tmp_path: Path, ports: list[int]) -> None:
    asked: list[int] = []

    def hands_over(me: int, everyone: Everyone, state: State, to: int) -> Step[State, Message] | None:
        asked.append(to)
        return Step(state, ()) if len(asked) == 5 else None

    async def main() -> None:
        process = replace(PROCESS, inputs={"transfer": hands_over}, arguments={"transfer": (("node",),)})
        async with open_node(founded(tmp_path, ports, 1, SHORT), process) as node:
            node.replica._token = 3
            node.token = lambda: node.replica.token  # type: ignore[method-assign]
            async with Term(node):
                pass
            assert node.replica.token is None
            assert node.replica.counts.steps["start"] == 1
            with pytest.raises(ValueError, match="cannot transfer leadership to node1: the peers are node2, node3"):
                await node.transfer(to="node1")
            assert not await node.transfer(to="node2")

    asyncio.run(main())
    assert asked == [1, 2, 1, 2, 1]


def test_transfer_raises_if_spec_has_no_transfer_input(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS) as node:
            with pytest.raises(CannotStepDownError, match=r"raft has no input `transfer\(to: node\)`"):
                await node.transfer(to="node2")

    asyncio.run(main())


def test_block_ignoring_cancellation_is_counted_and_logged(
    tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS) as node:
            term = Term(node)
            node.overdue(term)
            assert (node.overdue_block_count, node.status().overdue) == (1, 1)
            assert node.replica.withdrawn and not node.withdrawal.needs_restart
            node.unwatch(term)
            assert not node.replica.withdrawn
            assert (node.overdue_block_count, node.status().overdue) == (1, 0)

    asyncio.run(main())
    assert "a leadership block is still running 5 s after it was cancelled" in caplog.text


def test_leader_that_cannot_resign_logs_and_stays_leader(
    tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture
) -> None:
    def has_no_step() -> bool:
        raise CannotStepDownError("there is no step")

    async def main() -> None:
        async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS) as node:
            node.token = lambda: 3  # type: ignore[method-assign]
            node.handover.step_down = has_no_step  # type: ignore[method-assign]
            node.replica._token = 3
            async with Term(node):
                pass
            del node.token

    asyncio.run(main())
    assert "node1 is still the leader although its leadership block has ended: there is no step" in caplog.text


def test_a_cancellation_from_outside_is_not_swallowed(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, _ = await cluster.leader()
            entered = asyncio.Event()

            async def serve() -> None:
                async for term in cluster.nodes[number].leadership():
                    async with term:
                        entered.set()
                        await asyncio.sleep(3600)

            serving = asyncio.create_task(serve())
            await entered.wait()
            serving.cancel()
            with pytest.raises(asyncio.CancelledError):
                await serving

    asyncio.run(main())


def test_exception_in_leadership_block_propagates(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, _ = await cluster.leader()

            async def serve() -> None:
                async for term in cluster.nodes[number].leadership():
                    async with term:
                        raise ZeroDivisionError

            with pytest.raises(ZeroDivisionError):
                await serve()

    asyncio.run(main())


def test_on_change_callback_reports_leadership_loss(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            told: list[int | None] = []
            number, token = await cluster.leader()
            node = cluster.nodes[number]
            node.on_change(told.append)
            for other in [one for one in (1, 2, 3) if one != number]:
                await cluster.close(other)
            while not told:
                await asyncio.sleep(0.005)
            assert told == [None]
            assert token > 0

    run_on_idle_clock(main())


def test_closing_leader_notifies_callbacks_and_logs(
    tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            told: list[int | None] = []
            number, _ = await cluster.leader()
            cluster.nodes[number].on_change(told.append)
            with caplog.at_level("INFO"):
                await cluster.close(number)
            assert told == [None]
            assert f"node{number} is no longer the leader" in caplog.messages

    asyncio.run(main())


def test_failing_callback_on_close_leaks_no_resources(tmp_path: Path, ports: list[int]) -> None:
    def fails(_: int | None) -> None:
        raise ZeroDivisionError

    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, _ = await cluster.leader()
            node = cluster.nodes[number]
            node.on_change(fails)
            with pytest.raises(ZeroDivisionError):
                await cluster.close(number)
            assert isinstance(node.transport, TcpTransport)
            assert node.transport._open == set()
            await cluster.open(number)

    asyncio.run(main())


def test_callbacks_run_once_despite_failing_or_reentrant_callback(tmp_path: Path, ports: list[int]) -> None:
    """One callback fails and another stops the node. The later ones are called once, with the current state."""
    told: list[int | None] = []

    def fails(_: int | None) -> None:
        raise ZeroDivisionError

    async def main() -> None:
        async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS) as node:
            leads: list[int | None] = [3]
            node.token = lambda: leads[0]  # type: ignore[method-assign]

            def resigns(token: int | None) -> None:
                if token is not None:
                    leads[0] = None
                    node.check_leadership()

            node.on_change(fails)
            node.on_change(resigns)
            node.on_change(told.append)
            with pytest.raises(ZeroDivisionError):
                node.check_leadership()
            node._notifier.callbacks.clear()
            del node.token

    asyncio.run(main())
    assert told == [None]


def test_disk_failure_stops_node_with_node_failed(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, token = await cluster.leader()
            follower = next(one for one in (1, 2, 3) if one != number)
            node = cluster.nodes[follower]

            def full(changed: object) -> None:
                raise StorageError("no space is left")

            node.replica._world.store.store = full  # type: ignore[method-assign]
            await cluster.close(number)
            with pytest.raises(NodeFailedError, match="no space is left"):
                await node.failed()
            assert node.token() is None
            assert node.status().failure == "no space is left"
            with pytest.raises(NodeFailedError):
                await anext(aiter(node.leadership()))
            assert token > 0

    asyncio.run(main())


def test_state_file_cannot_be_opened_by_two_nodes(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS):
            with pytest.raises(StorageInUseError):
                async with open_node(settings(tmp_path, ports, 1, SHORT), PROCESS):
                    pass

    asyncio.run(main())


def test_connection_reset_to_live_leader_triggers_no_election(tmp_path: Path, ports: list[int]) -> None:
    """The leader's connections are broken again and again; it is there, so nobody gives up on it."""

    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, token = await cluster.leader()
            for _ in range(8):
                for node in cluster.nodes.values():
                    assert isinstance(node.transport, TcpTransport)
                    for connection in tuple(node.transport._open):
                        connection._abort()  # After `abort`, a node would not report the connection as broken.
                await asyncio.sleep(0.2)
            assert sum(node.replica.counts.shortened_timers for node in cluster.nodes.values()) == 0
            assert cluster.nodes[number].replica.token == token

    run_on_idle_clock(main())


def test_open_node_logs_configuration_warnings(tmp_path, ports, caplog):
    """A service that embeds the node must see the same warnings as the command."""

    async def main():
        async with open_node(
            msgspec.structs.replace(settings(tmp_path, ports, 1, LONG), warnings=("ambiguous lock",)), PROCESS
        ):
            pass

    asyncio.run(main())
    assert caplog.messages.count("ambiguous lock") == 1
