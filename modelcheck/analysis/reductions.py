"""Determine which state-space reductions apply to a model, by running the analyses of this package.

Each reduction can be disabled by name, and a verdict lists those that were active.
"""

import math
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

from oneleader.modelcheck.analysis.budget import BudgetExceededError
from oneleader.modelcheck.analysis.dead_messages import DeadMessages, find_dead_messages
from oneleader.modelcheck.analysis.dead_variables import DeadVariable, find_always_armed_timers, find_dead_variables
from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, find_epochs, find_shifted_dead_messages
from oneleader.modelcheck.semantics.model import Model, Packet
from oneleader.spec.environment import may_be_split
from oneleader.spec.immutable import immutable
from oneleader.spec.types import Value

SYMMETRY = "symmetry"
DEAD_VARIABLES = "dead variables"
ALWAYS_ARMED = "timers that are always armed"
DEAD_MESSAGES = "dead messages"
REBASED = "rebased numbers"
"""Not in `ALL`, because it changes the meaning of a bound from the size of a number to the gap between numbers."""
PARTIAL_ORDER = "partial order"
"""Not in `ALL`, because it preserves reachability but neither path lengths nor the graph that liveness needs."""
ALL = frozenset((SYMMETRY, DEAD_VARIABLES, ALWAYS_ARMED, DEAD_MESSAGES))


@immutable
class Reductions:
    """The reductions for one model. `messages` assumes that dead variables have already been reset."""

    symmetry: bool = False
    variables: tuple[DeadVariable, ...] = ()
    armed: frozenset[tuple[str, str]] = frozenset()
    messages: tuple[DeadMessages, ...] = ()
    epochs: tuple[Epoch, ...] = ()
    left_out: tuple[str, ...] = ()
    """A description of each requested reduction whose analysis gave up."""
    partial_order: bool = False
    fingerprints: int | None = None
    """The seed for hash compaction, if enabled. Unlike the other reductions, it can miss states."""
    has_abandoned_messages: bool = False
    """Whether the analysis of dead messages gave up for some process type."""

    @property
    def names(self) -> frozenset[str]:
        """The names of the reductions that have an effect."""
        is_active = {
            SYMMETRY: self.symmetry,
            DEAD_VARIABLES: bool(self.variables),
            ALWAYS_ARMED: bool(self.armed),
            DEAD_MESSAGES: any(dead.dead for dead in self.messages),
            REBASED: bool(self.epochs),
            PARTIAL_ORDER: self.partial_order,
        }
        return frozenset(name for name, is_on in is_active.items() if is_on)


def compute_reductions(
    model: Model,
    wanted: frozenset[str] = ALL,
    seconds: float = 0.0,
    *,
    covers: bool = True,
    deadline: float = math.inf,
    prefers_guards: bool = False,
) -> Reductions:
    """Run the analyses for the requested reductions.

    Args:
        model: The model to analyse.
        wanted: The names of the requested reductions.
        seconds: The time limit of the search, of which the analyses may use half, or 0 for no limit.
        covers: Whether coverage must be preserved. Liveness checks do not need it.
        deadline: The value of `time.monotonic()` at which the analyses give up in any case.
        prefers_guards: As in `find_dead_messages`.

    Returns:
        The reductions that apply. An analysis that gives up is noted in `left_out`.
    """
    until = min(time.monotonic() + seconds / 2, deadline) if seconds else deadline
    left_out: list[str] = []

    variables: tuple[DeadVariable, ...] = ()
    armed: frozenset[tuple[str, str]] = frozenset()
    with _record_give_up(DEAD_VARIABLES, left_out):
        variables = find_dead_variables(model, until) if DEAD_VARIABLES in wanted else ()
    with _record_give_up(ALWAYS_ARMED, left_out):
        armed = find_always_armed_timers(model, until) if ALWAYS_ARMED in wanted else frozenset()
    epochs = find_epochs(model) if REBASED in wanted else ()
    shifted = {place for epoch in epochs for place in epoch.variables}
    # Resetting a shifted variable to its initial value would pin the minimum of its epoch forever.
    variables = tuple(rule for rule in variables if (rule.kind, rule.variable) not in shifted)
    messages: tuple[DeadMessages, ...] = ()
    if DEAD_MESSAGES in wanted:
        messages = (
            find_shifted_dead_messages(model, epochs, until, covers=covers)
            if epochs
            else find_dead_messages(model, until=until, covers=covers, prefers_guards=prefers_guards)
        )
    left_out += [f"{DEAD_MESSAGES} off for {dead.kind}: {dead.left_out}" for dead in messages if dead.left_out]
    symmetry = any(not kind.ordered and size > 1 for kind, size in zip(model.protocol.kinds, model.sizes, strict=True))
    settled = tuple(rekey_dead_messages(model, dead, variables) for dead in messages if not dead.left_out)
    return Reductions(
        symmetry=symmetry and SYMMETRY in wanted,
        variables=variables,
        armed=armed,
        messages=settled,
        epochs=epochs,
        left_out=tuple(left_out),
        has_abandoned_messages=len(settled) < len(messages),
    )


def steps_commute(model: Model) -> bool:
    """Return whether partial-order reduction is sound for a model.

    Every step must belong to a single process, and no other process may disable it except by using up a counted fault.
    """
    return model.network.is_growing_set and model.protocol.clocks is None and not may_be_split(model.faults)


@contextmanager
def _record_give_up(reduction: str, left_out: list[str]) -> Iterator[None]:
    """Catch BudgetExceededError in the block, and note in `left_out` that the reduction is off."""
    try:
        yield
    except BudgetExceededError as problem:
        left_out.append(f"{reduction} off: {problem}")


def rekey_dead_messages(model: Model, messages: DeadMessages, variables: tuple[DeadVariable, ...]) -> DeadMessages:
    """Re-key dead messages by the receiver's state after its dead variables have been reset.

    Local states that differ only in dead variables are bisimilar, so a message that is dead in one is dead in all.
    Taking the union keeps the table inductive: a dead message stays dead after every step.
    """
    initial = {v.name: v.initial for v in model.protocol.kind(messages.kind).variables}
    position = {name: i for i, name in enumerate(messages.variables)}
    rules = [v for v in variables if v.kind == messages.kind and v.variable in position]
    if any(rule.control not in position for rule in rules):
        return DeadMessages(messages.kind, messages.variables, messages.domains, {})
    dead: dict[tuple[int, tuple[Value, ...]], frozenset[Packet]] = defaultdict(frozenset)
    for (receiver, values), packets in messages.dead.items():
        settled = list(values)
        for rule in rules:
            if values[position[rule.control]] in rule.values:
                settled[position[rule.variable]] = initial[rule.variable]
        dead[receiver, tuple(settled)] |= packets
    return DeadMessages(messages.kind, messages.variables, messages.domains, dict(dead))
