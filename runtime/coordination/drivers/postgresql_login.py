"""Find the SQLSTATE of a failed login to PostgreSQL, whose message may be in any language.

libpq reveals it only in its messages, which can be reduced to the SQLSTATE. psycopg does not wrap that setting.
"""

import asyncio
import ctypes
import re
from contextlib import suppress

from psycopg import Error, pq

from oneleader.runtime.coordination.drivers.postgresql_library import load_function

ONLY_SQLSTATE = 3
TIMEOUT_SECONDS = 5.0
_SQLSTATE = re.compile(rb":  ([0-9A-Z]{5})\n")


async def find_login_state(conninfo: str) -> str | None:
    """Log in again, and return the SQLSTATE with which the server refuses that, if it does."""
    if (set_verbosity := load_function("PQsetErrorVerbosity", ctypes.c_int, ctypes.c_void_p, ctypes.c_int)) is None:
        return None
    pgconn = pq.PGconn.connect_start(conninfo.encode())
    try:
        set_verbosity(pgconn.pgconn_ptr, ONLY_SQLSTATE)
        with suppress(TimeoutError, Error):
            async with asyncio.timeout(TIMEOUT_SECONDS):
                status: int = pq.PollingStatus.WRITING
                while status in (pq.PollingStatus.READING, pq.PollingStatus.WRITING):
                    await _wait_until_ready(pgconn.socket, is_reading=status == pq.PollingStatus.READING)
                    status = pgconn.connect_poll()
                if status == pq.PollingStatus.FAILED and (states := _SQLSTATE.findall(pgconn.error_message)):
                    return str(states[-1].decode())  # an attempt with TLS may have come first
        return None
    finally:
        pgconn.finish()


async def _wait_until_ready(descriptor: int, *, is_reading: bool) -> None:
    loop = asyncio.get_running_loop()
    ready = asyncio.Event()
    (loop.add_reader if is_reading else loop.add_writer)(descriptor, ready.set)
    try:
        await ready.wait()
    finally:
        (loop.remove_reader if is_reading else loop.remove_writer)(descriptor)
