"""`oneleader generate` as a person runs it."""

import os
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest
from click.exceptions import Exit

from oneleader.cli.nodes.generate import run as run_here
from oneleader.cli.options.nodes import GenerateOptions
from oneleader.outputs.seal import remove_seal
from tests.paths import PYTHONPATH, ROOT
from tests.support.commands import cli_command, run_cli

pytestmark = pytest.mark.slow

RUNTIME = ROOT / "runtime"
RAFT = "spec/protocols/raft.elect"
DONE, BAD_INPUT = 0, 2
EMITTED = {"__init__.py", "__main__.py", "messages.py", "node.py", "testing.py"}
FILES = EMITTED | {f"runtime/{path.relative_to(RUNTIME).as_posix()}" for path in RUNTIME.rglob("*.py")}


run = partial(run_cli, "generate", cwd=ROOT)


def files(folder: Path) -> set[str]:
    return {path.relative_to(folder).as_posix() for path in folder.rglob("*.py")}


def test_generated_package_is_standalone(tmp_path: Path) -> None:
    out = tmp_path / "elected"
    done = run(RAFT, "--out", str(out))
    assert (done.returncode, done.stderr) == (DONE, "")
    assert "the generated code is proved equivalent to the spec" in done.stdout
    assert "for clusters of 1 to 5 nodes (" in done.stdout
    assert files(out) == FILES
    assert [path.name for path in tmp_path.iterdir()] == ["elected"]
    child = (
        "import sys, elected.node as node\n"
        "everyone = {'node': frozenset({0, 1, 2})}\n"
        "process = node.PROCESS\n"
        "step = process.start(0, everyone, process.initial(everyone))\n"
        "step = process.timeout(0, everyone, step.state, 'election')\n"
        "print(step.state.role, [one.to for one in step.effects if hasattr(one, 'to')])\n"
        "print(sorted({'spec', 'modelcheck', 'codegen', 'oneleader', 'runtime', 'z3', 'lark'} & set(sys.modules)))\n"
        "print(sorted({name.split('.')[0] for name in sys.modules if 'elected' in name}))\n"
    )
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    ran = subprocess.run(
        [sys.executable, "-c", child],
        cwd=tmp_path,
        env={**environment, "PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert ran.stderr == ""
    assert ran.stdout.split("\n")[:3] == ["candidate [1, 2]", "[]", "['elected']"]


def test_generate_replaces_existing_package(tmp_path: Path) -> None:
    out = tmp_path / "elected"
    assert run(RAFT, "--out", str(out), "--quiet").returncode == DONE
    done = run("spec/protocols/lock_service.elect", "--out", str(out), "--quiet")
    assert (done.returncode, done.stdout) == (DONE, "")
    kinds = {"client.py", "lock_service.py", "storage.py"}
    assert files(out) == FILES - {"node.py"} | kinds
    assert [path.name for path in tmp_path.iterdir()] == ["elected"]


def test_generate_replaces_package_with_long_spec_description(tmp_path: Path) -> None:
    spec = tmp_path / "small.elect"
    said = "word " * 200
    spec.write_text(
        f'protocol small\n"{said}"\nprocess node:\n    x: bool = false\ncheck one: 1 node\n', encoding="utf-8"
    )
    for _ in range(2):
        assert run(str(spec), "--out", str(tmp_path / "elected")).returncode == DONE


def test_generate_tolerates_leftover_backup_directory(tmp_path: Path) -> None:
    """A run that was killed may leave one behind."""
    out = tmp_path / "elected"
    assert run(RAFT, "--out", str(out), "--quiet").returncode == DONE
    (tmp_path / ".elected.before").mkdir()
    (tmp_path / ".elected.before" / "messages.py").touch()
    assert run(RAFT, "--out", str(out), "--quiet").returncode == DONE


def test_generate_accepts_empty_directory(tmp_path: Path) -> None:
    out = tmp_path / "elected"
    out.mkdir()
    assert run(RAFT, "--out", str(out), "--quiet").returncode == DONE
    assert files(out) == FILES


@pytest.mark.exhaustive_cases("production")
@pytest.mark.parametrize("spec", ["raft", "production"])
def test_runtime_from_omits_vendored_runtime(tmp_path: Path, spec: str) -> None:
    out = tmp_path / "elected"
    assert run(spec, "--out", str(out), "--quiet", "--runtime-from", "oneleader.runtime").returncode == DONE
    assert files(out) == EMITTED
    for name in files(out):
        assert remove_seal((out / name).read_bytes()) == (ROOT / "generated" / spec / name).read_bytes() + b"\n\n"


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("no-name", "is not a valid one"),
        ("class", "is not a valid one"),
        ("1st", "is not a valid one"),
        ("not/there", "does not exist"),
    ],
)
def test_generate_rejects_invalid_package_name(name: str, said: str, tmp_path: Path) -> None:
    done = run(RAFT, "--out", str(tmp_path / name))
    assert done.returncode == BAD_INPUT
    assert said in done.stderr
    assert list(tmp_path.iterdir()) == []


def test_generate_treats_directory_with_only_ds_store_as_empty(tmp_path: Path) -> None:
    out = tmp_path / "elected"
    out.mkdir()
    (out / ".DS_Store").write_bytes(b"\0")
    assert run(RAFT, "--out", str(out)).returncode == DONE
    assert (out / "messages.py").is_file()


def test_generate_rejects_directory_with_user_files(tmp_path: Path) -> None:
    out = tmp_path / "elected"
    out.mkdir()
    for name, text in (("notes.txt", "mine"), ("messages.py", "# mine, too\n")):
        (out / name).write_text(text, encoding="utf-8")
        done = run(RAFT, "--out", str(out))
        assert (done.returncode, done.stdout) == (BAD_INPUT, "")
        assert "already exists, and is not a part of a generated package" in done.stderr
        assert (out / name).read_text(encoding="utf-8") == text
    assert {path.name for path in out.iterdir()} == {"notes.txt", "messages.py"}


def test_generate_rejects_file_as_output_directory(tmp_path: Path) -> None:
    out = tmp_path / "elected"
    out.write_text("mine", encoding="utf-8")
    done = run(RAFT, "--out", str(out))
    assert done.returncode == BAD_INPUT
    assert "is not a directory" in done.stderr
    assert out.read_text(encoding="utf-8") == "mine"


@pytest.mark.skipif(not hasattr(os, "geteuid") or os.geteuid() == 0, reason="whoever may write anywhere is not refused")
def test_generate_into_read_only_directory_leaves_nothing(tmp_path: Path) -> None:
    tmp_path.chmod(0o500)
    try:
        done = run(RAFT, "--out", str(tmp_path / "elected"))
    finally:
        tmp_path.chmod(0o700)
    assert done.returncode == BAD_INPUT
    assert list(tmp_path.iterdir()) == []


def test_generate_reports_unsupported_construct(tmp_path: Path) -> None:
    spec = tmp_path / "twice.elect"
    spec.write_text(
        "protocol p\nprocess node:\n    b: bool = false\nmessage one_two()\nmessage OneTwo()\n"
        "action a:\n    broadcast one_two()\n    broadcast OneTwo()\non one_two() from n:\n    b := true\n"
        "on OneTwo() from n:\n    b := false\nnetwork: loss\ncheck small: 2 nodes, channel <= 1\n",
        encoding="utf-8",
    )
    done = run(str(spec), "--out", str(tmp_path / "elected"))
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")
    assert "code generation does not support messages `one_two` and `OneTwo`" in done.stderr
    assert not (tmp_path / "elected").exists()


def test_generate_reports_spec_error(tmp_path: Path) -> None:
    spec = tmp_path / "wrong.elect"
    spec.write_text("protocol p\nprocess node:\n    b: bool = 3\n", encoding="utf-8")
    done = run(str(spec), "--out", str(tmp_path / "elected"))
    assert done.returncode == BAD_INPUT
    assert done.stderr
    assert not (tmp_path / "elected").exists()


def test_old_package_is_restored_when_replacement_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    out = tmp_path / "elected"
    out.mkdir()
    (out / "messages.py").write_text("# by Oneleader\n", encoding="utf-8")
    rename = Path.rename

    def failing(self: Path, target: Path) -> Path:
        if Path(target) == out and ".before" not in self.name:
            raise OSError(28, "No space left on device")
        return rename(self, target)

    monkeypatch.setattr(Path, "rename", failing)
    with pytest.raises(Exit):
        run_here(GenerateOptions(spec=ROOT / RAFT, out=out, quiet=True))
    assert [path.name for path in tmp_path.iterdir()] == ["elected"]
    assert (out / "messages.py").read_text(encoding="utf-8") == "# by Oneleader\n"


@pytest.mark.parametrize("command", ["generate", "bundle", "simulate", "demo"])
def test_generate_without_jinja2_prints_install_hint(command: str, tmp_path: Path) -> None:
    (tmp_path / "jinja2.py").write_text('raise ModuleNotFoundError("No module named \'jinja2\'", name="jinja2")\n')
    environment = {**os.environ, "PYTHONPATH": f"{tmp_path}{os.pathsep}{PYTHONPATH}"}
    out = ["--out", str(tmp_path / "made")] if command in ("generate", "bundle") else []
    line = cli_command(command, str(RAFT), *out)
    done = subprocess.run(line, capture_output=True, text=True, timeout=60, cwd=ROOT, env=environment, check=False)
    assert done.returncode == 3
    assert done.stdout == ""
    assert done.stderr.startswith("oneleader: jinja2 is not installed. Install Oneleader again")
    assert not (tmp_path / "made").exists()


def test_spec_that_misses_an_obligation_is_generated_without_the_guarantee(tmp_path: Path) -> None:
    text = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")
    text = text.partition("check full:")[0]  # The larger clusters only take time.
    (tmp_path / "mine.elect").write_text(text.replace(" if t >= term:", ":"), encoding="utf-8")
    done = run(str(tmp_path / "mine.elect"), "--out", str(tmp_path / "elector"), "--quiet")
    assert done.returncode == DONE
    assert "more than one leader at a time" in done.stderr
    assert 'unmet="a node that acknowledges `heartbeat`' in (tmp_path / "elector" / "node.py").read_text()
