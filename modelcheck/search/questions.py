"""Define what a command asks the model checker."""

from typing import NamedTuple

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.models import build_models, split_proof_invariants
from oneleader.modelcheck.search.options import EngineKind, Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Check, Property, Protocol


class Question(NamedTuple):
    """Asks whether a liveness property holds in a model, or without a `claim`, whether its safety properties do."""

    model: Model
    claim: Property | None = None


def rank_by_size(model: Model) -> tuple[bool, int]:
    """Return a key that sorts large clusters last. Small ones keep their order, which chooses the counterexample."""
    return model.for_proofs, max(*model.sizes, SMALL_SIZE)


def plan_models(protocol: Protocol, check: Check, options: Options) -> list[Model]:
    """Return the models of a check in the order in which they are explored. Raises SpecError."""
    models = build_models(protocol, check, options, merges_orders=True)
    if options.only is None:
        models = split_proof_invariants(models)
    if options.choice.engine is EngineKind.AUTO and not no_compiler.has_compiler():
        models = no_compiler.sort_by_size(models)
    return models
