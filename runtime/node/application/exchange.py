"""Apply an application's inputs to a replica, and publish the replica's stored outputs."""

import asyncio
import secrets
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from types import MappingProxyType
from typing import Any

from oneleader.runtime.node.application.errors import NodeFailedError, NotParticipatingError
from oneleader.runtime.node.application.input_queue import MAX_WAITING_INPUTS, InputQueue
from oneleader.runtime.node.application.snapshots import Snapshot, SnapshotFeed
from oneleader.runtime.node.observability.state_display import display_state
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.input_arguments import number_processes
from oneleader.runtime.replica.replica import ClosedError, Replica

type Guard = Callable[[], bool]
"""A condition that an input needs when its step is due, in addition to the guard in the spec."""


class Exchange:
    """The inputs and outputs of one replica. Use it only from the node's event loop."""

    def __init__(
        self,
        me: Name,
        replica: Replica,
        queue: InputQueue,
        feeds: Sequence[SnapshotFeed],
        list_names: Callable[[], Iterable[Name]],
        get_leader: Callable[[], str | None],
        list_unrestored: Callable[[], tuple[str, ...]],
    ) -> None:
        self._me, self._replica, self._feeds = me, replica, feeds
        self._list_names, self._get_leader, self._list_unrestored = list_names, get_leader, list_unrestored
        self._id = secrets.token_hex(8)
        self.does_disk_hang = False
        self._published: object = None
        self.queue = queue
        self._free_places = asyncio.Semaphore(MAX_WAITING_INPUTS)
        self._waiting: set[Future[bool]] = set()
        self._unwritten: set[Future[bool]] = set()

    def submit(self, name: str, arguments: Sequence[object], guard: Guard | None = None) -> Future[bool]:
        """Queue an input, and return a future for whether it was enabled, which waits for the disk.

        A false guard waits too, because it may be false only as a result of a step that a crash could undo. The future
        can have the following exceptions too, or `NodeFailedError` if the node stops after the step.

        Raises:
            ValueError: The spec has no such input, or it does not accept the arguments.
            NotParticipatingError: The node takes no steps at present.
        """
        replica = self._replica
        numbered = number_processes(replica.process, name, arguments, self._list_names())
        if (reason := self._explain_absence()) is not None:
            raise NotParticipatingError(reason)
        result: Future[bool] = Future()
        result.set_running_or_notify_cancel()  # A caller that gives up does not take its input back.
        self._waiting.add(result)
        self.queue.add(name, numbered, lambda: self._take_input(name, numbered, guard, result))
        return result

    async def call(self, name: str, arguments: Sequence[object]) -> bool:
        """Wait for room in the queue, and then for the result of `submit`."""
        await self._free_places.acquire()
        try:
            result = self.submit(name, arguments)
        except Exception:
            self._free_places.release()
            raise
        has_ended = asyncio.Event()  # `asyncio.wrap_future` would need a further wake-up of the loop.
        result.add_done_callback(lambda _: self._free_places.release())
        result.add_done_callback(lambda _: has_ended.set())
        await has_ended.wait()
        return result.result()

    def _take_input(self, name: str, arguments: tuple[object, ...], guard: Guard | None, result: Future[bool]) -> None:
        replica = self._replica
        self._waiting.remove(result)
        try:
            if (reason := self._explain_absence()) is not None:
                raise NotParticipatingError(reason)
            is_taken = (guard is None or guard()) and replica.ask(name, *arguments)
            if replica.failure is not None:
                raise NodeFailedError(self._explain_absence())
        except Exception as error:  # This includes the exceptions of the application's callbacks.
            result.set_exception(error)
            return

        def finish() -> None:
            if result in self._unwritten:
                self._unwritten.remove(result)
                result.set_result(is_taken)

        self._unwritten.add(result)
        replica.writes.run_after_writes(finish)

    def abandon_inputs(self) -> None:
        """Fail the inputs that wait for a write which may never end."""
        self._refuse_waiting()
        while self._unwritten:
            message = f"the input may or may not have been stored, because {self._explain_absence()}"
            self._unwritten.pop().set_exception(NodeFailedError(message))

    def _refuse_waiting(self) -> None:
        self.queue.clear()
        while self._waiting:
            self._waiting.pop().set_exception(NotParticipatingError(self._explain_absence()))

    def publish(self) -> None:
        """Publish a snapshot if any part of it has changed."""
        replica, names = self._replica, self._replica.process.outputs
        if self.does_disk_hang or not isinstance(replica.failure, ClosedError | None):
            self.abandon_inputs()
        state, restarts = replica.stored.latest
        token, leader, absence = replica.leading(), self._get_leader(), self._explain_absence()
        if token is not None or leader == str(self._me):  # The announcement comes a moment after the change.
            leader = None if token is None else str(self._me)
        if absence is not None:  # An input must not take effect on the state with which the node later rejoins.
            self._refuse_waiting()
        elif restarts < replica.resumed_at:
            absence = f"{self._me} is storing the state with which it joins the cluster"
        unrestored = self._list_unrestored()
        parts = [getattr(state, name) for name in names], token, leader, restarts, absence, unrestored
        if parts != self._published:
            self._published = parts
            shown = display_state(replica.process, state, self._list_names(), names)
            snapshot = Snapshot(_freeze(shown), token, leader, f"{self._id}-{restarts}", absence, unrestored)
            for feed in self._feeds:
                feed.publish(snapshot)

    def _explain_absence(self) -> str | None:
        replica = self._replica
        if isinstance(replica.failure, ClosedError):
            return f"{self._me} is not running"
        if replica.failure is not None:
            return f"{self._me} has stopped: {replica.failure}"
        if self.does_disk_hang:
            return f"the disk of {self._me} is not responding"
        if replica.is_suspended or not replica.has_started:
            return f"{self._me} is waiting to join the cluster"
        return None


def _freeze(value: Any) -> Any:
    if isinstance(value, dict):
        return MappingProxyType({key: _freeze(entry) for key, entry in value.items()})
    return frozenset(value) if isinstance(value, list) else value
