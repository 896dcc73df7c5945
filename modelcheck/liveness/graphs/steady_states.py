"""Find the bottom SCCs of a fault-free graph, which hold the steady states of a `stays` property."""

from __future__ import annotations

import numpy as np

from oneleader.modelcheck.liveness.graphs.arrays import copy_edges, copy_edges_without_inputs
from oneleader.modelcheck.liveness.graphs.fair_scc import compute_components
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph


def is_one_closed_component(graph: Graph) -> bool:
    component_count, _, is_internal_edge = compute_components(copy_edges(graph), np.ones(len(graph), np.bool_))
    return component_count == 1 and bool(is_internal_edge.all())


def find_bottom_states(calm: Graph) -> list[int]:
    """Return the first state of each bottom SCC of the steps other than inputs."""
    edges = copy_edges_without_inputs(calm)
    component_count, component, is_internal_edge = compute_components(edges, np.ones(len(calm), np.bool_))
    has_exit = np.zeros(component_count, np.bool_)
    has_exit[component[edges.origin[~is_internal_edge]]] = True
    _, first = np.unique(component, return_index=True)
    return sorted(first[~has_exit].tolist())
