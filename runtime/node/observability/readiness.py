"""Decide whether a node is ready, so that a rolling restart may go on to the next node."""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Protocol

from oneleader.runtime.base.task_supervisor import TaskSupervisor
from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.rejoin.rejoiner import RejoinStatus
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.node.observability.leader_announcer import LeaderAnnouncer
from oneleader.runtime.node.observability.slow_writes import NOT_RESPONDING
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.tcp import TcpTransport


class AssessedNode(Protocol):
    """The part of `Node` on which readiness depends."""

    settings: Settings
    replica: Replica
    transport: TcpTransport | CoordinationTransport
    announcer: LeaderAnnouncer
    tasks: TaskSupervisor
    admission: Admission | None

    def list_members(self) -> tuple[Name, ...]: ...

    def describe_rejoining(self) -> RejoinStatus | None: ...


@dataclass(frozen=True)
class Readiness:
    """The answer of `/readyz`, as `/status` shows it."""

    ready: bool
    reason: str
    seconds_left: float | None = None
    """For how long at most the reason keeps the node from being ready. None if it is ready, or if that is unknown."""


def assess_readiness(node: AssessedNode, disk_problem: str | None) -> Readiness:
    """Return whether a node can vote and grant, and knows of a leader.

    A node that has no way of knowing the leader is ready too. Otherwise a rolling upgrade from a version that does not
    announce its leader would wait forever. `disk_problem` says why the disk is too slow for an election, if it is.
    """
    replica, announcer = node.replica, node.announcer
    if replica.failure is not None:
        return Readiness(False, str(replica.failure))
    if (failure := node.tasks.explain_failure()) is not None:
        return Readiness(False, failure)
    if replica.away or disk_problem is not None:
        return Readiness(False, disk_problem or NOT_RESPONDING)
    if (rejoining := node.describe_rejoining()) is not None:
        return Readiness(False, rejoining.reason)
    if node.admission is not None and (wait := node.admission.describe_resumption()) is not None:
        return Readiness(False, f"no known leader: {wait}")
    if replica.is_suspended:
        return Readiness(False, "the node stays out of elections until its peers accept it; its log says why")
    if replica.lease is not None and (seconds := replica.lease.measure_grant_delay()):
        seconds = math.ceil(seconds * 1000) / 1000
        reason = (
            f"the node cannot support a leader for up to {format_duration(seconds)}, because a grant that it may "
            "have made earlier is still running"
        )
        return Readiness(False, reason, seconds)
    if (leader := announcer.leader()) is not None:
        if (isolation := _explain_isolation(node, leader.node)) is not None:
            return Readiness(False, isolation)
        return Readiness(True, f"{leader.node} is the leader{_describe_missing_calls(node)}")
    if (uncertainty := announcer.explain_uncertainty()) is not None:
        return Readiness(True, f"ok, but {uncertainty}")
    return Readiness(False, f"no known leader{_describe_missing_calls(node)}")


def _describe_missing_calls(node: AssessedNode) -> str:
    """Return a suffix that names the peers which this node reaches, but which do not reach it."""
    if not isinstance(transport := node.transport, TcpTransport):
        return ""
    silences = ((peer, transport.explain_silence(peer)) for peer in node.settings.peers if transport.connected(peer))
    return "".join(f"; {peer}: {silence}" for peer, silence in silences if silence is not None)


def completes_quorum(node: AssessedNode, peers: Iterable[Name]) -> bool:
    """Return whether the node and `peers` are a quorum. If the spec defines none, any peer is enough."""
    me, replica = node.settings.me, node.replica
    numbers = frozenset(peer.number for peer in peers if peer.kind == me.kind)
    return bool(numbers) if replica.process.confirmation is None else replica.is_quorum(numbers | {me.number})


def _explain_isolation(node: AssessedNode, leader: str) -> str | None:
    """Return which missing connection of a follower makes it unsafe to stop another node, or None if none does.

    Any follower may stop if all of them reach the leader. The leader may stop if some follower is linked with a quorum
    of the others. A missing call counts only against its receiver, and only if the leader is linked with the caller, so
    that one dead or misconfigured node leaves the others ready.
    """
    transport, me = node.transport, node.settings.me
    target = next((peer for peer in node.settings.peers if str(peer) == leader), None)
    if target is None or not isinstance(transport, TcpTransport):
        return None
    connections = transport.connections
    if (trouble := transport.trouble(target)) is not None:
        if not completes_quorum(node, filter(transport.connected, node.settings.peers)):
            return f"the node cannot reach a quorum or its leader, {leader}: {trouble}"
        if connections.hears(target) and not connections.was_just_linked(target):
            return f"the node cannot reach its leader, {leader}: {trouble}"
    if not connections.hears(target) or completes_quorum(node, connections.list_linked() - {target}):
        return None
    for peer in node.list_members():
        is_missing = peer != me and not connections.hears(peer) and not connections.was_just_linked(peer)
        if is_missing and peer in node.settings.addresses and connections.is_running(peer, witness=target):
            return f"the node could not elect a successor to {leader}; {peer}: {transport.explain_silence(peer)}"
    return None
