"""The report on a counterexample that random walks have found."""

import pytest

from oneleader.modelcheck.native.bindings.engine import NativeSearch
from oneleader.modelcheck.search.safety import sampling
from oneleader.modelcheck.search.schedule.checks import Options, explore
from tests.compiler import needs_compiler
from tests.modelcheck.native import models

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

FAR = """
protocol far

process node:
    count: int 0..60 = 0

action step if count < 50: count := count + 1
action stride if count < 50: count := count + 2

safety near: forall n in node: n.count < 50
"""


def test_trace_is_not_called_shortest_if_shortening_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    model, options = models.model(FAR, (1,)), Options(sampling=sampling.Sampling(seed=1, walks=1))
    assert explore(model, options).reason == "near: violated after 25 steps"
    monkeypatch.setattr(NativeSearch, "trace", lambda *_: None)
    found = explore(model, options)
    assert len(found.trace) > 25 and found.reason.endswith("a shorter counterexample may exist")
