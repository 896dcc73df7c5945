"""How the command of an emitted package ends where no node can run, and what it calls itself."""

import logging
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader import __version__
from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.main import BAD_CONFIG, FAILED, main
from tests.paths import ROOT

pytestmark = pytest.mark.slow


def ends(folder: Path, text: str, node1: str = "127.0.0.1:0") -> int:
    """With which status a node does."""
    path = folder / "node.toml"
    members = f'[members]\nnode1 = "{node1}"\nnode2 = "127.0.0.2:1"\nnode3 = "127.0.0.3:1"\n'
    path.write_text(f'cluster = "test"\nnode = "node1"\nstate = "{folder}/state"\n{text}\n{members}', encoding="utf-8")
    return main({"node": PROCESS}, [str(path)])


@pytest.fixture
def taken() -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as held:
        yield f"127.0.0.1:{held.getsockname()[1]}"


def test_port_in_use_exits_with_clear_error(tmp_path: Path, taken: str, caplog: pytest.LogCaptureFixture) -> None:
    assert ends(tmp_path, "", taken) == FAILED
    assert f"cannot listen on {taken}" in caplog.text
    caplog.clear()
    assert ends(tmp_path, f'http = "{taken}"') == FAILED
    assert f"cannot serve HTTP at {taken}" in caplog.text
    assert "Traceback" not in caplog.text


@pytest.mark.parametrize("host", ["a..b", f"{'x' * 64}.example"])
def test_invalid_host_exits_with_clear_error(host: str, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert ends(tmp_path, "", f"{host}:7000") == FAILED
    assert f"cannot listen on {host}:7000" in caplog.text
    caplog.clear()
    assert ends(tmp_path, f'http = "{host}:8000"') == FAILED
    assert f"cannot serve HTTP at {host}:8000" in caplog.text


def test_configuration_errors_exit_with_bad_config_status(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    (tmp_path / "state").write_bytes(b"x")
    assert ends(tmp_path, "") == BAD_CONFIG
    assert "is not a node's state file" in caplog.text
    (tmp_path / "state").unlink()
    caplog.clear()
    assert ends(tmp_path, "", "0.0.0.0:0") == BAD_CONFIG
    (record,) = (one for one in caplog.records if one.levelno == logging.CRITICAL)
    assert "set [tls], listen on 127.0.0.1, or set insecure = true" in record.getMessage()


def test_missing_state_or_trace_directory_is_reported(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    path = tmp_path / "node.toml"
    path.write_text('cluster = "test"\nnode = "node1"\nstate = "/no/such/state"\n[members]\nnode1 = "127.0.0.1:0"\n')
    assert main({"node": PROCESS}, [str(path)]) == FAILED
    assert "The directory /no/such for the node's state does not exist" in caplog.text
    assert ends(tmp_path, 'trace = "/no/such/trace"') == FAILED
    assert "/no/such/trace" in caplog.text


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="there is no /dev/full")
def test_unwritable_trace_file_is_reported(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert ends(tmp_path, 'trace = "/dev/full"') == FAILED
    assert "cannot write the trace /dev/full: No space left on device" in caplog.text


def run(*line: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(line, cwd=ROOT, capture_output=True, text=True, timeout=60, check=False)


@pytest.mark.exhaustive_cases("command0-python -m oneleader.generated.raft")
@pytest.mark.parametrize(
    ("command", "called"),
    [
        (["-m", "oneleader.generated.raft"], "python -m oneleader.generated.raft"),
        (["{folder}/raft-election"], "raft-election"),
    ],
)
def test_errors_use_invoked_program_name(command: list[str], called: str, tmp_path: Path) -> None:
    (tmp_path / "raft-election").write_text(
        f"import sys\nsys.path.insert(0, {str(ROOT)!r})\n"
        "from oneleader.generated.raft.__main__ import run\nsys.exit(run())\n"
    )
    line = [sys.executable, *(one.format(folder=tmp_path) for one in command)]
    done = run(*line, "--help")
    assert done.stdout.startswith(f"usage: {called} ")
    done = run(*line, "none.toml")
    assert (done.returncode, done.stderr) == (BAD_CONFIG, f"{called}: none.toml: No such file or directory\n")


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGINT])
def test_node_logs_stop_signal_and_exits_cleanly(how: signal.Signals, tmp_path: Path) -> None:
    members = "".join(f'node{n} = "127.0.0.{n}:{0 if n == 1 else 1}"\n' for n in (1, 2, 3))
    path = tmp_path / "node.toml"
    path.write_text(f'cluster = "test"\nnode = "node1"\nstate = "{tmp_path}/state"\n[members]\n{members}')
    line = (sys.executable, "-m", "oneleader.generated.raft", str(path))
    with subprocess.Popen(line, cwd=ROOT, stderr=subprocess.PIPE, text=True) as node:
        assert node.stderr is not None
        assert "node1 of cluster test is listening on" in node.stderr.readline()
        node.send_signal(how)
        assert f"node1 is stopping on {how.name}\n" in node.stderr.read()
    assert node.returncode == 0


def test_check_option_rejects_what_startup_rejects(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    path = tmp_path / "node.toml"

    def checked(more: str, address: str = "127.0.0.1:0") -> int:
        path.write_text(
            f'cluster = "test"\nnode = "node1"\nstate = "{tmp_path}/state"\n{more}\n[members]\nnode1 = "{address}"\n'
        )
        return main({"node": PROCESS}, ["--check", str(path)])

    assert checked("") == 0
    assert checked("", "0.0.0.0:7000") == BAD_CONFIG
    assert "set [tls], listen on 127.0.0.1, or set insecure = true" in caplog.text
    assert checked("insecure = true", "0.0.0.0:7000") == 0
    assert checked("", "no.such.host.invalid:7000") == FAILED
    tls = f'tls = {{ certificate = "{path}", key = "{path}", authority = "{path}" }}'
    assert checked(tls) == BAD_CONFIG
    assert not (tmp_path / "state").exists()


def test_version_option_reports_spec_and_runtime() -> None:
    done = run(sys.executable, "-m", "oneleader.generated.raft", "--version")
    assert done.stdout == f"raft, spec {PROCESS.spec_sha256[:12]}, runtime {__version__}\n"


SIGNALLED_WHILE_STARTING = """
import os, signal, sys
from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli import main

load = main.load_settings
main.load_settings = lambda *given: os.kill(os.getpid(), signal.{name}) or load(*given)
sys.exit(main.main({{"node": PROCESS}}))
"""


@pytest.mark.parametrize(("how", "runs_command"), [(signal.SIGHUP, False), (signal.SIGUSR1, True)])
def test_signal_during_startup_does_not_stop_the_node(how: signal.Signals, runs_command: bool, tmp_path: Path) -> None:
    members = "".join(f'node{n} = "127.0.0.{n}:{0 if n == 1 else 1}"\n' for n in (1, 2, 3))
    path = tmp_path / "node.toml"
    path.write_text(f'cluster = "test"\nnode = "node1"\nstate = "{tmp_path}/state"\n[members]\n{members}')
    arguments = ("run", str(path), "--", "true") if runs_command else (str(path),)
    line = (sys.executable, "-c", SIGNALLED_WHILE_STARTING.format(name=how.name), *arguments)
    with subprocess.Popen(line, cwd=ROOT, stderr=subprocess.PIPE, text=True) as node:
        assert node.stderr is not None
        try:
            assert any("is listening on" in logged for logged in node.stderr)
        finally:
            node.kill()


@pytest.mark.parametrize(("first", "blamed"), [("status", "`status`"), ("node.toml", "other.toml")])
def test_unknown_subcommand_is_blamed_instead_of_its_configuration(
    first: str, blamed: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("node.toml").touch()
    with pytest.raises(SystemExit) as ended:
        main({"node": PROCESS}, [first, "other.toml"])
    assert ended.value.code == BAD_CONFIG
    assert blamed in capsys.readouterr().err
