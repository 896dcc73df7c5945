"""The variables of the package templates. Any code in them is already formatted as text."""

from collections.abc import Mapping
from dataclasses import field

from oneleader.codegen.python.functions import Function
from oneleader.spec.immutable import immutable


@immutable
class Variable:
    """A field of a class, with its type and its optional initial value."""

    name: str
    type: str
    initial: str = ""
    is_durable: bool = False
    is_given: bool = False


@immutable
class MessageClass:
    """The class for a message. `declared` is its declaration in the spec, which is on line `line`."""

    name: str
    tag: str
    declared: str
    line: int
    sender: str
    receiver: str
    fields: tuple[Variable, ...]


@immutable
class MessagesModule:
    """The variables of the template for the messages module."""

    about: str
    spec: str
    sha256: str
    spec_names: tuple[str, ...]
    protocol: str
    kinds: tuple[str, ...]
    enums: Mapping[str, str]
    messages: tuple[MessageClass, ...]
    classes: Mapping[str, str]
    """Maps each message of the spec to its class name."""


@immutable
class EntryPoint:
    """The entry point for an input or action. `calls` tries the handlers until one accepts the event."""

    name: str
    parameters: tuple[str, ...]
    calls: str
    about: str


@immutable
class RuntimeSupport:
    """What was proved about a spec for the runtime's own protocols. By default, nothing.

    Attributes:
        unmet: The lease layer's obligation that was not proved, or an empty string.
        rejoining: The variables for the term and the vote, if a node may rejoin after it has lost its disk.
        term: The variable that holds the term, if a node may answer an old heartbeat with the acknowledgement.
        largest_leased: The most nodes for which one leader at a time is proved, or None for any number.
        largest_rejoining: The same for rejoining.
        skipping: The variables for the term and the vote, if the members change and a node may skip terms.
        restored: The declared variables whose values must be confirmed before a node rejoins.
        raised: The term and its copies, if a node may skip terms although no variable is proved to hold its vote.
        shifts_terms: Whether the election is the same from any first term, if only the term and its copies are raised.
        orders_terms: Whether other variables hold terms too, but terms are only compared and have constants added.
        scope: The fields of the runtime's `PackageScope`, or none if the package is not for deployment.
    """

    unmet: str = "the spec meets the obligations of leader leases"
    rejoining: tuple[str, str] | None = None
    term: str = ""
    largest_leased: int | None = None
    largest_rejoining: int | None = None
    skipping: tuple[str, str] | None = None
    restored: tuple[str, ...] = ()
    raised: tuple[str, ...] = ()
    shifts_terms: bool = False
    orders_terms: bool = False
    scope: Mapping[str, object] = field(default_factory=dict, hash=False)


UNCHECKED = RuntimeSupport()


@immutable
class LeaderCondition:
    """The condition under which a process leads, its fencing token, and how its leadership is confirmed."""

    condition: str
    token: str
    until: str | None
    counts_from: tuple[str, ...]
    other_timers: tuple[str, ...]
    confirmation: Confirmation | None


@immutable
class Confirmation:
    """Leadership is confirmed if a set that satisfies `quorum` replies with `message` within the timer `within`."""

    message: str
    within: str
    quorum: str
    is_own: bool
    """Whether the quorum depends on the leader's state."""


@immutable
class AssumedCondition:
    """An `assume` declaration, with its condition in Python."""

    name: str
    condition: str


@immutable
class Tables:
    """The entries of `PROCESS` for each message, variable, timer, input and action."""

    receives: Mapping[str, str]
    names: Mapping[str, str]
    timers: Mapping[str, str]
    indexed_timers: Mapping[str, str]
    given: Mapping[str, str]
    assumptions: Mapping[str, str]
    arguments: Mapping[str, str]
    parameters: Mapping[str, str]
    outputs: tuple[str, ...]
    inputs: Mapping[str, str]
    actions: Mapping[str, str]


@immutable
class KindModule:
    """The variables of the template for a process type's module."""

    about: str
    spec: str
    runtime: str
    kind: str
    imported: tuple[str, ...]
    """The names imported from the messages module."""
    variables: tuple[Variable, ...]
    asks_everyone: bool
    """Whether the initial state depends on the set of processes."""
    founders: str
    """The variable that starts as the set of initial members, or an empty string if there is none."""
    helpers: tuple[Function, ...]
    handlers: tuple[Function, ...]
    start: str
    """An expression that tries the start handlers in order. `received` and `timeouts` hold similar ones."""
    received: Mapping[str, str]
    timeouts: Mapping[str, str]
    asked: tuple[EntryPoint, ...]
    leading: LeaderCondition | None
    assumptions: tuple[AssumedCondition, ...]
    tables: Tables
    is_timed: bool
    checked_timers: tuple[str, ...]
    may_overlap: bool
    may_restart: bool
    may_lose_disk: bool
    follows: bool
    """Whether the spec replaces another one."""
    unmet: str
    """The literal for `RuntimeSupport.unmet`, or an empty string if all obligations are met."""
    rejoining: tuple[str, ...]
    skipping: tuple[str, ...]
    restored: tuple[str, ...]
    """The source of each entry of `Rejoining.restored`."""
    optional: tuple[str, ...]
    """The source of each entry of `Rejoining.optional`."""
    supplied: tuple[str, ...]
    """The source of each entry of `Rejoining.supplied`."""
    raised: tuple[str, ...]
    term: str
    """The attribute for `RuntimeSupport.term`, or an empty string."""
    scope: tuple[str, ...]
    """The source of each argument of `PackageScope`."""
    support: RuntimeSupport
