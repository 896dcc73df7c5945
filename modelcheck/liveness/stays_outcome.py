"""The result of checking a `stays` property."""

from __future__ import annotations

from typing import Literal

from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property
from oneleader.spec.show import show

KEEPS = "the condition stays true"
ENDS = "the condition can become false"
SETTLES = "the condition stays true in every steady state"
WAVERS = "the condition can flap forever, even after faults stop"
BEHIND = "the steady state may lie beyond a bound"
UNHEARD = "there is no quorum"
RESTLESS = "the condition holds in no steady state, even without faults"


@immutable
class StaysResult:
    """The result of checking a `stays` property.

    Attributes:
        holds: Whether the property holds, or None if that is unknown.
        reason: A description of the result.
        spared: The process and its quorum, which can always communicate.
        times: A description of the timing assumptions.
        resting: The number of steady states that were checked.
        states: The number of states explored from them.
        bounds: The bounds that blocked steps, before or after a steady state.
        stopped: The limit that ended the search early. If it is set, nothing else is known.
        stopped_later: The limit that ended a later search with higher bounds.
    """

    claim: Property
    holds: bool | None
    reason: str
    spared: tuple[Name, ...] = ()
    times: tuple[str, ...] = ()
    resting: int = 0
    states: int = 0
    bounds: tuple[str, ...] = ()
    seconds: float = 0.0
    engine: Literal["native", "python"] = "native"
    trace: Trace | None = None
    stopped: Status | None = None
    stopped_later: Status | None = None

    @property
    def is_violated(self) -> bool:
        return self.holds is False

    @property
    def network_assumption(self) -> str:
        """A description of the assumption about the network."""
        if self.claim.quorum_of is None:
            return ""
        return f"while {describe_network_assumption(self.spared, self.claim)}"


def describe_network_assumption(spared: tuple[Name, ...], claim: Property) -> str:
    if not spared:
        return "no process is connected"
    subject, *others = map(str, spared)
    if not others:
        return f"{subject} is up"
    peers = others[0] if len(others) == 1 else f"each of {', '.join(others[:-1])} and {others[-1]}"
    return f"messages between {subject} and {peers} arrive within {claim.within} ms"


def describe_flapping(claim: Property, whom: Name | None, loop: int, length: int) -> Violation:
    """Describe a run in which the steps after `loop` repeat forever and the condition flaps."""
    of = "" if whom is None else f" for {whom}"
    clauses = (
        f"steps {loop + 1} to {length} can repeat forever, and the condition alternates between true and false{of}",
        "the cycle contains no fault, and every continuation leads back to it",
    )
    return Violation(claim.name, show(claim.expression), clauses, f"{claim.name} can flap forever")


def describe_lost_condition(model: Model, claim: Property, rest: int) -> Violation:
    """Describe a trace that reaches a steady state after `rest` steps and then falsifies the condition."""
    subject = model.spared[0]
    clauses = (
        f"after step {rest} the system is in a steady state: without faults, the condition stays true for {subject}",
        f"the condition becomes false here, although {describe_network_assumption(model.spared, claim)}",
    )
    return Violation(claim.name, show(claim.expression), clauses)
