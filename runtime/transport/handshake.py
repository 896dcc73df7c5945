"""The handshake in which two nodes identify themselves and check that they belong together, before any payload.

The dialling node sends `hello`, the other replies with `hello`, and the first finishes with `ready`. Either may instead
send `refuse` with a reason, and close. Each message is one MessagePack array in one frame. The first two entries of
`hello` and the first four of `refuse` are the same in every wire version, so that two versions can tell each other that
they differ.

Two nodes run the same spec if they share one of its identifiers (`Process.spec`).

A node whose spec may run alongside a predecessor (`ProtocolIdentity`) is at first rejected by the predecessor's nodes,
which do not know the new spec. It then presents itself as running the predecessor, which was verified to be safe, and
gives its real spec in `runs`. A node therefore also accepts a peer that declares itself compatible with the node's
spec. The cluster's identity includes the spec's `given` constants, so it changes with the spec that a node presents.

Nodes with fixed members must list the same ones. Host names are part of the cluster's identity, and other names follow
from the number of members.

Entries are identified by their positions, so a new one goes at the end, and none can be removed.

This module contains only values and pure functions, and no input makes them raise.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Annotated

import msgspec

from oneleader.runtime.base.version import RUNTIME_VERSION
from oneleader.runtime.persistence.storage import CONFIGURED_WITH, FOUNDED_BY
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.stats import Reason

WIRE_VERSION = 1
RELEASE = tuple(map(int, RUNTIME_VERSION.split(".")))
OLDEST_PEER_RELEASE = (0, 10, 0)
"""The previous release. A cluster can mix only that and this one."""
HANDSHAKE_BYTES = 4096
"""The maximum length of a frame before the other side has been identified."""
_MAX_QUOTED_CHARACTERS = 100
"""The maximum number of characters of the other side's text to quote, in replies and in the log."""

Natural = Annotated[int, msgspec.Meta(ge=0)]
Sizes = tuple[tuple[str, Natural], ...]
"""The number of members of each process type, in sorted order. Empty if the members can change, or are not known."""


class _Hello(msgspec.Struct, frozen=True, array_like=True, tag="hello"):
    version: int
    cluster: str
    protocol: str
    spec_sha256: str
    me: tuple[str, Natural]
    you: tuple[str, Natural]
    spec: tuple[str, ...] = ()
    """All identifiers of the spec."""
    notes: bool = True
    """Unused. It keeps its place because the fields are positional."""
    birth: int | None = None
    """The birth of the sender's state (see `runtime.cluster.rejoin.peer_registry`)."""
    met: int | None = None
    """The birth by which the sender knows the receiver's state."""
    runs: tuple[str, ...] = ()
    """The identifiers of the sender's real spec, if it presents itself as the receiver's."""
    layers: bool = True
    """Unused, like `notes`."""
    sizes: Sizes = ()
    is_restored: bool = False
    """Whether the sender may connect with an unknown birth, because its data is confirmed."""
    run: int = 0
    """See `Incarnation`."""
    release: tuple[Natural, ...] = ()
    """The sender's release. A sender without one is too old."""


class _AnyHello(msgspec.Struct, frozen=True, array_like=True, tag="hello"):
    version: int


class _Ready(msgspec.Struct, frozen=True, array_like=True, tag="ready"):
    pass


class Rival(msgspec.Struct, frozen=True, array_like=True):
    """The other side of a handshake, if it runs the same spec under the same cluster name, but with other members."""

    birth: int | None = None
    """The birth of its state. None if it refused while that state was empty."""
    met: int | None = None
    """The birth by which it knows the state of the node that it dialled."""
    size: int = 0
    """The number of its members, or 0 if it did not say."""


class _Refuse(msgspec.Struct, frozen=True, array_like=True, tag="refuse"):
    """The entries of a refusal that every wire version understands."""

    version: int
    reason: str
    detail: str


class _RefuseRival(_Refuse, frozen=True, array_like=True, tag="refuse"):
    """A refusal that describes its sender."""

    rival: Rival | None = None


class _RefuseRemoved(_RefuseRival, frozen=True, array_like=True, tag="refuse"):
    """A refusal that says whether its receiver was removed."""

    is_removed: bool = False
    generation: int = 0


_encode = msgspec.msgpack.Encoder().encode
_hello_decoder = msgspec.msgpack.Decoder(_Hello)
_rival_decoder = msgspec.msgpack.Decoder(_RefuseRemoved)
_message_decoder = msgspec.msgpack.Decoder(_AnyHello | _Ready | _Refuse)


@dataclass(frozen=True)
class ProtocolIdentity:
    """A protocol's name and the identifiers of its spec."""

    protocol: str
    spec: tuple[str, ...]
    cluster: str = ""
    """The cluster's identity under this spec, which includes its `given` constants. By default, `Terms.cluster`."""


@dataclass(frozen=True)
class Incarnation:
    """What tells two processes with one name apart."""

    run: int = 0
    """A random ID of the running node. It is never 0 after a handshake."""
    birth: int | None = None


@dataclass(frozen=True)
class Terms:
    """A node's identity, and the peers that it accepts."""

    cluster: str
    protocol: str
    spec: tuple[str, ...]
    me: Name
    peers: frozenset[Name]
    birth: int | None = None
    """The birth of this node's state."""
    known: Mapping[Name, int] = field(default_factory=dict)
    """The known births of the peers' states."""
    beside: ProtocolIdentity | None = None
    """A predecessor spec whose nodes this node also accepts."""
    accepts_rejoining: bool = False
    """Whether a peer with an unknown birth may connect, in order to rejoin."""
    sizes: Sizes = ()
    is_empty: bool = False
    """Whether this node has not stored any promise yet."""
    is_restored: bool = False
    """Whether this node's data is confirmed, in a spec that requires that for rejoining."""
    removed: Mapping[Name, int] = field(default_factory=dict)
    """The nodes that were removed from the cluster, with their generations (see `cluster.removals`)."""
    run: int = 1
    """See `Incarnation`."""

    @property
    def own(self) -> ProtocolIdentity:
        return ProtocolIdentity(self.protocol, self.spec)

    @property
    def ways(self) -> tuple[ProtocolIdentity, ...]:
        """The identities to try in turn when greeting a peer."""
        return (self.own,) if self.beside is None else (self.own, self.beside)


@dataclass(frozen=True)
class Refusal:
    """A failed handshake.

    `by_peer` is true if the other side rejected it. `claimed` is the peer that the other side claimed to be, if it got
    that far. `met` is as in `Handshake`.
    """

    reason: Reason
    detail: str
    by_peer: bool = False
    claimed: Name | None = None
    met: int | None = None
    rival: Rival | None = None
    is_removed: bool = False
    """Whether the side that was rejected has been removed from the cluster."""
    generation: int = 0
    """The generation of that removal."""


@dataclass(frozen=True)
class Handshake:
    """The state of a handshake in progress.

    `dialled` is the peer that this node dialled, or None for an incoming connection. `certified` holds the nodes named
    in the other side's certificate. It is None without TLS, in which case claimed names are trusted.
    """

    terms: Terms
    dialled: Name | None
    certified: frozenset[Name] | None
    claimed: Name | None = None
    tried: int = 0
    """How many of `Terms.ways` the dialled peer has already rejected."""
    met: int | None = None
    """The birth by which the other side knows this node's state, if it has sent one."""
    incarnation: Incarnation = Incarnation()


@dataclass(frozen=True)
class Turn:
    """One handshake step: the reply to send, if any, and the next state, the identified peer, or a refusal."""

    say: bytes | None
    then: Handshake | Name | Refusal
    beside: bool = False
    """Whether the dialled peer runs the predecessor spec in `Terms.beside`."""
    met: int | None = None
    """The birth by which the identified peer knows this node's state."""
    incarnation: Incarnation = Incarnation()


def opening(handshake: Handshake) -> bytes | None:
    """Return the opening message if this node dialled, otherwise None."""
    if handshake.dialled is None:
        return None
    ways = handshake.terms.ways
    return _encode_hello(handshake.terms, handshake.dialled, ways[handshake.tried % len(ways)])


def advance_handshake(handshake: Handshake, body: bytes) -> Turn:
    """Advance the handshake with the next frame from the other side."""
    message = _try_decode(_message_decoder, body)
    match message:
        case _Refuse():
            extended = _try_decode(_rival_decoder, body) if message.version == WIRE_VERSION else None
            return Turn(None, _build_peer_refusal(handshake, message, extended))
        case _AnyHello() if message.version != WIRE_VERSION:
            return _refuse(Reason.VERSION, f"wire version {message.version}, not {WIRE_VERSION}")
        case _AnyHello() if handshake.claimed is None:
            hello = _try_decode(_hello_decoder, body)
            if hello is None:
                return _refuse(Reason.MALFORMED, "invalid hello")
            return _handle_hello(handshake, hello)
        case _Ready() if handshake.claimed is not None:
            return Turn(None, handshake.claimed, met=handshake.met, incarnation=handshake.incarnation)
        case _:
            return _refuse(Reason.MALFORMED, "invalid handshake")


def _try_decode[Told](decoder: msgspec.msgpack.Decoder[Told], body: bytes) -> Told | None:
    try:
        return decoder.decode(body)
    except msgspec.MsgspecError, ValueError, RecursionError:  # invalid UTF-8, or deeply nested arrays
        return None


def _encode_hello(terms: Terms, to: Name, called: ProtocolIdentity) -> bytes:
    me, you = _pair(terms.me), _pair(to)
    hello = _Hello(
        WIRE_VERSION,
        called.cluster or terms.cluster,
        called.protocol,
        called.spec[-1],
        me,
        you,
        called.spec,
        birth=terms.birth,
        met=terms.known.get(to),
        runs=() if called == terms.own else terms.spec,
        sizes=terms.sizes,
        is_restored=terms.is_restored,
        run=terms.run,
        release=RELEASE,
    )
    return _encode(hello)


def _pair(name: Name) -> tuple[str, int]:
    return name.kind, name.number


def _handle_hello(handshake: Handshake, hello: _Hello) -> Turn:
    terms = handshake.terms
    sender = Name(*hello.me)
    to = Name(*hello.you)
    claimed = next((peer for peer in terms.peers if peer == sender), None)  # The peer may have a host name.
    # Both sides log the detail of a refusal, so it names the nodes instead of saying "this node".
    other = str(claimed or handshake.dialled or "the connecting node")
    if hello.release < OLDEST_PEER_RELEASE:
        oldest = ".".join(map(str, OLDEST_PEER_RELEASE))
        return _refuse(Reason.VERSION, f"{other} runs a release that is too old: upgrade it to {oldest} first", claimed)
    beside = terms.beside is not None and _runs_spec(hello, terms.beside)
    cluster = terms.cluster
    # A peer that really runs this node's spec must agree on all of its constants, however it presents itself.
    if beside and terms.beside is not None and not _claims_spec(hello, terms.own):
        cluster = terms.beside.cluster or cluster
    if hello.cluster != cluster:
        detail = _describe_other_cluster(other, hello.cluster, terms.me, cluster)
        # Under another spec, the difference may only be in its constants, and the peer will greet this node again.
        if _name_in(hello.cluster) == _name_in(cluster) and _claims_spec(hello, terms.own) and not hello.runs:
            return _refuse_rival(terms, hello, Reason.CLUSTER, detail, claimed)
        return _refuse(Reason.CLUSTER, detail, claimed)
    if not beside and not _runs_spec(hello, terms.own) and not _claims_spec(hello, terms.own):
        return _refuse_other_spec(terms, hello, other, claimed)
    if sender in terms.removed:
        detail = f"{next(name for name in terms.removed if name == sender)} was removed from the cluster"
        reply = _encode(
            _RefuseRemoved(
                WIRE_VERSION, Reason.STRANGER.value, detail, is_removed=True, generation=terms.removed[sender]
            )
        )
        return Turn(reply, Refusal(Reason.STRANGER, detail, is_removed=True))
    if claimed is None:
        detail = _describe_stranger(sender, terms.me)
        return _refuse_rival(terms, hello, Reason.STRANGER, detail) if terms.sizes else _refuse(Reason.STRANGER, detail)
    if to != terms.me:
        has_host_names = str(terms.me) != str(Name(*terms.me))
        meant = "another member" if has_host_names else _quote(str(to))  # Only numbers are sent.
        return _refuse(Reason.ADDRESSEE, f"the connection was meant for {meant}, but this is {terms.me}", claimed)
    if handshake.certified is not None and claimed not in handshake.certified:
        return _refuse(Reason.CERTIFICATE, f"the certificate was not issued for {claimed}", claimed)
    if hello.sizes and terms.sizes and hello.sizes != terms.sizes:
        detail = f"{claimed} lists {_format_sizes(hello.sizes)}, but {terms.me} lists {_format_sizes(terms.sizes)}"
        return _refuse_rival(terms, hello, Reason.MEMBERS, detail, claimed)
    may_rejoin = terms.accepts_rejoining or hello.is_restored
    if hello.birth is not None and terms.known.get(claimed, hello.birth) != hello.birth and not may_rejoin:
        return _refuse(Reason.STATE, f"{terms.me} knows {claimed} by a different state file", claimed)
    incarnation = Incarnation(hello.run, hello.birth)
    if handshake.dialled is None:
        # A node that sends `runs` also reads it. Any other node must be greeted with the spec that it knows.
        called = terms.beside if beside and not hello.runs and terms.beside is not None else terms.own
        reply = _encode_hello(terms, claimed, called)
        return Turn(reply, replace(handshake, claimed=claimed, met=hello.met, incarnation=incarnation))
    if claimed != handshake.dialled:
        return _refuse(Reason.ADDRESSEE, f"expected {handshake.dialled}, but reached {claimed}", claimed)
    return Turn(_encode(_Ready()), claimed, beside, hello.met, incarnation)


def _describe_stranger(sender: Name, me: Name) -> str:
    return f"{_quote(str(me if sender == me else sender))} is not a peer of {me}"


def is_from_namesake(refusal: Refusal, me: Name) -> bool:
    """Return whether a node with this node's own name refused it, as when an old DNS record leads it to itself."""
    return refusal.detail == _shorten(_describe_stranger(me, me))


def _name_in(cluster: str) -> str:
    """Return the configured name in a cluster's identity."""
    return cluster.partition(FOUNDED_BY)[0].partition(CONFIGURED_WITH)[0]


def _format_sizes(sizes: Sizes) -> str:
    return _quote(", ".join(f"{size} {kind}{'' if size == 1 else 's'}" for kind, size in sizes))[1:-1]


def _describe_other_cluster(other: str, cluster: str, me: Name, own_cluster: str) -> str:
    """Describe the difference. A cluster's identity is its name, followed by its host names and `given` constants."""
    (name, _, theirs), (own_name, _, ours) = cluster.partition(CONFIGURED_WITH), own_cluster.partition(CONFIGURED_WITH)
    if name != own_name or not (theirs and ours):
        return f"{other} is in cluster {_quote(cluster)}, but {me} is in {_quote(own_cluster)}"
    return f"[given] or [members] differs: {other} has {_quote(theirs)}, but {me} has {_quote(ours)}"


def _runs_spec(hello: _Hello, called: ProtocolIdentity) -> bool:
    return not set(hello.runs).isdisjoint(called.spec) if hello.runs else _claims_spec(hello, called)


def _claims_spec(hello: _Hello, called: ProtocolIdentity) -> bool:
    """Return whether `hello` presents itself as `called`, even if the sender is only compatible with that spec."""
    return hello.protocol == called.protocol and not set(hello.spec).isdisjoint(called.spec)


def _refuse_other_spec(terms: Terms, hello: _Hello, other: str, claimed: Name | None) -> Turn:
    if hello.protocol != terms.protocol:
        detail = f"{other} runs protocol {_quote(hello.protocol)}, but {terms.me} runs {_quote(terms.protocol)}"
        return _refuse(Reason.PROTOCOL, detail, claimed)
    theirs, ours = next(iter(hello.spec), ""), terms.spec[0]
    return _refuse(Reason.SPEC, f"{other} runs spec {_quote(theirs)}, but {terms.me} runs {_quote(ours)}", claimed)


def _refuse(reason: Reason, detail: str, claimed: Name | None = None) -> Turn:
    return Turn(_encode(_Refuse(WIRE_VERSION, reason.value, detail)), Refusal(reason, detail, claimed=claimed))


def _refuse_rival(terms: Terms, hello: _Hello, reason: Reason, detail: str, claimed: Name | None = None) -> Turn:
    """Refuse a node with other members, and give both sides what they need to decide which of them stays out."""
    own = Rival(None if terms.is_empty else terms.birth, size=sum(size for _, size in terms.sizes))
    other = Rival(hello.birth, hello.met, sum(size for _, size in hello.sizes))
    refusal = Refusal(reason, detail, claimed=claimed, rival=other)
    return Turn(_encode(_RefuseRival(WIRE_VERSION, reason.value, detail, own)), refusal)


def _build_peer_refusal(handshake: Handshake, message: _Refuse, extended: _RefuseRemoved | None) -> Refusal:
    reason = Reason(message.reason) if message.reason in set(Reason) else Reason.OTHER
    claimed = handshake.dialled or handshake.claimed
    detail = _shorten(message.detail).encode("unicode_escape").decode("ascii")
    refusal = Refusal(reason, detail, by_peer=True, claimed=claimed, met=handshake.met)
    if extended is None:
        return refusal
    return replace(refusal, rival=extended.rival, is_removed=extended.is_removed, generation=extended.generation)


def _quote(text: str) -> str:
    """Quote `text` for a log: truncated, on one line, and in ASCII."""
    return ascii(_shorten(text))


def _shorten(text: str) -> str:
    return text if len(text) <= _MAX_QUOTED_CHARACTERS else text[: _MAX_QUOTED_CHARACTERS - 1] + "~"
