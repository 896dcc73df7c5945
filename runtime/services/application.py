"""The requests with which a service in any language calls a node's inputs and watches its outputs."""

from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import Mapping
from typing import Any, Final

import msgspec

from oneleader.runtime.application.errors import NodeFailedError, NotParticipatingError
from oneleader.runtime.node import Node
from oneleader.runtime.services.members import DONE, FAILED, REFUSED

NOT_ENABLED: Final = 3
NOT_PARTICIPATING: Final = 4
SEND_BUFFER_BYTES: Final = 2048
"""A small buffer keeps the kernel from queueing hundreds of old snapshots for a slow reader."""


class InputRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request to take the step of an input or action."""

    input: str
    arguments: tuple[Any, ...] = ()


class WatchRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request for the current snapshot and for every later change."""

    watch: bool = True

    def __post_init__(self) -> None:
        if not self.watch:
            raise ValueError("`watch` must be true; to stop watching, close the connection")


async def handle_input(node: Node, request: InputRequest) -> tuple[str, int]:
    """Return the text and the status of the reply, once the step is on disk."""
    try:
        is_taken = await node.exchange.call(request.input, request.arguments)
    except ValueError as problem:
        return str(problem), REFUSED
    except NotParticipatingError as problem:
        return str(problem), NOT_PARTICIPATING
    except NodeFailedError as problem:
        return str(problem), FAILED
    if is_taken:
        return f"`{request.input}` was applied", DONE
    return f"`{request.input}` changed nothing, because its guard is false", NOT_ENABLED


async def stream_snapshots(node: Node, writer: asyncio.StreamWriter) -> None:
    """Write the latest snapshot as a line of JSON whenever it has changed and the client has room for it."""
    writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
    async with contextlib.aclosing(node.feeds[0].watch_async()) as snapshots:
        async for snapshot in snapshots:
            writer.write(msgspec.json.encode(_convert_to_json(vars(snapshot))) + b"\n")
            await writer.drain()


def _convert_to_json(value: object) -> object:
    if isinstance(value, Mapping):
        return {key: _convert_to_json(entry) for key, entry in value.items()}
    return sorted(value) if isinstance(value, frozenset) else value
