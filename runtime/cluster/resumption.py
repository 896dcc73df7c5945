"""Raise the terms of a cluster to the clock when it resumes after a stop.

While no member ran with its state, a second cluster may have given out higher tokens, because the disks were not
mounted. The states may also be backups. A node whose term comes from the clock therefore starts *cold*, and takes no
step until one of two things has happened:

- A peer that has the state by which the node knows it is already taking part, and passes on the *floor* to which it has
  raised its term. A rolling restart thus changes no term.
- A quorum is present, and none of it takes part. The floor is then the latest time that two of its clocks have reached.

The node needs only the peers that an election needs, and wrong clocks delay it by at most `PATIENCE_SECONDS`.

All nodes have to reach the same term, because a candidate might never catch up with a term that is thousands ahead of
its own. The first node of the quorum therefore chooses the floor. If two nodes still do, both adopt the higher one.
"""

import logging
from collections.abc import Callable
from typing import Final, NamedTuple

from oneleader.runtime.cluster.rejoin.abstention import Abstainer
from oneleader.runtime.cluster.rejoin.rejoiner import Surroundings
from oneleader.runtime.cluster.token_clock import SECOND, TOLERANCE, choose_scale, choose_time, explain_wrong_clocks
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.protocol.notes import Report
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica

log = logging.getLogger("oneleader")

PATIENCE_SECONDS: Final = 1.0
"""How long a node that could choose a floor waits for an earlier member to do so, or for a third clock."""


class _Reading(NamedTuple):
    report: Report
    received_at: float


class Resumption:
    """The floor of one run of a node whose tokens come from the clock. `trusts` tests a peer's state."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        abstainer: Abstainer,
        surroundings: Surroundings,
        trusts: Callable[[Name], bool],
    ) -> None:
        self._settings, self._replica, self._abstainer, self._trusts = settings, replica, abstainer, trusts
        self._loop, self._read_time = surroundings.loop, surroundings.read_time
        self._explain_silence = surroundings.transport.explain_silence
        self._scale = choose_scale(grants_locks=settings.config.locks is not None)
        self.is_cold = False
        self._floor: int | None = None
        self._readings: dict[Name, _Reading] = {}
        self._quorum_since: float | None = None
        self.require_floor(abstainer.get_term())

    def require_floor(self, term: int) -> None:
        """Make the node cold if `term`, from which it would go on, comes from the clock."""
        self.is_cold = term >= self._scale.lowest_term

    def announce_floor(self) -> int | None:
        """Return the floor for a report, or None if the node does not take part with a term from the clock."""
        if self._replica.is_suspended or (term := self._abstainer.get_term()) < self._scale.lowest_term:
            return None
        if self._floor is None:  # The node has founded, joined or rejoined the cluster.
            self._floor = term
        return self._floor

    def handle_report(self, sender: Name, report: Report) -> bool:
        """Learn from a report. Return whether some peer may have a lower floor than this node now."""
        before = self._floor
        if report.floor is not None and not report.is_empty and self._trusts(sender):
            if self.is_cold or self._floor is not None:
                self.is_cold, self._floor = False, max(self._floor or 0, report.floor)
                return before != self._floor or 0 < report.floor < self._floor
        elif self.is_cold:
            self._readings[sender] = _Reading(report, self._loop.time())
        return False

    def choose_floor(self) -> None:
        """End the wait of a cold node if it has heard enough."""
        me, now, reports = self._settings.me, self._loop.time(), self._list_reports()
        has_quorum = self._is_quorum(frozenset(name.number for name in (me, *reports) if name.kind == me.kind))
        # If the spec does not say what a quorum is, the node may be able to lead without any peer.
        if not has_quorum and (self._replica.process.confirmation or self._replica.process.rejoining):
            self._quorum_since = None
            return
        if self._quorum_since is None:
            self._quorum_since = now
        times = {name: report.time for name, report in reports.items() if report.time is not None}
        times[me] = self._read_time() // 1000
        problem = explain_wrong_clocks(times)
        has_clocks = len(times) > len(self._settings.peers) or (len(times) > 1 and problem is None)
        is_first = all(me < name or report.is_empty for name, report in reports.items())
        if not (has_quorum and has_clocks and is_first) and now < self._quorum_since + PATIENCE_SECONDS:
            return
        if problem is not None:
            log.warning("%s resumes the cluster, although %s. Correct that, or tokens can fall", me, problem)
        is_supported = len(times) > 1 or not self._settings.peers
        self.is_cold, self._floor = False, self._scale.convert(choose_time(times.values())) if is_supported else 0

    def raise_term(self) -> None:
        """Restart the replica at the floor if its term is lower."""
        if self._floor is not None:
            self._abstainer.advance(self._floor)

    def warn_of_early_clock(self) -> None:
        if self._scale.is_ahead(term := self._abstainer.get_term(), self._read_time() // 1000):
            log.warning(
                "%s has the term %d, which is ahead of its clock. Correct the clock. If it is right, set "
                "`tokens-above` to a higher number when you start over, or the tokens will fall",
                self._settings.me,
                term,
            )

    def describe_wait(self) -> str:
        missing = sorted(self._settings.peers - self._list_reports().keys())
        details = "; ".join(f"{peer}: {self._explain_silence(peer) or 'it has not answered yet'}" for peer in missing)
        wait = "cannot reach a quorum" if self._quorum_since is None else "is comparing the members' clocks"
        return f"{self._settings.me} has restarted, and {wait}. {details}".rstrip()

    def _list_reports(self) -> dict[Name, Report]:
        earliest = self._loop.time() - TOLERANCE / SECOND / 2
        return {name: report for name, (report, received_at) in self._readings.items() if received_at >= earliest}

    def _is_quorum(self, numbers: frozenset[int]) -> bool:
        if self._replica.process.confirmation is not None:
            return self._replica.is_quorum(numbers)
        return 2 * len(numbers) > self._settings.sizes[self._settings.me.kind]
