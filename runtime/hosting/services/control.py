"""Serve the requests that reach a node through its control socket (see `runtime.hosting.services.control_socket`)."""

import asyncio
import contextlib
import errno
import logging
import os
from collections.abc import AsyncIterator, Callable, Coroutine
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.hosting.services.application import (
    InputRequest,
    ProgressRequest,
    WatchRequest,
    handle_input,
    stream_snapshots,
)
from oneleader.runtime.hosting.services.control_socket import (
    MAX_REQUEST_BYTES,
    REQUEST_TOO_LONG,
    ControlEndpoint,
    is_trusted,
)
from oneleader.runtime.hosting.services.members import DONE, REFUSED, MembersReply, handle_request
from oneleader.runtime.hosting.services.register import handle_register_request
from oneleader.runtime.node.api import Node
from oneleader.runtime.node.leadership.withdrawal import Cause
from oneleader.runtime.persistence.storage import StorageError

log = logging.getLogger("oneleader")

PUBLISH_INTERVAL_SECONDS = 2.0


@contextlib.asynccontextmanager
async def serve_control(node: Node, state: Path, *, is_required: bool = False) -> AsyncIterator[None]:
    """Serve the control socket during an `async with` block.

    If the socket `is_required`, the node does not lead while a full disk keeps it from writing the control file.
    """
    clients: set[asyncio.Task[None]] = set()

    def on_connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not is_trusted(writer.get_extra_info("socket"), os.geteuid()):
            writer.close()
            return
        close_on_fork(writer.get_extra_info("socket"))
        task = asyncio.create_task(_serve_client(node, endpoint, reader, writer))
        clients.add(task)
        task.add_done_callback(clients.remove)
        task.add_done_callback(lambda _: writer.transport.abort())

    with contextlib.ExitStack() as resources, contextlib.ExitStack() as listening:
        try:
            endpoint = ControlEndpoint(state, resources)
            for listener in endpoint.listeners:
                server = await asyncio.start_unix_server(on_connect, sock=listener, limit=MAX_REQUEST_BYTES)
                listening.callback(server.close)
            polling = node.tasks.start(
                "writes the control file", lambda: _poll_endpoint(node, endpoint, on_connect, is_required)
            )
            listening.callback(polling.cancel)
            endpoint.publish()
        except OSError as problem:
            level = logging.INFO if node.electorate is None and not node.replica.process.outputs else logging.WARNING
            log.log(level, "the subcommands that talk to the node will not work on this host: %s", problem)
            if is_required:
                _withdraw_if_full(node, problem)
        try:
            yield
        finally:
            listening.close()
            while clients:  # Waiting clients must not delay the shutdown.
                for task in clients:
                    task.cancel()
                await asyncio.wait(clients)


async def _poll_endpoint(
    node: Node,
    endpoint: ControlEndpoint,
    on_connect: Callable[[asyncio.StreamReader, asyncio.StreamWriter], None],
    is_required: bool,
) -> None:
    """Accept commands from other containers, and restore a lost control file while the node owns its state file."""
    owns_state = True
    while True:
        await asyncio.sleep(PUBLISH_INTERVAL_SECONDS)
        owns_state = owns_state and not isinstance(node.replica.failure, StorageError)
        try:
            for connection in await run_in_daemon_thread(partial(endpoint.poll, owns_state), "oneleader control file"):
                on_connect(*await asyncio.open_unix_connection(sock=connection, limit=MAX_REQUEST_BYTES))
        except (OSError, RuntimeError) as problem:  # The directory is full or missing, or no thread can be started.
            if is_required and not endpoint.is_published:
                _withdraw_if_full(node, problem)
        if endpoint.is_published:
            node.withdrawal.end(Cause.NO_CONTROL_FILE)


def _withdraw_if_full(node: Node, problem: Exception) -> None:
    if isinstance(problem, OSError) and problem.errno in (errno.ENOSPC, errno.EDQUOT):
        reason = f"its application cannot reach it without the control file: {problem.strerror}"
        node.withdrawal.begin(Cause.NO_CONTROL_FILE, reason)


async def _serve_client(
    node: Node, endpoint: ControlEndpoint, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Answer any number of inputs, reads, writes and reports in order. Any other request ends the connection."""

    def reply(text: str, status: int | None) -> None:
        writer.write(msgspec.json.encode(MembersReply(text, status)) + b"\n")

    writer.transport.set_write_buffer_limits(0)
    with contextlib.suppress(OSError, ValueError):  # The client has gone, or has sent an overlong secret.
        is_open = endpoint.is_secret(await reader.readline())
        while is_open and (line := await _read_request(reader)) != b"":
            if line is None:
                reply(REQUEST_TOO_LONG, REFUSED)
                await writer.drain()
                return
            try:
                fields = msgspec.json.decode(line, type=dict)
                if "input" in fields:
                    reply(*await handle_input(node, msgspec.convert(fields, InputRequest)))
                elif "read" in fields or "write" in fields:
                    writer.write(msgspec.json.encode(await handle_register_request(node, fields)) + b"\n")
                elif "progress" in fields:
                    node.progress.report(msgspec.convert(fields, ProgressRequest).within)
                    reply("the progress was recorded", DONE)
                elif "watch" in fields:
                    interval = msgspec.convert(fields, WatchRequest).interval or None
                    await _run_until_disconnect(stream_snapshots(node, writer, interval), reader)
                    return
                else:
                    await _run_until_disconnect(handle_request(node, line, reply), reader)
                    is_open = False
            except (msgspec.MsgspecError, UnicodeError, RecursionError) as problem:
                reply(f"invalid request: {problem}", REFUSED)
            await writer.drain()
            await asyncio.sleep(0)  # A client that sends many requests at once must not delay the heartbeats.


async def _read_request(reader: asyncio.StreamReader) -> bytes | None:
    """Return the next line, or None if it is too long. Such a line is skipped, so that its sender reads the reply."""
    is_too_long = False
    while True:
        try:
            line = await reader.readuntil()
        except asyncio.IncompleteReadError as end:
            line = end.partial
        except asyncio.LimitOverrunError as overrun:
            await reader.readexactly(overrun.consumed)
            is_too_long = True
            continue
        return None if is_too_long else line


async def _discard_input(reader: asyncio.StreamReader) -> None:
    while await reader.read(MAX_REQUEST_BYTES):
        pass


async def _run_until_disconnect(work: Coroutine[Any, Any, None], reader: asyncio.StreamReader) -> None:
    tasks = asyncio.create_task(work), asyncio.create_task(_discard_input(reader))
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
