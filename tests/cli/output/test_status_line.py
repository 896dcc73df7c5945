"""The line that shows the progress of a slow command on a terminal."""

import io
import sys
import threading

import pytest

from oneleader.cli.nodes import demo
from oneleader.cli.options.nodes import DemoOptions
from oneleader.cli.output import status_line
from oneleader.cli.output.progress import progress_line
from oneleader.cli.output.status_line import ERASE, StatusLine, show_status_when_slow


class Terminal(io.StringIO):
    def __init__(self):
        super().__init__()
        self.has_timer = threading.Event()

    def isatty(self):
        return True

    def write(self, text):
        count = super().write(text)
        if " s] " in text:
            self.has_timer.set()
        return count

    def list_visible_lines(self):
        return [line.rpartition(ERASE)[2] for line in self.getvalue().split("\n")]


def test_silent_command_gets_a_timer_that_leaves_no_trace(monkeypatch):
    terminal = Terminal()
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stdout", terminal)
    monkeypatch.setattr(sys, "stderr", terminal)
    monkeypatch.setattr(status_line, "SLOW_SECONDS", 0.0)
    with show_status_when_slow("running export"):
        terminal.has_timer.wait()
        assert terminal.list_visible_lines()[0].endswith(" s] running export")
        with progress_line(None) as show:
            show("writing")
            print("first\x1b")
            print("second", file=sys.stderr)
    first, *others = terminal.list_visible_lines()
    assert (first[:5], others) == ("first", ["second", ""])
    assert "\x1b" not in first


def test_timer_waits_for_a_slow_command_and_for_the_end_of_a_line():
    terminal = Terminal()
    status = StatusLine(terminal, "running")
    status.refresh(1.0)
    status.write_above(terminal, "unfinished")
    status.refresh(3.0)
    assert terminal.getvalue() == "unfinished"
    status.write_above(terminal, "\n")
    status.refresh(4.0)
    assert terminal.list_visible_lines() == ["unfinished", "[4 s] running"]


def test_long_status_is_cut_to_the_width_of_the_terminal():
    terminal = Terminal()
    StatusLine(terminal).describe("x" * 200)
    assert terminal.list_visible_lines() == ["x" * (status_line.DEFAULT_COLUMNS - 1)]


@pytest.mark.parametrize("word", ["abc", "abcd", "abcde", "abcdefghijk"])
def test_long_status_ends_with_a_whole_word(word):
    terminal = Terminal()
    StatusLine(terminal).describe(f"{word} " * 50)
    (line,) = terminal.list_visible_lines()
    assert set(line.split()) == {word, "..."}
    assert len(line) < status_line.DEFAULT_COLUMNS <= len(f"{word} {line}")


def test_redirected_streams_are_left_alone(capsys):
    streams = sys.stdout, sys.stderr
    with show_status_when_slow("running check"):
        assert (sys.stdout, sys.stderr) == streams


@pytest.mark.parametrize(("stream_type", "lines"), [(Terminal, 1), (io.StringIO, 0)])
def test_demo_reports_progress_on_a_terminal_before_it_reads_the_spec(stream_type, lines, monkeypatch):
    stream = stream_type()
    monkeypatch.setattr(sys, "stderr", stream)
    monkeypatch.setattr(demo, "read", lambda _: sys.exit())
    with pytest.raises(SystemExit):
        demo.run(DemoOptions())
    assert len(stream.getvalue().splitlines()) == lines


def test_long_announcement_is_broken_between_words(capsys):
    status = StatusLine(Terminal())
    status.announce("result " * 20)
    status.refresh(3.0)
    text = capsys.readouterr().err
    assert text.split().count("result") == 20
    assert max(map(len, text.splitlines())) <= status_line.DEFAULT_COLUMNS
