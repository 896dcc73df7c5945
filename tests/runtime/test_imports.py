"""The imports between the runtime's modules."""

import grimp
import networkx as nx
import pytest

pytestmark = pytest.mark.slow

RUNTIME = "oneleader.runtime"


def test_runtime_has_no_import_cycle():
    """The import contracts order only whole packages, so they allow a cycle inside one."""
    imports = grimp.build_graph("oneleader", cache_dir=None)
    modules = imports.find_descendants(RUNTIME)
    graph = nx.DiGraph({module: imports.find_modules_directly_imported_by(module) for module in modules})
    assert f"{RUNTIME}.replica" in graph
    assert [group for group in nx.strongly_connected_components(graph) if len(group) > 1] == []
