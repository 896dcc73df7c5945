"""Detect timelocks, which are states from which time cannot advance.

In a timed model, only runs in which time diverges are considered, because no real run stays within one instant. This is
sound only if the protocol lets time advance. Time waits for whatever is due, and handling that may make something else
due immediately. Examples are two processes that answer each other forever under `timers apart`, and a timer that is
reset `since` another one that has already run for longer. A run that reaches such a state would be ignored whatever it
does, and a property would hold vacuously.

Every state on a potential counterexample is therefore checked. Forced steps, which are deliveries, timeouts and the
ends of pauses, must lead from it to a tick or to a state that satisfies the property.
"""

import numpy as np

from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND, Edges, Flags, find_reachable


def find_timelocked_states(edges: Edges, pending: Flags, done: Flags, tick: int, forced: frozenset[int]) -> Flags:
    """Return the `pending` states from which `forced` actions lead neither to a tick nor to a `done` state."""
    is_forced = np.isin(edges.action, np.fromiter(forced, np.uint32, len(forced))) & (edges.target != BEYOND)
    backwards = Edges(
        edges.count, edges.target[is_forced], edges.origin[is_forced], edges.action[is_forced], edges.shifts[is_forced]
    )
    moves = done.copy()
    moves[edges.origin[edges.action == tick]] = True
    everywhere = np.ones(edges.count, np.bool_)
    locked: Flags = pending & ~find_reachable(backwards, moves, everywhere)
    return locked
