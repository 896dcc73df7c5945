"""What a node shares with the program that it runs in. The node reference has the list."""

import asyncio
import gc
import logging
import os
import random
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from oneleader import AsyncElection, Node
from oneleader.runtime.base import task_supervisor
from oneleader.runtime.hosting.http import _check_health
from oneleader.runtime.transport.dialling import Dialler
from tests.paths import ROOT
from tests.runtime.cluster.runbook_support import follow, wait_for
from tests.support.idle_clock import run_on_idle_clock
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

FORK_AND_EXIT = """
import asyncio, contextlib, os, socket, sys, threading
from oneleader import AsyncElection
from tests.support.founding import found_members

def list_sockets():
    found = set()
    for descriptor in range(256):
        with contextlib.suppress(OSError):
            socket.socket(fileno=descriptor).detach()
            found.add(descriptor)
    return found

async def main(first, second, http):
    members = {"node1": f"127.0.0.1:{first}", "node2": f"127.0.0.1:{second}", "node3": "hangs.test:1"}
    config = {"cluster": "c", "state": os.path.abspath("{node}.state"), "members": members}
    found_members(config, AsyncElection.processes, "node1", "node2")
    client = socket.socket()
    own = list_sockets()
    async with AsyncElection(config | {"http": f"127.0.0.1:{http}"}, node="node1") as one:
        client.connect(("127.0.0.1", int(http)))
        async with AsyncElection(config, node="node2") as two:
            while not (one.token() or two.token()):
                await asyncio.sleep(0.05)
            if os.fork() == 0:
                os._exit(list_sockets() != own)
            assert os.wait()[1] == 0
            client.sendall(b"GET /healthz HTTP/1.0\\r\\n\\r\\n")
            assert b"200" in await asyncio.to_thread(client.recv, 100)

look_up = socket.getaddrinfo
socket.getaddrinfo = lambda host, *a, **k: threading.Event().wait() if host == "hangs.test" else look_up(host, *a, **k)
asyncio.run(main(*sys.argv[1:]))
"""


def configure(directory, port):
    return {"cluster": "test", "state": str(directory / "state"), "members": {"node1": f"127.0.0.1:{port}"}}


def test_forked_child_has_no_socket_of_a_node_and_a_hanging_lookup_does_not_delay_the_exit(tmp_path):
    subprocess.run(
        [sys.executable, "-c", FORK_AND_EXIT, *map(str, free_ports(3))],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        check=True,
        timeout=120,
    )


def test_nodes_with_host_names_do_not_use_the_thread_pool(tmp_path_factory, monkeypatch):
    look_up = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *rest, **named: look_up("127.0.0.1", *rest, **named))
    submitted = []

    async def procedure(hosts):
        monkeypatch.setattr(ThreadPoolExecutor, "submit", lambda *call: submitted.append(call))
        create_address = hosts.create_address
        hosts.create_address = lambda: create_address().replace("127.0.0.1", "host.test")
        hosts.config["http"] = "host.test:0"
        leader, *_ = await hosts.found()
        await hosts.stop(leader)
        await hosts.settle()

    follow(procedure, tmp_path_factory)
    assert not submitted


def test_failing_task_is_reported_until_it_runs_again(tmp_path_factory, monkeypatch, caplog):
    monkeypatch.setattr(task_supervisor, "PROBATION_SECONDS", 1.5)

    async def procedure(hosts):
        leader, _, restarted = await hosts.found()
        node = hosts.nodes[leader]
        with monkeypatch.context() as patch:
            patch.setattr(Dialler, "dial", lambda _: 1 / 0)
            await hosts.stop(restarted)
            await wait_for(node.explain_failure)
            for _ in range(12):
                assert (_check_health(node)[0], node.assess_readiness().ready) == (503, False)
                await asyncio.sleep(0.1)
        await hosts.start(restarted)
        await hosts.settle()
        assert _check_health(node)[0] == 200
        assert "ZeroDivisionError" in caplog.text

    follow(procedure, tmp_path_factory)


def test_tasks_that_the_program_cancels_run_again(tmp_path):
    def list_tasks():
        tasks = {task.get_coro().__name__: task for task in asyncio.all_tasks()}
        return {
            name: tasks[name] for name in ("supervise_disk", "_check_connections", "_poll_endpoint") if name in tasks
        }

    async def main():
        async with AsyncElection(configure(tmp_path, *free_ports(1))) as election:
            for task in list_tasks().values():
                task.cancel()
            await wait_for(lambda: _check_health(election.node)[0] == 503)
            await wait_for(lambda: _check_health(election.node)[0] == 200)
            assert len(list_tasks()) == 3

    run_on_idle_clock(main())


@pytest.mark.parametrize("key", ["listen", "http", "locks"])
def test_failed_start_leaves_nothing_behind(key, tmp_path, caplog):
    caplog.set_level(logging.CRITICAL)  # Captured records would keep their arguments alive.

    async def main(config):
        with pytest.raises(OSError, match="already in use"):
            await AsyncElection(config).__aenter__()
        await asyncio.sleep(1.1)  # The last timer of a closed node expires within a second.
        gc.collect()
        assert not [item for item in gc.get_objects() if type(item) is Node and item.loop is asyncio.get_running_loop()]
        assert asyncio.all_tasks() == {asyncio.current_task()}

    with socket.create_server(("127.0.0.1", 0)) as taken:
        run_on_idle_clock(main(configure(tmp_path, *free_ports(1)) | {key: f"127.0.0.1:{taken.getsockname()[1]}"}))


def test_node_changes_no_setting_of_the_process(tmp_path):
    def read_settings():
        os.umask(mask := os.umask(0o077))
        return (
            (mask, Path.cwd(), dict(os.environ), random.getstate(), socket.getdefaulttimeout()),
            (logging.root.level, list(logging.root.handlers), asyncio.get_running_loop().get_exception_handler()),
            [signal.getsignal(number) for number in signal.valid_signals()],
            [thread for thread in threading.enumerate() if not thread.daemon],
        )

    async def main(config):
        before = read_settings()
        async with AsyncElection(config) as election:
            await wait_for(election.token)
            assert read_settings() == before

    asyncio.run(main(configure(tmp_path, *free_ports(1))))
