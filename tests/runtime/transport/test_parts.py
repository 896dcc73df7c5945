"""The small parts: what waits for a peer, when it is dialled again, what is logged, what is counted."""

import asyncio
import errno
import logging
import socket
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.backoff import delay
from oneleader.runtime.transport.cluster import Cluster
from oneleader.runtime.transport.limits import Limits
from oneleader.runtime.transport.link import Link
from oneleader.runtime.transport.notices import Notices
from oneleader.runtime.transport.sockets import InsecureAddressError, is_itself, listen
from oneleader.runtime.transport.stats import Stats
from tests.runtime.transport.nodes import ONE, SPEC, made


class Pipe:
    """An outlet that accepts a given number of frames."""

    def __init__(self, room: int) -> None:
        self.room = room
        self.beside = False
        self.out: list[bytes] = []

    @property
    def writable(self) -> bool:
        return self.room > 0

    def write(self, body: bytes) -> None:
        self.room -= 1
        self.out.append(body)


def test_full_queue_drops_and_counts_oldest_messages() -> None:
    stats = Stats()
    link = Link(Limits(waiting=3), stats, lambda: 0.0)
    for number in range(10):
        link.send(b"%d" % number)
    link.outlet = pipe = Pipe(100)
    link.flush()
    assert pipe.out == [b"7", b"8", b"9"]
    assert (stats.sent, stats.dropped["queue_full"]) == (3, 7)


def test_stale_queued_messages_are_dropped_and_counted() -> None:
    now = 0.0
    stats = Stats()
    link = Link(Limits(waiting=3, waiting_seconds=2.0), stats, lambda: now)
    link.outlet = Pipe(0)
    link.flush()
    for at in range(5):
        now = float(at)
        link.send(b"%d" % at)
    assert (stats.dropped["stale"], stats.dropped["queue_full"]) == (2, 0)
    now = 5.5
    link.outlet = pipe = Pipe(100)
    link.flush()
    assert pipe.out == [b"4"]
    assert (stats.sent, stats.dropped["stale"]) == (1, 4)


def test_messages_queued_before_first_connection_do_not_expire() -> None:
    now = 0.0
    stats = Stats()
    link = Link(Limits(waiting_seconds=2.0), stats, lambda: now)
    link.send(b"once")
    now = 3600.0
    link.outlet = pipe = Pipe(100)
    link.flush()
    assert (pipe.out, stats.dropped["stale"]) == ([b"once"], 0)


@given(st.lists(st.one_of(st.just("send"), st.integers(0, 4)), max_size=60))
def test_link_preserves_order_and_counts_every_drop(events: list[str | int]) -> None:
    stats = Stats()
    link = Link(Limits(waiting=3), stats, lambda: 0.0)
    link.outlet = pipe = Pipe(0)
    sent = 0
    for event in events:
        if isinstance(event, int):
            pipe.room += event
            link.flush()
        else:
            link.send(b"%d" % sent)
            sent += 1
    pipe.room = 100
    link.flush()
    numbers = [int(body) for body in pipe.out]
    assert numbers == sorted(set(numbers))
    assert len(numbers) == stats.sent == sent - stats.dropped["queue_full"]


def test_backoff_doubles_up_to_maximum() -> None:
    delays = [[delay(attempt, 0.01, 1.0, Random(seed)) for seed in range(200)] for attempt in (0, 1, 5, 7, 1000)]
    most = [0.01, 0.02, 0.32, 1.0, 1.0]
    for drawn, bound in zip(delays, most, strict=True):
        assert all(bound / 2 <= one <= bound for one in drawn)
        assert len(set(drawn)) > 100


def test_repeated_log_messages_are_rate_limited(caplog: pytest.LogCaptureFixture) -> None:
    times = iter((0.0, 1.0, 9.9, 10.0, 11.0, 11.0))
    notices = Notices(logging.getLogger("of a test"), lambda: next(times), every=10.0)
    with caplog.at_level(logging.INFO):
        for _ in range(5):
            notices.log(logging.INFO, "refused", ("node2",), peer="node2")
        notices.log(logging.INFO, "refused", ("node3",), peer="node3")
    assert caplog.messages == ["refused peer=node2", "refused peer=node2 left_out=2", "refused peer=node3"]
    assert caplog.records[1].__dict__["left_out"] == 2


def test_log_values_with_spaces_or_quotes_are_quoted(caplog: pytest.LogCaptureFixture) -> None:
    notices = Notices(logging.getLogger("of a test"), lambda: 0.0)
    notices.log(logging.WARNING, "refused", peer="node2", by="this node", detail='a "b"', address="")
    assert caplog.messages == ['refused peer=node2 by="this node" detail="a \\"b\\"" address=""']
    assert caplog.records[0].__dict__["by"] == "this node"


def test_stats_counters_are_flat_named_integers() -> None:
    counters = Stats(sent=3).counters()
    assert counters["sent"] == 3
    assert counters["dropped.queue_full"] == 0
    assert counters["refused_by_peer.spec"] == 0
    assert all(type(value) is int for value in counters.values())


@pytest.mark.parametrize(
    "wrong",
    [
        {"frame_bytes": 0},
        {"frame_bytes": 2**32},
        {"waiting": 0},
        {"waiting_seconds": 0},
        {"shortest_delay": 2.0},
        {"frame_seconds": -1},
    ],
)
def test_limits_reject_invalid_values(wrong: dict[str, int]) -> None:
    with pytest.raises(ValueError, match=next(iter(wrong))):
        Limits(**wrong)


@pytest.mark.parametrize("host", ["0.0.0.0", "::"])
def test_loopback_only_listener_rejects_public_address(host: str) -> None:
    with pytest.raises(InsecureAddressError, match="insecure=True"):
        asyncio.run(listen(Address(host, 0), loopback_only=True))


def test_a_port_in_use_is_named() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(OSError, match=f"cannot listen on 127.0.0.1:{port}"):
            asyncio.run(listen(Address("127.0.0.1", port), loopback_only=True))


class Exhausted(socket.socket):
    """Fails to accept at first, as when there are no file descriptors left."""

    failures = 2

    def accept(self) -> tuple[socket.socket, object]:
        if self.failures:
            self.failures -= 1
            raise OSError(errno.EMFILE, "Too many open files")
        return super().accept()


def test_accept_is_retried_after_too_many_open_files(caplog: pytest.LogCaptureFixture) -> None:
    async def play() -> None:
        node = made(Cluster("orders", "raft", (SPEC,), ONE, Address("127.0.0.1", 0), {}))
        listening = Exhausted()
        listening.setblocking(False)
        listening.bind(("127.0.0.1", 0))
        listening.listen()
        node.transport._acceptor.start([listening])
        reader, writer = await asyncio.open_connection(*listening.getsockname())
        writer.write(b"GET /")
        assert await reader.read() == b""
        assert listening.failures == 0
        writer.close()
        await node.transport.close()

    asyncio.run(play())
    assert 'cannot_accept reason="Too many open files"' in caplog.messages


def test_a_connection_to_itself_is_recognised() -> None:
    with socket.socket() as alone:
        alone.bind(("127.0.0.1", 0))
        alone.connect(alone.getsockname())
        assert is_itself(alone)
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as other:
        assert not is_itself(other)
