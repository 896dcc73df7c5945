"""What a node answers over HTTP, with prometheus-client and without."""

import asyncio
import contextlib
import json
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.runtime.hosting.http import serving
from oneleader.runtime.node.api import Node, Term
from tests.paths import ROOT
from tests.runtime.hosting.http_support import ANYWHERE, alone, ask, said
from tests.runtime.node.observability.leader_announcer_support import led_by_the_first
from tests.runtime.node_support import cluster_of_three


def test_metrics_reflect_cluster_activity(tmp_path: Path, ports: list[int]) -> None:
    from prometheus_client.parser import text_string_to_metric_families

    async def main() -> None:
        async with cluster_of_three(tmp_path, ports) as cluster:
            number, token = await cluster.leader()
            node = cluster.nodes[number]
            while not all(node.status().connected.values()):
                await asyncio.sleep(0.01)
            async with serving(node, ANYWHERE) as where:
                line, body = await ask(where, "/metrics")
                assert "text/plain; version=0.0.4" in await said(where, "GET /metrics HTTP/1.0")
        assert line == "HTTP/1.1 200 OK"
        families = {one.name: one for one in text_string_to_metric_families(body)}
        assert all(name.startswith("oneleader_") and one.documentation for name, one in families.items())
        found = {(one.name, *one.labels.values()): one.value for each in families.values() for one in each.samples}
        assert found["oneleader_leader",] == 1
        assert found["oneleader_token",] == found["oneleader_variable", "term"] == token
        assert found["oneleader_elections_total", "won"] >= 1
        assert found["oneleader_election_seconds_count",] >= 1
        assert found["oneleader_leading_seconds_total",] > 0
        assert found["oneleader_store_seconds_bucket", "+Inf"] == found["oneleader_store_seconds_count",] > 0
        assert found["oneleader_messages_sent_total", "request_vote"] >= 2
        assert found["oneleader_messages_received_total", "vote"] >= 1
        assert found["oneleader_timeouts_total", "election"] >= 1
        assert found["oneleader_connects_total",] >= 2
        peers = {key[1] for key in found if key[0] == "oneleader_peer_connected"}
        assert peers == {f"node{n}" for n in (1, 2, 3) if n != number}
        for name in ("reconnects_total", "failed_dials_total", "failed", "hints_total", "messages_unreadable_total"):
            assert (f"oneleader_{name}",) in found
        assert found["oneleader_payloads_dropped_total", "stale"] == 0
        assert found["oneleader_handshakes_refused_total", "spec"] == 0
        assert found["oneleader_handshakes_refused_by_peer_total", "spec"] == 0

    asyncio.run(main())


def test_only_leader_reports_leading_and_followers_are_ready(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster, contextlib.AsyncExitStack() as stack:
            number, token = await cluster.leader()
            where = {
                one: await stack.enter_async_context(serving(node, ANYWHERE)) for one, node in cluster.nodes.items()
            }
            for one, address in where.items():
                assert await ask(address, "/readyz") == ("HTTP/1.1 200 OK", f"node{number} is the leader\n")
                line, body = await ask(address, "/leader")
                assert line == ("HTTP/1.1 200 OK" if one == number else "HTTP/1.1 503 Service Unavailable")
                said = json.loads(body)
                assert (said["leads"], said["node"], said["token"]) == (one == number, f"node{number}", token)
                assert (said["until"] is not None) == (one == number)

    asyncio.run(main())


def test_leaderless_node_is_healthy_but_not_ready(tmp_path: Path) -> None:
    async def look(node: Node) -> None:
        async with serving(node, ANYWHERE) as where:
            assert (await ask(where, "/healthz"))[0] == "HTTP/1.1 200 OK"
            assert await ask(where, "/readyz") == ("HTTP/1.1 503 Service Unavailable", "no known leader\n")
            assert await ask(where, "/leader") == ("HTTP/1.1 503 Service Unavailable", "null\n")
            node.replica.away = True
            assert (await ask(where, "/healthz"))[0] == "HTTP/1.1 200 OK"
            assert await ask(where, "/readyz") == ("HTTP/1.1 503 Service Unavailable", "the disk is not responding\n")
            node.replica.away = False
            node.terms.overdue.append(Term(node))
            assert await ask(where, "/healthz") == (
                "HTTP/1.1 200 OK",
                "ok, but a leadership block is still running after leadership was lost\n",
            )
            node.announcer.explain_uncertainty = lambda: "node2 is old"  # type: ignore[method-assign]
            assert await ask(where, "/readyz") == ("HTTP/1.1 200 OK", "ok, but node2 is old\n")

    alone(tmp_path, look)


def test_other_endpoints_work_without_prometheus_client(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "prometheus_client", None)
    monkeypatch.setitem(sys.modules, "prometheus_client.core", None)
    monkeypatch.delitem(sys.modules, "oneleader.runtime.hosting.metrics", raising=False)

    async def look(node: Node) -> None:
        async with serving(node, ANYWHERE) as where:
            line, body = await ask(where, "/metrics")
            assert line == "HTTP/1.1 501 Not Implemented"
            assert "pip install prometheus-client" in body
            assert await ask(where, "/healthz") == ("HTTP/1.1 200 OK", "ok\n")
            line, body = await ask(where, "/status")
            assert line == "HTTP/1.1 200 OK"
            said = json.loads(body)
            assert (said["node"], said["token"], said["sent"], said["received"]) == ("node1", None, {}, {})

    alone(tmp_path, look)


def test_prometheus_client_is_imported_lazily() -> None:
    program = (
        "import sys, oneleader.runtime.cli.main as _; "
        "sys.exit('prometheus_client' in sys.modules or 'oneleader.runtime.hosting.metrics' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", program], cwd=ROOT, timeout=60, check=False).returncode == 0


@pytest.mark.parametrize("asked", ["HTTP/1.0", "HTTP/1.1\r\nConnection:TE, Close", "HTTP/1.1\r\nContent-Length: 2"])
def test_connection_closes_when_keep_alive_is_impossible(asked: str, tmp_path: Path) -> None:
    async def look(node: Node) -> None:
        async with serving(node, ANYWHERE) as where, asyncio.timeout(10):
            answer = await said(where, f"GET /healthz {asked}")
        assert "Connection: close" in answer
        assert answer.endswith("ok\n")

    alone(tmp_path, look)


def test_open_connection_does_not_block_shutdown(tmp_path: Path) -> None:
    """A server that is closed waits for those who are still connected."""

    async def look(node: Node) -> None:
        async with serving(node, ANYWHERE) as where:
            reader, writer = await asyncio.open_connection(*where)
            writer.write(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
            assert (await reader.readuntil(b"ok\n")).startswith(b"HTTP/1.1 200")
        assert await reader.read() == b""
        writer.close()

    alone(tmp_path, look)


def test_client_that_connects_during_the_shutdown_does_not_block_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A handler starts a few turns of the loop after its connection is accepted."""
    start_server, accepted, closing = asyncio.start_server, asyncio.Event(), asyncio.Event()

    async def start_with_late_handlers(handle, *address, **options) -> asyncio.Server:
        async def handle_late(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            accepted.set()
            await closing.wait()
            await handle(reader, writer)

        return await start_server(handle_late, *address, **options)

    async def look(node: Node) -> None:
        monkeypatch.setattr(asyncio, "start_server", start_with_late_handlers)
        async with serving(node, ANYWHERE) as where:
            reader, writer = await asyncio.open_connection(*where)
            await accepted.wait()
            closing.set()
        assert await reader.read() == b""
        writer.close()

    alone(tmp_path, look)
