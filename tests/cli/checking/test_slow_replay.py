"""On a terminal, `replay` shows a run before it has confirmed the violation."""

import sys
import threading

import pytest

from oneleader.cli.checking import replay
from tests.support.commands import run_cli

SPEC = """\
protocol retiring

process node:
    role: follower | leader | retired = follower

action stand if role == follower:
    role := leader

action retire if role == follower:
    role := retired

recovers someone_leads:
    exists n in node: n.role == leader

check quick: 1 node
"""


@pytest.mark.parametrize("is_slow", [False, True])
def test_chart_appears_once_and_precedes_a_slow_confirmation(tmp_path, monkeypatch, is_slow):
    (tmp_path / "retiring.elect").write_text(SPEC)
    assert run_cli("check", "retiring.elect", "--trace", "run.json", cwd=tmp_path).returncode == 1
    read_checked, show_trace, confirm = replay.read_checked, replay.show_trace, replay.replay_for_display
    charts, has_chart = [], threading.Event()

    def read_on_terminal(spec):
        monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
        return read_checked(spec)

    def show(trace, form):
        charts.append(trace)
        show_trace(trace, form)
        has_chart.set()

    def confirm_slowly(saved):
        assert not is_slow or has_chart.wait(60)
        return confirm(saved)

    monkeypatch.setattr(replay, "PATIENCE_SECONDS", 0 if is_slow else 3600)
    monkeypatch.setattr(replay, "read_checked", read_on_terminal)
    monkeypatch.setattr(replay, "show_trace", show)
    monkeypatch.setattr(replay, "replay_for_display", confirm_slowly)
    result = run_cli("replay", "retiring.elect", "run.json", cwd=tmp_path)
    assert result.returncode == 0
    assert [chart.violation is None for chart in charts] == [is_slow]
    assert "someone_leads" in result.stdout
