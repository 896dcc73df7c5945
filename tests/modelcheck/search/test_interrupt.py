"""Ctrl-C and limits end a search, which then reports what it has explored."""

import os
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader.addons.fault_injection.counterexample import find_split_brain_order
from oneleader.cli.nodes.preflight import vet_or_exit
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Progress, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.modelcheck.render.report import format_exploration
from oneleader.modelcheck.search.safety import exploration
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.search.schedule import checks
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.semantics.oracle_support import model
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


@pytest.fixture
def pressed_before_each_search(monkeypatch: pytest.MonkeyPatch) -> None:
    def press(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(exploration, "prepare_engine", press)


def test_ctrl_c_before_search_gives_unknown(pressed_before_each_search: None) -> None:
    found = checks.explore(model(2, 2), checks.Options())
    assert found.is_interrupted
    assert found.answer is Answer.UNKNOWN
    assert found.properties
    assert "interrupted before the search" in list(format_exploration(found))[1]


def test_ctrl_c_in_preflight_check_propagates(pressed_before_each_search: None) -> None:
    with pytest.raises(KeyboardInterrupt):
        vet_or_exit(load(list_builtin_specs()["vote_forgotten"])[0], "vote_forgotten")


def test_ctrl_c_in_split_brain_search_propagates(pressed_before_each_search: None) -> None:
    with pytest.raises(KeyboardInterrupt):
        find_split_brain_order(15, 2, 60)


def test_ctrl_c_in_upgrade_check_aborts_generate(pressed_before_each_search: None, tmp_path: Path) -> None:
    done = run_cli("generate", "prevote", "--upgrades", "raft", "--out", str(tmp_path / "elector"))
    assert (done.returncode, list(tmp_path.iterdir())) == (3, [])
    assert done.stderr.endswith("oneleader: nothing was written: the upgrade check was interrupted\n")


@pytest.fixture
def attentive() -> Iterator[None]:
    """Ctrl-C is heard, also where the tests run in the background and ignore it."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


@pytest.mark.skipif(shutil.which("cc") is None, reason="there is no C compiler")
def test_ctrl_c_cancels_running_search(attentive: None) -> None:
    pressed = False

    def press(progress: Progress) -> None:
        nonlocal pressed
        if progress.states and not pressed:  # a second time would end the test itself
            pressed = True
            os.kill(os.getpid(), signal.SIGINT)

    # With 5 nodes and 9 terms the search goes on for days: it is never over before it is interrupted.
    with NativeSearch(build_explorer(model(5, 9), Reductions()), Limits(memory_bytes=2**30)) as search:
        outcome = search.run(press, every=0.01)
    assert outcome.status is Status.CANCELLED
    assert outcome.states > 0


def test_time_limit_can_expire_while_expanding_a_state() -> None:
    outcome = PythonSearch(model(3, 2), Limits(seconds=1e-9)).run()
    assert outcome.status is Status.TIME
    assert outcome.states == 1
