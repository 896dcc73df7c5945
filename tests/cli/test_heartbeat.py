"""`prove` reports that it is still running when its log has been silent."""

import threading

from oneleader.cli import heartbeat, prove
from tests.paths import ROOT
from tests.support.commands import run_cli


def test_silent_proof_reports_that_it_is_running(monkeypatch):
    reported = threading.Event()

    def prove_after_heartbeat(*arguments, original=prove.prove, **options):
        reported.wait()
        return original(*arguments, **options)

    monkeypatch.setattr(heartbeat, "MAX_SILENCE_SECONDS", 0.01)
    monkeypatch.setattr(prove, "print_note", lambda _: reported.set())
    monkeypatch.setattr(prove, "prove", prove_after_heartbeat)
    assert run_cli("prove", ROOT / "tests/bench/tiny.elect", "--sizes", "2", "--no-search").returncode == 0


def test_heartbeat_passes_lines_on_and_stops_with_the_block(monkeypatch):
    monkeypatch.setattr(heartbeat, "MAX_SILENCE_SECONDS", 10_000)
    lines, threads = [], set(threading.enumerate())
    with heartbeat.report_with_heartbeat(lines.append) as report:
        report("solving")
    assert lines == ["solving"]
    assert set(threading.enumerate()) <= threads
