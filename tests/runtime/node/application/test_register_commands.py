"""The guide's procedures for a register, with real nodes and the subcommands `read` and `write`."""

import contextlib
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.runtime.hosting.services.control_socket import connect_to_node
from tests.runtime.node.application.register_support import read_guide_file
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

CURSOR = 1798765432123456789


class Hosts:
    """A directory for each node, with its `node.toml`."""

    def __init__(self, root, packages, size, settings=""):
        self.directories, self.processes = [root / f"node{number + 1}" for number in range(size)], []
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        self._environment = os.environ | {"PYTHONPATH": str(packages), "PATH": path}
        ports = zip(self.directories, free_ports(size), strict=True)
        members = "".join(f'{directory.name} = "127.0.0.1:{port}"\n' for directory, port in ports)
        for directory in self.directories:
            directory.mkdir(parents=True)
            (directory / "node.toml").write_text(
                f'cluster = "c"\nnode = "{directory.name}"\nstate = "{directory}/state"\nbootstrap = "disposable"\n'
                f'{settings}\n[timers]\nelection = "2 s .. 3 s"\nheartbeat = "200 ms"\n[members]\n{members}'
            )

    @contextlib.contextmanager
    def run(self, *arguments):
        line = [sys.executable, "-m", "register_elector", *arguments]
        self.processes = [subprocess.Popen(line, cwd=path, env=self._environment) for path in self.directories]
        try:
            yield
        finally:
            for process in self.processes:
                process.kill()
                process.wait()

    def call(self, directory, subcommand, *arguments):
        line = [sys.executable, "-m", "register_elector", subcommand, "node.toml", *map(str, arguments)]
        return subprocess.run(line, cwd=directory, env=self._environment, capture_output=True, text=True, check=False)

    def find_leader(self):
        """Return the leader's directory and token."""
        leaders = []

        def poll():
            for directory in self.directories:
                with contextlib.suppress(OSError, ValueError):
                    if (reply := request(directory, read=True))["status"] == 0:
                        leaders.append((directory, reply["token"]))
            return bool(leaders)

        eventually(poll, "a leader")
        return leaders[0]


def request(directory, **fields):
    with connect_to_node(directory / "state") as connection, connection.makefile() as lines:
        connection.sendall(json.dumps(fields).encode() + b"\n")
        return json.loads(lines.readline())


def test_statuses_tell_the_outcome_and_the_value_moves_to_other_members(tmp_path, register_packages):
    with (old := Hosts(tmp_path / "old", register_packages, 2)).run("node.toml"):
        leader, token = old.find_leader()
        for fields in {"write": [CURSOR]}, {"write": ["x"]}, {"write": []}, {"write": [1], "version": "x"}:
            assert request(leader, token=token, **fields)["status"] == 2
        assert request(leader, write=[1])["status"] == old.call(leader, "write", 1).returncode == 2
        assert old.call(leader, "write", CURSOR, "--token", token).returncode == 0
        assert old.call(leader, "write", 1, "--token", token, "--version", 0).returncode == 3
        assert old.call(leader, "write", 1, "--token", int(token) + 1).returncode == 4
        saved = json.loads(old.call(leader, "read", "--json").stdout)
        assert saved == {"token": token, "entry": {"version": "1", "value": str(CURSOR)}}
        (follower,) = set(old.directories) - {leader}
        eventually(lambda: f"{leader.name} leads" in request(follower, read=True)["text"], "the name of the leader")
        old.processes[1 - old.directories.index(leader)].kill()
        assert request(leader, write=[saved["entry"]["value"]], token=token)["status"] == 1
    with (new := Hosts(tmp_path / "new", register_packages, 3, "tokens-above = 1000000")).run("node.toml"):
        leader, token = new.find_leader()
        assert new.call(leader, "write", "--token", token, "--version", 0, saved["entry"]["value"]).returncode == 0
    with new.run("node.toml"):
        assert new.call(new.find_leader()[0], "read").stdout == f"{CURSOR}\n"


def test_read_before_init_names_that_command(tmp_path, register_packages):
    hosts = Hosts(tmp_path, register_packages, 1)
    config = hosts.directories[0] / "node.toml"
    config.write_text(config.read_text().replace('"disposable"', '"command"'))
    with hosts.run("node.toml"):
        eventually(lambda: "`init`" in hosts.call(config.parent, "read").stderr, "the advice to run `init`")


def test_shell_worker_repeats_nothing_after_a_planned_handover(tmp_path, register_packages):
    hosts, log = Hosts(tmp_path, register_packages, 2), tmp_path / "items"
    log.touch()
    for directory in hosts.directories:
        (directory / "worker.sh").write_text(read_guide_file("worker.sh").replace("elector", "register_elector"))
        (directory / "process").write_text(f'#!/bin/sh\necho "$1 $ONELEADER_NODE" >> "{log}"\n')
        (directory / "process").chmod(0o755)
    with hosts.run("run", "node.toml", "--grace", "60 s", "--", "sh", "worker.sh"):
        eventually(lambda: bool(log.read_text()), "the first item")
        (successor,) = set(hosts.directories) - {hosts.find_leader()[0]}
        assert hosts.call(successor, "move-leader", successor.name).returncode == 0
        eventually(lambda: successor.name in log.read_text(), "the successor's first item")
        assert [process.poll() for process in hosts.processes] == [None, None]
    offsets = [int(line.split()[0]) for line in log.read_text().splitlines()]
    assert offsets == list(range(len(offsets)))


def test_planned_handover_signals_the_child_of_a_waiting_shell_before_the_kill(tmp_path, register_packages):
    hosts, log = Hosts(tmp_path, register_packages, 2), tmp_path / "events"
    log.touch()
    child = f"trap 'echo stopped >> {log}; exit' TERM; echo started >> {log}; while :; do sleep 1 & wait; done"
    with hosts.run("run", "node.toml", "--grace", "3 s", "--", "sh", "-c", 'trap : TERM; sh -c "$0"; :', child):
        eventually(lambda: bool(log.read_text()), "the command")
        (successor,) = set(hosts.directories) - {hosts.find_leader()[0]}
        assert hosts.call(successor, "move-leader", successor.name).returncode == 0
        assert log.read_text().split()[:2] == ["started", "stopped"]
        assert [process.poll() for process in hosts.processes] == [None, None]


def test_command_that_stops_reporting_progress_is_replaced_on_another_node(tmp_path, register_packages):
    hosts, log = Hosts(tmp_path, register_packages, 2), tmp_path / "events"
    log.touch()
    worker = f"python -m register_elector progress node.toml --within 1s && echo $ONELEADER_NODE >> {log}; sleep 3600"
    with hosts.run("run", "node.toml", "--", "sh", "-c", worker):
        eventually(lambda: len(set(log.read_text().split())) == 2, "the command on both nodes")
        for fields in {"within": 0}, {"within": "1"}, {}:
            assert request(hosts.directories[0], progress=True, **fields)["status"] == 2
        assert request(hosts.directories[0], progress=True, within=30)["status"] == 0
        assert hosts.call(hosts.directories[0], "progress", "--within", "soon").returncode == 2
