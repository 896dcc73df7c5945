"""The native strongly connected components, against networkx."""

import networkx as nx
import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from oneleader.modelcheck.native.bindings.components import find_strong_components
from tests.compiler import needs_compiler

pytestmark = needs_compiler

VERTICES = 9
vertices = st.integers(0, VERTICES - 1)


@given(st.lists(st.tuples(vertices, vertices | st.just(2**32 - 1)), max_size=30), st.frozensets(vertices, max_size=4))
def test_components_match_networkx(edges, excluded):
    included = np.array([vertex not in excluded for vertex in range(VERTICES)])
    origin, target = np.array(edges, np.uint32).reshape(-1, 2).T
    count, component = find_strong_components(origin, target, included)
    graph = nx.DiGraph(edges)
    graph.add_nodes_from(range(VERTICES))
    expected = nx.strongly_connected_components(graph.subgraph(set(range(VERTICES)) - excluded))
    assert sorted(np.flatnonzero(component == n).tolist() for n in range(count)) == sorted(map(sorted, expected))
    assert set(np.flatnonzero(component == -1).tolist()) == excluded


def test_long_cycle_does_not_overflow_the_stack():
    origin = np.arange(1_000_000, dtype=np.uint32)
    count, _ = find_strong_components(origin, np.roll(origin, -1), np.ones(len(origin), np.bool_))
    assert count == 1


def test_empty_graph_has_no_components():
    no_edges = np.zeros(0, np.uint32)
    assert find_strong_components(no_edges, no_edges, np.zeros(0, np.bool_))[0] == 0
