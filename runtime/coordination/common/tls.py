"""TLS for connections to third-party servers, which are identified by host name.

The requirements match those of the servers' own clients. TLS 1.2 is accepted because it is ZooKeeper's default. CA
certificates are accepted as in Go: some Kubernetes clusters use an intermediate CA, or one without the extensions that
Python's default context requires.
"""

import functools
import os
import ssl
from collections.abc import Mapping
from pathlib import Path

from oneleader.runtime.transport.reloading import ReloadingContext
from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError

REDIS_BOOLEANS = {
    **dict.fromkeys(("", "1", "t", "true", "y", "yes", "on"), True),
    **dict.fromkeys(("0", "f", "false", "n", "no", "off"), False),
}
"""The values of `ssl_check_hostname`. As in redis-py, an empty one leaves the default."""


def context_for(files: TlsFiles | None, *, host_names: bool = True) -> ssl.SSLContext:
    """Return a client context that uses the current contents of `files` for each new connection.

    Args:
        files: The only CAs to trust, and an optional client certificate. With None, the system's CAs are trusted.
        host_names: Whether the server's certificate must match its host name.

    Raises:
        TlsFilesError: The files cannot be loaded.
    """
    context = _derive_context_class(ssl.SSLContext)(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = host_names
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if files is None:
        context.load_default_certs()
    else:
        context.follow(files)
    return context


@functools.cache
def _derive_context_class(current: type[ssl.SSLContext]) -> type[ReloadingContext]:
    """Return a `ReloadingContext` that also derives from `current`.

    gevent and eventlet replace `ssl.SSLContext`, perhaps after this module was imported. The setters of the original
    class then call themselves forever.
    """
    if issubclass(ReloadingContext, current):
        return ReloadingContext
    return type(ReloadingContext.__name__, (ReloadingContext, current), {})


def get_redis_context(files: TlsFiles | None, options: Mapping[str, str]) -> ssl.SSLContext:
    """Return a context for `files` or for the `ssl_*` options of redis-py. Equal settings give the same context.

    Raises:
        ValueError: An option is invalid, or a file cannot be loaded.
    """
    if files is not None and options:
        raise ValueError(f"both ?{next(iter(options))}= and [tls] configure TLS; remove one of them")
    paths = [Path(options[name]) for name in ("ssl_ca_certs", "ssl_certfile", "ssl_keyfile") if name in options]
    changed_at = [path.stat().st_mtime_ns for path in paths if path.exists()]
    environment = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR"), *changed_at
    return _create_redis_context(files, tuple(options.items()), environment)


@functools.lru_cache(maxsize=16)
def _create_redis_context(files: TlsFiles | None, pairs: tuple[tuple[str, str], ...], _: object) -> ssl.SSLContext:
    options = dict(pairs)
    requirement = options.get("ssl_cert_reqs", "required").lower().removeprefix("ssl.").removeprefix("cert_")
    if requirement not in ("required", "optional", "none"):
        raise ValueError("ssl_cert_reqs: expected required, optional or none")
    if (checks_name := REDIS_BOOLEANS.get(options.get("ssl_check_hostname", "").lower())) is None:
        raise ValueError("ssl_check_hostname: expected true or false")
    context = context_for(files, host_names=checks_name and requirement != "none")
    if requirement == "none":
        context.verify_mode = ssl.CERT_NONE
    try:
        if options.keys() & {"ssl_ca_certs", "ssl_ca_path"}:
            context.load_verify_locations(options.get("ssl_ca_certs"), options.get("ssl_ca_path"))
        if options.keys() & {"ssl_certfile", "ssl_keyfile"}:
            context.load_cert_chain(options.get("ssl_certfile", ""), options.get("ssl_keyfile"), password="")
    except OSError as error:
        names = ", ".join(name for name in options if name not in ("ssl_cert_reqs", "ssl_check_hostname"))
        raise TlsFilesError(f"cannot load the PEM files in {names}: {error.strerror or error}") from None
    return context


def is_tls_rejection(error: BaseException | None) -> bool:
    """Return whether `error` was caused by a certificate that either side rejects, or by a server without TLS."""
    while error is not None:
        if isinstance(error, ssl.SSLError):
            reason = getattr(error, "reason", None) or ""
            return "CERTIFICATE" in reason or reason.endswith(("UNKNOWN_CA", "WRONG_VERSION_NUMBER"))
        error = error.__cause__ or error.__context__
    return False
