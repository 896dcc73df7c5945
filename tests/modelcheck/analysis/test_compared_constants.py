"""One assignment for each order of the constants behaves like all assignments with that order."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.analysis.compared_constants import find_thresholds
from oneleader.modelcheck.analysis.reductions import compute_reductions
from oneleader.modelcheck.native.compilation.tiers import plan_tiers
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore, plan_models
from oneleader.modelcheck.semantics.initial_states import close_gaps
from oneleader.modelcheck.semantics.model import Model
from tests.compiler import needs_compiler

pytestmark = pytest.mark.slow

TEXT = """protocol ranks
process node:
    given rank: int 1..6
    best: int 0..6 = 0
    small: int 0..3 = 0
    flag: bool = false
message offer(rank: int 1..6)
action tell: broadcast offer(rank)
on offer(r) from other if r > rank: best := max(best, r)
{}
check small: 2 nodes
"""
ALL = 21


def list_models(extra: str, *, merges: bool = True) -> list[Model]:
    protocol = api.parse(TEXT.format(extra))
    return build_models(protocol, protocol.checks[0], Options(), merges_orders=merges)


def observe(model: Model) -> object:
    options = Options(choice=EngineOptions(EngineKind.PYTHON, frozenset())).with_limits(stop_at_violation=False)
    search = explore(model, options)
    return search.outcome.levels, search.outcome.covered, search.properties


@pytest.mark.parametrize(
    ("extra", "count"),
    [
        ("", 2),
        ("safety low: best != 4", 8),
        ("action a if best in {6}: flag := true", 4),
        ("action a: small := best", 5),
        ("define is_top(r: int 0..6): r >= 6\naction a if is_top(best): flag := true", 4),
        ("procedure keep(r: int 0..6): small := r\naction a: keep(best)", 5),
        ("action a:\n    let r = if flag then rank else best\n    small := r", 5),
        ("safety low: forall offer(r) from a to b: r < 6", 4),
        ("step low: next(best) != 6", 4),
        ("assume high: forall n in node: n.rank > 4", 2),
        ("action a if best == rank + 1: flag := true", ALL),
        ("action a if best > size(node): flag := true", ALL),
        ("input a(r: int 1..6) if rank < r and r < best: flag := true", ALL),
    ],
)
def test_every_assignment_behaves_like_its_representative(extra: str, count: int) -> None:
    merged = {model.given[0][1]: model for model in list_models(extra)}
    assert len(merged) == count
    for model in list_models(extra, merges=False) if count < ALL else ():
        ((place, values),) = model.given
        assert observe(model) == observe(merged[close_gaps(values, find_thresholds(model.protocol, model.caps)[place])])


def test_large_range_has_one_model_for_each_order() -> None:
    protocol = api.parse(TEXT.format("").replace("..6", "..100").replace("2 nodes", "5 nodes"))
    assert len(plan_models(protocol, protocol.checks[0], Options())) == 16


@needs_compiler
@pytest.mark.parametrize("partial_order", [False, True])
def test_assignments_share_every_build(partial_order: bool) -> None:
    first, second = (
        plan_tiers(emit(model, replace(compute_reductions(model), partial_order=partial_order)).program)
        for model in list_models("")
    )
    assert [tier.target for tier in first] == [tier.target for tier in second]


@needs_compiler
def test_shared_build_starts_from_each_assignment() -> None:
    options = Options(choice=EngineOptions(reduced_after=1))
    searches = [explore(model, options) for model in list_models("action a: flag := not flag\nsafety low: best == 0")]
    assert [search.trace is None for search in searches] == [True, False]
    assert searches[0].outcome.reduced_after is not None
