"""A simulated operator, who changes the members one at a time by repeatedly asking the current leader."""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from oneleader.runtime.cluster.membership import ADD, MIN_MEMBERS, REMOVE, RETRY_SECONDS
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.simulation.loop import VirtualLoop

CHANGE_TIMEOUT_SECONDS = 2.0
"""Seconds after which a change is abandoned, unless it replaces a member that lost its disk."""


class OperatedMember(Protocol):
    """The part of `Member` that an operator uses."""

    replica: Replica | None
    is_gone: bool


class OperatedCluster(Protocol):
    """The part of `Cluster` that an operator uses."""

    loop: VirtualLoop

    @property
    def members(self) -> Mapping[Name, OperatedMember]: ...

    def confirmed_leaders(self) -> Mapping[Name, int]: ...

    def ask(self, name: Name, what: str, *arguments: Any) -> None: ...

    def kill(self, name: Name) -> None: ...

    def bring_back(self, name: Name, leader: Name) -> None: ...


@dataclass
class Operator:
    """The pending membership changes. Each of `wishes` has a process, whether to add it, and a deadline."""

    cluster: OperatedCluster
    wishes: deque[tuple[Name, bool, float]] = field(default_factory=deque)
    returning: Name | None = None
    """The process that starts again once it has been replaced."""

    def change(self, name: Name) -> None:
        """Remove `name` if it is a member, or else add it.

        Do nothing if another change is pending, there is no leader, or too few members would remain.
        """
        members = self._members()
        is_member = name.number in members
        if members and not self.wishes and not (is_member and len(members) <= MIN_MEMBERS):
            self._enqueue((name, not is_member, self.cluster.loop.time() + CHANGE_TIMEOUT_SECONDS))

    def replace(self, name: Name, *, returns: bool = False) -> None:
        """Stop member `name` permanently, as if it had lost its disk, and replace it with a non-member.

        Do nothing if there is no spare process, or if the remaining members would not be a majority. If the member
        `returns`, it starts again afterwards, with an empty disk.
        """
        members = self._members()
        everyone = self.cluster.members
        available = [
            other for other in everyone if other.kind == name.kind and other != name and not everyone[other].is_gone
        ]
        spare = next((other for other in available if other.number not in members), None)
        remaining = sum(other.number in members for other in available)
        if spare is not None and not self.wishes and name.number in members and 2 * remaining > len(members):
            self.cluster.kill(name)
            everyone[name].is_gone = True
            self.returning = name if returns else None
            self._enqueue((spare, True, float("inf")), (name, False, float("inf")))

    def _leader(self) -> Name | None:
        leaders = self.cluster.confirmed_leaders()
        return max(leaders, key=leaders.__getitem__, default=None)

    def _members(self) -> frozenset[int]:
        """Return the members according to the leader, or an empty set if there is no leader."""
        leader = self._leader()
        replica = None if leader is None else self.cluster.members[leader].replica
        return frozenset() if replica is None else getattr(replica.state, replica.process.founders or "")

    def _enqueue(self, *wishes: tuple[Name, bool, float]) -> None:
        self.wishes.extend(wishes)
        self._request_next()

    def _request_next(self) -> None:
        name, stays, until = self.wishes[0]
        leader = self._leader()
        if self.cluster.loop.time() > until or (leader is not None and (name.number in self._members()) == stays):
            self.wishes.popleft()
            if name == self.returning and leader is not None:
                self.returning = None
                self.cluster.bring_back(name, leader)
        elif leader is not None:
            self.cluster.ask(leader, ADD if stays else REMOVE, name.number)
        if self.wishes:
            self.cluster.loop.call_later(RETRY_SECONDS, self._request_next)
