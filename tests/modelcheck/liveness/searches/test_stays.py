"""Whether a leader that a quorum hears is left alone: of protocols that are small enough to see it."""

import json
from dataclasses import replace

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.models.stays_model import iter_protected_quorums
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.stays import check_stays
from oneleader.modelcheck.render.report import report
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError, write_trace
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.model import Name
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import RAFT, claim_of, model
from tests.paths import ROOT

pytestmark = pytest.mark.slow

BEATS = """\
protocol beats
process node:
    leads: bool = false
    timer beat: 10 ms
    timer patience: 30 ms .. 40 ms
message alive()
on start:
    reset patience
on timeout patience if not leads:
    leads := true
    broadcast alive()
    reset beat
on timeout beat:
    broadcast alive()
    reset beat
on alive() from other if HEEDS:
    leads := false
    stop beat
    reset patience
safety nothing: true
reachable someone_leads: leads
stays a_heard_leader with a quorum within 10 ms: leads
check quick: 3 nodes
"""
"""Who hears nobody leads. A leader heeds others who do, or does not."""

ALONE = "define quorum(s: set of node): size(s) >= 1\n"

engines = pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])


def beats(heeds: str, patience: str = "30 ms .. 40 ms") -> str:
    return BEATS.replace("HEEDS", heeds).replace("30 ms .. 40 ms", patience)


@engines
@pytest.mark.parametrize(
    ("text", "holds", "reason"),
    [
        (beats("true"), False, Reason.BECOMES_FALSE),  # who hears nobody any more takes over
        (beats("not leads"), True, Reason.STAYS_TRUE),
        (beats("true", "10 ms"), None, Reason.FLAPS_WITHOUT_FAULTS),  # nobody has the patience for a single beat
    ],
)
def test_check_stays_gives_expected_verdicts(text: str, holds: bool | None, reason: str, native: bool) -> None:
    of = model(text + ALONE, "2 nodes")
    found = check_stays(of, claim_of(of, "a_heard_leader"), Limits(), native=native)
    assert (found.holds, found.reason, found.spared) == (holds, reason, (Name("node", 0),))
    assert found.engine == ("native" if native else "python")


def trace_of(text: str) -> Trace:
    protocol, _ = check(Source("p.elect", text))
    verdict = run_check(protocol, protocol.checks[0], Options())
    assert verdict.answer is Answer.VIOLATED
    trace = verdict.explorations[0].trace
    assert trace is not None
    return trace


@needs_compiler
def test_counterexample_is_confirmed_by_reference_semantics() -> None:
    trace = trace_of(beats("true"))
    assert is_behaviour(trace)
    claim = claim_of(trace.model, "a_heard_leader")
    assert confirm_violation(trace, claim) == trace.violation
    with pytest.raises(InvalidCounterexampleError, match="is not in a steady state"):
        confirm_violation(replace(trace, settled=0), claim)
    with pytest.raises(InvalidCounterexampleError, match="the condition still holds for node1"):
        confirm_violation(replace(trace, steps=trace.steps[: trace.settled]), claim)


@needs_compiler
def test_saved_counterexample_records_steady_state() -> None:
    text = beats("true")
    protocol, _ = check(Source("p.elect", text))
    trace = trace_of(text)
    written = write_trace(trace)
    again = replay(read_trace(written, protocol))
    assert (again.steps, again.violation, again.settled) == (trace.steps, trace.violation, trace.settled)
    file = json.loads(written)
    assert file["version"] == 2
    with pytest.raises(TraceError, match="expected oneleader-trace version 2, not oneleader-trace version 1"):
        read_trace(json.dumps({**file, "version": 1}), protocol)
    for heard in (["node1"], ["node2", "node1"], ["node9"]):
        other = {**file, "at_rest": {**file["at_rest"], "heard": heard}}
        with pytest.raises(TraceError, match="expected a process and a minimal quorum with it"):
            read_trace(json.dumps(other), protocol)


@needs_compiler
def test_one_broken_link_deposes_raft_leader() -> None:
    text = RAFT + "\nstays a_heard_leader with a quorum within 50 ms: role == leader\n"
    of = model(text, "3 nodes, term <= 2")
    found = check_stays(of, claim_of(of, "a_heard_leader"), Limits())
    assert found.is_violated
    assert found.trace is not None
    assert found.trace.settled is not None
    lost = [str(s.step.packet.sender) for s in found.trace.steps if s.step.kind.value == "lose" and s.step.packet]
    assert lost
    assert "node2" not in lost


@needs_compiler
def test_prevote_keeps_leader_stable() -> None:
    text = (ROOT / "spec" / "protocols" / "prevote.elect").read_text(encoding="utf-8")
    of = model(text + "\nstays a_heard_leader with a quorum within 50 ms: role == leader\n", "3 nodes, term <= 2")
    assert check_stays(of, claim_of(of, "a_heard_leader"), Limits()).holds


PATIENT = """\
protocol patient
process nodeORDERED:
    ok: bool = true
    timer patience: 20 ms
    timer beat: 10 ms
message hi()
on start:
    reset patience
    reset beat
on timeout beat:
    broadcast hi()
    reset beat
on timeout patience:
    ok := false
on hi() from otherHEARS:
    reset patience
network: loss
safety nothing: true
stays well with a quorum within 5 ms: ok
"""
"""Who hears nobody for 20 ms is not well any more."""


@needs_compiler
def test_stays_accounts_for_clock_drift() -> None:
    timed = (
        PATIENT.replace("ORDERED", "").replace("HEARS", "").replace("patience: 20", "patience: 30")
        + "faults: drift\ntimed: tick 5 ms, drift 1 in WHOLE\n"
    )
    for whole, holds in ((100, True), (2, None)):  # a beat may take 20 ms, and patience 10
        of = model(timed.replace("WHOLE", str(whole)), "2 nodes")
        assert check_stays(of, claim_of(of, "well"), Limits()).holds is holds


@needs_compiler
def test_process_outside_all_quorums_is_paired_with_one() -> None:
    first = "define quorum(s: set of node): exists n in s: forall m in node: n <= m\n"
    of = model(PATIENT.replace("ORDERED", " ordered").replace("HEARS", "") + first, "2 nodes")
    one, other = of.names[0]
    assert list(iter_protected_quorums(of, claim_of(of, "well"))) == [(one,), (other, one)]
    of = model(
        PATIENT.replace("ORDERED", "").replace("HEARS", "") + "define quorum(s: set of node): false\n", "2 nodes"
    )
    found = check_stays(of, claim_of(of, "well"), Limits())
    assert (found.holds, found.reason) == (None, Reason.NO_QUORUM)


@needs_compiler
def test_stays_is_checked_only_on_smallest_models() -> None:
    text = beats("true").replace(
        "check quick: 3 nodes", "faults: restart\ncheck quick:\n    3 nodes\n    3 nodes, without restart\n    4 nodes"
    )
    protocol, _ = check(Source("p.elect", text))
    models = build_models(protocol, protocol.checks[0], Options())
    asked = [any(claim.within for claim in one.protocol.properties) for one in models]
    assert asked == [True, True, False]


@needs_compiler
def test_verdict_names_the_checked_size() -> None:
    text = beats("not leads").replace("check quick: 3 nodes", "check quick: 3, 4 nodes")
    protocol, _ = check(Source("p.elect", text))
    said = report(run_check(protocol, protocol.checks[0], Options())).splitlines()
    assert [line.strip() for line in said if line.endswith("only")] == [
        "stays a_heard_leader        holds within bounds, for 3 nodes only"
    ]


@pytest.mark.exhaustive_cases("False")
@engines
def test_bound_reached_before_steady_state_is_reported(native: bool) -> None:
    text = (
        PATIENT.replace("ORDERED", "")
        .replace("HEARS", "")
        .replace("ok: bool = true", "ok: bool = true\n    n: nat = 0")
    )
    counting = text.replace("    ok := false", "    ok := false\n    n := n + 1\n    reset patience") + ALONE
    of = model(counting.replace("timer beat: 10 ms", "timer beat: 10 ms .. 20 ms"), "2 nodes, n <= 0")
    assert check_stays(of, claim_of(of, "well"), Limits(), native=native).bounds == ("n <= 0",)


@engines
def test_bound_that_hides_steady_state_gives_unknown(native: bool) -> None:
    """Patience runs out now and then where a message takes its time, and never where all arrive at once."""
    text = PATIENT.replace("ORDERED", "").replace("HEARS", "").replace("patience: 20 ms", "patience: 15 ms")
    text = text.replace("ok: bool = true", "ok: bool = true\n    n: nat = 0")
    counting = text.replace("    ok := false", "    n := n + 1\n    reset patience") + ALONE
    of = model(counting, "2 nodes, n <= 0")
    found = check_stays(of, claim_of(of, "well"), Limits(), native=native)
    assert (found.holds, found.reason, found.bounds) == (None, Reason.STEADY_STATE_BEYOND_BOUNDS, ("n <= 2",))


@pytest.mark.parametrize(
    ("written", "code", "message"),
    [
        ("within 10 ms: exists n in node: n.leads", "E0203", "`stays ... with a quorum` must be about one process"),
        ("within 0 ms: leads", "E0508", "the message delay must be positive"),
        ("within 10 m: leads", "E0210", "unknown time unit `m`"),
    ],
)
def test_invalid_stays_declaration_is_rejected(written: str, code: str, message: str) -> None:
    text = beats("true").replace("within 10 ms: leads", written)
    with pytest.raises(SpecError) as problem:
        check(Source("p.elect", text))
    assert [(one.code, one.message) for one in problem.value.diagnostics] == [(code, message)]


@pytest.mark.usefixtures("quickly_compiled")
@needs_compiler
def test_free_timer_follows_its_duration() -> None:
    """If `trial` could fire at any time, the follower would have retired in every steady state."""
    text = beats("true").replace("if not leads:", "if not leads and not retired:")
    text = text.replace("    timer beat", "    retired: bool = false\n    timer trial: 60 ms\n    timer beat")
    text = text.replace("    stop beat\n", "    stop beat\n    reset trial\n")
    text += "on timeout trial if not leads: retired := true\nnetwork: loss\ntimed: tick 10 ms, free trial\n"
    of = model(text + ALONE, "2 nodes")
    found = check_stays(of, claim_of(of, "a_heard_leader"), Limits())
    assert found.reason is Reason.BECOMES_FALSE
    assert found.timing == (
        "time advances in ticks of 10 ms; clocks do not drift; a message takes at most 10 ms",
        "in real time, the timer `trial` expires after 60 ms, `beat` after 10 ms, `patience` after 30 ms to 40 ms",
        "the `free` timer `trial` follows its declared duration",
    )


HANDS_OVER = """\
protocol hands_over
process node ordered:
    decided: bool = false
    leads: bool = false
    n: nat = 0
    timer beat: 10 ms
    timer patience: 15 ms
message take_over()
message hi()
define decides(): not decided and (forall m in node: self END m)
action keep if decides():
    decided := true
    leads := true
action hand_over if decides():
    decided := true
    broadcast take_over()
on take_over() from other:
    leads := true
    reset beat
    reset patience
on timeout beat:
    send hi() to self
    reset beat
on hi() from other:
    reset patience
on timeout patience:
    n := n + 1
stays kept with a quorum within 5 ms: leads
"""
"""One node has a steady state as the leader. The other reaches a bound if it leads and a message is slow."""


@pytest.mark.parametrize("end", ["<=", ">="])
def test_choice_that_holds_does_not_hide_one_that_reaches_a_bound(end: str) -> None:
    of = model(HANDS_OVER.replace("END", end) + ALONE, "2 nodes, n <= 0")
    found = check_stays(of, claim_of(of, "kept"), Limits(), native=False)
    assert (found.reason, found.bounds) == (Reason.STEADY_STATE_BEYOND_BOUNDS, ("n <= 2",))


TWO_WAYS = """\
protocol two_ways
process node:
    decided: bool = false
    leads: bool = false
    timer beat: 10 ms
action settle if not decided:
    decided := true
    leads := true
action alternate if not decided:
    decided := true
    reset beat
on timeout beat:
    leads := not leads
    reset beat
stays kept with a quorum within 10 ms: leads
"""


@pytest.mark.usefixtures("quickly_compiled")
@engines
def test_stable_steady_state_does_not_hide_one_that_flaps(native: bool) -> None:
    of = model(TWO_WAYS, "1 node")
    found = check_stays(of, claim_of(of, "kept"), Limits(), native=native)
    assert (found.holds, found.reason) == (None, Reason.FLAPS_WITHOUT_FAULTS)


def without_cut(text: str, excluded: str = "cut") -> str:
    return text.replace("within 10 ms:", f"within 10 ms without {excluded}:") + ALONE + "faults: restart\n"


# A follower that has missed four beats in a row gets no more.
GIVES_UP = (
    beats("true")
    .replace("    timer beat", "    missed: int 0..4 = 0\n    timer beat")
    .replace(
        "on timeout beat:\n    broadcast alive()",
        "on timeout beat if missed < 4:\n    missed := missed + 1\n    broadcast alive()",
    )
    .replace("    leads := false\n", "    leads := false\n    missed := 0\n    send ack() to other\n")
    + "message ack()\non ack() from other: missed := 0\n"
)


@engines
@pytest.mark.parametrize(
    ("text", "holds"),
    [
        (without_cut(beats("true")), True),
        (without_cut(GIVES_UP), False),
        (without_cut(GIVES_UP, "cut, crash"), True),
    ],
    ids=["intact links", "long downtime", "instant restart"],
)
def test_without_cut_loses_only_the_messages_to_a_crashed_process(text: str, holds: bool, native: bool) -> None:
    of = model(text, "2 nodes")
    assert check_stays(of, claim_of(of, "a_heard_leader"), Limits(), native=native).holds is holds


@engines
@pytest.mark.parametrize(
    "faults", ["restart, crash up to 0", "restart of node, crash of disk", "crash of disk up to 1, restart up to 1"]
)
def test_crash_of_other_processes_does_not_shorten_a_restart(faults: str, native: bool) -> None:
    text = without_cut(GIVES_UP).replace("faults: restart", f"faults: {faults}").replace("3 nodes", "2 nodes, 1 disk")
    text = text.replace("on start:", "on start at node:").replace("a quorum within", "a quorum of node within")
    text += "process disk:\n    full: bool = false\n"
    of, (protocol, _) = model(text, "2 nodes, 1 disk"), check(Source("p.elect", text))
    result = check_stays(of, claim_of(of, "a_heard_leader"), Limits(), native=native)
    assert result.holds is False
    if native:
        assert replay(read_trace(write_trace(result.trace), protocol)).violation == result.trace.violation


@needs_compiler
def test_counterexample_with_a_long_restart_is_replayed() -> None:
    text = without_cut(GIVES_UP)
    of, (protocol, _) = model(text, "2 nodes"), check(Source("p.elect", text))
    trace = check_stays(of, claim_of(of, "a_heard_leader"), Limits()).trace
    assert trace is not None
    assert replay(read_trace(write_trace(trace), protocol)).violation == trace.violation
