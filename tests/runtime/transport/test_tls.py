"""With TLS, a node's certificate determines its identity, and the files are reloaded without a restart."""

import asyncio
import shutil
import ssl
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

import pytest

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.limits import Limits
from oneleader.runtime.transport.renewal import SECONDS_PER_DAY
from oneleader.runtime.transport.tcp import TcpTransport
from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError, contexts, find_certified_nodes
from tests.runtime.transport.certificates import authority, encrypted
from tests.runtime.transport.nodes import ONE, TWO, joined, made, member, reserved, started
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow


@dataclass(frozen=True)
class Files:
    """Certificates of the cluster's authority, and one of another's that has the same name."""

    one: TlsFiles
    two: TlsFiles
    wild: TlsFiles
    strange: TlsFiles
    locked: TlsFiles


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Files:
    ours = authority(tmp_path_factory.mktemp("ours"), "authority")
    theirs = authority(tmp_path_factory.mktemp("theirs"), "authority")
    one = ours.sign("one", "elsewhere", "NODE1.orders")
    strange = replace(theirs.sign("two", "node2.orders"), authority=ours.certificate)
    return Files(one, ours.sign("two", "node2.orders"), ours.sign("wild", "*.orders"), strange, encrypted(one))


def run(scene: Callable[[dict[Name, Address]], Awaitable[None]]) -> None:
    async def play() -> None:
        with reserved(ONE, TWO) as addresses:
            await scene(addresses)

    asyncio.run(play())


def test_nodes_exchange_payloads_over_tls(files: Files) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        async with started(member(ONE, addresses), files.one) as one:
            for round_ in (1, 2):
                async with started(member(TWO, addresses), files.two) as two:
                    await joined(one, two)
                    payloads = [bytes((number,)) * 60_000 for number in range(20)]
                    for payload in payloads:
                        one.transport.send(TWO, payload)
                    two.transport.send(ONE, b"small")
                    await eventually_async(lambda two=two: len(two.got) == 20)  # type: ignore[misc]
                    await eventually_async(lambda round_=round_: len(one.got) == round_)  # type: ignore[misc]
                    assert two.got == [(ONE, payload) for payload in payloads]
                await eventually_async(lambda round_=round_: one.broken == [TWO] * round_)  # type: ignore[misc]

    run(scene)


def test_a_certificate_with_another_name_is_refused(files: Files) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        for wrong in (files.one, files.wild):
            async with started(member(ONE, addresses), files.one) as one, started(member(TWO, addresses), wrong) as two:
                one.transport.send(TWO, b"secret")
                await eventually_async(lambda: one.transport.stats.refused["certificate"] > 1)
                await eventually_async(lambda: two.transport.stats.refused_by_peer["certificate"] > 1)
                assert not one.transport.connected(TWO)
                assert two.got == []

    run(scene)


def test_rejection_raises_no_event_loop_error(files: Files) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        errors: list[dict[str, object]] = []
        asyncio.get_running_loop().set_exception_handler(lambda _, error: errors.append(error))
        async with started(member(ONE, addresses), files.one) as one, started(member(TWO, addresses), files.one) as two:
            await eventually_async(lambda: one.transport.stats.refused["certificate"] > 3)
            await eventually_async(lambda: two.transport.stats.refused_by_peer["certificate"] > 3)
        assert errors == []

    run(scene)


def test_other_names_can_be_configured(files: Files) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        async with started(member(TWO, addresses), files.two) as two:
            got: list[bytes] = []
            one = TcpTransport(
                member(ONE, addresses),
                lambda _, payload: got.append(payload),
                lambda _: None,
                Random(1),
                tls=files.one,
                certificate_names={TWO: "node2.payments"},
            )
            await one.start()
            await eventually_async(lambda: one.stats.refused["certificate"] > 0)
            await eventually_async(lambda: two.transport.stats.refused_by_peer["certificate"] > 0)
            assert not two.transport.connected(ONE)
            await one.close()

    run(scene)


@pytest.mark.parametrize("how", ["another authority", "no certificate", "no TLS", "an older TLS"])
def test_peer_without_ca_signed_certificate_is_rejected(files: Files, how: str) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        async with started(member(ONE, addresses), files.one) as one:
            if how in {"another authority", "no TLS"}:
                async with started(member(TWO, addresses), None if how == "no TLS" else files.strange) as two:
                    one.transport.send(TWO, b"secret")
                    await eventually_async(lambda: one.transport.stats.refused["tls"] > 1)
                    assert not two.transport.connected(ONE)
                    assert two.got == []
                return
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(files.one.authority)
            context.check_hostname = False
            if how == "an older TLS":
                context.load_cert_chain(files.two.certificate, files.two.key)
                context.maximum_version = ssl.TLSVersion.TLSv1_2
            try:
                reader, writer = await asyncio.open_connection(*addresses[ONE], ssl=context)
                assert await reader.read() == b""
                writer.transport.abort()
            except ssl.SSLError, ConnectionError:
                pass
            await eventually_async(lambda: one.transport.stats.refused["tls"] > 0)

    run(scene)


def test_connections_that_never_start_tls_are_closed(files: Files) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        few = Limits(unauthenticated=3, handshake_seconds=1.5)
        async with started(member(ONE, addresses), files.one, few) as one:
            strangers = [await asyncio.open_connection(*addresses[ONE]) for _ in range(8)]
            await eventually_async(lambda: one.transport.stats.refused["crowded"] == 5)
            await eventually_async(lambda: one.transport.stats.refused["timeout"] == 3)
            for reader, writer in strangers:
                assert await reader.read() == b""
                writer.transport.abort()
            async with started(member(TWO, addresses), files.two) as two:
                await joined(one, two)

    run(scene)


def test_reload_applies_to_new_connections_and_ignores_bad_files(files: Files, tmp_path: Path) -> None:
    live = TlsFiles(tmp_path / "certificate", tmp_path / "key", tmp_path / "authority")

    def install(them: TlsFiles) -> None:
        for source, target in ((them.certificate, live.certificate), (them.key, live.key)):
            shutil.copy(source, target)
        shutil.copy(them.authority, live.authority)

    async def scene(addresses: dict[Name, Address]) -> None:
        install(files.two)
        async with started(member(TWO, addresses), live) as two:
            async with started(member(ONE, addresses), files.one) as one:
                await joined(one, two)
                live.key.write_text("broken off in the midd")
                with pytest.raises(TlsFilesError, match="must be a PEM certificate and its matching key"):
                    two.transport.reload()
                install(files.wild)
                live.authority.unlink()
                with pytest.raises(TlsFilesError, match="authority cannot be read: No such file"):
                    two.transport.reload()
                one.transport.send(TWO, b"as before")
                await eventually_async(lambda: two.got == [(ONE, b"as before")])
            async with started(member(ONE, addresses), files.one) as one:  # also for new connections
                await joined(one, two)
                install(files.strange)
                with pytest.raises(
                    TlsFilesError, match=r"other nodes would reject .*certificate: it is not signed by a CA in"
                ):
                    two.transport.reload()
                one.transport.send(TWO, b"still")
                await eventually_async(lambda: len(two.got) == 2)
                assert one.broken == []
            async with started(member(ONE, addresses), files.one) as one:  # the one that was fit is in use
                await joined(one, two)
                install(files.two)
                two.transport.reload()
                await joined(one, two)

    run(scene)


def test_invalid_tls_files_are_reported(files: Files, tmp_path: Path) -> None:
    empty = tmp_path / "empty"
    empty.write_bytes(b"")
    for wrong, words in (
        (replace(files.one, key=files.two.key), "must be a PEM certificate and its matching key"),
        (replace(files.one, certificate=empty), "empty and .* must be a PEM certificate"),
        (replace(files.one, authority=empty), "empty does not contain a PEM CA certificate"),
        (replace(files.one, key=tmp_path), "cannot be read: Is a directory"),
        (files.locked, "without a passphrase"),
    ):
        with pytest.raises(TlsFilesError, match=words):
            contexts(wrong)


def test_certificate_expiry_is_read_and_warned_about(
    files: Files, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    for of in (files.one, files.strange):  # the latter's authority is another one, of the same name
        ends = contexts(of).ends
        assert ends is not None
        assert 0 < ends - time.time() <= 2 * SECONDS_PER_DAY
    ours = authority(tmp_path, "lasting", days=100)
    long, longer = (ours.sign(f"for{days}", "node1.orders", days=days) for days in (50, 500))
    assert [round((contexts(of).ends or 0.0) - time.time(), -4) / SECONDS_PER_DAY for of in (long, longer)] == [
        pytest.approx(50, abs=1),
        pytest.approx(100, abs=1),  # no longer than its authority's
    ]

    async def scene(addresses: dict[Name, Address]) -> None:
        for of, soon in ((long, False), (files.one, True)):
            caplog.clear()
            async with started(member(ONE, addresses), of):
                pass
            assert any("own_certificate_ends_soon days=1 at=20" in one for one in caplog.messages) == soon

    run(scene)


def test_tls_allows_listening_on_all_interfaces(files: Files) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        node = made(replace(member(ONE, addresses), listen=Address("0.0.0.0", 0)), files.one)
        await node.transport.start()
        assert node.transport.address.port > 0
        await node.transport.close()

    run(scene)


@pytest.mark.parametrize(
    ("certificate", "names"),
    [
        (None, set()),
        ({}, set()),
        ({"subject": ((("commonName", "node1.orders"),),)}, set()),
        ({"subjectAltName": (("DNS", "Node1.Orders"), ("DNS", "x"))}, {ONE}),
        ({"subjectAltName": (("DNS", "*.orders"), ("IP Address", "node1.orders"))}, set()),
        ({"subjectAltName": (("DNS", "node1.orders"), ("DNS", "node2.orders"))}, {ONE, TWO}),
    ],
)
def test_certificate_names_must_match_whole_dns_entry(
    certificate: Mapping[str, object] | None, names: set[Name]
) -> None:
    assert find_certified_nodes(certificate, {ONE: "node1.orders", TWO: "node2.orders"}) == names


def test_node_warns_if_peers_would_reject_its_certificate(files: Files, caplog: pytest.LogCaptureFixture) -> None:
    async def scene(addresses: dict[Name, Address]) -> None:
        for them, words in (
            (files.two, None),
            (files.one, "it was not issued for node2.orders"),
            (files.strange, "not signed by a CA in "),
        ):
            caplog.clear()
            async with started(member(TWO, addresses), them) as two:
                two.transport.reload()
            said = [one.getMessage() for one in caplog.records if "own_certificate_unfit" in one.getMessage()]
            assert len(said) == (0 if words is None else 2)
            assert all(words is not None and words in each for each in said)

    run(scene)
