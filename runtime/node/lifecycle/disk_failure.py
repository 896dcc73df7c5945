"""Take a node out of elections while its disk hangs, and stop it when its disk fails."""

import asyncio
import logging
from collections.abc import Callable
from pathlib import Path
from typing import Any

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.node.leadership.handover import Handover
from oneleader.runtime.node.lifecycle.node_disk import NodeDisk
from oneleader.runtime.persistence.disk_watch import TEST_INTERVAL_SECONDS, watch_disk
from oneleader.runtime.persistence.errors import StateLostError
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.step_down import CannotStepDownError

log = logging.getLogger("oneleader")

WRITE_BACK_RETRY_SECONDS = 1.0


async def supervise_disk(settings: Settings, replica: Replica, disk: NodeDisk, hangs: Callable[[bool], None]) -> None:
    """Test the disk periodically, report to `hangs` as `watch_disk` does, and stop the replica if a test fails."""
    try:
        await watch_disk(
            disk.storage,
            Path(settings.config.state),
            lambda: replica.token is not None,
            hangs,
            is_suspect=lambda: disk.writes.is_writing or disk.monitor.describe_slowness() is not None,
            is_in_use=disk.is_making_progress,
            measure=disk.measure,
            start=disk.start_test,
        )
    except StorageError as error:
        replica.stop(error)


async def wait_until_preserved(disk: NodeDisk, stop: asyncio.Future[Any]) -> None:
    """Wait for as long as only this process has the state of its failed node, or until `stop` is done."""
    has_warned = False
    while not stop.done():
        try:
            await disk.preserve()
        except StateLostError as error:
            if not has_warned:
                log.warning("the process does not exit yet: %s", error)
                has_warned = True
            await asyncio.wait((stop,), timeout=WRITE_BACK_RETRY_SECONDS)
        except StorageError:  # The file is still there.
            return
        else:
            return


def handle_disk_hang(settings: Settings, replica: Replica, handover: Handover, *, hangs: bool) -> None:
    """Make a node stop participating because its disk hangs, or participate again.

    While the disk hangs, the node's writes would only pile up. In a timed spec, or one without `confirmed by`, a
    follower only logs the problem, because it may not drop messages.
    """
    me, path = settings.me, settings.config.state
    process = replica.process
    if not replica.away and replica.token is None and (process.timed or process.confirmation is None):
        if hangs:
            log.error("%s: the disk of %s is not responding", me, path)
        return
    if hangs and not replica.away:
        log.error("%s has stopped participating: the disk of %s is not responding", me, path)
    elif not hangs:
        log.warning("%s is participating again: the disk of %s has recovered", me, path)
    replica.away = hangs
    if hangs:
        try:
            handover.step_down()
        except CannotStepDownError as error:
            replica.stop(StorageError(f"the disk of {path} is not responding, and {error}"))
        handover.delay_campaign(2 * TEST_INTERVAL_SECONDS)  # long enough to last until the next call
