"""Find the states in which a step waits for a full link that cannot be emptied.

Some searches ignore a step that a full link blocks, because it can follow the delivery of the link's messages. That
fails if the receiver is down, cut off or paused, or defers the message, or if the deliveries are blocked as well. To
ignore the step there would stop its process or force another choice, so the bound is relevant.

An edge does not say which link blocks it. A state therefore counts as *stalled* in each of these cases:

- A blocked process has no message in flight, or has a link whose messages cannot arrive.
- Deliveries alone never lead to the goal or to a state without blocked steps. A delivery that is blocked for one of its
  choices does not count.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND, Edges, Flags, Numbers, find_reachable
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph
from oneleader.modelcheck.native.states.labels import ActionKind
from oneleader.modelcheck.native.states.packing import compute_link_masks


def find_stalled_states(graph: Graph, edges: Edges, goal: Flags | None = None) -> Flags:
    """Return the stalled states. A step that a bound on numbers blocks also counts as blocked here."""
    is_blocked = edges.target == BEYOND
    has_blocked_step = _flag_states(edges, edges.origin[is_blocked])
    if not has_blocked_step.any():
        return has_blocked_step
    is_delivery = np.array([action.sort is ActionKind.DELIVER for action in graph.compiled.actions])[edges.action]
    deliveries = edges.select(is_delivery & has_blocked_step[edges.origin])
    blocked = edges.select(is_blocked)

    free = deliveries.select(~np.isin(_encode_steps(deliveries), _encode_steps(blocked)))
    backwards = Edges(edges.count, free.target, free.origin, free.action, free.shifts)
    ends = ~has_blocked_step if goal is None else ~has_blocked_step | goal
    can_end = find_reachable(backwards, ends, np.ones(edges.count, np.bool_))
    return ~can_end | _find_stuck_senders(graph, blocked, deliveries)


def _find_stuck_senders(graph: Graph, blocked: Edges, deliveries: Edges) -> Flags:
    """Return the states in which a blocked process has no message in flight, or a link whose messages cannot arrive."""
    actions, layout = graph.compiled.actions, graph.compiled.explorer.emitted.layout
    states, masks = np.unique(blocked.origin), compute_link_masks(layout)
    words = np.fromiter(map(graph.words, states.tolist()), np.dtype((np.uint64, (layout.words,))), len(states))
    is_stuck = np.zeros(blocked.count, np.bool_)
    for process in {actions[number].process for number in np.unique(blocked.action).tolist()}:
        has_message, has_stuck_link = np.zeros((2, blocked.count), np.bool_)
        for link in (link for link in masks if link[0] == process):
            is_used = _flag_states(blocked, states[(words & np.array(masks[link], np.uint64)).any(axis=1)])
            is_on_link = np.array([(action.sender, action.process) == link for action in actions])[deliveries.action]
            has_message |= is_used
            has_stuck_link |= is_used & ~_flag_states(blocked, deliveries.origin[is_on_link])
        is_own = np.array([action.process == process for action in actions])[blocked.action]
        is_stuck |= _flag_states(blocked, blocked.origin[is_own]) & (has_stuck_link | ~has_message)
    return is_stuck


def _flag_states(edges: Edges, states: Numbers) -> Flags:
    flags = np.zeros(edges.count, np.bool_)
    flags[states] = True
    return flags


def _encode_steps(edges: Edges) -> NDArray[np.int64]:
    """Return one number for the state and the action of each edge."""
    return edges.origin.astype(np.int64) << 32 | edges.action
