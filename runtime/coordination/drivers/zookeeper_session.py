"""A ZooKeeper session for `runtime.coordination.zookeeper`, which relays events from kazoo's threads to the loop."""

import asyncio
import math
import socket
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from oneleader.runtime.coordination.common.client import import_optional


class Session:
    """One session, which starts with its kazoo client.

    kazoo reconnects automatically. If the session has expired by then, this object stays ended, even though kazoo
    starts a new one. If there are several servers, each first gets `connect_seconds` for a step of connecting.
    """

    def __init__(self, client: Any, tell: Callable[[], None], connect_seconds: float) -> None:
        self.client = client
        self.connected = asyncio.Event()
        """Also set when the session has ended, because there is nothing left to wait for."""
        self.watchdog = _Watchdog(self.end)
        self._loop = asyncio.get_running_loop()
        self._tell = tell
        self._lock = threading.Lock()
        self._number: int | None = None
        self._negotiated: float | None = None
        self._ended = False
        self._attempts = 0
        """The attempts to connect since the last one that succeeded."""
        self._capture_timeout()
        self._limit_attempts(connect_seconds)
        client.add_listener(self._handle_state_change)
        client.start_async()

    def has_ended(self) -> bool:
        return self._ended

    def number(self) -> int | None:
        return self._number

    def get_timeout_seconds(self) -> float:
        """Return the negotiated session timeout, in seconds."""
        if self._negotiated is None:
            raise RuntimeError("this release of kazoo does not report the negotiated session timeout")
        return self._negotiated

    def handle_watch_event(self, _event: object) -> None:
        """Handle a watch event in kazoo's thread. This client may be next, and then has to acquire in time."""
        self.watchdog.wind(self.get_timeout_seconds())
        in_loop(self._loop, self._tell)

    def change_server(self) -> None:
        """Break the connection, so that kazoo moves the session to the next server."""
        if self.client.connected and (connection := self.client._connection._socket) is not None:
            with suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)  # below TLS, which kazoo's thread is using

    def end(self) -> None:
        """Close the session. This blocks, so call it from a thread.

        If the server does not reply, the pings stop and the session expires.
        """
        self._mark_ended()
        self.watchdog.stop()
        with self._lock, suppress(Exception):  # kazoo raises various errors if it is stopped while connecting
            self.client.stop()
            self.client.close()

    def _mark_ended(self) -> None:
        self._ended = True
        in_loop(self._loop, self.connected.set)
        in_loop(self._loop, self._tell)

    def _handle_state_change(self, state: str) -> None:
        """Handle a change of the connection state in kazoo's thread."""
        if state == "CONNECTED":
            self._attempts, number = 0, self.client.client_id[0]
            if self._number is None:
                self._number = number
            if number != self._number:
                self._mark_ended()
            else:
                in_loop(self._loop, self.connected.set)
        elif state == "LOST":
            if self._number is not None:
                self._mark_ended()
        elif not self._ended:
            in_loop(self._loop, self.connected.clear)

    def _capture_timeout(self) -> None:
        """Intercept the server's reply to the session request, because kazoo does not expose the timeout in it."""
        connection = self.client._connection
        invoke = connection._invoke

        def intercept(*arguments: Any, **named: Any) -> Any:
            answer = invoke(*arguments, **named)
            timeout_ms = getattr(answer[0], "time_out", None) if isinstance(answer, tuple) else None
            if timeout_ms:
                self._negotiated = timeout_ms / 1000
            return answer

        connection._invoke = intercept

    def _limit_attempts(self, seconds: float) -> None:
        """Shorten kazoo's wait for a silent server, which can take a whole session timeout.

        The limit grows with each round, because all servers may just be slow. A single server has no limit. One name
        can stand for several servers, so they are counted each time kazoo has resolved the names.
        """
        handler, connection = self.client.handler, self.client._connection
        create_connection, invoke = handler.create_connection, connection._invoke
        resolve_hosts = connection._expand_client_hosts
        limit = seconds
        server_count = 0

        def count_servers() -> Any:
            nonlocal server_count
            servers = resolve_hosts()
            server_count = len(servers)
            return servers

        def connect_briefly(*, timeout: float, **named: Any) -> Any:
            nonlocal limit
            limit = seconds * (1 + self._attempts // server_count) if server_count > 1 else math.inf
            self._attempts += 1
            return create_connection(timeout=min(timeout, limit), **named)

        def invoke_briefly(timeout: float, *arguments: Any, **named: Any) -> Any:
            return invoke(timeout if self.client.connected else min(timeout, limit), *arguments, **named)

        handler.create_connection, connection._invoke = connect_briefly, invoke_briefly
        connection._expand_client_hosts = count_servers


def create_tls_handler(tls: ssl.SSLContext | None, why: Callable[[str], None]) -> Any:
    """Return a kazoo handler that opens connections with `tls`.

    kazoo's own TLS support trusts all of the system's CAs in addition to the configured one. `why` is called, in
    kazoo's thread, with the reason for each failed connection.
    """

    class Handler(import_optional("kazoo.handlers.threading", "zookeeper").SequentialThreadingHandler):  # type: ignore[misc]
        def create_connection(
            self, *, address: tuple[str, int], timeout: float, hostname: str | None = None, **_: object
        ) -> Any:
            connection = None
            try:
                connection = super().create_connection(address, timeout=timeout)
                return connection if tls is None else tls.wrap_socket(connection, server_hostname=hostname)
            except OSError as error:
                if connection is not None:
                    connection.close()
                why(f"{hostname or address[0]}:{address[1]}: {error}")
                raise

    return Handler()


class _Watchdog:
    """Calls a function in its own thread if `wind` is not called again before the deadline."""

    def __init__(self, bite: Callable[[], None]) -> None:
        self._on_expiry = bite
        self._changed = threading.Condition()
        self._deadline: float | None = None
        self._stopped = False
        self._thread: threading.Thread | None = None

    def wind(self, seconds: float) -> None:
        with self._changed:
            self._deadline = time.monotonic() + seconds
            if self._thread is None and not self._stopped:
                self._thread = threading.Thread(target=self._run, name="lock watchdog", daemon=True)
                self._thread.start()
            self._changed.notify()

    def unwind(self) -> None:
        with self._changed:
            self._deadline = None
            self._changed.notify()

    def stop(self) -> None:
        with self._changed:
            self._stopped = True
            self._changed.notify()

    def _run(self) -> None:
        with self._changed:
            while not self._stopped:
                remaining = None if self._deadline is None else self._deadline - time.monotonic()
                if remaining is not None and remaining <= 0:
                    break
                self._changed.wait(remaining)
            if self._stopped:
                return
        self._on_expiry()


def in_loop(loop: asyncio.AbstractEventLoop, call: Callable[[], None]) -> None:
    with suppress(RuntimeError):  # the loop has closed, so there is nobody to notify
        loop.call_soon_threadsafe(call)
