"""Isolated hosts that run the real systemd. `.ci/install-engines` builds their file system."""

import contextlib
import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.commands import run_cli
from tests.support.tools import ENGINES
from tests.support.waiting import eventually

APP = "production-election"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin", "HOME": "/root", "LANG": "C.UTF-8"}
NEEDS_ENGINES = [
    pytest.mark.external("engines"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can boot the hosts"),
]
LONG_TIMERS = {"election": "3 s .. 4 s", "heartbeat": "300 ms"}
"""With the default timers, a busy machine would depose the leader."""


@dataclass(frozen=True)
class Host:
    name: str
    namespace_pid: str
    shared: Path
    """The directory that the host sees at /shared."""

    def attempt(self, script, stdin=""):
        """Run a shell script as root on the host."""
        enter = 'pid=$(pgrep -xP "$(cat /hosts/$0/pid)" systemd) && exec nsenter --all --target $pid sh -ec "$1"'
        command = ["nsenter", "--all", "--target", self.namespace_pid, "sh", "-c", enter, self.name, script]
        return subprocess.run(command, env=ENVIRONMENT, input=stdin, capture_output=True, text=True, check=False)

    def succeeds(self, script):
        return self.attempt(script).returncode == 0

    def run(self, script, stdin=""):
        result = self.attempt(script, stdin)
        assert result.returncode == 0, f"{self.name}: {script}\n{result.stdout}{result.stderr}"
        return result.stdout.strip()

    def write(self, path, text):
        self.run(f"install -D -m 644 /dev/stdin {path}", text)

    def read_status(self, port=8000):
        """Return a node's `/status`, or None if it does not answer."""
        result = self.attempt(f"curl -sm 5 http://127.0.0.1:{port}/status")
        return None if result.returncode else json.loads(result.stdout)

    def wait_for_boot(self):
        script = "test ! -e /run/rebooting; systemctl is-active multi-user.target"
        eventually(lambda: self.succeeds(script), f"{self.name} to boot")

    def reboot(self):
        self.attempt("touch /run/rebooting; systemctl reboot")
        self.wait_for_boot()


@contextlib.contextmanager
def boot_hosts(directory, names):
    (shared := directory / "shared").mkdir()
    command = ["bash", Path(__file__).with_name("run-hosts"), ENGINES, directory, *names]
    with subprocess.Popen(
        command, env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        pid = process.stdout.readline().strip()
        assert pid, "the namespaces could not be created"
        hosts = [Host(name, pid, shared) for name in names]
        for host in hosts:
            host.wait_for_boot()
            assert not host.run("ip route show default")
        yield hosts


def run_on_all(function, hosts):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, hosts))


def bundle(directory, *arguments):
    """Build a wheel and its deployment files. All wheels have the same name and version."""
    options = ("--name", APP, "--version", "1.0", "--out", directory, "--with-deployment", directory)
    result = run_cli("bundle", *arguments, *options)
    assert result.returncode == 0, result.output


def find_settled_leader(statuses):
    """Return the leader's status if all nodes are ready and connected, and know its token."""
    if None in statuses:
        return None
    names = {status["node"] for status in statuses}
    leader = next((status for status in statuses if status["token"] is not None), None)
    is_settled = leader is not None and all(
        status["readiness"]["ready"]
        and status["state"]["term"] == leader["token"]
        and all(status["connected"].get(peer) for peer in names - {status["node"]})
        for status in statuses
    )
    return leader if is_settled else None
