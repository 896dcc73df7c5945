"""Implement `--check`, which validates a node's configuration and environment without running the node."""

import asyncio
import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from oneleader.runtime.base.terminal import print_fitted
from oneleader.runtime.base.time_format import format_timestamp
from oneleader.runtime.cluster.own_address import warn_of_loopback
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.addresses import CoordinationUrlError, service_at
from oneleader.runtime.coordination.urls import redact
from oneleader.runtime.node.api import tls_files
from oneleader.runtime.node.lifecycle.state_file import can_rejoin, check_state
from oneleader.runtime.persistence.files import journal_path
from oneleader.runtime.persistence.sqlite_version import UnsupportedSQLiteError, require_supported_sqlite
from oneleader.runtime.persistence.storage import ForeignStateError, StorageError
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.transport.addresses import Address, parse_listen_address
from oneleader.runtime.transport.sockets import InsecureAddressError, addresses_of
from oneleader.runtime.transport.tls import TlsFilesError, certificate_names, contexts, explain_rejected_files

FAILED, BAD_CONFIG = 1, 2
ANY = ("0.0.0.0", "::")


class Finding(NamedTuple):
    """The result of one check. `status` is the exit status that the node would fail with, or 0 if the check passed."""

    said: str
    status: int = 0


def run_checks(settings: Settings, process: Process[Any, Any]) -> Iterator[Finding]:
    """Yield the result of each check, in the order in which a starting node would encounter them."""
    config = settings.config
    yield Finding(f"{settings.me} of cluster {config.cluster}{_describe_size(settings)}")
    yield _check_state(settings, process)
    if config.trace is not None:
        yield _check_directory("trace", Path(config.trace))
    if config.coordination is not None:
        yield _check_lock_service(settings, config.coordination)
    else:
        if config.tls is not None:
            yield _check_certificate(settings)
        yield from _check_ports(settings)
        asyncio.run(warn_of_loopback(settings))


def _describe_size(settings: Settings) -> str:
    members = f", one of {len(settings.addresses)} members" if settings.addresses else ""
    return f"{members}; for this size, {settings.evidence}" if settings.evidence else members


def _check_state(settings: Settings, process: Process[Any, Any]) -> Finding:
    location = _check_directory("state", Path(settings.config.state))
    if location.status:
        return location
    try:
        require_supported_sqlite()
        if check_state(settings, process):
            return location
    except (ForeignStateError, UnsupportedSQLiteError) as problem:
        return Finding(f"state: {problem}", BAD_CONFIG)
    except (StorageError, OSError) as problem:
        return Finding(f"state: {problem}", FAILED)
    if can_rejoin(settings, process) and journal_path(Path(settings.config.state).resolve()).exists():
        return Finding(f"{location.said}; only its journal is left: the node has lost its state, and must rejoin")
    if settings.config.bootstrap is None:
        return Finding(f"{location.said}; no state yet")
    awaited = "all members and for `init`" if settings.config.bootstrap == "command" else "all members"
    return Finding(f"{location.said}; no state yet: a new cluster waits for {awaited}")


def _check_directory(key: str, path: Path) -> Finding:
    directory = path.resolve().parent
    if not directory.is_dir():
        return Finding(
            f"{key}: the directory {directory} does not exist; create it, or check that its disk is mounted", FAILED
        )
    if not os.access(path if path.exists() else directory, os.W_OK):
        return Finding(f"{key}: {path} is not writable by this user", FAILED)
    return Finding(f"{key}: {path}")


def _check_lock_service(settings: Settings, where: str) -> Finding:
    try:
        service_at(where, str(settings.me), settings.lease, tls_files(settings), insecure=settings.config.insecure)
    except (TlsFilesError, CoordinationUrlError, ModuleNotFoundError) as problem:
        return Finding(str(problem), BAD_CONFIG)
    return Finding(f"coordination: {redact(where)}")


# Certificates


def _check_certificate(settings: Settings) -> Finding:
    files = tls_files(settings)
    assert files is not None
    name = certificate_names((settings.me,), settings.config.cluster)[settings.me]
    try:
        tls_contexts = contexts(files)
    except TlsFilesError as problem:
        return Finding(str(problem), BAD_CONFIG)
    if (reason := explain_rejected_files(tls_contexts, name, files)) is not None:
        return Finding(f"tls: other nodes would reject {files.certificate}: {reason}", BAD_CONFIG)
    until = f" until {format_timestamp(tls_contexts.ends)[:10]}" if tls_contexts.ends is not None else ""
    return Finding(f"tls: {files.certificate} is valid for {name}{until}")


# Addresses


def _check_ports(settings: Settings) -> Iterator[Finding]:
    """Check each address that the node would listen on, including for conflicts between them."""
    config = settings.config
    secure = config.tls is not None or config.insecure
    http, locks = (None if text is None else parse_listen_address(text) for text in (config.http, config.locks))
    taken: dict[tuple[str, int], str] = {}
    for key, address, loopback_only in (
        ("listen", settings.listen, not secure),
        ("http", http, False),
        ("locks", locks, not secure),
    ):
        if address is not None:
            yield _check_port(key, address, loopback_only, taken)


def _check_port(key: str, address: Address, loopback_only: bool, taken: dict[tuple[str, int], str]) -> Finding:
    try:
        hosts = [host for _, host in asyncio.run(addresses_of(address, loopback_only))]
    except InsecureAddressError as problem:
        return Finding(problem.format_message("set [tls]", "set insecure = true"), BAD_CONFIG)
    except OSError as problem:
        return Finding(str(problem), FAILED)
    if address.port:
        for (host, port), other in taken.items():
            if port == address.port and (host in hosts or host in ANY or any(candidate in ANY for candidate in hosts)):
                return Finding(f"{key}: {address} uses the same port as `{other}`", FAILED)
        taken.update({(host, address.port): key for host in hosts})
    return Finding(f"{key}: {address}")


def report_checks(settings: Settings, process: Process[Any, Any], wrong: Callable[[str], None]) -> int:
    """Print the checks that pass, report the others through `wrong`, and return the exit status."""
    status = 0
    for finding in run_checks(settings, process):
        if finding.status:
            wrong(finding.said)
        else:
            print_fitted(finding.said, sys.stdout)
        status = max(status, finding.status)
    if not status:
        print("the configuration is valid")
    return status
