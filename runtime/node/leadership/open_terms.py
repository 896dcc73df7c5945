"""Track the terms whose `async with` blocks an application has entered, and cancel them when leadership is lost."""

import contextlib
import logging
from collections.abc import Sequence

from oneleader.runtime.node.leadership.blocks import RunningBlocks
from oneleader.runtime.node.leadership.withdrawal import Cause, Withdrawal
from oneleader.runtime.node.term import OVERDUE_SECONDS, Term
from oneleader.runtime.protocol.process import Name

log = logging.getLogger("oneleader")


class OpenTerms:
    """The entered terms of one node. Each counts as one of its `blocks` until it is removed."""

    def __init__(self, me: Name, blocks: RunningBlocks, withdrawal: Withdrawal, cleanup_seconds: float) -> None:
        self._me, self._blocks, self._withdrawal = me, blocks, withdrawal
        self._cleanup_seconds = cleanup_seconds
        self._tracking: dict[Term, contextlib.ExitStack] = {}
        self.active: list[Term] = []
        """The terms whose blocks are running and have not lost their leadership."""
        self.overdue: list[Term] = []
        """The terms whose blocks are still running long after they were cancelled."""
        self.overdue_total = 0
        """The number of terms that have ever been overdue."""
        self.pause_count = 0
        """The number of hand-overs in progress that keep new blocks from starting."""
        self.is_ending = False
        """Whether a hand-over is waiting for the blocks to end."""

    async def end_early(self, terms: Sequence[Term], seconds: float) -> None:
        """Ask some blocks to end although the node still leads, and wait at most `seconds` for all blocks."""
        self.is_ending = True
        try:
            for term in terms:
                term.interrupt()
            await self._blocks.wait(seconds)
        finally:
            self.is_ending = False

    def add(self, term: Term) -> None:
        term.cleanup_seconds = self._cleanup_seconds
        self.active.append(term)
        self._tracking.setdefault(term, contextlib.ExitStack()).enter_context(self._blocks.track(term.token))

    def remove(self, term: Term) -> None:
        if term in self.active:
            self.active.remove(term)
        if (tracking := self._tracking.pop(term, None)) is not None:
            tracking.close()
        if term in self.overdue:
            self.overdue.remove(term)
            log.warning("%s: the overdue leadership block has ended", self._me)
            if not self.overdue:
                self._withdrawal.end(Cause.OVERDUE)

    def cancel_lost(self, token: int | None) -> None:
        """Cancel the blocks of the terms that do not continue under the node's current `token`."""
        self.active = [term for term in self.active if term.still(token)]

    def report_overdue(self, term: Term) -> None:
        """Count and log a block that is still running `OVERDUE_SECONDS` seconds after it was cancelled."""
        self.overdue_total += 1
        self.overdue.append(term)
        log.error(
            "%s lost leadership (token %d), but a leadership block is still running %g s after it was "
            "cancelled, and may overlap with the next leader. Let CancelledError propagate and await "
            "long-running operations, or in a thread, check `leading.leads()` more often",
            self._me,
            term.token,
            OVERDUE_SECONDS,
        )
