"""Record cvc5's answers to the obligations of released certificates, which change only if the encoder does."""

from __future__ import annotations

import inspect
from dataclasses import dataclass

import pytest

from oneleader.modelcheck.proof.trusted import solvers
from oneleader.modelcheck.proof.trusted.certificate import verify_size
from tests.support.records import ToolResult, recall


@dataclass(frozen=True)
class Cvc5Result(ToolResult):
    """The goals that cvc5 found to be false, as `obligation.goal`. It proved all others."""

    false_goals: tuple[str, ...]


class UndecidedError(Exception):
    """cvc5 did not decide every goal, so its answers, which are the argument, must not be recorded."""


@pytest.fixture(autouse=True)
def recorded_cvc5(monkeypatch):
    solve = verify_size._solve

    def recall_answers(obligations, solving):
        goals = [[f"{obligation.name}.{goal}" for goal in obligation.goals] for obligation in obligations]

        def run():
            results = solve(obligations, solving)
            if not all(map(verify_size._is_decided, results)):
                raise UndecidedError(results)
            answers = verify_size._iter_goal_answers(obligations, results)
            return Cvc5Result(tuple(f"{name}.{goal}" for name, goal, answer in answers if answer == "sat"))

        if solving.proofs is not None:
            return solve(obligations, solving)
        texts = [obligation.text for obligation in obligations]
        inputs = solvers.cvc5_version(), inspect.getsource(solvers), solving.seconds, goals, texts
        try:
            false_goals = recall(Cvc5Result, inputs, run).false_goals
        except UndecidedError as undecided:
            return undecided.args[0]
        return [[("sat" if goal in false_goals else solvers.UNSAT, b"") for goal in names] for names in goals]

    monkeypatch.setattr(verify_size, "_solve", recall_answers)
