"""Mutual TLS between nodes: both sides present a certificate from the cluster's CA.

A certificate has its node's name as a DNS entry in subjectAltName. By default, that is `node1.orders` for the first
node of the cluster `orders`. Host names are not checked, so a node keeps its identity wherever it runs. If a
certificate has an extended key usage, it must allow both server and client authentication.
"""

import contextlib
import ssl
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from oneleader.runtime.base.time_format import format_timestamp
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.validity import end_of


class TlsFilesError(ValueError):
    """The TLS files are unusable. The message says which one, and why."""


@dataclass(frozen=True)
class TlsFiles:
    """The PEM files of a node: its certificate chain, its unencrypted key, and the CA certificates that it trusts.

    Trust only a CA that signs for this cluster alone. A client that is not a node may omit both the certificate and the
    key.
    """

    certificate: Path | None
    key: Path | None
    authority: Path


class Contexts(NamedTuple):
    """The TLS contexts for incoming and outgoing connections."""

    accepting: ssl.SSLContext
    dialling: ssl.SSLContext
    ends: float | None = None
    """The Unix time at which the certificate or its CA expires. None if that cannot be read."""


def contexts(files: TlsFiles) -> Contexts:
    """Load `files` into TLS contexts. May raise `TlsFilesError`."""
    try:
        accepting = _build_context(files, ssl.PROTOCOL_TLS_SERVER)
        dialling = _build_context(files, ssl.PROTOCOL_TLS_CLIENT)
        assert files.certificate is not None
        return Contexts(accepting, dialling, end_of(files.certificate, files.authority))
    except OSError as error:  # the files were readable a moment ago
        raise TlsFilesError(f"{error.filename or files.certificate} cannot be read: {error.strerror}") from error


def certificate_names(names: Iterable[Name], cluster: str) -> dict[Name, str]:
    """Return the default DNS name for each node's certificate."""
    return {name: f"{name}.{cluster}" for name in names}


def find_certified_nodes(certificate: Mapping[str, Any] | None, wanted: Mapping[Name, str]) -> frozenset[Name]:
    """Return the nodes in `wanted` whose DNS name is in a verified certificate from `SSLSocket.getpeercert`.

    Names are compared in full, so `*` is not a wildcard.
    """
    dns_names = list_dns_names(certificate)
    return frozenset(name for name, dns in wanted.items() if dns.lower() in dns_names)


def list_dns_names(certificate: Mapping[str, Any] | None) -> set[str]:
    """Return the DNS names in a certificate, in lower case."""
    entries = (certificate or {}).get("subjectAltName", ())
    return {value.lower() for entry_type, value in entries if entry_type == "DNS"}


def explain_rejection(loaded: Contexts, name: str, other: Contexts | None = None) -> str | None:
    """Return why other nodes would reject this certificate, or None if they would accept it.

    This runs an in-memory handshake against `other`, or by default against a node with the same files.
    """
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    dialling = loaded.dialling.wrap_bio(to_client, to_server)
    accepting = (other or loaded).accepting.wrap_bio(to_server, to_client, server_side=True)
    try:
        for side in (dialling, accepting, dialling, accepting):
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except ssl.SSLError as error:
        return str(error)
    me = Name("", 0)
    return None if find_certified_nodes(accepting.getpeercert(), {me: name}) else f"it was not issued for {name}"


def explain_rejected_files(loaded: Contexts, name: str, files: TlsFiles) -> str | None:
    """Return the result of `explain_rejection`, reworded to point to the file at fault."""
    reason = explain_rejection(loaded, name)
    if reason is None:
        return None
    if loaded.ends is not None and loaded.ends < time.time():
        return f"it or its CA expired on {format_timestamp(loaded.ends)[:10]}"
    return f"it is not signed by a CA in {files.authority}" if _is_about_authority(reason) else reason


def reload_contexts(before: Contexts, name: str, files: TlsFiles, *, alone: bool = False) -> Contexts:
    """Reload `files`, and return the new contexts.

    Set `alone` if the other nodes are not known to have new files too. The new files must then work with nodes that
    still use the old CA, in both directions.

    Raises:
        TlsFilesError: The files cannot be loaded, or peers would reject the new certificate but accept the old one.
    """
    new_contexts = contexts(files)
    if explain_rejection(before, name) is not None:
        return new_contexts
    if (reason := explain_rejected_files(new_contexts, name, files)) is not None:
        raise TlsFilesError(f"other nodes would reject {files.certificate}: {reason}")
    if alone and (reason := explain_rejection(new_contexts, name, before)) is not None:
        if _is_about_authority(reason):
            reason = (
                "they trust a different CA. Keep both CAs in the `authority` file until all nodes have new "
                "certificates, or force a reload with SIGHUP"
            )
        raise TlsFilesError(f"nodes that still use the previous files would not accept {files.certificate}: {reason}")
    return new_contexts


def _is_about_authority(reason: str) -> bool:
    return any(words in reason for words in ("issuer certificate", "self-signed", "self signed", "signature"))


def load(context: ssl.SSLContext, files: TlsFiles) -> None:
    """Load `files` into `context`. May raise `TlsFilesError`."""
    certificate, key = files.certificate, files.key
    if (certificate is None) != (key is None):
        raise TlsFilesError("a certificate and its key are both required, but one is missing")
    for file in (certificate, key, files.authority):
        if file is not None:
            _require_readable(file)
    if certificate is not None:
        try:
            context.load_cert_chain(certificate, key, password=_no_passphrase)
        except ssl.SSLError as error:
            raise TlsFilesError(
                f"{certificate} and {key} must be a PEM certificate and its matching key, without a passphrase: {error}"
            ) from error
    try:
        context.load_verify_locations(files.authority)
    except ssl.SSLError as error:
        raise TlsFilesError(f"{files.authority} does not contain a PEM CA certificate: {error}") from error


def require_mutual_tls(context: ssl.SSLContext, files: TlsFiles) -> None:
    """Configure `context` for TLS 1.3 with certificates on both sides, without loading `files`.

    Raises:
        TlsFilesError: `files` has no certificate.
    """
    if files.certificate is None:
        raise TlsFilesError("a certificate and its key are missing: nodes authenticate each other with certificates")
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    if context.protocol == ssl.PROTOCOL_TLS_SERVER:
        context.num_tickets = 0  # a resumed session would skip certificate verification


def _build_context(files: TlsFiles, side: int) -> ssl.SSLContext:
    context = ssl.SSLContext(side)
    require_mutual_tls(context, files)
    load(context, files)
    return context


def _require_readable(file: Path) -> None:
    try:
        file.read_bytes()
    except OSError as error:
        raise TlsFilesError(f"{file} cannot be read: {error.strerror}") from error


def _no_passphrase() -> str:
    """Return an empty passphrase. Otherwise OpenSSL would prompt for one and block the node."""
    return ""
