"""Choose the budgets of the commands that run in this process."""

import math
from dataclasses import replace
from typing import Any

import pytest

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import Budgets

SHIPPED_BUDGETS = Budgets()
TEST_BUDGETS = Budgets(
    tests_randomly=False,  # They compile up to four more models. See `shipped_plan.py` and `default_walks`.
    walk_steps=200_000,
    simpler_run_states=0,  # So would these searches. `simpler_runs` restores them.
    # No result may depend on the machine's speed.
    after_stall_seconds=math.inf,
    standard_violation_seconds=5.0,
)


def set_budgets(patch: pytest.MonkeyPatch, **changes: Any) -> None:
    """Change some fields of the default budgets for one test."""
    patch.setattr(budgets, "DEFAULT", replace(budgets.DEFAULT, **changes))
