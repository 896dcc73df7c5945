"""Find out with the compiled model whether the latest leader leads, or can resume with its token.

A search that finds no election has visited the whole future of its start, so it has also met every such resumption.
"""

from __future__ import annotations

from ctypes import POINTER, byref, c_uint32

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.arrays import STATE_BYTES, STEP_BYTES, evaluate_goal, map_seeds
from oneleader.modelcheck.liveness.graphs.fair_scc import Edges, find_reachable
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph, SearchStoppedError, build_process_mask, open_graph
from oneleader.modelcheck.liveness.graphs.samples import Gone, Samples
from oneleader.modelcheck.liveness.models.needs import Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.searches.elections import Elections
from oneleader.modelcheck.semantics.model import Name

LEADS = 1
"""The index of the goal that a process leads with at least the greatest token so far."""


def find_resuming_states(space: Elections, side: frozenset[Name], withheld: Aids) -> NDArray[np.bool_]:
    """Return the answer for each reachable state from which the side cannot elect. Raises like `compute_flags`."""
    gone = tuple(name for names in space.model.names for name in names if name not in side)
    with open_graph(space.compiled, space.limits) as future:
        future.withhold(withheld)
        future.seed(space.reached, (gone,), Phase.CUT_OFF)
        future.recover(Phase.CUT_OFF)
        resumes = _find_ancestors(future, evaluate_goal(future, LEADS))
        return resumes[map_seeds(future, space.reached, build_process_mask(space.model, gone), Phase.CUT_OFF)]


def _find_ancestors(graph: Graph, goals: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the states that reach one of the `goals` along the edges that `recover` has recorded."""
    core, pointers = graph.compiled.core, [POINTER(c_uint32)() for _ in range(3)]
    if not (count := int(core.graph_edges(graph.handle, *map(byref, pointers)))):
        return goals
    if not core.graph_affords(graph.handle, count * STEP_BYTES + len(graph) * STATE_BYTES):
        raise MemoryError
    origin, target = (np.ctypeslib.as_array(pointer, (count,)) for pointer in pointers[:2])
    unlabelled = np.zeros(count, np.uint32)
    return find_reachable(Edges(len(graph), target, origin, unlabelled, unlabelled), goals, np.ones_like(goals))


def can_resume(samples: Samples, number: int, gone: Gone, withheld: Aids, max_states: int) -> bool:
    """Return whether a limited search from one sample meets a leader with at least the greatest token so far."""
    if samples.satisfies(number, gone, withheld, LEADS):
        return True
    compiled, limits = samples.walks.compiled, Limits(max_graph_states=max_states, run=samples.walks.context)
    with open_graph(compiled, limits, symmetric=False) as future:
        future.withhold(withheld)
        future.add(future.canonicalise(compiled.explorer.encode(samples.read_start(number, gone, withheld))))
        try:
            if future.recover(Phase.CUT_OFF, one_is_enough=True).recoverable:
                return True
        except SearchStoppedError as stop:
            if stop.status is not Status.DEPTH:
                raise
        return bool(evaluate_goal(future, LEADS).any())
