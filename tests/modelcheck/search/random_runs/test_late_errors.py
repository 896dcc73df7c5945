"""A runtime error that only a long run with realistic timing meets is a violation."""

import pytest

from oneleader import api
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("default_walks")]

COUNTS_BEATS = """protocol counts_beats
process node:
    beats: nat = 0
    leads: bool = false
    timer beat: 100 ms
on start: reset beat
on timeout beat:
    beats := beats + 1
    assert beats < 20
    leads := true
    reset beat
stays keeps_leading: leads
check quick: 1 node, beats <= 2
"""


@pytest.mark.parametrize("timing", ["", "timed: tick 100 ms\nnetwork: loss\n"], ids=["untimed", "timed"])
def test_error_far_beyond_the_bounds_is_a_violation(timing):
    protocol = api.parse(COUNTS_BEATS + timing)
    result = api.check(protocol, jobs=1)
    assert (result.exit_status, result.walked.within.split(", ")[:2]) == (1, ["1 node", "beats <= 19"])
    trace = result.counterexample.trace
    assert replay(read_trace(write_trace(trace), protocol)).violation == trace.violation
    assert trace.violation.property == "failure"


def test_error_in_the_test_of_a_deadline_is_a_violation():
    text = COUNTS_BEATS.replace("stays keeps_leading: leads", "recovers soon within 5 s: leads")
    result = api.check(api.parse(text.replace("leads := true", "leads := beats > 30")), jobs=1)
    assert (result.exit_status, result.walked.within) == (1, "1 node, beats <= 19")


def test_requested_bounds_are_not_raised():
    assert api.check(api.parse(COUNTS_BEATS), within="1 node, beats <= 2", jobs=1).answer != "violated"
