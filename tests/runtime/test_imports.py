"""The imports between the runtime's modules."""

from importlib import import_module

import grimp
import networkx as nx
import pytest

from tests.paths import ROOT

pytestmark = pytest.mark.slow

RUNTIME = "oneleader.runtime"
PUBLIC = (
    "at_work.run_node",
    "config.read_settings",
    "fencing.fenced",
    "metrics.NodeCollector",
    "node.open_node",
    "simulation.cluster.cluster_of",
    "threads.Election",
    "threads.leadership",
)


def test_runtime_has_no_import_cycle():
    """The import contracts order only whole packages, so they allow a cycle inside one."""
    imports = grimp.build_graph("oneleader", cache_dir=None)
    modules = imports.find_descendants(RUNTIME)
    graph = nx.DiGraph({module: imports.find_modules_directly_imported_by(module) for module in modules})
    assert f"{RUNTIME}.replica" in graph
    assert [group for group in nx.strongly_connected_components(graph) if len(group) > 1] == []


@pytest.mark.parametrize("path", PUBLIC)
def test_name_in_the_manual_can_be_imported(path):
    module, _, name = path.rpartition(".")
    assert callable(getattr(import_module(f"{RUNTIME}.{module}"), name))


def test_only_public_modules_are_at_the_top():
    found = {path.stem for path in (ROOT / "runtime").glob("*.py")} - {"__init__"}
    assert found <= {path.partition(".")[0] for path in PUBLIC}
