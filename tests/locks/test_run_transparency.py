"""A command sees `oneleader run` as it sees `tini`, and a waiting `run` reacts to signals as `flock` does."""

import contextlib
import fcntl
import os
import re
import resource
import signal
import subprocess
import sys
import termios
from collections.abc import Container, Iterator, Sequence
from pathlib import Path

import pytest

from oneleader import Lock
from tests.paths import PYTHONPATH
from tests.support.commands import cli_command
from tests.support.processes import process_state
from tests.support.waiting import TIMEOUT_SECONDS, eventually

pytestmark = [
    pytest.mark.slow,
    pytest.mark.external("tini"),
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
]

SIGNALS = sorted(signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP})
LAST = max(SIGNALS)
"""Linux delivers pending signals in ascending order, so this one arrives after any other that was sent before it."""
EXCEPTIONS = {"waiting": {signal.SIGPIPE: "ignored", signal.SIGXFSZ: "ignored"}, "running": {}}
"""Python ignores these at startup, so `run` cannot know whether they should end it."""
ENVIRONMENTS = {
    "empty": {},
    "C locale": {b"LC_CTYPE": b"C", b"LANG": b"C"},
    "missing locale": {b"LANG": b"xx_XX.ISO-8859-1", b"PYTHONUTF8": b"0", b"PYTHONCOERCECLOCALE": b"0"},
    "odd values": {b"LC_CTYPE": b"C.UTF-8", b"a b.c": b"\xff\xc3\xa9\n=", b"EMPTY": b""},
}
REPORTER = f"""
import os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
(asked, ask), (answered, answer) = os.pipe(), os.pipe()
if os.fork() == 0:
    os.close(ask)
    while os.read(asked, 1):
        os.write(answer, b"%d" % len(signal.sigpending()))
    os._exit(0)
print("ready", flush=True)
while True:
    received = [signal.sigwaitinfo([{LAST}]).si_signo]
    received += [info.si_signo for info in iter(lambda: signal.sigtimedwait(signal.valid_signals(), 0), None)]
    os.write(ask, b"?")
    print("command:", *received, "child:", os.read(answered, 9).decode(), flush=True)
"""


def reset_signals() -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    for number in SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    with contextlib.suppress(OSError), Path("/dev/tty").open("rb") as terminal:
        fcntl.ioctl(terminal, termios.TIOCNOTTY)


@contextlib.contextmanager
def start(*command: str) -> Iterator[subprocess.Popen[bytes]]:
    """Start a process without a terminal, in a group that is not orphaned, which would ignore SIGTSTP."""
    pipes = dict.fromkeys(("stdout", "stderr"), subprocess.PIPE)
    environment = {**os.environ, "PYTHONPATH": PYTHONPATH}
    with subprocess.Popen(command, env=environment, process_group=0, preexec_fn=reset_signals, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


def describe_exit(process: subprocess.Popen[bytes]) -> str:
    status = process.wait(TIMEOUT_SECONDS)
    return f"status {status if status >= 0 else 128 - status}"


def observe_running(wrapper: Sequence[str]) -> dict[int, str]:
    """Return what each signal does to a wrapper whose command blocks all signals."""
    effects, remaining = {}, list(SIGNALS)
    while remaining:
        with start(*wrapper, sys.executable, "-IS", "-c", REPORTER) as process:
            assert process.stdout.readline() == b"ready\n"
            while remaining and process.poll() is None:
                process.send_signal(number := remaining.pop(0))
                if number != LAST:
                    wait_until_taken(process, number)
                    process.send_signal(LAST)
                effects[number] = process.stdout.readline().decode() or describe_exit(process)
    return effects


def wait_until_taken(process: subprocess.Popen[bytes], number: int) -> None:
    """Wait until a signal has been handled. Python would interrupt its handler with that of the next signal."""

    def is_taken() -> bool:
        pending = re.search(r"ShdPnd:\s*(\w+)", Path(f"/proc/{process.pid}/status").read_text())[1]
        states = {process_state(int(path.name)) for path in Path(f"/proc/{process.pid}/task").iterdir()}
        return "Z" in states or (not int(pending, 16) >> (number - 1) & 1 and states == {"S"})

    eventually(is_taken, "the wrapper to take the signal")


def observe_waiting(wrapper: Sequence[str], fatal: Container[int] = ()) -> dict[int, str]:
    """Return what each signal does to a wrapper that waits for its lock. Unless it is `fatal`, `LAST` follows it."""
    effects = {}
    for number in SIGNALS:
        with start(*wrapper, "true") as process:
            eventually(lambda: is_waiting(process.pid), "the wrapper to wait")
            process.send_signal(number)
            if number in (signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU):
                eventually(lambda: process_state(process.pid) == "T", "the wrapper to stop")
                effects[number] = "stopped"
                continue
            if number not in fatal:
                if number not in EXCEPTIONS["waiting"]:
                    wait_until_taken(process, number)
                process.send_signal(LAST)
            effect = describe_exit(process)
            effects[number] = "ignored" if effect == f"status {128 + LAST}" and number != LAST else effect
    return effects


def is_waiting(pid: int) -> bool:
    """Return whether `flock` has opened its file, or `run` has started its background thread."""
    for path in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # The process has closed the file since it was listed.
            if path.readlink().name == "flock":
                return True
    return len(list(Path(f"/proc/{pid}/task").iterdir())) > 1


@pytest.mark.parametrize("phase", EXCEPTIONS)
def test_every_signal_has_the_same_effect(file_url: str, tmp_path: Path, phase: str) -> None:
    if phase == "running":
        # A fault kills the wrapper. Each `run` therefore has its own lock, and tini's command is set to exit with it.
        run = "sh", "-c", f'exec "$0" -m oneleader run {file_url} --name $$ --ttl 1h -- "$@"', sys.executable
        expected, found = observe_running(["tini", "-s", "--", "setpriv", "--pdeathsig", "KILL"]), observe_running(run)
    else:
        with Lock(file_url, "a", ttl="1h"), (tmp_path / "flock").open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            expected = observe_waiting(["flock", file.name])
            fatal = [number for number, effect in (expected | EXCEPTIONS[phase]).items() if effect != "ignored"]
            found = observe_waiting(cli_command("run", file_url, "--name", "a", "--"), fatal)
    assert found == expected | EXCEPTIONS[phase]


@pytest.mark.parametrize("environment", ENVIRONMENTS)
def test_command_inherits_the_same(file_url: str, tmp_path: Path, environment: str) -> None:
    def observe(*wrapper: str) -> list[bytes]:
        variables = {b"PATH": os.environb[b"PATH"], b"PYTHONPATH": os.fsencode(PYTHONPATH), **ENVIRONMENTS[environment]}
        probe = "cat /proc/$$/environ /proc/$$/cmdline /proc/$$/limits; grep '^Sig[IB]\\|^Umask' /proc/self/status"
        command = *wrapper, "sh", "-c", probe, b"\xff\xc3\xa9"
        output = subprocess.check_output(command, env=variables, preexec_fn=reset_signals)
        return [part for part in output.split(b"\0") if not part.startswith(b"ONELEADER_")]

    found = observe(*cli_command("run", file_url, "--name", "a", "--"))
    assert found == observe("tini", "-s", "--") == observe("flock", str(tmp_path / "flock"))
