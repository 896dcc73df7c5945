"""Accept incoming connections, and limit the number that have not identified themselves yet."""

import asyncio
import logging
import socket

from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.transport.connection import Connection, address_text
from oneleader.runtime.transport.dialling import TLS_CLOSING_SECONDS, ConnectionContext, await_handshake
from oneleader.runtime.transport.handshake import Refusal
from oneleader.runtime.transport.notices import Notices
from oneleader.runtime.transport.stats import Reason

_PAUSE_SECONDS = 0.1
"""The pause after a failed accept. The usual cause is a lack of file descriptors, so an immediate retry would fail."""


class Acceptor:
    """Accepts connections, and runs a task for each one until its handshake ends."""

    def __init__(self, meeting: ConnectionContext, notices: Notices) -> None:
        self.port = 0
        self._meeting = meeting
        self._notices = notices
        self._listening: list[socket.socket] = []
        self._retry: dict[socket.socket, asyncio.TimerHandle] = {}
        self._unidentified: dict[asyncio.Task[None], str] = {}
        """The handshake task and remote address of each unidentified connection, oldest first."""

    def start(self, listening: list[socket.socket]) -> None:
        """Start accepting connections on the `listening` sockets."""
        self.port = listening[0].getsockname()[1]
        self._listening = listening
        for listener in listening:
            asyncio.get_running_loop().add_reader(listener, self._accept, listener)

    async def stop(self) -> None:
        """Stop accepting, and close the connections whose handshake is unfinished."""
        for listener in self._listening:
            asyncio.get_running_loop().remove_reader(listener)
            listener.close()
        for handle in self._retry.values():
            handle.cancel()
        await asyncio.sleep(0)  # let every task start, so that it closes its socket when cancelled
        tasks = tuple(self._unidentified)
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)

    def _accept(self, listening: socket.socket) -> None:
        """Accept one connection. This is synchronous because a cancelled `sock_accept` may lose a connection."""
        loop = asyncio.get_running_loop()
        try:
            accepted, address = listening.accept()
        except BlockingIOError, InterruptedError, ConnectionAbortedError:
            return
        except OSError as error:
            self._notices.log(logging.ERROR, "cannot_accept", reason=error.strerror)
            loop.remove_reader(listening)
            self._retry[listening] = loop.call_later(
                _PAUSE_SECONDS, loop.add_reader, listening, self._accept, listening
            )
            return
        close_on_fork(accepted)
        accepted.setblocking(False)
        self._admit(accepted, address_text(address))

    def _admit(self, accepted: socket.socket, address: str) -> None:
        if len(self._unidentified) >= self._meeting.limits.unauthenticated:
            oldest = next(iter(self._unidentified))
            oldest.cancel()
            self._meeting.refused(
                None, self._unidentified.pop(oldest), Refusal(Reason.CROWDED, "too many unauthenticated connections")
            )
        connection = self._meeting.connection(None)
        task = asyncio.get_running_loop().create_task(self._run_handshake(accepted, address, connection))
        self._unidentified[task] = address
        task.add_done_callback(lambda done: self._unidentified.pop(done, None))

    async def _run_handshake(self, accepted: socket.socket, address: str, connection: Connection) -> None:
        tls = self._meeting.tls()
        connecting = asyncio.get_running_loop().connect_accepted_socket(
            lambda: connection,
            accepted,
            ssl=None if tls is None else tls.accepting,
            ssl_handshake_timeout=None if tls is None else self._meeting.limits.handshake_seconds,
            ssl_shutdown_timeout=None if tls is None else TLS_CLOSING_SECONDS,
        )
        try:
            outcome = await await_handshake(self._meeting.limits, connection, connecting)
        except OSError as error:
            outcome = Refusal(Reason.GONE, str(error))
        if isinstance(outcome, Refusal):
            self._meeting.refused(None, address, outcome)
