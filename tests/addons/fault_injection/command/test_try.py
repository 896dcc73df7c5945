"""`oneleader try` with real processes: an elector that is right comes out clean, and one that is wrong is caught."""

import json
import os
import shlex
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import jsonschema
import pytest

from bench.support.servers import RedisServer
from tests.addons.fault_injection.command.try_support import ELECTORS
from tests.docs.schemas import build_exact_schema
from tests.paths import ROOT
from tests.support.commands import cli_command, run_cli
from tests.support.processes import process_state
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

WRONG = f"exec {shlex.quote(sys.executable)} {shlex.quote(str(ELECTORS / 'wrong.py'))}"
SCHEMA = build_exact_schema("try")


def start_command(*arguments: str, folder: Path, server: str = "kubernetes") -> subprocess.Popen[str]:
    """The command, with a folder of its own for temporary files."""
    return subprocess.Popen(
        cli_command("try", server, *arguments),
        env={**os.environ, "PYTHONPATH": str(ROOT), "TMPDIR": str(folder), "PYTHONUTF8": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_try_passes_correct_elector(tmp_path: Path) -> None:
    command = start_command(
        "--schedule", "busy", "--json", "--", sys.executable, str(ELECTORS / "right.py"), folder=tmp_path
    )
    printed, problems = command.communicate(timeout=200)
    assert command.returncode == 0, printed + problems
    found = json.loads(printed)
    jsonschema.validate(found, SCHEMA)
    assert found["tried"][0]["two_at_once"] == []
    assert found["tried"][0]["work"] and not found["tried"][0]["nobody_at_the_end"]
    assert list(tmp_path.iterdir()) == []


def test_try_catches_faulty_elector(tmp_path: Path) -> None:
    command = start_command(
        *("--schedule", "cut-off", "--work-pattern", "^at work$", "--", sys.executable, str(ELECTORS / "wrong.py")),
        folder=tmp_path,
    )
    printed, problems = command.communicate(timeout=200)
    assert command.returncode == 1, printed + problems
    assert "SPLIT BRAIN" in printed
    assert "it was still going on when the test stopped" in printed
    assert "reproduce with: oneleader try kubernetes --schedule cut-off --work-pattern '^at work$' -- " in printed
    assert "without process pauses: 1 of 1 failed: cut-off" in printed


@pytest.fixture
def redis(tmp_path: Path) -> Iterator[str]:
    (tmp_path / "redis").mkdir()
    server = RedisServer(tmp_path / "redis")
    server.start()
    yield f"tcp://{server.hosts}"
    server.kill()


@pytest.mark.external("redis")
def test_correct_elector_steps_down_when_cut_off_from_real_server(redis: str, tmp_path: Path) -> None:
    lock = "redis://{server}/job"
    options = ("--schedule", "cut-off@0-2", "--lease", "2s", "--json")
    command = start_command(
        *options, "--", sys.executable, str(ELECTORS / "right.py"), lock, folder=tmp_path, server=redis
    )
    printed, problems = command.communicate(timeout=200)
    assert command.returncode == 0, printed + problems
    found = json.loads(printed)
    jsonschema.validate(found, SCHEMA)
    (one,) = found["tried"]
    assert one["two_at_once"] == [] and one["strikes"][0]["what"] == "cut-off"
    assert {work["copy"] for work in one["work"]} == {1, 2}


@pytest.mark.parametrize(("number", "status"), [(signal.SIGINT, 130), (signal.SIGTERM, 143)])
def test_try_cleans_up_on_interrupt(number: signal.Signals, status: int, tmp_path: Path) -> None:
    pids = tmp_path / "pids"
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    script = f"echo $$ >> {pids}; sleep 1000 & echo $! >> {pids}; wait"
    command = start_command("--schedule", "calm", "--", "sh", "-c", script, folder=temporary)
    while not pids.exists() or len(pids.read_text().split()) < 4:
        assert command.poll() is None
        time.sleep(0.05)
    command.send_signal(number)
    command.communicate(timeout=100)
    assert command.returncode == status
    assert list(temporary.iterdir()) == []
    for pid in map(int, pids.read_text().split()):
        eventually(lambda pid=pid: process_state(pid) in ("", "Z"), f"process {pid} to exit")


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ([], "missing command"),
        (["--", "no-such-program"], "no-such-program: command not found"),
        (["--schedule", "storm", "--", "true"], "unknown scenario 'storm'; expected calm, "),
        (["--copies", "1", "--", "true"], "--copies: expected 2 to 9, got 1"),
        (["--work-pattern", "(", "--", "true"], "--work-pattern: "),
        (["--wait", "long", "--", "true"], "--wait: invalid duration 'long'"),
        (["--schedule", "calm", "--", "sh", "-c", "echo no config"], "exited 5 times, and no copy started working"),
        (
            ["--schedule", "calm", "--wait", "1s", "--", "sleep", "9"],
            "check that the program reads the server's address from KUBECONFIG",
        ),
    ],
)
def test_try_rejects_invalid_options(arguments: list[str], said: str) -> None:
    result = run_cli("try", "kubernetes", *arguments)
    assert result.returncode == 2
    assert said in result.output


@pytest.mark.parametrize(
    ("server", "arguments", "said"),
    [
        ("etcd", [], "expected `kubernetes` or the address of your own server"),
        ("tcp://127.0.0.1", [], "expected `kubernetes` or the address of your own server"),
        ("tcp://127.0.0.1:99999", [], "expected `kubernetes` or the address of your own server"),
        ("tcp://127.0.0.1:1", ["--lease", "0s"], "--lease: expected a duration greater than 0, got 0s"),
        ("tcp://127.0.0.1:1", ["--lease", "1s", "--jobs", "2"], "--jobs must be 1 with your own server"),
        ("tcp://127.0.0.1:1", ["--lease", "1s", "--schedule", "busy"], "unknown scenario 'busy'; expected calm, "),
        ("tcp://127.0.0.1:1", ["--lease", "1s", "--schedule", "busy@0-1"], "unknown fault 'busy'; expected late-"),
        ("kubernetes", ["--lease", "1s"], "the duration is read from the Lease"),
        ("kubernetes", ["--spec", "etcd_election"], "--spec applies only to your own server"),
        ("tcp://127.0.0.1:1", ["--lease", "1s", "--spec", "raft"], "raft does not model a lease"),
        ("kubernetes", ["--random", "0"], "--random: expected 1 or more, got 0"),
    ],
)
def test_try_rejects_invalid_server_options(server: str, arguments: list[str], said: str) -> None:
    result = run_cli("try", server, *arguments, "--", "true")
    assert result.returncode == 2
    assert said in result.output


CALLS = """
import os, socket, time, urllib.request
host, port = os.environ["ONELEADER_SERVER"].split(":")
connection = socket.create_connection((host, int(port)))
while True:
    urllib.request.urlopen(os.environ["ONELEADER_WORK_URL"])
    time.sleep(0.05)
"""


def test_try_detects_split_brain_from_work_calls() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"tcp://127.0.0.1:{server.getsockname()[1]}"
        command = ["--lease", "2s", "--schedule", "calm", "--", sys.executable, "-c", CALLS]
        result = run_cli("try", address, *command)
    assert result.returncode == 1
    assert "SPLIT BRAIN" in result.output


def test_try_asks_for_lease_when_undetectable() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"tcp://127.0.0.1:{server.getsockname()[1]}"
        result = run_cli("try", address, "--schedule", "calm", "--", sys.executable, "-c", CALLS)
    assert result.returncode == 2
    assert "cannot detect the lease duration from the program's requests; pass --lease" in result.output


def test_try_reports_unreachable_server() -> None:
    with socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{nobody.getsockname()[1]}"
        connect = "import os, socket, time; h, p = os.environ['ONELEADER_SERVER'].split(':')\n"
        connect += "socket.create_connection((h, int(p))); time.sleep(9)"
        arguments = ["--lease", "1s", "--schedule", "calm", "--", sys.executable, "-c", connect]
        result = run_cli("try", f"tcp://{address}", *arguments)
    assert result.returncode == 2
    assert f"cannot reach {address}: " in result.output


def test_try_lists_scenarios_with_sources() -> None:
    result = run_cli("try", "kubernetes", "--list")
    assert result.returncode == 0
    assert len([line for line in result.output.splitlines() if not line.startswith(" ")]) == 13
    assert "TERM signal to process 1" in result.output
    both = run_cli("try", "--list")
    assert both.returncode == 0
    assert result.output in both.output and "Scenarios for your own server" in both.output
