"""Renewed certificates are taken while a node runs, and only such as others take."""

import asyncio
import logging
import shutil
import ssl
import time
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from oneleader.runtime.transport import renewal
from oneleader.runtime.transport.renewal import SECONDS_PER_DAY, OwnCertificate, create_server_context
from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError, contexts
from tests.runtime.transport.certificates import authority, handshake_succeeds
from tests.support.waiting import eventually_async

NAME = "node1.orders"
log = logging.getLogger("renewal")


def test_certificates_are_reloaded_when_changed_and_valid(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)
    ours, theirs = authority(tmp_path, "ours", days=400), authority(tmp_path, "theirs", days=400)
    first, second = (ours.sign(str(days), NAME, days=days) for days in (3, 90))
    live = TlsFiles(tmp_path / "certificate", tmp_path / "key", tmp_path / "authority")

    def install(files: TlsFiles) -> None:
        for source, target in zip(
            (files.certificate, files.key, files.authority), (live.certificate, live.key, live.authority), strict=True
        ):
            assert source is not None and target is not None
            shutil.copy(source, target)

    async def scene() -> None:
        install(first)
        own = OwnCertificate(live, NAME, log)
        ends = own.contexts.ends
        assert own.get_status().warnings == ("the certificate expires in 2 days: renew it",)
        watch = asyncio.create_task(own.watch(0.01))
        for files, why in (
            (ours.sign("other", "node2.orders"), "it was not issued for node1.orders"),
            (theirs.sign("strange", NAME), "they trust a different CA"),
            (
                TlsFiles(second.certificate, first.key, first.authority),
                "must be a PEM certificate and its matching key",
            ),
        ):
            install(files)
            await eventually_async(lambda why=why: why in caplog.text)
            assert any(why in warning for warning in own.get_status().warnings)
            assert own.contexts.ends == ends
        live.authority.unlink()
        await eventually_async(lambda: "authority cannot be read: No such file" in caplog.text)
        assert "reloaded the" not in caplog.text
        install(second)
        await eventually_async(lambda: "reloaded the certificates" in caplog.text)
        assert own.get_status().warnings == ()
        assert own.contexts.ends is not None and own.contexts.ends - time.time() > 80 * SECONDS_PER_DAY
        install(theirs.sign("reloaded", NAME, days=90))  # whoever asks for it may know that the others have it, too
        own.reload()
        assert own.get_status().warnings == ()
        watch.cancel()

    asyncio.run(scene())


def test_secondary_server_uses_renewed_certificate(tmp_path: Path) -> None:
    ours = authority(tmp_path, "ours", days=400)
    first, second = (ours.sign(str(days), NAME, days=days) for days in (3, 90))

    async def shown(port: int) -> str:
        _, writer = await asyncio.open_connection("127.0.0.1", port, ssl=contexts(first).dialling)
        found = writer.get_extra_info("peercert")["notAfter"]
        writer.transport.abort()
        return str(found)

    async def scene() -> None:
        own = OwnCertificate(first, NAME, log)
        context = create_server_context(first, own)
        async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=context) as server:
            port = server.sockets[0].getsockname()[1]
            before = await shown(port)
            own.contexts = contexts(second)
            assert await shown(port) != before

    asyncio.run(scene())


def test_ca_can_be_rotated_in_stages(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)
    old, new = authority(tmp_path, "old"), authority(tmp_path, "new")
    before, after = old.sign("before", NAME), new.sign("after", NAME)
    both = old.certificate.read_text() + new.certificate.read_text()
    assert before.certificate is not None and after.certificate is not None and before.key and after.key
    live = TlsFiles(tmp_path / "certificate", tmp_path / "key", tmp_path / "authority")
    assert live.certificate is not None and live.key is not None

    async def scene() -> None:
        shutil.copy(before.certificate, live.certificate)
        shutil.copy(before.key, live.key)
        live.authority.write_text(old.certificate.read_text())
        own = OwnCertificate(live, NAME, log)
        watch = asyncio.create_task(own.watch(0.01))
        for step, (trusted, files) in enumerate(((both, before), (both, after), (new.certificate.read_text(), after))):
            shutil.copy(files.certificate, live.certificate)
            shutil.copy(files.key, live.key)
            live.authority.write_text(trusted)
            await eventually_async(lambda step=step: caplog.text.count("reloaded the certificates") > step)
        watch.cancel()

    asyncio.run(scene())
    assert "cannot reload" not in caplog.text


@pytest.mark.parametrize("context_of", ["node", "second server", "second server with its own files"])
def test_server_rejects_clients_of_a_removed_ca(tmp_path: Path, context_of: str) -> None:
    old, new, trusted = authority(tmp_path, "old"), authority(tmp_path, "new"), tmp_path / "trusted.pem"
    trusted.write_text(old.certificate.read_text() + new.certificate.read_text())
    old_client, new_client = (contexts(replace(ca.sign("peer", NAME), authority=trusted)).dialling for ca in (old, new))
    files = replace(new.sign("own", NAME), authority=trusted)
    own = OwnCertificate(files, NAME, log)
    second = create_server_context(files, own if context_of == "second server" else None)

    def accepts(client: ssl.SSLContext) -> bool:
        return handshake_succeeds(client, own.contexts.accepting if context_of == "node" else second)

    assert accepts(old_client) and accepts(new_client)
    shutil.copy(new.certificate, trusted)
    own.reload()
    assert not accepts(old_client)
    assert accepts(new_client)


def test_rejected_files_are_tried_again_and_logged_once(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    ours = authority(tmp_path, "ours", days=400)
    own = OwnCertificate(ours.sign("live", NAME, days=3), NAME, log)
    renewed = contexts(ours.sign("live", NAME, days=90))
    monkeypatch.setattr(renewal, "reload_contexts", Mock(side_effect=[*[TlsFilesError("not yet valid")] * 3, renewed]))

    async def scene() -> None:
        watch = asyncio.create_task(own.watch(0.01))
        await eventually_async(lambda: own.contexts is renewed)
        watch.cancel()

    asyncio.run(scene())
    assert (caplog.text.count("not yet valid"), own.get_status().warnings) == (1, ())
