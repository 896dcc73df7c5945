"""The hints of `production` spare the proof of an edit its unsat cores."""

import os

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.built_in_hints import format_hints
from oneleader.modelcheck.proof.trusted.solving import size_solver
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SPEC = ROOT / "spec/protocols/production.elect"


def prove(text):
    return own_clauses.prove_from_stored(api.parse(text), ProofOptions(sizes=(None,)), RunContext(jobs=1))


def test_edit_that_renumbers_the_steps_needs_no_unsat_core(monkeypatch):
    text, hints = SPEC.read_text(encoding="utf-8"), SPEC.with_suffix(".hints")
    if os.environ.get("UPDATE_GOLDEN") and not hints.exists():
        hints.write_text(format_hints(prove(text).sizes[0].uses), encoding="utf-8")
    unguided = []

    def record(queue, size, goal_names):
        unguided.extend(goal for goals in goal_names.values() for goal in goals)
        return solve(queue, size, goal_names)

    solve = size_solver._solve_with_all_hypotheses
    monkeypatch.setattr(size_solver, "_solve_with_all_hypotheses", record)
    # The repair depends on a time limit. Without it, an insufficient hint still leads to an unsat core.
    monkeypatch.setattr(size_solver, "_repair_guide", lambda *_: {})
    assert prove(text.replace("on newer(", "action rest if role == follower:\n    reset election\n\non newer(")).proved
    assert unguided == []


def test_goal_has_the_hypotheses_of_all_its_steps():
    uses = {"step-01": {"safe": ("safe",), "failure": ()}, "step-02": {"safe": ("lemma", "safe")}}
    assert format_hints(uses) == "failure:\nsafe: lemma safe\n"
