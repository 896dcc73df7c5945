"""The network, the disks and the clocks of a simulated cluster."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import Enum
from random import Random
from typing import Any

from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.loop import ScheduledCall, VirtualLoop

SYNC_FAILURE = "a sync of the simulated disk failed"


@dataclass(frozen=True)
class Link:
    """The behaviour of a network link. Times are in seconds.

    `loss`, `duplication` and `late` are probabilities, and a late message takes up to `latest`. Each message gets its
    own random delay, so messages can be reordered unless the link is `in_order`. If `draw` is set, it samples the
    delays, in place of the uniform distribution from `shortest` to `longest`. A message with an infinite delay is lost.
    """

    shortest: float = 0.0005
    longest: float = 0.001
    loss: float = 0.0
    duplication: float = 0.0
    late: float = 0.0
    latest: float = 1.0
    in_order: bool = False
    draw: Callable[[Random], float] | None = None

    def delay(self, random: Random, *, is_late: bool = False) -> float:
        """Sample the delay of one message, in seconds."""
        if self.draw is not None and not is_late:
            return self.draw(random)
        return random.uniform(self.shortest, max(self.shortest, self.latest if is_late else self.longest))


@dataclass
class Network:
    """The links between all processes. A link in `cut` loses the messages sent in that direction."""

    loop: VirtualLoop
    random: Random
    link: Link = field(default_factory=Link)
    cut: set[tuple[Name, Name]] = field(default_factory=set)
    links: dict[tuple[Name, Name], Link] = field(default_factory=dict)
    receivers: dict[Name, Callable[[Name, bytes], None]] = field(default_factory=dict)
    carried: int = 0
    latest: dict[tuple[Name, Name], float] = field(default_factory=dict)
    """The arrival time of the last message on each link that preserves order."""

    def send(self, sender: Name, to: Name, payload: bytes, after: float = 0.0) -> None:
        if (sender, to) in self.cut:
            return
        link = self.links.get((sender, to), self.link)
        copies = 1
        if link.loss and self.random.random() < link.loss:
            copies = 0
        if link.duplication and self.random.random() < link.duplication:
            copies += 1
        for _ in range(copies):
            is_late = bool(link.late) and self.random.random() < link.late
            when = self.loop.time() + after + link.delay(self.random, is_late=is_late)
            if when == math.inf:
                continue
            if link.in_order:
                when = self.latest[sender, to] = max(when, self.latest.get((sender, to), 0.0))
            self.loop.call_at(when, self._arrive, sender, to, payload)

    def _arrive(self, sender: Name, to: Name, payload: bytes) -> None:
        receiver = self.receivers.get(to)
        if receiver is not None and (sender, to) not in self.cut:
            self.carried += 1
            receiver(sender, payload)

    def separate(self, some: frozenset[Name], others: frozenset[Name]) -> None:
        """Cut all links between the two groups, in both directions."""
        self.cut |= {pair for name in some for other in others for pair in ((name, other), (other, name))}

    def heal(self) -> None:
        self.cut.clear()


class PowerCut(BaseException):
    """A process lost power during a disk write. This is a `BaseException`, so that no error handler can catch it."""


class Cut(Enum):
    """The outcome of a write that a power loss or an error interrupts. Writes are atomic, so there are only two."""

    BEFORE = "before"
    """None of the write reached the disk."""
    AFTER = "after"
    """All of the write reached the disk, but the process never learned that."""


@dataclass
class Disk:
    """The durable storage of a process, which survives its crashes.

    Writes are sequential, and each takes `latency()` plus `slowdown` seconds. A full disk stores nothing. A disk that
    `lies` acknowledges a write that a power loss then undoes.
    """

    now: Callable[[], float] = lambda: 0.0
    latency: Callable[[], float] = lambda: 0.0
    is_full: bool = False
    lies: bool = False
    cut: Cut | None = None
    """If set, the power fails during the next write."""
    fields: dict[str, bytes] = field(default_factory=dict)
    busy_until: float = 0.0
    before: dict[str, bytes] = field(default_factory=dict)
    """The contents before the last write."""
    slowdown: float = 0.0
    sync_failure: Cut | None = None
    """If set, every write reports an error, and this says whether it reaches the disk nevertheless."""
    is_deleted: bool = False
    """Whether the state file is gone, so that only the process has `fields`. Its next write creates the file again."""

    def load(self) -> dict[str, bytes]:
        return dict(self.fields)

    def store(self, changed: Mapping[str, bytes]) -> None:
        if self.is_full:
            raise StorageError("the simulated disk is full")
        cut, self.cut = self.cut, None
        if cut is Cut.BEFORE:
            raise PowerCut
        if self.sync_failure is Cut.BEFORE:
            raise StorageError(SYNC_FAILURE)
        self.before, self.is_deleted = self.fields, False
        self.fields = {**self.fields, **changed}
        self.busy_until = max(self.busy_until, self.now()) + self.latency() + self.slowdown
        if cut is Cut.AFTER:
            raise PowerCut
        if self.sync_failure is Cut.AFTER:
            raise StorageError(SYNC_FAILURE)

    def write_back(self) -> None:
        """Create a deleted state file again, if the disk works."""
        if not self.is_full and self.sync_failure is None:
            self.is_deleted = False

    def repair(self) -> None:
        """End slow and failing syncs."""
        self.slowdown, self.sync_failure = 0.0, None

    def forget(self) -> None:
        """Simulate a power loss, which undoes the last write if the disk lies."""
        if self.lies:
            self.fields = self.before

    def wait(self) -> float:
        """Return the seconds until all writes are complete. Outgoing messages are held until then."""
        return max(0.0, self.busy_until - self.now())

    def close(self) -> None:
        """Do nothing, because the disk outlives the process."""


class ProcessLoop:
    """One process's view of the loop. Its clock may run at its own rate, and it can be paused.

    While the process is paused, time passes and its events are queued. On resuming, they run in their original order.
    With `timers_last`, incoming events run before timers instead, as in an event loop that reads its sockets first.
    """

    def __init__(self, loop: VirtualLoop, rate: float = 1.0) -> None:
        self.timers_last = False
        self.died: Callable[[], None] = lambda: None
        """Called when the power fails during an event."""
        self._loop = loop
        self._rate = rate
        self._waiting: list[Callable[[], object]] | None = None
        self._due: list[ScheduledCall] = []

    @property
    def rate(self) -> float:
        return self._rate

    def time(self) -> float:
        return self._loop.time() * self._rate

    def call_at(self, when: float, callback: Callable[..., Any], *args: Any) -> ScheduledCall:
        due = ScheduledCall(when, callback, args)
        self._loop.call_at(when / self._rate, self._on_due, due)
        return due

    def _on_due(self, due: ScheduledCall) -> None:
        if self._waiting is not None and self.timers_last:
            self._due.append(due)
        else:
            self.happens(due.run)

    def happens(self, what: Callable[[], object]) -> None:
        """Run `what` now or, if the process is paused, when it resumes."""
        if self._waiting is not None:
            self._waiting.append(what)
            return
        try:
            what()
        except PowerCut:
            self.died()

    @property
    def is_paused(self) -> bool:
        return self._waiting is not None

    def pause(self) -> None:
        if self._waiting is None:
            self._waiting = []

    def resume(self) -> None:
        waiting, self._waiting = self._waiting or [], None
        due, self._due = self._due, []
        for callback in (*waiting, *(timer.run for timer in due)):
            self.happens(callback)
