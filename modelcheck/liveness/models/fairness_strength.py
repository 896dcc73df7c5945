"""Look up the fairness assumption that applies to an action, and whether time waits for it."""

from oneleader.modelcheck.native.states.labels import Action, ActionKind
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.fairness import ActionClass, Fairness, Strength
from oneleader.spec.protocol import Clocks, OnInput


def strength_of(model: Model, fairness: Fairness, action: Action) -> Strength | None:
    """Return the strongest fairness that is assumed for an action, or None."""
    kinds = {
        ActionClass.DELIVERY: ActionKind.DELIVER,
        ActionClass.TIMEOUT: ActionKind.TIMEOUT,
        ActionClass.RECOVERY: ActionKind.RETURN,
        ActionClass.ACTION: ActionKind.REQUEST,
        ActionClass.INPUT: ActionKind.REQUEST,
    }
    strengths = set()
    for promise in fairness.promises:
        if kinds[promise.what] is not action.sort or promise.name not in ("", action.name):
            continue
        if action.sort is ActionKind.REQUEST:
            assert action.process is not None
            (event,) = (e for e in model.spontaneous[action.process.kind] if e.name == action.name)
            if isinstance(event, OnInput) is not (promise.what is ActionClass.INPUT):
                continue
        strengths.add(promise.strength)
    if Strength.STRONG in strengths:
        return Strength.STRONG
    return Strength.WEAK if strengths else None


def is_forced(clocks: Clocks, action: Action) -> bool:
    """Return whether an action is forced, which means that time may wait for it."""
    if action.sort is ActionKind.RETURN:
        return action.process is not None and any(
            pause.kind == action.process.kind and pause.lasted is not None for pause in clocks.pauses
        )
    return action.sort in (ActionKind.DELIVER, ActionKind.TIMEOUT)
