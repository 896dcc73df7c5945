"""Find out with the compiled model whether a side can elect, and whether its latest leader leads or can resume.

A search that finds no election has visited the whole future of its start, so it has also met every such resumption.
"""

from ctypes import POINTER, byref, c_uint32
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.arrays import (
    STATE_BYTES,
    STEP_BYTES,
    evaluate_goal,
    map_seeds,
    read_recovery_flags,
)
from oneleader.modelcheck.liveness.graphs.fair_scc import Edges, find_reachable
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph, SearchStoppedError, build_process_mask, open_graph
from oneleader.modelcheck.liveness.graphs.samples import Gone, Samples
from oneleader.modelcheck.liveness.models.needs import Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.searches.elections import CUT, ELECTS, IN_OFFICE, Elections
from oneleader.modelcheck.semantics.model import Name

LEADS = 1
"""The index of the goal that a process leads with at least the greatest token so far."""
FAILED_DIVE_STATES = 2**22
"""The most states that `recover` expands in depth-first searches that fail, as `DIVES` in `liveness.c` sets."""


def compute_flags(space: Elections, side: frozenset[Name], withheld: Aids, extra_states: int = 0) -> NDArray[np.uint8]:
    """Return ELECTS, IN_OFFICE and CUT for each reachable state. Raises SearchStoppedError or MemoryError."""
    gone = tuple(name for names in space.model.names for name in names if name not in side)
    limit, phase = space.limits.max_graph_states, Phase.CUT_OFF
    with open_graph(space.compiled, replace(space.limits, max_graph_states=limit + extra_states)) as future:
        future.withhold(withheld | space.model.withheld)
        future.seed(space.reached, (gone,), phase)
        try:
            future.recover(phase)
        except SearchStoppedError as stop:
            # Failing to replace a leader visits the same few states again and again, and each visit counts.
            is_small = stop.status is Status.DEPTH and len(future) <= limit // 4
            if extra_states or not is_small or not read_recovery_flags(future)[0] & 1:
                raise
        else:
            space.explored_states += 0 if withheld else len(future)
            seeds = map_seeds(future, space.reached, build_process_mask(space.model, gone), phase)
            return _read_flags(future, seeds)
    return compute_flags(space, side, withheld, FAILED_DIVE_STATES)


def _read_flags(future: Graph, seeds: NDArray[np.uint32]) -> NDArray[np.uint8]:
    bits, in_office = read_recovery_flags(future)[seeds], evaluate_goal(future, LEADS)
    elects = (bits & 1) > 0
    # A leader in office counts only on a side that leads in the initial state, or can elect from it.
    if (settled := elects | in_office[seeds])[0] and not settled.all():
        in_office = _find_ancestors(future, in_office)
    flags = np.zeros(len(seeds), np.uint8)
    flags[elects] |= ELECTS
    flags[((bits & 2) > 0) & ~elects] |= CUT
    flags[in_office[seeds]] |= IN_OFFICE
    return flags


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
