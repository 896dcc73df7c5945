"""The URLs that people paste from other libraries, and the rule that no message contains a password."""

import traceback

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from psycopg.conninfo import conninfo_to_dict

from oneleader import Lock, Once
from oneleader.runtime.coordination.urls import parse_lock_url, redact
from tests.support.commands import run_cli


@pytest.mark.parametrize(
    ("url", "conninfo"),
    [
        ("postgis://me@db/app?conn_max_age=60&atomic_requests=True", "user=me host=db dbname=app"),
        ("db+postgresql://db/app\n", "host=db dbname=app"),
        ("postgresql+asyncpg://db?ssl=require&prepared_statement_cache_size=0", "host=db sslmode=require"),
        ("postgresql+psycopg2://me@/app?host=a:1&host=[::1]:2", "user=me dbname=app host=a,::1 port=1,2"),
        ("postgresql:///?host=/cloudsql/project:region:db", "host=/cloudsql/project:region:db"),
        ("postgresql://db?schema=public&pgbouncer=true&connection_limit=1&pool_timeout=2", "host=db"),
        ("postgresql://db?schema=a%20b&options=-cjit%3Doff", r"""host=db options='-cjit=off -csearch_path="a\\ b"'"""),
        ("postgresql://db?sslaccept=strict&sslcert=ca.pem", "host=db sslmode=verify-full sslrootcert=ca.pem"),
        ("postgres://db?sslmode=no-verify&supa=base-pooler.x", "host=db sslmode=require"),
        ("jdbc:postgresql://db/app?user=me%40x&ApplicationName=a", "host=db dbname=app user=me@x application_name=a"),
        ("jdbc:postgresql://db?ssl=true", "host=db sslmode=verify-full"),
        ("JDBC:postgresql://db?ssl&sslrootcert=ca.pem", "host=db sslmode=verify-full sslrootcert=ca.pem"),
        ("jdbc:postgresql://db?ssl=false", "host=db sslmode=prefer"),
        ("jdbc:postgresql://db?ssl=true&sslmode=require", "host=db sslmode=require"),
        ("postgresql://db?ssl=true&sslmode=require&uselibpqcompat=true", "host=db sslmode=require"),
        ("postgresql://db?ssl=false", "host=db sslmode=disable"),
        ("postgresql://db?sslaccept=strict&sslmode=require", "host=db sslmode=verify-full sslrootcert=system"),
        *[(text, text) for text in (r"host=a,b port = 1,2 password='a b\'@&+' dbname=app", "service=app")],
    ],
)
def test_postgresql_url_gives_libpq_its_parameters(url: str, conninfo: str) -> None:
    parsed = parse_lock_url(url, "a")
    assert parse_lock_url(parsed.format(with_password=True)) == parsed
    found = {name: value for name, value in conninfo_to_dict(parsed.format_for_libpq()).items() if value}
    assert found == conninfo_to_dict(conninfo)


@pytest.mark.parametrize(
    ("url", "standard"),
    [
        ("redis://", "redis://localhost:6379"),
        ("REDIS://:pw@/2", "redis://:pw@localhost/2"),
        ("redis://cache/0?socket_timeout=5&retry_on_timeout=true&protocol=3", "redis://cache/0"),
        ("rediscache://cache/1?client_class=django_redis.client.DefaultClient", "redis://cache/1"),
        ("valkeys://cache?username=me&password=pw", "rediss://me:pw@cache"),
        ("redis://cache?ssl=true&ssl_cert_reqs=none", "rediss://cache?ssl_cert_reqs=none"),
        *[(f"redis://cache?ssl={value}", "rediss://cache") for value in ("on", "YES", "1", "%74rue")],
        ("redis://cache?ssl=False", "redis://cache"),
        ("redis+socket://:pw@/run/redis.sock?virtual_host=2", "unix:///run/redis.sock?db=2&password=pw"),
    ],
)
def test_redis_url_equals_its_standard_form(url: str, standard: str) -> None:
    parsed = parse_lock_url(url, "a")
    assert parsed == parse_lock_url(standard, "a") == parse_lock_url(parsed.format(with_password=True))


@pytest.mark.parametrize(
    ("url", "cause"),
    [
        ('"redis://:hunter2@127.0.0.1:1/0"', "quotes"),
        ("REDIS_URL=redis://:hunter2@127.0.0.1:1", "variable"),
        ("${REDIS_URL}", "not expanded"),
        ("sentinel://:hunter2@127.0.0.1:1;sentinel://127.0.0.1:2", "failover"),
        ("rediss+sentinel://127.0.0.1:1/main/0", "failover"),
        ("redis://127.0.0.1:1;redis://127.0.0.1:2", "several"),
        ("redis://127.0.0.1:1?ssl_cert_reqs=required", "rediss://"),
        ("rediss://127.0.0.1:1?ssl_cert_reqs=always", "ssl_cert_reqs"),
        ("rediss://127.0.0.1:1?ssl_check_hostname=banana", "ssl_check_hostname"),
        ("rediss://127.0.0.1:1?ssl_cert_reqs=none&ssl_check_hostname=flase", "ssl_check_hostname"),
        ("rediss://127.0.0.1:1?ssl_ca_certs=/missing", "ssl_ca_certs"),
        ("redis://127.0.0.1:1?ssl=verify-full", "rediss://"),
        ("redis://127.0.0.1:1?ssl=true&ssl=false", "contradicts"),
        ("unix:///missing?ssl=true", "contradicts"),
        *[
            (f"postgresql://me:hunter2@127.0.0.1:1/app?{query}", "sslmode=verify-full")
            for query in (
                *("ssl=true", "ssl=1&sslmode=prefer", "ssl=verify-full&sslmode=require", "ssl=maybe"),
                *("sslmode=verify-full&requiressl=0", "sslmode=require&uselibpqcompat=false"),
                "sslaccept=strict&sslmode=disable",
            )
        ],
        ("postgresql://127.0.0.1:1?sslaccept=Strict", "sslaccept"),
        ("postgresql://127.0.0.1:1?sslmode=true", "sslmode"),
        ("postgresql://127.0.0.1:1?sslmode=verify-full&sslmode=disable", "twice"),
        ("jdbc:postgresql://127.0.0.1:1?ssl=1", "JDBC"),
        ("jdbc:postgresql://127.0.0.1:1?ssl=true&sslcert=", "sslcertmode"),
        ("jdbc:postgresql://127.0.0.1:1?sslfactory=org.example.Factory", "`sslfactory`"),
        ("prisma+postgres://127.0.0.1:1/?api_key=hunter2", "direct"),
        ("postgresql://me:hunter2@127.0.0.1:1/app?sslmod=require", "`sslmod`"),
        ("postgresql://me:hunter2@127.0.0.1:1/app?sslmode=yes-please", "sslmode"),
        ("postgresql:/me:hunter2@127.0.0.1:1/app", "two slashes"),
        ("postgresql://127.0.0.1:1/app&password=hunter2", "`&`"),
        ("host=127.0.0.1 port=1 password=a hunter2", "quotes"),
        ("host=127.0.0.1 port=1 dbname=postgresql://me:hunter2@127.0.0.1:1/app", "by itself"),
        ("postgresql://127.0.0.1:1/app%3Fpassword%3Dhunter2", "`&`"),
        ("postgresql://me%3Ahunter2@127.0.0.1:1/app", "percent-encode the `:`"),
        ("Host=127.0.0.1;Password=hunter2", ".NET"),
    ],
)
def test_refusal_names_the_cause_and_not_the_password(url: str, cause: str) -> None:
    ended = run_cli("run", url, "--name", "a", "--", "true")
    assert ended.returncode == 2 and cause in ended.stderr and "hunter2" not in ended.stderr


TEMPLATES = [
    "redis://:{}@cache:1/0",
    "rediss://me:{}@cache/0?ssl_cert_reqs=none",
    "redis://cache:1/0?password={}&db=0",
    "unix://:{}@/run/redis.sock",
    "postgresql+asyncpg://me:{}@db:1/app?ssl=require",
    "postgresql://db/app?user=me&password={}",
    "host=db password={} dbname=app",
    "etcd://me:{}@one:1,two:2",
    "sentinel://:{}@cache/0",
]
PUNCTUATION = st.text("/:@?#&=%[]\\'\" ,;+1a\n", max_size=3)


@given(
    st.sampled_from(TEMPLATES), PUNCTUATION, PUNCTUATION, PUNCTUATION, PUNCTUATION, st.integers(0, 60), st.booleans()
)
@example("redis://:{}@cache:1/0", "", "", "", "", 11, True)
def test_no_message_contains_the_password(
    template: str, before: str, inside: str, after: str, typo: str, position: int, replaces: bool
) -> None:
    """The password is not escaped, and the rest of the URL has a typo."""
    start, end = template.split("{}")
    if position < len(start) - len("password="):  # without that marker, nothing says what the password is
        start = start[:position] + typo + start[position + replaces :]
    elif (position := position - len(start)) >= 0:
        end = end[:position] + typo + end[position + replaces :]
    if "@" in template and "@" not in end and "@" in before + inside + after:
        return  # the URL is valid, with a part of the password as its host
    url = f"{start}{before}hunter2{inside}hunter2{after}{end}"
    shown = [redact(url)]
    for create in (lambda: Lock(url, "a"), lambda: Once(url, "a", per="1h")):
        try:
            create()
            shown.append(parse_lock_url(url, "a").format())
        except ValueError as error:
            shown += traceback.format_exception(error)
    assert "hunter2" not in "".join(shown)
