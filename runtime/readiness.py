"""Decide whether a node is ready, so that a rolling restart may go on to the next node."""

from __future__ import annotations

import math
from dataclasses import dataclass

from oneleader.runtime.leader_announcer import LeaderAnnouncer
from oneleader.runtime.rejoin.rejoiner import Rejoiner
from oneleader.runtime.replica import Replica
from oneleader.runtime.time_format import format_duration


@dataclass(frozen=True)
class Readiness:
    """The answer of `/readyz`, as `/status` shows it."""

    ready: bool
    reason: str
    seconds_left: float | None = None
    """For how long at most the reason keeps the node from being ready. None if it is ready, or if that is unknown."""


def assess_readiness(replica: Replica, rejoiner: Rejoiner | None, announcer: LeaderAnnouncer) -> Readiness:
    """Return whether a node can vote and grant, and knows of a leader.

    A node that has no way of knowing the leader is ready too. Otherwise a rolling upgrade from a version that does not
    announce its leader would wait forever.
    """
    if replica.failure is not None:
        return Readiness(False, str(replica.failure))
    if replica.away:
        return Readiness(False, "the disk is not responding")
    if rejoiner is not None and (rejoining := rejoiner.describe()) is not None:
        return Readiness(False, rejoining.reason)
    if replica.is_suspended:
        return Readiness(False, "the node stays out of elections until its peers accept it; its log says why")
    if replica.lease is not None and (seconds := replica.lease.measure_grant_delay()):
        seconds = math.ceil(seconds * 1000) / 1000
        reason = (
            f"the node cannot grant to a leader for up to {format_duration(seconds)}, because a promise that it may "
            "have made earlier is still running"
        )
        return Readiness(False, reason, seconds)
    if (leader := announcer.leader()) is not None:
        return Readiness(True, f"{leader.node} is the leader")
    if (uncertainty := announcer.explain_uncertainty()) is not None:
        return Readiness(True, f"ok, but {uncertainty}")
    return Readiness(False, "no known leader")
