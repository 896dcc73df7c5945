"""Settings for the tests of the compilation check."""

import pytest

from oneleader.modelcheck.compilation_check import requests
from oneleader.modelcheck.source_check import background


@pytest.fixture(autouse=True)
def _check_in_full(monkeypatch, quickly_compiled):
    """Use the real budget, and forget what other tests have checked."""
    monkeypatch.setattr(requests, "BUDGET_STEPS", requests.DEFAULT_BUDGET_STEPS)
    monkeypatch.setattr(background, "_passed", {})
    requests._get_first_key.cache_clear()
