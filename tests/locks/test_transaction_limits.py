"""An exactly-once job whose connection goes silent, or whose pooler has no connection left."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import psycopg
import pytest

from oneleader import Once, UnavailableError
from oneleader.locks import transaction_watch
from oneleader.runtime.coordination.common import sharing
from oneleader.runtime.transport.addresses import Address
from tests.locks.deployments_support import restart_server
from tests.locks.stores_support import STORES, Store, with_postgresql
from tests.support.postgresql import POOL_SIZE
from tests.support.proxy import Proxy
from tests.support.waiting import TIMEOUT_SECONDS, eventually

pytestmark = pytest.mark.slow

AT = datetime.now(UTC)


def create_job(url: str, name: str, timeout: float, ttl: float = 2) -> Once:
    return Once(url, name, per="1h", at=AT, guarantee="exactly-once", ttl=ttl, timeout=timeout)


@with_postgresql
@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("fails_over", [False, True])
def test_job_on_a_silent_connection_ends_and_is_retried(
    store: Store, name: str, is_async: bool, fails_over: bool
) -> None:
    """After a failover, the job itself waits. Otherwise, `Once` waits for its own statement."""

    async def scenario() -> None:
        async with Proxy(Address("127.0.0.1", store.servers[0].port)) as proxy, asyncio.timeout(TIMEOUT_SECONDS):
            job = create_job(store.template.format(port=proxy.address.port), name, timeout=3)

            def break_connection() -> None:
                proxy.silence()
                if fails_over:
                    restart_server(store.servers[-1])

            def run_in_thread() -> None:
                with job as claim:
                    claim.connection.execute("SELECT 1")
                    break_connection()
                    if fails_over:
                        claim.connection.execute("SELECT 1")

            async def run_in_task() -> None:
                async with job as claim:
                    await claim.connection.execute("SELECT 1")
                    await asyncio.to_thread(break_connection)
                    if fails_over:
                        await claim.connection.execute("SELECT 1")

            with pytest.raises(UnavailableError, match="has ended" if fails_over else "not answered") as raised:
                await (run_in_task() if is_async else asyncio.to_thread(run_in_thread))
            assert isinstance(raised.value, psycopg.OperationalError)
            async with create_job(store.url, name, TIMEOUT_SECONDS) as claim:
                assert claim is not None

    asyncio.run(scenario())


@pytest.mark.parametrize("store", [STORES["postgresql"], STORES["pgbouncer"]], indirect=True)
def test_commit_may_take_longer_than_the_timeout(store: Store, name: str) -> None:
    with create_job(store.url, name, timeout=2) as claim:
        # The commit computes the rows of this cursor.
        claim.connection.execute("DECLARE slow CURSOR WITH HOLD FOR SELECT pg_sleep(5)")
    with create_job(store.url, name, TIMEOUT_SECONDS).claim_or_none() as repeated:
        assert repeated is None


@pytest.mark.parametrize("store", [STORES["postgresql"]], indirect=True)
def test_job_may_wait_for_a_server_that_does_not_read_its_data(store: Store, name: str) -> None:
    """While the server sleeps on the first row, the others fill the socket's buffers."""
    with create_job(store.url, name, timeout=2) as claim:
        claim.connection.execute(
            "CREATE TEMPORARY TABLE copied (n int CHECK (n > 0 OR pg_sleep(6) IS NOT NULL), filler text)"
        )
        with claim.connection.cursor().copy("COPY copied FROM STDIN") as copy:
            for number in range(20_000):
                copy.write_row((number, "x" * 1000))
    with create_job(store.url, name, TIMEOUT_SECONDS).claim_or_none() as repeated:
        assert repeated is None


@pytest.mark.parametrize("store", [STORES["postgresql"]], indirect=True)
def test_slow_commits_survive_renewals_that_wait_for_their_rows(store: Store, name: str) -> None:
    def commit_slowly(number: int) -> None:
        # Only a job with an ASCII name locks its row.
        with create_job(store.url, f"{name!a}-{number}", timeout=2, ttl=10) as claim:
            claim.connection.execute("DECLARE slow CURSOR WITH HOLD FOR SELECT pg_sleep(7)")

    with ThreadPoolExecutor(sharing.POOL_SIZE) as threads:
        list(threads.map(commit_slowly, range(sharing.POOL_SIZE)))


@pytest.mark.parametrize("store", [STORES["pgbouncer"]], indirect=True)
def test_error_of_a_serializable_job_names_the_full_pool(store: Store, name: str) -> None:
    others = []

    @create_job(store.url, name, timeout=1)
    def job(claim) -> None:
        claim.connection.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        for _ in range(POOL_SIZE - 1):
            others.append(psycopg.connect(store.url))
            others[-1].execute("SELECT 1")

    try:
        with pytest.raises(UnavailableError, match="second connection"):
            job()
    finally:
        for connection in others:
            connection.close()


@with_postgresql
def test_claim_is_renewed_if_the_role_may_not_inspect_sessions(
    store: Store, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Any statement that the server refuses stands in for a revoked `pg_stat_get_activity`."""
    monkeypatch.setattr(transaction_watch, "FIND_SESSION", "SELECT no_such_function()")
    with create_job(store.url, name, TIMEOUT_SECONDS) as claim:

        def read_claims() -> object:
            return claim.connection.execute("SELECT claims FROM oneleader_jobs WHERE name = %s", [name]).fetchone()

        before = read_claims()
        eventually(lambda: read_claims() != before)
