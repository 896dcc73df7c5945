"""What a replica needs from its environment, and the record of a step that it hands to it."""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from oneleader.runtime.base.clock import Clock
from oneleader.runtime.persistence.storage import DurableStore
from oneleader.runtime.persistence.write_queue import NO_PENDING_WRITES, WriteBarrier
from oneleader.runtime.protocol.process import Name, Timer
from oneleader.runtime.protocol.wire import Letter
from oneleader.runtime.replica.lease.layer import LeaseWorld


class TakenStep(NamedTuple):
    """A record of one step that a process has taken, for tracing."""

    event: str
    """`start`, `receive`, `timeout`, or the name of an input or action."""
    name: str
    """The name of the message or timer."""
    number: int
    """The position of this step since the process started, counting from 1."""
    sender: Name | None
    letter: Letter | None
    arguments: tuple[Any, ...]
    before: Any
    after: Any
    sent: tuple[tuple[Name, Letter], ...]
    at: float
    first: int
    """The sequence number of the first message sent in this step or, if it sent none, of the next one to be sent."""


@dataclass(frozen=True)
class World:
    """The environment of a process: its clock, disk, network and callbacks.

    Attributes:
        send: Hands bytes to the network. Never fails.
        changed: Called after each step in which the process gains leadership, loses it, or gets a new token.
        failed: Called when the process has stopped permanently.
        record: If set, called after each step.
        ran_out: Called when a timer expires while the process is not leader.
    """

    loop: Clock
    random: Random
    store: DurableStore
    send: Callable[[Name, bytes], None]
    changed: Callable[[], None] = lambda: None
    failed: Callable[[Exception], None] = lambda _: None
    record: Callable[[TakenStep], None] | None = None
    ran_out: Callable[[Timer], None] = lambda _: None
    suspended: Callable[[], float] = lambda: 0.0
    """Returns the total seconds of system suspend that the clock has missed."""
    reached: Callable[[], frozenset[int]] | None = None
    """Returns the connected processes of the same type. None if connectivity is unknown."""
    lease: LeaseWorld | None = None
    """The environment of the lease layer, or None to run without that layer."""
    late: Callable[[float], None] = lambda _: None
    """Receives the seconds by which the loop delayed a timer."""
    actions: tuple[str, ...] = ()
    """The actions that the process runs by itself whenever they are enabled."""
    writes: WriteBarrier = NO_PENDING_WRITES
    """The writes of `store` that are not on disk yet. `send` and the lease layer's `send` must wait for them."""
    stored: Callable[[], None] = lambda: None
    """Called when a step is on disk, and when the process stops taking steps. It must not take a step itself."""
