"""Delay or fail the syncs of running nodes, through a library that is preloaded into their processes."""

import errno
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from tests.chaos.faults import Fault

SOURCE = Path(__file__).with_suffix(".c")
DELAYS_MS = (20, 70, 70, 150, 150, 400, 400, 6000)
"""The last is so long that a node takes its disk for hanging."""
ERRORS = (errno.EIO, errno.ENOSPC)


@dataclass
class Syncs:
    """The syncs of `count` nodes, which are numbered from 0. On other systems than Linux, they have no faults."""

    folder: Path
    count: int
    random: Random
    failing: set[int] = field(default_factory=set)
    failed: set[int] = field(default_factory=set)
    """The nodes of which a sync may have failed since they were started."""

    @property
    def _library(self) -> Path:
        return self.folder / "syncs.so"

    def _get_control_file(self, node: int) -> Path:
        return self.folder / f"host{node + 1}.syncs"

    def prepare(self, node: int) -> dict[str, str]:
        """Return the environment variables for a node that is about to be started."""
        if sys.platform != "linux":
            return {}
        if not self._library.exists():
            subprocess.run(["cc", "-shared", "-fPIC", "-o", self._library, SOURCE], check=True)
        if node not in self.failing:
            self.failed.discard(node)
        return {"LD_PRELOAD": str(self._library), "CHAOS_SYNCS": str(self._get_control_file(node))}

    def list_faults(self) -> list[Fault]:
        faults = [
            Fault("syncs slow", 2, self._slow_one),
            Fault("syncs slow everywhere", 1, self._slow_all),
            Fault("syncs failing", 1, self._fail_one),
        ]
        return faults if sys.platform == "linux" else []

    def set_fault(self, node: int, delay_ms: int = 0, error: int = 0) -> None:
        """Make each later sync of a node wait for `delay_ms`, and then fail with `error` unless that is 0."""
        self._get_control_file(node).write_text(f"{delay_ms} {error}", encoding="ascii")
        if error:
            self.failing.add(node)
            self.failed.add(node)

    def repair(self) -> None:
        for node in range(self.count):
            self._get_control_file(node).unlink(missing_ok=True)
        self.failing.clear()

    async def _slow_one(self) -> bool:
        self.set_fault(self.random.randrange(self.count), self.random.choice(DELAYS_MS))
        return True

    async def _slow_all(self) -> bool:
        delay_ms = self.random.choice(DELAYS_MS[:-1])
        for node in range(self.count):
            self.set_fault(node, delay_ms)
        return True

    async def _fail_one(self) -> bool:
        self.set_fault(self.random.randrange(self.count), error=self.random.choice(ERRORS))
        return True
