"""Fixtures and settings for all tests."""

import gc
import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module

import pytest

from oneleader.cli.main import GC_THRESHOLD_OBJECTS
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.compilation_check import requests
from oneleader.modelcheck.native.compilation import build
from tests.paths import ROOT
from tests.support.budgets import SHIPPED_BUDGETS, TEST_BUDGETS, set_budgets
from tests.support.machine_cache import MACHINE_CACHE
from tests.support.profiles import register_profiles
from tests.support.self_checks import CHECKED_IN_FULL, shorten_self_checks
from tests.support.shipped_plan import enable_shipped_plan, follows_shipped_plan

# The commands print annotations in GitHub Actions, where these tests run too.
os.environ.pop("GITHUB_ACTIONS", None)
# The default time limit of the commands would make their results depend on the machine's speed.
os.environ["CI"] = "1"
# No test may depend on what another one has checked or proved before.
os.environ["ONELEADER_REUSE"] = "0"
os.environ["OPENBLAS_NUM_THREADS"] = "1"

# Thousands of tests search a small model, so the compilation check compares only a few states of each. Its own
# tests restore the budget.
requests.BUDGET_STEPS = 60
budgets.DEFAULT = TEST_BUDGETS
# The explanations of an unfinished proof must not depend on the machine's speed.
budgets.EXPLANATION_SECONDS = 180.0

register_profiles()


@pytest.hookimpl(wrapper=True)
def pytest_collection(session: pytest.Session) -> Iterator[None]:
    """Hide the half a million objects that collection creates from the garbage collector, because they stay alive."""
    gc.disable()
    try:
        _import_own_share(session.config)
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.enable()
        gc.set_threshold(GC_THRESHOLD_OBJECTS)


def _import_own_share(config: pytest.Config) -> None:
    """Let each xdist worker start with different test modules, so that it finds the others' bytecode in the cache."""
    worker = getattr(config, "workerinput", None)
    if worker is None or config.args_source is not pytest.Config.ArgsSource.TESTPATHS:
        return
    paths = sorted((ROOT / "tests").rglob("test_*.py"))
    paths = [path for path in paths if not config.hook.pytest_ignore_collect(collection_path=path, config=config)]
    index, count = int(worker["workerid"].removeprefix("gw")), worker["workercount"]
    for path in paths[index * len(paths) // count : (index + 1) * len(paths) // count]:
        with suppress(Exception, pytest.skip.Exception):  # The collection imports it again, and reports the problem.
            import_module(".".join(path.relative_to(ROOT).with_suffix("").parts))


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run the runtime's tests first. They mostly wait for timers, so at the end they would leave the cores idle."""
    items.sort(key=lambda item: not item.nodeid.startswith("tests/runtime/"))


@pytest.fixture(scope="module", autouse=True)
def freeze_surviving_objects() -> Iterator[None]:
    """Collect a module's garbage, and keep later collections from scanning the caches that it has filled."""
    yield
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="module", autouse=True)
def brief_self_checks(request: pytest.FixtureRequest) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        if not request.config.getoption("exhaustive") and not request.node.nodeid.startswith(CHECKED_IN_FULL):
            shorten_self_checks(patch)
        yield


@pytest.fixture(scope="module")
def quickly_compiled() -> Iterator[None]:
    """Compile without optimization, for modules whose searches take less time than the compiler does."""
    # Among the user's own models, those of random specs would evict the others.
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(build, "MAX_LEVEL", build.UNOPTIMISED)
        patch.setenv("ONELEADER_CACHE", str(MACHINE_CACHE / "quickly-compiled"))
        yield


@pytest.fixture(autouse=True)
def shipped_plan(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> None:
    if follows_shipped_plan(request.node):
        enable_shipped_plan(request.getfixturevalue("monkeypatch"), tmp_path_factory.mktemp("results"))


@pytest.fixture
def default_walks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the random walks and the timely runs of one test a budget that finds the bugs of a small spec."""
    set_budgets(
        monkeypatch, tests_randomly=True, walk_steps=TEST_BUDGETS.walk_steps, timely_steps=TEST_BUDGETS.timely_steps
    )


@pytest.fixture
def full_walks(default_walks: None, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the random walks the budget that a user's command has, which some bugs of five nodes need."""
    set_budgets(monkeypatch, walk_steps=SHIPPED_BUDGETS.walk_steps)


@pytest.fixture
def simpler_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let `check` look for a run with fewer faults. Only its budget of states applies, whatever the machine's speed."""
    set_budgets(monkeypatch, simpler_run_states=SHIPPED_BUDGETS.simpler_run_states, simpler_run_seconds=600.0)


@pytest.fixture
def reused_results(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Let the commands of one test share their results, as a user's commands do. This applies only in this process."""
    directory = tmp_path_factory.mktemp("results")
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "1")
    monkeypatch.setattr(earlier_runs, "cache_directory", lambda: directory)


@pytest.fixture(autouse=True)
def default_sigint_handler() -> None:
    """Handle Ctrl-C normally. A background job starts with SIGINT ignored, and some commands ignore it as they exit."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
