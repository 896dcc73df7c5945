"""Build the transport that a node's settings call for."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

from oneleader.runtime.cluster.rejoin.peer_registry import PeerRegistry
from oneleader.runtime.cluster.state_migration import find_concurrent_predecessor
from oneleader.runtime.configuration.member_names import HostName, find_member
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.transport import Broken, Noted, Received, Transport
from oneleader.runtime.transport.cluster import Cluster
from oneleader.runtime.transport.handshake import Refusal
from oneleader.runtime.transport.tcp import TcpTransport
from oneleader.runtime.transport.tls import TlsFiles


def tls_files(settings: Settings) -> TlsFiles | None:
    """Return the configured TLS files, or None if the node does not use TLS."""
    tls = settings.config.tls
    if tls is None:
        return None
    certificate, key = (None if path is None else Path(path) for path in (tls.certificate, tls.key))
    return TlsFiles(certificate, key, Path(tls.authority))


def to_peers(settings: Settings, transport: Transport, received: Received) -> Callable[[Name, bytes], None]:
    """Return a send function that drops messages to non-peers, such as a process type omitted from `members`.

    A message that the node sends to itself is passed to `received` after the current step.
    """
    loop = asyncio.get_running_loop()

    def send(to: Name, payload: bytes) -> None:
        if to == settings.me:
            loop.call_soon(received, settings.me, payload)
        elif to in settings.peers:
            transport.send(to, payload)

    return send


def create_tcp_transport(
    settings: Settings,
    process: Process[Any, Any],
    received: Received,
    broken: Broken,
    noted: Noted,
    random: Random,
    registry: PeerRegistry,
    greetings: Callable[[], tuple[bytes, ...]],
    strangers: Callable[[], frozenset[Name]],
    established: Callable[[Name], None],
    refused: Callable[[Name | None, Refusal], None],
    removed: Callable[[], Mapping[Name, int]] = dict,
    create: Callable[..., TcpTransport] = TcpTransport,
) -> TcpTransport:
    """Create the TCP transport that connects the node to the other members. May raise `TlsFilesError`."""
    config, me = settings.config, settings.me
    peers = {name: address for name, address in settings.addresses.items() if name != me}
    predecessor, understood = find_concurrent_predecessor(process)
    cluster = Cluster(
        config.cluster,
        process.protocol,
        process.spec,
        me,
        settings.listen,
        peers,
        predecessor and replace(predecessor, cluster=settings.old_cluster),
        understood,
        settings.cluster,
    )
    if founders := settings.founder_names:

        def find_stranger(label: str) -> Name | None:
            # DNS names are compared in lower case, but a process type may have capitals.
            is_numbered = not isinstance(me, HostName)
            return find_member(label.replace(me.kind.lower(), me.kind, 1) if is_numbered else label, founders)

        cluster = replace(cluster, removed=removed, find_stranger=find_stranger)
    files = tls_files(settings)
    return create(
        replace(cluster, strangers=strangers, sizes=() if settings.founders else tuple(sorted(settings.sizes.items()))),
        received,
        broken,
        random,
        tls=files,
        insecure=config.insecure,
        noted=noted,
        registry=registry,
        greetings=greetings,
        established=established,
        refused=refused,
    )
