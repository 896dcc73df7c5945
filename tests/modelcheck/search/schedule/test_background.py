"""Models that other processes explore give the same verdicts, and those processes end with the check."""

import multiprocessing
import os
from dataclasses import replace

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.background import BackgroundExplorer
from oneleader.modelcheck.search.schedule.checks import Options, explore, run_check
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load

pytestmark = pytest.mark.slow

OPTIONS = Options(Limits(threads=2), EngineOptions(EngineKind.PYTHON), only=frozenset({"one_leader_per_token"}))


@pytest.fixture(autouse=True)
def _allow_fork(monkeypatch):
    """Ignore the threads of the test runner."""
    monkeypatch.setattr("threading.enumerate", list)


def plan(name="raft", within="1, 2 nodes, term <= 1"):
    protocol, _ = load(list_builtin_specs()[name])
    check = check_from(within, protocol, "--within")
    return protocol, check, build_models(protocol, check, OPTIONS)


def start_and_signal(models, work):
    """Return started workers, after one of them has begun its first model."""
    has_begun = multiprocessing.Event()
    background = BackgroundExplorer(models, OPTIONS, lambda *arguments: has_begun.set() or work(*arguments))
    background.start()
    has_begun.wait()
    return background


def mark(model, options):
    return replace(explore(model, options), remarks=(str(os.getpid()),))


@pytest.mark.parametrize(
    ("name", "within"), [("raft", "1, 2 nodes, term <= 1"), ("vote_forgotten", "3 nodes, term <= 1")]
)
def test_worker_result_equals_local_result(name, within):
    protocol, check, models = plan(name, within)
    expected = run_check(protocol, check, OPTIONS)
    with start_and_signal(models, mark) as background:
        actual = run_check(protocol, check, OPTIONS, background=background)
    local, remote = expected.explorations[-1], actual.explorations[-1]
    assert remote.remarks not in ((), (str(os.getpid()),))
    assert (actual.answer, actual.reason, actual.coverage) == (expected.answer, expected.reason, expected.coverage)
    assert (remote.properties, remote.trace, remote.outcome.states) == (
        local.properties,
        local.trace,
        local.outcome.states,
    )


def run_out_of_memory(model, options):
    exploration = explore(model, options)
    return replace(exploration, outcome=replace(exploration.outcome, status=Status.MEMORY))


@pytest.mark.parametrize(
    "work", [run_out_of_memory, lambda *_: os._exit(1), lambda *_: 1 / 0], ids=["limit", "death", "error"]
)
def test_model_without_a_final_result_is_left_to_the_caller(work):
    *_, models = plan()
    with start_and_signal(models, work) as background:
        assert background.take(models[-1], DEFAULT_RUN) is None


def test_busy_worker_ends_with_the_block():
    *_, models = plan()
    before = set(multiprocessing.active_children())
    with start_and_signal(models, lambda *_: multiprocessing.Event().wait()):
        assert set(multiprocessing.active_children()) > before
    assert set(multiprocessing.active_children()) <= before


@pytest.mark.parametrize("limits", [{"threads": 1}, {"memory_bytes": 2**30}, {"seconds": 60.0}])
def test_no_worker_starts_under_limits(limits):
    *_, models = plan()
    with BackgroundExplorer(models, OPTIONS.with_limits(**limits), explore) as background:
        background.start()
        assert not background.is_active
