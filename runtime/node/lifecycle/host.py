"""What a node needs from the machine that it runs on. A test cluster replaces this, and nothing else in the wiring."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from random import Random, SystemRandom

from oneleader.runtime.base.clock import Clock
from oneleader.runtime.cluster import probe
from oneleader.runtime.node.lifecycle import node_disk
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.tcp import TcpTransport


@dataclass(frozen=True)
class Host:
    """A clock, a source of randomness, a disk and a network. The defaults are the real ones."""

    clock: Clock = field(default_factory=asyncio.get_running_loop)
    random: Random = field(default_factory=lambda: Random(SystemRandom().getrandbits(128)))
    open_disk: Callable[..., AbstractAsyncContextManager[node_disk.NodeDisk]] = node_disk.open_disk
    create_transport: Callable[..., TcpTransport] = TcpTransport
    is_dead: Callable[[Address], Awaitable[bool]] = probe.is_dead
    can_suspend: bool = True
    """Whether the clock can miss the time of a system suspend."""
