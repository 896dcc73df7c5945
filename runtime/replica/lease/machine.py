"""The rules of the lease layer, as pure functions of a state and the time on the node's own clock.

A *session* is one period for which the spec makes a node the leader. With each heartbeat, the leader *asks* for a
grant. A node that acknowledges the heartbeat *grants* it, and thereby *promises* to grant to no other session for the
duration in the ask. The leader may act while it counts grants from a quorum. When the session and its leadership blocks
have ended, the leader *releases* the promises.

Any two quorums share a node, and that node's promise outlasts the lease and the cleanup that rely on it. Two sessions
therefore never act at once.
"""

from collections.abc import Callable, Mapping

import msgspec
from msgspec.structs import replace

from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.protocol.notes import Ask, Grant, SessionId
from oneleader.runtime.replica.lease.confirmation import NEVER

# The grantor


class Grantor(msgspec.Struct, frozen=True):
    """One node's promise."""

    longest: float = 0.0
    """A bound on the length of the promise. It must be on disk before a grant that relies on it is sent."""
    holder: SessionId | None = None
    """The session that has the promise, or None if the node does not know."""
    until: float = NEVER
    rank: int = 0
    """The token of the last session that was granted to."""
    waiting: Ask | None = None
    """An acknowledged ask that has not been granted yet."""


def acknowledge(grantor: Grantor, ask: Ask) -> Grantor:
    """Queue an ask whose heartbeat the spec has acknowledged, unless a session with a higher token has asked."""
    highest = grantor.rank if grantor.waiting is None else grantor.waiting.token
    return grantor if ask.token < highest else replace(grantor, waiting=ask)


def grant(grantor: Grantor, now: float) -> tuple[Grantor, Grant | None]:
    """Grant the waiting ask, unless a promise to another session is running."""
    ask = grantor.waiting
    if ask is None or (now < grantor.until and grantor.holder != ask.session):
        return grantor, None
    until = max(grantor.until, now + ask.duration)
    after = Grantor(max(grantor.longest, ask.duration), ask.session, until, ask.token)
    return after, Grant(ask.session, ask.sent_at, ask.duration)


def release(grantor: Grantor, session: SessionId, now: float) -> Grantor:
    """End the promise to a session that has ended, along with its blocks."""
    if grantor.waiting is not None and grantor.waiting.session == session:
        grantor = replace(grantor, waiting=None)
    return replace(grantor, until=now) if grantor.holder == session else grantor


def extend(grantor: Grantor, session: SessionId, now: float) -> Grantor:
    """Renew the promise to a session that has ended, but whose block is still running."""
    if grantor.holder != session:
        return grantor
    return replace(grantor, until=max(grantor.until, now + grantor.longest))


def configure(grantor: Grantor, longest: float, now: float) -> Grantor:
    """Change the bound on the promise, unless the running promise would exceed it."""
    return replace(grantor, longest=longest) if grantor.until <= now + longest else grantor


def restart(longest: float, now: float) -> Grantor:
    """Return the state of a node that has forgotten its promise, and knows only a bound on its length."""
    return Grantor(longest, None, now + longest)


def resume(longest: float, holder: SessionId | None, seconds_left: float, now: float) -> Grantor:
    """Return the state of a node that stored its promise when it was closed."""
    return Grantor(longest, holder, now + seconds_left)


# The leader


class Session(msgspec.Struct, frozen=True):
    """A session, as its leader sees it."""

    id: SessionId
    token: int
    terms: LeaseTerms
    counted: Mapping[int, float] = {}
    """The time until which each node's grant lets the leader act."""


def ask(session: Session, now: float) -> Ask:
    """Return the ask to send with a heartbeat."""
    return Ask(session.id, session.token, now, session.terms.promise)


def count(session: Session, grantor: int, answer: Grant) -> Session:
    """Count a grant from the time of its ask, because the promise began at some unknown time after that."""
    end = answer.sent_at + answer.duration / session.terms.rate_ratio - session.terms.cleanup
    if answer.session != session.id or end <= session.counted.get(grantor, NEVER):
        return session
    return replace(session, counted={**session.counted, grantor: end})


def find_lease_end(session: Session, is_quorum: Callable[[frozenset[int]], bool]) -> float:
    """Return the time until which the grants of a quorum count. The leader needs its own grant like any other."""
    grantors: frozenset[int] = frozenset()
    for grantor in sorted(session.counted, key=session.counted.__getitem__, reverse=True):
        grantors |= {grantor}
        if is_quorum(grantors):
            return session.counted[grantor]
    return NEVER


def may_release(session: SessionId, current: Session | None, running_blocks: Mapping[SessionId, int]) -> bool:
    """Return whether one of this node's sessions has ended, along with all of its blocks."""
    return (current is None or current.id != session) and not running_blocks.get(session)
