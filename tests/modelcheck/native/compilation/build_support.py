"""Specs and helpers that `test_build.py` shares with other test modules."""

from oneleader.modelcheck.analysis.reductions import ALL, REBASED, compute_reductions
from oneleader.modelcheck.liveness.models.model_preparation import prepare_model
from oneleader.modelcheck.native.generation.emit import ModelSource, emit
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Constant, Property, PropertyKind
from oneleader.spec.types import BOOL


def with_goals(of: Model) -> ModelSource:
    """As a search for what can still be reached has it: with numbers shifted, and somebody down."""
    goal = Property(PropertyKind.RECOVERS, "never", "", None, Constant(False, BOOL))
    whole = prepare_model(of, goal, 1, may_be_down=True)
    return emit(whole, compute_reductions(whole, ALL | {REBASED}), Goals((goal.expression, goal.expression)))
