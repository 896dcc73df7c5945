"""Random walks by themselves: what they depend on, and where they end."""

import pytest

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings import random_walk
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.modelcheck.native.bindings.random_walk import WalkResult, compile_walker, walk
from oneleader.modelcheck.native.bindings.trace_reconstruction import without_loops
from oneleader.modelcheck.native.generation.features import choose_views
from tests.compiler import needs_compiler
from tests.modelcheck.native import models
from tests.paths import ROOT

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


def run_walks(limits: Limits, seed: int = 1, walks: int = 100) -> WalkResult:
    model = models.model(models.VOTING, (3,), {"term": 1})
    return walk(compile_walker(model, Reductions(symmetry=True)), limits, seed, walks)


def test_walks_depend_on_the_seed_alone() -> None:
    one, four = (run_walks(Limits(threads=threads)).outcome for threads in (1, 4))
    assert (one.levels, one.steps, one.covered) == (four.levels, four.steps, four.covered)
    assert one.steps != run_walks(Limits(), seed=2).outcome.steps


def test_walks_stop_at_count_depth_or_time_limit() -> None:
    found = run_walks(Limits(), walks=70).outcome
    assert found.sampled is not None
    assert (found.status, found.sampled.walks) == (Status.WALKS, 70)
    assert run_walks(Limits(max_depth=3)).outcome.depth == 3
    assert run_walks(Limits(seconds=1e-9), walks=0).outcome.status is Status.TIME


def test_walks_visit_all_states_of_small_model() -> None:
    explorer = compile_walker(models.model(models.VOTING, (3,), {"term": 1}), Reductions(symmetry=True))
    with NativeSearch(build_explorer(explorer.model, explorer.reductions), Limits()) as search:
        assert walk(explorer, Limits(), 1, 3000).outcome.states == search.run().states


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_walks_find_bug_that_needs_consecutive_maximal_delays(seed: int) -> None:
    text = (ROOT / "spec/broken/consul_lock_delay.elect").read_text(encoding="utf-8")
    # This model has pauses, and would check every property with them.
    text = text.replace("until deadline\n", "until deadline, may overlap\n")
    model = models.model(text, (2, 1, 1), {"lock_index": 2})
    found = walk(compile_walker(model, Reductions(symmetry=True)), Limits(), seed, 40_000)
    assert [hit.checked.name for hit in found.outcome.violations] == ["writes_follow_tokens"]


def test_coarsest_view_holds_application_data_alone() -> None:
    text = (ROOT / "bench/specs/safety_bugs/old_term_commit.elect").read_text(encoding="utf-8")
    data, with_election = (
        {name for _, name in view} for view in choose_views(models.model(text, (3,), {"term": 1}).protocol)
    )
    assert data == {"log_1", "log_2", "log_size", "commit"}
    assert with_election - data == {"term", "voted_for", "role"}


def test_walks_find_bug_that_needs_four_elections() -> None:
    text = (ROOT / "bench/specs/safety_bugs/old_term_commit.elect").read_text(encoding="utf-8")
    explorer = compile_walker(models.model(text, (3,), {"term": 4}), Reductions())
    found = walk(explorer, Limits(), seed=1, steps=4_000_000)
    assert [hit.checked.name for hit in found.outcome.violations] == ["no_commit_is_lost"]


def test_without_loops_removes_cycles_from_path() -> None:
    a, b, c, d = ((number,) for number in range(4))
    assert without_loops([a, b, b, c, b, d]) == (a, b, d)


def test_models_share_one_engine_but_not_its_state(monkeypatch):
    sources = set()
    finish_build = random_walk.finish_build
    monkeypatch.setattr(
        random_walk, "finish_build", lambda item, run: sources.add(item.text) or finish_build(item, run)
    )
    small = compile_walker(models.model(models.VOTING, (2,), {"term": 1}), Reductions(), is_brief=True)
    alone = walk(small, Limits(), 1, 200).outcome
    large = compile_walker(models.model(models.VOTING, (5,), {"term": 9}), Reductions(), is_brief=True)
    assert walk(large, Limits(), 1, 200).outcome.states > alone.states == walk(small, Limits(), 1, 200).outcome.states
    assert sorted("walks_run" in source for source in sources) == [False, False, True]
