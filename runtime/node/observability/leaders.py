"""Track who the leader is, as far as one node knows, and why that last changed.

A node knows either that it is leader itself, or that another node has announced its leadership. Announcements are notes
outside the protocol, because no protocol message carries this information in every spec. Nodes that hear the leader
relay its announcement, for those whose link to it is broken. Nothing else is used to infer the leader.
"""

import threading
from collections.abc import Callable, Collection
from dataclasses import dataclass

from oneleader.runtime.base.time_format import format_duration, format_timestamp
from oneleader.runtime.protocol.notes import FollowerNote, LeaderNote
from oneleader.runtime.protocol.process import Name, Timer

SILENCE_SECONDS = 3.5
"""Seconds of silence after which a node is no longer considered leader. A leader announces itself every second."""
RELAY_FRESHNESS_SECONDS = 1.5
"""A node relays an announcement only if it has heard from the leader directly within this many seconds."""
MAX_QUOTE_CHARACTERS = 200
"""The maximum number of characters to quote from a peer's note."""


@dataclass(frozen=True)
class Leader:
    """The current leader, as reported to users. Times are strings, so that it can be serialized as JSON."""

    node: str
    token: int
    since: str
    until: str | None = None
    """When confirmed leadership expires unless more acknowledgements arrive.

    Only the leader itself knows this. It is None there too if the protocol has no such deadline.
    """
    seconds_left: float | None = None
    """The seconds from now until `until`."""


@dataclass(frozen=True)
class Change:
    """The most recent change of leader, which may be a change to no leader."""

    at: str
    said: str


@dataclass
class _KnownLeader:
    who: Name
    token: int
    since: float
    heard: float
    """When any node last announced this leader."""
    direct: float | None
    """When the leader last announced itself directly, or None if it never did."""


class Leaders:
    """One node's view of who is leader.

    `clock` returns monotonic time, and `wall` the time of day. `told` is called with a description of each change.
    """

    def __init__(
        self,
        cluster: str,
        me: Name,
        clock: Callable[[], float],
        wall: Callable[[], float],
        told: Callable[[str], None] = lambda _: None,
        members: Collection[Name] = (),
    ) -> None:
        self._members = members
        """Maps a process to its name in the configuration, which may be a host name."""
        self.change: Change | None = None
        self.changed_at: float | None = None
        """The time of `change`, in seconds since the Unix epoch."""
        self.missed_since: float | None = clock()
        """Since when no leader has been known. None while one is known."""
        self._cluster = cluster
        self._me = me
        self._clock = clock
        self._wall = wall
        self._thread = threading.get_ident()
        self._on_change = told
        self._known: _KnownLeader | None = None
        self._last: _KnownLeader | None = None
        self._highest_token = 0
        self._why = f"{me} has seen no earlier leader since startup"
        """Why the current leader was elected, or why there is none."""
        self._last_heard: dict[Name, float] = {}
        self._campaign_reason: tuple[float, str] | None = None
        """A deadline, and why this node started an election. A win after the deadline belongs to a later election."""
        self._stepped_down: tuple[Name, int] | None = None
        """The leader and token that last stepped down. Peers that have not heard this yet may still relay them."""
        self._died: tuple[Name, float] | None = None
        """The leader that last went down, and until when its peers may still relay what it said before."""

    def get_leader(self) -> Leader | None:
        """Return the current leader, if one is known. Safe to call from any thread."""
        if threading.get_ident() == self._thread:
            self.expire_silent_leader()
        if (known := self._known) is None or self._is_silent(known):
            return None
        return Leader(str(known.who), known.token, format_timestamp(known.since))

    def _is_silent(self, known: _KnownLeader) -> bool:
        return known.who != self._me and self._clock() - known.heard > SILENCE_SECONDS

    def get_leader_name(self) -> str | None:
        """Return the name of the leader as of the last reported change."""
        return None if self._known is None else str(self._known.who)

    # Local events

    def record_own_leadership(self, token: int) -> LeaderNote:
        """Record that this node became leader, and return the note to send to its peers."""
        self._set_leader(self._me, token, self._wall(), self._explain_win(token))
        return LeaderNote(token, 0.0, self._why)

    def record_step_down(self, why: str) -> LeaderNote:
        """Record that this node is no longer leader, and return the note to send. `why` is like `was stopped`."""
        if self._known is not None and self._known.who == self._me:
            self._clear_leader(f"{self._me} {why}")
        return LeaderNote(None, 0.0, why)

    def get_periodic_note(self) -> LeaderNote | FollowerNote | None:
        """Return the note to send to the peers every second, if there is one."""
        known = self._known
        if known is None:
            return None
        seconds = max(0.0, self._wall() - known.since)
        if known.who == self._me:
            return LeaderNote(known.token, seconds, self._why)
        if known.direct is None or self._clock() - known.direct > RELAY_FRESHNESS_SECONDS:
            return None
        return FollowerNote((known.who.kind, known.who.number), known.token, seconds, self._why)

    def record_message(self, peer: Name) -> None:
        """Record that a message of any kind arrived from `peer`."""
        self._last_heard[peer] = self._clock()

    def record_death(self, peer: Name) -> None:
        """Record that the process of `peer` has died."""
        if self._known is not None and self._known.who == peer:
            self._died = peer, self._clock() + RELAY_FRESHNESS_SECONDS
            self._clear_leader(f"{peer} went down")

    def record_timeout(self, timer: Timer) -> None:
        """Record that `timer` expired while this node was not leader.

        If the leader was silent for the timer's whole duration, that silence is the reason for the election. Whatever
        the leader says on learning of the election is only a consequence.
        """
        now = self._clock()
        if self._campaign_reason is None or now > self._campaign_reason[0]:
            known, self._campaign_reason = self._known, None
            if known is None or now - self._last_heard[known.who] < timer.shortest:
                return
            self._campaign_reason = now + timer.longest, self._describe_silence(known.who)
        else:
            self._campaign_reason = now + timer.longest, self._campaign_reason[1]

    def expire_silent_leader(self) -> None:
        """Forget the leader if it has been silent for too long."""
        known = self._known
        if known is not None and self._is_silent(known):
            self._clear_leader(self._describe_silence(known.who))

    # Notes from peers

    def handle_note(self, peer: Name, note: LeaderNote | FollowerNote) -> None:
        """Learn from `peer` who leads."""
        self.record_message(peer)
        who = peer if isinstance(note, LeaderNote) else Name(_sanitize(note.leader[0]), note.leader[1])
        who = next((member for member in self._members if member == who), who)
        if note.token is not None:
            self._handle_announcement(who, note.token, note, itself=who == peer)
        elif self._known is not None and self._known.who == peer:
            self._stepped_down = peer, self._known.token
            self._clear_leader(f"{peer} {_sanitize(note.why)}")

    def _handle_announcement(self, who: Name, token: int, note: LeaderNote | FollowerNote, *, itself: bool) -> None:
        """Handle an announcement that `who` is leader. `itself` is true if it came directly from that node."""
        known = self._known
        has_just_died = self._died is not None and self._died[0] == who and self._clock() <= self._died[1]
        is_stale = (who, token) == self._stepped_down or (has_just_died and token <= self._highest_token)
        if not itself and (who == self._me or is_stale):
            return
        if known is not None and (known.who, known.token) == (who, token):
            known.heard = self._clock()
            known.direct = known.heard if itself else known.direct
        elif token > self._highest_token or (token == self._highest_token and (itself or known is None)):
            # An announcement that fails this test is stale, and is ignored.
            since = self._wall() - max(0.0, note.seconds)
            why = _sanitize(note.why)
            self._set_leader(who, token, since, why, direct=self._clock() if itself else None)

    # State changes

    def _set_leader(self, who: Name, token: int, since: float, why: str, direct: float | None = None) -> None:
        now = self._clock()
        self._last_heard.setdefault(who, now)
        self._known = self._last = _KnownLeader(who, token, since, now, direct)
        self._highest_token = max(self._highest_token, token)
        self._why, self._campaign_reason, self._stepped_down = why, None, None
        self._died = None
        self.missed_since = None
        self._record_change(f"{who} is the leader of {self._cluster} (token {token}): {why}")

    def _clear_leader(self, why: str) -> None:
        self._known = None
        self._why = why
        self.missed_since = self._clock()
        self._record_change(f"{self._cluster} has no known leader: {why}")

    def _record_change(self, description: str) -> None:
        self.changed_at = self._wall()
        self.change = Change(format_timestamp(self.changed_at), description)
        self._on_change(description)

    def _explain_win(self, token: int) -> str:
        """Return the reason why this node became leader."""
        last, known = self._last, self._known
        if last is not None and (last.who, last.token) == (self._me, token):
            return "its leadership was confirmed again"
        if self._campaign_reason is not None and self._clock() <= self._campaign_reason[0]:
            return self._campaign_reason[1]
        if known is None:
            return self._why
        return (
            f"it was already the leader with token {known.token}"
            if known.who == self._me
            else self._describe_silence(known.who)
        )

    def _describe_silence(self, who: Name) -> str:
        """Return the reason for giving up on a leader that did not announce that it stepped down."""
        return f"no message from {who} for {format_duration(self._clock() - self._last_heard[who])}"


def _sanitize(text: str) -> str:
    """Truncate and sanitize text from a peer, so that it is safe to log."""
    return "".join(character if character.isprintable() else "?" for character in text[:MAX_QUOTE_CHARACTERS])
