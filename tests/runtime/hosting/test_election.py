"""`Election` and `AsyncElection`, including several of them that share one node."""

import asyncio
import subprocess
import sys

import pytest

from oneleader import AsyncElection, Election, Node, NodeFailedError
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cli.main import main
from oneleader.runtime.node.api import open_node
from oneleader.runtime.persistence.storage import ForeignStateError
from tests.runtime.node_support import SECONDS, SHORT
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow


def configure(directory, count=1, **more):
    members = {f"web-{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(count))}
    return {"cluster": "test", "state": directory / "{node}.state", "members": members, "timers": SHORT, **more}


async def lead(election) -> int:
    async for term in election.leadership():
        async with term as token:
            term.keep()
            return token
    raise AssertionError


def test_import_does_not_load_the_checker():
    program = "import sys; from oneleader import AsyncElection, Election; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", program], text=True, timeout=60).split()
    assert "oneleader.generated.production" in modules
    assert not [name for name in modules if name.startswith(("oneleader.spec", "oneleader.modelcheck", "z3", "lark"))]


def test_members_report_each_other_by_host_name(tmp_path):
    config = configure(tmp_path, 2)

    async def run():
        async with AsyncElection(config, node="web-0") as first, AsyncElection(config, node="web-1") as second:
            while True:
                statuses = [election.node.status() for election in (first, second)]
                if all(status.leader for status in statuses) and any(status.token for status in statuses):
                    return statuses
                await asyncio.sleep(0.01)

    statuses = asyncio.run(asyncio.wait_for(run(), SECONDS))
    assert [(status.node, *status.connected) for status in statuses] == [("web-0", "web-1"), ("web-1", "web-0")]
    assert {name for status in statuses for name in (status.leader.node, status.state["voted_for"])} <= {
        *config["members"]
    }


def test_members_with_host_names_connect_with_tls(tmp_path):
    tls = {"certificate": tmp_path / "{node}.pem", "key": tmp_path / "{node}.key"}
    config = configure(tmp_path, 2, tls={**tls, "authority": tmp_path / "authority.pem"})
    members = "".join(f'{name} = "{address}"\n' for name, address in config["members"].items())
    (tmp_path / "node.toml").write_text(f'cluster = "test"\nstate = "state"\n[members]\n{members}')
    assert main({"node": PROCESS}, ["certificates", str(tmp_path / "node.toml"), "--out", str(tmp_path)]) == 0
    with Election(config, node="web-0") as first, Election(config, node="web-1") as second:
        assert eventually(lambda: first.token() or second.token(), "a leader") > 0


def test_state_file_is_bound_to_the_host_names(tmp_path):
    config = configure(tmp_path, 2)
    with Election(config, node="web-0") as election, Election(config, node="web-1"):
        election.wait_for()
    config["members"]["web-2"] = config["members"].pop("web-1")
    with pytest.raises(ForeignStateError, match="Restore the previous names"):
        Election(config, node="web-0").start()


def test_async_standby_takes_over(tmp_path):
    config = configure(tmp_path)

    async def run():
        first = await AsyncElection(config).__aenter__()
        async with AsyncElection(config) as standby:
            waiting = asyncio.create_task(lead(standby))
            token = await lead(first)
            assert (standby.node, standby.token(), waiting.done()) == (None, None, False)
            await first.__aexit__()
            assert await waiting > token

    asyncio.run(asyncio.wait_for(run(), SECONDS))


def test_threaded_standby_takes_over(tmp_path):
    config = configure(tmp_path)
    with Election(config) as first, Election(config) as standby, Election(config) as closed_early:
        closed_early.close()
        with first.leadership(SECONDS) as leading:
            leading.keep()
        with pytest.raises(TimeoutError), standby.leadership(0.01):
            pass
        with pytest.raises(NodeFailedError):
            standby.call(Node.status)
        first.close()
        with standby.leadership(SECONDS) as successor:
            successor.keep()
        assert successor.token > leading.token


def test_standby_reports_a_failed_takeover(tmp_path):
    config = configure(tmp_path)
    with Election(config) as first, Election({**config, "cluster": "other"}) as standby:
        first.close()
        with pytest.raises(NodeFailedError, match="another cluster"), standby.leadership(SECONDS):
            pass


def test_standby_does_not_replace_a_deleted_state_file(tmp_path, monkeypatch):
    monkeypatch.setattr("oneleader.runtime.hosting.supervision.standby.WRITE_BACK_WAIT_SECONDS", 0.0)
    config = configure(tmp_path)
    with Election(config) as first, Election(config) as standby:
        with first.leadership(SECONDS) as leading:
            leading.keep()
        storage = first.call(lambda node: node.disk.storage)
        storage._write_back = storage._preserve = lambda: None  # The first process dies before it notices the loss.
        tmp_path.joinpath("web-0.state-journal").unlink()
        tmp_path.joinpath("web-0.state").unlink()
        first.close()
        with pytest.raises(NodeFailedError, match="deleted"), standby.leadership(SECONDS) as successor:
            pytest.fail(f"token {successor.token} follows token {leading.token}")


def test_standby_takes_over_the_state_that_was_written_back(tmp_path):
    config = configure(tmp_path)
    with Election(config) as first, Election(config) as standby:
        with first.leadership(SECONDS) as leading:
            leading.keep()
        tmp_path.joinpath("web-0.state").unlink()
        with pytest.raises(TimeoutError), standby.leadership(0.3):
            pass
        first.close()
        with standby.leadership(SECONDS) as successor:
            successor.keep()
        assert successor.token > leading.token


def test_http_is_served_or_reported(tmp_path, caplog):
    (port,) = free_ports(1)
    election = AsyncElection(configure(tmp_path, http=f"127.0.0.1:{port}"))

    async def run():
        async with election:
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert b" 200 " in await reader.readline()
            writer.close()
        assert "ignores" not in caplog.text
        async with open_node(election.settings, PROCESS):
            assert "ignores the setting `http`" in caplog.text

    asyncio.run(asyncio.wait_for(run(), SECONDS))
