"""The requests with which a service in any language calls a node's inputs and watches its outputs."""

import asyncio
import contextlib
import math
import socket
import time
from collections.abc import Mapping
from typing import Any, Final

import msgspec

from oneleader.runtime.hosting.services.members import DONE, FAILED, REFUSED
from oneleader.runtime.node.api import Node
from oneleader.runtime.node.application.errors import NodeFailedError, NotParticipatingError
from oneleader.runtime.node.leadership.progress import validate_limit
from oneleader.runtime.replica.assurances import DEFAULT_ASSURANCE_SECONDS

NOT_ENABLED: Final = 3
NOT_PARTICIPATING: Final = 4
MIN_INTERVAL_SECONDS: Final = 0.01
MAX_INTERVAL_SECONDS: Final = 3600
ASSURED_INTERVALS: Final = 2
"""The number of intervals for which a line should be valid, so that the next one may be late."""
SEND_BUFFER_BYTES: Final = 2048
"""A small buffer keeps the kernel from queueing hundreds of old snapshots for a slow reader."""


class InputRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request to take the step of an input or action."""

    input: str
    arguments: tuple[Any, ...] = ()


class WatchRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request for the current snapshot and for every later change."""

    watch: bool = True
    interval: float | msgspec.UnsetType = msgspec.UNSET
    """The most seconds between two lines, each of which then says when its token expires."""

    def __post_init__(self) -> None:
        if not self.watch:
            raise ValueError("`watch` must be true; to stop watching, close the connection")
        if self.interval is not msgspec.UNSET and not MIN_INTERVAL_SECONDS <= self.interval <= MAX_INTERVAL_SECONDS:
            raise ValueError(f"the interval must be from {MIN_INTERVAL_SECONDS} to {MAX_INTERVAL_SECONDS} seconds")


class ProgressRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A report that the leader's work is making progress, with the most seconds until the next one."""

    progress: bool
    within: float

    def __post_init__(self) -> None:
        if not self.progress:
            raise ValueError("`progress` must be true")
        validate_limit(self.within)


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


async def stream_snapshots(node: Node, writer: asyncio.StreamWriter, interval: float | None) -> None:
    """Write the latest snapshot as a line of JSON after each change or `interval`, if the client has room for it."""
    writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
    async with contextlib.aclosing(node.feeds[0].watch_async(interval)) as snapshots:
        async for snapshot in snapshots:
            if interval is not None and _expect_assurances(node):
                await node.disk.flush()
            fields = vars(snapshot) if interval is None else _add_expiry(node, vars(snapshot), interval)
            writer.write(msgspec.json.encode(convert_to_json(fields)) + b"\n")
            await writer.drain()


def _expect_assurances(node: Node) -> bool:
    lease = node.replica.lease
    return node.replica.assurances.expect() or (lease is not None and lease.expect_assurances())


def _add_expiry(node: Node, snapshot: Mapping[str, object], interval: float) -> dict[str, object]:
    now = time.time()  # This is read first, so that a pause can only make the expiry earlier.
    fields = {**snapshot, "seconds_left": None, "expires_at": None}
    if snapshot["token"] is None:
        return fields
    seconds = node.replica.assurances.give(max(DEFAULT_ASSURANCE_SECONDS, ASSURED_INTERVALS * interval))
    if seconds <= 0 or snapshot["token"] != node.replica.token:  # The node has not noticed the end of a pause yet.
        return fields | {"token": None, "leader": None}
    return fields if math.isinf(seconds) else fields | {"seconds_left": seconds, "expires_at": now + seconds}


def convert_to_json(value: object) -> object:
    if isinstance(value, Mapping):
        return {key: convert_to_json(entry) for key, entry in value.items()}
    return sorted(value) if isinstance(value, frozenset) else value
