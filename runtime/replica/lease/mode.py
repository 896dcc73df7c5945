"""Decide whether a node acts only with grants, and whether that guarantees one leader at a time in its cluster.

A node acts only with grants unless it has `exclusive = false`.
"""

import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass

import msgspec

from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.protocol.notes import ModeNote
from oneleader.runtime.protocol.process import Name

log = logging.getLogger("oneleader")


@dataclass(frozen=True)
class Exclusivity:
    """The state of the guarantee of one leader at a time, as `/status` shows it."""

    enabled: bool
    """Whether this node acts only with grants from a quorum."""
    in_force: bool
    """Whether all members do, as far as this node has heard."""
    reason: str | None
    """Why the guarantee is not in force."""
    cleanup_seconds: float
    clock_drift: float
    promise_seconds: float


class ExclusiveMode:
    """One node's mode, and those of its peers.

    `setting` is the value of `exclusive`, and `find_unmet` returns what is not proved for the cluster at present, if
    anything.
    """

    def __init__(
        self,
        me: Name,
        terms: LeaseTerms,
        setting: bool | None,
        find_unmet: Callable[[], str],
    ) -> None:
        self._me, self._terms, self._setting, self._find_unmet = me, terms, setting, find_unmet
        self._peer_modes: dict[Name, ModeNote] = {}

    @property
    def enabled(self) -> bool:
        """Whether this node acts only with grants."""
        return self._setting is not False

    def greeting(self) -> bytes:
        """Return the note to send first on a new connection."""
        return msgspec.msgpack.encode(ModeNote(self.enabled, self._setting is not None))

    def log_startup(self) -> None:
        """Log the mode in which the node starts."""
        if self.enabled and not self._find_unmet():
            promise = self._terms.format_arithmetic()
            log.info("%s acts as the leader only with lease grants from a quorum, of %s", self._me, promise)
        else:
            level = logging.INFO if self._setting is False else logging.WARNING
            log.log(level, "two leaders can overlap, because %s", self._explain_gap(()))

    def handle_note(self, peer: Name, note: ModeNote) -> None:
        """Record the mode of `peer`, and warn if it undoes this node's guarantee."""
        before, self._peer_modes[peer] = self._peer_modes.get(peer), note
        if self.enabled and not note.enabled and note != before:
            log.warning("two leaders can overlap, because %s", self._explain_gap((peer,)))

    def describe(self, peers: Iterable[Name]) -> Exclusivity:
        """Return the state of the guarantee in a cluster whose other members are `peers`."""
        reason = self._explain_gap(peers)
        terms = self._terms
        return Exclusivity(self.enabled, reason is None, reason, terms.cleanup, terms.drift, round(terms.promise, 6))

    def _explain_gap(self, peers: Iterable[Name]) -> str | None:
        """Return why one leader at a time is not guaranteed, or None if it is."""
        if self._setting is False:
            return f"{self._me} has `exclusive = false`"
        if unmet := self._find_unmet():
            return f"it is not proved that {unmet}"
        for peer in peers:
            if peer not in self._peer_modes:
                return f"{peer} has not been reached since {self._me} started, so its setting is unknown"
            if not self._peer_modes[peer].enabled:
                return f"{peer} does not have `exclusive = true`"
        return None
