"""Let `check` take its shortcuts on the smallest specs."""

import json

import pytest

from oneleader.cli.checking import check as command
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.liveness.searches import stays
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli


@pytest.fixture
def check(monkeypatch, tmp_path, quickly_compiled):
    """Return a function that checks the text of a spec in `tmp_path`, and returns the verdict as JSON."""
    monkeypatch.setattr(command, "CHECK_THRESHOLD_STATES", 1)
    monkeypatch.setattr(budgets, "STATES_BEFORE_FLOODING", 1)
    set_budgets(monkeypatch, walk_steps=1_000, witness_walk_steps=1_000)
    monkeypatch.setattr(budgets, "SMALL_ABSTRACT_STAYS_STATES", 0)
    monkeypatch.setattr(stays, "MANY_PROCESSES", 1)
    monkeypatch.setattr(stays, "ABSTRACTED_PROCESSES", 1)

    def check(text, *options):
        (tmp_path / "spec.elect").write_text(text, encoding="utf-8")
        process = run_cli("check", "spec.elect", "--jobs", "1", "--json", *options, cwd=tmp_path)
        verdict = json.loads(process.stdout or "{}")
        assert "explorations" in verdict, process.stdout + process.stderr
        return verdict

    return check
