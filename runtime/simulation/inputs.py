"""Pass the inputs of a simulated application through the queue of a real node."""

from typing import Any

from oneleader.runtime.node.application.input_queue import MAX_WAITING_INPUTS, InputQueue
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.simulation.world import Disk


class SimulatedInputs:
    """The inputs of one run of a process. It is also the `DiskLoad` of their queue."""

    def __init__(self, replica: Replica, disk: Disk) -> None:
        self.write_seconds = 0.0
        self._replica, self._disk = replica, disk
        self._write_began_at: float | None = None
        self._queue = InputQueue(replica, replica.clock, lambda: self)

    @property
    def is_idle(self) -> bool:
        return not self._disk.wait()

    @property
    def has_open_write(self) -> bool:
        return self._write_began_at == self._disk.now()

    def submit(self, name: str, arguments: tuple[Any, ...]) -> None:
        if len(self._queue) < MAX_WAITING_INPUTS and self._replica.may_be_asked(name, arguments):
            self._queue.add(name, arguments, lambda: self._take(name, arguments))

    def _take(self, name: str, arguments: tuple[Any, ...]) -> None:
        disk, busy_until = self._disk, self._disk.busy_until
        self._replica.ask(name, *arguments)
        if self.has_open_write:
            disk.busy_until = busy_until
        elif disk.busy_until > busy_until:
            self._write_began_at, self.write_seconds = disk.now(), disk.busy_until - max(busy_until, disk.now())
