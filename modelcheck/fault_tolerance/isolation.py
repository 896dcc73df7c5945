"""Prove that an isolated group of processes can never elect a leader, regardless of bounds.

A bounded search can show that one side of a partition can elect a leader, but not that it cannot: a candidate
without a quorum starts term after term until it hits a bound. This module therefore over-approximates the side's
behaviour with `modelcheck.analysis.local_reachability`. If no process leads in the over-approximation, the side can
never elect. Otherwise the result is inconclusive.
"""

from oneleader.modelcheck.analysis.local_reachability import AbstractState, may_hold
from oneleader.modelcheck.analysis.possible_effects import AbstractPath, AnalysisLimitError, evaluate_if_known
from oneleader.modelcheck.semantics.model import Model, Name, State


def never_elects(model: Model, side: frozenset[Name], state: State, exact_up_to: int = -1) -> bool:
    """Return True if no process in `side` can ever lead from `state`, with all others down or cut off.

    `state` must contain only the in-flight messages that can still reach the side. False means that this was not
    proved, for example because a process already leads. Numbers above `exact_up_to` are treated as unknown.
    """

    def leads(name: Name, held: AbstractState) -> bool:
        leader = model.protocol.leader
        if leader is None or leader.kind != name.kind:
            return False
        return evaluate_if_known(model, leader.condition, AbstractPath(name, held.values, held.armed, {})) is not False

    try:
        return may_hold(model, side, state, leads, exact_up_to) is not None
    except AnalysisLimitError:
        return False
