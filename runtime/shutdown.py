"""Take a node out of its cluster in an orderly way: transfer leadership, end its blocks, and release its grants."""

from __future__ import annotations

from typing import TYPE_CHECKING

from oneleader.runtime.process import Name
from oneleader.runtime.step_down import can_choose_successor, hand_over, hand_over_soon

if TYPE_CHECKING:
    from oneleader.runtime.node import Node


async def leave_cluster(node: Node, transfer_seconds: float) -> None:
    """Transfer leadership if the spec allows it within `transfer_seconds`, close the replica and release its grants."""
    replica, lease = node.replica, node.replica.lease
    is_healthy = False
    try:
        try:
            await _transfer_leadership(node, transfer_seconds)
        finally:
            is_healthy = replica.failure is None and not replica.away
            replica.close()
            node.look()  # report the loss of leadership
    finally:
        if lease is not None:
            lease.end_session()
            try:
                await node.blocks.wait_until_ended()
            finally:
                lease.close(saves_promise=is_healthy)


async def _transfer_leadership(node: Node, seconds: float) -> None:
    """Ask a connected peer to take over as soon as the spec allows it, or else any other peer."""
    replica = node.replica

    def list_connected() -> list[Name]:
        return [peer for peer in node.likely() if peer.kind == replica.process.kind and node.transport.connected(peer)]

    if can_choose_successor(replica.process) and await hand_over_soon(replica, list_connected, seconds) is None:
        hand_over(replica, node.likely())
