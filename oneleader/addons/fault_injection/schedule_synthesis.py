"""Derive a fault scenario for a proxy from the run of a spec with the longest split brain."""

from collections.abc import Sequence

from oneleader.addons.fault_injection.faults import FaultKind, ScheduledFault, SkipReason
from oneleader.addons.fault_injection.model_faults import (
    LONGEST,
    ModelFault,
    Overlap,
    RunBlockedError,
    TimedModel,
    simulate_fault,
)
from oneleader.addons.fault_injection.proxies import ExternalServer
from oneleader.spec.immutable import immutable

REPLY_DELAYS_LEASES = (0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1.0, 1.5, 2, 4, LONGEST)
"""The reply delays to try, in lease durations."""
PAUSE_LENGTHS_LEASES = (2, 4, LONGEST)
EXTRA_HOLD_LEASES = 1.0
"""How long requests are still held back after split brain begins, in lease durations."""


@immutable
class DerivedScenario:
    """A derived scenario and its effect in the spec. Times are in lease durations."""

    faults: tuple[ScheduledFault, ...]
    split_brain: float
    """The length of the split brain in the spec, measured for at most one lease duration."""


def derive_scenario(timed_model: TimedModel) -> DerivedScenario | None:
    """Return a scenario that causes split brain in the spec, or None if no simulated run does."""
    if (longest := _find_longest_overlap(timed_model, ModelFault.UNANSWERED, REPLY_DELAYS_LEASES)) is not None:
        lasts, two = longest
        until = round(two.begin / timed_model.lease + EXTRA_HOLD_LEASES, 2)
        held = ScheduledFault(FaultKind.MUTE, until)
        late = (ScheduledFault(FaultKind.LATE, min(lasts, until)),) if lasts else ()
        return DerivedScenario((*late, held), two.length / timed_model.lease)
    if (longest := _find_longest_overlap(timed_model, ModelFault.PAUSED, PAUSE_LENGTHS_LEASES)) is not None:
        lasts, two = longest
        return DerivedScenario((ScheduledFault(FaultKind.PAUSE, lasts),), two.length / timed_model.lease)
    return None


def note_restart_limitation(timed_model: TimedModel) -> str:
    """Return a note if a server restart causes split brain in the spec, because a proxy cannot inject that."""
    if timed_model.can_forget is None or simulate_fault(timed_model, ModelFault.FORGETS, 0) is None:
        return ""
    return f"; not tested: {timed_model.can_forget} losing its data in a restart, which a proxy cannot cause"


def _find_longest_overlap(
    timed_model: TimedModel, wrong: ModelFault, tried: Sequence[float]
) -> tuple[float, Overlap] | None:
    """Choose the fault length with the longest overlap, preferring one that tolerates a real program's imprecise
    timing.
    """
    runs = [simulate_fault(timed_model, wrong, round(lasts * timed_model.lease)) for lasts in tried]
    lengths = [-1 if run is None else run.length for run in runs]
    at = max(range(len(runs)), key=lambda index: (min(lengths[max(0, index - 1) : index + 2]), lengths[index], -index))
    run = runs[at]
    return None if run is None else (tried[at], run)


def derive_faults(external_server: ExternalServer, lease: float) -> tuple[tuple[ScheduledFault, ...] | SkipReason, str]:
    """Return the faults for the detected elector, or the reason why there are none, together with a note."""
    timed_model = external_server.timed_model(external_server.captured, lease)
    if timed_model is None:
        return SkipReason.NO_SPEC, "cannot identify the election library from its traffic; name its spec with --spec"
    where = f"in the spec {timed_model.model.protocol.name} with a lease of {lease:g} s,"
    try:
        others = note_restart_limitation(timed_model)
        run = derive_scenario(timed_model)
    except RunBlockedError as problem:
        return SkipReason.UNDECIDED, f"{where} no scenario can be derived: {problem}"
    if run is None:
        return SkipReason.NO_RUN, f"{where} neither a late reply nor a pause causes split brain{others}"
    length = f"for {run.split_brain * lease:.1f} s" if run.split_brain else "for a moment"
    longer = "or longer" if run.split_brain >= 1 else "or longer if the work continues after the lock is lost"
    return run.faults, f"{where} this causes split brain {length}, {longer}{others}"
