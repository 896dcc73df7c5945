"""The notes: everything that nodes tell each other besides the messages of their spec.

A note is a MessagePack array of its tag and its fields, and may be lost. A later release may add a type of note, or add
fields with defaults at the end of one, because the two releases meet in a rolling upgrade. Some notes are also stored
in the state file. `Wiring.handle_note` passes each to the parts that act on it.
"""

from typing import NamedTuple

import msgspec

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.register.entries import EncodedEntry

# The lease, by which at most one node acts as the leader at a time


class SessionId(NamedTuple):
    """The identity of a session, which is never reused."""

    owner: int
    """The number of the node that leads."""
    birth: int
    """The birth of that node's state file. Only a process that holds this file can know that the session has ended."""
    serial: int


class Ask(msgspec.Struct, frozen=True, array_like=True, tag="lease ask"):
    """A leader's request for a promise of `duration` seconds. `sent_at` is on the leader's clock."""

    session: SessionId
    token: int
    sent_at: float
    duration: float
    letter: int = 0
    """The number of the protocol message that has to be acknowledged first."""


class Grant(msgspec.Struct, frozen=True, array_like=True, tag="lease grant"):
    """The answer to an `Ask`, whose fields it repeats."""

    session: SessionId
    sent_at: float
    duration: float


class Release(msgspec.Struct, frozen=True, array_like=True, tag="lease release"):
    """A leader's notice that a session and its blocks have ended."""

    session: SessionId


class Extension(msgspec.Struct, frozen=True, array_like=True, tag="lease extension"):
    """A leader's notice that a block of a session that has ended is still running."""

    session: SessionId


class Inquiry(msgspec.Struct, frozen=True, array_like=True, tag="lease inquiry"):
    """A grantor's request for a release, in case that was lost or the session's leader has restarted."""

    session: SessionId


class ModeNote(msgspec.Struct, frozen=True, array_like=True, tag="exclusive"):
    """A node's announcement of whether it acts only with grants, and whether the setting `exclusive` decided that."""

    enabled: bool
    configured: bool


# The detection of a lost or outdated state


class States(msgspec.Struct, frozen=True, array_like=True, tag="states"):
    """The births that a node stores and sends to its peers."""

    birth: int | None
    """The birth of its own state, in nanoseconds since the Unix epoch. None if losing the state is harmless."""
    met: tuple[tuple[str, int, int], ...] = ()
    """The process type, number and birth of each known node."""
    confirmed: tuple[tuple[str, int], ...] = ()
    """The nodes whose births were established by rejoining, so that hearsay does not change them. Only stored."""


History = tuple[tuple[int, int], ...]
"""The latest runs that wrote to a state, oldest first, each with the age at which it opened the state."""


def _find_writer(history: History, age: int) -> int | None:
    return next((run for run, opened in reversed(history) if opened < age), None)


class Age(msgspec.Struct, frozen=True, array_like=True, tag="age"):
    """A note that gives the age of a node's state, both when the current run opened it and now."""

    birth: int
    run: int
    opened: int
    now: int
    history: History = ()

    def find_last_writer(self) -> int | None:
        """Return the run that brought the state to the age `now`, if that is known."""
        return self.run if self.now > self.opened else _find_writer(self.history, self.now)


class RollbackNote(msgspec.Struct, frozen=True, array_like=True, tag="older"):
    """A note that reports a rollback: the state of node `of` had previously reached `age` in the run `writer`."""

    of: Name
    birth: int
    age: int
    writer: int | None = None

    def applies_to(self, opened: int, history: History) -> bool:
        """Return whether a state that was opened at the age `opened` lacks the reported write."""
        has_diverged = self.writer is not None and _find_writer(history, self.age) not in (None, self.writer)
        return opened < self.age or has_diverged


# The first start of a cluster, and rejoining it


class Founding(msgspec.Struct, frozen=True, array_like=True):
    """The births of the states that were all empty at one instant, and a number that all fencing tokens exceed."""

    births: tuple[tuple[Name, int], ...]
    floor: int = 0


class Query(msgspec.Struct, frozen=True, array_like=True, tag="bootstrap query"):
    """A request for a `Report`."""

    nonce: int
    keeps_floor: bool = False
    """False from 0.10.0, which would found most clusters without their floor or their offset."""


class Report(msgspec.Struct, frozen=True, array_like=True, tag="bootstrap report"):
    """The reply to a `Query`, which a node also sends unasked once it takes part.

    A state is empty until its node founds the cluster or stores a promise. An empty one's `founding` is a proposal.
    """

    echo: int
    birth: int
    is_empty: bool
    founding: Founding | None = None
    needs_command: bool = False
    time: int | None = None
    """The sender's time of day, in microseconds since the Unix epoch. 0.10.0 sends none of the fields from here on."""
    floor: int | None = 0
    """The term to which the running cluster has raised its members, or None if the sender does not know it."""
    grants_locks: bool = False
    offset: int | None = None
    """What the cluster adds to the spec's tokens if there is no term to raise, or None if the sender cannot tell."""


class Question(msgspec.Struct, frozen=True, array_like=True, tag="rejoin question"):
    """A rejoining node's request for a term. `echo` is the last nonce that it has seen from the receiver."""

    birth: int
    nonce: int
    echo: int
    round: int


class Answer(msgspec.Struct, frozen=True, array_like=True, tag="rejoin answer"):
    """The reply to a `Question`. Without a term, it only supplies the nonce that the asker has to echo."""

    birth: int
    nonce: int
    echo: int
    asker_birth: int
    round: int
    term: int | None = None
    promise: float = 0.0
    """The seconds for which the sender, as a leader, asks the lease layer of its peers to promise."""
    entry: EncodedEntry | None = None
    """The sender's entry, if its spec has a register."""


# The members, their addresses and their settings


class ChangeRequest(msgspec.Struct, frozen=True, array_like=True, tag="wish"):
    """A request for a membership change, which is sent to all peers."""

    number: int
    stays: bool
    """True to add the member, and False to remove it."""


class ChangeConfirmation(msgspec.Struct, frozen=True, array_like=True, tag="granted"):
    """The leader's confirmation that a change has been made and that a quorum knows of it."""

    number: int
    stays: bool


class Departures(msgspec.Struct, frozen=True, array_like=True, tag="departures"):
    """What the nodes store and gossip about those that leave, by number. Only `removed` can shrink."""

    requested: frozenset[int] = frozenset()
    """The nodes whose removal was requested while they were members."""
    removed: frozenset[int] = frozenset()
    """Those of them whose removal a quorum has acknowledged, and that have not returned."""
    replacements: frozenset[tuple[int, int]] = frozenset()
    """The old and the new node of each replacement that was begun."""
    founder_addresses: frozenset[tuple[int, str]] = frozenset()
    """The last addresses of the founders that have left."""
    generations: frozenset[tuple[int, int]] = frozenset()
    """The generations above 0 that each node has had."""

    def find_generation(self, number: int) -> int:
        return max((generation for node, generation in self.generations if node == number), default=0)

    def merge(self, news: Departures) -> Departures:
        """Return what follows from both. The latest generation of a node decides whether it is removed."""
        pairs = zip(msgspec.structs.astuple(self), msgspec.structs.astuple(news), strict=True)
        merged = Departures(*(old | new for old, new in pairs))
        departed = merged.removed | {number for number, _ in merged.generations}
        removed = frozenset(number for number in departed if merged.find_generation(number) % 2 == 0)
        return msgspec.structs.replace(merged, removed=removed)


class Probe(msgspec.Struct, frozen=True, array_like=True, tag="probe"):
    """A note that shows that its sender runs, and may ask its receivers to do the same."""

    sender: int
    wants_reply: bool


class MemberAddress(msgspec.Struct, frozen=True, array_like=True):
    """A member's address as of `since`, in nanoseconds since the Unix epoch. None if the member has left."""

    kind: str
    number: int
    address: str | None
    since: int
    host_name: str = ""


class AddressBook(msgspec.Struct, frozen=True, array_like=True, tag="places"):
    """The addresses that a node stores and sends to its peers."""

    known: tuple[MemberAddress, ...]


class FounderAddresses(msgspec.Struct, frozen=True, array_like=True, tag="founder addresses"):
    """The configured addresses of the founders that are in no `AddressBook`, by number.

    They only fill gaps, and are not stored, because each host may have its own route to a founder.
    """

    addresses: dict[int, str]


class ConfigNote(msgspec.Struct, frozen=True, array_like=True, tag="runs"):
    """The note that a node sends about itself on each new connection."""

    run: int
    """A random ID that is chosen when the process starts."""
    timers: tuple[tuple[str, float, float], ...] = ()
    """The name of each timer, with its shortest and longest duration in seconds."""
    longest_lease: float | None = None
    """The setting `longest-lease` in seconds, if the node may grant locks. Releases before 0.10.0 ignore it."""


# Who leads, and who could


class LeaderNote(msgspec.Struct, frozen=True, array_like=True, tag="leads"):
    """A node's announcement of its own leadership."""

    token: int | None
    """None if the node is no longer leader."""
    seconds: float
    """How long this has been the case."""
    why: str


class FollowerNote(msgspec.Struct, frozen=True, array_like=True, tag="follows"):
    """A relayed announcement from a node that hears the leader directly."""

    leader: tuple[str, int]
    token: int
    seconds: float
    why: str


class MoveRequest(msgspec.Struct, frozen=True, array_like=True, tag="move leader"):
    """A request to the leader with `token` to hand over to the node with `number`."""

    number: int
    token: int


class HandoverNote(msgspec.Struct, frozen=True, array_like=True, tag="handed over"):
    """The sender's last message ended its leadership, and went only to the receiver."""


class RefusalNote(msgspec.Struct, frozen=True, array_like=True, tag="hand-over refused"):
    """The sender has not taken over from `leader`, so no election is under way."""

    leader: int


class WithdrawalNote(msgspec.Struct, frozen=True, array_like=True, tag="withdrawal"):
    """Whether the sender stays out of leadership. A peer that never sends this counts as healthy."""

    is_withdrawn: bool


class HealthQuery(msgspec.Struct, frozen=True, array_like=True, tag="health query"):
    """A question to all peers from a node with an overdue block."""


class HealthReport(msgspec.Struct, frozen=True, array_like=True, tag="health report"):
    """The answer of a peer that could lead, as far as its runtime knows. Other peers do not answer."""


LeaseNote = Ask | Grant | Release | Extension | Inquiry
ClusterNote = States | Age | RollbackNote | Query | Report | Question | Answer | Departures
MembershipNote = ChangeRequest | ChangeConfirmation | Probe | AddressBook | FounderAddresses
LeadershipNote = LeaderNote | FollowerNote | MoveRequest | HandoverNote | RefusalNote
HealthNote = WithdrawalNote | HealthQuery | HealthReport
Note = LeaseNote | ModeNote | ClusterNote | MembershipNote | ConfigNote | LeadershipNote | HealthNote

_DECODER = msgspec.msgpack.Decoder(Note)


def decode_note(text: bytes) -> Note:
    """Return the note with this encoding. Raises ValueError if it is damaged, or of a type that a later release has."""
    try:
        note: Note = _DECODER.decode(text)
    except msgspec.MsgspecError as problem:  # In msgspec 0.19, this is no `ValueError`.
        raise ValueError(f"the note cannot be decoded: {problem}") from None
    return note
