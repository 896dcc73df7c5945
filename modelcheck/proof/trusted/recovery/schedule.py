"""The data of a recovery proof, and the specs and properties that such a proof supports."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from math import prod
from typing import Literal

from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import (
    Handler,
    Network,
    OnAction,
    OnInput,
    OnMessage,
    OnTimeout,
    Property,
    PropertyKind,
    Protocol,
)
from oneleader.spec.types import BoolType, EnumType, IntType, Type, Value

EventKind = Literal["timeout", "action", "deliver", "input"]
Event = tuple[EventKind, str]
"""A kind of step, and the name of its timer, action or message, or the text of a call such as `drain(false)`."""

CAN_ELECT = "quorum-can-elect"
"""The goal that a survivor leads with a token greater than every earlier one. No property can have this name."""
CAN_ELECT_OR_HAS_LEADER = "quorum-can-elect-or-has-leader"
"""The weaker goal that also accepts a survivor that already leads with the greatest token."""
ELECTION_GOALS = (CAN_ELECT, CAN_ELECT_OR_HAS_LEADER)
WITH_INPUTS = "-with-"
"""Separates a goal from the inputs that its schedules may call. Such a goal has a name of its own, as in
`quorum-can-elect-with-resume`, so that nothing can mistake it for the unconditional one."""
MAX_CALLS = 8
"""The most combinations of arguments that an input may have, for schedules to call it."""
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


type Schedule = tuple[Round, ...]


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

    `goal` is the name of a `recovers` property or one of `ELECTION_GOALS`, possibly `WITH_INPUTS`. `strategies` has an
    entry for each group of survivors, in the order of `obligation.list_sides`.
    """

    goal: str
    size: int | None
    strategies: tuple[Strategy, ...]


def name_goal(goal: str, inputs: Collection[str]) -> str:
    """Return the name of the goal whose schedules may call these inputs."""
    return goal + WITH_INPUTS + "-".join(sorted(inputs)) if inputs else goal


def split_goal(name: str) -> tuple[str, tuple[str, ...]]:
    """Return the arguments from which `name_goal` makes a name."""
    goal, separator, inputs = name.partition(WITH_INPUTS)
    return goal, tuple(inputs.split("-")) if separator else ()


def list_calls(protocol: Protocol) -> dict[Event, tuple[OnInput, tuple[Value, ...]]]:
    """Return the input and the arguments of each call that a schedule can make. No argument may name a process."""
    calls: dict[Event, tuple[OnInput, tuple[Value, ...]]] = {}
    for handler in protocol.handlers:
        if isinstance(event := handler.event, OnInput) and not handler.choices:
            domains = [_list_arguments(parameter.type) for parameter in event.parameters]
            for arguments in product(*domains) if 0 < prod(map(len, domains)) <= MAX_CALLS else ():
                texts = (str(value).lower() if isinstance(value, bool) else str(value) for value in arguments)
                calls["input", f"{event.name}({', '.join(texts)})"] = event, arguments
    return calls


def list_callable_inputs(protocol: Protocol) -> list[str]:
    return list(dict.fromkeys(event.name for event, _ in list_calls(protocol).values()))


def _list_arguments(type_: Type) -> Sequence[Value]:
    if isinstance(type_, IntType):
        return range(type_.low, type_.high + 1)
    if isinstance(type_, EnumType):
        return type_.values
    return (False, True) if isinstance(type_, BoolType) else ()


def event_of(handler: Handler) -> Event | None:
    """Return the event by which a schedule runs a handler, or None for `on start` and for an input."""
    if isinstance(handler.event, OnTimeout):
        return "timeout", handler.event.timer
    if isinstance(handler.event, OnMessage):
        return "deliver", handler.event.message
    return ("action", handler.event.name) if isinstance(handler.event, OnAction) else None


def list_events(protocol: Protocol, inputs: Collection[str] = ()) -> tuple[Event, ...]:
    """Return the events that a schedule can use. Their handlers must be deterministic, so none may use `choose`."""
    choosing = {event_of(handler) for handler in protocol.handlers if handler.choices}
    events = dict.fromkeys(map(event_of, protocol.handlers))
    calls = (call for call, (event, _) in list_calls(protocol).items() if event.name in inputs)
    return *(event for event in events if event is not None and event not in choosing), *calls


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
