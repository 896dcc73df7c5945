"""A simulated program that asks its node how long it leads, and acts for that long whatever happens to the node."""

from random import Random

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.assurances import DEFAULT_ASSURANCE_SECONDS
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.simulation.application import BlockLog
from oneleader.runtime.simulation.world import ProcessLoop

WANTED_SECONDS = (0.01, DEFAULT_ASSURANCE_SECONDS)
"""A short assurance leaves it to the leadership block to keep the successor waiting."""


class SidecarClient:
    """The program beside one run of a process."""

    def __init__(self, name: Name, replica: Replica, loop: ProcessLoop, random: Random, log: BlockLog) -> None:
        self._name, self._replica, self._loop, self._log = name, replica, loop, log
        self._wanted_seconds = random.choice(WANTED_SECONDS)

    def ask(self) -> None:
        """Ask the node. Call this at every renewal, when the answer reaches furthest."""
        if seconds := self._replica.assurances.give(self._wanted_seconds):
            self._log.record_assurance(self._name, seconds / self._loop.rate)
