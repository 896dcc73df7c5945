"""What is particular to the `postgresql://` back end. `test_contract.py` has the rest."""

import asyncio
import contextlib
from pathlib import Path

import psycopg
import pytest
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from oneleader.runtime.coordination.addresses import ClientSettings, CoordinationUrlError, service_at
from oneleader.runtime.coordination.common.sharing import wait_for_event
from oneleader.runtime.coordination.drivers.postgresql_session import Database
from oneleader.runtime.coordination.postgresql import PostgresLock
from oneleader.runtime.coordination.service import RejectedError, UnavailableError
from oneleader.runtime.coordination.urls import parse_lock_url, redact
from oneleader.runtime.transport.tls import TlsFiles
from tests.runtime.coordination.worlds import closing, granted
from tests.support.postgresql import PgBouncerServer, PostgresServer


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://",
        "postgres://app@db/orders",
        "postgresql:///my%20db?host=/var/run/postgresql",
        "postgresql://%2Fvar%2Frun/orders",
        "postgresql://app:a+b%40%2F@[::1]:5433,db2/orders?target_session_attrs=read-write",
        "postgresql://db/orders?options=-c%20search_path%3Dlocks&password=a+b&sslpassword=c",
    ],
)
def test_libpq_reads_the_same_settings_after_the_lock_name_is_added_and_removed(url: str) -> None:
    parsed = parse_lock_url(parse_lock_url(url, "a b+c").format(with_password=True))
    assert parsed.key == "a b+c"
    assert conninfo_to_dict(parsed.format_for_libpq()) == conninfo_to_dict(url)


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://app:hunter2@db/orders?lock=a",
        "postgresql://db/orders?lock=a&sslpassword=hunter2",
    ],
)
def test_redact_hides_secrets(url: str) -> None:
    assert "hunter2" not in redact(url)


@pytest.mark.parametrize("url", ["postgresql://app:a/hunter2@db/orders", "postgresql://db?password=a&hunter2=b"])
def test_error_does_not_quote_password(url: str) -> None:
    with pytest.raises(CoordinationUrlError) as error:
        service_at(url, "test", 1, None, lock="a")
    assert "hunter2" not in str(error.value)


def test_database_is_never_taken_for_the_lock_name() -> None:
    with pytest.raises(CoordinationUrlError, match="no name"):
        parse_lock_url("postgresql://db:5432/orders")


def test_tls_files_turn_on_verification() -> None:
    tls = TlsFiles(None, None, Path("/ca.pem"))
    url = ClientSettings.from_url(parse_lock_url("postgresql://db", "a"), "test", 1, tls, False).libpq_url()
    assert conninfo_to_dict(url) == {"host": "db", "sslmode": "verify-full", "sslrootcert": "/ca.pem"}


@pytest.mark.parametrize(
    ("url", "environment", "insecure", "sslmode"),
    [
        ("postgresql://app:pw@db/orders", {}, False, "require"),
        ("postgresql://app:pw@localhost,db:5433/orders", {}, False, "require"),
        ("postgresql://app:pw@localhost/orders?hostaddr=192.0.2.1", {}, False, "require"),
        ("postgresql://app:pw@/orders?host=db", {}, False, "require"),
        ("postgresql://", {"PGHOST": "db", "PGPASSWORD": "pw"}, False, "require"),
        ("postgresql://db/orders?passfile=/run/pw", {}, False, "require"),
        ("postgresql://app:pw@db/orders", {}, True, None),
        ("postgresql://app:pw@db/orders?sslmode=prefer", {}, False, "prefer"),
        ("postgresql://app:pw@db/orders", {"PGSSLMODE": "verify-full"}, False, None),
        ("postgresql://app:pw@db/orders", {"PGREQUIRESSL": "0"}, False, "require"),
        ("postgresql://app:pw@db/orders?requiressl=0", {}, False, "require"),
        ("postgresql://app:pw@db/orders", {"PGREQUIRESSL": "1"}, False, None),
        ("postgresql://app:pw@db/orders?service=orders", {}, False, None),
        ("postgresql://app:pw@db/orders?sslrootcert=system", {}, False, None),
        ("postgresql://app:pw@127.0.0.1:1,%2Frun/orders", {}, False, None),
        ("postgresql://app:pw@[::1]:2/orders", {}, False, None),
        ("postgresql://app:pw@/orders", {}, False, None),
        ("postgresql://app@db/orders", {}, False, None),
    ],
)
def test_password_goes_to_a_remote_server_only_over_tls(
    url: str,
    environment: dict[str, str],
    insecure: bool,
    sslmode: str | None,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("os.environ", {"HOME": str(tmp_path), **environment})
    settings = ClientSettings.from_url(parse_lock_url(url, "a"), "test", 1, None, insecure)
    assert conninfo_to_dict(settings.libpq_url()).get("sslmode") == sslmode


async def test_password_file_needs_tls_that_the_server_lacks(
    postgresql_server: PostgresServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / ".pgpass").touch(0o600)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr("oneleader.runtime.coordination.addresses.is_local_host", lambda _: False)
    default, insecure = (
        service_at(postgresql_server.url, "test", 10, None, insecure=value, lock="plain") for value in (False, True)
    )
    async with closing(default, insecure):
        with pytest.raises(RejectedError, match="sslmode=prefer"):
            await default.acquire(60)
        await granted(insecure, 60)


async def test_role_with_its_own_schema_does_not_get_a_second_lock_table(postgresql_server: PostgresServer) -> None:
    with psycopg.connect(postgresql_server.url, autocommit=True) as connection:
        connection.execute("CREATE DATABASE two_roles")
        connection.execute("CREATE ROLE web LOGIN; CREATE ROLE worker LOGIN")
    with psycopg.connect(postgresql_server.url, dbname="two_roles") as connection:
        connection.execute("CREATE SCHEMA AUTHORIZATION web; CREATE SCHEMA AUTHORIZATION worker")
    web, worker = (
        PostgresLock(make_conninfo(postgresql_server.url, dbname="two_roles", user=role), "a")
        for role in ("web", "worker")
    )
    separate = PostgresLock(
        make_conninfo(postgresql_server.url, dbname="two_roles", user="worker", options="-csearch_path=worker"), "a"
    )
    async with closing(web, worker, separate):
        assert await web.acquire(60) is not None
        with pytest.raises(UnavailableError, match="search_path"):
            await worker.acquire(60)
        assert await separate.acquire(60) is not None


async def test_concurrent_clients_create_the_table(postgresql_server: PostgresServer) -> None:
    with psycopg.connect(postgresql_server.url, autocommit=True) as connection:
        connection.execute("CREATE DATABASE fresh")
    clients = [PostgresLock(make_conninfo(postgresql_server.url, dbname="fresh"), "a") for _ in range(6)]
    async with closing(*clients):
        grants = await asyncio.gather(*(client.acquire(60) for client in clients))
    assert sum(grant is not None for grant in grants) == 1


async def test_holder_gets_higher_token_after_its_lease_expired(postgresql_server: PostgresServer) -> None:
    async with closing(client := PostgresLock(postgresql_server.url, "expiring")):
        first = await granted(client, 0.01)
        await asyncio.sleep(0.05)
        assert await client.renew(first.token) is None
        assert (await granted(client, 60)).token > first.token


async def test_only_direct_connections_listen(
    postgresql_server: PostgresServer, pgbouncer_server: PgBouncerServer
) -> None:
    direct, pooled = (Database(server.url) for server in (postgresql_server, pgbouncer_server))
    with contextlib.closing(direct), contextlib.closing(pooled), pooled.subscriptions.subscribe("channel") as polled:
        assert not await wait_for_event(polled, 0.5)
        with direct.subscriptions.subscribe("channel") as woken:
            await woken.wait()
            assert (direct.subscriptions.confirmed, pooled.subscriptions.confirmed) == ({"channel"}, set())
