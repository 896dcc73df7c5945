"""The data of a recovery proof, and the specs and properties that such a proof supports."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Handler, Network, OnAction, OnMessage, OnTimeout, Property, PropertyKind, Protocol

EventKind = Literal["timeout", "action", "deliver"]
Event = tuple[EventKind, str]
"""A kind of step, and the name of its timer, action or message."""

CAN_ELECT = "quorum-can-elect"
"""The goal that a survivor leads with a token greater than every earlier one. No property can have this name."""
CAN_ELECT_OR_HAS_LEADER = "quorum-can-elect-or-has-leader"
"""The weaker goal that also accepts a survivor that already leads with the greatest token."""
ELECTION_GOALS = (CAN_ELECT, CAN_ELECT_OR_HAS_LEADER)
RESERVED_PREFIXES = frozenset({"sent", "quorum", "member", "value"})
"""The encoder starts its own symbols with these words, as it starts those of a process with the name of its type."""


@dataclass(frozen=True, order=True)
class Round:
    """An event at the coordinator or at all other survivors. A step that is not enabled, or that fails, is skipped."""

    kind: EventKind
    name: str
    at: Literal["coordinator", "others"]

    @property
    def event(self) -> Event:
        return self.kind, self.name

    def __str__(self) -> str:
        return f"{self.kind} {self.name} at the {self.at}"


Schedule = tuple[Round, ...]


@immutable
class Strategy:
    """Schedules of which at least one reaches the goal from every state.

    The coordinator is the survivor with the greatest token, or with the newest configuration if the members change.
    `any_coordinator` allows a choice in each state instead.
    """

    schedules: tuple[Schedule, ...]
    any_coordinator: bool = False


@immutable
class RecoveryProof:
    """A proved goal for one cluster size, where None means any number of nodes from two upward.

    `goal` is the name of a `recovers` property or one of `ELECTION_GOALS`. `strategies` has an entry for each group of
    survivors, in the order of `obligation.list_sides`.
    """

    goal: str
    size: int | None
    strategies: tuple[Strategy, ...]


def event_of(handler: Handler) -> Event | None:
    """Return the event by which a schedule runs a handler, or None if schedules cannot run it."""
    if isinstance(handler.event, OnTimeout):
        return "timeout", handler.event.timer
    if isinstance(handler.event, OnMessage):
        return "deliver", handler.event.message
    return ("action", handler.event.name) if isinstance(handler.event, OnAction) else None


def list_events(protocol: Protocol) -> tuple[Event, ...]:
    """Return the events that a schedule can use. Their handlers must be deterministic, so none may use `choose`."""
    choosing = {event_of(handler) for handler in protocol.handlers if handler.choices}
    events = dict.fromkeys(map(event_of, protocol.handlers))
    return tuple(event for event in events if event is not None and event not in choosing)


def find_unsupported(protocol: Protocol, network: Network) -> str:
    """Return the feature of a spec that rules out a recovery proof in `prove`, or an empty string."""
    has_members = find_local_quorum(protocol) is not None or find_founder_variables(protocol)
    return find_unschedulable(protocol, network) or ("membership changes" if has_members else "")


def find_unschedulable(protocol: Protocol, network: Network) -> str:
    """Return the feature of a spec that schedules cannot express, or an empty string."""
    if len(protocol.kinds) != 1:
        return "several process types"
    if protocol.kinds[0].name in RESERVED_PREFIXES:
        return f"a process type named `{protocol.kinds[0].name}`"
    if protocol.timed:
        return "time"
    if not network.reordering:
        return "a network that preserves message order"
    return ""


def list_recovers(protocol: Protocol) -> Iterator[Property]:
    """Yield the `recovers` properties that have no deadline and apply under all faults."""
    for claim in protocol.properties:
        if claim.kind is PropertyKind.RECOVERS and claim.within is None and not claim.without:
            yield claim
