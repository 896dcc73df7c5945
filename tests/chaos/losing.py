"""A run in which nodes also lose their disks or get old backups, and have to rejoin."""

import asyncio
import os
import re
import time
from dataclasses import dataclass, field

from oneleader.runtime.configuration.durations import parse_duration
from oneleader.runtime.persistence.storage import journal_path
from tests.chaos.faults import Fault
from tests.chaos.world import SETTLING_SECONDS, World

REJOINED = re.compile(r"has rejoined the cluster after ([^,]+),")
MIN_BACKUP_AGE_SECONDS = 10.0
"""A backup is restored only when it is old enough to have missed some writes."""


@dataclass
class Losing(World):
    """No more nodes lack their state at once than the others can take back."""

    backups: dict[int, tuple[float, bytes, bytes]] = field(default_factory=dict)
    recovering: dict[int, int] = field(default_factory=dict)
    """The nodes that have not rejoined yet, each with the length of its log when it lost its state."""

    def list_rejoin_seconds(self) -> list[float]:
        logs = (self.log(node).read_text(encoding="utf-8", errors="replace") for node in range(self.count))
        return sorted(parse_duration(text) for log in logs for text in REJOINED.findall(log))

    def more_faults(self) -> list[Fault]:
        return [
            Fault("disk lost", 1, self._lose_disk),
            Fault("backup taken", 1, self._take_backup),
            Fault("backup restored", 1, self._restore_backup),
        ]

    async def open(self) -> None:
        await super().open()
        await asyncio.sleep(max(self.late.values()) - time.monotonic())
        await self.settle()  # Until its nodes have met, a cluster is indistinguishable from a new one.

    async def meanwhile(self) -> None:
        for node, offset in tuple(self.recovering.items()):
            with self.log(node).open("rb") as log:
                log.seek(offset)
                if REJOINED.search(log.read().decode(errors="replace")):
                    del self.recovering[node]

    async def settle(self) -> None:
        await super().settle()
        deadline = time.monotonic() + SETTLING_SECONDS
        while self.recovering and time.monotonic() < deadline:
            await asyncio.sleep(0.05)
            await self.meanwhile()
            await self.look()
            for node in range(self.count):
                await self.start(node)
        self.problems += [f"{self.name(node)} has not rejoined" for node in self.recovering]

    def may_lose_state(self, node: int) -> bool:
        return len({node, *self.recovering}) <= (self.count - 1) // 2 and not self.disks.failing(node)

    async def _stop_for_loss(self, node: int) -> bool:
        if not self.may_lose_state(node):
            return False
        await self.kill(node)
        self.recovering[node] = self.log(node).stat().st_size
        return True

    async def _lose_disk(self) -> bool:
        node = self.random.randrange(self.count)
        if not await self._stop_for_loss(node):
            return False
        for path in (self.disks.state(node), journal_path(self.disks.state(node))):
            path.unlink(missing_ok=True)
        self._finish_loss(node, "wiped")
        return True

    async def _take_backup(self) -> bool:
        node = self.random.randrange(self.count)
        state = self.disks.state(node)
        if node in self.backups or self.disks.failing(node) or not journal_path(state).exists():
            return False
        await self.kill(node)
        self.backups[node] = time.monotonic(), state.read_bytes(), journal_path(state).read_bytes()
        return True

    async def _restore_backup(self) -> bool:
        old = [node for node, (at, _, _) in self.backups.items() if time.monotonic() - at > MIN_BACKUP_AGE_SECONDS]
        if not old or not await self._stop_for_loss(node := self.random.choice(old)):
            return False
        _, database, journal = self.backups.pop(node)
        self.disks.state(node).write_bytes(database)
        journal_path(self.disks.state(node)).write_bytes(journal)
        self._finish_loss(node, "restored")
        return True

    def _finish_loss(self, node: int, event: str) -> None:
        """Sync the changed files. If the disk were pulled first, they would be damaged instead of old or missing."""
        state = self.disks.state(node)
        for path in (state, journal_path(state), state.parent):
            if path.exists():
                descriptor = os.open(path, os.O_RDONLY)
                os.fsync(descriptor)
                os.close(descriptor)
        self._report(node, event)
