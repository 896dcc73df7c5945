"""Specs and helpers that `test_http.py` shares with other test modules."""

import asyncio
import socket
from collections.abc import Awaitable, Callable
from pathlib import Path

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.configuration.reading import Config, settings_of
from oneleader.runtime.node.api import Node, open_node
from oneleader.runtime.transport.addresses import Address
from tests.support.founding import found

ANYWHERE = Address("127.0.0.1", 0)


async def ask(where: Address, path: str) -> tuple[str, str]:
    """The first line of an answer, and its body."""
    head, _, body = (await said(where, f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close")).partition("\r\n\r\n")
    return head.partition("\r\n")[0], body


async def said(where: Address, asked: str) -> str:
    """All that is answered until the connection is closed."""
    reader, writer = await asyncio.open_connection(*where)
    writer.write(f"{asked}\r\n\r\n".encode())
    answer = (await reader.read()).decode()
    writer.close()
    return answer


def alone(folder: Path, look: Callable[[Node], Awaitable[None]]) -> None:
    """Looks at a node whose peers are not there."""
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        members = {"node1": "127.0.0.1:0"} | {f"node{n}": f"127.0.0.{n}:{held.getsockname()[1]}" for n in (2, 3)}
        config = Config(cluster="test", node="node1", members=members, state=str(folder / "state"))
        settings = found(settings_of(config, {"node": PROCESS}), PROCESS)

        async def main() -> None:
            async with asyncio.timeout(20), open_node(settings, PROCESS) as node:
                await look(node)

        asyncio.run(main())
