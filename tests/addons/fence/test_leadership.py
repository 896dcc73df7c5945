"""What a host may believe of its sidecar's answers, and of their absence."""

import asyncio
from types import SimpleNamespace

import httpcore
import pytest

from oneleader.addons.fence.leadership import Leadership
from tests.support.idle_clock import run_on_idle_clock


class Answers:
    """In the place of a pool of connections: what is asked for is answered by these in turn."""

    def __init__(self, *answers: bytes | Exception) -> None:
        self.answers = list(answers)

    async def request(self, method: str, url: str) -> SimpleNamespace:
        assert (method, url) == ("GET", "http://127.0.0.1:8101/leader?seconds=2")
        answer = self.answers.pop(0)
        await asyncio.sleep(0)
        if isinstance(answer, Exception):
            raise answer
        return SimpleNamespace(content=answer)


def list_tokens(*answers: bytes | Exception) -> list[int | None]:
    """The token after each answer."""

    async def main() -> list[int | None]:
        leadership = Leadership("http://127.0.0.1:8101", lambda: None)
        await leadership.close()
        leadership._pool = Answers(*answers)
        return [await leadership.fetch_token() for _ in answers]

    return asyncio.run(main())


LEADS = b'{"leads": true, "node": "client1", "token": 41, "since": "", "until": null, "seconds_left": %s}'


def test_token_follows_sidecar_response() -> None:
    other = b'{"leads": false, "node": "client2", "token": 42, "since": "", "until": null, "seconds_left": null}'
    assert list_tokens(b"null", LEADS % b"9.5", other, LEADS % b"null") == [None, 41, None, 41]


@pytest.mark.parametrize(
    "trouble", [httpcore.ConnectError(), httpcore.ReadError(), httpcore.RemoteProtocolError(), TimeoutError(), b"ok\n"]
)
def test_token_stays_valid_until_expiry_when_sidecar_fails(trouble: bytes | Exception) -> None:
    assert list_tokens(LEADS % b"60", trouble, LEADS % b"0", trouble) == [41, 41, None, None]


def test_token_expires_without_another_response():
    async def main():
        changed = asyncio.Event()
        leadership = Leadership("http://127.0.0.1:8101", changed.set)
        await leadership.close()
        leadership._pool = Answers(LEADS % b"0.05")
        assert await leadership.fetch_token() == 41
        changed.clear()
        await asyncio.wait_for(changed.wait(), 5)
        assert leadership.token is None

    run_on_idle_clock(main())


def test_token_is_dropped_when_sidecar_exits() -> None:
    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + LEADS % b"60")
        writer.close()

    async def main() -> None:
        sidecar = await asyncio.start_server(answer, "127.0.0.1", 0)
        leadership = Leadership(f"http://127.0.0.1:{sidecar.sockets[0].getsockname()[1]}", lambda: None)
        assert await leadership.fetch_token() == 41
        sidecar.close()
        assert await leadership.fetch_token() is None
        await leadership.close()

    asyncio.run(main())


def test_concurrent_token_fetches_share_one_request() -> None:
    async def main() -> None:
        leadership = Leadership("http://127.0.0.1:8101", lambda: None)
        await leadership.close()
        leadership._pool = Answers(LEADS % b"60", LEADS % b"60")
        assert await asyncio.gather(*(leadership.fetch_token() for _ in range(50))) == [41] * 50

    asyncio.run(main())
