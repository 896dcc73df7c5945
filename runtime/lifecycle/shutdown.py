"""Take a node out of its cluster in an orderly way: transfer leadership, end its blocks, and release its grants."""

from __future__ import annotations

from collections.abc import Callable

from oneleader.runtime.leadership.blocks import RunningBlocks
from oneleader.runtime.leadership.handover import Handover
from oneleader.runtime.replica import Replica


async def leave_cluster(
    replica: Replica, handover: Handover, blocks: RunningBlocks, report_loss: Callable[[], None]
) -> None:
    """Transfer leadership if the spec allows it, close the replica, call `report_loss`, and release the grants."""
    lease = replica.lease
    is_healthy = False
    try:
        try:
            await handover.transfer_before_shutdown()
        finally:
            is_healthy = replica.failure is None and not replica.away
            replica.close()
            report_loss()
    finally:
        if lease is not None:
            lease.end_session()
            try:
                await blocks.wait_until_ended()
            finally:
                lease.close(saves_promise=is_healthy)
