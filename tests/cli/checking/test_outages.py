"""`check`, `replay` and `report` with failover times, deadlines in untimed specs, and stalls that an input ends."""

import json
import re

import pytest
from msgspec.structs import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.render.outages import format_time
from oneleader.report.earlier.runs import adopt_runs
from oneleader.report.earlier.wordings import list_statements, map_statements
from oneleader.report.verify import parse_report
from tests.cli.checking.diff_support import valid
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.modelcheck.liveness.timely.timely_support import SLOW_SUCCESSION, SUCCESSION, WATCHDOG
from tests.paths import ROOT
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

ECHOING = (
    SLOW_SUCCESSION.replace("on start: reset silence", "on start:\n    reset silence\n    broadcast echo()")
    + "message echo()\non echo() from peer: send echo() to peer\n"
)


@pytest.fixture(autouse=True)
def _few_steps(monkeypatch, default_walks):
    set_budgets(monkeypatch, timely_steps=12_000, walk_steps=10_000)
    monkeypatch.setattr(budgets, "DEADLINE_STEPS", 4_000)


def run(folder, command, text, *options):
    (folder / "spec.elect").write_text(text)
    return run_cli(command, "spec.elect", *options, cwd=folder)


def check(folder, text, *options):
    result = run(folder, "check", text, "--json", *options)
    return result.returncode, valid("verdict", result.stdout)


def limit(deadline, text=SUCCESSION):
    return text.replace("with one node", f"with one node within {deadline}")


def test_times_and_endless_messages_change_no_exit_status(tmp_path):
    status, verdict = check(tmp_path, ECHOING, "--strict")
    (times,) = verdict["outages"]
    assert (status, times["property"], times["timer"]) == (0, "somebody_leads", "rest")
    assert 900 <= times["failover_ms"] <= 1_100 < 10_000 < times["longest_ms"]
    assert verdict["endless_messages"] == ["echo"]


def test_slow_recovery_matches_golden(tmp_path):
    result, verbose = run(tmp_path, "check", ECHOING), run(tmp_path, "check", ECHOING, "--verbose").stdout
    early = [line for line in result.stderr.splitlines(keepends=True) if not line.startswith("oneleader: [")]
    plain = "".join((*early, result.stdout))
    chart = verbose[verbose.index("This run leads to the slowest") : verbose.index("the goal is reached after")]
    assert_golden(ROOT / "tests/cli/golden/slow_recovery.txt", f"{plain}\n{chart}")


def test_untimed_deadline_is_only_tested(tmp_path):
    status, verdict = check(tmp_path, limit("2 s"), "--strict")
    assert (status, verdict["tested"], verdict["not_decided"]) == (0, ["somebody_leads"], ["somebody_leads"])
    assert "latest_ms" not in verdict["explorations"][0]["future"][0]


@pytest.mark.parametrize("timing", ["", "timed: tick 100 ms, delay 100 ms\n"])
def test_missed_deadline_is_a_violation_that_replays(tmp_path, timing):
    text = limit("500 ms") + timing
    assert check(tmp_path, text, "--trace", "run.json")[0] == 1
    assert run(tmp_path, "replay", text, "run.json").returncode == 0
    edits = (text, limit("2 s") + timing)
    assert [run(tmp_path, "replay", edit, "run.json", "--events").returncode for edit in edits] == [1, 0]


def test_proof_leaves_an_untimed_deadline_undecided(tmp_path):
    result = run(tmp_path, "prove", limit("2 s") + "safety calm: leads or not leads\n", "--json", "--sizes", "2")
    assert "somebody_leads" in json.loads(result.stdout)["not_decided"]


@pytest.mark.parametrize(("name", "status"), [("repair", 0), ("transfer", 1)])
def test_stall_that_an_input_ends_is_saved(tmp_path, name, status):
    text = WATCHDOG + f"input {name}() at primary: jammed := false\n"
    actual, verdict = check(tmp_path, text, "--strict", "--trace", "run.json")
    (key,) = {"stalls", "conditional_stalls"} & verdict.keys()
    assert (key == "stalls") is bool(status)  # Programs take any entry in `stalls` for a failure of a strict check.
    assert (actual, verdict[key][0].get("inputs")) == (status, None if status else [name])
    assert run(tmp_path, "replay", text, "run.json").returncode == 0
    edits = (text.replace("100 ms", "50 ms"), text + "input unjam() at primary: jammed := false\n")
    assert [run(tmp_path, "replay", edit, "run.json", "--events").returncode for edit in edits] == [1, 0]


def test_report_has_the_times_as_a_tested_claim_and_verifies(tmp_path):
    text = SLOW_SUCCESSION + "safety rest_ends: rests implies armed(rest)\n"
    assert run(tmp_path, "report", text, "--out", "report.html").returncode == 0
    assert '"kind":"outage.waiting"' in (tmp_path / "report.html").read_text().replace('": "', '":"')
    assert run_cli("report", "--check", "report.html", cwd=tmp_path).returncode == 0


BUGS = ROOT / "bench/specs/liveness_bugs"
DEAD_NOMINEE = (BUGS / "later_outages/dead_nominee.elect").read_text()


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize("removed", ["failover_in_time ", "failover with"], ids=["plain goal", "only a deadline"])
def test_needless_election_is_counted_and_changes_no_exit_status(tmp_path, removed):
    status, verdict = check(tmp_path, re.sub(f"recovers {removed}.*\n(    .*\n)*", "", DEAD_NOMINEE))
    deposing = [item for item in verdict["needless_elections"] if item["deposed"]]
    assert (status, {item["disturbance"] for item in deposing}) == (0, {"late_messages"})
    assert all(("explanation" in item) == (item in deposing) for item in verdict["needless_elections"])


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_needless_election_matches_golden(tmp_path):
    output = run(tmp_path, "check", DEAD_NOMINEE).stdout
    section = output[output.index("Stability:") : output.index("Not covered:")]
    assert_golden(ROOT / "tests/cli/golden/needless_election.txt", section)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_report_has_the_needless_election_and_verifies(tmp_path):
    run(tmp_path, "report", DEAD_NOMINEE, "--out", "report.html")
    report = parse_report((tmp_path / "report.html").read_text()).report
    (example,) = (part for part in list_statements(report.claims) if part.kind == "claim.needless_election")
    assert example.values["occasion"].kind == "disturbance.late_messages"
    assert run_cli("report", "--check", "report.html", cwd=tmp_path).returncode == 0

    def change(kind, **values):
        def convert(part):
            return replace(part, values=part.values | values) if part.kind == kind else part

        return map_statements(report, convert)

    # Another release may take other runs, but cannot hide the election or put its own words into the claim.
    more_runs = change("disturbance.share", runs=999)
    assert adopt_runs(report, more_runs)[0] == more_runs
    for forged in (change("disturbance.share", deposed=0), change("claim.needless_election", steps="All is well")):
        assert adopt_runs(report, forged)[0] == report


def test_every_command_states_the_same_time_for_a_handover(tmp_path):
    text = (BUGS / "fixes/lost_renewal_fix.elect").read_text().replace("timed: tick 5 s, delay 5 s\n", "")
    text = text.replace("    timer poll", "    timer rest: 60 s\n    timer poll")
    text += "input resign() at worker if active:\n    active := false\n    stop poll\n    reset rest\n"
    text += "on timeout rest: reset poll\n"
    (handover,) = check(tmp_path, text)[1]["handovers"]
    assert (handover["input"], "explanation" in handover) == ("resign", True)
    compared = run(tmp_path, "compare", text, "--json", "--nodes", "2", "--trials", "100", "--no-prove")
    assert valid("compare", compared.stdout)["handovers"] == [handover]
    run(tmp_path, "report", text, "--out", "report.html")
    report = parse_report((tmp_path / "report.html").read_text()).report
    (stated,) = (part for part in list_statements(report.claims) if part.kind == "handover.slow")
    assert stated.values["time"] == format_time(handover["typical_ms"])
    assert run_cli("report", "--check", "report.html", cwd=tmp_path).returncode == 0

    def change(time):
        return map_statements(report, lambda part: replace(part, values={"time": time}) if part == stated else part)

    nearby = change(format_time(handover["typical_ms"] + 2_000))
    assert (adopt_runs(report, nearby)[0], adopt_runs(report, change("4 ms"))[0]) == (nearby, report)


# A worker gets the lock only while no other one has a claim, so two running workers can block each other.
CLAIMS = """\
protocol claims
process db:
    claims: set of worker = {}
    fresh: set of worker = {}
    timer sweep: 3 s
process worker:
    active: bool = false
    timer poll: 1 s
message claim() from worker to db
message query() from worker to db
message granted() from db to worker
network: loss
on start at db: reset sweep
on start at worker: reset poll
on timeout poll:
    broadcast claim()
    broadcast query()
    reset poll
on claim() from w:
    claims := claims + {w}
    fresh := fresh + {w}
on query() from w if claims == {w}: send granted() to w
on timeout sweep:
    claims := fresh
    fresh := {}
    reset sweep
on granted() from d: active := true
recovers works with one worker: exists w in worker: w.active
check quick: 2 workers, 1 db
"""


@pytest.mark.parametrize(
    ("deadline", "timing"), [("", ""), (" within 20 s", ""), (" within 20 s", "timed: tick 1 s, delay 1 s\n")]
)
def test_running_process_that_blocks_the_others_is_a_violation_that_replays(tmp_path, deadline, timing):
    text = CLAIMS.replace("with one worker", f"with one worker{deadline}") + timing
    assert check(tmp_path, text, "--trace", "run.json")[0] == 1
    assert run(tmp_path, "replay", text, "run.json").returncode == 0


def test_goal_that_suits_only_a_lone_survivor_is_not_tested_with_everyone_running(tmp_path):
    text = CLAIMS.replace("exists w in worker: w.active", "forall w in worker: up(w) implies w.active")
    assert check(tmp_path, text)[0] == 0
