"""Ctrl-C ends a comparison, and is not an answer about a size."""

import pytest

from oneleader.modelcheck.fault_tolerance.scenarios import Answer, ScenarioResult
from oneleader.modelcheck.search.checks import Options
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from oneleader.tools.compare import sizes
from oneleader.tools.compare.result import Assumptions, ProofStatus
from oneleader.tools.compare.trials import Plan
from oneleader.tools.tune.world import World


def test_interrupt_during_tolerance_analysis_propagates():
    def survives(_protocol, _sizes, scenario):
        return ScenarioResult(scenario, Answer.UNKNOWN, (), 0, 0.0, "interrupted", is_interrupted=True)

    raft = load(list_builtin_specs()["raft"])[0]
    assumptions = Assumptions("", 0.99, World(), {}, Plan(), 1)
    with pytest.raises(KeyboardInterrupt):
        sizes.analyze_size(raft, raft.checks[0].rows[0], 2, assumptions, survives, Options(), ProofStatus(), None)
