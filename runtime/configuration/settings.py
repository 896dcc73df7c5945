"""The validated settings of a node, and the identity of its cluster that follows from them."""

import hashlib

import msgspec

from oneleader.runtime.configuration.given import GivenValues
from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.configuration.member_names import HostName, number_members
from oneleader.runtime.configuration.schema import Config
from oneleader.runtime.configuration.state_location import Origin
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.persistence.storage import CONFIGURED_WITH, FOUNDED_BY
from oneleader.runtime.protocol.process import ConfiguredEveryone, Name, Timer
from oneleader.runtime.transport.addresses import Address

FOUNDERS = "founders"
"""The key in `everyone` under which generated code finds the initial members, next to the process types."""
MAX_DESCRIPTION_CHARACTERS = 70
"""A longer description of the members is abbreviated with a hash, so that it fits in a handshake."""


class Settings(msgspec.Struct, frozen=True):
    """A configuration validated for one process type. `warnings` describes settings that are legal but unwise."""

    config: Config
    """Its `bootstrap` and `tokens_above` are those that apply.

    If it has `lock`, its `coordination` includes the lock name too, so the URL alone identifies the lock.
    """
    me: Name
    addresses: dict[Name, Address]
    """The addresses of all members.

    Empty for a lock service client. With dynamic membership, more are learned later.
    """
    listen: Address
    sizes: dict[str, int]
    """The number of processes of each type. At least one, even for a type that `members` omits."""
    timers: dict[str, Timer]
    warnings: tuple[str, ...]
    lease: float = 0.0
    """The lease to request from the lock service, in seconds. 0 if the protocol has no lock service."""
    longest_lease: float = 0.0
    """The longest lease that this node grants as leader, in seconds."""
    founders: frozenset[int] = frozenset()
    """The numbers of the initial members of this node's type, if membership is dynamic."""
    given: GivenValues = {}
    lease_terms: LeaseTerms | None = None
    """The terms of the lease layer. None if the node does not confirm its leadership with a quorum."""
    actions: tuple[str, ...] = ()
    """The configured actions that belong to this node's process type."""
    old_given: GivenValues = {}
    """The constants of the spec that this one replaces, as far as the configuration has them."""
    evidence: str = ""
    """What the build of the package has established for a cluster of this size, in words."""
    origin: Origin = Origin()
    adds_offset: bool = False
    """Whether a new cluster reaches `tokens-above` by an offset, because its spec has no term to raise."""
    lacks_floor: bool = False
    """Whether `init` needs `--tokens-above`, because neither the clock nor a setting gives the first token."""
    asks_for_all: bool = False
    """Whether the configuration itself sets `bootstrap`."""

    @property
    def everyone(self) -> dict[str, frozenset[int]]:
        """The numbers of all known processes by type, and those of the initial members under `FOUNDERS`."""
        numbers = {kind: frozenset(range(size)) for kind, size in self.sizes.items()}
        if not self.founders:
            return ConfiguredEveryone(numbers, self.given) if self.given else numbers
        known = {name.number for name in self.addresses if name.kind == self.me.kind}
        return {**numbers, self.me.kind: self.founders | known, FOUNDERS: self.founders}

    @property
    def cluster(self) -> str:
        """The cluster's identity in handshakes and state files.

        It includes the initial members, the members' host names and the `given` constants, so nodes that disagree on
        any of them belong to different clusters.
        """
        if not self.founders:
            return self.config.cluster + _describe_members(self, self.given)
        names = ", ".join(map(str, self.founder_names))
        return self.config.cluster + FOUNDED_BY + (_abbreviate(names) if isinstance(self.me, HostName) else names)

    @property
    def old_cluster(self) -> str:
        """The cluster's identity under the spec that this one replaces, which may have other constants."""
        return self.cluster if self.founders else self.old_fixed_cluster

    @property
    def old_fixed_cluster(self) -> str:
        """The same, if that spec has fixed members."""
        return self.config.cluster + _describe_members(self, self.old_given)

    @property
    def founder_names(self) -> tuple[Name, ...]:
        """The initial members in order, if membership is dynamic."""
        if isinstance(self.me, HostName):
            return tuple(number_members(self.config.founders, (self.me.kind,)).values())
        return tuple(Name(self.me.kind, number) for number in sorted(self.founders))

    @property
    def peers(self) -> tuple[Name, ...]:
        """The processes that this node sends messages to."""
        if self.config.coordination is not None:
            return (SERVICE,)
        return tuple(name for name in list(self.addresses) if name != self.me)


def _describe_members(settings: Settings, given: GivenValues) -> str:
    parts = [f"{constant} {' '.join(map(str, values.values()))}" for constant, values in given.items()]
    if isinstance(settings.me, HostName):
        parts.insert(0, f"members {' '.join(map(str, settings.founder_names or sorted(settings.addresses)))}")
    text = _abbreviate(" and ".join(parts))
    return text and CONFIGURED_WITH + text


def _abbreviate(text: str) -> str:
    if len(text) <= MAX_DESCRIPTION_CHARACTERS:
        return text
    return f"{text[:30]}... ({hashlib.sha256(text.encode()).hexdigest()[:32]})"
