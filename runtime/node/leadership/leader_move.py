"""Move the leadership to a named node, at the request of any member."""

import asyncio
import contextlib
from collections.abc import Callable, Collection
from typing import Protocol

import msgspec

from oneleader.runtime.configuration.schema import DEFAULT_HANDOVER_SECONDS
from oneleader.runtime.node.leadership.handover import Handover
from oneleader.runtime.protocol.notes import MoveRequest
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.step_down import can_choose_successor
from oneleader.runtime.transport.tcp import TcpTransport

POLL_SECONDS = 0.02
REPETITION_SECONDS = 1.0
"""An equal request that comes within this time of the previous one belongs to the same move."""
MARGIN_SECONDS = 6.0
"""How long a move may take beyond its elections and the old leader's promises. It covers the default hand-over."""


class Leader(Protocol):
    """The name and the fencing token of a known leader."""

    @property
    def node(self) -> str: ...

    @property
    def token(self) -> int: ...


class MoveRefusedError(Exception):
    """The leadership cannot move to the named node, and nothing was changed."""


class MoveFailedError(Exception):
    """The named node did not become the leader in time."""


class LeaderMover:
    """Makes and serves one node's requests. Use it only from the node's event loop."""

    def __init__(
        self,
        replica: Replica,
        transport: TcpTransport,
        handover: Handover,
        list_members: Callable[[], Collection[Name]],
        get_leader: Callable[[], Leader | None],
    ) -> None:
        self._replica, self._transport, self._handover = replica, transport, handover
        self._list_members, self._get_leader = list_members, get_leader
        self._transfer: asyncio.Task[bool] | None = None
        self.pause_work: Callable[[], contextlib.AbstractAsyncContextManager[None]] | None = None
        """Ends the leader's work before a transfer, and keeps it from starting again until that is over."""
        self.pause_seconds = 0.0
        """How long that can take. The leader is assumed to have the same limit."""
        self._paused_for: dict[MoveRequest, float] = {}
        """The requests for which the work has been stopped, each with the time of its latest repetition."""

    async def move(self, name: str) -> Leader:
        """Ask the leader to hand over to `name`, and return that node once it acts as the leader.

        Raises:
            MoveRefusedError: `name` is no reachable member, or this node has failed.
            MoveFailedError: There is no leader, or another node still leads.
        """
        target, loop = self._check_target(name), asyncio.get_running_loop()
        lease = self._replica.lease
        promise = 0.0 if lease is None or lease.terms is None else lease.terms.promise
        deadline = loop.time() + 2 * self._handover.find_longest_timeout() + promise + MARGIN_SECONDS
        deadline += max(0.0, self._handover.limit_seconds - DEFAULT_HANDOVER_SECONDS) + self.pause_seconds
        asked: Leader | None = None
        while (leader := self._get_leader()) is None or leader.node != name:
            if loop.time() > deadline:
                raise MoveFailedError(_describe_failure(name, leader))
            # Only one leader is asked, or a target that declines would cause one election after another.
            if (asked := asked or leader) is not None:
                self._transport.note(msgspec.msgpack.encode(request := MoveRequest(target.number, asked.token)))
                self.handle_note(request)
            await asyncio.sleep(POLL_SECONDS)
        return leader

    def _check_target(self, name: str) -> Name:
        me, process = self._transport.cluster.me, self._replica.process
        members = {str(member): member for member in self._list_members()}
        if not can_choose_successor(process):
            raise MoveRefusedError(describe_missing_transfer(process.protocol, process.kind))
        if self._replica.failure is not None:
            raise MoveRefusedError(f"{me} has failed, so ask another node: {self._replica.failure}")
        if name not in members:
            raise MoveRefusedError(f"{name} is not a member according to this node, which knows {', '.join(members)}")
        if members[name] != me and not self._transport.connected(members[name]):
            raise MoveRefusedError(f"{me} cannot reach {name}: start it, check its address, or name another member")
        return members[name]

    def handle_note(self, request: MoveRequest) -> None:
        """Begin a hand-over if the request is meant for this leader."""
        if self._is_repetition(request):
            return
        is_busy = self._transfer is not None and not self._transfer.done()
        if self._replica.token == request.token and not is_busy and can_choose_successor(self._replica.process):
            for member in self._list_members():
                if member.number == request.number and self._transport.connected(member):
                    self._begin_transfer(member, request)

    def _is_repetition(self, request: MoveRequest) -> bool:
        """Return whether the work has been stopped for this move already."""
        now = self._replica.clock.time()
        self._paused_for = {each: at for each, at in self._paused_for.items() if now - at < REPETITION_SECONDS}
        if request in self._paused_for:
            self._paused_for[request] = now
        return request in self._paused_for

    def _begin_transfer(self, successor: Name, request: MoveRequest) -> None:
        if self.pause_work is not None:
            if not self._handover.may_transfer(
                successor
            ):  # The request is repeated, so a moment's refusal is harmless.
                return
            self._paused_for[request] = self._replica.clock.time()
        self._transfer = asyncio.create_task(self._hand_over(successor, request.token))

    async def _hand_over(self, successor: Name, token: int) -> bool:
        async with contextlib.nullcontext() if self.pause_work is None else self.pause_work():
            return self._replica.token == token and await self._handover.transfer(str(successor))


def describe_missing_transfer(protocol: str, kind: str) -> str:
    return f"a leader of {protocol} cannot name its successor, because the spec has no input `transfer(to: {kind})`"


def _describe_failure(name: str, leader: Leader | None) -> str:
    if leader is None:
        return f"{name} has not become the leader, and this node knows of no leader: check /readyz on each member"
    advice = f"check /status of {name}"
    return f"{name} has not become the leader, and {leader.node} leads with token {leader.token}: {advice}"
