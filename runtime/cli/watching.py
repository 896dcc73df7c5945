"""Follow the expiry of a watched token, because a paused node cannot report that it has lost its leadership."""

import math
import select
import socket
import time
from collections.abc import Iterable, Iterator
from typing import Any, Final

import msgspec

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.hosting.services.application import MIN_INTERVAL_SECONDS
from oneleader.runtime.protocol.process import Process

type Reply = dict[str, Any]

EXPIRY_FIELDS: Final = ("seconds_left", "expires_at")
LINES_PER_LEASE: Final = 6
LONGEST_INTERVAL_SECONDS: Final = 0.25
FIRST_REPLY_SECONDS: Final = 2.0
READ_BYTES: Final = 64 * 1024


def choose_interval(settings: Settings, process: Process[Any, Any]) -> float:
    """Return an interval at which a healthy leader renews the expiry well before it passes."""
    names = process.until, process.confirmation and process.confirmation.within
    lease = min((timer.shortest for name, timer in settings.timers.items() if name in names), default=math.inf)
    return max(MIN_INTERVAL_SECONDS, min(lease / LINES_PER_LEASE, LONGEST_INTERVAL_SECONDS))


def is_silent(connection: socket.socket) -> bool:
    """Wait for the first reply, and return whether it is overdue. A paused node still accepts connections."""
    return not select.select([connection], [], [], FIRST_REPLY_SECONDS)[0]


def read_replies(connection: socket.socket) -> Iterator[Reply]:
    """Yield the node's replies. If a token expires before the next one, repeat its snapshot without the token."""
    unread = b""
    latest: Reply = {}
    deadline = math.inf
    while True:
        line, newline, rest = unread.partition(b"\n")
        if newline:
            unread = rest
            latest = msgspec.json.decode(line)
            deadline = time.monotonic() + _measure_validity(latest)
            if time.monotonic() < deadline:
                yield latest
                continue
        elif (received := _receive(connection, deadline)) is not None:
            if not received:
                return
            unread += received
            continue
        deadline = math.inf
        yield latest | dict.fromkeys(("token", "leader", *EXPIRY_FIELDS))


def _measure_validity(reply: Reply) -> float:
    if reply.get("expires_at") is None:
        return math.inf
    # The first limit holds if the line is read late, and the second one if the host's clock is set back.
    return float(min(reply["expires_at"] - time.time(), reply["seconds_left"]))


def _receive(connection: socket.socket, deadline: float) -> bytes | None:
    """Return the next bytes, or None if there are none by the monotonic time `deadline`."""
    connection.settimeout(None if deadline == math.inf else max(0.0, deadline - time.monotonic()))
    try:
        return connection.recv(READ_BYTES)
    except TimeoutError, BlockingIOError:
        return None


def keep_changes(replies: Iterable[Reply]) -> Iterator[Reply]:
    """Yield the replies without their expiry, and omit those that then repeat the previous one."""
    previous = None
    for reply in replies:
        if (plain := {key: value for key, value in reply.items() if key not in EXPIRY_FIELDS}) != previous:
            yield (previous := plain)
