"""Translate the URLs that other libraries use for PostgreSQL and Redis into those of `urls`.

Functions raise `ValueError` with a message that quotes no value, because any of them may be a part of a password.
"""

import re
from collections.abc import Iterable
from urllib.parse import parse_qsl, quote, urlencode

from oneleader.runtime.coordination.url_security import (
    Pairs,
    asks_for_redis_tls,
    check_redis_tls,
    translate_postgresql_tls,
)

SENTINEL_AND_CLUSTER = (
    "Redis Sentinel and Cluster are not supported, because two servers can grant the same lock after a failover; "
    "use the URL of a single Redis server, or PostgreSQL or etcd"
)
SCHEME_ALIASES = {
    r"(jdbc:|db\+|sqla\+|sqlalchemy\+)?postgresql(\+\w+)?": "postgresql",
    r"postgres\+\w+|postgis|pgsql|psql|asyncpg|psycopg": "postgresql",
    r"valkey|rediscache": "redis",
    r"valkeys": "rediss",
    r"(redis|valkey)\+(socket|unix)|socket": "unix",
}
UNSUPPORTED_SCHEMES = {
    r".*sentinel|(redis|valkey)s?[+-]?cluster": SENTINEL_AND_CLUSTER,
    r"prisma(\+\w+)?": "Prisma Accelerate is an HTTP proxy; use the database's direct postgresql:// URL",
    r"(jdbc:|db\+)?(mysql|mariadb|sqlite|mssql|sqlserver|oracle|mongodb|amqp|pyamqp|memcache).*": (
        "not the URL of a lock service: there is no client for this kind of server; use postgresql://, redis:// or "
        "etcd://, or file:// on one host"
    ),
}

LIBPQ_SECRETS = ("sslpassword", "oauth_client_secret", "scram_client_key", "scram_server_key")
LIBPQ_PARAMETERS = frozenset(
    """host hostaddr port dbname user password passfile require_auth channel_binding connect_timeout client_encoding
    options application_name fallback_application_name keepalives keepalives_idle keepalives_interval keepalives_count
    tcp_user_timeout replication gssencmode sslmode requiressl sslnegotiation sslcompression sslcert sslkey sslcertmode
    sslkeylogfile sslrootcert sslcrl sslcrldir sslsni requirepeer ssl_min_protocol_version ssl_max_protocol_version
    min_protocol_version max_protocol_version krbsrvname gsslib gssdelegation service servicefile target_session_attrs
    load_balance_hosts oauth_issuer oauth_client_id oauth_scope""".split()  # noqa: SIM905
).union(LIBPQ_SECRETS)
POSTGRESQL_ALIASES = {
    "database": "dbname",
    "username": "user",
    "ApplicationName": "application_name",
    "connectTimeout": "connect_timeout",
    "currentSchema": "schema",
}
SERVER_SETTINGS = (
    *("search_path", "timezone", "statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout", "jit"),
    "default_transaction_isolation",
)
"""Settings that asyncpg accepts as options of the URL."""
IGNORED_BY_POSTGRESQL = re.compile(
    r"pgbouncer|supa|pool(_\w+)?|connection_limit|(min|max)_?size|max_\w+_lifetime|(socket_?|command_|login)?timeout"
    r"|(prepared_)?statement_cache_size|prepare_?threshold|async_fallback|charset|conn_max_age|conn_health_checks"
    r"|atomic_requests|autocommit|engine|disable_server_side_cursors|server_side_binding"
    r"|targetServerType|reWriteBatchedInserts|tcpKeepAlive|stringtype",
    re.IGNORECASE,
)
"""Options for the pools, caches and time limits of other clients."""

REDIS_TLS_OPTIONS = (
    "ssl_cert_reqs",
    "ssl_check_hostname",
    "ssl_ca_certs",
    "ssl_ca_path",
    "ssl_certfile",
    "ssl_keyfile",
)
REDIS_ALIASES = {"username": "user", "virtual_host": "db"}
IGNORED_BY_REDIS = re.compile(
    r"socket_\w+|retry_on_\w+|health_check_interval|max_connections|timeout|protocol|decode_responses|encoding(_errors)?"
    r"|client_name|client_class|lib_name|lib_version|legacy_responses|visibility_timeout|key_prefix|family",
    re.IGNORECASE,
)

_SCHEME = re.compile(r"((?:jdbc:)?[a-z][a-z0-9+._-]*)://", re.IGNORECASE)
_KEYWORD = re.compile(r"\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?!')(?:[^\s\\]|\\.)*))", re.DOTALL)


def translate_url(text: str) -> str:
    """Return `text` as a URL with a standard scheme. The options are translated separately."""
    text = text if text.startswith("file:") else text.strip()
    if not text:
        raise ValueError("not the URL of a lock service: it is empty; check that the variable that holds it is set")
    if text[0] in "\"'`":
        raise ValueError("the URL is enclosed in quotes, which `docker run --env-file` keeps; remove them")
    if re.fullmatch(r"\$\{?\w+\}?", text):
        raise ValueError("the URL is the name of a variable, which was not expanded; pass its value")
    if re.match(r"(export )?[A-Z_]+=", text):
        raise ValueError("the URL starts with the name of a variable; remove everything up to the first `=`")
    if re.match(r"\w+\s*=", text):
        return _translate_keywords(text)
    if (match := _SCHEME.match(text)) is None:
        return text
    scheme = match[1].lower()
    rest = text[match.end() :]
    for pattern, reason in UNSUPPORTED_SCHEMES.items():
        if re.fullmatch(pattern, scheme):
            raise ValueError(reason)
    scheme = next((name for pattern, name in SCHEME_ALIASES.items() if re.fullmatch(pattern, scheme)), scheme)
    if scheme in ("redis", "rediss") and re.search(r"[;,]\s*(redis|valkey)s?://", rest):
        raise ValueError("the URL lists several Redis servers, each of which could grant the lock; use one of them")
    if scheme == "redis" and asks_for_redis_tls(parse_qsl(rest.partition("?")[2])):
        scheme = "rediss"
    return f"{scheme}://{rest}"


def translate_redis_options(scheme: str, pairs: Pairs) -> Pairs:
    """Return the options of `urls` for those of redis-py, Celery and Django."""
    check_redis_tls(scheme, pairs)
    kept = [(name, value) for name, value in pairs if name != "ssl" and not IGNORED_BY_REDIS.fullmatch(name)]
    return [(REDIS_ALIASES.get(name, name), value) for name, value in kept]


def translate_postgresql_options(pairs: Pairs, *, is_jdbc: bool) -> Pairs:
    """Return libpq's parameters for the options of SQLAlchemy, asyncpg, Prisma, Django and JDBC."""
    translated, settings = [], []
    for original, value in translate_postgresql_tls(pairs, is_jdbc=is_jdbc):
        name = POSTGRESQL_ALIASES.get(original, original)
        if name == "host" or IGNORED_BY_POSTGRESQL.fullmatch(name):
            continue
        if name == "schema":
            if value != "public":  # which is on the default path. A pooler would reject the setting
                settings.append(("search_path", '"' + value.replace('"', '""') + '"' if original == name else value))
        elif name in SERVER_SETTINGS:
            settings.append((name, value))
        else:
            translated.append((name, value))
    if settings:
        words = ("-c" + re.sub(r"([\s\\])", r"\\\1", f"{name}={value}") for name, value in settings)
        earlier = [value for name, value in translated if name == "options"]
        translated = [*(pair for pair in translated if pair[0] != "options"), ("options", " ".join((*earlier, *words)))]
    return [*_merge_hosts(value for name, value in pairs if name == "host"), *translated]


def _merge_hosts(values: Iterable[str]) -> Pairs:
    """Convert SQLAlchemy's repeated `host=HOST:PORT` to libpq's lists of hosts and ports."""
    hosts, ports = [], []
    for value in values:
        match = re.fullmatch(r"(?:\[(.+)\]|([^:]*)):([0-9]{1,5})", value)
        hosts.append(value if match is None else match[1] or match[2])
        ports.append("" if match is None else match[3])
    return [*([("host", ",".join(hosts))] if hosts else []), *([("port", ",".join(ports))] if any(ports) else [])]


def _translate_keywords(text: str) -> str:
    """Convert libpq's `key=value` form to a URL."""
    if re.match(r"(host|server|user id|data source)=[^ ]*;", text, re.IGNORECASE):
        raise ValueError("this is a connection string for .NET or ODBC; write postgresql://USER:PASSWORD@HOST/DATABASE")
    pairs, position = [], 0
    while position < len(text):
        if (match := _KEYWORD.match(text, position)) is None:
            raise ValueError("invalid key=value form of libpq; put single quotes around a value that has spaces")
        pairs.append((match[1], re.sub(r"\\(.)", r"\1", match[2] or match[3] or "", flags=re.DOTALL)))
        position = match.end()
    return f"postgresql://?{urlencode(dict(pairs), quote_via=quote)}"
