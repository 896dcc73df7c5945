"""The loops of a cancelled graph stop at once, even those that expand no state."""

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.arrays import map_seeds, read_recovery_flags
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError, open_graph
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.searches.elections import explore_elections
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import RAFT, model

OPERATIONS = {
    "recover": lambda graph, reached: graph.recover(Phase.CUT_OFF),
    "add": lambda graph, reached: graph.add(reached.words(0)),
    "map_seeds": lambda graph, reached: map_seeds(graph, reached, 0, Phase.CUT_OFF),
}


@needs_compiler
@pytest.mark.parametrize("operation", OPERATIONS)
def test_cancelled_graph_does_no_further_work(operation):
    with (
        explore_elections(model(RAFT, "2 nodes, term <= 1"), 1, Limits()) as space,
        open_graph(space.compiled, Limits()) as graph,
    ):
        graph.seed(space.reached, phase=Phase.CUT_OFF)
        graph.compiled.core.graph_cancel(graph.handle)
        with pytest.raises(SearchStoppedError, match="CANCELLED"):
            OPERATIONS[operation](graph, space.reached)
        assert not read_recovery_flags(graph).any()
