"""`oneleader fence postgres-proxy`: run a proxy that adds the local node's fencing token to PostgreSQL sessions."""

import asyncio
import os
import signal
import socket
import ssl
from pathlib import Path

from oneleader.addons.fence.command.addresses import open_listener, parse_service_url
from oneleader.addons.fence.options import POSTGRES_LISTENS, FenceOptions
from oneleader.addons.fence.postgresql_proxy import Server, open_token_proxy
from oneleader.cli.output.console import fail
from oneleader.runtime.coordination.addresses import is_local_host
from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.transport.addresses import AddressError, parse_address
from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError


def run_proxy(request: FenceOptions) -> None:
    example = "oneleader fence postgres-proxy 10.0.0.9:5432 --leader http://127.0.0.1:8101"
    if len(request.guarded) != 1:
        fail(f"expected one PostgreSQL server, for example: {example}")
    if request.leader is None:
        fail(f"--leader is required: it is the address of this host's sidecar, for example: {example}")
    scheme, host, port = parse_service_url(request.leader if "://" in request.leader else f"http://{request.leader}")
    try:
        address = parse_address(request.guarded[0])
    except AddressError as problem:
        fail(str(problem))
    mode = request.sslmode or ("prefer" if request.insecure or is_local_host(address.host) else "require")
    server = Server(address, _tls(mode, request), needed=mode != "prefer")
    url_host = f"[{host}]" if ":" in host else host
    listen = request.listen or POSTGRES_LISTENS
    if not request.insecure:
        _require_loopback(listen)
    with open_listener(listen, str(address)) as socket:
        asyncio.run(_serve(server, f"{scheme}://{url_host}:{port}", socket))


def _require_loopback(listen: str) -> None:
    try:
        host = parse_address(listen).host
    except AddressError as problem:
        fail(f"--listen: {problem}")
    if not is_local_host(host):
        fail(
            f"--listen: other hosts could connect to {listen} without TLS, and would get this host's fencing token; "
            "listen on a loopback address, or pass --insecure if the network is trusted"
        )


def _tls(mode: str, request: FenceOptions) -> ssl.SSLContext | None:
    """Build the TLS context for a libpq `sslmode`. Only the `verify-` modes check the server's certificate."""
    verifies = mode.startswith("verify")
    ca_file, certificate, key = request.sslrootcert, request.sslcert, request.sslkey
    if ca_file is not None and not verifies:
        fail("--sslrootcert needs --sslmode verify-full or verify-ca")
    if mode == "verify-ca" and ca_file is None and (certificate is None) == (key is None):
        ca_file = _find_root_certificate()
    if (certificate is None) != (key is None) or (certificate is not None and ca_file is None):
        fail("a client certificate needs all of --sslcert, --sslkey and --sslrootcert")
    if mode == "disable":
        return None
    files = None if ca_file is None else TlsFiles(certificate, key, ca_file)
    try:
        tls = context_for(files, host_names=mode == "verify-full")
    except TlsFilesError as problem:
        fail(str(problem))
    if not verifies:
        tls.verify_mode = ssl.CERT_NONE
    return tls


def _find_root_certificate() -> Path:
    """Return libpq's default CA file for `verify-ca`, or exit if there is none.

    The system's CAs are no fallback: this mode ignores the host name, so any public certificate would be accepted.
    """
    path = os.environ.get("PGSSLROOTCERT") or os.path.expanduser("~/.postgresql/root.crt")  # noqa: PTH111
    if path == "system" or not os.access(path, os.F_OK):
        problem = "PGSSLROOTCERT is 'system'" if path == "system" else f"{path} was not found"
        fail(
            f"--sslmode verify-ca needs a root certificate file, but {problem}. Pass --sslrootcert FILE, or use "
            "--sslmode verify-full to check the host name against the system's CAs"
        )
    return Path(path)


async def _serve(server: Server, sidecar: str, listener: socket.socket) -> None:
    stopped = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stopped.set)
    async with open_token_proxy(server, sidecar) as serve:
        proxy_server = await asyncio.start_server(serve, sock=listener)
        await stopped.wait()
        proxy_server.close()
