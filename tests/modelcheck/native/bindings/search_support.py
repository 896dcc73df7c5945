"""Specs and helpers that `test_search.py` shares with other test modules."""

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Bound
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

ORACLE = ROOT / "tests" / "oracles" / "raft_election.elect"
SYMMETRY = Reductions(symmetry=True)


def oracle(nodes: int, terms: int) -> Model:
    protocol, _ = load(ORACLE)
    bounds = (Bound("node", "term", terms),)
    return Model(protocol, (nodes,), compute_caps(protocol, (nodes,), bounds), protocol.network, protocol.faults, 1)
