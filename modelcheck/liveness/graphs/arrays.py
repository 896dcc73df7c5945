"""Read per-state and per-edge data from a native state graph into NumPy arrays."""

from ctypes import POINTER, byref, c_uint8, c_uint32

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.liveness.graphs.fair_scc import WAITS, Edges, Flags, Numbers, find_reachable
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.native.bindings.components import find_strong_components
from oneleader.modelcheck.native.states.labels import SHIFT_BITS, SORT_BITS, ActionKind

STEP_BYTES, STATE_BYTES = 100, 40
"""The approximate memory per edge and per state, including the arrays that are derived from them."""


def read_recovery_flags(graph: Graph) -> NDArray[np.uint8]:
    """Return the flags that `recover` set for each state. Bit 0: a goal is reachable. Bit 1: a path hits a bound."""
    if not len(graph):
        return np.zeros(0, np.uint8)
    return np.ctypeslib.as_array(graph.compiled.core.graph_flags(graph.handle), (len(graph),)).copy()


def rank_dead_end_candidates(graph: Graph, seeds: int) -> list[int]:
    """Return the seeds that are most likely to be dead ends, after `recover` has found no path to the goal from them.

    These are the first seed of each SCC that leads to no other seed, because an argument that works for a state also
    works for its successors. Those in a bottom SCC come first: there, only a bound prevents further progress."""
    origin_pointer, target_pointer, label_pointer = POINTER(c_uint32)(), POINTER(c_uint32)(), POINTER(c_uint32)()
    count = int(
        graph.compiled.core.graph_edges(
            graph.handle, byref(origin_pointer), byref(target_pointer), byref(label_pointer)
        )
    )
    is_stuck = (read_recovery_flags(graph) & 1) == 0
    stuck_seeds = np.flatnonzero(is_stuck[:seeds])
    if not count or not graph.compiled.core.graph_affords(graph.handle, count * STEP_BYTES + len(graph) * STATE_BYTES):
        return [int(seed) for seed in stuck_seeds]
    origin, target = (np.ctypeslib.as_array(pointer, (count,)) for pointer in (origin_pointer, target_pointer))
    _, component = find_strong_components(origin, target, is_stuck)
    leaves = is_stuck[origin] & (component[origin] != component[target])
    has_exit = np.isin(component, component[origin[leaves]])
    has_seed = np.isin(component, component[stuck_seeds])
    unlabelled = np.zeros(count, np.uint32)
    backwards = Edges(len(graph), target, origin, unlabelled, unlabelled)
    precedes_seed = np.zeros(len(graph), np.bool_)
    precedes_seed[origin[leaves & find_reachable(backwards, has_seed, is_stuck)[target]]] = True
    last_seeds = stuck_seeds[~np.isin(component[stuck_seeds], component[precedes_seed])]
    firsts = last_seeds[np.unique(component[last_seeds], return_index=True)[1]]
    return sorted(firsts.tolist(), key=lambda seed: (has_exit[seed], seed))


def find_blocked_states(graph: Graph) -> NDArray[np.bool_]:
    """Return, for each state, whether a relevant bound blocks one of its steps. Call this after `explore`."""
    return (read_recovery_flags(graph) & 128) > 0


def evaluate_goal(graph: Graph, which: int, subject: int = 0) -> NDArray[np.bool_]:
    """Return, for each state, whether goal number `which` holds. `subject` is the process, if the property has one."""
    out = np.zeros(len(graph), np.uint8)
    graph.compiled.core.graph_all_holding(graph.handle, which, subject, out.ctypes.data_as(POINTER(c_uint8)))
    return out.astype(np.bool_)


def map_seeds(graph: Graph, others: Graph, mask: int, phase: Phase) -> NDArray[np.uint32]:
    """Return, for each state of `others`, the index of the state that `seed` derived from it. Raises like `seed`."""
    out = np.zeros(len(others), np.uint32)
    pointer = out.ctypes.data_as(POINTER(c_uint32))
    graph.run(lambda: graph.compiled.core.graph_seeds_of(graph.handle, others.handle, mask, int(phase), pointer))
    return out


def copy_edges(graph: Graph) -> Edges:
    """Return a copy of the edges that `explore` recorded.

    Raises:
        MemoryError: The memory limit leaves no room to process them.
    """
    origin, target, label = POINTER(c_uint32)(), POINTER(c_uint32)(), POINTER(c_uint32)()
    count = int(graph.compiled.core.graph_edges(graph.handle, byref(origin), byref(target), byref(label)))
    if not count:
        none = np.zeros(0, np.uint32)
        return Edges(len(graph), none, none, none, none)
    if not graph.compiled.core.graph_affords(graph.handle, count * STEP_BYTES + len(graph) * STATE_BYTES):
        raise MemoryError
    origins, targets, labels = (np.ctypeslib.as_array(pointer, (count,)).copy() for pointer in (origin, target, label))
    actions = labels & np.uint32((1 << SORT_BITS) - 1)
    waits = targets == WAITS
    taken = ~waits
    shifts = labels[taken] >> np.uint32(SHIFT_BITS)
    waiting = origins[waits], actions[waits]
    return Edges(len(graph), origins[taken], targets[taken], actions[taken], shifts, waiting)


def copy_hidden_steps(graph: Graph) -> tuple[Numbers, Numbers]:
    """Return the states and the actions of the steps that `explore` left out because they seem to change nothing."""
    origin, action = POINTER(c_uint32)(), POINTER(c_uint32)()
    if not (count := int(graph.compiled.core.graph_hidden_steps(graph.handle, byref(origin), byref(action)))):
        return np.zeros(0, np.uint32), np.zeros(0, np.uint32)
    return np.ctypeslib.as_array(origin, (count,)).copy(), np.ctypeslib.as_array(action, (count,)).copy()


def copy_edges_without_inputs(graph: Graph) -> Edges:
    """Return the edges of the steps that the protocol takes on its own. Raises like `copy_edges`."""
    edges, compiled = copy_edges(graph), graph.compiled
    keep = ~np.isin(edges.action, compiled.list_input_actions(list_inputs(compiled.model.protocol)))
    return edges.select(keep)


def find_lasting_faults(graph: Graph, edges: Edges) -> Flags:
    """Return the states in which a process can still recover or resume, or a partition can heal."""
    is_return = np.array([action.sort is ActionKind.RETURN for action in graph.compiled.actions])
    has_fault = np.zeros(edges.count, np.bool_)
    has_fault[edges.origin[is_return[edges.action]]] = True
    return has_fault
