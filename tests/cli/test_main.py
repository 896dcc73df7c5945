"""The command line itself: its help, shipped specs by name, and completion."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.cli.checking.check import REDUCTIONS
from oneleader.cli.main import COMMANDS, app, main
from oneleader.cli.options import checking
from oneleader.cli.options.groups import COMMON_FLAGS
from oneleader.modelcheck.search.options import EngineKind
from oneleader.spec.builtin import list_builtin_specs
from tests.paths import PYTHONPATH
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("command", COMMANDS)
def test_help_examples_parse(command: str) -> None:
    done = run_cli(command, "--help")
    assert done.returncode == 0
    _, _, examples = done.stdout.partition("\n  Examples:\n")
    lines = re.findall(r"^    (oneleader .*?)(?: > .*)?$", examples, re.MULTILINE)
    assert lines, done.stdout
    for line in lines:
        _, name, *arguments = shlex.split(line)
        with app.commands[name].make_context(name, arguments):
            pass  # which ends the program where it cannot be parsed


def test_cli_choices_cover_all_engines_and_reductions() -> None:
    assert set(checking.ENGINES) == {engine.value for engine in EngineKind}
    assert set(checking.REDUCTIONS) == set(REDUCTIONS)


def test_builtin_specs_are_listed_shown_and_copied(tmp_path: Path) -> None:
    listed = run_cli("specs").stdout
    assert all(re.search(rf"^  {name} +\S", listed, re.MULTILINE) for name in list_builtin_specs())
    text = list_builtin_specs()["raft"].read_text(encoding="utf-8")
    assert run_cli("specs", "raft").stdout == text
    copy = tmp_path / "my.elect"
    assert run_cli("specs", "raft", "--copy", str(copy)).returncode == 0
    assert copy.read_text(encoding="utf-8") == text
    again = run_cli("specs", "ring", "--copy", str(copy))
    assert (again.returncode, copy.read_text(encoding="utf-8")) == (2, text)
    assert "already exists" in again.stderr
    assert run_cli("specs", "--copy", str(copy)).returncode == 2


def test_spec_name_prefers_file_over_builtin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("raft").mkdir()  # such as `generate --out raft` makes
    assert "\nprotocol raft\n" in run_cli("show", "raft").stdout
    Path("raft").rmdir()
    Path("raft").write_text("protocol mine\n", encoding="utf-8")
    assert run_cli("show", "raft").stdout == "protocol mine\n"


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("rafft", "rafft: No such file or directory; did you mean the built-in spec `raft`?"),
        ("spec/protocols/raft.elect", "did you mean the built-in spec `raft`?"),
        ("nowhere.elect", "nowhere.elect: No such file or directory\n"),
    ],
)
@pytest.mark.parametrize("command", ["check", "show"])
def test_unknown_spec_name_suggests_close_matches(
    command: str, name: str, said: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    done = run_cli(command, name)
    assert (done.returncode, done.stdout) == (2, "")
    assert said in done.stderr


@pytest.mark.parametrize("command", ["check", "show", "fmt"])
def test_missing_file_extension_is_suggested(command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("lighthouse.elect").touch()
    said = "did you mean `lighthouse.elect`?\n"
    assert run_cli(command, "lighthouse").stderr == f"oneleader: lighthouse: No such file or directory; {said}"
    Path("lighthouse").mkdir()  # such as `generate --out lighthouse` makes
    assert run_cli(command, "lighthouse").stderr == f"oneleader: lighthouse: Is a directory; {said}"


@pytest.mark.parametrize(
    ("words", "completed"),
    [
        ("oneleader che", ["check"]),
        ("oneleader check vote_f", ["vote_forgotten"]),
        ("oneleader check raft --engine n", ["native"]),
        ("oneleader check raft --check q", ["quick"]),
    ],
)
def test_shell_completion_lists_candidates(words: str, completed: list[str]) -> None:
    environment = {
        **os.environ,
        "PYTHONPATH": PYTHONPATH,
        "_ONELEADER_COMPLETE": "bash_complete",
        "COMP_WORDS": words,
        "COMP_CWORD": str(len(words.split()) - 1),
    }
    program = "import sys; sys.argv[0] = 'oneleader'; from oneleader.cli.main import main; main()"
    done = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True, check=True)
    assert [line.partition(",")[2] for line in done.stdout.splitlines() if line.startswith("plain,")] == completed


@pytest.mark.skipif(shutil.which("bash") is None, reason="there is no bash")
def test_bash_completes_names_and_files(tmp_path: Path) -> None:
    program = tmp_path / "oneleader"
    program.write_text("#!/bin/sh\nprintf 'plain,raft\\nfile,ra\\n'\n", encoding="utf-8")
    program.chmod(0o755)
    (tmp_path / "railway line.elect").touch()
    words = f"COMP_WORDS=(oneleader check ra) COMP_CWORD=2\n_oneleader_completion {shlex.quote(str(program))}\n"
    script = f"{run_cli('completion', 'bash').stdout}\n{words}printf '%s\\n' \"${{COMPREPLY[@]}}\"\n"
    done = subprocess.run(["bash", "--norc", "-c", script], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stdout.splitlines() == ["raft", "railway line.elect"]


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_command_prints_script(shell: str) -> None:
    done = run_cli("completion", shell)
    assert done.returncode == 0
    assert "_ONELEADER_COMPLETE" in done.stdout


def test_internal_error_exits_with_3(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """Python ends with status 1 then, which means a violation."""
    monkeypatch.setattr(app, "main", lambda **_: 1 // 0)
    with pytest.raises(SystemExit) as ended:
        main()
    assert ended.value.code == 3
    assert "ZeroDivisionError" in capsys.readouterr().err


def test_check_import_does_not_load_liveness_dependencies() -> None:
    """SciPy and its like take as long to be imported as most checks take."""
    slow_modules = {"numpy", "scipy", "networkx", "msgspec", "concurrent.futures"}
    asked = f"import sys, oneleader.cli.checking.check; print({slow_modules} & set(sys.modules))"
    done = subprocess.run([sys.executable, "-c", asked], capture_output=True, text=True, check=True)
    assert done.stdout == "set()\n"


@pytest.mark.parametrize(
    ("command", "wrong", "right"),
    [("check", "--sizes", "--nodes"), ("prove", "--within", "--nodes"), ("compare", "--sizes", "--nodes")],
)
def test_wrong_size_option_suggests_the_size_option_of_the_command(command: str, wrong: str, right: str) -> None:
    result = run_cli(command, "raft", wrong, "3")
    assert result.returncode == 2
    assert re.findall(r"--\w+", result.stderr.partition("Error:")[2]) == [wrong, right]


INTERRUPT_IMPORT = """
import signal, sys
sys.addaudithook(lambda event, args: event == "import" and args[0] == "click" and signal.default_int_handler(2, None))
from oneleader.__main__ import main
main()
"""


def test_interrupt_during_imports_prints_no_traceback():
    result = subprocess.run([sys.executable, "-c", INTERRUPT_IMPORT], capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (130, "")


def test_interrupt_during_the_import_of_a_command_says_that_it_has_not_started(tmp_path):
    program = INTERRUPT_IMPORT.replace('"click"', '"oneleader.api.generating"')
    command = [sys.executable, "-c", program, "generate", "raft", "--out", tmp_path / "node"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr.strip()) == (130, "oneleader: interrupted before `generate` started")


@pytest.mark.parametrize("command", COMMON_FLAGS)
def test_help_starts_with_the_common_options_and_an_example(command):
    start, _, rest = run_cli(command, "-h").stdout.partition("Examples:")
    assert set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", start.partition("options:")[2], re.MULTILINE)) == set(
        COMMON_FLAGS[command].split()
    )
    assert start.count("\n") <= 36 and "--jobs" in rest
