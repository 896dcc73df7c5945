"""Find the states in which a step waits for a full link that cannot be emptied.

If messages have a maximum delay, a step that a full link blocks can follow the delivery of the link's messages. That
fails if the receiver is down, cut off or paused, or defers the message, or if every delivery is blocked as well. To
ignore the step there would force its process to make another choice, so the bound is relevant.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND, Edges, Flags
from oneleader.modelcheck.native.states.labels import Action, ActionKind


def find_stalled_states(edges: Edges, actions: Sequence[Action]) -> Flags:
    """Return the states that block a step although no message of its process, or no message at all, can arrive."""
    is_blocked = edges.target == BEYOND
    has_blocked_step = np.zeros(edges.count, np.bool_)
    has_blocked_step[edges.origin[is_blocked]] = True
    is_delivery = np.array([action.sort is ActionKind.DELIVER for action in actions])[edges.action]
    deliveries = np.flatnonzero(is_delivery & has_blocked_step[edges.origin])

    def encode_pairs(steps: Flags | NDArray[np.intp], values: Sequence[int]) -> NDArray[np.int64]:
        """Return one number for the state of each step and the value of its action."""
        return edges.origin[steps].astype(np.int64) << 32 | np.array(values, np.int64)[edges.action[steps]]

    numbers = {name: number for number, name in enumerate({name for a in actions for name in (a.process, a.sender)})}
    senders = encode_pairs(deliveries, [numbers[action.sender] for action in actions])
    has_delivery = np.isin(encode_pairs(is_blocked, [numbers[action.process] for action in actions]), senders)
    every = range(len(actions))
    is_free = ~np.isin(encode_pairs(deliveries, every), encode_pairs(is_blocked, every))

    is_stalled = has_blocked_step
    is_stalled[edges.origin[deliveries[is_free]]] = False
    is_stalled[edges.origin[is_blocked][~has_delivery]] = True
    return is_stalled
