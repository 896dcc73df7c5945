"""Response times of protocols for which they can be calculated by hand."""

import json
from pathlib import Path

import pytest

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import check_liveness
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.results import BoundedResponseResult, Reason
from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response
from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.report import report
from oneleader.modelcheck.render.verdict_json import verdict_to_json
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.describe import CALM, FOR_EVER
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import claim_of, edit_spec, model, recovered
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

LOCK = """\
protocol lock
process client:
    holds: bool = false
    timer retry: 2 s
process service:
    durable given: client? = none
    timer lease: 10 s
message ask() from client to service
message given() from service to client
timed: tick 1 s, delay 1 s
network: loss
faults: crash of client
on start at client:
    reset retry
on timeout retry at client if not holds:
    broadcast ask()
    reset retry
on ask() from asker if given in {none, asker}:
    given := asker
    reset lease
    send given() to asker
on timeout lease:
    given := none
on given() from giver:
    holds := true
recovers somebody within 4 s: exists c in client: c.holds
recovers who_is_left with one client within 15 s: exists c in client: c.holds
check quick: 2 clients, 1 service, channel <= 1
"""
ROW = "2 clients, 1 service, channel <= 1"
FORGOTTEN = edit_spec(LOCK, ("    reset lease\n", "    pass\n"))
"""The service never takes the lock back."""

engines = pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])


def how_late(text: str, name: str, *, native: bool = True) -> BoundedResponseResult:
    of = model(text, ROW)
    return check_bounded_response(of, claim_of(of, name), Limits(), native=native)


@pytest.mark.exhaustive_cases("somebody-changes1-5-False", "somebody-changes2-6-False", "who_is_left-changes3-15-False")
@engines
@pytest.mark.parametrize(
    ("name", "changes", "seconds"),
    [
        # Until it asks again, and as long as two messages take.
        ("somebody", (), 2 + 1 + 1),
        ("somebody", (("retry: 2 s", "retry: 1 s .. 3 s"),), 3 + 1 + 1),
        ("somebody", (("delay 1 s", "delay 2 s"),), 2 + 2 + 2),
        # The other one's last request arrives after its death, and the service holds the lock for it.
        ("who_is_left", (), 1 + 10 + 2 + 1 + 1),
        ("who_is_left", (("lease: 10 s", "lease: 5 s"),), 1 + 5 + 2 + 1 + 1),
        # A clock that is slow by 1 in 10 takes 11.1 s for 10 s, which are 12 whole ticks, and 3 for 2 s.
        ("who_is_left", (("delay 1 s", "delay 1 s, drift 1 in 10"), ("crash of client", "drift")), 1 + 12 + 3 + 1 + 1),
        # A free timer has the duration that the spec says.
        ("somebody", (("delay 1 s", "delay 1 s, free retry"),), 2 + 1 + 1),
        # Without a declared delay, messages take no time.
        ("somebody", ((", delay 1 s", ""),), 2),
        ("who_is_left", ((", delay 1 s", ""),), 10 + 2),
    ],
)
def test_worst_case_latency_matches_hand_calculation(
    name: str, changes: tuple[tuple[str, str], ...], seconds: int, native: bool
) -> None:
    assert how_late(edit_spec(LOCK, *changes), name, native=native).latest == 1000 * seconds


@engines
def test_unreachable_goal_has_no_latency_bound(native: bool) -> None:
    found = how_late(FORGOTTEN, "who_is_left", native=native)
    assert (found.latest, found.holds, found.failing_states > 0) == (None, False, True)
    assert how_late(FORGOTTEN, "somebody", native=native).latest == 4000


@pytest.mark.exhaustive_cases("False")
@engines
def test_idle_run_has_no_latency_bound(native: bool) -> None:
    silent = edit_spec(LOCK, ("    broadcast ask()\n    reset retry\n", "    broadcast ask()\n"))
    assert how_late(silent, "somebody", native=native).latest is None


@engines
@pytest.mark.parametrize(
    ("vain", "latest", "holds"),
    [
        # The eighth try, after 16 s, is heard.
        (7, 18_000, True),
        # With the 16th, after 32 s, it passes the bound.
        (40, 32_000, None),
    ],
)
def test_result_is_unknown_if_goal_lies_beyond_a_bound(
    vain: int, latest: int, holds: bool | None, native: bool
) -> None:
    text = edit_spec(
        LOCK,
        ("    holds: bool = false\n", "    holds: bool = false\n    tries: nat = 0\n"),
        ("    broadcast ask()\n", f"    tries := tries + 1\n    if tries > {vain}:\n        broadcast ask()\n"),
        ("within 4 s", "within 1 min"),
    )
    of = model(text, "1 client, 1 service, tries <= 1, channel <= 1")
    found = check_bounded_response(of, claim_of(of, "somebody"), Limits(), native=native)
    assert (found.latest, found.holds, found.blocked_states > 0) == (latest, holds, holds is None)
    assert found.bounds == (() if holds else ("tries <= 15",))


@needs_compiler
@pytest.mark.parametrize(("text", "latest"), [(LOCK, 15_000), (FORGOTTEN, None)])
def test_slowest_run_is_rendered_saved_and_replayed(text: str, latest: int | None) -> None:
    text = edit_spec(text, ("within 15 s", "within 14 s"))
    protocol, _ = check(Source("lock.elect", text))
    verdict = run_check(protocol, protocol.checks[0], Options())
    assert verdict.answer is Answer.VIOLATED
    trace = verdict.explorations[0].trace
    assert trace is not None and trace.calm is not None and is_behaviour(trace)
    calm = [one.step.kind for one in trace.steps[trace.calm :]]
    assert not {StepKind.CRASH, StepKind.RECOVER, StepKind.LOSE} & set(calm)
    drawn = render_chart(trace)
    assert CALM in drawn
    assert (FOR_EVER in drawn) is (latest is None)
    said = "who_is_left may never reach its goal" if latest is None else "who_is_left takes 15 s"
    assert drawn.count(said) == 2
    assert latest is None or calm.count(StepKind.TICK) == 15
    again = replay(read_trace(write_trace(trace), protocol))
    assert again == trace
    (future,) = verdict_to_json(verdict)["explorations"][0]["future"][1:]
    assert (future["latest_ms"], future["within_ms"], future["holds"]) == (latest, 14_000, False)


@needs_compiler
def test_replay_rejects_run_within_the_deadline() -> None:
    trace = how_late(LOCK, "who_is_left").trace
    assert trace is not None
    with pytest.raises(InvalidCounterexampleError, match="15000 ms, within the limit of 15000 ms"):
        confirm_violation(trace, claim_of(model(LOCK, ROW), "who_is_left"))


@needs_compiler
def test_report_shows_worst_case_latency() -> None:
    protocol, _ = check(Source("lock.elect", LOCK))
    said = report(run_check(protocol, protocol.checks[0], Options()))
    for line in (
        "the goal is reached within 4 s",
        "the goal is reached within 15 s",
        "with all clients but one permanently down, for any choice of survivor",
        "time advances in ticks of 1 s; clocks do not drift; a message takes at most 1 s",
    ):
        assert f"      {line}\n" in said


@pytest.mark.parametrize(
    "changes",
    [
        ((", delay 1 s", ""), ("network: loss\n", "")),
        (
            (", delay 1 s", ""),
            ("on given() from giver:\n", "on given() from giver if holds: wait\non given() from giver:\n"),
        ),
    ],
)
def test_deadline_is_rejected_without_bounded_message_delay(changes: tuple[tuple[str, str], ...]) -> None:
    protocol, _ = check(Source("lock.elect", edit_spec(LOCK, *changes)))
    with pytest.raises(SpecError) as refused:
        run_check(protocol, protocol.checks[0], Options())
    assert [problem.code for problem in refused.value.diagnostics] == ["E0509", "E0509"]
    run_check(protocol, protocol.checks[0], Options(only=frozenset({"failure"})))


@pytest.mark.exhaustive_cases("False")
@engines
def test_weakly_fair_action_runs_within_one_tick(native: bool) -> None:
    eager = (
        "on start at client:\n    reset retry\non timeout retry at client if not holds:",
        "action try at client if not holds:",
    )
    lazy = edit_spec(
        LOCK, eager, ("    broadcast ask()\n    reset retry\n", "    broadcast ask()\n"), ("    timer retry: 2 s\n", "")
    )
    assert how_late(lazy, "somebody", native=native).latest is None
    promised = edit_spec(lazy, ("network: loss\n", "network: loss\nfairness: weak action try\n"))
    assert how_late(promised, "somebody", native=native).latest == 1000 * (1 + 1 + 1)


@pytest.mark.exhaustive_cases("False")
@engines
def test_without_clause_excludes_faults(native: bool) -> None:
    paused = edit_spec(
        LOCK, ("crash of client", "crash of client, pause of client"), ("within 4 s", "within 4 s without pause")
    )
    protocol, _ = check(Source("lock.elect", paused))
    wanted = EngineOptions(EngineKind.NATIVE if native else EngineKind.PYTHON)
    verdict = run_check(protocol, protocol.checks[0], Options(choice=wanted, only=frozenset({"somebody"})))
    assert verdict.answer is Answer.HOLDS
    (one,) = verdict.explorations
    assert [fault.kind.value for fault in one.model.faults] == ["crash"]


@pytest.mark.exhaustive_cases("False")
@engines
def test_recovers_without_deadline_works_on_timed_specs(native: bool) -> None:
    for text, holds in ((LOCK, True), (FORGOTTEN, False)):
        of = model(edit_spec(text, (" within 15 s", ""), (" within 4 s", "")), ROW)
        assert recovered(of, "somebody", native=native).holds
        assert recovered(of, "who_is_left", native=native).holds is holds


ENDLESS = """\
protocol endless
process node:
    leads: bool = false
    odd: bool = false
    timer election: 3 s
message ping()
timed: tick 1 s
network: reliable
on start:
    reset election
    send ping() to self
on ping() from n:
    odd := not odd
    send ping() to self
on timeout election: pass
action lead if odd: leads := true
recovers soon within 5 s: leads
"""


@pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])
def test_zeno_run_gives_unknown(native: bool) -> None:
    """Messages take no time where a spec sets no `delay`: so no time passes while nobody cares to lead."""
    of = model(ENDLESS, "1 node")
    found = check_bounded_response(of, claim_of(of, "soon"), Limits(), native=native)
    assert (found.holds, found.reason) == (None, Reason.TIMELOCK)


def test_reason_marks_latency_as_lower_bound_if_search_was_cut() -> None:
    claim = claim_of(model(LOCK, ROW), "somebody")
    assert claim.within is not None
    longer = claim.within + 1_000
    assert " or more" in BoundedResponseResult(claim, Reason.TOO_LATE, latest=longer, blocked_states=1).describe()
    assert " or more" not in BoundedResponseResult(claim, Reason.TOO_LATE, latest=longer).describe()


PINGS = """\
protocol pings
process source:
    timer beat: 1 s
process sink:
    heard: bool = false
message ping() from source to sink
on start at source:
    broadcast ping()
    reset beat
on timeout beat:
    broadcast ping()
    reset beat
on ping() from sender:
    heard := true
network: reliable
timed: tick 1 s, delay 5 s
recovers is_heard within 4 s: exists n in sink: n.heard
check quick: 1 source, 1 sink
"""
"""The first ping may take 5 s, but the later ones fill the link before that."""


@pytest.mark.usefixtures("quickly_compiled")
@engines
def test_full_link_that_shortens_the_worst_case_is_reported(native: bool) -> None:
    results = []
    for capacity in (2, 6):
        of = model(PINGS, f"1 source, 1 sink, channel <= {capacity}")
        results.append(check_bounded_response(of, claim_of(of, "is_heard"), Limits(), native=native))
    assert [(result.latest, result.bounds) for result in results] == [(3000, ("channel <= 3",)), (5000, ())]


def test_summary_qualifies_a_worst_case_with_a_full_link(tmp_path: Path) -> None:
    (tmp_path / "pings.elect").write_text(
        PINGS.replace("delay 5 s", "delay 1 s") + "action rush at source: broadcast ping()\n"
    )
    result = run_cli("check", tmp_path / "pings.elect", "--engine", "python", "--json")
    (search,) = json.loads(result.stdout)["explorations"]
    assert (result.returncode, search["future"][0]["full_link"]) == (0, 16)
    output = run_cli("check", tmp_path / "pings.elect", "--engine", "python").stdout
    assert "is_heard (holds if no link holds more than 16 messages" in " ".join(output.split())
    assert "safety and is_heard are subject to a condition" in output.splitlines()[-1]


DAMPED = """\
protocol damped
process service:
    durable granted: bool = false
process worker:
    misses: int 0..6 = 0
    working: bool = false
    timer retry: 1 s
    timer hold: 2 s
message acquire() from worker to service
message grant() from service to worker
network: reliable
faults: partition up to 1
timed: tick 1 s
on start at worker:
    broadcast acquire()
    reset retry
on timeout retry if misses < 6:
    misses := misses + 1
    broadcast acquire()
    reset retry
on acquire() from w if not granted:
    granted := true
    send grant() to w
on grant() from s:
    stop retry
    reset hold
on timeout hold if misses > 0:
    misses := misses - 1
    reset hold
on timeout hold: working := true
recovers works within 12 s: exists w in worker: w.working
check quick: 1 service, 1 worker
"""
"""Each request that waits during the fault delays the work by 2 s, so the worst case is 14 s."""


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
def test_slowest_run_heals_its_partition_before_faults_stop() -> None:
    of = model(DAMPED, "1 service, 1 worker, channel <= 8")
    result = check_bounded_response(of, claim_of(of, "works"), Limits())
    assert result.latest == 14_000
    assert result.trace.steps[result.trace.calm - 1].step.kind is StepKind.HEAL
    assert confirm_violation(result.trace, result.claim) == result.trace.violation


@pytest.mark.usefixtures("quickly_compiled")
@engines
def test_link_that_fills_before_faults_stop_grows_too(native: bool) -> None:
    of = model(DAMPED.replace("partition", "crash of service"), "1 service, 1 worker, channel <= 2")
    first = check_bounded_response(of, claim_of(of, "works"), Limits(), native=native)
    assert (first.holds, first.early_full_link) == (True, 2)
    (result,) = check_liveness(of, Limits(), ALL, native=native)
    assert result.is_violated
    assert result.trace is None or confirm_violation(result.trace, result.claim) == result.trace.violation
