"""Specs and helpers that `test_replica.py` shares with other test modules."""

from collections.abc import Mapping
from random import Random
from typing import Any

from oneleader.generated.raft.messages import Vote
from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.wire import Letter, codec_of
from oneleader.runtime.replica.replica import Replica, World
from oneleader.runtime.simulation.loop import VirtualLoop

ONE, TWO, THREE = (Name("node", number) for number in range(3))
EVERYONE = {"node": frozenset(range(3))}
CODEC = codec_of(PROCESS)


class Scene:
    """A replica whose world writes down what is asked of it. `callbacks` are further fields of that world."""

    def __init__(self, stored: Mapping[str, bytes] | None = None, me: int = 0, seed: int = 1, **callbacks: Any) -> None:
        self.happened: list[Any] = []
        self.loop = VirtualLoop()
        self.fields = dict(stored or {})
        self.is_full = False
        self.failures: list[Exception] = []
        world = World(
            self.loop,
            Random(seed),
            self,
            self._send,
            lambda: self.happened.append(("changed", self.replica.token)),
            self.failures.append,
            **callbacks,
        )
        self.replica = Replica(PROCESS, me, EVERYONE, world)

    def load(self) -> dict[str, bytes]:
        return dict(self.fields)

    def store(self, changed: Mapping[str, bytes]) -> None:
        if self.is_full:
            raise StorageError("no space")
        self.happened.append(("store", sorted(changed)))
        self.fields |= changed

    def close(self) -> None:
        """Nothing is open."""

    def _send(self, to: Name, payload: bytes) -> None:
        self.happened.append(("send", to, CODEC.decode(payload)))

    def sent(self) -> list[tuple[Name, Any]]:
        return [(one[1], one[2].message) for one in self.happened if one[0] == "send"]

    def letters(self) -> list[Letter]:
        return [one[2] for one in self.happened if one[0] == "send"]

    def give(self, sender: Name, message: Any, answers: int = 0, number: int = 1) -> bool:
        return self.replica.received(sender, CODEC.encode(Letter(number, answers, message)))

    def elect(self) -> None:
        """Makes this process the leader of term 1."""
        self.replica.start()
        self.loop.run(1.0, lambda: bool(self.happened))
        self.give(TWO, Vote(1))
