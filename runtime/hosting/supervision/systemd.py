"""Tell systemd when a standalone node is up, and feed its watchdog. See sd_notify(3)."""

import asyncio
import contextlib
import os
import socket
from collections.abc import AsyncIterator
from pathlib import Path

from oneleader.runtime.node.api import Node
from oneleader.runtime.node.observability.readiness import completes_quorum
from oneleader.runtime.transport.tcp import TcpTransport

POLL_SECONDS = 0.1
READY_WAIT_SECONDS = 20.0
"""How long a start waits for readiness, besides any wait of known length. systemd would kill a node that timed out."""
STOP_SECONDS = 20.0
"""The time that a leader may need to stop, besides its hand-over and its setting `cleanup`."""


@contextlib.asynccontextmanager
async def notify_systemd(node: Node) -> AsyncIterator[None]:
    """Send notifications during an `async with` block, if the environment asks for them."""
    with contextlib.ExitStack() as stack:
        if address := os.environ.get("NOTIFY_SOCKET"):
            stack.callback(_extend_stop, node, address)
            if _is_main_process():  # With `NotifyAccess=all`, a child would stop its parent's whole unit.
                stack.callback(_send, address, "STOPPING=1")
            stack.callback(node.tasks.start("notifies systemd", lambda: _report_start(node, address)).cancel)
            if seconds := _read_watchdog_seconds():
                stack.callback(node.tasks.start("feeds the watchdog", lambda: _feed_watchdog(address, seconds)).cancel)
        yield


def _extend_stop(node: Node, address: str) -> None:
    """Keep systemd from killing a leader during the hand-over that follows."""
    if node.replica.token is not None:
        cleanup = 0.0 if (terms := node.settings.lease_terms) is None else terms.cleanup
        seconds = node.handover.limit_seconds + node.handover.find_longest_timeout() + cleanup + STOP_SECONDS
        _send(address, f"EXTEND_TIMEOUT_USEC={round(1e6 * seconds)}")


async def _report_start(node: Node, address: str) -> None:
    """Report the start once the next host may be restarted, or once it is clear that other hosts must start first."""
    deadline = node.loop.time() + READY_WAIT_SECONDS
    while not (readiness := node.assess_readiness()).ready and not _needs_operator(node):
        if readiness.seconds_left:
            deadline = node.loop.time() + READY_WAIT_SECONDS
            _send(address, f"EXTEND_TIMEOUT_USEC={round(2e6 * READY_WAIT_SECONDS)}")
        elif node.loop.time() >= deadline:
            break
        await asyncio.sleep(POLL_SECONDS)
    while not _send(address, "READY=1"):
        await asyncio.sleep(POLL_SECONDS)


def _needs_operator(node: Node) -> bool:
    """Return whether the node cannot become ready before other nodes are started or a command is run."""
    transport, peers = node.transport, node.settings.peers
    if node.replica.failure is not None or not isinstance(transport, TcpTransport):
        return True
    if (node.admission is not None and node.admission.may_be_new) or node.settings.me not in node.list_members():
        return True
    possible = [peer for peer in peers if transport.connected(peer) or not transport.has_asked(peer)]
    return bool(peers) and not completes_quorum(node, possible)


async def _feed_watchdog(address: str, seconds: float) -> None:
    """Show that the event loop runs. A failed node does so too, because it may hold the last copy of its state."""
    while True:
        _send(address, "WATCHDOG=1")
        await asyncio.sleep(seconds / 4)


def _is_main_process() -> bool:
    """Return whether systemd itself started this process. Before version 248, it may not name that process."""
    if named := {os.environ.get(name) for name in ("SYSTEMD_EXEC_PID", "WATCHDOG_PID")} - {None, ""}:
        return named == {str(os.getpid())}
    try:
        return Path(f"/proc/{os.getppid()}/comm").read_bytes() == b"systemd\n"
    except OSError:
        return False


def _read_watchdog_seconds() -> float:
    microseconds, pid = os.environ.get("WATCHDOG_USEC", ""), str(os.getpid())
    return int(microseconds) / 1e6 if microseconds.isdecimal() and os.environ.get("WATCHDOG_PID", pid) == pid else 0.0


def _send(address: str, message: str) -> bool:
    """Send a message without blocking, and return False if it is worth sending again."""
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.setblocking(False)
            sender.sendto(message.encode(), "\0" + address[1:] if address.startswith("@") else address)
    except OSError as error:
        return not isinstance(error, BlockingIOError)
    return True
