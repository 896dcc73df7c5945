"""The published experiments: that they run, and are shown and drawn as they were saved."""

from __future__ import annotations

from pathlib import Path

import pytest

from bench.published import main, parse_results, serialize_results, split_into_tasks
from bench.published_experiments import EXPERIMENTS, RANDOMNESS, WIDE_AREA, Result, Trials, generate_processes
from bench.published_found import summarize_curve
from bench.tables import RESULTS, read_block
from oneleader.tools.tune.pool import load_processes


def test_ordered_voting_often_needs_several_rounds() -> None:
    """Whoever of the five leads: a process votes for none that is smaller than itself."""
    line = next(one for one in RANDOMNESS.lines if one.name == "150-300 ms")
    protocol, files = generate_processes(ordered=True)
    with load_processes(protocol, files) as processes:
        several = Trials(line, 1, 60)(processes)
    assert len(several.seconds) == 60
    # About half of the time the first to run out cannot win, and its attempt is one term more.
    assert 0.3 < sum(number > 1 for number in several.rounds) / 60 < 0.8


def test_trials_are_deterministic_per_seed() -> None:
    line = WIDE_AREA.lines[1]
    protocol, files = generate_processes(ordered=False)
    with load_processes(protocol, files) as processes:
        assert Trials(line, 3, 5)(processes) == Trials(line, 3, 5)(processes)
        assert Trials(line, 3, 5)(processes) != Trials(line, 4, 5)(processes)


def test_tasks_add_up_to_trial_count() -> None:
    line = RANDOMNESS.lines[0]
    assert sum(task.count for task in split_into_tasks(line, 1.0, each=30)) == line.trials
    assert sum(task.count for task in split_into_tasks(line, 0.001)) == 1


def test_saved_results_are_rendered_and_plotted(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    result = Result(tuple(0.1 + 0.001 * number for number in range(400)), (1,) * 300 + (2,) * 100, 0)
    found = [summarize_curve(one.name, line.name, [result]) for one in EXPERIMENTS for line in one.lines]
    file = tmp_path / "saved.json"
    file.write_text(serialize_results(found), encoding="utf-8")
    assert parse_results(file.read_text(encoding="utf-8")) == found
    assert found[0].split.value == 0.25
    assert found[0].average_rounds.value == 1.25
    assert main(["--shown", str(file), "--plots", str(tmp_path)]) == 0
    assert "median 287" in capsys.readouterr().out
    drawn = {one.name for one in tmp_path.glob("*.svg")}
    assert drawn == {f"published-{one.name}.svg" for one in EXPERIMENTS}
    before = {name: (tmp_path / name).read_bytes() for name in drawn}
    assert main(["--shown", str(file), "--plots", str(tmp_path)]) == 0
    assert before == {name: (tmp_path / name).read_bytes() for name in drawn}


def test_results_page_matches_saved_trials(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--shown", str(RESULTS / "published.json")]) == 0
    text = (RESULTS / "published.md").read_text(encoding="utf-8")
    assert read_block(text, "python -m bench.published").strip() == capsys.readouterr().out.strip()
