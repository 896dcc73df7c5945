"""URLs of lock services, with and without a separate lock name."""

import logging
import re
import tomllib
import traceback
from pathlib import Path
from urllib.parse import quote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bench.support.servers import Server
from oneleader.generated.lease.client import PROCESS
from oneleader.runtime.cli.main import main
from oneleader.runtime.configuration.reading import Config, ConfigError, Settings, read_settings, settings_of
from oneleader.runtime.coordination.addresses import MAKERS, CoordinationUrlError, service_at
from oneleader.runtime.coordination.urls import SCHEMES, parse_lock_url, redact
from oneleader.runtime.hosting.running import run_node
from tests.runtime.coordination.transport_support import KINDS, TIMERS, leading


def make_settings(url: str | None, lock: str | None = None) -> Settings:
    return settings_of(Config("orders", "client1", "x.db", coordination=url, lock=lock, timers=TIMERS), KINDS)


def write_config(directory: Path, url: str, lock: str | None) -> Path:
    lines = ['cluster = "orders"', 'node = "client1"', f'state = "{directory}/x.db"', f'coordination = "{url}"']
    lines += [] if lock is None else [f'lock = "{lock}"']
    lines += ["[timers]", 'lease = "40 s"', 'deadline = "30 s"', 'asked = "30 s"', 'pace = "50 ms"']
    path = directory / "client.toml"
    path.write_text("\n".join(lines))
    return path


def test_every_scheme_has_a_back_end() -> None:
    assert MAKERS.keys() == SCHEMES.keys()


@pytest.mark.parametrize(
    ("url", "lock", "hosts", "key", "database"),
    [
        ("redis://cache", "orders", "cache:6379", "orders", 0),
        ("redis://cache:1/", "orders", "cache:1", "orders", 0),
        ("redis://cache/4", "locks/orders", "cache:6379", "locks/orders", 4),
        ("rediss://[::1]?db=4", "orders", "[::1]:6379", "orders", 4),
        ("redis://cache/4?db=4&lock=a%26b", None, "cache:6379", "a&b", 4),
        ("etcd://one,two:1", "/locks/orders", "one:2379,two:1", "/locks/orders", 0),
        ("zookeeper://one,two", "orders", "one:2181,two:2181", "orders", 0),
        ("zookeeper://one/app/", "/locks/orders", "one:2181", "app/locks/orders", 0),
        ("kubernetes://kubernetes.default.svc/shop", "orders", "kubernetes.default.svc:443", "shop/orders", 0),
        ("consul://localhost", "locks/orders", "localhost:8500", "locks/orders", 0),
        ("hosted://one:1,two:2", "orders", "one:1,two:2", "orders", 0),
        # Without a lock name, the keys are those of release 0.1.0.
        ("redis://cache:6379", "4", "cache:6379", "4", 0),
        ("redis://cache:6379/4/orders/", None, "cache:6379", "4/orders", 0),
        ("etcd://one:1//locks/orders", None, "one:1", "locks/orders", 0),
        ("etcd://one:1/%2Flocks/a@b", None, "one:1", "%2Flocks/a@b", 0),
    ],
)
def test_url_and_lock_give_hosts_key_and_database(
    url: str, lock: str | None, hosts: str, key: str, database: int
) -> None:
    settings = make_settings(url, lock)
    for parsed in (parse_lock_url(url, lock), parse_lock_url(settings.config.coordination)):
        assert (",".join(parsed.hosts), parsed.key, parsed.database) == (hosts, key, database)
    assert settings_of(settings.config, KINDS) == settings


@given(st.text(min_size=1), st.text(min_size=1), st.text(min_size=1).filter(str.isprintable))
def test_credentials_and_lock_name_survive_normalization(user: str, password: str, lock: str) -> None:
    settings = make_settings(f"redis://{quote(user, safe='')}:{quote(password, safe='')}@cache/1", lock)
    parsed = parse_lock_url(settings.config.coordination)
    assert (parsed.options["user"], parsed.password, parsed.key) == (user, password, lock)
    assert parse_lock_url(redact(settings.config.coordination)).password is None


@pytest.mark.parametrize(
    ("url", "lock", "message"),
    [
        ("redis://cache/orders", "orders", "invalid database number 'orders'"),
        ("redis://cache?db=-1", "orders", "invalid database number '-1'"),
        ("redis://cache/1?db=2", "orders", "different databases"),
        ("redis://cache?lock=billing", "orders", "different locks"),
        ("redis://cache", "", "invalid lock name"),
        ("redis://cache", "two\nlines", "invalid lock name"),
        ("etcd://one:2379/orders", "orders", "unexpected path /orders"),
        ("kubernetes://api", "orders", "invalid namespace ''"),
        ("kubernetes://api/shop/orders", "orders", "invalid namespace 'shop/orders'"),
        ("kubernetes://api/shop", "My_Orders", "invalid Lease name"),
        ("hosted://one", "orders", "the port is missing"),
        ("redis://cache/0", None, r'the lock has no name; set lock = "NAME" to use database 0\.'),
        ("redis://cache/orders", None, "there is no port.*add :6379.*set lock ="),
        ("redis://cache:6379", None, "set lock ="),
        ("rediss://cache:6379/0", None, "set lock ="),
        ("redis://cache:6379/orders?db=1", None, "set lock ="),
        ("redis://cache:6379/12/?user=me&password-file=x", None, 'no name.* setting lock = "12"'),
        ("redis://:secret@cache", "orders", "would be sent unencrypted"),
        ("etcd://:secret@localhost", "orders", "needs a user and a password"),
    ],
)
def test_invalid_url_or_lock_is_rejected(url: str, lock: str | None, message: str) -> None:
    with pytest.raises(CoordinationUrlError, match=f"^coordination: .*{message}"):
        service_at(url, "client1", 1.0, None, lock=lock)


@pytest.mark.parametrize("lock", ["orders", None])
@pytest.mark.parametrize(
    "url",
    [
        "redis://:hunter2@cache:port/0",
        "redis://:hunter2/hunter2@cache/0",
        "redis://:hunter2?hunter2@cache/0",
        "redis://:hunter2#hunter2@cache/0",
        "redis://:[hunter2]@cache/0",
        "redis://:hunter2%ff@cache/0",
        "redis://hunter2@cache/0",
        "redis://:hunter2@cache/0?password=hunter2",
        "redis://:hunter2@cache/0?password-file=/etc/password",
        "redis://cache:1/0?password=hunter2&hunter2",
        "redis://cache:1/0?auth=hunter2",
        "redis://cache:1/0?password=hunter2",
        "redis:/:hunter2@cache/0",
        "mysql://me:hunter2@db/0",
        "me:hunter2@cache",
        "consul://me:hunter2@localhost",
    ],
)
def test_errors_omit_the_password(url: str, lock: str | None) -> None:
    with pytest.raises(CoordinationUrlError) as error:
        service_at(url, "client1", 1.0, None, lock=lock)
    assert "hunter2" not in "".join(traceback.format_exception(error.value))
    assert "hunter2" not in redact(url)


@pytest.mark.parametrize(
    ("url", "lock", "warnings"),
    [
        ("etcd://one:1//locks/orders", None, 1),
        ("redis://cache:6379/orders", None, 0),
        ("redis://cache:6379/0", "orders", 0),
        ("redis://cache:6379/0?lock=orders", None, 0),
        ("redis://cache:6379", "0", 0),
        ("etcd://one:1/0", None, 0),
    ],
)
def test_ambiguous_url_gets_a_warning(url: str, lock: str | None, warnings: int) -> None:
    assert len(make_settings(url, lock).warnings) == warnings


@pytest.mark.parametrize(
    "url",
    [
        "etcd://one:1//orders?user=orders&password-file=/run/a%26b",
        'etcd://one:1,two:2//locks/"a"?user=orders&password-file=pw',
        "etcd://one:1/%2Flocks/orders",
    ],
)
def test_suggested_settings_keep_the_lock_and_options(url: str) -> None:
    (warning,) = make_settings(url).warnings
    match = re.search(r'To keep this lock, set (coordination = "\S+") and (lock = "\S+")', warning)
    assert match is not None
    suggested = tomllib.loads("\n".join(match.groups()))
    before, after = parse_lock_url(url), parse_lock_url(suggested["coordination"], suggested["lock"])
    assert (after.hosts, after.key, after.database, after.options) == (before.hosts, before.key, 0, before.options)


@pytest.mark.parametrize("path", ["/locks/orders", "%2Flocks/orders", "%2flocks%2Forders"])
def test_warning_suggests_the_etcd_key_with_one_leading_slash(path: str) -> None:
    (warning,) = make_settings(f"etcd://one:1/{path}").warnings
    assert 'set lock = "/locks/orders" instead' in warning


def test_lock_requires_coordination() -> None:
    with pytest.raises(ConfigError, match=r"^lock: .*`coordination`, which is not set"):
        make_settings(None, "orders")


@pytest.mark.parametrize(
    ("url", "lock", "status", "levels"),
    [
        ("redis://127.0.0.1:1/0", None, 2, ["CRITICAL"]),
        ("redis://:hunter2@127.0.0.1:1/0", "orders", 0, []),
        ("redis://:hunter2@127.0.0.1:1/0?lock=orders", None, 0, []),
        ("redis://:hunter2@127.0.0.1:1/0", None, 2, ["CRITICAL"]),
        ("redis://:hunter2@127.0.0.1:1/orders", "orders", 2, []),
    ],
)
def test_check_reports_url_without_password(
    url: str,
    lock: str | None,
    status: int,
    levels: list[str],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    caplog: pytest.LogCaptureFixture,
) -> None:
    assert main(KINDS, ["--check", str(write_config(tmp_path, url, lock))]) == status
    assert [record.levelname for record in caplog.records] == levels
    assert "hunter2" not in "".join(capsys.readouterr()) + caplog.text


async def test_node_holds_named_lock_and_logs_no_password(
    etcd_server: Server, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG)
    settings = read_settings(write_config(tmp_path, f"etcd://me:hunter2@{etcd_server.hosts}", "/by/config"), KINDS)
    rival = service_at(f"etcd://{etcd_server.hosts}", "rival", 20.0, None, lock="/by/config")
    async with run_node(settings, PROCESS) as node:
        await leading(node)
        assert await rival.acquire(60) is None
        await rival.close()
        assert "hunter2" not in repr(node.status())
    assert "lock=/by/config" in caplog.text
    assert "hunter2" not in caplog.text


@pytest.mark.exhaustive_cases("asyncpg")
@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_sqlalchemy_driver_is_ignored(driver: str) -> None:
    rest = "://me:secret@127.0.0.1:1/app?sslmode=require"
    assert parse_lock_url(f"postgresql+{driver}{rest}", "a") == parse_lock_url(f"postgresql{rest}", "a")
