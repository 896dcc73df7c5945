"""`oneleader fence`: a proxy as a process of its own, and what is refused on the command line."""

import contextlib
import ssl
import subprocess
import threading
from collections.abc import Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
from click.exceptions import Exit

from oneleader.addons.fence.command import postgresql_proxy
from oneleader.addons.fence.command.fence import run
from oneleader.addons.fence.command.postgresql_proxy import _tls
from oneleader.addons.fence.options import FenceOptions
from oneleader.addons.fence.postgresql_proxy import Server
from tests.paths import ROOT
from tests.runtime.transport.certificates import authority
from tests.support.commands import cli_command

pytestmark = pytest.mark.slow


class Orders(BaseHTTPRequestHandler):
    """A service that knows nothing of tokens."""

    written: list[bytes]

    def do_PUT(self) -> None:
        self.written.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None: ...


@contextlib.contextmanager
def fencing(port: int, state: Path) -> Iterator[tuple[subprocess.Popen[str], HTTPConnection]]:
    """A proxy on any free port, and a connection to it."""
    service = f"http://127.0.0.1:{port}"
    line = "fence", "http", service, "--state", str(state), "--listen", "127.0.0.1:0"
    with subprocess.Popen(cli_command(*line), cwd=ROOT, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stderr is not None
            said = process.stderr.readline()
            assert said.endswith(f", forwarding to {service}\n")
            connection = HTTPConnection(said.split("listening on ")[1].split(",")[0])
            with contextlib.closing(connection):
                yield process, connection
        finally:
            process.kill()


def put(connection: HTTPConnection, token: int) -> int:
    connection.request("PUT", "/orders/7", b"%d" % token, {"Fencing-Token": str(token), "Expect": "100-continue"})
    with connection.getresponse() as response:
        response.read()
        return response.status


def test_restarted_proxy_remembers_highest_token(tmp_path: Path) -> None:
    Orders.written = []
    state = tmp_path / "fence.db"
    with HTTPServer(("127.0.0.1", 0), Orders) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        with fencing(service.server_port, state) as (_, proxy):
            assert [put(proxy, token) for token in (4, 5, 5)] == [204, 204, 204]
            with pytest.raises(Exit):  # a second one beside it
                run(FenceOptions("http", ("http://127.0.0.1:1",), state=state))
        with fencing(service.server_port, state) as (process, proxy):
            assert [put(proxy, token) for token in (4, 6)] == [412, 204]
            assert process.stderr is not None
            assert "rejected PUT '/orders/7' from 127.0.0.1: Stale fencing token 4" in process.stderr.readline()
        service.shutdown()
    assert Orders.written == [b"4", b"5", b"5", b"6"]


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (FenceOptions("postgres"), "missing table"),
        (FenceOptions("postgres", ("a b",)), "invalid table name 'a b'"),
        (FenceOptions("postgres", ("orders",), reads_too=True), "--reads-too applies only to `oneleader fence http`"),
        (FenceOptions("http", ("orders",), state=Path("f")), "orders: expected the address of a service"),
        (FenceOptions("http", ("http://h:99999",), state=Path("f")), "http://h:99999: Port out of range"),
        (FenceOptions("http", ("http://h/path",), state=Path("f")), "without a path"),
        (FenceOptions("http", ("http://h",)), "--state is required"),
        (FenceOptions("http", ("http://h",), state=Path("f"), timeout="60"), "duration '60' has no unit"),
        (
            FenceOptions("http", ("http://h",), state=Path("f"), election="a"),
            "--election applies only to `oneleader fence post",
        ),
        (FenceOptions("http", ("http://h",), state=Path("missing/f")), "missing/f.lock: No such file or directory"),
        (
            FenceOptions("http", ("http://h",), leader="h:1"),
            "--leader applies only to `oneleader fence postgres-proxy`",
        ),
        (FenceOptions("http", ("http://h",), state=Path("f"), host_header="a\r\nX: 1"), "--host-header: invalid host"),
        (FenceOptions("http", ("http://h",), state=Path("f"), host_header=""), "--host-header: invalid host"),
        (
            FenceOptions("postgres", ("orders",), host_header="h"),
            "--host-header applies only to `oneleader fence http`",
        ),
        (
            FenceOptions("postgres-proxy"),
            "expected one PostgreSQL server, for example: oneleader fence postgres-proxy 10.0.0.9:5432",
        ),
        (FenceOptions("postgres-proxy", ("h:1",)), "--leader is required"),
        (FenceOptions("postgres-proxy", ("127.0.0.1:1",), leader="127.0.0.1:1", listen="0.0.0.0:1"), "--insecure"),
        (FenceOptions("postgres-proxy", ("h",), leader="h:1"), "invalid address 'h': the port is missing"),
        (FenceOptions("postgres-proxy", ("h:1",), leader="h:1/leader"), "expected the address of a service without a"),
        (FenceOptions("postgres-proxy", ("h:1",), leader="h:1", sslrootcert=Path("f")), "needs --sslmode verify-full"),
        (
            FenceOptions("postgres-proxy", ("h:1",), leader="h:1", sslmode="verify-ca", sslrootcert=Path("missing")),
            "missing cannot be read: No such file or directory",
        ),
        (
            FenceOptions("postgres-proxy", ("h:1",), leader="h:1", sslmode="verify-ca", sslcert=Path("missing")),
            "needs all of --sslcert, --sslkey and --sslrootcert",
        ),
    ],
)
def test_fence_rejects_invalid_options(options: FenceOptions, said: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(Exit) as ended:
        run(options)
    assert ended.value.exit_code == 2
    assert said in capsys.readouterr().err


def test_fence_leaves_non_database_state_file_untouched(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    notes = tmp_path / "notes"
    notes.write_text("mine" * 1000)
    with pytest.raises(Exit):
        run(FenceOptions("http", ("http://h",), state=notes))
    assert "file is not a database" in capsys.readouterr().err
    assert notes.read_text() == "mine" * 1000


VERIFY_CA = FenceOptions("postgres-proxy", ("127.0.0.1:1",), leader="127.0.0.1:1", sslmode="verify-ca")


@pytest.mark.parametrize("variable", ["", "system", "missing.crt"])
def test_verify_ca_needs_a_root_certificate(
    variable: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PGSSLROOTCERT", variable)
    with pytest.raises(Exit) as ended:
        _tls("verify-ca", VERIFY_CA)
    assert ended.value.exit_code == 2
    assert "--sslrootcert" in capsys.readouterr().err


@pytest.mark.parametrize("from_variable", [False, True])
def test_verify_ca_trusts_only_the_default_root_file(
    from_variable: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    root = tmp_path / ".postgresql" / ("other.crt" if from_variable else "root.crt")
    root.parent.mkdir()
    root.write_bytes(authority(tmp_path, "ours").certificate.read_bytes())
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PGSSLROOTCERT", str(root) if from_variable else "")
    context = _tls("verify-ca", VERIFY_CA)
    assert context is not None
    assert (context.verify_mode, context.cert_store_stats()["x509"]) == (ssl.CERT_REQUIRED, 1)


@pytest.mark.parametrize(
    ("host", "insecure", "needs_tls"), [("db", False, True), ("db", True, False), ("127.0.0.1", False, False)]
)
def test_proxy_needs_tls_for_a_remote_server(
    monkeypatch: pytest.MonkeyPatch, host: str, insecure: bool, needs_tls: bool
) -> None:
    """Nothing listens or connects."""
    servers = []

    async def record(server: Server, *_: object) -> None:
        servers.append(server)

    monkeypatch.setattr(postgresql_proxy, "open_listener", lambda *_: contextlib.nullcontext())
    monkeypatch.setattr(postgresql_proxy, "_serve", record)
    listen = "proxy:1" if insecure else None
    run(FenceOptions("postgres-proxy", (f"{host}:1",), leader="127.0.0.1:1", listen=listen, insecure=insecure))
    assert [server.needed for server in servers] == [needs_tls]
