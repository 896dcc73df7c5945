"""The CPU time that a pass of the timely runs may take."""

from types import SimpleNamespace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.schedule.stages import timely
from oneleader.modelcheck.search.verdict import UNTESTED_TIMING

SPEC = """protocol p
process node:
    ready: bool = false
    timer tick: 100 ms
on start: reset tick
on timeout tick: ready := true
recovers gets_ready: ready
check quick: 3 nodes
"""


@pytest.mark.parametrize("is_strict", [False, True])
def test_only_a_strict_request_gets_the_whole_budget_of_the_stage(is_strict):
    agenda = SimpleNamespace(request=SimpleNamespace(is_strict=is_strict), record=SimpleNamespace(entries=[]))
    run = timely._limit(agenda, Options().with_run(RunContext().within_cpu(1000)))
    assert (run.cpu_seconds_left > 500) is is_strict


@pytest.mark.usefixtures("default_walks")
def test_pass_that_spends_its_budget_reaches_the_verdict(monkeypatch):
    run_pass = timely._run_pass

    def starve_large_clusters(targets, agenda, options, *, is_small):
        run = options.run if is_small else options.run.within_cpu(0)
        return run_pass(targets, agenda, options.with_run(run), is_small=is_small)

    monkeypatch.setattr(timely, "_run_pass", starve_large_clusters)
    result = api.check(api.parse(SPEC), jobs=1)
    assert (result.exit_status, result.to_json()["skipped_tests"]) == (0, timely.UNFINISHED)


@pytest.mark.usefixtures("default_walks")
def test_unknown_verdict_names_the_pass_for_which_no_time_was_left(monkeypatch):
    follow = Runner._follow

    def stop_at_once(self, _, options):
        follow(self, (), options)
        raise OutOfTimeError

    monkeypatch.setattr(Runner, "_follow", stop_at_once)
    result = api.check(api.parse(SPEC), jobs=1)
    assert (result.exit_status, result.to_json()["skipped_tests"]) == (3, UNTESTED_TIMING)
