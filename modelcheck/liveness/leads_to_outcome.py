"""The result of checking a `leads_to` property."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Literal

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.liveness.blocked_run import BlockedRun
from oneleader.modelcheck.liveness.crashed_counters import find_unread_processes, normalize_crashed_counters
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.fairness import Fairness
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property
from oneleader.spec.show import show

NOTHING = Fairness(False, False, ())
"""The empty fairness assumption, for specs that declare none."""

HOLDS_REASON = "every fair run reaches the goal"
SOME = "a fair run never reaches the goal"
VACUOUS = "the premise (left of `~>`) is never true"
UNFAIR = "no run within the bounds satisfies the fairness assumption"
HELD_UP = "a run can reach a timelock, a state in which time cannot advance"
STOPS_SHORT = "before it reaches the goal, a run hits a bound"


@immutable
class LeadsToResult:
    """The result of checking a `leads_to` property under `fairness`.

    Attributes:
        holds: Whether the property holds, or None if that is unknown.
        reason: A description of the result.
        more: The amount by which the bounds were raised after faults stop.
        bounds: The bounds that blocked a potential counterexample or, if the property holds, any step.
        rebased: The names of the counters that were normalized to their minimum.
        trace: A counterexample, which ends in a cycle that can repeat forever.
        stopped: The limit that ended the search early. If it is set, nothing else is known.
    """

    claim: Property
    fairness: Fairness
    holds: bool | None
    reason: str
    states: int = 0
    steps: int = 0
    more: int = 0
    bounds: tuple[str, ...] = ()
    rebased: tuple[str, ...] = ()
    seconds: float = 0.0
    engine: Literal["native", "python"] = "native"
    trace: Trace | None = None
    stopped: Status | None = None
    blocked_run: BlockedRun | None = None
    """A run to a bound, if that is why the result is unknown. The Python engine does not provide one."""

    @property
    def is_violated(self) -> bool:
        return self.holds is False


def read_epoch_counter(model: Model, state: State, epoch: Epoch) -> int:
    """Return a representative counter of an epoch. The same variable of the same process is used in every state."""
    kind, variable = epoch.variables[0]
    process = state.processes[model.kind_index[kind]][0]
    return int(process.values[model.variable_index[kind, variable]])


def measure_epoch_increases(
    model: Model, epochs: Sequence[Epoch], taken: Sequence[Successor], loop: int
) -> dict[str, int]:
    """Return how much the steps after `loop` raise each epoch, keyed by variable name. Unchanged epochs are omitted."""
    first = taken[loop - 1].state if loop else take_initial_step(model).state
    states = [state for state in (first, *(successor.state for successor in taken[loop:])) if state is not None]
    down = find_unread_processes(model, epochs, states)
    before, after = (normalize_crashed_counters(model, state, epochs, down) for state in (states[0], states[-1]))
    increases = {
        e.variables[0][1]: read_epoch_counter(model, after, e) - read_epoch_counter(model, before, e) for e in epochs
    }
    return {name: amount for name, amount in increases.items() if amount}


def describe_lasso(
    model: Model, taken: Sequence[Successor], loop: int, rises: dict[str, int], fairness: Fairness, subject: int
) -> Violation:
    """Describe a run that repeats the steps after `loop` forever, or stops if there are none.

    `model` is prepared for the property. `subject` is the index of the process that it is about, if any.
    """
    (claim,) = model.protocol.properties
    assert claim.then is not None
    text = f"{show(claim.expression)} ~> {show(claim.then)}"
    return Violation(claim.name, text, tuple(_describe_run(model, taken, loop, rises, fairness, subject)))


def _describe_run(
    model: Model, taken: Sequence[Successor], loop: int, rises: dict[str, int], fairness: Fairness, subject: int
) -> Iterator[str]:
    (claim,) = model.protocol.properties
    assert claim.then is not None
    whom = f" of {model.names[model.kind_index[claim.about]][subject]}" if claim.about is not None else ""
    if loop == len(taken):
        yield "the run can stop in this state"
    else:
        which = f"step {loop + 1}" if loop + 1 == len(taken) else f"steps {loop + 1} to {len(taken)}"
        risen = " and ".join(f"`{name}` {amount} higher" for name, amount in rises.items())
        yield f"{which} can repeat forever{f', each time with {risen}' if risen else ''}"
    premise = show(claim.expression)
    goal = f"the goal `{show(claim.then)}`{whom}"
    if premise == "true":
        yield f"from some step on, {goal} is never true"
    else:
        yield f"`{premise}` becomes true, but {goal} is never true from then on"
    yield (
        f"the run satisfies the fairness assumptions: {fairness.describe()}"
        if str(fairness)
        else "the spec has no fairness assumption, so no step is ever required to happen"
    )
