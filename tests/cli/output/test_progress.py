"""The progress of a command whose standard error is not a terminal."""

import time

import pytest

from oneleader.cli.output import status_line
from oneleader.cli.output.progress import SECONDS, progress_line, throttle
from oneleader.modelcheck.base.run import RunContext


def test_progress_without_terminal_is_printed_at_once_only_on_request(capsys: pytest.CaptureFixture[str]) -> None:
    for wanted, said in ((None, ""), (False, ""), (True, "3: the check\n3: no process down\n")):
        with progress_line(wanted) as told:
            told("3: the check")
            told("3: no process down")
        assert capsys.readouterr().err == said


def test_progress_throttles_lines_that_differ_only_in_numbers() -> None:
    now, said = 0.0, list[str]()
    told = throttle(said.append, lambda: now)
    for count in range(5):
        told(f"{count} of 9 runs")
        now += SECONDS / 2
    told("looking for less")
    assert said == ["0 of 9 runs", "2 of 9 runs", "4 of 9 runs", "looking for less"]


def test_slow_command_logs_its_current_activity(capsys, monkeypatch) -> None:
    def wait_for(activity: str) -> None:
        while f" s] {activity}\n" not in capsys.readouterr().err:
            time.sleep(0.01)

    monkeypatch.setattr(status_line, "LOG_INTERVAL_SECONDS", 0.01)
    with status_line.show_status_when_slow("running prove"):
        wait_for("running prove")
        with progress_line(None) as show:
            show("solving")
            wait_for("solving")
    capsys.readouterr()
    time.sleep(0.05)
    assert not capsys.readouterr().err


def test_progress_never_repeats_a_line() -> None:
    said = list[str]()
    told = throttle(said.append)
    for line in ("solving", "checking", "solving"):
        told(line)
    assert said == ["solving", "checking"]


def test_log_prints_an_activity_once_and_then_only_breaks_a_long_silence(capsys: pytest.CaptureFixture[str]) -> None:
    log = status_line.StatusLog()
    log.describe("solving")
    for seconds in range(10, 740, 10):
        log.refresh(seconds)
    lines = [line.partition("] ")[2] for line in capsys.readouterr().err.splitlines()]
    assert lines == ["solving", "still running after 5 min", "still running after 10 min"]


@pytest.mark.parametrize(("is_verbose", "expected"), [(False, ["goal", "part"]), (True, ["goal", "method", "part"])])
def test_methods_are_reported_only_on_request(is_verbose: bool, expected: list[str]) -> None:
    said = list[str]()
    run = RunContext(report=said.append, reports_methods=is_verbose).pursue("goal")
    run.report("method")
    run.pursue("part").quiet().pursue("hidden")
    assert said == expected
