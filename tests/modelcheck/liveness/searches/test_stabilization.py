"""Whether what is true stays true once nothing goes wrong any more, of protocols that are small enough to see it."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.models.bounded_response_model import BOUND_INCREMENTS
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.stabilization import check_stabilization
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.leads_to_in_time_support import BEATS
from tests.modelcheck.liveness.specs import claim_of, edit_spec, model

pytestmark = pytest.mark.slow

STABLE = f"{BEATS}stays a_leader: leads\nstays notes: noted\n".replace("2 s .. 4 s", "3 s .. 5 s")
"""A follower waits for longer than a heartbeat may take after the one before."""
HASTY = edit_spec(STABLE, ("3 s .. 5 s", "2 s .. 4 s"))


@pytest.mark.exhaustive_cases(
    "text0-a_leader-Reason.STABILIZES", "text2-notes-Reason.FLAPS", "text3-notes-Reason.STABILIZES"
)
@pytest.mark.parametrize(
    ("text", "claim", "expected"),
    [
        (STABLE, "a_leader", Reason.STABILIZES),
        (HASTY, "a_leader", Reason.FLAPS),
        (STABLE, "notes", Reason.FLAPS),
        # An application can always make a request, which does not violate `stays`.
        (edit_spec(STABLE, ("action note", "input note()")), "notes", Reason.STABILIZES),
        # Without time a timer fires whenever it likes.
        (edit_spec(STABLE, ("timed: tick 1 s, delay 1 s\n", "")), "a_leader", Reason.FLAPS),
    ],
)
def test_check_stabilization_gives_expected_verdicts(text: str, claim: str, expected: str) -> None:
    of = model(text, "2 nodes, channel <= 2", faults="restart")
    found = check_stabilization(of, claim_of(of, claim), Limits(), native=False)
    assert (found.holds, found.reason) == (expected == Reason.STABILIZES, expected)


COUNTS = """\
protocol counts
process node:
    count: nat = 0
    odd: bool = false
    first: bool = true
    timer more: 1 s
timed: tick 1 s
network: reliable
on start: reset more
on timeout more:
    count := count + 1
    odd := not odd
    reset more
stays is_odd: odd
stays never: not first
"""


@needs_compiler
def test_inconclusive_stabilization_gives_unknown() -> None:
    for text, claim, reason in (
        (COUNTS, "is_odd", Reason.STEADY_STATE_BEYOND_BOUNDS),
        (edit_spec(COUNTS, ("count := count + 1", "count := count")), "never", Reason.NO_STEADY_STATE),
    ):
        of = model(text, "1 node, count <= 2")
        found = check_stabilization(of, claim_of(of, claim), Limits())
        assert (found.holds, found.reason, found.engine) == (None, reason, "native")


@needs_compiler
def test_memory_limit_in_raised_bound_search_is_recorded() -> None:
    wide = f"action spread if count > {2 + BOUND_INCREMENTS[0]}:\n    wide := min(wide + 1, 200000)\n"
    text = edit_spec(COUNTS, ("    odd: bool", "    wide: int 0..200000 = 0\n    odd: bool")) + wide
    of = model(text, "1 node, count <= 2")
    found = check_stabilization(of, claim_of(of, "is_odd"), Limits(memory_bytes=400_000))
    assert (found.holds, found.reason, found.stopped) == (None, Reason.STEADY_STATE_BEYOND_BOUNDS, None)
    assert found.reached_limit is Status.MEMORY


def test_steady_state_beyond_bound_is_found_by_raising_it() -> None:
    for last, holds in ((5, True), (9, None)):
        of = model(edit_spec(COUNTS, ("on timeout more:", f"on timeout more if count < {last}:")), "1 node, count <= 2")
        assert check_stabilization(of, claim_of(of, "is_odd"), Limits(), native=False).holds is holds


def test_without_clause_excludes_faults() -> None:
    text = edit_spec(STABLE, ("stays a_leader:", "faults: pause\nstays a_leader without pause:"))
    protocol, _ = check(Source("p.elect", f"{text}check quick: 2 nodes, channel <= 2\n"))
    asked = {
        tuple(p.name for p in one.protocol.properties): one.faults
        for one in build_models(protocol, *protocol.checks, Options())
    }
    assert asked["a_leader",] == ()


def test_zeno_run_is_not_a_steady_state() -> None:
    text = """\
protocol answers
process node:
    odd: bool = false
message ping()
timed: tick 1 s
network: reliable
on start: send ping() to self
on ping() from n:
    odd := not odd
    send ping() to self
stays is_odd: odd
"""
    of = model(text, "1 node")
    assert check_stabilization(of, claim_of(of, "is_odd"), Limits(), native=False).reason == Reason.TIMELOCK


@needs_compiler
def test_flapping_counterexample_is_saved_and_replayed() -> None:
    of = model(HASTY, "2 nodes, channel <= 2")
    claim = claim_of(of, "a_leader")
    trace = check_stabilization(of, claim, Limits()).trace
    assert trace is not None and trace.loop is not None and is_behaviour(trace)
    assert confirm_violation(trace, claim) == trace.violation
    protocol, _ = check(Source("p.elect", HASTY))
    again = replay(read_trace(write_trace(trace), protocol))
    assert (again.steps, again.violation, again.loop) == (trace.steps, trace.violation, trace.loop)
    with pytest.raises(InvalidCounterexampleError, match="does not return to the state"):
        confirm_violation(replace(trace, loop=trace.loop + 1), claim)
    with pytest.raises(InvalidCounterexampleError, match="the trace has no cycle"):
        confirm_violation(replace(trace, loop=None), claim)


def test_stays_requires_quorum_and_within_together() -> None:
    for half in ("with a quorum", "within 50 ms"):
        with pytest.raises(SpecError, match="not expected here"):
            check(Source("p.elect", f"{BEATS}stays a_leader {half}: leads\n"))
