"""Track the leadership blocks that are running on a node, and report those that end too late."""

import asyncio
import contextlib
import logging
import math
from collections.abc import Iterator
from dataclasses import dataclass
from weakref import WeakKeyDictionary, WeakSet

from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.node.leadership.progress import ProgressWatchdog
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.lease.layer import MAX_EXTENSION_SECONDS
from oneleader.runtime.replica.replica import Replica

log = logging.getLogger("oneleader")

_BY_LOOP: WeakKeyDictionary[asyncio.AbstractEventLoop, WeakSet[RunningBlocks]] = WeakKeyDictionary()


def find_first_cleanup(loop: asyncio.AbstractEventLoop) -> float:
    """Return the time from which a block of any node on a loop may need that loop in order to end."""
    return min((blocks.find_cleanup_start() for blocks in _BY_LOOP.get(loop, ())), default=math.inf)


@dataclass(eq=False)
class _Block:
    token: int
    deadline: asyncio.TimerHandle | None = None
    """When the block has to have ended. None while the node still leads with its token."""
    has_overrun: bool = False


class RunningBlocks:
    """The blocks of one node. While one is running, the lease layer does not release its session."""

    def __init__(self, me: Name, replica: Replica, progress: ProgressWatchdog) -> None:
        self.overruns = 0
        """The number of blocks that took longer to end than the setting `cleanup` allows."""
        self.waits_on_close = True
        """False if a block is closing the node, and so cannot end first."""
        self._me, self._replica, self._progress = me, replica, progress
        self._loop = asyncio.get_running_loop()
        self._blocks: set[_Block] = set()
        self._none_running = asyncio.Event()
        self._none_running.set()
        _BY_LOOP.setdefault(self._loop, WeakSet()).add(self)

    def attach(self, replica: Replica) -> None:
        """Follow the replica of a node that was reopened."""
        self._replica = replica

    def __len__(self) -> int:
        return len(self._blocks)

    @contextlib.contextmanager
    def track(self, token: int) -> Iterator[None]:
        """Treat the `with` block as the work of the leader with `token`, which the node must be at present."""
        block = _Block(token)
        lease = self._replica.lease
        with contextlib.ExitStack() as stack:
            if lease is not None:
                stack.callback(lease.begin_block())
            if not self._blocks:
                self._progress.restart()
            self._blocks.add(block)
            self._none_running.clear()
            stack.callback(self._end, block)
            yield

    def find_cleanup_start(self) -> float:
        """Return the loop time from which a block may need the event loop in order to end."""
        if any(block.token != self._replica.token for block in self._blocks):
            return self._loop.time()
        return self._replica.leads_until() if self._blocks else math.inf

    def start_cleanup(self, token: int | None, lost_at: float) -> None:
        """Start the cleanup time, at `lost_at`, of the blocks that run with another token than the node's `token`."""
        lease = self._replica.lease
        if lease is None or lease.terms is None:
            return
        for block in self._blocks:
            if block.token != token and block.deadline is None:
                cleanup = lease.terms.cleanup
                block.deadline = self._loop.call_at(lost_at + cleanup, self._report_overrun, block, cleanup)

    async def wait_until_ended(self) -> None:
        """Wait for the blocks of a node that is closing, for at least their cleanup time."""
        lease = self._replica.lease
        if lease is not None and lease.terms is not None and self.waits_on_close:
            await self.wait(max(lease.terms.cleanup, MAX_EXTENSION_SECONDS))

    async def wait(self, seconds: float) -> None:
        """Wait until no block is running, for at most `seconds`."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._none_running.wait()

    def _end(self, block: _Block) -> None:
        self._blocks.remove(block)
        if not self._blocks:
            self._none_running.set()
            self._progress.clear_stall()
        lease = self._replica.lease
        if block.deadline is not None and lease is not None and lease.terms is not None:
            block.deadline.cancel()
            if self._loop.time() > block.deadline.when():  # A blocked loop runs no timer.
                self._report_overrun(block, lease.terms.cleanup)

    def _report_overrun(self, block: _Block, cleanup: float) -> None:
        if not block.has_overrun:
            block.has_overrun = True
            self.overruns += 1
            log.warning(
                "%s: the leadership block with token %d did not end within %s of the loss of leadership, so it can "
                "overlap with the next leader. Make it end sooner, or raise the setting `cleanup`",
                self._me,
                block.token,
                format_duration(cleanup),
            )
