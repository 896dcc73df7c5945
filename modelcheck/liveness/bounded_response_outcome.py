"""The result of checking a `recovers ... within` property."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Literal

from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.liveness.leads_to_outcome import HELD_UP
from oneleader.modelcheck.semantics.model import Name
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property
from oneleader.spec.show import show, show_duration

NEVER = "the goal may never be reached"


@immutable
class BoundedResponseResult:
    """The result of checking a `recovers ... within` property.

    Attributes:
        latest: The worst-case time to the goal after faults stop, in milliseconds, or None if a run never reaches it.
        asked: The number of start states, each counted once per set of permanently down processes.
        waiting: The number of start states in which the goal does not hold yet.
        explored: The number of states explored.
        never: The number of start states from which the goal may never be reached.
        cut: The number of other start states from which a run first hits one of `bounds`, so that it may take longer.
        held_up: The number of start states from which a timelock can occur before the goal.
        more: The amount by which the bounds were raised after faults stop.
        times: A description of the timing assumptions.
        trace: A run that takes the longest time.
        stopped: The limit that ended the search early. If it is set, nothing else is known.
        stopped_later: The limit that ended a later search with higher bounds.
    """

    claim: Property
    latest: int | None
    asked: int = 0
    waiting: int = 0
    explored: int = 0
    never: int = 0
    cut: int = 0
    bounds: tuple[str, ...] = ()
    more: int = 0
    gone: int = 0
    times: tuple[str, ...] = ()
    symmetric: bool = False
    seconds: float = 0.0
    engine: Literal["native", "python"] = "native"
    trace: Trace | None = None
    stopped: Status | None = None
    held_up: int = 0
    stopped_later: Status | None = None

    @property
    def limit(self) -> int:
        assert self.claim.within is not None
        return self.claim.within

    @property
    def holds(self) -> bool | None:
        """Whether the property holds, or None if that is unknown."""
        if self.stopped is not None:
            return None
        if self.latest is None or self.latest > self.limit:
            return False
        return None if self.cut or self.held_up else True

    @property
    def is_violated(self) -> bool:
        return self.holds is False

    @property
    def reason(self) -> str:
        """A description of the result, or an empty string if the search was stopped."""
        if self.stopped is not None:
            return ""
        if self.latest is None:
            return NEVER
        latest = show_duration(self.latest)
        if self.latest > self.limit:
            more = " or more" if self.cut else ""  # a longer run may lie beyond a bound
            return f"reaching the goal can take {latest}{more}, but the limit is {show_duration(self.limit)}"
        if self.held_up:
            return HELD_UP
        return f"the worst case is {latest} or more" if self.cut else f"the goal is reached within {latest}"


def describe_late_run(claim: Property, latest: int | None, gone: Sequence[Name], *, stands: bool = False) -> Violation:
    """Describe a run that reaches the goal after `latest` milliseconds, or never if that is None.

    `stands` means that only time can pass in the last state.
    """
    took = "may never reach its goal" if latest is None else f"takes {show_duration(latest)}"
    clauses = tuple(_describe_run(claim, latest, gone, stands))
    return Violation(claim.name, show(claim.expression), clauses, f"{claim.name} {took}")


def _describe_run(claim: Property, latest: int | None, gone: Sequence[Name], stands: bool) -> Iterator[str]:
    assert claim.within is not None
    if gone:
        who = " and ".join(map(str, gone))
        yield f"{who} {'is' if len(gone) == 1 else 'are'} permanently down, and no other fault occurs"
    if stands:
        yield "in the last state the goal is false, and only time can pass"
    elif latest is None:
        yield "the goal is false throughout the cycle, in which time passes"
    else:
        yield f"the goal is false until the last step; the limit is {show_duration(claim.within)}"
