"""A run in which nodes lose their disks, and in which some are started with an empty state and another member list."""

import time
from dataclasses import dataclass, field
from pathlib import Path

from tests.chaos.faults import Fault
from tests.chaos.losing import Losing

MAX_MISTAKE_SECONDS = 10.0


@dataclass(frozen=True)
class Mistake:
    """A node's wrong configuration, which lists the first `size` hosts, and the time at which it is corrected."""

    size: int
    state: Path
    ends_at: float


@dataclass
class MisconfiguredCluster(Losing):
    """The network has one more host than the cluster has members, as after an increase of a StatefulSet's `replicas`.

    At most one member is misconfigured at a time, so the nodes with another list are never a quorum of that list. They
    can lead, or disturb a leader, only if a member accepts them.
    """

    mistakes: dict[int, Mistake] = field(default_factory=dict)
    _mistake_count: int = 0

    def more_faults(self) -> list[Fault]:
        return [
            *super().more_faults(),
            Fault("member started with another list", 1, self._misconfigure_member),
            Fault("stranger started with a longer list", 1, self._start_stranger),
        ]

    def trace(self, node: int) -> Path:
        return self.folder / f"{self.name(node)}.mistaken" if node in self.mistakes else super().trace(node)

    def state(self, node: int) -> Path:
        return self.mistakes[node].state if node in self.mistakes else super().state(node)

    def configuration(self, node: int) -> Path:
        if (mistake := self.mistakes.get(node)) is None:
            return super().configuration(node)
        return self.configure(node, self.list_members(node, mistake.size))

    def may_lose_state(self, node: int) -> bool:
        return node not in self.mistakes and super().may_lose_state(node)

    async def meanwhile(self) -> None:
        await super().meanwhile()
        for node in [node for node, mistake in self.mistakes.items() if time.monotonic() > mistake.ends_at]:
            await self._correct(node)

    async def settle(self) -> None:
        for node in list(self.mistakes):
            await self._correct(node)
        await super().settle()

    async def _misconfigure_member(self) -> bool:
        node = self.random.randrange(self.count)
        if any(other < self.count for other in self.mistakes) or node in self.late:
            return False
        await self.kill(node)
        sizes = [size for size in range(max(2, node + 1), self.count + 2) if size != self.count]
        return await self._start_mistaken(node, self.random.choice(sizes))

    async def _start_stranger(self) -> bool:
        return self.count not in self.mistakes and await self._start_mistaken(self.count, self.count + 1)

    async def _start_mistaken(self, node: int, size: int) -> bool:
        self._mistake_count += 1
        state = self.folder / "mistaken" / f"{self._mistake_count}.db"
        state.parent.mkdir(exist_ok=True)
        ends_at = time.monotonic() + self.random.uniform(0.0, MAX_MISTAKE_SECONDS)
        self.mistakes[node] = Mistake(size, state, ends_at)
        return await self.start(node)

    async def _correct(self, node: int) -> None:
        await self.kill(node)
        del self.mistakes[node]
