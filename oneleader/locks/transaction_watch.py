"""Keep an `exactly-once` job from waiting for a database that has gone silent.

After a failover, the job's connection may lead to a host that never answers, while the background thread has reached
the new primary. That thread therefore checks that the job's session still exists, and breaks the connection if not.
"""

import asyncio
import contextlib
import logging
import os
import socket
from collections.abc import Iterator
from typing import Any

from oneleader.locks.claim_client import ClaimClient
from oneleader.locks.postgresql_claims import PostgresRecord
from oneleader.runtime.base.portable_threads import create_mutex
from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.coordination.service import RejectedError, UnavailableError

# isort: split
import psycopg  # after `postgresql_claims`, which explains how to install it

log = logging.getLogger("oneleader")

SERVER_START = "extract(epoch FROM pg_postmaster_start_time())::float8"
FIND_SESSION = f"SELECT {SERVER_START}, EXISTS (SELECT FROM pg_stat_get_activity(%(pid)s::int))"
# The advisory lock identifies the session even behind a pooler, and is held until the commit has ended.
IS_BUSY = """
SELECT EXISTS (
    SELECT FROM pg_locks, pg_stat_get_activity(pg_locks.pid)
    WHERE locktype = 'advisory' AND objsubid = 1 AND (classid::bigint << 32 | objid::bigint) = %(witness)s::bigint
    AND state NOT LIKE 'idle%%'
)"""


class TransactionLostError(UnavailableError, psycopg.OperationalError):
    """The job's connection was given up. A job that handles psycopg's errors handles this one too."""


class TransactionWatch:
    """Watches the connection of one job.

    `seconds` is the time limit for the statements of `Once`, and `witness` is the key of its advisory lock.
    """

    def __init__(
        self, connection: psycopg.BaseConnection[Any], client: ClaimClient, seconds: float, witness: int
    ) -> None:
        self._connection, self._client = connection, client
        self._seconds, self._witness = seconds, witness
        # libpq may close its descriptor at any time, and another file would then get that number.
        self._socket: socket.socket | None = socket.socket(fileno=os.dup(connection.fileno()))
        close_on_fork(self._socket)
        self._mutex = create_mutex()
        self._server_start = 0.0
        self._pid = 0
        self._reason: str | None = None
        """Why the connection was broken."""
        self.is_pooled = False

    def identify_session(self, server_start: float, pid: int) -> None:
        """Record the results of `SERVER_START` and `pg_backend_pid()` on the job's connection."""
        self._server_start, self._pid = server_start, pid
        self.is_pooled = pid != self._connection.pgconn.backend_pid  # A pooler invents the ID that it reports.

    async def may_commit(self, record: PostgresRecord) -> bool:
        """Return False, and break the connection, if the job's session is gone. May raise `UnavailableError`."""
        try:
            row = await record.session.fetch(FIND_SESSION, {"pid": self._pid})
        except RejectedError:  # A role that may not inspect sessions must still renew its claim.
            return self._reason is None
        assert row is not None
        server_start, has_backend = row
        if self.is_pooled and self._is_idle():  # A pooler chooses the server only when the transaction begins.
            self._server_start = server_start
        if server_start != self._server_start or not (has_backend or self.is_pooled):
            self._break("its session has ended, as after a failover")
        return self._reason is None

    def limit_wait(self) -> contextlib.AbstractContextManager[None]:
        """Break the connection if a `with` block takes too long, unless the server is still working on the commit."""
        return self._client.run_meanwhile(self._break_when_overdue)

    @contextlib.contextmanager
    def explain_errors(self) -> Iterator[None]:
        """Replace the error of a connection that was broken here with one that gives the reason."""
        try:
            yield
        except psycopg.OperationalError as error:
            if self._reason is None or error.sqlstate is not None:
                raise
            raise TransactionLostError(f"gave up the transaction of {self._client.request}: {self._reason}") from error

    def close(self) -> None:
        """Stop watching. Call this before the connection is closed."""
        with self._mutex:
            if self._socket is not None:
                self._socket.close()
                self._socket = None

    async def _break_when_overdue(self) -> None:
        half = self._seconds / 2
        await asyncio.sleep(half)
        while True:
            is_busy, _ = await asyncio.gather(self._is_busy(half), asyncio.sleep(half))  # A reply may be on its way.
            if not is_busy:
                break
        self._break(f"PostgreSQL has not answered within {self._seconds:g} s")

    async def _is_busy(self, seconds: float) -> bool:
        """Return whether the server confirms within `seconds` that it is working for the job's transaction."""
        assert isinstance(self._client.record, PostgresRecord)
        try:
            async with asyncio.timeout(seconds):
                row = await self._client.record.session.fetch(IS_BUSY, {"witness": self._witness}, is_urgent=True)
        except RejectedError:  # A role that may not inspect sessions relies on the keepalives.
            return True
        except TimeoutError, UnavailableError:
            return False
        return row is not None and bool(row[0])

    def _is_idle(self) -> bool:
        with self._mutex:
            status = None if self._socket is None else self._connection.pgconn.transaction_status
        return status == psycopg.pq.TransactionStatus.IDLE

    def _break(self, reason: str) -> None:
        with self._mutex:
            if self._socket is None or self._reason is not None:
                return
            self._reason = reason
            with contextlib.suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)
        log.warning("giving up the transaction of %s: %s", self._client.request, reason)
