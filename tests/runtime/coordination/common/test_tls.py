"""TLS to the servers of others."""

import asyncio
import shutil
import socket
import ssl
from pathlib import Path

import pytest

from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.transport.tls import TlsFiles, contexts
from tests.runtime.transport.certificates import authority, handshake_succeeds


async def test_tls_files_are_reloaded_for_each_connection(tmp_path: Path) -> None:
    """And what cannot be read stays as it was."""
    before, after, trusted = authority(tmp_path, "before"), authority(tmp_path, "after"), tmp_path / "trusted.pem"
    accepting, own = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH), after.sign("server", "localhost")
    accepting.load_cert_chain(own.certificate, own.key)
    server = await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=accepting)
    trusted.write_bytes(before.certificate.read_bytes())
    context = context_for(TlsFiles(None, None, trusted))

    async def connect() -> None:
        _, writer = await asyncio.open_connection("localhost", server.sockets[0].getsockname()[1], ssl=context)
        writer.close()

    with pytest.raises(ssl.SSLCertVerificationError):
        await connect()
    trusted.write_bytes(after.certificate.read_bytes())
    await connect()
    trusted.unlink()
    await connect()
    server.close()


def make_server_context(files: TlsFiles) -> ssl.SSLContext:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(files.certificate, files.key)
    return context


@pytest.mark.parametrize("blocking", [False, True], ids=["asyncio", "socket"])
async def test_replaced_ca_is_no_longer_trusted(tmp_path: Path, blocking: bool) -> None:
    old, new, trusted = authority(tmp_path, "old"), authority(tmp_path, "new"), tmp_path / "trusted.pem"
    shutil.copy(old.certificate, trusted)
    context = context_for(TlsFiles(None, None, trusted))
    accepting = make_server_context(old.sign("server", "localhost"))
    async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=accepting) as server:
        address = server.sockets[0].getsockname()

        def connect_blocking() -> None:
            with socket.create_connection(address) as plain:
                context.wrap_socket(plain, server_hostname="localhost").close()

        async def connect() -> None:
            if blocking:
                await asyncio.to_thread(connect_blocking)
            else:
                _, writer = await asyncio.open_connection(*address, ssl=context, server_hostname="localhost")
                writer.transport.abort()

        await connect()
        shutil.copy(new.certificate, trusted)
        with pytest.raises(ssl.SSLCertVerificationError):
            await connect()
        shutil.copy(old.certificate, trusted)
        await connect()


@pytest.mark.parametrize("host_names", [True, False])
def test_reload_keeps_host_name_check(tmp_path: Path, host_names: bool) -> None:
    old, new = authority(tmp_path, "old"), authority(tmp_path, "new")
    context = context_for(TlsFiles(None, None, old.certificate), host_names=host_names)
    server = make_server_context(new.sign("server", "another.example"))
    shutil.copy(new.certificate, old.certificate)
    assert handshake_succeeds(context, server) is not host_names


def test_half_replaced_key_pair_keeps_previous_files(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    ca = authority(tmp_path, "ca")
    files, renewed = ca.sign("client", "client"), ca.sign("renewed", "client")
    context, server = context_for(files), contexts(ca.sign("server", "localhost")).accepting
    shutil.copy(renewed.certificate, files.certificate)
    assert handshake_succeeds(context, server)
    assert handshake_succeeds(context, server)
    assert [record.levelname for record in caplog.records] == ["WARNING"]
