"""Parse the URL of a lock service together with the name of a lock.

With a lock name (the `lock` argument or `?lock=NAME`), the URL is an ordinary URL of the service: the port is optional,
and it may carry credentials and a Redis database. Without one, the URL's path names the lock.

A malformed URL can have its password in any part, so error messages quote only what cannot belong to one.
"""

import functools
import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple
from urllib.parse import SplitResult, parse_qsl, quote, quote_plus, unquote, urlencode, urlsplit

from oneleader.runtime.coordination.url_dialects import (
    LIBPQ_PARAMETERS,
    LIBPQ_SECRETS,
    REDIS_TLS_OPTIONS,
    translate_postgresql_options,
    translate_redis_options,
    translate_url,
)
from oneleader.runtime.transport.addresses import AddressError, parse_address


class CoordinationUrlError(ValueError):
    """The URL of a lock service, the name of the lock, or a file that the URL refers to is invalid."""


class Scheme(NamedTuple):
    """What the URLs of one kind of lock service look like."""

    form: str
    """The URL that goes with a lock name, for error messages."""
    default_port: int | None
    options: tuple[str, ...]


_LOGIN = ("user", "password", "password-file")
SCHEMES: Mapping[str, Scheme] = {
    "hosted": Scheme("hosted://HOST:PORT[,HOST:PORT]", None, ()),
    "etcd": Scheme("etcd://HOST[:PORT][,HOST[:PORT]]", 2379, _LOGIN),
    "zookeeper": Scheme("zookeeper://HOST[:PORT][,HOST[:PORT]][/CHROOT]", 2181, ("tick", *_LOGIN)),
    "kubernetes": Scheme("kubernetes://HOST[:PORT]/NAMESPACE", 443, ("token-file",)),
    "consul": Scheme("consul://HOST[:PORT]", 8500, ("lock-delay", "token-file")),
    "redis": Scheme("redis://HOST[:PORT][/DATABASE]", 6379, ("db", "prefix", *_LOGIN)),
    "rediss": Scheme("rediss://HOST[:PORT][/DATABASE]", 6379, ("db", "prefix", *_LOGIN, *REDIS_TLS_OPTIONS)),
    "unix": Scheme("unix:///REDIS_SOCKET[?db=DATABASE]", None, ("db", "prefix", *_LOGIN)),
    "postgresql": Scheme("postgresql://[USER[:PASSWORD]@][HOST][:PORT][/DATABASE]", None, ()),
    "postgres": Scheme("postgres://[USER[:PASSWORD]@][HOST][:PORT][/DATABASE]", None, ()),
    "file": Scheme("file:///DIRECTORY", None, ()),
}
POSTGRESQL = ("postgresql", "postgres")
_REDIS = ("redis", "rediss")
_SET_LOCK = 'set lock = "NAME"'
_DATABASE = re.compile(r"[0-9]{1,9}")
_LIBPQ_HOST = re.compile(r"(\[[^]]+\]|[^:]*)(:[0-9]{1,5})?")
_MISPLACED_PASSWORD = re.compile(r"(password|pwd)\s*=", re.IGNORECASE)
_NESTED_LOGIN = re.compile(r"://[^:/]*:.*@")
_SECRET_NAME = re.compile(r"pass|pwd|secret|auth|_key$", re.IGNORECASE)
_UNESCAPED_AT = "invalid URL with an `@` after the host: percent-encode `/`, `?`, `#` and `@` in the user and password"
_DNS_LABEL = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"


@dataclass(frozen=True)
class LockUrl:
    """A lock service, how to log in to it, and one of its locks."""

    scheme: str
    hosts: tuple[str, ...]
    """Each as `HOST:PORT`. For PostgreSQL, they are as written in the URL, and a path has none."""
    path: str
    """Without the slashes around it."""
    lock: str | None
    """None if `path` names the lock."""
    options: Mapping[str, str]
    password: str | None = field(default=None, repr=False)

    @property
    def key(self) -> str:
        """The lock's name at the service: `NAMESPACE/NAME` for Kubernetes, the path below the root for ZooKeeper."""
        if self.lock is None:
            return self.options.get("prefix", "") + self.path
        if self.scheme in ("kubernetes", "zookeeper"):
            return f"{self.path}/{self.lock.removeprefix('/')}".removeprefix("/")
        return self.options.get("prefix", "") + self.lock

    @property
    def database(self) -> int:
        """The number of the Redis database; 0 for other services."""
        has_database_in_path = self.lock is not None and self.scheme in _REDIS
        return int(self.options.get("db") or (has_database_in_path and self.path) or 0)

    def format(self, *, with_password: bool = False) -> str:
        """Return one URL that includes the lock name. Credentials are in the query, never before the `?`."""
        query = {**({} if self.lock is None else {"lock": self.lock}), **self.options}
        if with_password and self.password is not None:
            query["password"] = self.password
        if not with_password:
            query = {name: value for name, value in query.items() if name not in LIBPQ_SECRETS}
        path = self.path if self.lock is None else quote(self.path)
        base = f"{self.scheme}://{','.join(self.hosts)}/{path}".removesuffix("/")
        escape = quote if self.scheme in POSTGRESQL else quote_plus
        return f"{base}?{urlencode(query, safe='/', quote_via=escape)}" if query else base

    def format_for_libpq(self) -> str:
        """Return a PostgreSQL URL with its credentials and without the lock name."""
        return replace(self, lock=None, path=quote(self.path)).format(with_password=True)


def parse_lock_url(text: str, lock: str | None = None) -> LockUrl:
    """Parse the URL of a lock service. No file is read and no connection is made.

    Args:
        text: The URL.
        lock: The name of the lock, unless the URL has it.

    Raises:
        CoordinationUrlError: The URL or the name is invalid. The message does not contain the password.
    """
    if not isinstance(text, str):
        raise CoordinationUrlError(f"not the URL of a lock service: expected a string, got {type(text).__name__}")
    if not isinstance(lock, str | None):
        raise CoordinationUrlError(f"invalid lock name {lock!r}: expected a string")
    return _translate_and_parse(text, lock)


def redact(text: str) -> str:
    """Return `text` in a form that is safe to log, whether or not it is a valid URL."""
    try:
        url = parse_lock_url(text)
    except CoordinationUrlError:
        return text if re.fullmatch(r"(\w+://[\w.-]+(:[0-9]{1,5})?)?(/[\w./-]*)?|\w+", text) else "(invalid URL)"
    if url.lock is None and "@" in text:  # a password with a slash can look like a port and the name of a lock
        return f"{url.scheme}://..."
    return text if url.password is None and url.options.keys().isdisjoint(LIBPQ_SECRETS) else url.format()


def find_ambiguities(text: str) -> list[str]:
    """Return a warning for each part of a URL that names another lock than it appears to."""
    try:
        url = parse_lock_url(text)
    except CoordinationUrlError:
        return []
    if url.lock is not None:
        return []
    same_lock = f'coordination = "{replace(url, path="").format()}" and {format_lock_setting(url.path)}'
    if url.scheme == "etcd" and unquote(urlsplit(text).path).startswith("//"):
        cause = (
            "the path is not percent-decoded" if unquote(url.path).startswith("/") else "leading slashes are dropped"
        )
        warning = (
            f"coordination: {cause}, so the etcd key is {url.path!r}. To keep this lock, set {same_lock}. To use the "
            f"key with a leading slash, {suggest_leading_slash(url.path)} instead and restart all clients together"
        )
        return [warning]
    return []


def format_lock_setting(lock: str) -> str:
    """Return the line of a configuration file that names `lock`."""
    return f"lock = {json.dumps(lock, ensure_ascii=False)}"


def suggest_leading_slash(key: str) -> str:
    """Return advice on how to name `key` with a leading slash, which may already be there as `%2F`."""
    decoded = unquote(key)
    return f"set {format_lock_setting(decoded if decoded.startswith('/') else f'/{key}')}"


@functools.lru_cache(maxsize=256)
def _translate_and_parse(text: str, lock: str | None) -> LockUrl:
    is_jdbc = text.lstrip().lower().startswith("jdbc:")
    try:
        text.encode()
        text = translate_url(text)
    except ValueError as problem:
        reason = "invalid URL: it is not UTF-8" if isinstance(problem, UnicodeError) else str(problem)
        raise CoordinationUrlError(reason) from None
    try:
        parts = urlsplit(text)
    except ValueError:  # its message may quote the credentials
        raise CoordinationUrlError(
            "invalid URL: check the brackets, and percent-encode the user and password"
        ) from None
    if parts.scheme in SCHEMES and parts.scheme not in ("file", "unix") and not re.match(r"\w+://", text):
        raise CoordinationUrlError(f"expected two slashes after the scheme: {SCHEMES[parts.scheme].form}")
    try:
        return _parse(parts, lock, is_jdbc=is_jdbc)
    except ValueError as problem:
        if parts.netloc and "@" in parts.path + parts.query + parts.fragment:
            # An unescaped character may have split a password, and the message could quote a part of it.
            raise CoordinationUrlError(_UNESCAPED_AT) from None
        if isinstance(problem, UnicodeError):
            raise CoordinationUrlError("invalid URL: a percent-encoded part is not UTF-8") from None
        raise CoordinationUrlError(str(problem)) from None


def _parse(parts: SplitResult, lock: str | None, *, is_jdbc: bool) -> LockUrl:
    if not parts.scheme and parts.path.startswith("/"):
        raise CoordinationUrlError("not the URL of a lock service; for a directory, put file:// before its path")
    if parts.scheme not in SCHEMES:
        schemes = ", ".join(f"{name}://" for name in SCHEMES)
        raise CoordinationUrlError(f"not the URL of a lock service; expected {schemes}")
    if parts.fragment:
        raise CoordinationUrlError("the URL cannot have a fragment; write `#` in a password as %23")
    credentials, at, _ = parts.netloc.rpartition("@")
    hosts = _split_hosts(parts)
    options = _parse_options(parts, is_jdbc=is_jdbc)
    if "lock" in options and lock not in (None, options["lock"]):
        raise CoordinationUrlError("`lock` and ?lock= name different locks; remove one of them")
    lock = options.pop("lock", lock)
    _reject_misplaced_password(parts, hosts, options)
    path = parts.path.strip("/")
    if lock is None:
        _reject_without_lock(parts.scheme, path, bool(at), options)
    else:
        path = unquote(path, errors="strict")
        _check_lock_and_path(parts.scheme, lock, path, options)
        _add_credentials(parts.scheme, credentials, options)
    password = options.pop("password", None) or None
    if password is not None and "password-file" in options:
        raise CoordinationUrlError("the URL has both a password and password-file; remove one of them")
    if parts.scheme not in POSTGRESQL:
        hosts = tuple(_add_port(host, parts.scheme, lock) for host in hosts)
    return LockUrl(parts.scheme, hosts, path, lock, options, password)


def _split_hosts(parts: SplitResult) -> tuple[str, ...]:
    hosts, form = parts.netloc.rpartition("@")[2], SCHEMES[parts.scheme].form
    if parts.scheme in ("file", "unix"):
        if hosts not in ("", "localhost") or not parts.path.startswith("/") or not parts.path.strip("/"):
            kind = "directory" if parts.scheme == "file" else "socket"
            raise CoordinationUrlError(f"expected the absolute path of a {kind}, with three slashes: {form}")
        return ()
    if not hosts and parts.scheme in _REDIS and "@" not in parts.path:
        return ("localhost",)  # as in redis-py and Celery
    if not hosts and parts.scheme not in POSTGRESQL:
        raise CoordinationUrlError(f"the URL has no host; expected {form}")
    if not all(_LIBPQ_HOST.fullmatch(host) for host in hosts.split(",")):
        raise CoordinationUrlError(f"invalid host or port; expected {form}, with brackets around an IPv6 address")
    return tuple(hosts.split(","))


def _parse_options(parts: SplitResult, *, is_jdbc: bool) -> dict[str, str]:
    is_libpq = parts.scheme in POSTGRESQL  # libpq does not read `+` as a space
    query = parts.query.replace("+", "%2B") if is_libpq else parts.query
    written = parse_qsl(query, keep_blank_values=True, errors="strict")
    known = ("lock", *(LIBPQ_PARAMETERS if is_libpq else SCHEMES[parts.scheme].options))
    if is_libpq:
        pairs = translate_postgresql_options(written, is_jdbc=is_jdbc)
    else:
        pairs = translate_redis_options(parts.scheme, written) if parts.scheme in (*_REDIS, "unix") else written
    if (unknown := next((name for name, _ in pairs if name not in known), None)) is not None:
        if parts.scheme == "redis" and unknown in REDIS_TLS_OPTIONS:
            raise CoordinationUrlError(f"?{unknown}= needs TLS; start the URL with rediss://")
        names = [name for name, _ in written]
        earlier = written[: names.index(unknown)] if unknown in names else written
        earlier = [("", parts.netloc + parts.path), *earlier]
        if any(_SECRET_NAME.search(name) or _MISPLACED_PASSWORD.search(value) for name, value in earlier):
            which = "after the password (write `&` in a password as %26)"  # it may be the rest of the password
        else:
            which = f"`{unknown}`" if re.fullmatch(r"[\w.-]+", unknown) and "@" not in query else "in the URL"
        accepted = "libpq's parameters" if is_libpq else ", ".join(known)
        raise CoordinationUrlError(f"unknown option {which}; {parts.scheme}:// accepts {accepted}")
    if len(pairs) != len(options := dict(pairs)):
        raise CoordinationUrlError("an option appears twice in the URL")
    return options


def _reject_misplaced_password(parts: SplitResult, hosts: tuple[str, ...], options: Mapping[str, str]) -> None:
    """Reject a URL whose password would be taken for something else, which messages and the server's errors quote."""
    if parts.scheme in (*POSTGRESQL, "unix") and "@" in parts.path:
        raise CoordinationUrlError(_UNESCAPED_AT)
    values = [value for name, value in options.items() if name not in ("password", *LIBPQ_SECRETS)]
    texts = [] if parts.scheme == "file" else [*map(unquote, (*hosts, parts.path)), *values]
    if any(map(_MISPLACED_PASSWORD.search, texts)):
        raise CoordinationUrlError("`password=` is inside another part of the URL; check the `?` and `&` before it")
    if any(map(_NESTED_LOGIN.search, texts)):
        raise CoordinationUrlError("a URL with a password is inside another part of the URL; pass that URL by itself")


def _reject_without_lock(scheme: str, path: str, has_credentials: bool, options: Mapping[str, str]) -> None:
    """Reject the features of an ordinary URL, whose path must not be mistaken for the name of a lock."""
    if not path or scheme in (*POSTGRESQL, "file", "unix"):
        raise CoordinationUrlError(f"the lock has no name; {_SET_LOCK}")
    if scheme == "rediss" or "db" in options:
        raise CoordinationUrlError(f"rediss:// and ?db= need a separate lock name; {_SET_LOCK}")
    if has_credentials or "password" in options:
        raise CoordinationUrlError(f"a URL with credentials needs a separate lock name; {_SET_LOCK}")
    if scheme == "redis" and _DATABASE.fullmatch(path):  # Every service with this URL would share one lock.
        raise CoordinationUrlError(
            f"the lock has no name; {_SET_LOCK} to use database {path}. If clients already use this URL, keep their "
            f"lock by removing /{path} and setting {format_lock_setting(path)}"
        )


def _check_lock_and_path(scheme: str, lock: str, path: str, options: Mapping[str, str]) -> None:
    if not lock or not lock.isprintable():
        raise CoordinationUrlError(f"invalid lock name {lock!r}: expected printable text that is not empty")
    expected = f"with `lock`, expected {SCHEMES[scheme].form}"
    if scheme == "kubernetes":
        if not re.fullmatch(_DNS_LABEL, path):
            raise CoordinationUrlError(f"invalid namespace {_quote(path)}; {expected}")
        if not re.fullmatch(rf"{_DNS_LABEL}(\.{_DNS_LABEL})*", lock) or len(lock) > 253:
            raise CoordinationUrlError(
                f"invalid Lease name {lock!r}: use up to 253 lowercase letters, digits, `-` and `.`"
            )
    elif scheme in (*_REDIS, "unix"):
        databases = [*([path] if path and scheme != "unix" else []), *([options["db"]] if "db" in options else [])]
        if invalid := [text for text in databases if not _DATABASE.fullmatch(text)]:
            raise CoordinationUrlError(f"invalid database number {_quote(invalid[0])}; {expected}")
        if len(set(map(int, databases))) > 1:
            raise CoordinationUrlError("the path and ?db= name different databases; remove one of them")
    elif scheme == "file":
        if "\0" in path:
            raise CoordinationUrlError(f"the directory contains a null character; {expected}")
    elif path and (scheme not in ("zookeeper", *POSTGRESQL) or "@" in path):
        raise CoordinationUrlError(f"unexpected path /{_quote(path, '')}; {expected}")


def _quote(part: str, mark: str = "'") -> str:
    """Quote a part of a URL, unless it has punctuation, which suggests that it includes credentials."""
    return mark + part + mark if re.fullmatch(r"[\w./-]*", part) else "(not shown)"


def _add_credentials(scheme: str, credentials: str, options: dict[str, str]) -> None:
    """Move the `USER:PASSWORD` before the host into `options`."""
    is_libpq = scheme in POSTGRESQL
    if credentials and "user" not in SCHEMES[scheme].options and not is_libpq:
        alternative = "?token-file=FILE" if "token-file" in SCHEMES[scheme].options else "a certificate in [tls]"
        raise CoordinationUrlError(f"{scheme}:// takes no user or password; use {alternative}")
    user, _, password = credentials.partition(":")
    if ":" in unquote(user) and not password and not options.keys() & {"password", "password-file"}:
        # The whole of USER:PASSWORD was probably encoded, and the server would quote it as an unknown user.
        raise CoordinationUrlError(
            "do not percent-encode the `:` after the user; if it is part of the name, use ?user="
        )
    if user == "default" and not password and scheme in (*_REDIS, "unix") and not options.keys() & set(_LOGIN):
        return  # Redis logs every new connection in as this user
    for name, value in (("user", user), ("password", password)):
        if value and name in options:
            raise CoordinationUrlError(f"the {name} appears twice in the URL")
        if value:
            options[name] = unquote(value, errors="strict")
    if user and not options.get("password") and "password-file" not in options and not is_libpq:
        raise CoordinationUrlError("the URL has a user but no password; write USER:PASSWORD@HOST or :PASSWORD@HOST")


def _add_port(host: str, scheme: str, lock: str | None) -> str:
    """Return a validated `HOST:PORT`."""
    default_port = SCHEMES[scheme].default_port
    if default_port is not None and (":" not in host or host.endswith("]")):
        if lock is None:
            raise CoordinationUrlError(f"there is no port in {_quote(host)}; add :{default_port}, or {_SET_LOCK}")
        host = f"{host}:{default_port}"
    try:
        parse_address(host)
    except AddressError:  # its message quotes the port, which is the password if the `@` is missing
        reason = "invalid host or port" if ":" in host else "the port is missing"
        raise CoordinationUrlError(f"{reason}; expected {SCHEMES[scheme].form}") from None
    return host
