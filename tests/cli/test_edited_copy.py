"""A result names the file of an edited copy, so that nobody takes it for the built-in spec."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.spec.builtin import choose_display_names
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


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


@pytest.mark.parametrize(("file", "name"), [("a/raft.elect", "raft.elect"), ("a/my.elect", "my"), ("raft", "raft")])
def test_one_of_two_specs_is_not_named_like_a_built_in_spec(file, name):
    assert choose_display_names(Path("prevote"), Path(file)) == ("prevote", name)
