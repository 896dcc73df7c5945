"""The claims of a job in PostgreSQL."""

from oneleader.runtime.coordination.common.records import Snapshot
from oneleader.runtime.coordination.drivers.postgresql_session import COMMIT_DURABLY, NOW_MICROSECONDS, Session, Table

TABLE = Table("oneleader_jobs", "name text PRIMARY KEY, claims text NOT NULL")
READ = f"SELECT (SELECT claims FROM oneleader_jobs WHERE name = %(name)s), {NOW_MICROSECONDS}"
INSERT = f"""
INSERT INTO oneleader_jobs (name, claims) VALUES (%(name)s, %(new)s) ON CONFLICT DO NOTHING
RETURNING {COMMIT_DURABLY}"""
UPDATE = f"""
UPDATE oneleader_jobs SET claims = %(new)s WHERE name = %(name)s AND claims = %(old)s RETURNING {COMMIT_DURABLY}"""
UPDATE_WHILE_LOCKED = f"""
WITH witness AS (SELECT NOT pg_try_advisory_xact_lock_shared(%(witness)s::bigint) AS is_locked),
updated AS (
    UPDATE oneleader_jobs SET claims = %(new)s FROM witness WHERE is_locked AND name = %(name)s AND claims = %(old)s
    RETURNING {COMMIT_DURABLY}
)
SELECT is_locked, EXISTS (SELECT FROM updated) FROM witness"""
# An ID from the future belongs to the cluster from which a dump was restored.
TRANSACTION_STATUS = """
SELECT CASE WHEN %(id)s < txid_snapshot_xmax(txid_current_snapshot()) THEN txid_status(%(id)s) END"""


class PostgresRecord:
    """The `Record` of the job `name` in the database at the libpq URL `url`.

    Its tokens follow the server's clock, so they keep rising on a standby that has missed the last claims.
    """

    def __init__(self, url: str, name: str, timeout: float) -> None:
        self.session = Session(url, TABLE, name, timeout)

    async def read(self) -> Snapshot:
        row = await self.session.fetch(READ, {})
        assert row is not None
        return Snapshot(row[0] or "", row[1] / 1e6, min_token=row[1], repair="delete the job's row from oneleader_jobs")

    async def swap(self, expected: Snapshot, text: str) -> bool:
        parameters = {"old": expected.text, "new": text}
        return await self.session.fetch(UPDATE if expected.text else INSERT, parameters) is not None

    async def swap_while_locked(self, expected: Snapshot, text: str, witness: int) -> bool | None:
        row = await self.session.fetch(UPDATE_WHILE_LOCKED, {"old": expected.text, "new": text, "witness": witness})
        assert row is not None
        return bool(row[1]) if row[0] else None

    async def has_committed(self, transaction: int) -> bool | None:
        """See `TransactionLog`. One that the server no longer knows counts as committed, so no slot is repeated."""
        row = await self.session.fetch(TRANSACTION_STATUS, {"id": transaction})
        return None if row == ("in progress",) else row != ("aborted",)

    def disconnect(self) -> None:
        self.session.database.release()
