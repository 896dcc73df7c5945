"""Programs whose disk fails for a while. A limit on the size of files makes every write fail."""

import contextlib
import http.client
import json
import resource
import shutil
import subprocess
import sys

import pytest

from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs prlimit")]

# Each program prints a token, and steps down when it reads a line. The next election then has to write.
KEEPS_ITS_NODE = """
import asyncio, sys
from prometheus_client import CollectorRegistry
from oneleader import AsyncElection
from oneleader.runtime.hosting.metrics import NodeCollector

async def main():
    async with AsyncElection(sys.argv[1]) as election:
        node, registry, changes, wins = election.node, CollectorRegistry(), [], 0
        registry.register(NodeCollector(node))
        node.on_change(changes.append)
        async for term in election.leadership(OPTIONS):
            async with term as token:
                wins += 1
                assert election.node is node and changes[-1] == node.token() == token
                assert registry.get_sample_value("oneleader_leader") == 1
                assert registry.get_sample_value("oneleader_elections_total", {"outcome": "won"}) >= wins
                print(token, flush=True)
                input()
                node.resign()

asyncio.run(main())
"""
USES_A_THREAD = """
import sys
from oneleader import Election

with Election(sys.argv[1]) as election:
    while True:
        with election.leadership(OPTIONS) as leading:
            print(leading.token, flush=True)
            input()
"""
STANDALONE = "import runpy; runpy.run_module('oneleader.generated.production', run_name='__main__')"
PROGRAMS = pytest.mark.parametrize("program", [KEEPS_ITS_NODE, USES_A_THREAD], ids=["asyncio", "thread"])


class Host:
    def __init__(self, directory, stack):
        self._port, port = free_ports(2)
        self._stack, self._config, self.data = stack, directory / "node.toml", directory / "data"
        self.data.mkdir()
        self._config.write_text(
            f'cluster = "c"\nstate = "{self.data}/state"\nhttp = "127.0.0.1:{self._port}"\n'
            f'[members]\nnode1 = "127.0.0.1:{port}"\n[timers]\nelection = "1 s .. 1100 ms"\n'
        )

    def start(self, program, options=""):
        command = [sys.executable, "-c", program.replace("OPTIONS", options), self._config]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = self._stack.enter_context(subprocess.Popen(command, text=True, **pipes))
        self._stack.callback(process.kill)
        return process

    def get(self, path):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._port, timeout=60)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read()

    def find_token(self):
        with contextlib.suppress(ConnectionError):
            return json.loads(self.get("/status")[1])["token"]


@pytest.fixture
def host(tmp_path):
    with contextlib.ExitStack() as stack:
        yield Host(tmp_path, stack)


@contextlib.contextmanager
def fail_disk(process):
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (0, limits[1]))
    print(file=process.stdin, flush=True)
    yield
    if process.poll() is None:
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, limits)


def wait_for_log(process, text):
    """Return the lines up to the first one with `text`."""
    lines = []
    for line in process.stderr:
        lines.append(line)
        if text in line:
            return "".join(lines)
    pytest.fail(f"the log lacks {text!r}: {lines}")


@PROGRAMS
def test_program_reports_the_error_and_leads_again(host, program):
    process = host.start(program)
    token = int(process.stdout.readline())
    with fail_disk(process):
        log = wait_for_log(process, "has released")
        assert "permanently" not in log and "restart" not in log
        shutil.rmtree(host.data)
        wait_for_log(process, "cannot take over")
        assert [host.get(path)[0] for path in ("/healthz", "/readyz", "/leader", "/status")] == [503, 503, 503, 200]
        assert b"oneleader_failed 1" in host.get("/metrics")[1]
    assert int(process.stdout.readline()) > token


@PROGRAMS
def test_program_can_ask_for_the_exception(host, program):
    process = host.start(program, "raise_on_disk_error=True")
    process.stdout.readline()
    with fail_disk(process):
        wait_for_log(process, "NodeFailedError")
        assert process.wait() == 1


def test_standby_takes_over_the_node_and_its_http_port(host):
    first = host.start(USES_A_THREAD)
    token = int(first.stdout.readline())
    host.start(USES_A_THREAD.replace("    while", "    print(flush=True)\n    while")).stdout.readline()
    with fail_disk(first):
        eventually(lambda: (host.find_token() or 0) > token, "the standby's token")
        assert host.get("/healthz")[0] == 200


def test_command_exits_only_after_it_has_written_its_state_back(host):
    process = host.start(STANDALONE)
    token = eventually(host.find_token, "a token")
    with fail_disk(process):
        shutil.rmtree(host.data)
        eventually(lambda: host.get("/healthz")[0] == 503, "the failure")
    assert process.wait() == 1
    assert int(host.start(USES_A_THREAD).stdout.readline()) > token
