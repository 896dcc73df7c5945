"""The status snapshot that a node reports."""

from dataclasses import dataclass
from typing import Any

from oneleader.runtime.base.version import RUNTIME_VERSION
from oneleader.runtime.cluster.rejoin.rejoiner import RejoinStatus
from oneleader.runtime.node.observability.leaders import Change, Leader
from oneleader.runtime.node.observability.readiness import Readiness
from oneleader.runtime.replica.lease.mode import Exclusivity
from oneleader.runtime.transport.renewal import Certificate


@dataclass(frozen=True)
class Status:
    """A snapshot of one node. `token` is its fencing token if its leadership was confirmed when this was taken."""

    protocol: str
    spec_sha256: str
    cluster: str
    node: str
    token: int | None
    state: dict[str, Any]
    """The protocol variables after the last step that is on disk, with processes shown by name."""
    connected: dict[str, bool]
    sent: dict[str, int]
    """The number of messages sent since the node started, by message name."""
    received: dict[str, int]
    failure: str | None
    up_seconds: float
    spec_identity: str
    """Nodes with the same identity run equivalent specs, even if their source text differs."""
    leader: Leader | None = None
    """The current leader as far as this node knows: either itself, or a node that has announced its leadership."""
    last_change: Change | None = None
    """When and why the leader last changed."""
    overdue: int = 0
    """The number of leadership blocks that are still running long after they were cancelled."""
    certificate: Certificate | None = None
    """The certificate with which the node authenticates itself. None without TLS."""
    runtime_version: str = RUNTIME_VERSION
    """The version of Oneleader that this node's runtime comes from."""
    exclusive: Exclusivity | None = None
    """Whether there is at most one leader at a time. None if the spec does not confirm leadership with a quorum."""
    rejoining: RejoinStatus | None = None
    """What the node is waiting for, while it rejoins after the loss of its state."""
    readiness: Readiness | None = None
    """Whether the node is ready, and if not, why and for how long."""
    unrestored: tuple[str, ...] = ()
    """The variables that the node has lost, until `confirm_restored` supplies them or a register restores itself."""
    scope: str | None = None
    """The cluster sizes with which this package starts, and the evidence for each."""
