"""Simulated leadership blocks, and the check that no two of them overlap."""

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.simulation.loop import ScheduledCall
from oneleader.runtime.simulation.world import ProcessLoop

TOLERANCE_SECONDS = 1e-9
"""The rounding error of a conversion between two clocks."""


class TwoLeadersError(Exception):
    """Two processes were leader with the same fencing token."""


class OverlapError(TwoLeadersError):
    """A leadership block started beside another one, and no pause explains it, or it started with an old token."""


@dataclass
class Block:
    """One leadership block. Times are on the cluster's clock, and `ended_at` is None while the block runs."""

    name: Name
    token: int
    started_at: float
    ended_at: float | None = None
    was_delayed: bool = False
    """Whether a pause kept the block from ending in time."""


@dataclass
class BlockLog:
    """The blocks of a whole run, in the order in which they started."""

    now: Callable[[], float]
    is_paused: Callable[[Name], bool]
    blocks: list[Block] = field(default_factory=list)
    assured_until: dict[Name, float] = field(default_factory=dict)
    """Until when the program beside each process acts. Neither a pause nor the death of its node stops it."""
    _running: dict[Name, Block] = field(default_factory=dict)

    def start(self, name: Name, token: int) -> Block:
        """Record the start of a block, or raise `OverlapError`."""
        start = f"{name} started a leadership block with token {token} at {self.now():.6f} s"
        for other in self._running.values():
            if not other.was_delayed and not self.is_paused(other.name):
                raise OverlapError(f"{start}, while that of {other.name} with token {other.token} was still running")
        self._check_assurances(name, start)
        if self.blocks and token < (last := self.blocks[-1]).token:
            raise OverlapError(f"{start}, after {last.name} had started one with token {last.token}")
        self._running[name] = block = Block(name, token, self.now())
        self.blocks.append(block)
        return block

    def record_assurance(self, name: Name, seconds: float) -> None:
        """Record that the program beside `name` acts for `seconds` from now, or raise `OverlapError`."""
        self._check_assurances(name, f"{name} told its program that it leads at {self.now():.6f} s")
        self.assured_until[name] = max(self.assured_until.get(name, 0.0), self.now() + seconds)

    def _check_assurances(self, name: Name, event: str) -> None:
        for other, until in self.assured_until.items():
            if other != name and self.now() < until - TOLERANCE_SECONDS:
                raise OverlapError(f"{event}, but {other} had told its program that it leads until {until:.6f} s")

    def end(self, name: Name) -> None:
        """Record the end of the block of `name`, if it has one."""
        if (block := self._running.pop(name, None)) is not None:
            block.ended_at = self.now()


class Application:
    """Runs a block while a process leads. The block takes up to `cleanup` seconds to end, and often all of them."""

    def __init__(
        self, name: Name, replica: Replica, loop: ProcessLoop, random: Random, cleanup: float, log: BlockLog
    ) -> None:
        self._name, self._replica, self._loop = name, replica, loop
        self._random, self._cleanup, self._log = random, cleanup, log
        self._block: Block | None = None
        self._release: Callable[[], None] = lambda: None
        self._is_cancelled = False
        self._call: ScheduledCall | None = None

    def look(self) -> None:
        """Start or cancel the block if leadership has changed."""
        if self._is_cancelled:
            return
        token = self._replica.leading()
        if self._block is None:
            if token is None:
                return
            self._block = self._log.start(self._name, token)
            self._release = (lambda: None) if self._replica.lease is None else self._replica.lease.begin_block()
        if token == self._block.token:
            self._schedule(self._replica.leads_until() + TOLERANCE_SECONDS, self.look)
        else:
            self._is_cancelled = True
            seconds = self._cleanup * min(1.0, self._random.uniform(0.0, 2.0))
            self._schedule(self._loop.time() + seconds, self._finish)

    def kill(self) -> None:
        """End the block at once, as the death of the process does."""
        self._is_cancelled = True
        if self._call is not None:
            self._call.cancel()
        self._log.end(self._name)

    def _schedule(self, when: float, callback: Callable[[], None]) -> None:
        if self._call is not None:
            self._call.cancel()
            if self._block is not None:
                self._block.was_delayed = self._loop.time() > self._call.when() + TOLERANCE_SECONDS
        self._call = self._loop.call_at(when, callback)

    def _finish(self) -> None:
        self._log.end(self._name)
        self._block, self._call, self._is_cancelled = None, None, False
        self._release()
        self.look()
