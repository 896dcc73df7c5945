"""The claims of a job in PostgreSQL, and transactions that complete a slot together with the job's own writes."""

from __future__ import annotations

import contextlib
import math
from collections.abc import AsyncIterator, Iterator
from typing import Any

from oneleader.locks.claim_client import ClaimLostError, ClaimRequest
from oneleader.locks.claims import JobClaims
from oneleader.runtime.coordination.postgresql_session import COMMIT_DURABLY, Row, Session, make_create_statement
from oneleader.runtime.coordination.records import Snapshot

# isort: split
import psycopg  # after `postgresql_session`, which explains how to install it
from psycopg.rows import tuple_row

MAX_TIMEOUT_MILLISECONDS = 2**31 - 1

CREATE_TABLE = make_create_statement("oneleader_jobs", "name text PRIMARY KEY, claims text NOT NULL")
READ = "SELECT (SELECT claims FROM oneleader_jobs WHERE name = %(name)s), extract(epoch FROM now())::float8"
INSERT = f"""
INSERT INTO oneleader_jobs (name, claims) VALUES (%(name)s, %(new)s) ON CONFLICT DO NOTHING
RETURNING {COMMIT_DURABLY}"""
UPDATE = f"""
UPDATE oneleader_jobs SET claims = %(new)s WHERE name = %(name)s AND claims = %(old)s RETURNING {COMMIT_DURABLY}"""
# A client that pauses between locking the row and committing would otherwise block every slot of the job.
LOCK_ROW = """
SELECT claims, set_config('idle_in_transaction_session_timeout', %(milliseconds)s, true)
FROM oneleader_jobs WHERE name = %(name)s FOR UPDATE"""


class PostgresRecord:
    """The `Record` of the job `name` in the database at the libpq URL `url`."""

    def __init__(self, url: str, name: str) -> None:
        self._session, self._name = Session(url, CREATE_TABLE), name

    async def read(self) -> Snapshot:
        row = await self._session.fetch(READ, {"name": self._name})
        assert row is not None
        return Snapshot(row[0] or "", row[1])

    async def swap(self, expected: Snapshot, text: str) -> bool:
        parameters = {"name": self._name, "old": expected.text, "new": text}
        return await self._session.fetch(UPDATE if expected.text else INSERT, parameters) is not None

    def disconnect(self) -> None:
        self._session.disconnect()


@contextlib.contextmanager
def complete_in_transaction(url: str, request: ClaimRequest, token: int) -> Iterator[psycopg.Connection[Any]]:
    """Yield a connection whose transaction commits only together with the completion of the slot.

    Raises:
        ClaimLostError: The claim has been superseded. The transaction was rolled back.
    """
    with psycopg.connect(url, **_choose_options(url, request)) as connection:
        connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED  # renewals change the row meanwhile
        with connection.transaction():
            try:
                yield connection
            except psycopg.Rollback as error:  # `transaction` would swallow it, and the job would appear to succeed
                raise RuntimeError(f"the transaction of {request} was rolled back") from error
            with connection.cursor(row_factory=tuple_row) as cursor:
                row = cursor.execute(LOCK_ROW, _build_lock_parameters(request)).fetchone()
                cursor.execute(UPDATE, _build_completion(row, request, token))


@contextlib.asynccontextmanager
async def complete_in_async_transaction(
    url: str, request: ClaimRequest, token: int
) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
    """Do the same as `complete_in_transaction`, for asyncio."""
    async with await psycopg.AsyncConnection.connect(url, **_choose_options(url, request)) as connection:
        await connection.set_isolation_level(psycopg.IsolationLevel.READ_COMMITTED)
        async with connection.transaction():
            try:
                yield connection
            except psycopg.Rollback as error:
                raise RuntimeError(f"the transaction of {request} was rolled back") from error
            async with connection.cursor(row_factory=tuple_row) as cursor:
                await cursor.execute(LOCK_ROW, _build_lock_parameters(request))
                await cursor.execute(UPDATE, _build_completion(await cursor.fetchone(), request, token))


def _choose_options(url: str, request: ClaimRequest) -> dict[str, Any]:
    timeout = psycopg.conninfo.conninfo_to_dict(url).get("connect_timeout", max(1, math.ceil(request.timeout)))
    return {"autocommit": True, "prepare_threshold": None, "connect_timeout": timeout}


def _build_lock_parameters(request: ClaimRequest) -> dict[str, str]:
    return {"name": request.job, "milliseconds": str(min(math.ceil(request.ttl * 1000), MAX_TIMEOUT_MILLISECONDS))}


def _build_completion(row: Row | None, request: ClaimRequest, token: int) -> dict[str, str]:
    stored = "" if row is None else row[0]
    completed = Snapshot(stored, 0.0).decode(JobClaims).complete(request.slot, token)
    if completed is None:
        raise ClaimLostError(f"lost the claim of {request}, so its transaction was rolled back")
    return {"name": request.job, "old": stored, "new": completed.encode()}
