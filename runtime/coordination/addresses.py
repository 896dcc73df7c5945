"""Create the client of a lock service from its URL."""

import contextlib
import functools
import math
import os
import re
import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Self
from urllib.parse import unquote

from oneleader.runtime.coordination.common.tls import context_for, get_redis_context
from oneleader.runtime.coordination.drivers.redis_server import Endpoint
from oneleader.runtime.coordination.service import LockService, UnavailableError
from oneleader.runtime.coordination.url_dialects import REDIS_TLS_OPTIONS
from oneleader.runtime.coordination.urls import CoordinationUrlError, LockUrl, parse_lock_url
from oneleader.runtime.transport.addresses import is_loopback, parse_address
from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError

__all__ = ["CoordinationUrlError", "is_local_host", "service_at"]

_parse_address_cached = functools.lru_cache(maxsize=64)(parse_address)
MAX_SECRET_CHARACTERS = 1_000_000


@dataclass(frozen=True)
class ClientSettings:
    """Everything that a back end needs to create its client."""

    hosts: tuple[str, ...]
    key: str
    client: str
    timeout: float
    tls: TlsFiles | None
    encrypted: bool
    insecure: bool
    options: Mapping[str, str]
    database: int
    password: str | None = field(repr=False)
    parsed_url: LockUrl

    @classmethod
    def from_url(cls, url: LockUrl, client: str, timeout: float, tls: TlsFiles | None, insecure: bool) -> Self:
        """Combine a parsed URL with the settings that `service_at` describes."""
        encrypted = tls is not None or url.scheme == "rediss"
        return cls(
            url.hosts, url.key, client, timeout, tls, encrypted, insecure, url.options, url.database, url.password, url
        )

    def create_client(self) -> LockService:
        """Return a new client, which connects on first use. Raise `ValueError` if a setting is invalid."""
        return MAKERS[self.parsed_url.scheme](self)

    def directory(self) -> Path:
        """Return the directory of a `file://` URL."""
        if self.tls is not None:
            raise CoordinationUrlError("file:// makes no connection; remove the TLS settings")
        return Path("/", self.parsed_url.path)

    def libpq_url(self) -> str:
        """Return the URL to pass to libpq. TLS files turn on full verification of the server."""
        options = dict(self.options)
        if self.tls is not None:
            files = {"sslrootcert": self.tls.authority, "sslcert": self.tls.certificate, "sslkey": self.tls.key}
            if repeated := [name for name in ("sslmode", *files) if name in options]:
                raise CoordinationUrlError(f"both ?{repeated[0]}= and [tls] configure TLS; remove one of them")
            options |= {"sslmode": "verify-full", **{name: str(path) for name, path in files.items() if path}}
        elif not self.insecure and self._may_expose_libpq_password():
            options.pop("requiressl", None)
            options["sslmode"] = "require"
        return replace(self.parsed_url, options=options).format_for_libpq()

    def _may_expose_libpq_password(self) -> bool:
        """Return whether libpq has a password and a remote host, and nothing keeps it from its default `prefer`."""

        def read(name: str) -> str:
            return self.options.get(name) or os.environ.get(f"PG{name.upper()}", "")

        # `requiressl=0` is libpq's default, so it must not turn off our default of TLS.
        if read("sslmode") or read("requiressl").startswith("1") or read("service") or read("sslrootcert") == "system":
            return False
        has_password = self.password or read("password") or read("passfile")
        if not has_password and not os.path.exists(os.path.expanduser("~/.pgpass")):  # noqa: PTH110, PTH111 (pathlib raises without a home)
            return False
        in_url = ",".join(unquote(re.sub(r":[0-9]+$", "", host)).strip("[]") for host in self.hosts)
        hosts = read("hostaddr") or self.options.get("host") or in_url or read("host")
        return any(host and host[0] not in "/@" and not is_local_host(host) for host in hosts.split(","))

    def redis_endpoint(self) -> Endpoint:
        """Return the server and the login of a Redis URL."""
        if self.parsed_url.scheme == "unix" and self.tls is not None:
            raise CoordinationUrlError("a Unix socket has no TLS; remove the TLS settings")
        server = _parse_address_cached(self.host()) if self.hosts else Path("/", self.parsed_url.path)
        tls_options = {name: value for name, value in self.options.items() if name in REDIS_TLS_OPTIONS}
        context = get_redis_context(self.tls, tls_options) if self.encrypted else None
        login = self.options.get("user"), self.options.get("password-file"), self.password
        return Endpoint(server, context, self.user(""), self.database, login)

    def is_local(self) -> bool:
        """Return whether all hosts are local, so that nothing sent leaves this machine."""
        return all(is_local_host(parse_address(host).host) for host in self.hosts)

    def host(self) -> str:
        if len(self.hosts) != 1:
            raise CoordinationUrlError("expected a single address, not a list")
        return self.hosts[0]

    def url(self) -> str:
        return f"{'https' if self.encrypted else 'http'}://{self.host()}"

    def context(self) -> ssl.SSLContext | None:
        return context_for(self.tls) if self.encrypted else None

    def seconds(self, name: str, otherwise: float) -> float:
        text = self.options.get(name)
        with contextlib.suppress(ValueError):
            seconds = otherwise if text is None else float(text)
            if 0 <= seconds < math.inf:
                return seconds
        raise CoordinationUrlError(f"{name}: expected a number of seconds, got {text!r}")

    def token(self, otherwise: Path | None = None) -> Callable[[], str] | None:
        """Return a function that reads the token from `token-file`, or from `otherwise` if that file exists.

        The file is reread for each request, because such tokens are rotated while a client runs.
        """
        configured = self.options.get("token-file")
        file = otherwise if configured is None else Path(configured)
        if file is None or (configured is None and not file.exists()):
            return None
        self._require_tls("token-file")
        return _secret_reader("token-file", file, is_token=True)

    def user(self, otherwise: str | None = None) -> Callable[[], tuple[str, str]] | None:
        """Return a function that gives the user name (by default `otherwise`) and the current password, if any."""
        name = self.options.get("user", otherwise)
        file = self.options.get("password-file")
        password = self.password
        if "user" not in self.options and file is None and password is None:
            return None
        if name is not None and password is not None:
            self._require_tls("password")
            return lambda: (name, password)
        if name is None or not file:
            raise CoordinationUrlError("a login needs a user and a password: expected user=NAME&password-file=FILE")
        self._require_tls("password-file")
        read_password = _secret_reader("password-file", Path(file), is_token=False)
        return lambda: (name, read_password())

    def _require_tls(self, option: str) -> None:
        if not self.encrypted and not self.insecure and not self.is_local():
            raise CoordinationUrlError(
                f"{option}: the secret would be sent unencrypted; set [tls], or insecure = true if the "
                "network is trusted"
            )


def service_at(
    text: str, client: str, timeout: float, tls: TlsFiles | None, *, insecure: bool = False, lock: str | None = None
) -> LockService:
    """Return a client for one lock of the service at a URL. It connects on first use.

    Args:
        text: The URL, such as `etcd://127.0.0.1:2379`. Without `lock` or `?lock=NAME`, its path names the lock.
        client: The name under which others see this client, where the service shows one.
        timeout: The time limit of each call, in seconds.
        tls: The CAs to trust and an optional client certificate. Passing them turns TLS on.
        insecure: Allow passwords and tokens to be sent to other machines without TLS.
        lock: The name of the lock.

    Raises:
        CoordinationUrlError: The URL, the lock name, or a password or token file is invalid.
        TlsFilesError: The TLS files cannot be loaded.
        ModuleNotFoundError: The back end needs a library that is not installed.
    """
    try:
        return ClientSettings.from_url(parse_lock_url(text, lock), client, timeout, tls, insecure).create_client()
    except TlsFilesError:
        raise
    except ValueError as problem:
        raise CoordinationUrlError(f"coordination: {problem}") from None


def is_local_host(host: str) -> bool:
    """Return whether `host` is `localhost` or a loopback address. No name is resolved."""
    if host.lower() == "localhost":
        return True
    with contextlib.suppress(ValueError):  # a host name, not an IP address
        return is_loopback(host)
    return False


def _secret_reader(option: str, file: Path, *, is_token: bool) -> Callable[[], str]:
    """Return a function that rereads the secret in `file` on each call.

    If the file is unusable now, this raises `CoordinationUrlError`. The returned function raises `UnavailableError`
    instead, because such files briefly disappear while they are being replaced.
    """

    def read() -> str:
        try:
            with file.open(encoding="utf-8-sig") as opened:
                text = opened.read(MAX_SECRET_CHARACTERS + 1)
        except OSError as problem:
            raise CoordinationUrlError(f"{option}: {file}: {problem.strerror or problem}") from None
        except UnicodeDecodeError:
            text = ""  # the error would reveal part of the secret
        if len(text) > MAX_SECRET_CHARACTERS:
            raise CoordinationUrlError(f"{option}: {file}: the file is too large for a secret")
        text = text.strip() if is_token else text.rstrip("\n")
        if not text or not text.isprintable() or (is_token and not text.isascii()):
            kind = "a token on one line of printable ASCII" if is_token else "a password on one line of text"
            raise CoordinationUrlError(f"{option}: {file}: expected {kind}, saved as UTF-8")
        return text

    def read_later() -> str:
        try:
            return read()
        except CoordinationUrlError as problem:
            raise UnavailableError(str(problem)) from None

    read()
    return read_later


def _create_hosted(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.hosted import HostedLock

    nodes = [parse_address(host) for host in settings.hosts]
    if settings.tls is not None and settings.tls.certificate is None:
        raise CoordinationUrlError(
            "[tls] needs `certificate` and `key`, because nodes that host locks require a client certificate"
        )
    tls = None if settings.tls is None else context_for(settings.tls, host_names=False)
    return HostedLock(nodes, settings.key, timeout=settings.timeout, tls=tls)


def _create_etcd(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.etcd import EtcdLock

    urls = [replace(settings, hosts=(host,)).url() for host in settings.hosts]
    return EtcdLock(urls, settings.key, timeout=settings.timeout, tls=settings.context(), user=settings.user())


def _create_zookeeper(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.zookeeper import ZooKeeperLock

    user = settings.user()
    return ZooKeeperLock(
        ",".join(settings.hosts),
        f"/{settings.key}",
        tick_time=settings.seconds("tick", 2.0),
        timeout=settings.timeout,
        auth=() if user is None else [("digest", ":".join(user()))],
        tls=settings.context(),
    )


def _create_kubernetes(settings: ClientSettings) -> LockService:
    """Create a Kubernetes client.

    It always uses TLS, except on a local address, where `kubectl proxy` serves plain HTTP. In a pod, the service
    account's CA and token are the defaults.
    """
    from oneleader.runtime.coordination import kubernetes

    namespace, slash, name = settings.key.partition("/")
    if not slash or "/" in name:
        raise CoordinationUrlError(f"expected a Lease as NAMESPACE/NAME, got {settings.key!r}")
    if not settings.encrypted and not settings.is_local():
        authority = kubernetes.ACCOUNT / "ca.crt"
        files = TlsFiles(None, None, authority) if authority.exists() else None
        settings = replace(settings, encrypted=True, tls=files)
    return kubernetes.KubernetesLock(
        settings.url(),
        namespace,
        name,
        identity=settings.client,
        timeout=settings.timeout,
        tls=settings.context(),
        token=settings.token(kubernetes.ACCOUNT / "token"),
    )


def _create_consul(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.consul import ConsulLock

    delay = settings.seconds("lock-delay", 0.0) if "lock-delay" in settings.options else None
    return ConsulLock(
        settings.url(),
        settings.key,
        timeout=settings.timeout,
        lock_delay=delay,
        tls=settings.context(),
        token=settings.token(),
    )


def _create_redis(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.redis import RedisLock

    return RedisLock(settings.redis_endpoint(), settings.key, timeout=settings.timeout)


def _create_postgresql(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.postgresql import PostgresLock

    return PostgresLock(settings.libpq_url(), settings.key, timeout=settings.timeout)


def _create_file(settings: ClientSettings) -> LockService:
    from oneleader.runtime.coordination.common.records import RecordLock
    from oneleader.runtime.coordination.file import FileRecord

    return RecordLock(FileRecord(settings.directory(), settings.key, "lock"), timeout=settings.timeout)


MAKERS: Mapping[str, Callable[[ClientSettings], LockService]] = {
    "hosted": _create_hosted,
    "etcd": _create_etcd,
    "zookeeper": _create_zookeeper,
    "kubernetes": _create_kubernetes,
    "consul": _create_consul,
    "redis": _create_redis,
    "rediss": _create_redis,
    "unix": _create_redis,
    "postgresql": _create_postgresql,
    "postgres": _create_postgresql,
    "file": _create_file,
}
