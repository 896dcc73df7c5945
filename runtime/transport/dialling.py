"""Maintain the outgoing connection to a peer, redialling whenever it breaks or goes silent."""

import asyncio
import os
import re
import socket
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import Any

from oneleader.runtime.base.task_supervisor import SupervisedTask, TaskSupervisor
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.backoff import delay
from oneleader.runtime.transport.connection import Connection
from oneleader.runtime.transport.handshake import Refusal
from oneleader.runtime.transport.limits import Limits
from oneleader.runtime.transport.link import Link
from oneleader.runtime.transport.sockets import resolve
from oneleader.runtime.transport.stats import Reason, Stats
from oneleader.runtime.transport.tls import Contexts

TLS_CLOSING_SECONDS = 1.0


@dataclass(frozen=True)
class ConnectionContext:
    """The shared context for establishing connections.

    Attributes:
        connection: Creates a connection to the given peer or, given None, for an accepted socket.
        tls: Returns the TLS contexts. It is called for each connection, because the files may have been reloaded.
        refused: Called after a failed handshake with the dialled peer (or None), the remote address, and the reason.
        connect: Opens a socket to an IP address for a connection, or raises `OSError`.
    """

    limits: Limits
    stats: Stats
    connection: Callable[[Name | None], Connection]
    tls: Callable[[], Contexts | None]
    refused: Callable[[Name | None, str, Refusal], None]
    connect: Callable[[Connection, Address], Awaitable[None]]


async def await_handshake(limits: Limits, connection: Connection, connecting: Awaitable[Any]) -> Name | Refusal:
    """Wait for the handshake, and return the peer or the refusal. After a refusal, the connection is closed.

    Raises:
        OSError: No connection could be made.
    """
    try:
        async with asyncio.timeout(limits.handshake_seconds):
            await connecting
            return await asyncio.shield(connection.settled)
    except ssl.SSLError as error:
        refusal = Refusal(Reason.TLS, str(error))
    except TimeoutError:
        refusal = Refusal(Reason.TIMEOUT, f"no handshake within {limits.handshake_seconds:g} s")
    except BaseException:
        if connection.peer is None:
            connection.abort()
        raise
    if connection.peer is not None:  # the handshake completed at the last moment
        return connection.peer
    connection.abort()
    return refusal


class Dialler:
    """Runs the task that maintains the connection to one peer."""

    def __init__(self, meeting: ConnectionContext, peer: Name, address: Address, link: Link, random: Random) -> None:
        self._meeting = meeting
        self._peer = peer
        self.address = address
        self._link = link
        self._random = random
        self._task: SupervisedTask | None = None

    def start(self, tasks: TaskSupervisor) -> None:
        """Start dialling."""
        self._task = tasks.start(f"calls {self._peer}", self._maintain_connection)

    def cancel(self) -> None:
        """Stop dialling without waiting for the task to end."""
        if self._task is not None:
            self._task.cancel()

    async def stop(self) -> None:
        """Stop dialling. An established connection stays open."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait((self._task.task,))

    async def _maintain_connection(self) -> None:
        """Dial forever, with exponential backoff.

        A connection resets the backoff unless it is lost again quickly. Otherwise two nodes with the same name would
        displace each other endlessly.

        A silent connection stays in use until another one is established, because its peer may only be slow or paused.
        """
        loop = asyncio.get_running_loop()
        limits = self._meeting.limits
        stats = self._meeting.stats
        latest: Connection | None = None
        failures = short_lived = 0
        while True:
            self._link.wanted.clear()
            connection = await self.dial() if latest is None or latest.unusable.is_set() else latest
            if connection is None:
                failures += 1
            else:
                if connection is not latest:
                    stats.connects += 1
                    stats.reconnects += latest is not None
                latest, connected_at = connection, loop.time()
                await connection.unusable.wait()
                failures = 0
                short_lived = 0 if loop.time() - connected_at >= limits.settled_seconds else short_lived + 1
                self._link.wanted.clear()
            pause = delay(failures + short_lived, limits.shortest_delay, limits.longest_delay, self._random)
            with suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await self._link.wanted.wait()

    async def dial(self) -> Connection | None:
        """Return an established connection, or None if nothing answers or the handshake fails."""
        try:
            *others, last = await self._resolve()
            for host in others:
                with suppress(OSError):
                    return await self._connect(host)
            return await self._connect(last)
        except (OSError, UnicodeError) as error:  # UnicodeError means an invalid host name
            self._meeting.stats.failed_dials += 1
            self._link.trouble = f"cannot connect to {self.address} ({describe_os_error(error)})"
            self._link.refusal = None
            return None

    async def _resolve(self) -> list[str]:
        """Look up the peer's host, within the resolver's own time limit. A shorter one could end every attempt."""
        self._link.resolving = self.address.host
        try:
            return await resolve(self.address)
        finally:
            self._link.resolving = None

    async def _connect(self, host: str) -> Connection | None:
        """Return an established connection, or None if the handshake fails. Raise `OSError` if nothing answers."""
        connection = self._meeting.connection(self._peer)
        connecting = self._meeting.connect(connection, Address(host, self.address.port))
        outcome = await await_handshake(self._meeting.limits, connection, connecting)
        if not isinstance(outcome, Refusal):
            self._link.refusal = None
            return connection
        if outcome.reason is Reason.TIMEOUT and not connection.made:
            raise TimeoutError(outcome.detail)
        previous = self._link.refusal
        self._link.trouble, self._link.refusal = describe_refusal(outcome), outcome
        if outcome.reason is Reason.GONE and (previous is None or previous.reason is not Reason.GONE):
            self._meeting.stats.failed_dials += 1  # A peer that is exiting hangs up too, but only once.
        else:
            self._meeting.refused(self._peer, str(self.address), outcome)
        return None


def describe_refusal(refusal: Refusal) -> str:
    """Describe which side rejected the connection and why, without OpenSSL's internal details."""
    if refusal.reason is Reason.GONE:
        return "it closed the connection; check its log"
    if refusal.reason is Reason.TIMEOUT:
        return f"it is not responding ({refusal.detail})"
    rejection = "it rejected the connection" if refusal.by_peer else "this node rejected the connection"
    detail = re.sub(r"\[SSL[^]]*\] | \(_ssl\.c:\d+\)", "", refusal.detail)
    return f"{rejection} ({refusal.reason.value}: {detail})"


def describe_os_error(error: OSError | UnicodeError) -> str:
    """Return the operating system's message for `error`, rather than asyncio's list of every address it tried."""
    if isinstance(error, socket.gaierror):  # Its numbers are not those of the operating system.
        return error.strerror or str(error)
    errno_match = re.search(r"\[Errno (\d+)\]", str(error))
    return os.strerror(int(errno_match[1])) if errno_match else getattr(error, "strerror", None) or str(error)
