"""Nodes talk over real sockets: payloads arrive in order, peers come and go, and those who do not belong stay out."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import replace
from random import Random

import pytest

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.limits import Limits
from oneleader.runtime.transport.sockets import InsecureAddressError
from oneleader.runtime.transport.tcp import TcpTransport
from tests.runtime.transport.nodes import NONSENSE, ONE, THREE, TWO, hello, joined, made, member, reserved, started
from tests.support.waiting import eventually_async

Addresses = dict[Name, Address]


def run(scene: Callable[[Addresses], Awaitable[None]], *names: Name) -> None:
    """Plays a scene on the addresses of these nodes."""

    async def play() -> None:
        with reserved(*names) as addresses:
            await scene(addresses)

    asyncio.run(play())


def test_payloads_arrive_once_and_in_order_with_their_sender() -> None:
    async def scene(addresses: Addresses) -> None:
        async with (
            started(member(ONE, addresses)) as one,
            started(member(TWO, addresses)) as two,
            started(member(THREE, addresses)) as three,
        ):
            await joined(one, two, three)
            sent = [b"%d" % number * (1 + number * 40) for number in range(1, 200)]
            for burst in (sent[:60], sent[60:]):
                for payload in burst:
                    one.transport.send(TWO, payload)
                    await asyncio.sleep(0)
                three.transport.send(TWO, burst[0])
            await eventually_async(lambda: len(two.got) == 201)
            assert [payload for sender, payload in two.got if sender == ONE] == sent
            assert [payload for sender, payload in two.got if sender == THREE] == [sent[0], sent[60]]
            assert one.got == three.got == []
            assert (one.transport.stats.sent, two.transport.stats.received) == (199, 201)

    run(scene, ONE, TWO, THREE)


def test_messages_to_absent_peer_are_queued_dropping_oldest() -> None:
    async def scene(addresses: Addresses) -> None:
        async with started(member(ONE, addresses), limits=Limits(waiting=5)) as one:
            for number in range(20):
                one.transport.send(TWO, b"%d" % number)
            assert not one.transport.connected(TWO)
            assert one.transport.stats.dropped["queue_full"] == 15
            await eventually_async(lambda: one.transport.stats.failed_dials > 0)
            async with started(member(TWO, addresses)) as two:
                await eventually_async(lambda: len(two.got) == 5)
                assert two.got == [(ONE, b"%d" % number) for number in range(15, 20)]

    run(scene, ONE, TWO)


def test_peer_that_never_reads_causes_bounded_buffering() -> None:
    async def scene(addresses: Addresses) -> None:
        async with started(member(ONE, addresses), limits=Limits(waiting=5)) as one:
            host, port = addresses[TWO]
            accepted: list[asyncio.StreamWriter] = []

            async def silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
                accepted.append(writer)
                await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
                writer.write(hello(TWO, ONE))

            async with await asyncio.start_server(silent, host, port, limit=1024):
                await eventually_async(lambda: one.transport.connected(TWO))
                for _ in range(3000):
                    one.transport.send(TWO, b"x" * 60_000)
                assert not one.transport.connected(TWO)
                stats = one.transport.stats
                assert stats.dropped["queue_full"] > 2000
                assert stats.sent + stats.dropped["queue_full"] + 5 == 3000
                for writer in accepted:
                    writer.transport.abort()
                await eventually_async(lambda: one.broken == [TWO])

    run(scene, ONE, TWO)


def test_disconnect_is_reported_once_and_peer_is_redialled() -> None:
    async def scene(addresses: Addresses) -> None:
        async with started(member(ONE, addresses)) as one:
            for round_ in (1, 2, 3):
                async with started(member(TWO, addresses)) as two:
                    await joined(one, two)
                    one.transport.send(TWO, b"%d" % round_)
                    await eventually_async(lambda two=two: len(two.got) == 1)  # type: ignore[misc]
                    two.transport.send(ONE, b"back")
                    await eventually_async(lambda round_=round_: len(one.got) == round_)  # type: ignore[misc]
                await eventually_async(lambda: not one.transport.connected(TWO))
                failed = one.transport.stats.failed_dials
                await eventually_async(lambda failed=failed: one.transport.stats.failed_dials > failed + 2)  # type: ignore[misc]
                assert one.broken == [TWO] * round_
                assert two.broken == []  # it closed of its own accord
            assert one.transport.stats.reconnects == 2

    run(scene, ONE, TWO)


def test_incoming_connection_triggers_immediate_redial() -> None:
    async def scene(addresses: Addresses) -> None:
        patient = Limits(shortest_delay=3600, longest_delay=3600)
        async with started(member(ONE, addresses), limits=patient) as one:
            await eventually_async(lambda: one.transport.stats.failed_dials > 0)
            async with started(member(TWO, addresses)) as two:
                await joined(one, two)

    run(scene, ONE, TWO)


def test_new_connection_with_same_name_replaces_old() -> None:
    async def scene(addresses: Addresses) -> None:
        with reserved(THREE) as elsewhere:
            async with started(member(ONE, addresses)) as one, started(member(TWO, addresses)) as two:
                await joined(one, two)
                double = replace(member(TWO, addresses), listen=elsewhere[THREE])
                async with started(double) as other:
                    await eventually_async(lambda: other.transport.connected(ONE))
                    await eventually_async(lambda: one.transport.stats.replaced > 0)
                    await eventually_async(lambda: two.broken == [ONE])

    run(scene, ONE, TWO)


@pytest.mark.parametrize(
    ("reason", "changes"),
    [
        ("cluster", {"name": "payments"}),
        ("protocol", {"protocol": "bully"}),
        ("spec", {"spec": ("00" * 32,)}),
        ("stranger", {"peers": {}}),
    ],
)
def test_mismatched_node_is_rejected_on_both_sides(
    reason: str, changes: dict[str, object], caplog: pytest.LogCaptureFixture
) -> None:
    async def scene(addresses: Addresses) -> None:
        wrong = replace(member(TWO, addresses), **changes)  # type: ignore[arg-type]
        async with started(member(ONE, addresses)) as one, started(wrong) as two:
            one.transport.send(TWO, b"secret")
            await eventually_async(lambda: two.transport.stats.refused[reason] > 0)
            await eventually_async(lambda: one.transport.stats.refused_by_peer[reason] > 0)
            if "peers" not in changes:
                await eventually_async(lambda: one.transport.stats.refused[reason] > 0)
                await eventually_async(lambda: two.transport.stats.refused_by_peer[reason] > 0)
            assert not one.transport.connected(TWO)
            await eventually_async(lambda: f"({reason}: " in (one.transport.trouble(TWO) or ""))
            assert (one.got, two.got, one.broken, two.broken) == ([], [], [], [])

    with caplog.at_level(logging.WARNING):
        run(scene, ONE, TWO)
    logged = {(record.__dict__["by"], record.__dict__["reason"]) for record in caplog.records}
    assert logged == {("peer", reason), ("this node", reason)}


@pytest.mark.parametrize(("calls", "logged"), [(1, []), (2, ["gone"])])
def test_only_a_peer_that_hangs_up_again_is_logged(
    calls: int, logged: list[str], caplog: pytest.LogCaptureFixture
) -> None:
    async def scene(addresses: Addresses) -> None:
        answered = []

        def hang_up(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            answered.append(writer)
            if len(answered) == calls:
                server.close()
            writer.close()

        server = await asyncio.start_server(hang_up, *addresses[TWO])
        async with server, started(member(ONE, addresses)) as one:
            await eventually_async(lambda: "cannot connect" in (one.transport.trouble(TWO) or ""))

    with caplog.at_level(logging.WARNING):
        run(scene, ONE, TWO)
    assert [record.__dict__["reason"] for record in caplog.records] == logged


def test_wrong_node_at_peer_address_is_rejected() -> None:
    async def scene(addresses: Addresses) -> None:
        at_two = replace(member(THREE, addresses), listen=addresses[TWO])
        async with started(member(ONE, addresses)) as one, started(at_two) as three:
            await eventually_async(lambda: three.transport.stats.refused["addressee"] > 0)
            await eventually_async(lambda: one.transport.stats.refused_by_peer["addressee"] > 0)
            assert not one.transport.connected(TWO)

    run(scene, ONE, TWO, THREE)


def test_malformed_message_closes_connection_and_reconnects() -> None:
    async def scene(addresses: Addresses) -> None:
        async with started(member(ONE, addresses)) as one, started(member(TWO, addresses)) as two:
            await joined(one, two)
            one.transport.send(TWO, NONSENSE)
            await eventually_async(lambda: one.transport.stats.reconnects == 1)
            one.transport.send(TWO, b"sense")
            await eventually_async(lambda: two.got == [(ONE, b"sense")])
            assert two.transport.stats.dropped["malformed"] == 1
            assert two.broken == []  # it was its own doing
            assert one.broken == [TWO]

    run(scene, ONE, TWO)


def test_oversized_payload_is_dropped_by_sender_and_receiver() -> None:
    async def scene(addresses: Addresses) -> None:
        small = Limits(frame_bytes=100)
        async with started(member(ONE, addresses)) as one, started(member(TWO, addresses), limits=small) as two:
            await joined(one, two)
            two.transport.send(ONE, b"x" * 101)
            two.transport.send(ONE, b"")
            assert two.transport.stats.dropped["too_large"] == 2
            one.transport.send(TWO, b"x" * 101)
            await eventually_async(lambda: two.transport.stats.dropped["oversize"] == 1)
            await eventually_async(lambda: one.transport.stats.reconnects == 1)
            one.transport.send(TWO, b"x" * 100)
            await eventually_async(lambda: two.got == [(ONE, b"x" * 100)])

    run(scene, ONE, TWO)


def test_closed_transport_sends_and_reports_nothing() -> None:
    async def scene(addresses: Addresses) -> None:
        async with started(member(TWO, addresses)) as two:
            async with started(member(ONE, addresses)) as one:
                await joined(one, two)
                one.transport.send(TWO, b"last")
            one.transport.send(TWO, b"too late")
            await eventually_async(lambda: two.broken == [ONE])
            assert two.got == [(ONE, b"last")]
            assert one.transport.stats.dropped["closed"] == 1
            assert one.broken == []

    run(scene, ONE, TWO)


def test_notes_reach_connected_peers_separately_from_payloads() -> None:
    async def scene(addresses: Addresses) -> None:
        async with started(member(ONE, addresses)) as one:
            one.transport.note(b"missed")
            assert one.transport.trouble(TWO) is not None
            async with started(member(TWO, addresses)) as two:
                await joined(one, two)
                one.transport.note(b"read")
                await eventually_async(lambda: bool(two.notes))
                assert (two.notes, two.got) == ([(ONE, b"read")], [])
                assert one.transport.trouble(TWO) is None

    run(scene, ONE, TWO)


def test_send_rejects_unknown_peer() -> None:
    async def scene(addresses: Addresses) -> None:
        node = made(member(ONE, addresses))
        with pytest.raises(ValueError, match="node3 is not a peer of node1"):
            node.transport.send(THREE, b"hello")
        with pytest.raises(ValueError, match="TLS is not configured"):
            node.transport.reload()
        assert not node.transport.connected(THREE)
        await node.transport.close()

    run(scene, ONE, TWO)


@pytest.mark.parametrize("host", ["0.0.0.0", "::"])
def test_public_listener_without_tls_requires_insecure(host: str) -> None:
    async def scene(addresses: Addresses) -> None:
        open_to_all = replace(member(ONE, addresses), listen=Address(host, 0))
        node = made(open_to_all)
        with pytest.raises(InsecureAddressError, match="without TLS anyone can impersonate a peer"):
            await node.transport.start()
        await node.transport.close()
        if host == "0.0.0.0":
            insecure = TcpTransport(open_to_all, lambda _, __: None, lambda _: None, Random(0), insecure=True)
            await insecure.start()
            assert insecure.address.port > 0
            await insecure.close()

    run(scene, ONE, TWO)
