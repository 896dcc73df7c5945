"""`oneleader run` makes a node once, and becomes it."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from click.exceptions import Exit

from oneleader import api
from oneleader.api.generating import GeneratedPackage
from oneleader.cli.nodes import run_node as command
from oneleader.cli.options.nodes import RunOptions
from oneleader.codegen.python.module import Module
from tests.paths import ROOT
from tests.support.commands import run_cli


def test_run_caches_generated_node_and_passes_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made: list[str] = []
    became: list[tuple[str, ...]] = []

    def emit(protocol: object, package: str, scope: object) -> GeneratedPackage:
        made.append(package)
        (text,) = ["def run():\n    import sys\n    print(*sys.argv)\n    return 7\n"]
        return GeneratedPackage({"__init__.py": "", "__main__.py": text}, "", "", 0.0)

    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    Path("node.toml").touch()
    monkeypatch.setattr(command, "emit", emit)
    monkeypatch.setattr(os, "execve", lambda _, line, __: became.append(line))
    for _ in range(2):
        command.run_node(RunOptions(Path("node.toml"), ("./work", "--all"), node="node2"))
    assert made == ["elector"]
    done = subprocess.run(became[-1], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (7, "oneleader run --node node2 node.toml -- ./work --all\n")
    assert [path.name.partition("-")[0] for path in (tmp_path / "nodes").iterdir()] == ["production"]
    monkeypatch.setattr(command, "vendor_runtime", lambda *_: [Module("runtime/node/api.py", "mended = True\n")])
    command.run_node(RunOptions(Path("node.toml"), ("./work",)))
    assert made == ["elector"] * 2


@pytest.mark.parametrize("damage", [Path.unlink, lambda path: path.write_text("")], ids=["missing", "empty"])
def test_run_generates_a_damaged_package_again(damage, tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    monkeypatch.setattr(command, "emit", lambda *_, **__: GeneratedPackage({"node.py": "whole"}, "", "", 0.0))
    module = command.get_cached_package(api.load("raft"), "raft") / command.PACKAGE / "node.py"
    damage(module)
    command.get_cached_package(api.load("raft"), "raft")
    assert module.read_text() == "whole"


def test_command_does_not_inherit_the_pin_of_the_package(tmp_path: Path) -> None:
    (tmp_path / command.PACKAGE).mkdir()
    descriptor = os.open(tmp_path, os.O_RDONLY)
    (tmp_path / command.PACKAGE / "__main__.py").write_text(
        f"import os\nrun = lambda: os.get_inheritable({descriptor})"
    )
    status = subprocess.call([sys.executable, "-c", command.BEGIN, tmp_path], pass_fds=[descriptor])
    os.close(descriptor)
    assert status == 0


def test_run_evicts_oldest_nodes_unless_they_are_running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    monkeypatch.setattr(command, "emit", lambda *_, **__: GeneratedPackage({"__init__.py": ""}, "", "", 0.0))
    monkeypatch.setattr(command, "MAX_CACHED_PACKAGES", 2)
    running = command.get_cached_package(api.load("raft"), "raft")
    old, recent = (tmp_path / "nodes" / name.format("0" * 32) for name in ("old-{}-unchecked", "recent-{}"))
    for seconds, directory in enumerate((running, old, recent)):
        (directory / "elector").mkdir(parents=True, exist_ok=True)
        os.utime(directory, (seconds, seconds))
    new = command.get_cached_package(api.load("prevote"), "prevote")
    assert set((tmp_path / "nodes").iterdir()) == {running, recent, new}


def test_run_requires_command_after_double_dash() -> None:
    done = run_cli("run", "node.toml", cwd=ROOT)
    assert done.returncode == 2
    assert "missing command: put it after `--`" in done.stderr


def test_run_without_command_starts_sidecar(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    became: list[tuple[str, ...]] = []
    monkeypatch.setattr(command, "get_cached_package", lambda *_, **__: tmp_path)
    monkeypatch.setattr(os, "execve", lambda _, line, __: became.append(line))
    config = tmp_path / "node.toml"
    config.write_text('http = "127.0.0.1:8101"\n')
    command.run_node(RunOptions(config, node="node2"))
    assert became[-1][4:] == ("--node", "node2", "--", str(config))
    for text, grace, why in (
        ("", None, "add a line such as http ="),
        (config.read_text(), "1 s", "--grace applies only"),
    ):
        config.write_text(text)
        with pytest.raises(Exit):
            command.run_node(RunOptions(config, grace=grace))
        assert why in capsys.readouterr().err
    assert len(became) == 1


@pytest.mark.parametrize(
    ("members", "sizes"),
    [
        ("{{{}}}".format(", ".join(f'node{n} = "host{n}:7000"' for n in range(1, 8))), [(7,)]),
        ("{{{}}}".format(", ".join(f'web-{n} = "host{n}:7000"' for n in range(7))), [(7,)]),
        (str([f"node{n}=host{n}:7000" for n in range(1, 8)]), [(7,)]),
        (str([f"web-{n}.example:7000" for n in range(7)]), [(7,)]),
        (str([f"web-{n}.example:7000" for n in range(3)]), [(3,)]),
        ("['no address']", []),
    ],
    ids=["table", "table of hosts", "list", "list of hosts", "checked size", "invalid"],
)
def test_run_counts_the_members_in_any_notation(members, sizes, tmp_path, monkeypatch) -> None:
    deployed = []
    monkeypatch.setattr(command, "get_cached_package", lambda _, __, own, **___: deployed.append(own))
    monkeypatch.setattr(os, "execve", lambda *_: None)
    (tmp_path / "node.toml").write_text(f"members = {members}\n")
    command.run_node(RunOptions(tmp_path / "node.toml", ("./work",), spec=Path("etcd_raft")))
    assert deployed == [sizes]


def test_run_reports_missing_config_before_generating(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(command, "get_cached_package", lambda *_, **__: pytest.fail("a node is made"))
    with pytest.raises(Exit) as ended:
        command.run_node(RunOptions(Path("missing.toml"), ("./work",)))
    assert ended.value.exit_code == 2
    assert capsys.readouterr().err == "oneleader: missing.toml: No such file or directory\n"


@pytest.mark.parametrize(("config", "advice"), [("/", "file:///"), ("", "empty argument")])
def test_run_rejects_a_directory_before_generating(
    config: str, advice: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(command, "get_cached_package", lambda *_, **__: pytest.fail("a node is generated"))
    with pytest.raises(Exit) as ended:
        command.run_node(RunOptions(config, ("./work",)))
    assert ended.value.exit_code == 2
    assert advice in capsys.readouterr().err
