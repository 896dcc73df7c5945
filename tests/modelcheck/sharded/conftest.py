import pytest

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.bindings.engine import Explorer
from tests.modelcheck.native import models
from tests.modelcheck.native.bindings.search_support import ORACLE
from tests.modelcheck.sharded.searches import parted_explorer


@pytest.fixture(scope="module", autouse=True)
def unoptimised(quickly_compiled: None) -> None:
    """Apply `quickly_compiled` to every module in this directory."""


@pytest.fixture(scope="module")
def holding(unoptimised: None) -> Explorer:
    """6,140 states in 14 levels, and something to be witnessed."""
    text = ORACLE.read_text(encoding="utf-8") + "reachable led: exists n in node: n.role == leader and n.term == 2\n"
    return parted_explorer(models.model(text, (3,), {"term": 2}), Reductions())


@pytest.fixture(scope="module")
def violated(unoptimised: None) -> Explorer:
    return parted_explorer(models.model(models.LOCK, (2, 2), {"counter": 1, "token": 2}), Reductions())
