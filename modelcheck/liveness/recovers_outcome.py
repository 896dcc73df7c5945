"""Define the result of checking a `recovers` property."""

from __future__ import annotations

from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.liveness.blocked_run import (
    BlockedRun,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property


@immutable
class RecoversResult:
    """The result of checking a `recovers` property.

    Attributes:
        asked: The number of start states, each counted once per set of permanently down processes.
        explored: The number of states explored after faults stop.
        lost: The number of start states from which the goal is shown to be unreachable.
        cut: The number of other start states from which it was not reached, but one of `bounds` blocked a step.
        more: The amount by which the bounds were raised.
        native: Whether the native engine was used.
        symmetric: Whether symmetry reduction was used.
        stopped: The limit that ended the search early. If it is set, nothing else is known.
        trace: A run to the first lost state or, if there is none, to the first cut state.
    """

    claim: Property
    asked: int
    explored: int
    lost: int
    cut: int
    more: int
    bounds: tuple[str, ...]
    seconds: float
    native: bool
    symmetric: bool
    gone: int = 0
    stopped: Status | None = None
    trace: Trace | None = None
    is_proved: bool = False
    """Whether a recovery proof replaced the search. No states were counted in that case."""
    needs_old_messages: bool | None = False
    """Whether the property holds only because messages sent before stabilization can still arrive, although the
    network may lose them. None if it holds, but a bound or a limit left this question open."""
    run_without_old_messages: tuple[str, ...] = ()
    """If it needs them, the steps after which losing them leaves a dead end. The Python engine provides none."""
    extra_capacity: int = 0
    """How many more messages a channel can hold after stabilization."""
    blocked_run: BlockedRun | None = None
    """A run to a bound, if that is why the result is unknown."""

    @property
    def is_violated(self) -> bool:
        return self.lost > 0

    @property
    def holds(self) -> bool:
        return self.stopped is None and not self.lost and not self.cut
