"""`check` and `replay` with a cluster that gets stuck with realistic timing."""

import json

import pytest

from oneleader import api
from oneleader.modelcheck.replay.trace_writer import write_trace
from tests.cli.checking.diff_support import valid
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.modelcheck.liveness.timely.timely_support import FIXED_WATCHDOG, USURPERS, WATCHDOG, run_timely
from tests.paths import ROOT
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

GOLDEN = ROOT / "tests/cli/golden"
SAVED_STALL = ROOT / "tests/cli/checking/stall-format-4.json"
DEAD_END = WATCHDOG.replace("silence: active := true", "silence if active: active := true")
LATE_DEAD_END = """\
protocol late
process node:
    term: nat = 0
    leads: bool = false
    timer election: 300 ms
on start: reset election
on timeout election if term < 3: leads := true
input depose():
    term := term + 1
    leads := false
    reset election
recovers elected without input depose: leads
check quick: 1 node, term <= 2
"""


@pytest.fixture(autouse=True)
def _few_steps(monkeypatch):
    set_budgets(monkeypatch, timely_steps=12_000, walk_steps=10_000)


def run(folder, command, text, *options):
    (folder / "spec.elect").write_text(text)
    return run_cli(command, "spec.elect", *options, cwd=folder)


def check(folder, text, *options):
    result = run(folder, "check", text, "--json", *options)
    return result.returncode, valid("verdict", result.stdout)


def test_stall_matches_golden(tmp_path):
    plain, strict = (run(tmp_path, "check", WATCHDOG, *options) for options in (("--no-strict",), ()))
    assert (plain.returncode, strict.returncode) == (0, 1)
    assert_golden(GOLDEN / "stall.txt", f"{plain.stdout}\n{strict.stdout}")


@pytest.mark.parametrize(("options", "status"), [((), 1), (("--no-strict",), 0), (("--engine", "python"), 1)])
def test_stall_is_a_violation_or_else_a_condition(tmp_path, options, status):
    actual, verdict = check(tmp_path, WATCHDOG, *options)
    assert actual == verdict["exit_status"] == status
    need = {"inputs": [], "old_messages": False, "certain": True, "untimely_timeouts": True}
    assert verdict["needs"] == {"somebody_serves": [need]}
    assert [(stall["property"], stall["certain"]) for stall in verdict["stalls"]] == [("somebody_serves", True)]
    assert [row["property"] for row in verdict["table"] if row["mark"] == "violated"] == ["somebody_serves"] * status


def test_fix_has_no_condition(tmp_path):
    status, verdict = check(tmp_path, FIXED_WATCHDOG, "--strict")
    assert status == 0
    assert not {"needs", "stalls"} & verdict.keys()


def test_limited_depth_names_the_omitted_test(tmp_path):
    result = run(tmp_path, "check", WATCHDOG, "--depth", "9", "--strict")
    assert result.returncode == 0
    assert "somebody_serves with realistic timing" in result.stdout


def test_api_has_the_stall():
    result = api.check(api.parse(WATCHDOG))
    assert result.answer == "violated"
    assert list(result.conditions) == [stall.violated_property for stall in result.stalls] == ["somebody_serves"]


def test_dead_end_is_a_violation_with_an_explanation(tmp_path):
    result = run(tmp_path, "check", DEAD_END)
    assert result.returncode == 1
    assert_golden(GOLDEN / "dead_end_explained.txt", result.stdout)


def test_dead_end_beyond_the_bounds_decides_only_a_strict_check(tmp_path):
    status, verdict = check(tmp_path, LATE_DEAD_END, "--no-strict")
    assert (status, verdict["beyond_bounds"]["within"]) == (0, "1 node, term <= 3")
    assert check(tmp_path, LATE_DEAD_END, "--strict", "--trace", "run.json")[0] == 1
    assert run(tmp_path, "replay", LATE_DEAD_END, "run.json", "--events").returncode == 1


@pytest.mark.parametrize("options", [("--no-strict",), ()])
def test_saved_stall_keeps_the_earlier_counterexample(options, tmp_path):
    earlier = (ROOT / "tests/released/e09938cc/safety.json").read_text()
    (tmp_path / "run.json").write_text(earlier)
    for _ in range(2):
        assert run(tmp_path, "check", WATCHDOG, "--trace", "run.json", *options).returncode == 1 - len(options)
        assert json.loads((tmp_path / "run.json").read_text())["version"] == 4
        assert [path.read_text() for path in tmp_path.glob("run.*.json")] == [earlier]


def test_saved_stall_shows_whether_an_edit_fixes_it(tmp_path):
    assert run(tmp_path, "check", WATCHDOG, "--trace", "run.json").returncode == 1
    assert valid("trace", (tmp_path / "run.json").read_text())["version"] == 4
    assert run(tmp_path, "replay", WATCHDOG, SAVED_STALL).returncode == 0
    assert run(tmp_path, "replay", WATCHDOG, "run.json").returncode == 0
    edits = (WATCHDOG, WATCHDOG.replace("100 ms", "50 ms"), FIXED_WATCHDOG, WATCHDOG.replace("100 ms", "600 ms"))
    assert [run(tmp_path, "replay", text, "run.json", "--events").returncode for text in edits] == [1, 1, 0, 0]


@pytest.mark.parametrize(
    "change",
    [
        {"steps": []},
        {"stall": {"down": ["primary1"], "cut": []}},
        {"stall": {"down": ["x"], "cut": []}},
        {"version": 1},
    ],
)
def test_replay_rejects_a_tampered_stall(tmp_path, change):
    (tmp_path / "run.json").write_text(json.dumps(json.loads(SAVED_STALL.read_text()) | change))
    assert run(tmp_path, "replay", WATCHDOG, "run.json").returncode == 2


def test_broken_link_replays(tmp_path):
    (result,) = run_timely(USURPERS)
    (tmp_path / "run.json").write_text(write_trace(result.trace))
    edits = (USURPERS, USURPERS.replace("election if not leads", "election if term == 0"))
    assert [run(tmp_path, "replay", text, "run.json", "--events").returncode for text in edits] == [1, 0]


@pytest.mark.parametrize(("text", "status"), [(DEAD_END, 1), (WATCHDOG, 0), (FIXED_WATCHDOG, 0)])
def test_scenario_tests_recovery_from_its_last_state(tmp_path, text, status):
    (tmp_path / "run.txt").write_text("1 primary, 1 standby\nprimary1: input jam()\n")
    assert run(tmp_path, "replay", text, "run.txt", "--events").returncode == status


def test_undecided_survivor_hides_no_dead_end_of_another(tmp_path):
    text = (
        "protocol uneven\nprocess node:\n    damaged: bool = false\n    timer beat: 1 s\non start: reset beat\n"
        "input damage(): damaged := true\non timeout beat: assert not damaged\n"
        "recovers both with one node without input damage: forall n in node: up(n)\ncheck quick: 2 nodes\n"
    )
    (tmp_path / "run.txt").write_text("2 nodes\nnode1: input damage()\n")
    assert run(tmp_path, "replay", text, "run.txt", "--events").returncode == 1


def test_scenario_notes_match_golden(tmp_path):
    (tmp_path / "run.txt").write_text("1 primary, 1 standby\nprimary1: input jam()\n")
    result = run(tmp_path, "replay", WATCHDOG + "leads_to ends: jammed ~> not jammed\n", "run.txt", "--events")
    assert_golden(GOLDEN / "scenario_stall.txt", result.stdout)
