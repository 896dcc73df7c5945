"""`oneleader run URL -- COMMAND`."""

import contextlib
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader import Lock
from tests.locks.stores_support import start_python
from tests.support.commands import run_cli
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

RUN = ("-m", "oneleader", "run")
LONG_SLOT = ("--once-per", "270000h")
"""A slot that does not end during a test."""


def append(text: str, status: int = 0) -> tuple[str, ...]:
    return "--", "sh", "-c", f"echo {text} >> runs; exit {status}"


def test_command_gets_token_and_its_status_is_returned(file_url: str, first_token: int, tmp_path: Path) -> None:
    for arguments in ((file_url, "--name", "a b"), (f"{file_url}?lock=a+b",), (file_url, "--name", "a")):
        assert run_cli("run", *arguments, *append("$ONELEADER_TOKEN", 7), cwd=tmp_path).returncode == 7
    first, second, other = map(int, (tmp_path / "runs").read_text().split())
    assert first < second and other == first_token + 1


@pytest.mark.parametrize(("flags", "statuses"), [((), [7, 0, 0]), (("--at-least-once",), [7, 8, 0])])
def test_once_per_retries_only_if_asked(
    file_url: str, tmp_path: Path, flags: tuple[str, ...], statuses: list[int]
) -> None:
    def run(status: int) -> int:
        command = append("$ONELEADER_SLOT", status)
        return run_cli("run", file_url, "--name", "a", *LONG_SLOT, *flags, *command, cwd=tmp_path).returncode

    assert [run(7), run(8), run(0)] == statuses
    assert run(9) == 0
    assert (tmp_path / "runs").read_text().split() == ["2000-10-20T00:00:00+00:00"] * (3 if flags else 1)


@pytest.mark.parametrize(
    ("arguments", "named"),
    [
        ("URL", "missing command"),
        ("URL --node node1 -- true", "--node"),
        ("URL --at-least-once -- true", "--once-per"),
        ("URL --once-per 1 -- true", "--once-per"),
        ("URL --once-per 1h --timeout 1s -- true", "--timeout"),
        ("URL --once-per 1h --timezone Europe/Berlin -- true", "--timezone"),
        ("URL --once-per day --timezone Berlin -- true", "--timezone"),
        ("URL --tolerance 0s -- true", "--once-per"),
        ("URL --once-per 1h --tolerance 31min -- true", "--tolerance"),
        ("URL --skip-if-running -- true", "--once-per"),
        ("file:///dev/null/locks -- true", "Not a directory"),
        ("file:///dev/null/locks --once-per 1h -- true", "Not a directory"),
        ("URL --grace 5s -- true", "--ttl 25s"),
        ("URL?lock=a --name b -- true", "different locks"),
        ("etcd://127.0.0.1:1 --once-per 1h -- true", "etcd://"),
        ("node.toml --once-per 1h -- true", "--once-per"),
    ],
)
def test_bad_input_exits_with_status_2(file_url: str, tmp_path: Path, arguments: str, named: str) -> None:
    name = () if "--name" in arguments or "node.toml" in arguments else ("--name", "a")
    ended = run_cli("run", *name, *arguments.replace("URL", file_url).split(), cwd=tmp_path)
    assert ended.returncode == 2 and named in ended.stderr


@pytest.mark.parametrize("flags", [(), LONG_SLOT])
def test_name_is_required(file_url: str, tmp_path: Path, flags: tuple[str, ...]) -> None:
    ended = run_cli("run", file_url, *flags, "--", "true")
    assert ended.returncode == 2 and "--name is required" in ended.stderr
    assert not (tmp_path / "locks").exists()


def test_missing_program_does_not_use_up_the_slot(file_url: str, tmp_path: Path) -> None:
    assert run_cli("run", file_url, "--name", "a", *LONG_SLOT, "--", "./missing", cwd=tmp_path).returncode == 127
    assert not (tmp_path / "locks").exists()


def test_url_form_does_not_import_the_checker(file_url: str) -> None:
    program = "import atexit, sys, oneleader.cli.main as cli; atexit.register(lambda: print(*sys.modules)); cli.main()"
    with start_python("-c", program, "run", file_url, "--name", "a", "--", "true") as process:
        modules = set(process.stdout.read().split())
        assert process.wait() == 0
    assert "oneleader.locks.lock" in modules
    assert not modules & {"oneleader.modelcheck", "oneleader.codegen", "oneleader.api", "z3", "lark", "numpy"}


def test_sigterm_is_forwarded_and_releases_lock(file_url: str, first_token: int) -> None:
    script = "trap 'exit 7' TERM; echo started; sleep 600 & wait"
    with start_python(*RUN, file_url, "--name", "a", "--ttl", "1h", "--", "sh", "-c", script) as process:
        assert process.stdout.readline() == "started\n"
        process.terminate()
        assert process.wait() == 7
    with Lock(file_url, "a", ttl="1h", timeout=0) as lease:
        assert lease.token == first_token + 2


def test_command_is_stopped_on_loss_and_restarted_with_new_token(file_url: str) -> None:
    script = "trap '' TERM; echo $ONELEADER_TOKEN $$; exec sleep 600"
    with start_python(*RUN, file_url, "--name", "a", "--ttl", "2s", "--", "sh", "-c", script) as process:
        first_token, pid = map(int, process.stdout.readline().split())
        process.send_signal(signal.SIGSTOP)
        with Lock(file_url, "a") as lease:
            process.send_signal(signal.SIGCONT)
        assert first_token < lease.token < int(process.stdout.readline().split()[0])
        with pytest.raises(ProcessLookupError):
            os.kill(pid, 0)


@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not show which signals a process ignores")
@pytest.mark.parametrize(
    ("action", "status"), [("", None), ("trap - TERM; echo finishing; sleep 1000", 143)], ids=["ignored", "finishing"]
)
def test_sigterm_before_the_loss_prevents_a_restart_unless_ignored(
    file_url: str, action: str, status: int | None
) -> None:
    script = f"trap '{action}' TERM; trap 'echo resized' WINCH; echo started; while :; do sleep 0.05; done"
    with start_python(*RUN, file_url, "--name", "a", "--ttl", "3s", "--", "sh", "-c", script) as process:
        assert process.stdout.readline() == "started\n"
        process.terminate()
        if not action:
            process.send_signal(signal.SIGWINCH)
        assert process.stdout.readline() == ("finishing\n" if action else "resized\n")
        process.send_signal(signal.SIGSTOP)
        with Lock(file_url, "a"):
            process.send_signal(signal.SIGCONT)
        assert process.stdout.readline() == ("" if action else "started\n")
        assert status is None or process.wait() == status


def test_signal_after_the_loss_prevents_a_restart(file_url: str) -> None:
    script = "trap 'echo survived' INT; echo started; while :; do sleep 0.05; done"
    arguments = *RUN, file_url, "--name", "a", "--ttl", "3s", "--", "sh", "-c", script
    with start_python(*arguments, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
        assert process.stdout.readline() == "started\n"
        process.send_signal(signal.SIGSTOP)
        with Lock(file_url, "a"):
            process.send_signal(signal.SIGINT)
            process.send_signal(signal.SIGCONT)
        assert process.stdout.readline() == ""


def is_stopped(pid: int) -> bool:
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "T"


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize("is_lost", [False, True])
def test_command_is_suspended_with_its_supervisor(file_url: str, is_lost: bool) -> None:
    script = "trap 'echo resumed' CONT; sleep 600 & echo $$; wait; wait"
    arguments = file_url, "--name", "a", "--ttl", "2s" if is_lost else "1h", "--", "sh", "-c", script
    with start_python(*RUN, *arguments, process_group=0) as process:  # An orphaned group would ignore SIGTSTP.
        pid = int(process.stdout.readline())
        try:
            process.send_signal(signal.SIGTSTP)
            eventually(lambda: is_stopped(pid) and is_stopped(process.pid), "both processes to stop")
            with Lock(file_url, "a") if is_lost else contextlib.nullcontext():
                process.send_signal(signal.SIGCONT)
            line = process.stdout.readline().strip()
            assert line.isdecimal() if is_lost else line == "resumed"
        finally:
            process.terminate()
            process.send_signal(signal.SIGCONT)
            process.wait()


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_command_is_stopped_on_loss_while_the_log_is_blocked(file_url: str, tmp_path: Path) -> None:
    script = "echo $$; exec yes >&2"
    arguments = file_url, "--name", "a", "--ttl", "2s", "--", "sh", "-c", script
    with start_python(*RUN, *arguments, stderr=subprocess.PIPE) as process:
        pid = int(process.stdout.readline())
        (tmp_path / "locks").rename(tmp_path / "moved")
        assert eventually(lambda: not Path(f"/proc/{pid}").exists(), "the command to stop")
