"""The notifications of a node, with a socket of the test in the place of systemd's."""

import asyncio
import os
import socket
import subprocess
import sys
import time
from unittest.mock import Mock

import pytest

from oneleader import AsyncElection
from oneleader.runtime.cli.main import main
from oneleader.runtime.hosting.supervision.systemd import READY_WAIT_SECONDS, notify_systemd
from tests.runtime.cluster.runbook_support import NUMBERED, follow
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

WORKER = 'trap "echo signalled" HUP; echo started; read line; exit 2'


@pytest.fixture
def manager(tmp_path_factory, monkeypatch):
    monkeypatch.setenv("NOTIFY_SOCKET", path := str(tmp_path_factory.mktemp("systemd") / "notify"))
    monkeypatch.delenv("WATCHDOG_PID", raising=False)
    monkeypatch.delenv("SYSTEMD_EXEC_PID", raising=False)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.bind(path)
        yield receiver


@pytest.mark.parametrize("bootstrap", ["all", "command"])
def test_first_start_does_not_block_and_a_restart_waits_for_readiness(bootstrap, manager, tmp_path_factory):
    manager.setblocking(False)

    async def start(hosts, name):
        started_at = time.monotonic()
        await hosts.start(name)
        async with notify_systemd(hosts.nodes[name]):
            while await asyncio.get_running_loop().sock_recv(manager, 100) != b"READY=1":
                pass
        assert time.monotonic() - started_at < READY_WAIT_SECONDS

    async def procedure(hosts):
        names = NUMBERED[:3]
        hosts.config |= {"bootstrap": bootstrap, "members": {name: hosts.create_address() for name in names}}
        hosts.configure(*names)
        for name in names:
            await start(hosts, name)
        if bootstrap == "command":
            assert await hosts.run("init", "node1") == 0
        for name in sorted(names, key=(await hosts.settle()).__eq__):
            await hosts.stop(name)
            await start(hosts, name)
            assert hosts.nodes[name].assess_readiness().ready
        assert len(hosts.list_tokens()) == 2

    follow(procedure, tmp_path_factory)


def test_leader_asks_for_the_time_of_its_hand_over(manager, tmp_path_factory, monkeypatch):
    async def procedure(hosts):
        hosts.config["handover"] = "10 min"
        leader, *_ = await hosts.found()
        async with notify_systemd(hosts.nodes[leader]):
            pass

    monkeypatch.setenv("SYSTEMD_EXEC_PID", str(os.getpid()))
    follow(procedure, tmp_path_factory)
    manager.setblocking(False)
    assert manager.recv(100) == b"STOPPING=1"
    assert int(manager.recv(100).removeprefix(b"EXTEND_TIMEOUT_USEC=")) > 600e6


def test_run_feeds_the_watchdog_and_reloads_without_a_signal(manager, tmp_path, monkeypatch):
    monkeypatch.setenv("WATCHDOG_USEC", "400000")
    manager.settimeout(120)
    (config := tmp_path / "node.toml").write_text(
        f'cluster = "c"\nstate = "{tmp_path}/state"\nmembers.node1 = "127.0.0.1:{free_ports(1)[0]}"\n'
        'timers.election = "3 s .. 3.1 s"'
    )
    command = [sys.executable, "-m", "oneleader.generated.production", "run", config, "--", "sh", "-c", WORKER]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            while manager.recv(100) != b"READY=1":
                pass
            assert [manager.recv(100) for _ in range(2)] == [b"WATCHDOG=1"] * 2
            assert process.stdout.readline() == "started\n"
            assert main(AsyncElection.processes, ["reload", str(config)]) == 0
            assert "signalled" not in process.communicate("\n")[0]
            assert process.returncode == 2
        finally:
            process.kill()


@pytest.mark.parametrize(
    ("variable", "is_main"),
    [(name, is_main) for name in ("SYSTEMD_EXEC_PID", "WATCHDOG_PID") for is_main in (True, False)] + [(None, False)],
)
def test_only_the_main_process_reports_that_the_unit_stops(variable, is_main, manager, monkeypatch):
    async def start_and_stop():
        async with notify_systemd(Mock(replica=Mock(token=None))):
            pass

    if variable is not None:
        monkeypatch.setenv(variable, str(os.getpid() if is_main else os.getppid()))
    monkeypatch.setattr(os, "getppid", os.getpid)  # systemd itself may have started pytest.
    asyncio.run(start_and_stop())
    manager.sendto(b"nothing", manager.getsockname())
    assert manager.recv(100) == (b"STOPPING=1" if is_main else b"nothing")
