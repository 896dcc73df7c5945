"""The transaction of an `exactly-once` job, which commits only together with the completion of its slot.

It has the isolation level and the settings of an ordinary connection, and begins with the job's first statement.

Under READ COMMITTED, the transaction itself completes the slot. At a higher level it cannot, because renewals have
changed the job's row since its snapshot, and neither can it if the job has switched to another role or schema. The
claim is then bound to the transaction's ID before the commit, so that its outcome decides that of the slot.
"""

import contextlib
import functools
import math
import os
import secrets
from collections.abc import AsyncIterator, Iterator, Sequence
from typing import Any, NoReturn

from oneleader.locks.claim_client import ClaimClient, ClaimLostError
from oneleader.locks.claims import JobClaims
from oneleader.locks.forks import keep_forever
from oneleader.locks.lease_client import compute_call_timeout
from oneleader.locks.postgresql_claims import UPDATE, PostgresRecord
from oneleader.locks.transaction_watch import SERVER_START, TransactionWatch
from oneleader.runtime.base.portable_threads import PortableFuture
from oneleader.runtime.coordination.common.records import Snapshot
from oneleader.runtime.coordination.drivers.postgresql_connection import Row
from oneleader.runtime.coordination.drivers.postgresql_session import COMMIT_DURABLY, convert_to_milliseconds
from oneleader.runtime.coordination.service import RejectedError, UnavailableError

# isort: split
import psycopg  # after `postgresql_connection`, which explains how to install it
from psycopg.rows import tuple_row

from oneleader.runtime.coordination.drivers.postgresql_cancel import AsyncCancellableConnection, CancellableConnection

MIN_LIMIT_SECONDS = 2
"""The shortest `connect_timeout` of libpq."""
KEEPALIVE_PROBES, MAX_KEEPALIVE_SECONDS = 3, 60
FULL_POOL_ADVICE = (
    "Above READ COMMITTED, or after a change of role or schema, a commit needs a second connection of the pooler. "
    "Make its pool larger than the number of jobs that run at once"
)
FIND_SESSION = f"SELECT to_regclass('oneleader_jobs')::oid, {SERVER_START}, pg_backend_pid()"
BEGIN = "SHOW transaction_isolation"
"""A statement that makes psycopg begin the transaction, and takes no snapshot."""
# Without the timeout, a client that pauses just before its commit would block the job forever.
PREPARE_COMMIT = f"""
SELECT txid_current(), coalesce(
    current_setting('transaction_isolation') = 'read committed' AND current_setting('transaction_read_only') = 'off'
    AND to_regclass('oneleader_jobs') = %(table)s::oid AND has_table_privilege(%(table)s::oid, 'UPDATE')
    AND has_table_privilege(%(table)s::oid, 'SELECT'), false
), set_config('idle_in_transaction_session_timeout', %(milliseconds)s, true), {COMMIT_DURABLY},
pg_advisory_xact_lock(%(witness)s::bigint)"""
LOCK_ROW = "SELECT convert_to(claims, 'UTF8') FROM oneleader_jobs WHERE name = %(name)s FOR UPDATE"

type Claims = Sequence[tuple[ClaimClient, int]]
"""The claims of one call, each with its token."""

_connections: set[psycopg.BaseConnection[Any]] = set()


def _refuse(*_: object, **__: object) -> NoReturn:
    raise psycopg.ProgrammingError("Once ends the transaction of an exactly-once job; to roll it back, raise an error")


class _JobConnection(CancellableConnection):
    """A connection on which the job can neither end the transaction nor work outside it."""

    commit = rollback = set_autocommit = tpc_begin = _refuse

    @contextlib.contextmanager
    def transaction(self, *args: Any, **kwargs: Any) -> Iterator[psycopg.Transaction]:
        self.execute(BEGIN)  # so that the block is a savepoint
        with super().transaction(*args, **kwargs) as transaction:
            yield transaction


class _AsyncJobConnection(AsyncCancellableConnection):
    commit = rollback = set_autocommit = tpc_begin = _refuse

    @contextlib.asynccontextmanager
    async def transaction(self, *args: Any, **kwargs: Any) -> AsyncIterator[psycopg.AsyncTransaction]:
        await self.execute(BEGIN)
        async with super().transaction(*args, **kwargs) as transaction:
            yield transaction


@contextlib.contextmanager
def complete_in_transaction(claims: Claims) -> Iterator[psycopg.Connection[Any]]:
    """Yield a connection whose transaction commits only together with the completion of the slot.

    Raises:
        ClaimLostError: The claim has been superseded. The transaction was rolled back.
    """
    base = psycopg.Connection
    completion = _Completion(claims)
    connection = _JobConnection.connect(completion.conninfo, autocommit=True, prepare_threshold=None)
    _connections.add(connection)
    try:
        with completion.watch_connection(connection) as watch:
            try:
                cursor = psycopg.Cursor(connection, row_factory=tuple_row)
                with watch.limit_wait():
                    completion.record_session(watch, cursor.execute(FIND_SESSION).fetchone())
                base.set_autocommit(connection, False)
                with completion.reject_rollback():
                    yield connection
                if not completion.is_forked:
                    with watch.limit_wait():
                        cursor.execute(PREPARE_COMMIT, completion.prepare())
                    ((transaction, may_update, *_),) = cursor.fetchall()
                    for claim in completion.claims:
                        if may_update and claim.name.isascii():
                            with watch.limit_wait():
                                row = cursor.execute(LOCK_ROW, {"name": claim.name}).fetchone()
                                cursor.execute(UPDATE, claim.complete(row))
                        else:
                            with _explain_full_pool(watch):
                                claim.bind(transaction, completion.witness).get()
                    with watch.limit_wait():
                        base.commit(connection)
                    completion.mark_committed()
            finally:
                if not completion.is_forked:
                    with watch.limit_wait(), contextlib.suppress(psycopg.Error):
                        base.rollback(connection)
    finally:
        if not completion.is_forked:
            _connections.discard(connection)
            connection.close()


@contextlib.asynccontextmanager
async def complete_in_async_transaction(claims: Claims) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
    """Do the same as `complete_in_transaction`, for asyncio."""
    base = psycopg.AsyncConnection
    completion = _Completion(claims)
    connection = await _AsyncJobConnection.connect(completion.conninfo, autocommit=True, prepare_threshold=None)
    _connections.add(connection)
    try:
        with completion.watch_connection(connection) as watch:
            try:
                cursor = psycopg.AsyncCursor(connection, row_factory=tuple_row)
                with watch.limit_wait():
                    completion.record_session(watch, await (await cursor.execute(FIND_SESSION)).fetchone())
                await base.set_autocommit(connection, False)
                with completion.reject_rollback():
                    yield connection
                if not completion.is_forked:
                    with watch.limit_wait():
                        await cursor.execute(PREPARE_COMMIT, completion.prepare())
                    ((transaction, may_update, *_),) = await cursor.fetchall()
                    for claim in completion.claims:
                        if may_update and claim.name.isascii():
                            with watch.limit_wait():
                                await cursor.execute(LOCK_ROW, {"name": claim.name})
                                await cursor.execute(UPDATE, claim.complete(await cursor.fetchone()))
                        else:
                            with _explain_full_pool(watch):
                                await claim.bind(transaction, completion.witness).get_async()
                    with watch.limit_wait():
                        await base.commit(connection)
                    completion.mark_committed()
            finally:
                if not completion.is_forked:
                    with watch.limit_wait(), contextlib.suppress(psycopg.Error):
                        await base.rollback(connection)
    finally:
        if not completion.is_forked:
            _connections.discard(connection)
            await connection.close()


@contextlib.contextmanager
def _explain_full_pool(watch: TransactionWatch) -> Iterator[None]:
    try:
        yield
    except UnavailableError as error:
        if not watch.is_pooled or isinstance(error, RejectedError):
            raise
        raise UnavailableError(f"{error}. {FULL_POOL_ADVICE}") from None


class _ClaimRow:
    """The row in which one of the call's claims is stored."""

    def __init__(self, client: ClaimClient, token: int) -> None:
        assert isinstance(client.record, PostgresRecord)
        self.client, self.session, self._token = client, client.record.session, token
        self.record = client.record
        self.name = self.session.name
        """The name of the row. The job's client encoding is sure to represent only ASCII."""

    def complete(self, row: Row | None) -> dict[str, str]:
        """Return the parameters of the update that completes the slot in `row`."""
        stored = "" if row is None else row[0].decode()
        completed = Snapshot(stored, 0.0).decode(JobClaims).complete(self.client.slot, self._token)
        if completed is None:
            raise ClaimLostError(f"lost the claim of {self.client.request}, so its transaction was rolled back")
        return {"name": self.name, "old": stored, "new": completed.encode()}

    def bind(self, transaction: int, witness: int) -> PortableFuture[None]:
        return self.client.submit(lambda: self.client.bind_to_transaction(transaction, witness))


class _Completion:
    """The parts of completing a slot that are the same for threads and for asyncio."""

    def __init__(self, claims: Claims) -> None:
        self.claims = [_ClaimRow(client, token) for client, token in claims]
        self._request = self.claims[-1].client.request
        self.witness = secrets.randbits(63)
        self._table: int | None = None
        timeout = max(self._request.timeout, compute_call_timeout(self._request.ttl))
        self._seconds = max(MIN_LIMIT_SECONDS, math.ceil(timeout))
        # Only the kernel can notice that the host has gone during one of the job's own statements, which may take long.
        # `tcp_user_timeout` would also cut off a healthy server that is not reading, as when a COPY waits for a lock.
        interval = min(math.ceil(self._seconds / (KEEPALIVE_PROBES + 1)), MAX_KEEPALIVE_SECONDS)
        limits = {
            "connect_timeout": self._seconds,
            "keepalives_idle": interval,
            "keepalives_interval": interval,
            "keepalives_count": KEEPALIVE_PROBES,
        }
        self.conninfo = psycopg.conninfo.make_conninfo("", **{**limits, **self.claims[-1].session.parameters})

    @property
    def is_forked(self) -> bool:
        return self.claims[-1].client.is_forked

    @contextlib.contextmanager
    def reject_rollback(self) -> Iterator[None]:
        try:
            yield
        except psycopg.Rollback as error:  # an enclosing transaction block of the application would swallow it
            raise RuntimeError(f"the transaction of {self._request} was rolled back") from error

    @contextlib.contextmanager
    def watch_connection(self, connection: psycopg.BaseConnection[Any]) -> Iterator[TransactionWatch]:
        watch = TransactionWatch(connection, self.claims[-1].client, self._seconds, self.witness)
        try:
            with watch.explain_errors():
                yield watch
        finally:
            if not self.is_forked:
                watch.close()

    def record_session(self, watch: TransactionWatch, row: Row | None) -> None:
        """Take the result of `FIND_SESSION`, and renew the claims only for as long as that session exists."""
        assert row is not None
        self._table, server_start, pid = row
        watch.identify_session(server_start, pid)
        for claim in self.claims:
            claim.client.may_complete = functools.partial(watch.may_commit, claim.record)

    def prepare(self) -> dict[str, object]:
        milliseconds = str(convert_to_milliseconds(self._request.ttl))
        return {"table": self._table, "milliseconds": milliseconds, "witness": self.witness}

    def mark_committed(self) -> None:
        for claim in self.claims:
            claim.client.committed = True


def _disconnect_child() -> None:
    """Cut a forked child off from its parent's transactions, which it could otherwise end or keep open."""
    while _connections:
        keep_forever(connection := _connections.pop())
        with contextlib.suppress(psycopg.Error), open(os.devnull, "rb") as nothing:  # noqa: PTH123
            os.dup2(nothing.fileno(), connection.fileno(), inheritable=False)


os.register_at_fork(after_in_child=_disconnect_child)
