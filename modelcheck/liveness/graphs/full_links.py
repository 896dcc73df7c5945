"""Find the states in which a step waits for a full link that cannot be emptied.

Some searches ignore a step that a full link blocks, because it can follow the delivery of the link's messages. That
fails if the receiver is down, cut off or paused, or defers the message, or if the deliveries are blocked as well. To
ignore the step there would stop its process or force another choice, so the bound is relevant.

An edge does not say which link blocks it. A state therefore counts as *stalled* if no message of a blocked process can
arrive, or if deliveries alone never lead to the goal or to a state without blocked steps. A delivery that is blocked
for one of its choices does not help.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND, Edges, Flags, find_reachable
from oneleader.modelcheck.native.states.labels import Action, ActionKind


def find_stalled_states(edges: Edges, actions: Sequence[Action], goal: Flags | None = None) -> Flags:
    """Return the stalled states. The caller has to tell the bounds on numbers from those on links."""
    is_blocked = edges.target == BEYOND
    has_blocked_step = np.zeros(edges.count, np.bool_)
    has_blocked_step[edges.origin[is_blocked]] = True
    if not has_blocked_step.any():
        return has_blocked_step
    is_delivery = np.array([action.sort is ActionKind.DELIVER for action in actions])[edges.action]
    deliveries = np.flatnonzero(is_delivery & has_blocked_step[edges.origin])

    def encode_pairs(steps: Flags | NDArray[np.intp], values: Sequence[int]) -> NDArray[np.int64]:
        """Return one number for the state of each step and the value of its action."""
        return edges.origin[steps].astype(np.int64) << 32 | np.array(values, np.int64)[edges.action[steps]]

    every = range(len(actions))
    free = deliveries[~np.isin(encode_pairs(deliveries, every), encode_pairs(is_blocked, every))]
    backwards = Edges(edges.count, edges.target[free], edges.origin[free], edges.action[free], edges.shifts[free])
    ends = ~has_blocked_step if goal is None else ~has_blocked_step | goal
    is_stalled = ~find_reachable(backwards, ends, np.ones(edges.count, np.bool_))

    numbers = {name: number for number, name in enumerate({name for a in actions for name in (a.process, a.sender)})}
    senders = encode_pairs(deliveries, [numbers[action.sender] for action in actions])
    has_delivery = np.isin(encode_pairs(is_blocked, [numbers[action.process] for action in actions]), senders)
    is_stalled[edges.origin[is_blocked][~has_delivery]] = True
    return is_stalled
