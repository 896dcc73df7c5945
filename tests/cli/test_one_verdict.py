"""With no option, no command and no function passes a spec that has a violation."""

import pytest

from oneleader.modelcheck.base import budgets
from tests.cli.elections import BROKEN, SOUND
from tests.cli.entry_points import collect_statuses
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

COSTLY = ("never-elects", "livelock")


@pytest.fixture
def few_steps(monkeypatch):
    monkeypatch.setattr(budgets, "TIMELY_STEPS", 12_000)
    monkeypatch.setattr(budgets, "WALK_STEPS", 20_000)


@pytest.mark.usefixtures("few_steps", "reused_results")
def test_every_entry_point_passes_a_correct_spec(tmp_path):
    statuses = collect_statuses(SOUND, tmp_path, nodes=3)
    assert statuses == dict.fromkeys(statuses, 0)


@pytest.mark.usefixtures("few_steps", "reused_results")
@pytest.mark.parametrize(
    "kind", [pytest.param(kind, marks=pytest.mark.exhaustive) if kind in COSTLY else kind for kind in BROKEN]
)
def test_every_entry_point_fails_for_each_kind_of_violation(kind, tmp_path):
    statuses = collect_statuses(BROKEN[kind], tmp_path, nodes=3)
    # A comparison measures no coverage, and cannot rule out an election beyond its bounds.
    assert statuses == dict.fromkeys(statuses, 1) | ({"compare": 3} if kind == "never-elects" else {})
    assert not any((tmp_path / name).exists() for name in ("elector", "package", "dist"))
