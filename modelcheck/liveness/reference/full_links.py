"""A simple, slow reference implementation of `modelcheck.liveness.graphs.full_links`."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from oneleader.modelcheck.native.states.labels import ActionKind, action_of
from oneleader.modelcheck.semantics.model import State, Successor


def is_stalled(state: State, list_steps: Callable[[State], Iterable[Successor]], goal: Collection[State] = ()) -> bool:
    """Return whether a step waits for a full link that deliveries cannot empty."""
    seen, waiting = {state}, [state]
    for current in waiting:
        steps = [(action_of(successor.step), successor) for successor in list_steps(current)]
        blocked = {action for action, successor in steps if successor.beyond is not None}
        if current == state:
            moving = {(action.sender, action.process) for action, _ in steps if action.sort is ActionKind.DELIVER}
            for action in blocked:
                used = {(link.sender, link.receiver) for link in state.links if link.sender == action.process}
                if not used or used - moving:
                    return True
        if not blocked or current in goal:
            return False
        for action, successor in steps:
            after = successor.state
            if action.sort is ActionKind.DELIVER and action not in blocked and after is not None and after not in seen:
                seen.add(after)
                waiting.append(after)
    return True
