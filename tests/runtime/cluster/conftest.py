import pytest

from tests.runtime.cluster import runbook_support


@pytest.fixture
def follow(tmp_path_factory):
    """Return a function that runs a procedure on new hosts, by default with `production`."""
    return lambda procedure, spec=None: runbook_support.follow(procedure, tmp_path_factory, spec)
