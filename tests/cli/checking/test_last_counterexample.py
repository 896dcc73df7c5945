"""`check` replays the last counterexample of a file first, and says whether it still fails."""

import threading
from pathlib import Path

import pytest

from oneleader.cli.checking import check as command
from oneleader.cli.checking import last_counterexample
from oneleader.modelcheck.base.store import earlier_runs
from tests.cli.elections import TINY
from tests.golden import assert_golden
from tests.support.commands import HOLDS, VIOLATED, Result, run_cli

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("reused_results", "patient_replay")]

BROKEN = """protocol counter
process node:
    durable count: int 0..3 = 0
faults: restart
on start: count := min(count + 1, 3)
action rest: count := 0
safety low: count < 3
check quick: 1 node
"""
FIXED = BROKEN.replace("count + 1, 3", "count + 1, 2")


@pytest.fixture
def patient_replay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(last_counterexample, "REPLAY_SECONDS", 600.0)


def check(folder: Path, text: str, *options: str, name: str = "my.elect") -> Result:
    (folder / name).write_text(text, encoding="utf-8")
    return run_cli("check", name, "--engine", "python", *options, cwd=folder)


def list_notes(result: Result) -> list[str]:
    return [line for line in result.stderr.splitlines() if "last counterexample" in line]


def test_notes_follow_the_edits_of_a_file(tmp_path: Path) -> None:
    without_restarts = BROKEN.replace("faults: restart\n", "").replace("low", "small")
    edits = (BROKEN, f"{BROKEN}# edited\n", FIXED, FIXED, BROKEN, BROKEN.replace("low", "small"), without_restarts)
    results = [check(tmp_path, text) for text in edits]
    assert [result.returncode for result in results] == [VIOLATED, VIOLATED, HOLDS, HOLDS, VIOLATED, VIOLATED, HOLDS]
    assert [len(list_notes(result)) for result in results] == [0, 1, 1, 0, 0, 1, 1]
    notes = "".join(f"{line}\n" for result in results for line in list_notes(result))
    assert_golden(Path(__file__).parents[1] / "golden/last_counterexample.txt", notes)


def test_result_does_not_depend_on_the_last_counterexample(tmp_path: Path) -> None:
    first, second = (check(tmp_path, BROKEN) for _ in range(2))
    assert (first.returncode, first.stdout) == (second.returncode, second.stdout)
    narrow = check(tmp_path, BROKEN, "--faults", "none", "-p", "low")
    assert (narrow.returncode, len(list_notes(narrow))) == (HOLDS, 2)  # The second one contradicts the verdict.
    assert list_notes(narrow)[1].startswith("oneleader: warning")
    assert list_notes(check(tmp_path, BROKEN)) == list_notes(second)


def test_edit_that_leaves_a_violation_beyond_the_bounds_fails_until_it_is_fixed(tmp_path: Path) -> None:
    late = "protocol late\nprocess node:\n    count: nat = 0\naction add: count := count + 1\n"
    late += "safety low: count != 9\ncheck quick: 1 node, count <= 1\n"
    assert check(tmp_path, late).returncode == HOLDS
    assert check(tmp_path, late, "--within", "1 node, count <= 9").returncode == VIOLATED
    assert check(tmp_path, late.replace("!= 9", "!= 8")).returncode == VIOLATED
    assert check(tmp_path, late.replace("count + 1", "min(count + 1, 5)")).returncode == HOLDS


def test_only_the_same_file_is_replayed_and_only_with_reuse(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    check(tmp_path, BROKEN)
    assert list_notes(check(tmp_path, BROKEN, name="other.elect")) == []
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "0")
    assert list_notes(check(tmp_path, BROKEN)) == []


def test_replay_takes_nothing_from_a_short_time_limit(tmp_path: Path) -> None:
    check(tmp_path, BROKEN)
    result = check(tmp_path, BROKEN, "--total-time", "600")
    assert (result.returncode, list_notes(result)) == (VIOLATED, [])


def test_no_build_starts_before_the_replay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    check(tmp_path, BROKEN)
    builds: list[object] = []
    monkeypatch.setattr(command, "start_engine_build", builds.append)
    result = run_cli("check", "my.elect", cwd=tmp_path)
    assert (builds, result.stderr.splitlines()[:1]) == ([], list_notes(result))


def test_endless_replay_is_abandoned(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    check(tmp_path, BROKEN)
    monkeypatch.setattr(last_counterexample, "REPLAY_SECONDS", 0.01)
    monkeypatch.setattr(last_counterexample, "_replay", lambda *_: threading.Event().wait())
    result = check(tmp_path, BROKEN)
    assert (result.returncode, last_counterexample.UNDETERMINED in result.stderr) == (VIOLATED, True)


@pytest.mark.usefixtures("default_walks")
def test_miss_on_a_slow_network_does_not_contradict_a_check_of_a_quick_one(tmp_path: Path) -> None:
    text = TINY + "recovers soon within 2 s: exists n in node: n.leading\n"
    assert check(tmp_path, text, "--round-trips", "5s").returncode == VIOLATED
    quick = check(tmp_path, text)
    assert (quick.returncode, len(list_notes(quick))) == (HOLDS, 1)
