"""The interface between generated code and the runtime: a process type described by pure functions."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from oneleader.runtime.protocol.scope import PackageScope
from oneleader.runtime.protocol.steps import Step

Everyone = Mapping[str, frozenset[int]]
"""The numbers of all processes, by process type."""

type Spontaneous[StateT, MessageT] = Callable[..., Step[StateT, MessageT] | None]


class Name(NamedTuple):
    """The identity of a process: its type, and its zero-based number within that type."""

    kind: str
    number: int

    def __str__(self) -> str:
        """Format the name as specs and traces do, counting from 1."""
        return f"{self.kind}{self.number + 1}"


class ConfiguredEveryone(dict[str, frozenset[int]]):
    """An `Everyone` that also has the value of each `given` constant for each process."""

    def __init__(self, numbers: Everyone, given: Mapping[str, Mapping[Name, bool | int | str]]) -> None:
        super().__init__(numbers)
        self.given = given


def given_to(everyone: Everyone, kind: str, constant: str, number: int) -> Any:
    """Return the value of a `given` constant for any process, as `quorum` and the assumptions read it."""
    if not isinstance(everyone, ConfiguredEveryone):
        raise TypeError(f"the spec reads `{constant}` of every {kind}, so `everyone` must be a ConfiguredEveryone")
    return everyone.given[constant][Name(kind, number)]


@dataclass(frozen=True)
class Timer:
    """The range of a timer's duration, in seconds. Each reset picks a random duration from it."""

    name: str
    shortest: float
    longest: float


@dataclass(frozen=True)
class Confirmation:
    """The condition under which leadership is confirmed (the leader lease).

    A quorum must have replied with `message` to something that the leader sent less than the shortest duration of the
    timer `within` ago.
    """

    message: str
    within: str
    is_quorum: Callable[[Everyone, frozenset[int]], bool] | None = None
    """Tests whether a set of processes of the leader's type, including the leader, is a quorum."""
    own_quorum: Callable[[Everyone, frozenset[int], Any], bool] | None = None
    """Like `is_quorum`, for quorums that depend on the state of the process that asks."""
    unmet: str = ""
    """The lease layer's obligation that was not proved for the spec, if there is one."""
    term: str | None = None
    """The variable that holds the term, if `message` can also refuse a leader with a lower token."""
    largest_size: int | None = None
    """The most nodes for which the lease layer's obligations were proved, or None for any number."""

    def find_unmet(self, size: int) -> str:
        """Return what is not proved for a cluster of `size` nodes, or an empty string."""
        if self.unmet or self.largest_size is None or size <= self.largest_size:
            return self.unmet
        return f"the spec is safe for {size} nodes (the proof covers up to {self.largest_size})"

    def read_lowest_token(self, state: object) -> int:
        """Return the lowest token that a process in `state` acknowledges, rather than refuses, with `message`."""
        return 0 if self.term is None else getattr(state, self.term)

    def holds(self, everyone: Everyone, some: frozenset[int], state: object) -> bool:
        """Return whether the processes in `some` are a quorum for a process in `state`."""
        if self.own_quorum is not None:
            return self.own_quorum(everyone, some, state)
        return self.is_quorum is not None and self.is_quorum(everyone, some)


@dataclass(frozen=True)
class Rejoining:
    """The durable variables of a spec whose nodes can rejoin after a lost disk.

    A node rejoins with the highest term that its peers report, and with a vote for itself, so that it abstains. Any
    other durable variable keeps the value from its backup, or else the initial one, unless it is `restored`.
    """

    term: str
    vote: str | None = None
    """None only in `Process.skipping`, if no variable is proved to hold the vote."""
    largest_size: int | None = None
    """The most nodes for which rejoining was proved, or None for any number."""
    restored: Mapping[str, range | None] = field(default_factory=dict)
    """The variables whose values must be confirmed before the node rejoins, each with the range of its numbers."""
    copies: tuple[str, ...] = ()
    """The variables that must stay equal to the term."""
    optional: tuple[str, ...] = ()
    """The `restored` variables that only properties read, so that a confirmation may omit them."""
    supplied: Mapping[str, tuple[range | None, Sequence[str]]] = field(default_factory=dict)
    """The variables that only inputs assign, if none is `restored`, each with its range and those inputs."""

    def list_requested(self) -> tuple[str, ...]:
        """Return the variables to ask for. If all are optional, those are named, because none would mean no wait."""
        return tuple(name for name in self.restored if name not in self.optional) or self.optional

    def covers(self, size: int) -> bool:
        """Return whether the nodes of a cluster of this size may rejoin."""
        return self.largest_size is None or size <= self.largest_size


Accepted = tuple[type[bool] | range | frozenset[str] | str | tuple[str, str] | None, ...]
"""The allowed values of an input's argument.

Each alternative is `bool`, a range of integers, a set of words, the name of a process type (whose process numbers are
allowed), the pair of "set" and a process type (for a frozenset of such numbers), or None.
"""

Named = str | tuple[str, str | None]
"""The process type that a variable refers to. For a map, the type of its keys and that of its values, if any."""


@dataclass(frozen=True)
class Given:
    """The values that a `given` constant may have, and whether they must differ between processes."""

    values: type[bool] | range | frozenset[str]
    distinct: bool = False


@dataclass(frozen=True)
class Predecessor:
    """An earlier spec that this process's spec replaces, in the same cluster and with the same state files."""

    protocol: str
    spec_names: tuple[str, ...]
    """The identifiers of the earlier spec, as in `Process.spec_names`."""
    messages: tuple[str, ...]
    """The names of all its messages."""
    side_by_side: bool
    """Whether running both specs at once was verified. If not, the upgrade needs a full-cluster restart."""
    kept_type: type[Any]
    """The type that holds the durable variables of one of its processes, along with `me` and `everyone`."""
    at_first: Callable[[int, Everyone], Any]
    """Returns the `kept_type` value of a brand-new process, given `(me, everyone)`."""
    taken: Callable[[Any], Mapping[str, Any]]
    """Converts a `kept_type` value to the durable variables of the replacing process."""
    founded_anew: bool = False
    """Whether its fixed members become the initial members of a cluster with dynamic membership."""
    constants: tuple[str, ...] = ()
    """The `given` constants of its process. `at_first` leaves placeholders in them for `bind_old_constants`."""


@dataclass(frozen=True)
class Process[StateT, MessageT]:
    """A process type. Its functions are pure, and `me` is the number of the process within its type.

    `initial` returns the state of a brand-new process, and `restarted` the state that survives a crash. `start` is the
    first step from either. `receive` gets the sender's number within its type. If no handler matches an event, the
    state is unchanged, except that a timer that fired is disarmed.
    """

    protocol: str
    kind: str
    spec_sha256: str
    """The hash of the spec's source text."""
    kinds: tuple[str, ...]
    """All process types of the protocol."""
    initial: Callable[[Everyone], StateT]
    state_type: type[StateT]
    message_types: Mapping[str, type[Any]]
    """All messages of the protocol, by name."""
    receives: Mapping[str, str]
    """The messages that it receives, each with the process type that sends it."""
    durable: tuple[str, ...]
    names: Mapping[str, Named]
    """The variables that refer to processes, which they store as numbers within a process type."""
    timers: Mapping[str, Timer]
    restarted: Callable[[Everyone, StateT], StateT]
    start: Callable[[int, Everyone, StateT], Step[StateT, MessageT]]
    receive: Callable[[int, Everyone, StateT, int, MessageT], Step[StateT, MessageT]]
    timeout: Callable[[int, Everyone, StateT, str], Step[StateT, MessageT]]
    leader: Callable[[int, Everyone, StateT], int | None]
    """Returns the fencing token if the process is leader in the given state, otherwise None."""
    confirmation: Confirmation | None = None
    until: str | None = None
    """The timer that bounds confirmed leadership.

    Leadership is unconfirmed if this timer is due or not armed, even before the process has taken the timeout step.
    """
    counts_from: tuple[str, ...] = ()
    """The timers that the `until` timer counts from when it is not reset to the current time. They may run as long."""
    timed: bool = False
    """Whether the verified properties depend on timer durations. If so, no timer expires early, even if a peer dies."""
    founders: str | None = None
    """The variable that holds the current members, starting with the initial ones. None if membership is fixed."""
    restarts: bool = False
    """Whether the spec lets the process crash and restart at any moment."""
    loses_disks: bool = False
    """Whether the spec also lets it lose its durable state."""
    inputs: Mapping[str, Spontaneous[StateT, MessageT]] = field(default_factory=dict)
    """The steps that the application may request: `(me, everyone, state, *arguments)`.

    Each returns None if disabled.
    """
    arguments: Mapping[str, tuple[Accepted, ...]] = field(default_factory=dict)
    """The allowed arguments of each input. An input that is not listed takes none."""
    actions: Mapping[str, Spontaneous[StateT, MessageT]] = field(default_factory=dict)
    """The steps that a process may take spontaneously. Each returns None if it is disabled."""
    spec_names: tuple[str, ...] = ()
    """The identifiers of the spec: its semantic identity, followed by hashes of equivalent source texts.

    An old state file identifies its spec by one of the hashes.
    """

    predecessor: Predecessor | None = None
    given: Mapping[str, Given] = field(default_factory=dict)
    """The variables that are configured constants. `initial` leaves placeholders in them for `bind_given`."""
    assumptions: Mapping[str, str] = field(default_factory=dict)
    """The text of each of the spec's `assume` declarations, by name."""
    meets_assumption: Callable[[Everyone, str], bool] | None = None
    """Tests whether a cluster satisfies the assumption with this name."""
    rejoining: Rejoining | None = None
    """How a node rebuilds its durable state. None if the spec does not meet the assumptions of rejoining."""
    other_timers: tuple[str, ...] = ()
    """The timers that neither measure nor renew the leader's lease, and may therefore have any duration."""
    skipping: Rejoining | None = None
    """The variables that `tokens-above` sets, in a spec whose nodes never rejoin."""
    parameters: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The names of the parameters of each input that has any."""
    outputs: tuple[str, ...] = ()
    """The variables that the application reads."""
    shifts_terms: bool = False
    """Whether the election is the same from any first term, if only the term and its copies are raised."""
    orders_terms: bool = False
    """Whether other variables hold terms too, but the spec only compares terms and adds constants to them."""
    may_overlap: bool = False
    """Whether the spec accepts two leaders at once."""
    checked_timers: tuple[str, ...] = ()
    """The timers of a `timed` spec on whose durations its properties may depend."""
    scope: PackageScope | None = None
    """The clusters in which it may run. None if it was generated for a simulation or a test, and not for deployment."""
    indexed_timers: Mapping[str, str] = field(default_factory=dict)
    """The timers that have one element for each process of a type, with that type."""

    def expand_timers(self, everyone: Everyone) -> Process[StateT, MessageT]:
        """Return the process with a timer for each element of an indexed timer, such as `session[0]`."""
        timers = {name: timer for name, timer in self.timers.items() if name not in self.indexed_timers}
        others = self.other_timers
        for name, kind in self.indexed_timers.items():
            elements = {f"{name}[{number}]": self.timers[name] for number in sorted(everyone[kind])}
            timers |= elements
            others += tuple(elements) * (name in others)
        return replace(self, timers=timers, other_timers=others, indexed_timers={}) if self.indexed_timers else self

    @property
    def spec(self) -> tuple[str, ...]:
        """The identifiers of the spec, at least one. Two specs that share an identifier are equivalent."""
        return self.spec_names or (self.spec_sha256,)
