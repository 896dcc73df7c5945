"""Inputs and snapshots through the control socket, and the subcommands that use it."""

import asyncio
import json
import socket
import time
import tracemalloc
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from oneleader.runtime.cli.main import main
from oneleader.runtime.hosting.services.control_socket import connect_to_node
from tests.runtime.node.application.package_support import make_config, open_cluster
from tests.support.idle_clock import run_on_idle_clock
from tests.support.waiting import eventually


async def connect(election, stack, secret=None):
    """Connect as the reference describes, without the package's own client."""
    with open(f"{election.settings.config.state}.control") as file:  # noqa: PTH123
        contact = json.load(file)
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(contact["address"])
    reader, writer = await asyncio.open_unix_connection(sock=connection)
    stack.append(writer)
    writer.write(f"{secret or contact['secret']}\n".encode())

    async def exchange(request=None):
        if request is not None:
            writer.write((request if isinstance(request, bytes) else json.dumps(request).encode()) + b"\n")
        return json.loads(await reader.readline() or "null")

    return exchange


def test_service_drains_through_the_socket_while_its_node_closes(package, tmp_path):
    async def run():
        writers = []
        async with open_cluster(package, make_config(tmp_path)) as (old, elections):
            call, watch = await connect(old, writers), await connect(old, writers)
            assert await (await connect(old, writers, "wrong"))({"input": "flushed", "arguments": [9]}) is None
            flushed = {"input": "flushed", "arguments": [1]}
            requests = flushed, flushed, b"{", b"[]", b'{"\xff": 1}', {"input": 1}, {"input": "flush"}, {"watch": False}
            assert [(await call(request))["status"] for request in requests] == [0, 3, 2, 2, 2, 2, 2, 2]
            now = await watch({"watch": True})
            assert (now["token"], now["leader"], now["unavailable"]) == (old.token(), str(old.settings.me), None)
            closing = asyncio.create_task(old.__aexit__())
            while now["outputs"]["heir"] is None:
                now = await watch()
            assert (await call({"input": "drained", "arguments": [now["token"], 77]}))["status"] == 0
            assert (await elections[now["outputs"]["heir"]].wait_for(lambda now: now.token)).outputs.resume_at == 77
            await closing
            assert await call() is None
        for writer in writers:
            writer.close()

    run_on_idle_clock(run())


@pytest.fixture
def config(tmp_path):
    keys = make_config(tmp_path, 1)
    (path := tmp_path / "node.toml").write_text(
        f'cluster = "test"\nstate = "{keys["state"]}"\nmembers.node1 = "{keys["members"]["node1"]}"\n'
        'given.weight.node1 = 1\nbootstrap = "disposable"\n'
    )
    return str(path)


def test_subcommands_report_each_result_in_their_exit_status(package, config, capsys):
    def run(subcommand, *arguments):
        return main(package.Election.processes, [subcommand, config, *arguments])

    assert run("input", "flushed", "1") == run("watch") == 4
    with ThreadPoolExecutor() as pool, package.Election(config) as election:
        election.wait_for()
        assert [run("input", "flushed", value) for value in ("0x10", "16", "-1", "x", "9" * 30)] == [0, 3, 2, 2, 2]
        assert run("input", "report", "{node1}", "3", "none", "busy") == 0
        assert run("input", "transfer", "x" * 70_000) == 2
        watching = pool.submit(run, "watch")
        outputs = json.loads(eventually(lambda: capsys.readouterr().out or None).splitlines()[0])["outputs"]
        assert (outputs["position"], outputs["healthy"], outputs["marks"]) == (16, ["node1"], {"node1": 3})
    assert watching.result() == 1


def test_excess_data_is_refused_or_discarded(package, config):
    with package.Election(config) as election:
        for start, key, value in ((b'{"watch": true}\n', "unrestored", []), (b"", "status", 2)):
            with connect_to_node(Path(election.settings.config.state)) as connection, connection.makefile() as lines:
                tracemalloc.start()
                try:
                    for data in (start, *[b"x" * 2**16] * 200, b"\n"):
                        connection.sendall(data)
                    assert tracemalloc.get_traced_memory()[1] < 2**22
                finally:
                    tracemalloc.stop()
                assert json.loads(lines.readline())[key] == value


def test_watch_with_an_interval_repeats_when_the_token_expires(package, tmp_path):
    async def run():
        writers = []
        async with open_cluster(package, make_config(tmp_path)) as (leader, elections):
            for election in elections.values():
                watch, began_at = await connect(election, writers), time.time()
                for interval in (0, -1, "1 s", None, 1e9):
                    assert (await watch({"watch": True, "interval": interval}))["status"] == 2
                for now in (await watch({"watch": True, "interval": 0.01}), await watch(), await watch()):
                    if election is leader:
                        assert now["token"] == leader.token() and 0 < now["seconds_left"] <= 0.3001
                        assert began_at < now["expires_at"] <= time.time() + now["seconds_left"]
                    else:
                        assert now["token"] is now["seconds_left"] is now["expires_at"] is None
        for writer in writers:
            writer.close()

    run_on_idle_clock(run())
