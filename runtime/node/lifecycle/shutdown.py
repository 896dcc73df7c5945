"""Take a node out of its cluster in an orderly way: transfer leadership, end its blocks, and release its grants."""

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager

from oneleader.runtime.node.leadership.blocks import RunningBlocks
from oneleader.runtime.node.leadership.handover import Handover
from oneleader.runtime.replica.assurances import Assurances
from oneleader.runtime.replica.replica import Replica

SUCCESSOR_WAIT_SECONDS = 0.1
POLL_SECONDS = 0.01


async def leave_cluster(
    replica: Replica,
    handover: Handover,
    blocks: RunningBlocks,
    paused_work: AbstractAsyncContextManager[None],
    report_loss: Callable[[], None],
    knows_leader: Callable[[], bool],
) -> None:
    """Transfer leadership if the spec allows it, close the replica, call `report_loss`, and release the grants."""
    lease = replica.lease
    is_healthy = has_successor = False
    try:
        try:
            async with paused_work:
                has_successor = await handover.transfer_before_shutdown()
        finally:
            is_healthy = replica.failure is None and not replica.away
            replica.close()
            report_loss()
    finally:
        if lease is None:
            await _wait_out(replica.assurances)
            if is_healthy:
                replica.assurances.close()
        else:
            lease.end_session()
            try:
                await _wait_out(replica.assurances)
                await blocks.wait_until_ended()
                if has_successor:
                    await _wait_for_successor(knows_leader)
            finally:
                lease.close(saves_promise=is_healthy)


async def _wait_out(assurances: Assurances) -> None:
    """Wait for the last assurance even if cancelled, because closing the transport releases a lock at once."""
    cancellation = None
    while assurances.is_pending:
        try:
            await asyncio.sleep(assurances.measure_wait())
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation is not None:
        raise cancellation


async def _wait_for_successor(knows_leader: Callable[[], bool]) -> None:
    """Put off the rest of the shutdown, or the peers would log, probe and redial in the middle of their election."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + SUCCESSOR_WAIT_SECONDS
    while not knows_leader() and loop.time() < deadline:
        await asyncio.sleep(POLL_SECONDS)
