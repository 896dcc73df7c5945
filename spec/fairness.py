"""The fairness assumptions that a `fairness:` declaration can make."""

from dataclasses import field
from enum import Enum

from oneleader.spec.immutable import immutable
from oneleader.spec.source import NOWHERE, Span


class Strength(Enum):
    """The strength of a fairness assumption.

    Under `WEAK` fairness, an action that is eventually always enabled is taken infinitely often. Under `STRONG`
    fairness, so is an action that is enabled infinitely often.
    """

    WEAK = "weak"
    STRONG = "strong"


class ActionClass(Enum):
    """The class of actions that a fairness assumption applies to."""

    DELIVERY = "delivery"
    TIMEOUT = "timeout"
    RECOVERY = "recovery"
    ACTION = "action"
    INPUT = "input"


@immutable
class FairnessAssumption:
    """A fairness assumption, which applies to each process and each link separately.

    `name` selects one message, timer, action or input. If it is empty, the assumption covers all of them.
    """

    strength: Strength
    what: ActionClass
    name: str = ""
    span: Span = field(default=NOWHERE, compare=False, repr=False)

    def __str__(self) -> str:
        of = " of " if self.what is ActionClass.DELIVERY else " "
        return f"{self.strength.value} {self.what.value}" + (f"{of}{self.name}" if self.name else "")

    def describe(self) -> str:
        """State the assumption in plain words, with its condition. No assumption rules out the loss of a message."""
        if self.what is ActionClass.RECOVERY:
            return "crashes, pauses and partitions eventually end"
        subject, state, outcome = {
            ActionClass.DELIVERY: ("messages", "deliverable", "arrive"),
            ActionClass.TIMEOUT: ("timers", "armed", "fire"),
            ActionClass.ACTION: ("actions", "enabled", "run"),
            ActionClass.INPUT: ("inputs", "enabled", "occur"),
        }[self.what]
        name = f"`{self.name}` " if self.name else ""
        duration = "stay" if self.strength is Strength.WEAK else "stay or keep becoming"
        return f"{name}{subject} that {duration} {state} eventually {outcome}"


@immutable
class Fairness:
    """The assumptions under which `leads_to` properties are checked.

    `calm` means that faults eventually stop. `apart` means that from then on no timer fires while a message that would
    change the state is in flight.
    """

    calm: bool
    apart: bool
    promises: tuple[FairnessAssumption, ...]
    span: Span = field(default=NOWHERE, compare=False, repr=False)

    def __str__(self) -> str:
        assumptions = [*(["eventually calm"] if self.calm else []), *map(str, self.promises)]
        return ", ".join([*assumptions, *(["timers apart"] if self.apart else [])])

    def describe(self) -> str:
        """State the assumptions in plain words. Return an empty string if there are none."""
        clauses = ["faults eventually stop"] if self.calm else []
        clauses += [promise.describe() for promise in self.promises]
        if self.apart:
            clauses.append("once faults stop, messages arrive before any timer fires")
        return "; ".join(clauses)
