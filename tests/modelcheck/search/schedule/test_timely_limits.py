"""The CPU time that a pass of the timely runs may take."""

from types import SimpleNamespace

import pytest

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.stages.timely import _limit


@pytest.mark.parametrize("is_strict", [False, True])
def test_only_a_strict_request_gets_the_whole_budget_of_the_stage(is_strict):
    agenda = SimpleNamespace(request=SimpleNamespace(is_strict=is_strict), record=SimpleNamespace(entries=[]))
    run = _limit(agenda, Options().with_run(RunContext().within_cpu(1000)))
    assert (run.cpu_seconds_left > 500) is is_strict
