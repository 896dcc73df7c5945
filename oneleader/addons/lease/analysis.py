"""The result of analyzing an elector's settings."""

from enum import IntEnum, auto

from oneleader.addons.lease.settings import Settings
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable


@immutable
class TimeBound:
    """A worst-case time. If `is_partial`, the search bounds cut off runs that may take longer."""

    milliseconds: int
    is_partial: bool = False


class Question(IntEnum):
    """The questions of an analysis, from the most important to the least."""

    SPLIT_BRAIN = auto()
    OVERLAP = auto()
    MARGIN = auto()
    """The shortest safe lease if there is split brain, and otherwise the shortest unsafe pause."""
    FAILOVER = auto()
    STALL = auto()


@immutable
class Analysis:
    """What an elector guarantees with some settings. Durations are in milliseconds.

    Attributes:
        settings: The settings as configured.
        effective_duration: The lease duration after the library or server has rounded or clamped it.
        split_brain: Two leaders can be active at once, even if no process is paused.
        trace: A run that ends in split brain.
        overlap: How long split brain can last. For client-go, this is the whole overlap. For a `TtlElector`, it counts
            from the moment when the network stops losing messages.
        safe_duration: The shortest lease that rules out split brain; None if there is no need or none was found.
        unsafe_pause: The shortest process pause that allows split brain, if there is none without a pause.
        failover: The time from a leader's crash until another is active; None if that may never happen.
        tolerated_stall: The longest server stall that the leader survives; None if it can be deposed without one.
        method: How the figures were obtained.
        split_brain_notes: What causes split brain, or how to prevent it.
        failover_note: Why failover may never finish.
        needs_late_renewal: For client-go, whether an established leader that is only cut off stops in time.
        answered: The last question that is answered. The attributes for later ones have no meaning yet.
    """

    settings: Settings
    effective_duration: int
    split_brain: bool
    trace: Trace | None
    overlap: TimeBound | None
    safe_duration: int | None
    unsafe_pause: int | None
    failover: TimeBound | None
    tolerated_stall: int | None
    method: str
    split_brain_notes: tuple[str, ...] = ()
    failover_note: str | None = None
    needs_late_renewal: bool | None = None
    answered: Question = Question.STALL

    @property
    def exit_status(self) -> int:
        return 1 if self.split_brain or self.failover is None else 0
