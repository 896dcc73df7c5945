"""`oneleader run` ends every descendant of its command, and otherwise leaves the command as it would be without it."""

import contextlib
import os
import pty
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from oneleader import Lock, Once
from oneleader.runtime.hosting.supervision import guardian
from oneleader.runtime.hosting.supervision.process_tree import Command, Ending, ProcessTree
from tests.locks.stores_support import ENVIRONMENT, start_python
from tests.support.commands import run_cli
from tests.support.waiting import eventually

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="other systems cannot find every descendant"),
]
RUN = ("-m", "oneleader", "run")
WRAPPERS = {
    "timeout": "timeout 600 {}; true",
    "session": "setsid -w {}; true",
    "daemon": "(setsid {} &); sleep 600",
    "user": "setpriv --reuid=70001 {}; true" if os.getuid() == 0 else "{}; true",
}
STUBBORN = """sh -c 'trap "" TERM; echo $$; exec sleep 600'"""


def exists(pid: int) -> bool:
    return Path(f"/proc/{pid}").exists()


@contextlib.contextmanager
def start_tree(script: str, grace: float, directory: Path, **options: float) -> Iterator[tuple[ProcessTree, int]]:
    """Run a script that prints a process ID, and yield that."""
    os.mkfifo(output := directory / "output")
    command = Command(("sh", "-c", f"exec > {output}; {script}"), grace)
    with contextlib.closing(ProcessTree(command, {}, **options)) as tree, output.open() as lines:
        yield tree, int(lines.readline())


@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_stop_kills_every_descendant(wrapper: str, tmp_path: Path) -> None:
    with start_tree(WRAPPERS[wrapper].format(STUBBORN), 0.05, tmp_path) as (tree, pid):
        tree.stop()
        assert eventually(tree.poll).was_stopped and not exists(pid)


@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_descendants_die_with_the_supervisor(wrapper: str, tmp_path: Path) -> None:
    with start_tree(WRAPPERS[wrapper].format(STUBBORN), 600, tmp_path) as (tree, pid):
        tree.close()
        assert eventually(lambda: not exists(pid))


def test_descendants_die_with_the_guardian(tmp_path: Path) -> None:
    with start_tree(f"echo $PPID > {tmp_path}/guardian; setsid -w {STUBBORN}; true", 600, tmp_path) as (tree, pid):
        os.kill(int((tmp_path / "guardian").read_text()), signal.SIGKILL)
        assert eventually(tree.poll) == Ending(-signal.SIGKILL, False) and not exists(pid)


@pytest.mark.parametrize("cause", ["stop", "signal", "exit"])
def test_descendant_gets_the_grace_period_after_its_wrapper_has_ended(cause: str, tmp_path: Path) -> None:
    worker = f"trap 'sleep 0.2; echo > {tmp_path}/cleaned; exit' TERM; echo $PPID; while :; do sleep 0.01; done"
    with start_tree(f"setsid sh -c {shlex.quote(worker)} & wait", 600, tmp_path) as (tree, wrapper):
        {"stop": tree.stop, "signal": lambda: tree.forward(15), "exit": lambda: os.kill(wrapper, 15)}[cause]()
        assert eventually(tree.poll) == Ending(-signal.SIGTERM, cause == "stop")
    assert (tmp_path / "cleaned").exists()


@pytest.mark.parametrize("is_stopped", [False, True])
def test_slow_guardian_follows_the_latest_deadline(tmp_path: Path, is_stopped: bool) -> None:
    ready, started = tmp_path / "ready", tmp_path / "started"
    script = (
        f"import os, runpy, time\nwhile not os.path.exists({str(ready)!r}): time.sleep(0.01)\n"
        f"runpy.run_path({guardian.__file__!r}, run_name='__main__')\n"
    )
    command = Command(("touch", str(started)), 600, guardian_source=script.encode())
    with contextlib.closing(ProcessTree(command, {}, time.monotonic())) as tree:
        tree.extend(time.monotonic() + 600)
        if is_stopped:
            tree.stop()
        ready.touch()
        assert (eventually(tree.poll).was_stopped, started.exists()) == (is_stopped, not is_stopped)


def test_stopped_descendant_gets_the_grace_period(tmp_path: Path) -> None:
    with start_tree("trap 'exit 7' TERM; echo $$; kill -STOP $$; exit 1", 600, tmp_path) as (tree, pid):
        eventually(lambda: ") T " in Path(f"/proc/{pid}/stat").read_text())
        tree.stop()
        assert eventually(tree.poll) == Ending(7, True)


def test_command_ends_with_the_lease_of_a_paused_supervisor(file_url: str) -> None:
    with start_python(*RUN, file_url, "--name", "a", "--ttl", "2s", "--", "sh", "-c", STUBBORN) as process:
        pid = int(process.stdout.readline())
        process.send_signal(signal.SIGSTOP)
        assert eventually(lambda: not exists(pid))


def test_command_inherits_dispositions_mask_and_descriptors(file_url: str) -> None:
    def observe(*prefix: str) -> str:
        command = shlex.join((*prefix, "grep", "-h", "^Sig[IB]\\|^open", "/proc/self/status", "/dev/fd/7"))
        script = f"trap '' HUP INT USR1; echo open | env --block-signal=USR2 {command} 7<&0"
        return subprocess.check_output(["sh", "-c", script], env=ENVIRONMENT, text=True)

    assert observe(sys.executable, *RUN, file_url, "--name", "a", "--") == observe()


COUNT_INTERRUPTS = """
import os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
with open("/dev/tty") as terminal:
    print("foreground", os.tcgetpgrp(0) == os.getpgrp(), terminal.readline())
print("count", len([signal.sigwait([signal.SIGINT]), *iter(lambda: signal.sigtimedwait([signal.SIGINT], 0.5), None)]))
"""


@pytest.mark.parametrize("sender", ["keyboard", "kill"])
def test_command_has_the_terminal_and_gets_one_interrupt(file_url: str, sender: str) -> None:
    def read_line(word: bytes) -> bytes:
        return next(line for line in iter(terminal.readline, b"") if word in line).partition(word)[2].strip()

    primary, secondary = pty.openpty()
    command = (
        "setsid",
        "--ctty",
        "env",
        "--default-signal",
        sys.executable,
        *RUN,
        file_url,
        "--name",
        "a",
        "--",
        sys.executable,
    )
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), secondary)
    with (
        subprocess.Popen((*command, "-c", COUNT_INTERRUPTS), env=ENVIRONMENT, **streams) as process,
        os.fdopen(primary, "r+b", buffering=0) as terminal,
    ):
        os.close(secondary)
        terminal.write(b"typed\n")
        assert read_line(b"foreground") == b"True typed"
        terminal.write(b"\x03") if sender == "keyboard" else process.send_signal(signal.SIGINT)
        assert (read_line(b"count"), process.wait()) == (b"1", 0)


@pytest.mark.parametrize(("mode", "text", "status"), [(0o755, "exit 5", 5), (0o755, "kill $$", 143), (0o644, "", 126)])
def test_exit_status_is_that_of_a_shell(file_url: str, tmp_path: Path, mode: int, text: str, status: int) -> None:
    (tmp_path / "script").write_text(text)
    (tmp_path / "script").chmod(mode)
    assert run_cli("run", file_url, "--name", "a", "--", "./script", cwd=tmp_path).returncode == status


@pytest.mark.parametrize("timeout", ["0", "50ms"])
def test_timeout_exits_with_status_75(file_url: str, timeout: str) -> None:
    holder = Lock(file_url, "a")
    with ThreadPoolExecutor(1) as thread:
        thread.submit(holder.__enter__).result()
        assert run_cli("run", file_url, "--name", "a", "--timeout", timeout, "--", "true").returncode == 75
        thread.submit(holder.__exit__, None, None, None).result()


def test_skip_if_running_skips_the_command(file_url: str) -> None:
    arguments = "run", file_url, "--name", "a", "--once-per", "day", "--timezone", "Asia/Tokyo", "--skip-if-running"
    with Once(file_url, "a", per="270000h", skip_if_running=True):
        assert run_cli(*arguments, "--", "false").returncode == 0
    assert run_cli(*arguments, "--", "false").returncode == 1
