"""A fencing proxy: what it hands on, and for how long an older leader's request may hold up a newer one's. The service
behind it is a socket."""

import asyncio
import logging
import sqlite3
from collections.abc import AsyncIterator

import pytest

from oneleader.addons.fence.http_proxy import Service, create_fencing_proxy
from oneleader.runtime.fencing import Application, MemoryTokens
from tests.addons.fence.http_proxy_support import Behind, ask, with_a_service
from tests.support.ports import free_ports

Header = tuple[bytes, bytes]


async def two_parts() -> AsyncIterator[bytes]:
    yield b"one"
    yield b"two"


def test_proxy_forwards_write_with_current_token() -> None:
    async def work(behind: Behind, proxy: Application) -> None:
        in_parts = (b"transfer-encoding", b"chunked"), (b"connection", b"x-mine"), (b"x-mine", b"1"), (b"x-kept", b"1")
        answer = await ask(proxy, "PUT", b"/fencing-token/5/a%2Fb", *in_parts, parts=two_parts())
        assert answer == (200, {b"X-Own": b"1"}, b"hi")
        (got,) = behind.got
        head, _, body = got.partition(b"\r\n\r\n")
        first, *lines = head.split(b"\r\n")
        assert first == b"PUT /a%2Fb?a=%20 HTTP/1.1"
        assert sorted(lines) == [
            b"fencing-token: 5",
            b"host: orders",
            b"transfer-encoding: chunked",
            b"via: 1.1 oneleader",
            b"x-forwarded-for: 10.0.0.7",
            b"x-kept: 1",
        ]
        assert body == b"3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n"

    with_a_service(work)


@pytest.mark.parametrize(
    ("said", "meant", "status"),
    [
        (b"/fencing-token/5", b"/", 200),
        (b"http://orders/fencing-token/5/7", b"/7", 200),
        (b"/a/fencing-token/5/7", b"", 428),
        (b"/fencing-tokens/5", b"", 428),
    ],
)
def test_proxy_reads_token_from_path_prefix(said: bytes, meant: bytes, status: int) -> None:
    async def work(behind: Behind, proxy: Application) -> None:
        assert (await ask(proxy, "DELETE", said))[0] == status
        assert [got.split(b"?")[0] for got in behind.got] == ([b"DELETE " + meant] if meant else [])

    with_a_service(work)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, {"old": 412, "none": 428, "reading": 200, "no number": 400}),
        ({"optional": True}, {"old": 412, "none": 200, "reading": 200, "no number": 400}),
        ({"reads_too": True}, {"old": 412, "none": 428, "reading": 428, "no number": 400}),
    ],
)
def test_proxy_options_control_which_requests_pass(options: dict[str, bool], expected: dict[str, int]) -> None:
    async def work(behind: Behind, proxy: Application) -> None:
        assert (await ask(proxy, "POST", b"/", (b"fencing-token", b"5")))[0] == 200
        found = {
            "old": await ask(proxy, "DELETE", b"/fencing-token/4/"),
            "none": await ask(proxy, "DELETE", b"/"),
            "reading": await ask(proxy, "GET", b"/"),
            "no number": await ask(proxy, "PUT", b"/fencing-token/x/"),
        }
        assert {name: status for name, (status, _, _) in found.items()} == expected
        assert len(behind.got) == 1 + list(expected.values()).count(200)

    with_a_service(work, **options)


def test_stale_streaming_write_blocks_new_leader_only_until_timeout() -> None:
    async def work(behind: Behind, proxy: Application) -> None:
        begun = asyncio.Event()

        async def trickles() -> AsyncIterator[bytes]:
            while True:
                yield b"one"
                begun.set()
                await asyncio.sleep(0.01)

        in_parts = (b"transfer-encoding", b"chunked")
        older = asyncio.create_task(ask(proxy, "PUT", b"/fencing-token/4/", in_parts, parts=trickles()))
        await begun.wait()
        assert (await ask(proxy, "PUT", b"/fencing-token/5/"))[0] == 200
        assert (await older)[0] == 504
        assert len(behind.got) == 1

    with_a_service(work, seconds=0.2)


def test_unreachable_or_invalid_upstream_returns_502(caplog: pytest.LogCaptureFixture) -> None:
    async def work(behind: Behind, proxy: Application) -> None:
        assert (await ask(proxy, "GET", b"/"))[0] == 502

    with_a_service(work, Behind(b""))
    with_a_service(work, Behind(b"220 mail\r\n"))
    with_a_service(work, Behind(b"HTTP/1.1 999 Odd\r\n\r\n"))
    assert len([one for one in caplog.records if one.levelno == logging.WARNING]) == 3


def test_only_a_request_that_reached_the_service_raises_the_fence() -> None:
    store = MemoryTokens()
    nowhere = Service(b"http", b"127.0.0.1", free_ports(1)[0], 30.0)

    async def work(behind: Behind, proxy: Application) -> None:
        unconnected = create_fencing_proxy(nowhere, store, optional=False, reads_too=False)
        assert (await ask(unconnected, "PUT", b"/fencing-token/9/"))[0] == 502
        assert [(await ask(proxy, "PUT", b"/fencing-token/%d/" % token))[0] for token in (5, 4)] == [502, 412]

    with_a_service(work, Behind(b""), store)


def test_token_store_failure_returns_503_without_forwarding() -> None:
    class Full:
        async def reserve(self, resource: str, token: int, request: str) -> bool:
            raise sqlite3.OperationalError("database or disk is full")

    async def work(behind: Behind, proxy: Application) -> None:
        assert (await ask(proxy, "PUT", b"/fencing-token/5/"))[0] == 503
        assert behind.got == []

    with_a_service(work, store=Full())
