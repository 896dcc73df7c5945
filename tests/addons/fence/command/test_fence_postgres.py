"""`oneleader fence postgres-proxy` between psql and a real server, which has to be installed."""

import contextlib
import json
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from oneleader.addons.fence.postgresql import build_fence_sql
from oneleader.cli.nodes.run_node import get_cached_package
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.addons.fence.postgresql_support import Writer
from tests.paths import ROOT
from tests.runtime.fencing_support import server
from tests.support.commands import cli_command
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

__all__ = ["server"]  # a fixture

TABLE = "CREATE TABLE IF NOT EXISTS written (place serial, what text)"


@contextlib.contextmanager
def running(*arguments: str, log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("wb") as file:
        process = subprocess.Popen(cli_command(*arguments), cwd=ROOT, stderr=file)
    try:
        yield process
    finally:
        process.send_signal(signal.SIGCONT)
        process.terminate()
        process.wait()


@contextlib.contextmanager
def proxied(folder: Path, sidecar: int, log: Path) -> Iterator[tuple[int, subprocess.Popen[bytes]]]:
    """The port of a proxy in front of the server."""
    (port,) = free_ports(1)
    before = f"127.0.0.1:{(folder / 'port').read_text()}"
    line = "fence", "postgres-proxy", before, "--leader", f"127.0.0.1:{sidecar}", "--listen", f"127.0.0.1:{port}"
    with running(*line, log=log) as process:
        eventually(lambda: "listening on" in log.read_text())
        yield port, process


class Sidecar(ThreadingHTTPServer):
    """A sidecar that gives a configured answer, even if that is out of date."""

    def __init__(self, token: int | None) -> None:
        self.token = token
        super().__init__(("127.0.0.1", 0), Answering)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Answering(BaseHTTPRequestHandler):
    server: Sidecar

    def do_GET(self) -> None:
        token = self.server.token
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(token and {"leads": True, "token": token}).encode())

    def log_message(self, *_: object) -> None: ...


@pytest.mark.external("postgresql")
def test_stale_leader_write_is_rejected_and_logged(server: Path, tmp_path: Path) -> None:
    direct = Writer(server)
    direct.ask(TABLE)
    direct.ask(build_fence_sql(["written"], "orders", optional=True).rstrip(";\n"))
    with contextlib.ExitStack() as stack:
        sidecars = [stack.enter_context(Sidecar(token)) for token in (41, 42, None)]
        logs = [tmp_path / name for name in ("older", "newer", "other")]
        ports = [
            stack.enter_context(proxied(server, sidecar.server_port, log))[0]
            for sidecar, log in zip(sidecars, logs, strict=True)
        ]
        older, newer, other = (Writer(server, proxy=port) for port in ports)
        older.ask("INSERT INTO written (what) VALUES ('older')")
        newer.ask("INSERT INTO written (what) VALUES ('newer')")
        assert "token 41: a newer leader has written with token 42" in older.tries(
            "INSERT INTO written (what) VALUES ('stale')"
        )
        assert "was opened on a non-leader host" in other.tries("INSERT INTO written (what) VALUES ('other')")
        assert other.ask("SELECT what FROM written ORDER BY place") == ["older", "newer"]
        rejected = "write rejected: stale fencing token 41: a newer leader has written with token 42"
        assert f"user 'postgres', database 'postgres': {rejected}" in logs[0].read_text()
        sidecars[0].token = 43
        eventually(lambda: "connections closed" in logs[0].read_text())
        assert "this connection has token 41; reconnect" in older.last("SELECT 1")
        again = Writer(server, proxy=ports[0])
        again.ask("INSERT INTO written (what) VALUES ('again')")
        for one in (newer, other, again, direct):
            one.end()
        for sidecar in sidecars:
            sidecar.shutdown()


@pytest.mark.external("postgresql")
def test_paused_leader_cannot_write_after_its_successor(server: Path, tmp_path: Path) -> None:
    """With sidecars that elect by the spec's own lock service. A host is its sidecar, its proxy, and psql."""
    # Otherwise each sidecar would generate and verify it.
    package = get_cached_package(load(list_builtin_specs()["lease"])[0], "lease")
    direct = Writer(server)
    direct.ask(f"{TABLE}; TRUNCATE written")
    direct.ask(build_fence_sql(["written"], "hosts").rstrip(";\n"))
    ports = free_ports(6)
    names = "client1", "client2", "lock_service1"
    members = "".join(f'{name} = "127.0.0.1:{port}"\n' for name, port in zip(names, ports, strict=False))
    logs = [tmp_path / f"{name}.log" for name in names]
    with contextlib.ExitStack() as stack:
        sidecars = []
        for name, http in zip(names, ports[3:], strict=True):
            config = tmp_path / f"{name}.toml"
            config.write_text(
                f'cluster = "orders"\nnode = "{name}"\nstate = "{tmp_path}/{name}.db"\nhttp = "127.0.0.1:{http}"\n'
                f'[timers]\nlease = "4 s"\ndeadline = "2 s"\nasked = "2 s"\npace = "500 ms"\n[members]\n{members}'
            )
            log = tmp_path / f"{name}.sidecar"
            sidecars.append(stack.enter_context(running("run", "--spec", "lease", str(config), log=log)))
        proxies = [
            stack.enter_context(proxied(server, http, log)) for http, log in zip(ports[3:5], logs[:2], strict=True)
        ]

        def leading() -> list[int]:
            """The hosts of which the proxy has said last that they lead."""
            said = [[line for line in log.read_text().splitlines() if "this host" in line] for log in logs[:2]]
            return [host for host, lines in enumerate(said) if lines and "is the leader" in lines[-1]]

        eventually(lambda: "`init`" in (tmp_path / "lock_service1.sidecar").read_text())
        init = sys.executable, "-m", "elector", "init", tmp_path / "lock_service1.toml"
        subprocess.run(init, cwd=package, check=True)
        eventually(lambda: leading() or None)
        (first,) = leading()
        second = 1 - first
        writers = [Writer(server, proxy=port) for port, _ in proxies]
        writers[first].ask("INSERT INTO written (what) VALUES ('first')")
        assert "was opened on a non-leader host" in writers[second].tries("INSERT INTO written (what) VALUES ('no')")
        paused = sidecars[first], proxies[first][1]
        for process in paused:
            process.send_signal(signal.SIGSTOP)
        writers[first].send("INSERT INTO written (what) VALUES ('stale')")
        eventually(lambda: second in leading())
        newer = Writer(server, proxy=proxies[second][0])
        newer.ask("INSERT INTO written (what) VALUES ('second')")
        for process in paused:
            process.send_signal(signal.SIGCONT)
        # Its write is refused by the server, or its connection has been ended before: whichever comes first.
        said = writers[first].last("SELECT 1")
        assert "stale fencing token" in said or "no longer the leader" in said or "; reconnect" in said
        eventually(lambda: first not in leading())
        assert newer.ask("SELECT what FROM written ORDER BY place") == ["first", "second"]
        for one in (newer, direct, writers[second]):
            one.end()
