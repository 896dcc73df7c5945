"""Limit the work of a static analysis. If an analysis gives up, the search runs without its reduction."""

import math
import time
from dataclasses import dataclass

DEFAULT_BUDGET_STEPS = 1_000_000
"""The budget of one analysis in statements executed and states visited, which amounts to a few seconds.

Work is counted instead of timed, so that a check without a time limit finds the same states on every machine.
"""


class BudgetExceededError(Exception):
    """An analysis exceeded its budget."""


@dataclass
class Budget:
    """The remaining budget of an analysis, and its deadline as a `time.monotonic()` value."""

    steps_left: int
    until: float = math.inf

    def spend(self, amount: int = 1) -> None:
        """Charge `amount` to the budget.

        Raises BudgetExceededError if the budget is exhausted or the deadline has passed.
        """
        self.steps_left -= amount
        if self.steps_left < 0 or time.monotonic() > self.until:
            raise BudgetExceededError("the analysis takes too long")
