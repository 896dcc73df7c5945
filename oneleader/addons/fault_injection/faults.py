"""Define faults and fault scenarios, and parse their command-line syntax.

Times are in multiples of the program's lease duration, counted from the first fault.
"""

import re
from collections.abc import Mapping
from enum import Enum

from oneleader.spec.immutable import immutable


class FaultKind(Enum):
    """A kind of fault. The values are the names on the command line."""

    LATE = "late-answers"
    MUTE = "late-requests"
    LOST = "lost-answers"
    BUSY = "busy"
    ERROR = "errors"
    RESET = "reset"
    DOWN = "outage"
    SILENT = "cut-off"
    DELETE = "deleted"
    TERMINATE = "terminated"
    CRASH = "crashed"
    PAUSE = "paused"


AT_ONCE = (FaultKind.RESET, FaultKind.DELETE, FaultKind.CRASH)
"""The instantaneous faults."""
OF_PROCESSES = (FaultKind.TERMINATE, FaultKind.CRASH, FaultKind.PAUSE)


class FaultTarget(Enum):
    LEADER = "leader"
    OTHER = "other"
    ALL = "all"


@immutable
class ScheduledFault:
    kind: FaultKind
    duration: float = 0
    target: FaultTarget = FaultTarget.LEADER
    at: float = 0

    def __str__(self) -> str:
        until = "" if self.kind in AT_ONCE else f"-{self.at + self.duration:.4g}"
        return f"{self.kind.value}@{self.at:g}{until}" + (
            "" if self.target is FaultTarget.LEADER else f":{self.target.value}"
        )


@immutable
class Reason:
    """A quotation from upstream documentation that shows a fault can occur, and its source."""

    sentence: str
    source: str


@immutable
class Schedule:
    name: str
    about: str
    faults: tuple[ScheduledFault, ...] = ()
    reasons: tuple[Reason, ...] = ()
    is_computed: bool = False
    """Whether the faults are derived from a spec, using the program's own durations."""
    asked: bool = False
    """Whether the scenario starts right after a request of the leader, before the reply."""

    @property
    def pauses(self) -> bool:
        return any(fault.kind is FaultKind.PAUSE for fault in self.faults)


class SkipReason(Enum):
    """The reason why a computed scenario was skipped."""

    NO_RUN = "the spec has no run with split brain"
    NO_SPEC = "the elector's spec is unknown"
    UNDECIDED = "the search for a counterexample was inconclusive"


class InvalidScenarioError(Exception):
    """The text is not a valid scenario. The message gives the reason."""


STRIKE = re.compile(r"([a-z-]+)@([0-9.]+)(?:-([0-9.]+))?(?::([a-z]+))?")
MAX_FAULT_LEASES = 100.0
AFTER_REQUEST_PREFIX = "asked"
"""The prefix of a scenario that waits for a request of the leader."""


def build_scenario(
    faults: tuple[ScheduledFault, ...], reasons: Mapping[FaultKind, Reason], *, asked: bool = False
) -> Schedule:
    """Build a scenario whose name is its definition, as in `busy@0-2,crashed@2.5:other`."""
    citations = dict.fromkeys(reasons[fault.kind] for fault in faults)
    name = ",".join([*([AFTER_REQUEST_PREFIX] if asked else []), *map(str, faults)])
    return Schedule(name, "custom scenario (times are in lease durations)", faults, tuple(citations), asked=asked)


def read(text: str, reasons: Mapping[FaultKind, Reason]) -> Schedule:
    """Parse a scenario, or raise `InvalidScenarioError`. The keys of `reasons` are the available faults."""
    first, *others = parts = [part.strip() for part in text.split(",")]
    asked = first == AFTER_REQUEST_PREFIX and bool(others) and FaultKind.MUTE in reasons
    return build_scenario(
        tuple(_parse_fault(part, reasons) for part in (others if asked else parts)), reasons, asked=asked
    )


def _parse_fault(text: str, reasons: Mapping[FaultKind, Reason]) -> ScheduledFault:
    match = STRIKE.fullmatch(text)
    if match is None:
        raise InvalidScenarioError(f"invalid fault {text!r} (examples: 'cut-off@0.5-2.5', 'crashed@1:other')")
    names = {kind.value: kind for kind in reasons}
    if match[1] not in names:
        raise InvalidScenarioError(f"{text!r}: unknown fault {match[1]!r}; expected {', '.join(names)}")
    kind = names[match[1]]
    whoms = {target.value: target for target in FaultTarget}
    if (match[4] or "leader") not in whoms:
        raise InvalidScenarioError(f"{text!r}: unknown target {match[4]!r}; expected {', '.join(whoms)}")
    if (match[3] is None) != (kind in AT_ONCE):
        wanted = (
            "is instantaneous, so it takes a single time"
            if kind in AT_ONCE
            else "needs a start and an end, such as 0.5-2.5"
        )
        raise InvalidScenarioError(f"{text!r}: {kind.value} {wanted}")
    try:
        begin = float(match[2])
        end = begin if match[3] is None else float(match[3])
    except ValueError:
        raise InvalidScenarioError(f"{text!r}: times must be numbers, in lease durations") from None
    if not begin <= end <= MAX_FAULT_LEASES or (begin == end and kind not in AT_ONCE):
        raise InvalidScenarioError(
            f"{text!r}: the fault must end after it starts, and within {MAX_FAULT_LEASES:g} lease durations"
        )
    return ScheduledFault(kind, round(end - begin, 6), whoms[match[4] or "leader"], begin)
