"""Settings for all tests of the prover."""

import math

import pytest

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.proof import side_search


@pytest.fixture(autouse=True, scope="package")
def _start_side_search_only_after_a_failure():
    """Keep the speed of the machine from deciding which search finds an invariant."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(budgets, "FIRST_TURN_SECONDS", math.inf)
        yield


@pytest.fixture
def without_learned_clauses(monkeypatch):
    """Turn off the search without templates, which proves the small specs with which failures are tested."""
    monkeypatch.setattr(side_search.SideSearch, "is_wanted", False)
