"""Look up the fairness assumption that applies to an action."""

from __future__ import annotations

from oneleader.modelcheck.native.states.labels import Action, ActionKind
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.fairness import ActionClass, Fairness, Strength
from oneleader.spec.protocol import OnInput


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
