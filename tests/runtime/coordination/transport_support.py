"""Specs and helpers that `test_transport.py` shares with other test modules."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from oneleader.generated.lease.client import PROCESS
from oneleader.generated.lease.lock_service import PROCESS as LOCK_SERVICE
from oneleader.generated.lease.storage import PROCESS as STORAGE
from oneleader.runtime.configuration.reading import Config, Settings, settings_of
from oneleader.runtime.coordination.service import Grant, UnavailableError
from oneleader.runtime.node.api import Node, open_node
from oneleader.runtime.protocol.process import Process

KINDS: dict[str, Process[Any, Any]] = {"client": PROCESS, "lock_service": LOCK_SERVICE, "storage": STORAGE}
TIMERS = {"lease": "400 ms", "deadline": "250 ms", "asked": "250 ms", "pace": "50 ms"}
SECONDS = 20.0
"""For anything that has to happen at all."""


@dataclass
class Lock:
    """What the clients of one lock share."""

    holder: object | None = None
    token: int = 0
    expires: float = 0.0
    grants_for: float | None = None
    """Another time to live than is asked for."""
    reachable: bool = True
    freed: asyncio.Event = field(default_factory=asyncio.Event)
    calls: list[str] = field(default_factory=list)

    def held(self) -> bool:
        return self.holder is not None and time.monotonic() < self.expires


class InMemory:
    """One client of a lock in memory."""

    def __init__(self, lock: Lock) -> None:
        self.lock = lock

    async def acquire(self, time_to_live: float) -> Grant | None:
        self._called("acquire")
        if self.lock.held() and self.lock.holder is not self:
            return None
        if not self.lock.held():
            self.lock.holder, self.lock.token = self, self.lock.token + 1
        return Grant(self.lock.token, self._lasts(time_to_live))

    async def renew(self, token: int) -> float | None:
        self._called("renew")
        held = self.lock.held() and self.lock.holder is self and token == self.lock.token
        return self._lasts(0.4) if held else None

    async def release(self, token: int) -> None:
        self._called("release")
        if self.lock.holder is self and token == self.lock.token:
            self.lock.holder = None
            self.lock.freed.set()

    async def freed(self) -> AsyncIterator[None]:
        while True:
            await self.lock.freed.wait()
            self.lock.freed = asyncio.Event()
            yield

    async def close(self) -> None:
        await self.release(self.lock.token)

    def _lasts(self, wanted: float) -> float:
        lasts = self.lock.grants_for or wanted
        self.lock.expires = time.monotonic() + lasts
        return lasts

    def _called(self, name: str) -> None:
        if not self.lock.reachable:
            raise UnavailableError("cut off")
        self.lock.calls.append(name)


def settings(folder: Path, number: int, timers: dict[str, str] | None = None) -> Settings:
    config = Config(
        cluster="test",
        node=f"client{number}",
        state=str(folder / f"client{number}.db"),
        timers=timers or TIMERS,
        coordination="etcd://127.0.0.1:1/test",
    )
    return settings_of(config, KINDS)


@contextlib.asynccontextmanager
async def client(folder: Path, lock: Lock, number: int = 1) -> AsyncIterator[Node]:
    async with asyncio.timeout(SECONDS):
        async with open_node(settings(folder, number), PROCESS, service=InMemory(lock)) as node:
            yield node


async def leading(*nodes: Node) -> Node:
    while True:
        for node in nodes:
            if node.token() is not None:
                return node
        await asyncio.sleep(0.002)
