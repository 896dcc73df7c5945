"""Connections whose queries can be cancelled without blocking the process, with any version of libpq.

Before version 17, libpq can only cancel with a call that waits for the server. psycopg's C extension makes that call
while holding the GIL, and its Python implementation makes it in a thread that delays the exit. psycopg also cancels a
query by itself when the caller is interrupted, so the method is replaced rather than avoided.
"""

import ctypes
from typing import Any

import psycopg

from oneleader.runtime.base.portable_threads import PortableFuture, start_daemon_thread
from oneleader.runtime.coordination.drivers.postgresql_library import load_function

MESSAGE_BYTES = 256


class CancellableConnection(psycopg.Connection[Any]):
    def cancel_safe(self, *, timeout: float = 30.0) -> None:
        if psycopg.capabilities.has_cancel_safe():
            super().cancel_safe(timeout=timeout)
        else:
            start_cancelling(self.pgconn).wait(timeout)


class AsyncCancellableConnection(psycopg.AsyncConnection[Any]):
    async def cancel_safe(self, *, timeout: float = 30.0) -> None:
        if psycopg.capabilities.has_cancel_safe():
            await super().cancel_safe(timeout=timeout)
        else:
            await start_cancelling(self.pgconn).wait_async(timeout)


def start_cancelling(pgconn: psycopg.pq.abc.PGconn) -> PortableFuture[None]:
    """Ask the server to cancel the current query, in a daemon thread. The connection may be closed meanwhile."""
    create = load_function("PQgetCancel", ctypes.c_void_p, ctypes.c_void_p)
    send = load_function("PQcancel", ctypes.c_int, ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int)
    free = load_function("PQfreeCancel", None, ctypes.c_void_p)
    finished: PortableFuture[None] = PortableFuture()
    if create is None or send is None or free is None or not (request := create(pgconn.pgconn_ptr)):
        finished.set(None)
        return finished

    def cancel() -> None:
        send(request, ctypes.create_string_buffer(MESSAGE_BYTES), MESSAGE_BYTES)
        free(request)
        finished.set(None)

    start_daemon_thread(cancel, "oneleader cancel")
    return finished
