"""The description of a node and its peers that the transport needs."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.handshake import ProtocolIdentity, Sizes

_LONGEST_TEXT = 255
"""The maximum length of a name in a handshake, which has to fit in one small frame."""


@dataclass(frozen=True)
class Cluster:
    """A node's view of its cluster.

    Two nodes communicate only if they agree on the cluster and the protocol, their specs are equivalent, and each lists
    the other as a peer.
    """

    name: str
    protocol: str
    spec: tuple[str, ...]
    """The identifiers of the spec. See `Process.spec`."""
    me: Name
    listen: Address
    peers: Mapping[Name, Address]
    beside: ProtocolIdentity | None = None
    """A predecessor spec whose nodes this node also communicates with."""
    understood: Callable[[bytes], bool] = lambda _: True
    """Returns whether the nodes of that spec know a given message."""
    called: str = ""
    """The cluster's identity in handshakes, if it includes more than the name."""
    strangers: Callable[[], frozenset[Name]] = frozenset
    """Returns the non-peers that may connect and send notes. Their messages are dropped until they become peers."""
    sizes: Sizes = ()
    removed: Callable[[], Mapping[Name, int]] = dict
    """Returns the removed nodes with their generations. The handshake notifies such a node of its removal."""
    find_stranger: Callable[[str], Name | None] = lambda _: None
    """Returns the node that a name in a stranger's certificate stands for."""

    def __post_init__(self) -> None:
        if self.me in self.peers:
            raise ValueError(f"{self.me} cannot be a peer of itself")
        others = () if self.beside is None else (self.beside.protocol, *self.beside.spec)
        for text in (self.name, self.called, self.protocol, *self.spec, *others):
            if len(text) > _LONGEST_TEXT:
                raise ValueError(f"{text!r} is longer than {_LONGEST_TEXT} characters")
