"""The default time limit of `check`, `upgrade`, `compare` and `report`, and what they show and keep."""

import json
import math
import re
import shlex
import time
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.api.checking import plan_checks, run_checks
from oneleader.api.proving import ProofSession
from oneleader.cli.checking import check
from oneleader.cli.nodes import upgrade
from oneleader.cli.reporting import build, report
from oneleader.cli.shared import time_limit
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.render.last_line import state_answer
from oneleader.modelcheck.search.advice import leader_change
from oneleader.modelcheck.search.random_runs import timely_runs
from oneleader.modelcheck.search.schedule import attempts, conclusions
from oneleader.modelcheck.search.schedule.stages import walks
from oneleader.report import crashes
from oneleader.report.checker import Checker
from oneleader.report.model import Cause, ClaimStatus
from oneleader.report.verify import parse_report
from oneleader.sizing.compare import stages as comparison_stages
from tests.cli.elections import SOUND
from tests.cli.test_shared_evidence import CORRECT, ONLY_FIXED_SIZES
from tests.cli.test_stall_conditions import SPEC as LIVELOCK
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.modelcheck.search.advice.test_coverage_gaps import CROWD, TRIO
from tests.modelcheck.search.safety.test_full_links import STANDBY
from tests.modelcheck.upgrades.test_shared_properties import CLAIM
from tests.modelcheck.upgrades.test_shared_properties import SPEC as STORING
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

SPEC = SOUND[: SOUND.index("\ncheck ")] + "\ncheck small: 2, 3 nodes, term <= 1\ncheck large: 4 nodes, term <= 1\n"
TWO_TERMS = SPEC.replace("2, 3 nodes, term <= 1", "2, 3 nodes, term <= 2")
"""Its bounds contain a second leader, so no required search with higher bounds follows a slow stage."""
WAKING = """protocol waking
process node:
    awake: bool = false
    timer alarm: 10 ms
on start:
    reset alarm
on timeout alarm:
    awake := true
safety rung: awake implies not armed(alarm)
stays kept with a quorum within 1 ms: awake
check small: 3, 4 nodes
check large: 5 nodes
"""


@pytest.fixture(autouse=True)
def _user(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("CI")
    Path("my.elect").write_text(SPEC)


@pytest.fixture
def stages(monkeypatch):
    """Stop the clock, let an hour pass before the stage in `stages.slow`, and list the subjects of all stages."""

    class Log(list):
        slow = None
        now = time.monotonic()

    def time_stage(name, subject, run, original=attempts.time_stage):
        log.append((name, subject))
        log.now += 3600 * (log.slow is not None and log.slow(name, subject))
        return original(name, subject, run)

    log = Log()
    monkeypatch.setattr(attempts, "time_stage", time_stage)
    monkeypatch.setattr(time, "monotonic", lambda: log.now)
    return log


@pytest.mark.parametrize(
    ("options", "is_build", "seconds"),
    [
        ("", False, [60, 60]),
        ("--json --no-strict -v --jobs 1", False, [60, 60]),
        ("", True, [math.inf] * 2),
        ("--total-time inf", False, [math.inf] * 2),
        ("--total-time 100", True, [100, 90]),
        *((work, False, [math.inf] * 2) for work in ("-c small", "--nodes 3", "--time 5", "-p elects", "--for 1s")),
    ],
)
def test_limit_of_each_spec(options, is_build, seconds, stages, monkeypatch):
    def run(_request, _last, deadline, *_):
        limits.append(deadline - stages.now)
        stages.now += 10

    limits = []
    monkeypatch.setenv("CI", "true" if is_build else "")
    monkeypatch.setattr(check, "_run", run)
    run_cli("check", "my.elect", "raft", *options.split())
    assert limits == pytest.approx(seconds)


@pytest.fixture
def only_declared_bounds(monkeypatch):
    """Leave out the search for a change of leader. It has higher bounds, so it is new work with a finished size."""
    monkeypatch.setattr(leader_change, "cover_leader_change", lambda verdicts, *_, **__: verdicts[-1])


@pytest.mark.usefixtures("only_declared_bounds")
def test_unfinished_check_is_unknown_and_continues_without_repeating(stages):
    stages.slow = lambda _, subject: subject == "4 nodes: elects"
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert result.returncode == 3
    assert re.fullmatch(r"small: unknown for 4 nodes.* holds .* for 2 and 3 nodes", result.stdout.splitlines()[-1])
    command = " ".join(result.stdout.split()).partition("`oneleader ")[2].partition("`")[0]
    stages.slow = None
    stages.clear()
    assert run_cli(*shlex.split(command)).returncode == 0
    searched = {subject for name, subject in stages if subject and name != "stored result"}
    assert searched == {"4 nodes: elects"}


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.usefixtures("default_walks")
def test_unfinished_check_shows_what_is_known_about_each_size(stages):
    Path("my.elect").write_text(SPEC.replace("4 nodes", "4, 5 nodes"))
    stages.slow = lambda _, subject: subject == "4 nodes" and any(name == "random walks" for name, _ in stages)
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert result.returncode == 3
    assert_golden(Path(__file__).with_name("golden") / "check_out_of_time.txt", result.stdout)


def test_unfinished_check_names_what_a_finished_size_leaves_out(stages):
    Path("my.elect").write_text(WAKING)
    stages.slow = lambda _, subject: subject == "5 nodes"
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert result.returncode == 3
    assert "kept (not checked for 4 nodes" in " ".join(result.stdout.split())
    assert "with the limits above" in result.stdout.splitlines()[-1]


def test_unfinished_check_does_not_present_a_size_that_nobody_deploys(stages):
    stages.slow = lambda _, subject: subject == "4 nodes"
    Path("my.elect").write_text(SPEC.replace("2, 3 nodes", "2 nodes"))
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert (result.returncode, "it holds" in result.stdout.splitlines()[-1]) == (3, False)


def test_unfinished_check_still_lists_one_leader_at_a_time_as_not_covered(stages):
    stages.slow = lambda _, subject: subject == "3 nodes: a_leader_is_followed"
    result = run_cli("check", "production", "--jobs", "1")
    assert result.returncode == 3
    assert "one leader at a time" in " ".join(result.stdout.split()).partition("Not covered:")[2]


def interrupt():
    raise KeyboardInterrupt


@pytest.mark.usefixtures("only_declared_bounds")
def test_interrupted_check_says_what_is_known_and_continues_without_repeating(stages):
    stages.slow = lambda _, subject: subject == "4 nodes: elects" and interrupt()
    result = run_cli("check", "my.elect", "--jobs", "1", "--total-time", "inf")
    assert result.returncode == 3
    assert re.fullmatch(r"small: unknown for 4 nodes.* holds .* for 2 and 3 nodes", result.stdout.splitlines()[-1])
    command = " ".join(result.stdout.split()).partition("`oneleader ")[2].partition("`")[0]
    stages.slow = None
    stages.clear()
    assert run_cli(*shlex.split(command)).returncode == 0
    searched = {subject.partition(":")[0] for name, subject in stages if subject and name != "stored result"}
    assert searched == {"4 nodes"}


@pytest.mark.parametrize("options", [(), ("--stop",)])
def test_upgrade_is_not_blamed_if_there_is_no_time_for_the_old_spec(options, stages, monkeypatch):
    def check_upgrade(*arguments, original=upgrade.check_upgrade, **options):
        def delay(label):
            stages.now += 3600 * label.endswith(" alone")

        return original(*arguments, **options | {"on_scenario": delay})

    text = STORING + CLAIM + "assume alone: size(node) == 1\n"
    Path("old.elect").write_text(text.replace("stored := true", "stored := false"))
    Path("new.elect").write_text(text)
    monkeypatch.setattr(upgrade, "check_upgrade", check_upgrade)
    result = run_cli("upgrade", "old.elect", "new.elect", "--jobs", "1", *options)
    assert result.returncode == 3, result.stdout
    command = " ".join(result.stdout.split()).partition("`oneleader ")[2].partition("`")[0]
    assert run_cli(*shlex.split(command)).returncode == 0


def test_json_has_the_usual_answers_and_leaves_the_command_to_standard_error(stages):
    stages.slow = lambda _, subject: subject == "4 nodes"
    result = run_cli("check", "my.elect", "--jobs", "1", "--json")
    assert result.returncode == 3
    assert [verdict["answer"] for verdict in json.loads(result.stdout)] == ["holds within bounds", "unknown"]
    rows = json.loads(result.stdout)[-1]["table"]
    assert {cell["mark"] for row in rows for cell in row["cells"] if cell["sizes"] == {"node": 4}} == {"unknown"}
    assert "oneleader check my.elect --jobs 1 --total-time inf" in result.stderr


@pytest.mark.parametrize(
    ("options", "seconds"), [("", 60), ("--no-back", 60), ("--nodes 3", math.inf), ("--total-time 5", 5)]
)
def test_limit_of_an_upgrade(options, seconds, stages, monkeypatch):
    limits = []
    monkeypatch.setattr(upgrade, "_check_upgrade", lambda *arguments: limits.append(arguments[-1] - stages.now))
    run_cli("upgrade", "my.elect", "my.elect", *options.split())
    assert limits == pytest.approx([seconds])


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.usefixtures("reused_results")
def test_unfinished_upgrade_shows_the_lowest_bounds(stages):
    Path("my.elect").write_text(SPEC.replace("2, 3 nodes, term <= 1", "2 nodes, term <= 2"))
    stages.slow = lambda *stage: stage == stages[0] and stages.count(stage) == first
    first = math.inf
    assert run_cli("upgrade", "my.elect", "my.elect", "--within", "2 nodes, term <= 1", "--jobs", "1").returncode == 0
    first = 2 * stages.count(stages[0]) + 1
    result = run_cli("upgrade", "my.elect", "my.elect", "--jobs", "1")
    assert result.returncode == 3
    known, _, rest = result.stdout.splitlines()[-1].partition("; the time was up")
    assert "rollback, within the bounds term <= 1 (checked with 2 nodes" in known
    assert "term <= 2 is unknown" in rest
    command = " ".join(result.stdout.split()).partition("`oneleader ")[2].partition("`")[0]
    assert run_cli(*shlex.split(command)).returncode == 0


@pytest.mark.exhaustive_cases("3 nodes")
@pytest.mark.parametrize("slow", ["3 nodes", "4 nodes: elects"])
def test_reader_confirms_a_report_whose_checks_ran_out_of_time(slow, stages, monkeypatch):
    def try_stage(limit, attempt, task, claim, options, original=TimeLimit._try):
        def delay(limited):
            stages.now += 3600 * (is_author and stages[-1][1] == slow)
            return attempt(limited)

        return original(limit, delay, task, claim, options)

    def write(*options):
        status = run_cli("report", "my.elect", "--out", "my.html", "--jobs", "1", *options).returncode
        return status, bool(parse_report(Path("my.html").read_text()).report.unfinished)

    Path("my.elect").write_text(TWO_TERMS)
    is_author = True
    monkeypatch.setattr(TimeLimit, "_try", try_stage)
    monkeypatch.setattr(report, "start_certificate", lambda *_: nullcontext(lambda *_: None))
    monkeypatch.setattr(build, "try_generate_node", lambda *_: "that takes long")
    monkeypatch.setattr(Checker, "seek_violation", lambda _: None)
    monkeypatch.setattr("oneleader.report.build.evaluate_crashes", lambda *_, **__: {})
    assert write("--with", "checks") == (0, False)
    with monkeypatch.context() as patch:  # A built-in spec loses only the optional questions.
        patch.setattr(report, "is_known_to_pass", lambda _: True)
        assert write()[0] == 0
    assert write() == (3 if slow == "3 nodes" else 0, True)  # No answer needs the liveness of the larger size.
    causes = {finding.cause for finding in parse_report(Path("my.html").read_text()).report.findings if finding.is_open}
    assert causes == ({Cause.TIME} if slow == "3 nodes" else set())
    is_author = False
    result = run_cli("report", "--check", "my.html", "--jobs", "1")
    assert result.returncode == 0, result.stdout


LAMPS = """protocol lamps
process node:
    lit: bool = false
    warm: bool = false
network: reliable
action heat: warm := true
action light if warm: lit := true
check both: 3, 4 nodes
"""
SHINES = "recovers shines with a quorum: exists n in node: n.lit\n"
UNMET_PREMISE = "safety s: (lit and not warm) implies false == lit\n"
DEAD_CODE = "action never if lit and not warm: lit := false\nsafety s: not (lit and not warm)\n"


@pytest.mark.parametrize(
    ("fault", "unfinished", "is_proved", "status"),
    [
        (UNMET_PREMISE + SHINES, ["both, model 2, shines"], True, 1),
        (DEAD_CODE, ["both, model 1", "both, model 2"], True, 3),
        (DEAD_CODE + SHINES, ["both, model 2, shines"], False, 1),
    ],
    ids=["premise", "coverage", "gap"],
)
def test_unfinished_work_does_not_let_a_vacuous_spec_pass(fault, unfinished, is_proved, status, monkeypatch):
    def divide_time(*arguments, original=report._divide_time):
        limit, rest = original(*arguments)
        limit.unfinished.update(unfinished)
        return limit, rest

    if not is_proved:
        monkeypatch.setattr(report, "start_certificate", lambda *_: nullcontext(lambda *_: None))
    Path("my.elect").write_text(LAMPS + fault)
    monkeypatch.setattr(report, "_divide_time", divide_time)
    monkeypatch.setattr(build, "try_generate_node", lambda *_: "that takes long")
    monkeypatch.setattr(Checker, "seek_violation", lambda _: None)
    monkeypatch.setattr("oneleader.report.build.evaluate_crashes", lambda *_, **__: {})
    result = run_cli("report", "my.elect", "-o", "my.html", "--jobs", "1")
    assert result.returncode == status, result.stdout
    checked = run_cli("report", "--check", "my.html", "--jobs", "1")
    assert checked.returncode == 0, checked.stdout
    assert all(f"`{name}`" in " ".join(checked.stdout.split()) for name in unfinished)


@pytest.fixture
def overrun(monkeypatch):
    """Provide a way to let a function take an hour. The limit of the commands is too long to be reached otherwise."""
    hours = []

    def delay(original, applies=lambda *_, **__: True):
        def delayed(*arguments, **options):
            hours.append(applies(*arguments, **options))
            return original(*arguments, **options)

        return delayed

    monkeypatch.setattr(time_limit, "DEFAULT_SECONDS", 1800.0)
    monkeypatch.setattr(time, "monotonic", lambda original=time.monotonic: original() + 3600 * sum(hours))
    return delay


@pytest.mark.usefixtures("reused_results")
def test_report_that_runs_out_of_time_keeps_the_earlier_proof_and_tests_the_crashes(overrun, monkeypatch):
    def is_new(session, *_):
        return session.task.options.sizes != (3,)

    def is_search(*_, is_too_large):
        return not is_too_large

    Path("my.elect").write_text(ONLY_FIXED_SIZES)
    assert run_cli("prove", "my.elect", "--nodes", "3", "--jobs", "1").returncode == 0
    with monkeypatch.context() as patch:
        patch.setattr(ProofSession, "prove", overrun(ProofSession.prove, is_new))
        patch.setattr(crashes, "_evaluate_cluster", overrun(crashes._evaluate_cluster, is_search))
        result = run_cli("report", "my.elect", "-o", "my.html", "--jobs", "1")
    written = parse_report(Path("my.html").read_text()).report
    assert (result.returncode, written.standing) == (0, ClaimStatus.PROVED)
    assert {"proof", "search for the crashes of 3 nodes"} <= set(written.unfinished)
    assert "oneleader report my.elect --out my.html --jobs 1 --total-time inf" in " ".join(result.stdout.split())
    checked = run_cli("report", "--check", "my.html", "--jobs", "1")
    assert checked.returncode == 0, checked.stdout


@pytest.mark.usefixtures("overrun", "default_walks", "reused_results")
def test_four_jobs_agree_with_a_time_limit_reuse_and_random_runs(monkeypatch):
    """This is the configuration of a user, apart from the numbers."""
    set_budgets(monkeypatch, timely_steps=4_000, walk_steps=20_000)
    Path("my.elect").write_text(CORRECT)
    assert run_cli("check", "my.elect", "--jobs", "2").returncode == 0
    compared = run_cli("compare", "my.elect", "--nodes", "3,4", "--trials", "5", "--jobs", "2", "--json")
    sizes = json.loads(compared.stdout)["sizes"]
    assert (compared.returncode, [size["evidence"] for size in sizes]) == (0, ["proved", "proved"])
    assert run_cli("report", "my.elect", "-o", "my.html", "--jobs", "2").returncode == 0
    written = parse_report(Path("my.html").read_text()).report
    assert (written.standing, bool(written.unfinished)) == (ClaimStatus.PROVED, False)
    assert run_cli("generate", "my.elect", "--out", "elector").returncode == 0


@pytest.mark.parametrize(
    ("slow", "status", "evidence"), [("check_source", 3, "none"), ("check_after", 0, "tested")], ids=["early", "late"]
)
def test_comparison_that_runs_out_of_time_has_the_grades_that_it_has_reached(
    slow, status, evidence, overrun, monkeypatch
):
    monkeypatch.setattr(budgets, "BRIEF_COMPARISON_STATES", 5)
    monkeypatch.setattr(budgets, "MIN_COMPARISON_STATES", 5)
    Path("my.elect").write_text(TWO_TERMS)
    monkeypatch.setattr(comparison_stages, slow, overrun(getattr(comparison_stages, slow)))
    options = "--zones", "1,1,1", "--trials", "5", "--samples", "10", "--no-prove", "--jobs", "1", "--json"
    result = run_cli("compare", "my.elect", *options)
    (size,) = json.loads(result.stdout)["sizes"]
    assert (result.returncode, size["evidence"], size["election"]["trials"]) == (status, evidence, 5)
    assert (size["check"]["safety"] is None) == (status == 3)
    assert "--total-time inf" in result.stdout


@pytest.mark.usefixtures("default_walks")
def test_comparison_keeps_a_stall_that_it_finds_at_its_deadline(overrun, monkeypatch):
    def has_tested(*arguments, original=comparison_stages.decide):
        inquiry = original(*arguments)
        overrun(lambda: None, lambda: bool(inquiry.timely))()
        return inquiry

    Path("my.elect").write_text(LIVELOCK + "leader if node == {self} with token 1\n")
    set_budgets(monkeypatch, timely_steps=12_000, walk_steps=10_000)
    monkeypatch.setattr(comparison_stages, "decide", has_tested)
    options = "--nodes", "3", "--trials", "5", "--samples", "10", "--no-prove", "--jobs", "1", "--json"
    result = run_cli("compare", "my.elect", *options)
    marks = {row["property"]: row["mark"] for row in json.loads(result.stdout)["table"]}
    assert (result.returncode, marks["somebody_serves"]) == (1, "violated")


@pytest.mark.usefixtures("default_walks")
@pytest.mark.parametrize("nodes", [3, 5])
def test_simulation_that_has_spent_its_share_gets_the_time_that_is_left(nodes, stages, monkeypatch):
    def find_stalls(model, claims, _steps, check, *_, **__):
        stages.now += 15 * (model.sizes == (nodes,) and model.sizes not in simulated)
        simulated.append(model.sizes)
        check()
        return [TimelyResult(model, claim, 1) for claim in claims]

    simulated = []
    monkeypatch.setattr(timely_runs, "find_stalls", find_stalls)
    monkeypatch.setattr(walks, "find_walk_violation", lambda *_: None)
    protocol = api.parse(SPEC.replace("4 nodes", "2 nodes"))
    limited, unlimited = (api.check(protocol, jobs=1, seconds=seconds) for seconds in (60, None))
    assert limited.exit_status == 0
    assert [search.timely for search in limited.findings.explorations] == [
        search.timely for search in unlimited.findings.explorations
    ]


@pytest.mark.usefixtures("default_walks")
def test_simulation_that_has_spent_its_cpu_budget_has_the_same_answer_under_a_limit(stages, monkeypatch):
    def find_stalls(_model, _claims, _steps, check, *_, **__):
        stages.now += 1
        spent.append(100)
        check()

    spent = []
    monkeypatch.setattr(time, "process_time", lambda: sum(spent))
    monkeypatch.setattr(timely_runs, "find_stalls", find_stalls)
    monkeypatch.setattr(walks, "find_walk_violation", lambda *_: None)
    Path("my.elect").write_text(SPEC.replace("4 nodes", "2 nodes"))
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert (result.returncode, len(spent)) == (0, 2)
    assert "realistic timing" in result.stdout


def test_code_that_an_unfinished_check_may_reach_is_not_vacuous(stages, monkeypatch):
    def time_stage(name, subject, run):
        stages.now += 3600 * (name == "coverage")
        return lambda _: None

    monkeypatch.setattr(conclusions, "time_stage", time_stage)
    Path("my.elect").write_text(CROWD + TRIO)
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert result.returncode == 3, result.stdout


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_unfinished_check_does_not_claim_a_size_whose_links_were_too_short(is_interrupted, stages):
    rows = "".join(f"\n    1 primary, {count} backup{'s' * (count > 1)}" for count in (1, 2, 3))
    text = STANDBY.replace("small: 1 primary, 1 backup", f"small:{rows}")
    stages.slow = lambda _, subject: "2 backups" in subject and (not is_interrupted or interrupt())
    plan = plan_checks(api.parse(f"{text}\nrecovers can_go_on: true\n"), (), None, ())
    result = run_checks(plan, RunContext(jobs=1).until(stages.now + 60))
    assert result.table.get_cell("no_split_brain", (1, 1)).mark is Mark.UNKNOWN
    assert "holds" not in state_answer(replace(result.findings, is_out_of_time=True))


def test_interrupted_upgrade_does_not_pass_with_the_lowest_bounds(monkeypatch):
    Path("my.elect").write_text(SPEC.replace("2, 3 nodes, term <= 1", "2 nodes, term <= 2"))
    monkeypatch.setattr(conclusions, "wait_for_checks", lambda _: interrupt())
    monkeypatch.setattr(upgrade, "_find_own_problem", lambda *_: "")  # Its searches would take the interrupt.
    result = run_cli("upgrade", "my.elect", "my.elect", "--no-back", "--jobs", "1")
    assert result.returncode == 3, result.stdout


def test_upgrade_that_fails_within_the_lowest_bounds_names_them_if_the_time_is_up(stages, monkeypatch):
    def check_upgrade(old, new, world, original=upgrade.check_upgrade, **options):
        result = original(old, new, world, **options)
        stages.now += 3600
        return replace(result, disjoint_quorums="9 nodes")

    Path("my.elect").write_text(SPEC.replace("2, 3 nodes, term <= 1", "2 nodes, term <= 2"))
    monkeypatch.setattr(upgrade, "check_upgrade", check_upgrade)
    result = run_cli("upgrade", "my.elect", "my.elect", "--no-back", "--jobs", "1")
    assert result.returncode == 1
    assert "term <= 1" in result.stdout.splitlines()[-1], result.stdout
