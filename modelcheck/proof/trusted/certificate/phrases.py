"""Put a network, faults and timing into words. Certificates store these phrases, so none may be reworded."""

from collections.abc import Iterable

from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.environment import LOSSES, is_covered
from oneleader.spec.protocol import Clocks, Fault, FaultKind, Network


def describe_network(network: Network) -> str:
    return ", ".join(network.faults) or "reliable, in order on each link"


COVERED = "already modelled, because any process may be arbitrarily slow"
"""The reason why faults that only slow a process down add no behaviours to an untimed model."""


LOST = "already modelled, because any message may be lost"
"""The reason why a cut link adds no behaviours."""


def describe_faults(faults: tuple[Fault, ...], *, timed: bool = False) -> str:
    return ", ".join(_describe_fault(fault, timed) for fault in faults) or "none"


def _describe_fault(fault: Fault, timed: bool) -> str:
    notes = []
    if fault.kind is FaultKind.RESTART:
        notes.append("crash and restart in one step")
    if fault.up_to is not None:
        notes.append({0: "never", 1: "at most once in a run"}.get(fault.up_to, f"at most {fault.up_to} times in a run"))
    if is_covered(fault.kind, timed=timed):
        notes.append(LOST if fault.kind in LOSSES else COVERED)
    subject = fault.kind.value if fault.of is None else f"{fault.kind.value} of any {fault.of}"
    return f"{subject} ({'; '.join(notes)})" if notes else subject


def time_to_json(clocks: Clocks | None, faults: Iterable[Fault]) -> list[str]:
    """Return the timing assumptions as sentences, or an empty list for an untimed spec."""
    drifts = any(fault.kind is FaultKind.DRIFT for fault in faults)
    return [] if clocks is None else list(describe_timing(clocks, drifts=drifts))
