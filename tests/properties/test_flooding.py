"""A flooded search has every violation of the exact one, on random protocols and on the broken specs."""

from dataclasses import replace
from itertools import combinations
from pathlib import Path

import pytest
from hypothesis import assume, given, settings

from oneleader import api
from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.analysis.flooding import can_flood
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.compilation_check.flooding import FloodingComparison
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.engine import compile_tiered
from oneleader.modelcheck.native.compilation import build
from oneleader.modelcheck.native.generation.partial_order import TOO_MUCH
from oneleader.modelcheck.native.partial_order.flooded import emit_floodable, flood
from oneleader.modelcheck.search.options import EngineOptions
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.random_runs.walks import find_walk_violation
from oneleader.modelcheck.search.safety.flooded_search import search_flooded
from oneleader.modelcheck.search.schedule.checks import Options, plan_models, run_check
from oneleader.modelcheck.semantics.properties import drop_liveness
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.properties.engines_support import drawn, referred
from tests.properties.partial_order_support import commuting_models
from tests.properties.protocols import Explored
from tests.spec.broken_support import LIVENESS_BUGS
from tests.support.budgets import set_budgets
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

FOLDERS = ("spec/broken", "bench/specs/safety_bugs", "bench/specs/*/broken", "docs/examples/*/broken")
BROKEN = sorted(str(path.relative_to(ROOT)) for folder in FOLDERS for path in ROOT.glob(f"{folder}/*.elect"))
IN_GATE = ("spec/broken/vote_forgotten.elect", "spec/broken/stale_vote_counted.elect", "spec/broken/wiped_disk.elect")
NOT_FLOODED = Path(__file__).with_name("not_flooded.txt").read_text(encoding="utf-8").splitlines()[1:]
ONLY_LIVENESS_BUGS = tuple(f"spec/broken/{name}.elect" for name in LIVENESS_BUGS)
MAX_STATES = 10_000
DEEP_BUG_WALK_STEPS = 8_000_000


@settings(drawn, max_examples=examples(60))
@given(commuting_models(600))
def test_flooded_search_finds_all_that_the_reference_does(found: Explored) -> None:
    claims = tuple(claim for claim in found.model.protocol.properties if not observes_network((claim,)))
    model = replace(found.model, protocol=replace(found.model.protocol, properties=claims))
    assume(can_flood(model))
    expected, source = referred(Explored(model, found.graph)), emit_floodable(model, DEFAULT_RUN)
    violated = {hit.checked.name for hit in expected.violations}
    for types in (subset for size in range(len(model.messages) + 1) for subset in combinations(model.messages, size)):
        outcome = search_flooded(source, Limits(threads=2, stop_at_violation=False), frozenset(types), MAX_STATES)
        hits = {hit.checked.name for hit in outcome.hits}
        if outcome.status is not Status.DEPTH and TOO_MUCH.name not in hits:
            assert hits >= violated if types else hits == violated
            assert outcome.reached >= expected.reached
            assert outcome.covered >= expected.covered
        FloodingComparison(compile_tiered(flood(source, types))).check(300)


@pytest.mark.parametrize(
    "path", [pytest.param(path, marks=() if path in IN_GATE else pytest.mark.exhaustive) for path in BROKEN]
)
def test_broken_spec_never_holds_with_a_flooded_type(path, monkeypatch) -> None:
    set_budgets(monkeypatch, walk_steps=DEEP_BUG_WALK_STEPS)
    monkeypatch.setattr(build, "FLAGS", build.FLAGS if path in IN_GATE else (*build.FLAGS, "-Og"))
    protocol = api.load(ROOT / path)
    models = [model for check in protocol.checks for model in plan_models(protocol, check, Options())]
    assert any(map(can_flood, models)) == (path not in NOT_FLOODED)
    if path in NOT_FLOODED:
        return
    trace = find_violation(protocol)
    assert (trace is None) == (path in ONLY_LIVENESS_BUGS)
    if trace is None:
        return
    source = emit_floodable(trace.model, DEFAULT_RUN)
    for name in trace.model.messages:
        outcome = search_flooded(source, Limits(), frozenset({name}), MAX_STATES // 10)
        assert outcome.hits or (outcome.status is Status.DEPTH and path not in IN_GATE)
        # Even if the search is too large, it covers each step of the run and reports the last state.
        FloodingComparison(compile_tiered(flood(source, {name}))).check(1, trace.states)


def find_violation(protocol):
    """Return a run that violates safety, from an exact search or from random walks."""
    if walked := find_walk_violation(protocol, protocol.checks, WalkScope(), Options()):
        return walked.trace
    options = Options(
        Limits(max_states=2 * MAX_STATES), EngineOptions(reduced_after=MAX_STATES // 2, shortening_words=1)
    )
    for search in run_check(drop_liveness(protocol), protocol.checks[0], options).explorations:
        if search.trace is not None:
            return search.trace
    return None
