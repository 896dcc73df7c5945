"""`--with-deployment` as a person uses it."""

from pathlib import Path

import pytest

from tests.paths import ROOT
from tests.support.commands import Result, run_cli

pytestmark = pytest.mark.slow

FILES = {
    "Dockerfile",
    "compose.node.toml",
    "compose.yaml",
    "grafana-dashboard.json",
    "kubernetes.yaml",
    "node.example.toml",
    "prometheus-alerts.yaml",
    "raft-election.service",
}


def run(command: str, *arguments: str) -> Result:
    return run_cli(command, "spec/protocols/raft.elect", "--quiet", *arguments, cwd=ROOT)


def names(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()}


def test_wheel_and_deployment_can_share_directory(tmp_path: Path) -> None:
    out = tmp_path / "dist"
    arguments = ("--out", str(out), "--version", "1.0", "--with-deployment", str(out))
    done = run("bundle", *arguments)
    assert (done.returncode, done.stderr) == (0, "")
    assert names(out) == FILES | {"raft_election-1.0-py3-none-any.whl"}


def test_deployment_does_not_overwrite_user_files(tmp_path: Path) -> None:
    mine = tmp_path / "deploy" / "Dockerfile"
    mine.parent.mkdir()
    mine.write_text("mine\n", encoding="utf-8")
    done = run("generate", "--out", str(tmp_path / "raft"), "--with-deployment", str(mine.parent))
    assert done.returncode == 2
    assert "already exists" in done.stderr
    assert names(tmp_path) == {"deploy"}
    assert (names(mine.parent), mine.read_text(encoding="utf-8")) == ({"Dockerfile"}, "mine\n")


@pytest.mark.parametrize("folder", ["raft", "raft/deploy", "no/folder"])
def test_invalid_deployment_directory_is_rejected(folder: str, tmp_path: Path) -> None:
    done = run("generate", "--out", str(tmp_path / "raft"), "--with-deployment", str(tmp_path / folder))
    assert done.returncode == 2
    assert "--with-deployment: " in done.stderr
    assert names(tmp_path) == set()


def test_generate_writes_deployment_files(tmp_path: Path) -> None:
    done = run("generate", "--out", str(tmp_path / "raft"), "--with-deployment", str(tmp_path / "deploy"))
    assert (done.returncode, done.stderr) == (0, "")
    assert names(tmp_path / "deploy") == FILES
    again = ("--out", str(tmp_path / "raft"), "--with-deployment", str(tmp_path / "deploy"))
    assert run("generate", *again).returncode == 0
    edited = tmp_path / "deploy" / "node.example.toml"
    edited.write_text(text := f"# A remark.\n{edited.read_text()}")
    assert (run("generate", *again).returncode, edited.read_text()) == (2, text)
