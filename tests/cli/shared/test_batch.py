"""`check`, `prove` and `fmt` on several specs, and their annotations in GitHub Actions."""

import json
import shlex
from pathlib import Path

import pytest
import yaml

from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = """protocol flag

process node:
    raised: bool = false

action lift if not raised:
    raised := true

safety claim: CLAIM

check small: 1 node
"""


@pytest.fixture(autouse=True)
def specs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, claim in {"a/good": "raised or not raised", "a/deep/bad": "not raised", "b/typo": "raisd"}.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(f"{name}.elect").write_text(SPEC.replace("CLAIM", claim))


def run(command, **environment):
    return run_cli(*shlex.split(command), env=environment)


@pytest.mark.parametrize("command", ["check", "prove --sizes 1"])
def test_directory_gives_a_result_for_each_spec(command):
    result = run(f"{command} a --json")
    entries = json.loads(result.stdout)
    assert result.returncode == 1
    assert [(entry["spec"], entry["exit_status"]) for entry in entries] == [
        ("a/deep/bad.elect", 1),
        ("a/good.elect", 0),
    ]
    assert entries[0]["result"]["answer"] == "violated"


@pytest.mark.parametrize("command", ["check", "prove --sizes 1", "fmt --check"])
def test_invalid_spec_does_not_stop_batch_and_is_summarised(command):
    Path("b/typo.elect").write_text("protocol (")
    result = run(f"{command} b a missing.elect")
    assert result.returncode == 2
    summary = [line.split()[:2] for line in result.stdout.splitlines()[-4:]]
    assert [name for name, _ in summary] == ["b/typo.elect", "a/deep/bad.elect", "a/good.elect", "missing.elect"]
    assert [outcome == "error" for _, outcome in summary] == [True, False, False, True]


def test_json_for_a_single_spec_is_not_wrapped():
    assert json.loads(run("check a/good.elect --json").stdout)["format"] == "oneleader-verdict"


def test_unknown_outweighs_success():
    assert run("check a/good.elect raft --depth 1").returncode == 3


@pytest.mark.parametrize("option", ["check --trace t.json", "check --resume r", "prove --out certificate"])
def test_option_that_writes_one_file_needs_a_single_spec(option):
    assert run(f"{option} a").returncode == 2


def test_directory_without_specs_is_an_error():
    Path("empty").mkdir()
    assert run("check empty").returncode == run("fmt empty").returncode == 2


def test_fmt_skips_certificates_and_hidden_directories():
    unformatted = SPEC.replace("CLAIM", "not    raised")
    skipped = [Path("a/certificate/proof.elect"), Path("a/.cache/old.elect")]
    for path in (*skipped, Path("a/messy.elect")):
        path.parent.mkdir(exist_ok=True)
        path.write_text(unformatted)
    Path("a/certificate/manifest.json").write_text("{}")
    assert run("fmt a").returncode == 0
    assert Path("a/messy.elect").read_text() != unformatted
    assert [path.read_text() for path in skipped] == [unformatted] * 2


@pytest.mark.parametrize("command", ["check", "prove --sizes 1"])
def test_github_annotations_point_at_the_line_and_keep_json_valid(command):
    result = run(f"{command} a b --json", GITHUB_ACTIONS="true", GITHUB_WORKSPACE=str(Path.cwd()))
    annotations = [line.split(",col=")[0] for line in result.stderr.splitlines() if line.startswith("::")]
    assert annotations == ["::error file=a/deep/bad.elect,line=9", "::error file=b/typo.elect,line=9"]
    assert len(json.loads(result.stdout)) == 3
    assert "::" not in run(f"{command} a b").stderr


def test_github_annotation_escapes_the_file_name():
    Path("x,y:100%.elect").write_text(SPEC.replace("CLAIM", "not    raised"))
    result = run("fmt --check x,y:100%.elect", GITHUB_ACTIONS="true", GITHUB_WORKSPACE=str(Path.cwd()))
    assert result.stderr.startswith("::error file=x%2Cy%3A100%25.elect,title=fmt::")


def test_pre_commit_hooks_run_valid_commands():
    hooks = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text(encoding="utf-8"))
    assert len(hooks) == 3
    for hook in hooks:
        assert run(f"{hook['entry'].removeprefix('oneleader ')} a/good.elect").returncode == 0


def test_empty_directory_does_not_stop_batch():
    Path("empty").mkdir()
    entries = json.loads(run("check empty a/good.elect --json").stdout)
    assert [entry["exit_status"] for entry in entries] == [2, 0]


def test_directory_includes_linked_directories():
    Path("linked").mkdir()
    Path("linked/specs").symlink_to("../a")
    Path("linked/cycle").symlink_to(".")
    entries = json.loads(run("check linked --json").stdout)
    assert "linked/specs/good.elect" in [entry["spec"] for entry in entries]
