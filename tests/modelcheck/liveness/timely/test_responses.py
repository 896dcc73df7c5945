"""The deadline of a `leads_to` is searched in a timed spec, and otherwise tested."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response
from oneleader.modelcheck.liveness.timely.responses import find_late_response
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.cli.checking.diff_support import valid
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import claim_of, model
from tests.modelcheck.liveness.timely.timely_support import DRAINING
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

# A request is answered after a round trip and one timeout. Its left side is true only until the request has arrived.
SPEC = """\
protocol answers
process client:
    asked: bool = false
    answered: bool = false
process server:
    waiting: set of client = {}
    timer work: 2 s
message request() from client to server
message reply() from server to client
network: loss
faults: restart
input ask() at client if not asked:
    asked := true
    broadcast request()
on request() from c:
    if waiting == {}:
        reset work
    waiting := waiting + {c}
on timeout work:
    for c in waiting:
        send reply() to c
    waiting := {}
on reply() from s: answered := true
leads_to soon at client within LIMIT: asked and (forall s in server: self not in s.waiting) ~> answered
check quick: 2 clients, 1 server, channel <= 1
"""
TIMED = "timed: tick 1 s, delay 1 s\n"
NEVER_ASKED = SPEC.replace("asked and (", "answered and not asked and (")


def prepare(text, limit):
    of = model(text.replace("LIMIT", limit), "2 clients, 1 server, channel <= 1")
    return of, claim_of(of, "soon")


@pytest.mark.parametrize("native", [False, pytest.param(True, marks=needs_compiler)])
@pytest.mark.parametrize(("limit", "reason"), [("4 s", Reason.IN_TIME), ("3 s", Reason.TOO_LATE)])
def test_search_counts_from_the_left_side_and_ignores_faults(limit, reason, native):
    of, claim = prepare(SPEC + TIMED, limit)
    result = check_bounded_response(of, claim, Limits(), native=native)
    assert (result.reason, result.latest) == (reason, 4_000)
    if native and result.is_violated:
        assert is_behaviour(result.trace)
        assert confirm_violation(result.trace, claim) == result.trace.violation
        with pytest.raises(InvalidCounterexampleError):
            confirm_violation(replace(result.trace, calm=0), claim)


@pytest.mark.parametrize("native", [False, pytest.param(True, marks=needs_compiler)])
def test_search_notices_a_left_side_that_is_never_true(native):
    result = check_bounded_response(*prepare(NEVER_ASKED + TIMED, "4 s"), Limits(), native=native)
    assert result.reason is Reason.PREMISE_NEVER_TRUE


@pytest.mark.parametrize(
    ("text", "delays", "reason"),
    [
        (SPEC, (), Reason.TESTED_IN_TIME),
        (SPEC, (100.0,), Reason.TOO_LATE),
        (SPEC.replace("answered := true", "pass"), (), Reason.NEVER_REACHED),
        (NEVER_ASKED, (), Reason.PREMISE_UNTRIED),
    ],
    ids=["quick", "slow round trips", "no answer", "never asked"],
)
def test_untimed_deadline_is_tested_with_the_round_trips(text, delays, reason):
    of, claim = prepare(text, "2100 ms")
    result = find_late_response(replace(of, pace=Pace(delays)), claim, lambda: None)
    assert result.reason is reason
    assert not result.holds
    assert result.trace is None or is_behaviour(result.trace)


@pytest.mark.parametrize(("statement", "is_missed"), [("broadcast take_over(term)", True), ("transfer_to()", False)])
def test_drain_meets_its_deadline_only_with_one_heir(statement, is_missed):
    text = DRAINING.replace("    timer election", "    drained: bool = false\n    timer election")
    text = text.replace("    content := true\n    send", "    content := true\n    drained := false\n    send")
    heir = "choose heir in backers - {self}\n    send take_over(term) to heir"
    text = text.replace("broadcast take_over(term)", statement.replace("transfer_to()", heir)) + "    drained := true\n"
    text += "leads_to soon within 200 ms: drained ~> exists n in node: n != self and n.role == leader\n"
    of = model(text, "5 nodes, term <= 2")
    result = find_late_response(of, claim_of(of, "soon"), lambda: None)
    assert (result.is_violated, result.is_tested) == (is_missed, not is_missed)


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled", "default_walks")
@pytest.mark.parametrize("timing", ["", TIMED], ids=["untimed", "timed"])
def test_missed_deadline_fails_the_commands_and_replays(tmp_path, timing):
    def run(command, limit, *options):
        (tmp_path / "spec.elect").write_text(SPEC.replace("LIMIT", limit) + timing)
        return run_cli(command, "spec.elect", *options, cwd=tmp_path)

    late = run("check", "1 s", "--json", "--trace", "run.json")
    assert (late.returncode, valid("verdict", late.stdout)["answer"]) == (1, "violated")
    assert run("replay", "1 s", "run.json").returncode == 0
    assert [run("replay", limit, "run.json", "--events").returncode for limit in ("1 s", "5 s")] == [1, 0]
    assert run("prove", "1 s").returncode == 1
    assert run("fmt", "1 s").returncode == 0
    assert "within 1 s:" in (tmp_path / "spec.elect").read_text()
    assert [run("check", "5 s", *options).returncode for options in ((), ("--verbose",))] == [0, 0]
    assert run("report", "5 s", "--out", "report.html").returncode == 0
    assert run_cli("report", "--check", "report.html", cwd=tmp_path).returncode == 0


@pytest.mark.usefixtures("quickly_compiled")
def test_left_side_that_no_test_meets_is_unknown():
    result = api.check(api.parse(NEVER_ASKED.replace("LIMIT", "5 s")), jobs=1)
    assert (result.exit_status, result.table.grade("soon").value, result.tested) == (3, "unknown", [])


@pytest.mark.usefixtures("quickly_compiled")
def test_size_whose_runs_never_meet_the_left_side_is_not_called_tested():
    text = SPEC.replace("asked and (", "asked and size(client) > 1 and (").replace("LIMIT", "5 s")
    result = api.check(api.parse(text.replace("2 clients", "1, 2 clients")), jobs=1)
    marks = [cell.mark.value for cell in result.table.get_row("soon")]
    assert (result.exit_status, marks) == (0, ["unknown", "tested"])


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize(
    ("premise", "status"),
    [("answered and not asked", 1), ("asked and (exists c in client: c != self)", 0)],
    ids=["only after a restart", "only with two clients"],
)
def test_another_check_excuses_a_left_side_only_if_it_needs_no_fault(premise, status):
    text = SPEC.replace("asked and (", f"{premise} and (").replace("LIMIT", "5 s") + TIMED
    assert api.check(api.parse(text + "check one: 1 client, 1 server, channel <= 1\n"), jobs=1).exit_status == status
