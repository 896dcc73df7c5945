"""Map the fairness assumptions of a spec to the action indices of a graph.

The reference engine and the replay of counterexamples use `modelcheck.liveness.models.fairness_strength` instead.
"""

from collections.abc import Sequence

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.liveness.graphs.fair_scc import FairnessSets
from oneleader.modelcheck.liveness.models.independent_timers import find_independent_timers, is_timeout_of
from oneleader.modelcheck.native.states.labels import TICK, Action, ActionKind
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.fairness import ActionClass, Fairness, FairnessAssumption, Strength
from oneleader.spec.protocol import OnInput


def build_fairness_sets(
    model: Model, actions: Sequence[Action], epochs: Sequence[Epoch], fairness: Fairness
) -> FairnessSets:
    """Return the fairness assumptions by index in `actions`. Strong fairness takes precedence over weak fairness."""
    fair_actions: dict[Strength, set[int]] = {Strength.WEAK: set(), Strength.STRONG: set()}
    moving = {}
    for number, action in enumerate(actions):
        moving[number] = sum(
            1 << index
            for index, epoch in enumerate(epochs)
            if action.sort is ActionKind.DELIVER and any(message == action.name for message, _ in epoch.arguments)
        )
        for promise in fairness.promises:
            if _is_about(promise, action, model):
                fair_actions[promise.strength].add(number)
    strong = frozenset(fair_actions[Strength.STRONG])
    weak = frozenset(fair_actions[Strength.WEAK]) - strong
    timers = find_independent_timers(model.protocol)
    timeouts = frozenset(number for number, action in enumerate(actions) if is_timeout_of(timers, action))
    tick = actions.index(Action(ActionKind.FAULT, TICK)) if model.protocol.clocks is not None else None
    returns = frozenset(
        number for number in weak | strong if fairness.calm and actions[number].sort is ActionKind.RETURN
    )
    return FairnessSets(weak, strong, moving, timeouts, tick, returns)


def _is_about(promise: FairnessAssumption, action: Action, model: Model) -> bool:
    sorts = {
        ActionClass.DELIVERY: ActionKind.DELIVER,
        ActionClass.TIMEOUT: ActionKind.TIMEOUT,
        ActionClass.RECOVERY: ActionKind.RETURN,
        ActionClass.ACTION: ActionKind.REQUEST,
        ActionClass.INPUT: ActionKind.REQUEST,
    }
    if action.sort is not sorts[promise.what]:
        return False
    if action.sort is ActionKind.REQUEST:
        assert action.process is not None
        events = model.spontaneous[action.process.kind]
        is_input = any(event.name == action.name and isinstance(event, OnInput) for event in events)
        if is_input is not (promise.what is ActionClass.INPUT):
            return False
    return not promise.name or promise.name == action.name
