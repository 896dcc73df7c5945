"""Terminals and pipes that cannot show everything."""

import io
import os
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.__main__ import main
from oneleader.cli.output.console import fit_text
from oneleader.modelcheck.base.words import format_section
from oneleader.runtime.base.terminal import print_fitted
from tests.paths import ROOT
from tests.support.commands import cli_command, run_cli

pytestmark = pytest.mark.slow

BROKEN = ROOT / "spec" / "broken" / "vote_forgotten.elect"


@pytest.mark.parametrize(("command", "status"), [("check", 1), ("show", 0)])
def test_output_is_ascii_on_ascii_terminal(command: str, status: int, tmp_path: Path) -> None:
    spec = tmp_path / "accented.elect"
    spec.write_text(BROKEN.read_text(encoding="utf-8") + "# déjà vu\n", encoding="utf-8")
    environment = {**os.environ, "LC_ALL": "C", "PYTHONIOENCODING": "ascii", "PYTHONUTF8": "0"}
    found = subprocess.run(
        cli_command(command, str(spec)),
        capture_output=True,
        cwd=ROOT,
        env=environment,
        check=False,
    )
    assert b"Traceback" not in found.stderr
    assert found.stdout.isascii()
    assert found.returncode == status


def test_only_a_terminal_gets_broken_lines_and_commands_stay_whole(monkeypatch: pytest.MonkeyPatch) -> None:
    command = "oneleader replay my.elect run.json"
    text, stream = f"{'word ' * 28}run: {command}", io.StringIO()
    monkeypatch.setenv("COLUMNS", "80")
    assert fit_text(text, stream) == text
    stream.isatty = lambda: True
    fitted = fit_text(text, stream)
    assert max(map(len, fitted.splitlines())) <= 80
    assert fitted.split() == text.split() and command in fitted


@pytest.mark.parametrize(("is_terminal", "line_count"), [(True, 3), (False, 2)])
def test_node_breaks_its_messages_only_on_a_terminal(is_terminal, line_count, monkeypatch) -> None:
    text, stream = f"{'a-word ' * 15}end\nsecond line", io.StringIO()
    monkeypatch.setenv("COLUMNS", "80")
    stream.isatty = lambda: is_terminal
    print_fitted(text, stream)
    assert stream.getvalue().split() == text.split()
    assert len(stream.getvalue().splitlines()) == line_count


def test_sections_of_lease_are_wrapped_only_once(monkeypatch) -> None:
    monkeypatch.setattr("oneleader.cli.output.console.measure_terminal", lambda _: 80)
    text = run_cli("lease", "kubernetes").stdout
    _, *continued = text[text.index("Assumptions:") : text.index("Method:")].splitlines()
    assert continued and all(line.startswith(" " * 14) and len(line) <= 80 for line in continued)


def test_long_label_is_followed_by_a_space() -> None:
    assert list(format_section("A rather long label", ["text"])) == ["A rather long label: text"]


def test_windows_gets_one_line(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        with pytest.raises(SystemExit) as exited:
            main()
    (line,) = capsys.readouterr().err.splitlines()
    assert exited.value.code == 2 and "WSL" in line
