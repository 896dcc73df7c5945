"""A node's place among the others."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from oneleader.runtime.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.handshake import Called

_LONGEST_TEXT = 255
"""Of a name in a handshake, which has to fit into one small frame."""


@dataclass(frozen=True)
class Cluster:
    """A node's place in its cluster. Two nodes talk to each other only if they agree on cluster and protocol, their
    specs mean the same, and each has the other among its peers."""

    name: str
    protocol: str
    spec: tuple[str, ...]
    """What its meaning is called, see `Process.spec`."""
    me: Name
    listen: Address
    peers: Mapping[Name, Address]
    beside: Called | None = None
    """Another spec, whose nodes it talks to, too."""
    understood: Callable[[bytes], bool] = lambda _: True
    """Whether nodes of that know a message."""
    called: str = ""
    """What the cluster is called in a handshake, where that says more than its name."""
    strangers: Callable[[], frozenset[Name]] = frozenset
    """Who may connect and write notes, though it is no peer. Its messages are lost until it is one."""

    def __post_init__(self) -> None:
        if self.me in self.peers:
            raise ValueError(f"{self.me} cannot be a peer of itself")
        others = () if self.beside is None else (self.beside.protocol, *self.beside.spec)
        for text in (self.name, self.called, self.protocol, *self.spec, *others):
            if len(text) > _LONGEST_TEXT:
                raise ValueError(f"{text!r} is longer than {_LONGEST_TEXT} characters")
