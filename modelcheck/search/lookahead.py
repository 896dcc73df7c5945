"""Decide which programs to compile in the background, while the current model is being checked."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial

from oneleader.modelcheck.analysis.reductions import SYMMETRY, compute_reductions
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import Outcome
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.liveness.graphs.packed_graph import precompile_leads_to
from oneleader.modelcheck.native.compilation.precompile import can_start_build, prepare
from oneleader.modelcheck.native.compilation.tiers import precompile_shared
from oneleader.modelcheck.native.errors import NativeUnavailableError
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.engines import precompile_search
from oneleader.modelcheck.search.options import EngineOptions
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import PropertyKind

GROWTH_PER_PROCESS = 10
"""A rough estimate of the factor by which one more process lengthens a search."""
MAX_MODELS_AHEAD = 3
"""The number of later models that are compiled in advance."""


def precompile_ahead(
    model: Model, outcome: Outcome, later_models: Sequence[Model], choice: EngineOptions, run: RunContext
) -> None:
    """Start the builds that are needed after a successful safety search, in the order in which they are needed."""
    for start_build in _plan_builds(model, outcome, later_models, choice):
        if not can_start_build(run):
            return
        with suppress(NativeUnavailableError):  # The search itself reports these.
            # An earlier model may have done so already.
            prepare((start_build.func, start_build.args), partial(start_build, run), run)


def _plan_builds(
    model: Model, outcome: Outcome, later_models: Sequence[Model], choice: EngineOptions
) -> Iterator[partial[None]]:
    """Yield a call for the shared library of each further size, and for each search that will probably be long."""
    for other in (model, *later_models[:MAX_MODELS_AHEAD]):
        if other.for_proofs:
            continue
        steps = outcome.steps * GROWTH_PER_PROCESS ** _estimate_added_processes(model, other)
        if other is not model and steps >= budgets.LONG_SAFETY_STEPS:
            yield partial(precompile_search, other, choice)
        elif other.sizes != model.sizes:
            yield partial(precompile_size, other, choice)
        for claim in liveness_properties(other):
            if claim.kind is PropertyKind.LEADS_TO and steps >= budgets.LONG_LIVENESS_STEPS:
                yield partial(precompile_leads_to, other, claim, choice.reductions)


def precompile_size(model: Model, choice: EngineOptions, run: RunContext) -> None:
    """Start compiling the library that all models of this size share."""
    # The other reductions are run-time parameters, so their analyses can wait.
    precompile_shared(emit(model, compute_reductions(model, choice.reductions & {SYMMETRY})).program, run)


def _estimate_added_processes(model: Model, following: Model) -> int:
    """Count the added processes of the following model. Checks usually offset one by lowering a bound."""
    lowers_bound = any(limit < model.caps.stated.get(name, 0) for name, limit in following.caps.stated.items())
    return sum(following.sizes) - sum(model.sizes) - lowers_bound
