"""Decide which programs to compile in the background, while the current model is being checked."""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.base.outcome import Outcome
from oneleader.modelcheck.liveness.precompile import precompile_liveness
from oneleader.modelcheck.search.engines import Choice, precompile_search
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import PropertyKind

LONG_SEARCH_STEPS = 200_000
"""For a search with this many steps, it is quicker to skip the unoptimized build."""
LARGE_SEARCH_STATES = 20_000
"""With this many states, proving a `recovers` is quicker than searching its graph."""
SHORT_SEARCH_STATES = 200_000
"""Up to this many states, checking a `leads_to` usually takes a few seconds at most."""
GROWTH_PER_PROCESS = 10
"""A rough estimate of the factor by which one more process lengthens a search."""


def precompile_ahead(model: Model, outcome: Outcome, following: Model | None, choice: Choice) -> None:
    """Start compiling what is needed after a successful safety search: its liveness checks, and the following model."""
    precompile_liveness(model, choice.reductions, expect_long_search=outcome.steps >= LONG_SEARCH_STEPS)
    if following is None:
        return
    growth = GROWTH_PER_PROCESS ** _estimate_added_processes(model, following)
    expect_long_search = outcome.steps * growth >= LONG_SEARCH_STEPS
    precompile_search(following, choice, expect_long_search=expect_long_search)
    if outcome.states * growth >= LARGE_SEARCH_STATES:
        following = _omit_recovers(following)
    precompile_liveness(following, choice.reductions, expect_long_search=expect_long_search)


def _estimate_added_processes(model: Model, following: Model) -> int:
    """Count the added processes of the following model. Checks usually offset one by lowering a bound."""
    lowers_bound = any(limit < model.caps.declared.get(name, 0) for name, limit in following.caps.declared.items())
    return sum(following.sizes) - sum(model.sizes) - lowers_bound


def _omit_recovers(model: Model) -> Model:
    remaining = tuple(claim for claim in model.protocol.properties if claim.kind is not PropertyKind.RECOVERS)
    return replace(model, protocol=replace(model.protocol, properties=remaining))
