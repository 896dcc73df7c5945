"""Commands never pass the control characters of a spec on to a terminal, a pipe or a page."""

import json
import os
import re
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from tests.compiler import needs_compiler
from tests.paths import PYTHONPATH
from tests.spec.control_characters_support import CONTROLS, HOSTILE, write_spec
from tests.support.commands import cli_command

pytestmark = [pytest.mark.slow, needs_compiler]

# Only Linux allows file names that are not UTF-8.
NAME = "odd\x1b[2J\udcff.elect" if sys.platform == "linux" else "odd\x1b[2J.elect"
COLOUR_OR_PROGRESS = re.compile(r"\x1b\[[0-9;]*m|\r\x1b\[K")


def run(directory: Path, *arguments: str, terminal: bool = False) -> tuple[int, str]:
    """Run a command and return its exit status, and its standard output and error together."""
    reading, writing = os.openpty() if terminal else os.pipe()
    environment = {"PYTHONPATH": PYTHONPATH, "PYTHONIOENCODING": "utf-8", "TERM": "xterm"}
    inherited = {name: value for name, value in os.environ.items() if not name.endswith("_COLOR")}
    with subprocess.Popen(
        cli_command(*arguments),
        cwd=directory,
        env=inherited | environment,
        stdin=writing if terminal else subprocess.DEVNULL,
        stdout=writing,
        stderr=writing,
    ) as process:
        os.close(writing)
        output = b""
        with suppress(OSError):  # Linux reports a closed terminal as EIO
            while chunk := os.read(reading, 65536):
                output += chunk
        os.close(reading)
    return process.returncode, output.decode()


@pytest.mark.exhaustive_cases("check-fails-1-terminal", "check-violated-1-pipe")
@pytest.mark.parametrize("terminal", [True, False], ids=["terminal", "pipe"])
@pytest.mark.parametrize(
    ("command", "outcome", "status"), [("check", "violated", 1), ("check", "fails", 1), ("show", "holds", 0)]
)
def test_output_has_only_our_own_escape_sequences(
    command: str, outcome: str, status: int, terminal: bool, tmp_path: Path
) -> None:
    (tmp_path / NAME).write_text(write_spec(outcome), encoding="utf-8")
    exit_status, output = run(tmp_path, command, NAME, terminal=terminal)
    assert exit_status == status
    assert "before\u241b[2J" in output
    assert bool(COLOUR_OR_PROGRESS.search(output)) == terminal
    assert not set(COLOUR_OR_PROGRESS.sub("", output)) & set(CONTROLS)


def test_error_about_a_missing_file_shows_its_name_as_text(tmp_path: Path) -> None:
    status, output = run(tmp_path, "check", NAME)
    assert status == 2
    assert "odd\u241b[2J" in output


def test_json_keeps_the_exact_description(tmp_path: Path) -> None:
    (tmp_path / NAME).write_text(write_spec(), encoding="utf-8")
    status, output = run(tmp_path, "check", NAME, "--json")
    assert status == 0
    assert json.dumps(HOSTILE) in output


def test_lean_export_has_no_control_characters(tmp_path: Path) -> None:
    (tmp_path / NAME).write_text(write_spec().replace("reliable", "duplication, reordering"), encoding="utf-8")
    assert run(tmp_path, "export", NAME, "--to", "lean", "--out", ".")[0] == 0
    assert not set((tmp_path / "odd.lean").read_text(encoding="utf-8")) & set(CONTROLS)


def test_saved_trace_can_be_turned_into_a_page(tmp_path: Path) -> None:
    (tmp_path / NAME).write_text(write_spec("violated"), encoding="utf-8")
    assert run(tmp_path, "check", NAME, "--trace", "trace.json")[0] == 1
    assert run(tmp_path, "explore", NAME, "trace.json", "--save", "page.html")[0] == 0
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert not set(page) & set(CONTROLS)
    data = re.search(r'<script type="application/json" id="saved-run">(.*?)</script>', page)
    assert data is not None
    assert json.loads(data[1])["text"] == write_spec("violated")


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize("arguments", ["demo raft --seconds 1", "compare raft --nodes 2 --trials 2 --samples 10"])
def test_styled_commands_still_send_their_escape_sequences(arguments: str, tmp_path: Path) -> None:
    _, output = run(tmp_path, *arguments.split(), terminal=True)
    assert re.search(r"\x1b\[[0-9;]*m", output), output
    assert "\u241b" not in output
