"""Derive a fault scenario for a proxy from the run of a spec with the longest split brain."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.spec.immutable import immutable
from oneleader.tools.fault_injection.faults import FaultKind, ScheduledFault, SkipReason
from oneleader.tools.fault_injection.model_faults import (
    LONGEST,
    ModelFault,
    Overlap,
    RunBlockedError,
    TimedModel,
    simulate_fault,
)
from oneleader.tools.fault_injection.proxies import ExternalServer

REPLY_DELAYS_LEASES = (0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1.0, 1.5, 2, 4, LONGEST)
"""The reply delays to try, in lease durations."""
PAUSE_LENGTHS_LEASES = (2, 4, LONGEST)
EXTRA_HOLD_LEASES = 1.0
"""How long requests are still held back after split brain begins, in lease durations."""


@immutable
class DerivedScenario:
    """A derived scenario and its effect in the spec. Times are in lease durations."""

    strikes: tuple[ScheduledFault, ...]
    two: float
    """The length of the split brain in the spec, measured for at most one lease duration."""


def derive_scenario(stage: TimedModel) -> DerivedScenario | None:
    """Return a scenario that causes split brain in the spec, or None if no simulated run does."""
    if (longest := _find_longest_overlap(stage, ModelFault.UNANSWERED, REPLY_DELAYS_LEASES)) is not None:
        lasts, two = longest
        until = round(two.begin / stage.lease + EXTRA_HOLD_LEASES, 2)
        held = ScheduledFault(FaultKind.MUTE, until)
        late = (ScheduledFault(FaultKind.LATE, min(lasts, until)),) if lasts else ()
        return DerivedScenario((*late, held), two.length / stage.lease)
    if (longest := _find_longest_overlap(stage, ModelFault.PAUSED, PAUSE_LENGTHS_LEASES)) is not None:
        lasts, two = longest
        return DerivedScenario((ScheduledFault(FaultKind.PAUSE, lasts),), two.length / stage.lease)
    return None


def note_restart_limitation(stage: TimedModel) -> str:
    """Return a note if a server restart causes split brain in the spec, because a proxy cannot inject that."""
    if stage.can_forget is None or simulate_fault(stage, ModelFault.FORGETS, 0) is None:
        return ""
    return f"; not tested: {stage.can_forget} losing its data in a restart, which a proxy cannot cause"


def _find_longest_overlap(stage: TimedModel, wrong: ModelFault, tried: Sequence[float]) -> tuple[float, Overlap] | None:
    """Choose the fault length with the longest overlap, preferring one that tolerates a real program's imprecise
    timing.
    """
    runs = [simulate_fault(stage, wrong, round(lasts * stage.lease)) for lasts in tried]
    lengths = [-1 if run is None else run.length for run in runs]
    at = max(range(len(runs)), key=lambda index: (min(lengths[max(0, index - 1) : index + 2]), lengths[index], -index))
    run = runs[at]
    return None if run is None else (tried[at], run)


def derive_faults(elsewhere: ExternalServer, lease: float) -> tuple[tuple[ScheduledFault, ...] | SkipReason, str]:
    """Return the faults for the detected elector, or the reason why there are none, together with a note."""
    stage = elsewhere.stage(elsewhere.heard, lease)
    if stage is None:
        return SkipReason.NO_SPEC, "cannot identify the election library from its traffic; name its spec with --spec"
    where = f"in the spec {stage.model.protocol.name} with a lease of {lease:g} s,"
    try:
        others = note_restart_limitation(stage)
        run = derive_scenario(stage)
    except RunBlockedError as problem:
        return SkipReason.UNDECIDED, f"{where} no scenario can be derived: {problem}"
    if run is None:
        return SkipReason.NO_RUN, f"{where} neither a late reply nor a pause causes split brain{others}"
    length = f"for {run.two * lease:.1f} s" if run.two else "for a moment"
    longer = "or longer" if run.two >= 1 else "or longer if the work continues after the lock is lost"
    return run.strikes, f"{where} this causes split brain {length}, {longer}{others}"
