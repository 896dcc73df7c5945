"""A result names the file of an edited copy, so that nobody takes it for the built-in spec."""

import pytest

from oneleader import api
from tests.support.commands import run_cli


@pytest.mark.parametrize(
    ("file", "edit", "title"),
    [
        ("my.elect", "# Ours.", "raft (my.elect)"),
        ("a/raft.elect", "# Ours.", "raft (raft.elect)"),
        ("raft.elect", "", "raft"),
    ],
)
def test_title_names_the_file_only_of_an_edited_copy(file, edit, title):
    assert api.parse(api.load("raft").source.text + edit, file).title == title


@pytest.mark.parametrize("command", ["check --nodes 2", "simulate --runs 1 --seconds 1 --jobs 1"])
def test_first_line_names_the_file(command, tmp_path):
    (tmp_path / "raft.elect").write_text(api.load("raft").source.text + "# Ours.\n")
    assert "raft.elect" in run_cli(*command.split(), "raft.elect", cwd=tmp_path).stdout.splitlines()[0]
