"""Hold an application's inputs back, so that their writes do not delay the protocol's own messages for long.

Every message waits for the writes before it. Inputs therefore start a write only on an idle disk, and all that have
arrived by then share it. On a slow disk, they also wait until the lease has just been renewed, so that it outlasts the
write. Without a leader there is no renewal, which leaves the disk to the election. That wait is limited, because an
election may need an input.

This is sound because the model lets an input arrive at any time.
"""

from collections import deque
from collections.abc import Callable
from typing import Final, NamedTuple, Protocol

from oneleader.runtime.base.clock import Call, Clock
from oneleader.runtime.configuration.durations import find_fastest_renewal
from oneleader.runtime.node.observability.stall_warning import find_leader_timeout
from oneleader.runtime.replica.replica import Replica

MAX_WAITING_INPUTS: Final = 10_000
"""Further callers wait outside the queue, so that a cancelled call leaves nothing behind."""
MAX_UNWRITTEN_INPUTS: Final = 2000
"""Well below `MAX_HELD_EFFECTS`, so that inputs never displace messages."""
MIN_INPUTS_PER_TURN: Final = 64
MAX_HOLD_WRITES: Final = 8
"""Inputs give way for the time of this many writes, but for no more than `MAX_HOLD_LEASES`."""
MAX_HOLD_LEASES: Final = 4
MAX_TURN_SECONDS: Final = 0.025

# These are fractions of the lease.
TURN_FRACTION: Final = 1 / 40
"""The time for which inputs may occupy the event loop at once, and the interval at which held inputs are reviewed."""
FAST_WRITE_FRACTION: Final = 1 / 50
"""A shorter write is harmless at any moment."""
FLUSH_FRACTION: Final = 1 / 4
"""The time of the further writes that a requested step may put ahead of all messages."""
USABLE_FRACTION: Final = 3 / 4
"""The rest is a reserve for the network and for late timers."""


class DiskLoad(Protocol):
    """The condition of a real or a simulated disk."""

    @property
    def is_idle(self) -> bool: ...

    @property
    def has_open_write(self) -> bool:
        """Whether a change would share a write that is already queued."""

    @property
    def write_seconds(self) -> float:
        """The expected duration of a write."""


class _Input(NamedTuple):
    name: str
    arguments: tuple[object, ...]
    take: Callable[[], object]
    arrived_at: float


class InputQueue:
    """The inputs of one replica whose steps have not been taken yet, in the order of their arrival."""

    def __init__(self, replica: Replica, loop: Clock, get_disk: Callable[[], DiskLoad]) -> None:
        self._replica, self._loop, self._get_disk = replica, loop, get_disk
        process = replica.process
        self._lease_seconds = find_leader_timeout(process)
        self._turn_seconds = min(self._lease_seconds * TURN_FRACTION, MAX_TURN_SECONDS)
        timer = process.confirmation and find_fastest_renewal(process, process.timers, process.confirmation.within)
        self._heartbeat_seconds = timer.longest if timer else 0.0
        self._waiting: deque[_Input] = deque()
        self._unwritten_count = 0
        self._unwritten_turns = 0
        """The turns whose inputs have started a write, or joined one, that is not on disk yet."""
        self._is_in_step = False
        self._written_at = float("-inf")
        self._held_since: float | None = None
        self._next_turn: Call | None = None

    def __len__(self) -> int:
        return len(self._waiting)

    def add(self, name: str, arguments: tuple[object, ...], take: Callable[[], object]) -> None:
        """Queue an input with valid arguments. `take` is called when its step is due."""
        self._waiting.append(_Input(name, arguments, take, self._loop.time()))
        self._schedule_turn(0.0)

    def clear(self) -> None:
        self._waiting.clear()
        self._held_since = None

    def flush(self) -> None:
        """Take the waiting inputs now, before a step that the application has requested after them.

        That step overtakes the inputs whose writes would silence the node for long, as when each needs its own.
        """
        while self._waiting and self._unwritten_count < MAX_UNWRITTEN_INPUTS and not self._is_in_step:
            disk, waiting_count = self._get_disk(), len(self._waiting)
            has_time = (self._unwritten_turns - 1) * disk.write_seconds <= self._lease_seconds * FLUSH_FRACTION
            self._take_inputs(may_write=has_time or disk.has_open_write)
            if len(self._waiting) == waiting_count:
                return

    def _take_inputs(self, *, may_write: bool) -> None:
        """Take the steps that fit into one turn of the event loop and one write."""
        replica, count = self._replica, 0
        started_at, store_count = self._loop.time(), replica.store_count
        while self._waiting and self._unwritten_count + count < MAX_UNWRITTEN_INPUTS:
            if count >= MIN_INPUTS_PER_TURN and self._loop.time() > started_at + self._turn_seconds:
                break
            name, arguments, take, arrived_at = self._waiting[0]
            if not may_write and replica.would_write(name, arguments):
                break
            self._waiting.popleft()
            replica.counts.input_waits.add(max(0.0, started_at - arrived_at))
            self._is_in_step = True  # A callback of the step may request another one.
            try:
                take()
            finally:
                self._is_in_step = False
            count += 1
            may_write = may_write and (replica.store_count == store_count or self._get_disk().has_open_write)
        if has_written := replica.store_count != store_count:
            self._unwritten_turns += 1
        if has_written or not self._waiting:
            self._held_since = None
        if count:
            self._unwritten_count += count
            replica.writes.run_after_writes(lambda: self._record_stored(count, has_written))

    def _record_stored(self, count: int, has_written: bool) -> None:
        self._unwritten_count -= count
        if has_written:
            self._unwritten_turns, self._written_at = self._unwritten_turns - 1, self._loop.time()
        self._schedule_turn(0.0)

    def _schedule_turn(self, delay: float) -> None:
        when = self._loop.time() + delay
        if self._waiting and (self._next_turn is None or when < self._next_turn.when()):
            if self._next_turn is not None:
                self._next_turn.cancel()
            self._next_turn = self._loop.call_at(when, self._take_turn)

    def _take_turn(self) -> None:
        self._next_turn = None
        self._take_inputs(may_write=self._may_write())
        self._schedule_turn(self._turn_seconds)

    def _may_write(self) -> bool:
        if self._unwritten_turns:
            return False
        now, seconds = self._loop.time(), self._get_disk().write_seconds
        if seconds < min(self._lease_seconds * FAST_WRITE_FRACTION, MAX_TURN_SECONDS):
            return True
        renewed_at = self._estimate_renewal(now)
        # A heartbeat may wait for this write, and for one more here or on the other node.
        usable_seconds = self._lease_seconds * USABLE_FRACTION - 2 * seconds
        is_fresh = now - renewed_at <= max(usable_seconds, self._heartbeat_seconds + 2 * self._turn_seconds)
        if self._held_since is None:
            self._held_since = max(self._written_at, renewed_at + self._heartbeat_seconds)
        is_overdue = now >= self._held_since + min(MAX_HOLD_WRITES * seconds, MAX_HOLD_LEASES * self._lease_seconds)
        return is_overdue or (is_fresh and self._get_disk().is_idle)

    def _estimate_renewal(self, now: float) -> float:
        """Return the time from which the leader's lease counts, or `now` if no quorum has to renew it."""
        replica = self._replica
        if replica.process.confirmation is None:
            return now
        if replica.token is not None:
            return replica.leads_until() - self._lease_seconds
        # The leader's disk may have held its latest heartbeat until just before the next one.
        return replica.acknowledged_at - self._heartbeat_seconds
