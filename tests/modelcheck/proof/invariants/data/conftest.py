import pytest

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.proof.search import own_clauses


@pytest.fixture(scope="module", autouse=True)
def _lift_budgets():
    with pytest.MonkeyPatch.context() as patch:
        for name in ("DATA_SEARCH", "DATA_PROOF", "PREVIOUS_DATA_CLAUSES", "LAST_COUNTEREXAMPLE"):
            patch.setattr(budgets, f"{name}_SECONDS", 3600.0)
        patch.setattr(own_clauses, "HYPOTHESES_SECONDS", 3600.0)
        yield
