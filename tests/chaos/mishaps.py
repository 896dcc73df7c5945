"""A run in which the whole cluster also starts without its disks, from unused state files, or with wrong clocks."""

import asyncio
import itertools
import shutil
import time
from dataclasses import dataclass, field
from pathlib import Path

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.configuration.reading import read_config, settings_of
from oneleader.runtime.node.lifecycle.state_file import open_state
from tests.chaos.application import locate_clock
from tests.chaos.world import SETTLING_SECONDS, World

SECONDS_BETWEEN_MISHAPS = 20.0
NINE_HOURS = 9 * 3600


@dataclass
class Mishaps(World):
    """The nodes have the default settings for their first start. The judgement notices any token that falls."""

    volume: int = 0
    """The number of the state files that the nodes use at present."""
    _volumes: itertools.count[int] = field(default_factory=lambda: itertools.count(1))
    _next_mishap_at: float = 0.0
    first_start = ""

    def state(self, node: int) -> Path:
        return (path := super().state(node)).with_name(f"{path.name}.{self.volume}")

    def _locate_image(self, node: int) -> Path:
        return self.folder / f"{self.name(node)}.image"

    async def open(self) -> None:
        for node in range(self.count):
            settings = settings_of(read_config(self.configuration(node)), {"node": PROCESS})
            open_state(settings, PROCESS, self._locate_image(node)).close()
        await super().open()

    async def meanwhile(self) -> None:
        if time.monotonic() < self._next_mishap_at:
            return
        mishaps = {
            "volumes missed one start": self._start_without_volumes,
            "unused state files restored": self._start_from_images,
            "one clock ahead": lambda: self._start_with_clocks({self.random.randrange(self.count): NINE_HOURS}),
            "all clocks in 1970": lambda: self._start_with_clocks(dict.fromkeys(range(self.count), -int(time.time()))),
        }
        await self.settle()
        for name in self.random.sample(list(mishaps), len(mishaps)):
            await mishaps[name]()
            await self.settle()
            self.faults[name] += 1
        self._next_mishap_at = time.monotonic() + SECONDS_BETWEEN_MISHAPS

    async def _switch_volumes(self, volume: int | None = None) -> None:
        await self.close()
        self.volume = next(self._volumes) if volume is None else volume

    async def _start_without_volumes(self) -> None:
        mounted = self.volume
        await self._switch_volumes()
        await self.settle()
        await self._switch_volumes(mounted)

    async def _start_from_images(self) -> None:
        await self._switch_volumes()
        for node in range(self.count):
            shutil.copy(self._locate_image(node), self.state(node))

    async def _start_with_clocks(self, errors: dict[int, int]) -> None:
        """Start a new cluster, and correct its clocks once a node has complained of them."""
        await self._switch_volumes()
        clocks = {locate_clock(self.configuration(node)): seconds for node, seconds in errors.items()}
        for path, seconds in clocks.items():
            path.write_text(str(seconds), encoding="utf-8")
        sizes = {self.log(node): self.log(node).stat().st_size for node in range(self.count)}
        await self.repair()
        deadline = time.monotonic() + SETTLING_SECONDS
        while not any(b"correct clocks" in log.read_bytes()[size:] for log, size in sizes.items()):
            if time.monotonic() > deadline:
                self.problems.append(f"no node has complained of a clock after {SETTLING_SECONDS:g} s")
                break
            await asyncio.sleep(0.05)
        for path in clocks:
            path.unlink()
