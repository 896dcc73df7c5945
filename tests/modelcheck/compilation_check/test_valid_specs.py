"""The compilation check raises no false alarm, and stays out of the way."""

import pytest

from oneleader import api
from oneleader.modelcheck.compilation_check.comparison import Comparison
from oneleader.modelcheck.search.schedule.checks import Options, plan_models
from oneleader.modelcheck.source_check import background
from tests.modelcheck.compilation_check.faults_support import SPECS
from tests.modelcheck.compilation_check.models_support import compare_all
from tests.paths import ROOT
from tests.properties.whole_language import draw_protocol
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

BUILT_IN = sorted(path.stem for path in (ROOT / "spec/protocols").glob("*.elect"))


def mark_exhaustive(cases, in_the_gate):
    return [pytest.param(case, marks=() if case in in_the_gate else pytest.mark.exhaustive) for case in cases]


def choose_model(protocol):
    models = plan_models(protocol, protocol.checks[0], Options())
    return next((model for model in models if sum(model.sizes) > 2), models[0])


@pytest.fixture
def budgets(monkeypatch):
    """The budget of each comparison that this process runs."""
    spent = []
    monkeypatch.setattr(Comparison, "run", lambda _, budget, *__: spent.append(budget))
    return spent


@pytest.mark.parametrize("name", mark_exhaustive(BUILT_IN, {"production", "redis_lock"}))
def test_built_in_spec_agrees(name):
    assert compare_all(choose_model(api.load(name)))


@pytest.mark.parametrize("seed", mark_exhaustive(range(1, 24), {1, 6}))
def test_random_protocol_agrees(seed):
    assert compare_all(choose_model(draw_protocol(seed)))


def test_counterexample_waits_for_no_comparison(budgets):
    arguments = "check", SPECS / "ranked.elect", "--jobs", "1"
    assert run_cli(*arguments).returncode == 1
    assert budgets == []
    assert run_cli(*arguments, "--property", "no_runtime_errors").returncode == 0
    assert len(budgets) == 1  # All assignments of the constant share it.


def test_later_command_finds_the_comparison_in_the_cache(budgets, tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setattr("oneleader.modelcheck.base.store.earlier_runs.cache_directory", lambda: tmp_path)
    protocol = api.load(SPECS / "sliced.elect")
    for _ in range(2):
        background._passed.clear()
        compare_all(choose_model(protocol))
        assert len(budgets) == 1


def test_chain_of_dead_variables_has_one_representative():
    assert run_cli("check", SPECS / "chain.elect").returncode == 1
    assert compare_all(choose_model(api.load(SPECS / "chain.elect")))


def test_stays_does_not_lose_a_message_from_the_leader_to_itself():
    assert run_cli("check", SPECS / "selflink.elect").returncode == 0


def test_unreachable_state_may_lead_beyond_the_inferred_bounds():
    assert compare_all(choose_model(api.load(SPECS / "narrow.elect")))
