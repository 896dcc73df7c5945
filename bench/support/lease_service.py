"""A client that writes to a store, with its fencing token, while it holds a lease.

    python -m bench.support.lease_service CLIENT.TOML HOST:PORT

After it loses the lease, it sends a few more writes, like a careless service that does not check the clock. Each write
is one line to the store (`bench.support.lease_store`), which acknowledges it.
"""

import asyncio
import contextlib
import ctypes
import signal
import sys
from pathlib import Path
from typing import Any

import msgspec

from bench.support.lease_store import Write
from oneleader.generated.lease.client import PROCESS
from oneleader.generated.lease.lock_service import PROCESS as LOCK_SERVICE
from oneleader.generated.lease.storage import PROCESS as STORAGE
from oneleader.runtime.configuration.reading import read_config, settings_of
from oneleader.runtime.node.api import Node, open_node
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.trace import record_trace
from oneleader.runtime.transport.addresses import parse_address

KINDS: dict[str, Process[Any, Any]] = {"client": PROCESS, "lock_service": LOCK_SERVICE, "storage": STORAGE}
WRITE_INTERVAL_SECONDS = 0.005
"""Seconds between writes."""
LATE_WRITES = 10


class Store:
    """A client connection to the store."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer
        self._lock = asyncio.Lock()

    async def write(self, node: Node, token: int) -> None:
        """Send a write and wait for the reply. The write is sent even if the node has lost the lease meanwhile."""
        async with self._lock:
            write = Write(str(node.settings.me), token, node.token() == token)
            self._writer.write(msgspec.json.encode(write) + b"\n")
            await self._reader.readline()


async def serve(node: Node, store: Store) -> None:
    late: set[asyncio.Task[None]] = set()
    async for term in node.leadership():
        async with term as token:
            while True:
                await store.write(node, token)
                await asyncio.sleep(WRITE_INTERVAL_SECONDS)
        task = asyncio.create_task(_write_stale(node, store, term.token))
        late.add(task)
        task.add_done_callback(late.discard)


async def _write_stale(node: Node, store: Store, token: int) -> None:
    """Keep writing with an old token, like a holder that does not check the clock."""
    for _ in range(LATE_WRITES):
        await store.write(node, token)
        await asyncio.sleep(WRITE_INTERVAL_SECONDS)


async def main(config: Path, store: str) -> None:
    settings = settings_of(read_config(config), KINDS)
    host, port = parse_address(store)
    reader, writer = await asyncio.open_connection(host, port)
    trace = settings.config.trace
    record = record_trace(Path(trace), settings, PROCESS) if trace is not None else None
    async with open_node(settings, PROCESS, record) as node:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)  # type: ignore[union-attr]
        await serve(node, Store(reader, writer))


def end_with_parent() -> None:
    """On Linux, exit when the parent dies, so that a killed benchmark leaves no processes, not even paused ones."""
    if sys.platform == "linux":
        parent_died = 1
        ctypes.CDLL(None).prctl(parent_died, signal.SIGKILL)


if __name__ == "__main__":
    end_with_parent()
    with contextlib.suppress(KeyboardInterrupt, asyncio.CancelledError):
        asyncio.run(main(Path(sys.argv[1]), sys.argv[2]))
