"""What the runtime knows of an emitted protocol: a kind of process as plain functions, from which a node is made."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Generic, NamedTuple, TypeVar

from oneleader.runtime.steps import Step

StateT = TypeVar("StateT")
MessageT = TypeVar("MessageT")

Everyone = Mapping[str, frozenset[int]]
"""The numbers of all processes, by their kind."""

Spontaneous = Callable[..., "Step[StateT, MessageT] | None"]


class Name(NamedTuple):
    """A process: its kind, and its number within that, from 0."""

    kind: str
    number: int

    def __str__(self) -> str:
        """As specs and traces count: from 1."""
        return f"{self.kind}{self.number + 1}"


@dataclass(frozen=True)
class Timer:
    """How long a timer runs, in seconds: a duration between the two is drawn at each reset."""

    name: str
    shortest: float
    longest: float


@dataclass(frozen=True)
class Confirmation:
    """What a leader has to have heard lately to know that it leads: a message from a quorum, in answer to what it sent
    less than the shortest duration of a timer ago."""

    message: str
    within: str
    is_quorum: Callable[[Everyone, frozenset[int]], bool] | None = None
    """Of the processes of the leader's kind, the leader among them."""
    own_quorum: Callable[[Everyone, frozenset[int], Any], bool] | None = None
    """The same, where it hangs on the state of the process that asks."""

    def holds(self, everyone: Everyone, some: frozenset[int], state: object) -> bool:
        """Whether some processes are a quorum to one in this state."""
        if self.own_quorum is not None:
            return self.own_quorum(everyone, some, state)
        return self.is_quorum is not None and self.is_quorum(everyone, some)


Accepted = tuple[type[bool] | range | frozenset[str] | str | None, ...]
"""What an argument of an input may be, one of these: true or false, a number in a range, one of some words, the number
of a process of a kind, or None."""

Named = str | tuple[str, str | None]
"""Which processes a variable names, by their kind; of a map, which are its keys, and which its entries, if any."""


@dataclass(frozen=True)
class Predecessor:
    """Another spec whose place the one of a process takes, in one cluster and on one disk."""

    protocol: str
    spec_names: tuple[str, ...]
    """What its meaning is called, as of `Process`."""
    messages: tuple[str, ...]
    """All that its processes know, by name."""
    side_by_side: bool
    """Whether it was checked that processes of both may run at one time; else all have to be stopped between the
    two."""
    kept_type: type[Any]
    """What is on the disk of one of its processes, as far as that is the protocol's; and `me` and `everyone`."""
    at_first: Callable[[int, Everyone], Any]
    """That of one that was never there before: `(me, everyone)`."""
    taken: Callable[[Any], Mapping[str, Any]]
    """The durable variables of the process that takes its place."""
    founded_anew: bool = False
    """Whether its members were fixed, and are the founders of a cluster whose members change."""


@dataclass(frozen=True)
class Process(Generic[StateT, MessageT]):
    """A kind of process. Its functions are pure; `me` is the number of the process within its kind.

    `initial` is the state of a process that was never there before, `restarted` what a crash leaves of one. `start` is
    the first step from either. `receive` is given the sender's number within its kind. Where no handler takes an event,
    the state is the same but for a timer that has fired."""

    protocol: str
    kind: str
    spec_sha256: str
    """Of the spec's text."""
    kinds: tuple[str, ...]
    """All kinds of process of the protocol."""
    initial: Callable[[Everyone], StateT]
    state_type: type[StateT]
    message_types: Mapping[str, type[Any]]
    """All messages of the protocol, by name."""
    receives: Mapping[str, str]
    """The messages that it receives, each with the kind of process that sends it."""
    durable: tuple[str, ...]
    names: Mapping[str, Named]
    """The variables with names of processes in them, which are numbers within their kind there."""
    timers: Mapping[str, Timer]
    restarted: Callable[[Everyone, StateT], StateT]
    start: Callable[[int, Everyone, StateT], Step[StateT, MessageT]]
    receive: Callable[[int, Everyone, StateT, int, MessageT], Step[StateT, MessageT]]
    timeout: Callable[[int, Everyone, StateT, str], Step[StateT, MessageT]]
    leader: Callable[[int, Everyone, StateT], int | None]
    """The token with which a process leads in a state."""
    confirmation: Confirmation | None = None
    until: str | None = None
    """The timer that says until when a leader knows that it leads: it does not when that is due or is not armed,
    whether or not the process has come to take that step."""
    counts_from: tuple[str, ...] = ()
    """The timers that the one of `until` counts from, where it is not reset to now: they may take as long."""
    timed: bool = False
    """Whether what was checked rests on how long timers take: then none runs out early, whoever has died."""
    founders: str | None = None
    """The variable that says who is a member, and begins with who founds the cluster; None where members are fixed."""
    restarts: bool = False
    """Whether its spec lets it crash and start anew at any moment."""
    loses_disks: bool = False
    """Whether its spec lets it lose what is durable, too."""
    inputs: Mapping[str, Spontaneous[StateT, MessageT]] = field(default_factory=dict)
    """What the application may ask for: `(me, everyone, state, *arguments)`; None where it may not be asked now."""
    arguments: Mapping[str, tuple[Accepted, ...]] = field(default_factory=dict)
    """What the arguments of inputs may be; an input that is not here has none."""
    actions: Mapping[str, Spontaneous[StateT, MessageT]] = field(default_factory=dict)
    """What a process may do of its own accord; None where it may not now."""
    spec_names: tuple[str, ...] = ()
    """What the meaning of its spec is called: its identity, and then hashes of texts with this meaning, which older
    nodes and files call it by. Empty in modules that were emitted before there were identities."""

    predecessor: Predecessor | None = None

    @property
    def spec(self) -> tuple[str, ...]:
        """The names of its spec, of which there is one at least. Two specs that share one mean the same."""
        return self.spec_names or (self.spec_sha256,)
