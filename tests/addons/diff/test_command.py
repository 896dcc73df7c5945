"""`oneleader diff` as people run it."""

from functools import partial
from pathlib import Path

import pytest

from tests.cli.checking.diff_support import valid
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

RAFT = ROOT / "spec" / "protocols" / "raft.elect"
SMALL = ("--within", "3 nodes, term <= 1")
ALIKE, DIFFERENT, BAD_INPUT, UNKNOWN = 0, 1, 2, 3


run = partial(run_cli, cwd=ROOT)


@pytest.fixture
def changed(tmp_path: Path) -> Path:
    """Raft in which a candidate takes any vote."""
    text = RAFT.read_text(encoding="utf-8")
    line = "on vote(t) from voter if role == candidate and t == term:"
    assert line in text
    file = tmp_path / "changed.elect"
    file.write_text(text.replace(line, "on vote(t) from voter if role == candidate:"), encoding="utf-8")
    return file


def test_diff_prints_distinguishing_trace(changed: Path) -> None:
    done = run("diff", "raft", str(changed), "--within", "3 nodes, term <= 2")
    assert done.returncode == DIFFERENT, done.stderr
    assert "changed has a run that raft lacks; every run of raft is also a run of changed" in done.stdout
    assert "only changed has this run" in done.stdout
    assert "raft behaves the same until step" in done.stdout


def test_diff_treats_renamed_spec_as_equivalent(tmp_path: Path) -> None:
    text = RAFT.read_text(encoding="utf-8").replace("answered", "heard_from")
    (tmp_path / "renamed.elect").write_text(text, encoding="utf-8")
    done = run("diff", str(RAFT), "renamed.elect", *SMALL, "--json", cwd=tmp_path)
    assert done.returncode == ALIKE, done.stderr
    found = valid("diff", done.stdout)
    assert found["exit_status"] == ALIKE
    (compared,) = found["compared"]  # type: ignore[misc]
    for one in ("only_old", "only_new"):
        assert (compared[one]["complete"], compared[one]["run"]) == (True, None)


def test_diff_json_matches_schema(changed: Path) -> None:
    done = run("diff", "raft", str(changed), "--within", "3 nodes, term <= 2", "--observe", "all", "--json")
    found = valid("diff", done.stdout)
    assert found["seen"] == ["node.term", "node.voted_for", "node.role", "node.votes", "node.answered"]
    (compared,) = found["compared"]  # type: ignore[misc]
    assert compared["only_new"]["run"]["instead"]


@pytest.mark.exhaustive_cases("arguments1-their process types differ")
@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        (("raft", "ring"), "raft and ring cannot be compared: `node` is ordered in only one of them"),
        (("raft", "lease"), "their process types differ"),
        (("raft", "prevote", "--observe", "answered"), "have no variable `answered` in common"),
        (("raft", "prevote", "--time", "0"), "--time: expected more than 0 seconds"),
        (("raft", "nowhere.elect"), "nowhere.elect: No such file or directory"),
    ],
)
def test_diff_rejects_invalid_input(arguments: tuple[str, ...], says: str) -> None:
    done = run("diff", *arguments)
    assert done.returncode == BAD_INPUT
    assert says in done.stderr
    assert done.stdout == ""


def test_diff_time_limit_gives_unknown() -> None:
    done = run("diff", "production", "production", "--time", "0.001")
    assert done.returncode == UNKNOWN
    assert "no difference found so far" in done.stdout
    assert "the time limit was reached" in done.stdout
