"""`Lock` and `Once` on PostgreSQL as teams configure it."""

import asyncio
import contextlib
import os
import secrets
import shutil
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

import psycopg
import pytest

from oneleader import ClaimLostError, Lock, Once, RejectedError, UnavailableError
from oneleader.locks.claim_client import ClaimClient
from oneleader.runtime.coordination.drivers import postgresql_authorities
from oneleader.runtime.coordination.postgresql import TABLE, PostgresLock
from tests.locks.stores_support import start_python
from tests.runtime.transport.certificates import authority
from tests.support.commands import run_cli
from tests.support.postgresql import USER, PostgresServer, run_pgbouncer, run_postgresql
from tests.support.tools import PSYCOPG_C
from tests.support.waiting import TIMEOUT_SECONDS, eventually

pytestmark = [pytest.mark.slow, pytest.mark.external("postgresql")]
NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)
LEVELS = ["read committed", "repeatable read", "serializable"]


def execute(url: str, *statements: str) -> object:
    """Run statements, and return the first value of the last one."""
    with psycopg.connect(url, autocommit=True) as connection:
        cursor = [connection.execute(statement) for statement in statements][-1]
        return cursor.fetchone()[0] if cursor.description else None


@pytest.fixture
def create_database(postgresql_server: PostgresServer) -> Callable[..., str]:
    def create(*settings: str, options: str = "") -> str:
        name = f"db_{secrets.token_hex(4)}"
        changes = [f"ALTER DATABASE {name} SET {setting}" for setting in settings]
        execute(postgresql_server.url, f"CREATE DATABASE {name} {options}", *changes)
        return postgresql_server.url.removesuffix("postgres") + name

    return create


def create_role(url: str) -> tuple[str, str]:
    role = f"role_{secrets.token_hex(4)}"
    execute(url, f"CREATE ROLE {role} LOGIN")
    return role, url.replace("postgres@", f"{role}@")


def exactly_once(url: str, name: str = "a", **options: object) -> Once:
    return Once(url, name, per="1h", at=NOON, guarantee="exactly-once", **options)


def assert_usable(url: str, name: str = "é") -> None:
    """Check that concurrent clients get distinct tokens, and that one of them runs the job."""

    def work(_: int) -> tuple[int, bool]:
        with exactly_once(url, name).claim_or_none() as claim:
            pass
        with Lock(url, name) as lease:
            return lease.token, claim is not None

    with ThreadPoolExecutor(3) as pool:
        tokens, runs = zip(*pool.map(work, range(3)), strict=True)
    assert (len(set(tokens)), sum(runs)) == (3, 1)


@pytest.mark.parametrize(
    "setting",
    [
        *(f"default_transaction_isolation = '{level}'" for level in LEVELS),
        "statement_timeout = '1s'",
        "lock_timeout = '1s'",
        "idle_session_timeout = '1s'",
        "client_encoding = 'LATIN1'",
        "client_min_messages = 'debug1'",
        "standard_conforming_strings = off",
        "search_path = missing, public",
    ],
)
def test_server_defaults(create_database: Callable[..., str], setting: str) -> None:
    assert_usable(create_database(setting), "it's \\ é 100%")


@pytest.mark.parametrize("encoding", ["SQL_ASCII", "LATIN1", "WIN1251", "EUC_JP"])
def test_server_encodings(create_database: Callable[..., str], encoding: str) -> None:
    url = create_database(options=f"ENCODING '{encoding}' LOCALE 'C' TEMPLATE template0")
    for name in ("plain", "é", "日本 \N{LOCK}"):
        assert_usable(url, name)


@pytest.mark.parametrize("query", ["schema=Tenant", "search_path=%22Tenant%22", "currentSchema=%22Tenant%22"])
def test_schema_in_the_url_holds_the_tables(create_database: Callable[..., str], query: str) -> None:
    execute(url := create_database(), 'CREATE SCHEMA "Tenant"')
    assert_usable(f"{url}?{query}")
    assert execute(url, 'SELECT count(*) FROM "Tenant".oneleader_locks, "Tenant".oneleader_jobs') == 1


def test_role_without_create_is_told_the_table(create_database: Callable[..., str]) -> None:
    role, role_url = create_role(url := create_database())
    with pytest.raises(RejectedError) as error, Lock(role_url, "a"):
        pytest.fail("acquired without a table")
    assert TABLE.format_definition() in str(error.value)
    assert_usable(url, "first")
    execute(url, f"GRANT SELECT, INSERT, UPDATE ON oneleader_locks, oneleader_jobs TO {role}")
    assert_usable(role_url)


@pytest.mark.parametrize("level", LEVELS)
def test_roles_that_start_together_create_one_table(create_database: Callable[..., str], level: str) -> None:
    url = create_database(f"default_transaction_isolation = '{level}'")
    roles = dict(create_role(url) for _ in range(2))
    execute(url, *(f"CREATE SCHEMA AUTHORIZATION {role}" for role in roles))

    def acquire(role_url: str) -> bool:
        with contextlib.suppress(RejectedError), Lock(role_url, "a", ttl=60):
            return True
        return False

    with ThreadPoolExecutor(2) as pool, psycopg.connect(url) as blocker:
        blocker.execute("SELECT pg_advisory_xact_lock(hashtext('oneleader_locks'))")
        results = pool.map(acquire, roles.values())
        eventually(lambda: execute(url, "SELECT count(*) FROM pg_locks WHERE NOT granted") == 2)
        blocker.commit()
        assert sorted(results) == [False, True]


@pytest.mark.parametrize("change", [("/postgres", "/missing"), ("postgres@", "missing@")])
def test_permanent_error_exits_with_the_servers_message(postgresql_server: PostgresServer, change: tuple) -> None:
    url = change[1].join(postgresql_server.url.rsplit(change[0], 1))
    for flags in ((), ("--once-per", "1h")):
        ended = run_cli("run", url, "--name", "a", *flags, "--", "true")
        assert ended.returncode == 2 and '"missing" does not exist' in ended.stderr


@pytest.mark.parametrize("level", LEVELS[1:])
def test_job_keeps_the_isolation_level(create_database: Callable[..., str], level: str) -> None:
    url = create_database(f"default_transaction_isolation = '{level}'")
    execute(url, "CREATE TABLE account AS SELECT 100 AS balance")

    @exactly_once(url, ttl=0.5, by_arguments=False)
    def add_interest(meanwhile: Callable[[], object], claim) -> str:
        (balance,) = claim.connection.execute("SELECT balance FROM account").fetchone()
        meanwhile()
        claim.connection.execute("UPDATE account SET balance = %s", [balance + 1])
        return claim.connection.execute("SHOW transaction_isolation").fetchone()[0]

    def wait_for_renewal() -> None:
        before = execute(url, "SELECT claims FROM oneleader_jobs")
        eventually(lambda: execute(url, "SELECT claims FROM oneleader_jobs") != before)

    with pytest.raises(psycopg.errors.SerializationFailure):
        add_interest(lambda: execute(url, "UPDATE account SET balance = balance + 50"))
    assert [add_interest(wait_for_renewal) for _ in range(2)] == [level, None]
    assert execute(url, "SELECT balance FROM account") == 151


@pytest.mark.parametrize(
    "statement",
    [
        "SET LOCAL search_path = pg_catalog",
        "SET ROLE pg_monitor",
        "SET TRANSACTION READ ONLY",
        "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
    ],
)
def test_job_may_change_its_session(postgresql_server: PostgresServer, statement: str) -> None:
    @exactly_once(postgresql_server.url, statement)
    async def job(claim) -> bool:
        await claim.connection.execute(statement)
        return True

    assert [asyncio.run(job()) for _ in range(2)] == [True, None]


def test_transaction_begins_with_the_first_statement_and_only_once_ends_it(create_database: Callable[..., str]) -> None:
    url = create_database("idle_in_transaction_session_timeout = '1min'")
    with pytest.raises(KeyError), exactly_once(url) as claim:  # noqa: PT012
        assert claim.connection.info.transaction_status is psycopg.pq.TransactionStatus.IDLE
        with pytest.raises(psycopg.ProgrammingError):
            claim.connection.autocommit = True
        with claim.connection.transaction():
            claim.connection.execute("CREATE TABLE effects ()")
        assert claim.connection.execute("SHOW idle_in_transaction_session_timeout").fetchone() == ("1min",)
        raise KeyError
    assert execute(url, "SELECT to_regclass('effects')") is None


INTERRUPTED = """
import datetime, os, signal, sys, oneleader, psycopg
commit = psycopg.Connection.commit
def interrupt(connection):
    if sys.argv[2] == "after":
        commit(connection)
    print("stopping")
    os.kill(os.getpid(), signal.SIGSTOP)
psycopg.Connection.commit = interrupt
noon = datetime.datetime(2020, 1, 1, 12, tzinfo=datetime.UTC)
with oneleader.Once(sys.argv[1], "a", per="1h", at=noon, guarantee="exactly-once", ttl=2) as claim:
    claim.connection.execute("INSERT INTO effects VALUES (%s)", [claim.token])
"""


@pytest.mark.parametrize(("moment", "is_retried"), [("before", True), ("after", False)])
def test_serializable_job_paused_at_its_commit_has_one_effect(
    create_database: Callable[..., str], moment: str, is_retried: bool
) -> None:
    url = create_database("default_transaction_isolation = serializable")
    execute(url, "CREATE TABLE effects (token bigint)")
    with start_python("-c", INTERRUPTED, url, moment) as owner:
        assert owner.stdout.readline() == "stopping\n"
        with exactly_once(url).claim_or_none() as claim:
            if claim:
                claim.connection.execute("INSERT INTO effects VALUES (%s)", [claim.token])
    (token,) = execute(url, "SELECT array_agg(token) FROM effects")
    assert (claim and claim.token) == (token if is_retried else None)


def test_superseded_serializable_job_is_rolled_back(create_database: Callable[..., str]) -> None:
    url = create_database("default_transaction_isolation = serializable")
    with pytest.raises(ClaimLostError), exactly_once(url) as claim:  # noqa: PT012
        claim.connection.execute("CREATE TABLE effects ()")
        execute(url, "DELETE FROM oneleader_jobs")
    assert execute(url, "SELECT to_regclass('effects')") is None


@pytest.fixture
def primary() -> Iterator[PostgresServer]:
    with run_postgresql() as server:
        yield server


@pytest.mark.external("pgbouncer")
def test_serializable_database_behind_a_pooler(primary: PostgresServer) -> None:
    execute(primary.url, "ALTER DATABASE postgres SET default_transaction_isolation = serializable")
    with run_pgbouncer(primary) as pooler:
        assert_usable(f"{pooler.url}?pgbouncer=true&schema=public&connection_limit=1")


def test_crash_before_the_commit_leaves_a_serializable_job_to_be_retried(
    primary: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a crash, the server gives an ID that never reached the disk to another transaction, which commits."""
    execute(primary.url, "ALTER DATABASE postgres SET default_transaction_isolation = serializable")
    submit = ClaimClient.submit

    def crash_and_submit(client: ClaimClient, function: Callable) -> object:
        primary.kill()
        primary.start()
        for _ in range(3):
            execute(primary.url, "SELECT txid_current()")
        return submit(client, function)

    job = exactly_once(primary.url, ttl=600)(lambda claim: "ran")
    with monkeypatch.context() as patch, pytest.raises(ClaimLostError):  # noqa: PT012
        patch.setattr(ClaimClient, "submit", crash_and_submit)
        job()
    assert [job(), job()] == ["ran", None]


def test_wrong_password_is_rejected(primary: PostgresServer) -> None:
    (primary.folder / "data" / "pg_hba.conf").write_text("host all all 127.0.0.1/32 scram-sha-256\n")
    primary.process.send_signal(signal.SIGHUP)
    eventually(lambda: not primary.ready())
    with pytest.raises(RejectedError, match="authentication failed"), Lock(primary.url.replace("@", ":wrong@"), "a"):
        pytest.fail("logged in")


@pytest.mark.parametrize(
    ("state", "is_permanent"), [("28P01", True), ("3D000", True), ("53300", False), ("57P03", False)]
)
def test_login_error_is_classified_in_any_language(state: str, is_permanent: bool) -> None:
    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(4096)
        fields = f"SВАЖНО\0VFATAL\0C{state}\0Mотказ\0\0".encode()  # noqa: RUF001
        writer.write(b"E" + (len(fields) + 4).to_bytes(4) + fields)
        writer.close()

    async def scenario() -> None:
        async with await asyncio.start_server(refuse, "127.0.0.1", 0) as server:
            url = f"postgresql://127.0.0.1:{server.sockets[0].getsockname()[1]}/a?sslmode=disable&gssencmode=disable"
            with pytest.raises(UnavailableError, match="отказ") as error:
                await PostgresLock(url, "a", timeout=60).acquire(1)
        assert isinstance(error.value, RejectedError) == is_permanent

    asyncio.run(scenario())


@pytest.mark.parametrize("role", ["certificate", "does not exist", "x:  28000: y", "x:  28000\nSSL required"])
def test_name_of_a_role_does_not_make_an_outage_permanent(postgresql_server: PostgresServer, role: str) -> None:
    execute(postgresql_server.url, f'CREATE ROLE "{role}" LOGIN CONNECTION LIMIT 0')
    url = f"postgresql://{postgresql_server.hosts}/postgres?user={quote(role)}"
    with pytest.raises(UnavailableError, match="too many connections") as error:
        asyncio.run(PostgresLock(url, "a", timeout=60).acquire(1))
    assert not isinstance(error.value, RejectedError)


@pytest.mark.external("pgbouncer")
def test_poolers_login_error_is_permanent(pgbouncer_server: PostgresServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.locks.standing.PATIENCE_SECONDS", 2)
    with (
        pytest.raises(RejectedError, match=r"no such database|config error"),
        Lock(f"{pgbouncer_server.url}_missing", "a"),
    ):
        pytest.fail("logged in")


def enable_tls(primary, tmp_path):
    files = authority(tmp_path, "trusted").sign("server", "localhost")
    for source, name in ((files.certificate, "server.crt"), (files.key, "server.key")):
        shutil.chown(shutil.copy(source, primary.folder / "data" / name), USER or os.getuid())
    execute(primary.url, "ALTER SYSTEM SET ssl = on", "SELECT pg_reload_conf()")
    eventually(lambda: execute(primary.url, "SHOW ssl") == "on")
    return files


def test_system_authorities_verify_the_server(primary, tmp_path, monkeypatch):
    trusted, other = enable_tls(primary, tmp_path).authority, authority(tmp_path, "other").certificate
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)
    cases = (
        ("localhost", "sslaccept=strict", trusted, ""),
        ("localhost", "sslrootcert=system", trusted, ""),
        ("127.0.0.1", "sslrootcert=system", trusted, "certificate"),
        ("localhost", "sslrootcert=system&sslmode=verify-full", other, "certificate"),
        ("localhost", "sslrootcert=system&sslmode=require", trusted, "weak sslmode"),
    )
    for number, (host, query, bundle, error) in enumerate(cases):
        monkeypatch.setattr(postgresql_authorities, "BUNDLES", (str(bundle),))
        url = f"postgresql://postgres@{host}:{primary.port}/postgres?{query}&application_name=pool{number}"
        expectation = pytest.raises(RejectedError, match=error) if error else contextlib.nullcontext()
        with expectation, Lock(url, "a", timeout=20), Once(url, f"{number}", per="1h", guarantee="exactly-once"):
            assert not error


def test_jdbc_ssl_verifies_the_certificate_and_the_host(primary: PostgresServer, tmp_path: Path) -> None:
    files = enable_tls(primary, tmp_path)
    for host, trusted, is_accepted in (
        ("localhost", files.authority, True),
        ("127.0.0.1", files.authority, False),
        ("localhost", authority(tmp_path, "other").certificate, False),
        ("localhost", tmp_path / "missing", False),
    ):
        url = f"jdbc:postgresql://{host}:{primary.port}/postgres?user=postgres&ssl=true&sslrootcert={trusted}"
        with contextlib.nullcontext() if is_accepted else pytest.raises(RejectedError, match="certificate"):  # noqa: SIM117
            with Lock(url, "a"):
                assert is_accepted


STALLED = """
import asyncio, oneleader, psycopg
psycopg.capabilities.has_cancel_safe = lambda check=False: False  # as with libpq before 17
url, kind = sys.argv[1:]

async def interrupt_job():
    async with oneleader.Once(url, "a", per="1h", guarantee="exactly-once", ttl=1) as claim:
        print("ready")
        input()
        query = asyncio.create_task(claim.connection.execute("SELECT 1"))
        await asyncio.sleep(0.1)
        await claim.connection.cancel_safe(timeout=0.1)
        print("lost")
        os._exit(0)

if kind == "job":
    asyncio.run(interrupt_job())
try:
    with oneleader.Lock(url, "a", ttl=3) as lease:
        print("ready")
        lease.wait(600)
except oneleader.LockLostError:
    print("lost")
"""


@pytest.mark.parametrize("kind", ["lock", "job"])
@pytest.mark.parametrize(
    "implementation", ["binary", "python", pytest.param("c", marks=pytest.mark.external("psycopg-c"))]
)
def test_stalled_server_blocks_neither_the_process_nor_its_exit(
    primary: PostgresServer, implementation: str, kind: str
) -> None:
    prologue = f"import os, sys; os.environ['PSYCOPG_IMPL'] = {implementation!r}; sys.path.append({str(PSYCOPG_C)!r})"
    with start_python("-c", prologue + STALLED, primary.url, kind, stdin=subprocess.PIPE) as process:
        assert process.stdout.readline() == "ready\n"
        primary.pause()
        assert (process.communicate("\n", timeout=TIMEOUT_SECONDS)[0], process.wait()) == ("lost\n", 0)


def test_silent_host_and_standby_are_passed_over(primary: PostgresServer) -> None:
    standby = PostgresServer(primary.folder / "standby")
    backup = f"mkdir standby && pg_basebackup -N -c fast -R -d {primary.url} -D standby/data"
    subprocess.run(backup, shell=True, user=USER, cwd=primary.folder, check=True)
    standby.start()
    try:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            hosts = f"127.0.0.1:{silent.getsockname()[1]},{standby.hosts},{primary.hosts}"
            assert_usable(f"postgresql://postgres@{hosts}/postgres?connect_timeout=600")
    finally:
        standby.process.send_signal(signal.SIGQUIT)
        standby.process.wait()


def set_standby_names(server: PostgresServer, names: str) -> None:
    execute(server.url, f"ALTER SYSTEM SET synchronous_standby_names = '{names}'", "SELECT pg_reload_conf()")
    eventually(lambda: execute(server.url, "SHOW synchronous_standby_names") == names)
    time.sleep(0.5)  # the checkpointer applies the setting, and nothing shows when


def test_nothing_starts_without_the_synchronous_standby(primary: PostgresServer) -> None:
    assert_usable(primary.url, "tables")
    set_standby_names(primary, "absent")
    is_done = threading.Event()

    def cancel_commits() -> None:
        while not is_done.wait(0.02):
            execute(
                primary.url, "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event='SyncRep'"
            )

    with ThreadPoolExecutor(1) as pool:
        pool.submit(cancel_commits)
        try:
            with pytest.raises(UnavailableError), Once(primary.url, "a", per="1h", timeout=1):
                pytest.fail("ran with a claim that a failover would lose")
            with pytest.raises(TimeoutError), Lock(primary.url, "a", timeout=1):
                pytest.fail("acquired a lock that a failover would lose")
        finally:
            is_done.set()


@pytest.mark.parametrize("has_new_libpq", [True, False])
def test_abandoned_commits_leave_no_backends(
    primary: PostgresServer, monkeypatch: pytest.MonkeyPatch, has_new_libpq: bool
) -> None:
    if not has_new_libpq:
        monkeypatch.setattr(psycopg.capabilities, "has_cancel_safe", lambda: False)

    async def abandon(number: int) -> None:
        client = PostgresLock(primary.url, f"lock {number}", timeout=0.3)
        for _ in range(3):
            with pytest.raises(UnavailableError):
                await client.acquire(60)
        await client.close()

    async def scenario() -> None:
        await asyncio.gather(*map(abandon, range(3)))
        query = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oneleader'"
        await asyncio.to_thread(eventually, lambda: execute(primary.url, query) == 0)

    assert_usable(primary.url, "tables")
    set_standby_names(primary, "absent")
    asyncio.run(scenario())
