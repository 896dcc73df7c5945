"""Report who the leader is: to peers in notes, to operators in the log, and to programs through `Node.status`."""

import logging
import time
from asyncio import AbstractEventLoop
from collections.abc import Callable, Iterable
from dataclasses import replace

import msgspec

from oneleader.runtime.base.time_format import format_duration, format_timestamp
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.node.observability.leaders import Leader, Leaders
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.actions import advise_on_actions, describe_requests
from oneleader.runtime.replica.replica import ClosedError, Replica
from oneleader.runtime.transport.renewal import SECONDS_PER_DAY
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")

ANNOUNCE_INTERVAL_SECONDS = 1.0
"""Seconds between two announcements by a leader."""
NO_LEADER_WARNING_SECONDS = 10.0
"""Seconds without a leader after which the likely cause is logged. The warning repeats at six times this interval."""


class LeaderAnnouncer:
    """One node's leader announcer, which runs until the replica stops. Use it only from the node's event loop."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        transport: TcpTransport | CoordinationTransport,
        loop: AbstractEventLoop,
        describe_slow_disk: Callable[[], str | None] = lambda: None,
        changed: Callable[[], object] = lambda: None,
    ) -> None:
        def report(change: str) -> None:
            log.info(change)
            changed()

        self._describe_slow_disk = describe_slow_disk
        self._settings = settings
        self._replica = replica
        self._transport = transport
        self._loop = loop
        self._warned_at = loop.time() - 6 * NO_LEADER_WARNING_SECONDS
        self._certificate_checked_at = loop.time()
        self.leaders = Leaders(settings.config.cluster, settings.me, loop.time, time.time, report, settings.addresses)
        loop.call_later(ANNOUNCE_INTERVAL_SECONDS, self._tick)

    def announce_change(self, token: int | None) -> None:
        """Announce that this node became leader with `token` or, if that is None, that it lost leadership."""
        self._send_note(
            self.leaders.record_own_leadership(token)
            if token is not None
            else self.leaders.record_step_down(self._explain_loss())
        )

    def leader(self, assured_seconds: float | None = None) -> Leader | None:
        """Return the current leader, as far as this node knows.

        An answer for another process needs `assured_seconds`, which limits the time in it and binds the node to that.
        """
        known = self.leaders.get_leader()
        if known is None or known.node != str(self._settings.me):
            return known
        now = time.time()  # This is read first, so that a pause can only make the expiry earlier.
        if assured_seconds is None:
            seconds_left = self._replica.leads_until() - self._loop.time()
        else:
            seconds_left = self._replica.assurances.give(assured_seconds)
        if seconds_left <= 0:  # the lease has expired, but the event loop has not reported it yet
            return None
        if seconds_left == float("inf"):
            return known
        return replace(known, until=format_timestamp(now + seconds_left), seconds_left=round(seconds_left, 4))

    def explain_uncertainty(self) -> str | None:
        """Return why there might be a leader that this node cannot know about, or None if there cannot be."""
        if isinstance(self._transport, CoordinationTransport):
            return "a lock service does not report who holds the lock"
        return None

    def _tick(self) -> None:
        """Repeat the announcement, check the certificate daily, and warn if there is no leader. Runs every second."""
        if self._replica.failure is None or self._replica.is_excluded:
            self._loop.call_later(ANNOUNCE_INTERVAL_SECONDS, self._tick)
        if self._replica.failure is not None:
            return
        self.leaders.expire_silent_leader()
        if (
            isinstance(self._transport, TcpTransport)
            and self._loop.time() - self._certificate_checked_at >= SECONDS_PER_DAY
        ):
            self._certificate_checked_at = self._loop.time()
            self._transport.check_own_certificate()
        if (note := self.leaders.get_periodic_note()) is not None:
            self._send_note(note)
        now = self._loop.time()
        if self._replica.is_suspended and self.leaders.missed_since is not None:
            self.leaders.missed_since = now  # Whatever has suspended the node logs the reason.
        since = self.leaders.missed_since
        if (
            since is not None
            and now - since >= NO_LEADER_WARNING_SECONDS
            and now - self._warned_at >= 6 * NO_LEADER_WARNING_SECONDS
            and self.explain_uncertainty() is None
        ):
            self._warned_at = now
            log.warning(
                "in cluster %s, this node has had no known leader for %s: %s",
                self._settings.config.cluster,
                format_duration(now - since),
                self.explain_no_leader(),
            )

    def explain_no_leader(self) -> str:
        """Describe what may be keeping the nodes from electing a leader."""
        assert isinstance(self._transport, TcpTransport)
        troubles = {peer: self._transport.explain_silence(peer) for peer in self._settings.peers}
        problems = [f"{peer}: {trouble}" for peer, trouble in troubles.items() if trouble is not None]
        if actions := self._find_unrequested(self._replica.process.actions):
            problems.append(
                f"nothing runs {describe_requests('action', actions)}, which this node could take now: "
                f"{advise_on_actions(actions)}"
            )
        if (slow_disk := self._describe_slow_disk()) is not None:
            problems.append(slow_disk)
        if problems:
            return "; ".join(problems)
        advice = (
            "this node is connected to all of its peers; check that they can reach each other and use the same timers, "
            "and look for `failure` and `rejoining` in their /status"
        )
        if inputs := self._find_unrequested(self._replica.process.inputs):
            advice += f". The election may also need {describe_requests('input', inputs)}, which nothing has called"
        return advice

    def _find_unrequested(self, names: Iterable[str]) -> list[str]:
        """Return the given actions or inputs that are enabled, but that nothing has ever asked for."""
        return [name for name in names if name not in self._replica.requested and self._replica.is_enabled(name)]

    def _send_note(self, note: msgspec.Struct) -> None:
        if isinstance(self._transport, TcpTransport):
            self._transport.note(msgspec.msgpack.encode(note))

    def _explain_loss(self) -> str:
        """Return the reason why this node is no longer leader."""
        replica = self._replica
        if isinstance(replica.failure, ClosedError):
            return "was stopped"
        if replica.failure is not None:
            return f"failed ({replica.failure})"
        if replica.withdrawn:
            return "withdrew from leadership"
        if replica.token is not None:
            return f"lost leadership because {self._explain_expiry()}"
        event, name, sender = replica.turned
        return f"stepped down because {_describe_event(event, name, sender)}"

    def _explain_expiry(self) -> str:
        confirmation = self._replica.process.confirmation
        if confirmation is None:
            return f"its `{self._replica.process.until}` timer expired"
        if self._replica.is_writing:
            return "its messages were waiting for a write to its disk when its lease ended"
        return (
            f"no quorum has responded for {format_duration(self._replica.process.timers[confirmation.within].shortest)}"
        )


def _describe_event(event: str, name: str, sender: Name | None) -> str:
    match event:
        case "receive":
            return f"it received {name} from {sender}"
        case "timeout":
            return f"its `{name}` timer expired"
        case "start":  # a deliberate restart, because a node that really starts was not leader before
            return "it resigned"
        case "suspend":
            return name
        case "transfer":
            return "it transferred leadership"
        case "give_up":
            return "it released the lease"
        case _:
            return f"it handled `{event}`"
