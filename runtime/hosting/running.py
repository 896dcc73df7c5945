"""Run a node together with the optional services that are configured: tracing, HTTP, members and lock hosting."""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from oneleader.runtime.configuration.durations import LEASE, format_duration_range, format_timers
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.hosting.http import serving
from oneleader.runtime.hosting.services.control import serve_control
from oneleader.runtime.hosting.services.lock_hosting import hosting
from oneleader.runtime.node.api import Node, open_node, tls_files
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.trace import record_trace
from oneleader.runtime.transport.addresses import parse_listen_address

log = logging.getLogger("oneleader")

REPLY_SECONDS = 0.05
"""The time that the control socket gets to answer the input that has ended a hand-over."""


@contextlib.asynccontextmanager
async def run_node(
    settings: Settings,
    process: Process[Any, Any],
    *,
    reopens: Node | None = None,
    creates_state: bool = True,
    serves_http: bool = True,
    is_standalone: bool = False,
) -> AsyncIterator[Node]:
    """Run a node and its configured services for the duration of an `async with` block.

    This raises the same exceptions as `open_node`, `serving` and `hosting`.

    Args:
        settings: The validated configuration.
        process: The generated process type to run.
        reopens: A closed node with the same settings, which runs again instead of a new one.
        creates_state: False if the node has run before, so that a missing state file is an error.
        serves_http: False if the caller uses `serve_http`, so that the server can outlast the block.
        is_standalone: True if the application is another process, which needs the control socket for any outputs.

    Yields:
        The running node.
    """
    config = settings.config
    async with contextlib.AsyncExitStack() as stack:
        trace = record_trace(Path(config.trace), settings, process) if config.trace else None
        node = await stack.enter_async_context(
            open_node(settings, process, trace, has_services=True, reopens=reopens, creates_state=creates_state)
        )
        if serves_http:
            await serve_http(node, stack)
        if config.locks is not None:
            longest = settings.longest_lease
            files = tls_files(settings)
            hosted = hosting(node, parse_listen_address(config.locks), longest, files, insecure=config.insecure)
            _, address = await stack.enter_async_context(hosted)
            log.info("%s will grant locks at %s while it is the leader", settings.me, address)
        await stack.enter_async_context(
            serve_control(node, Path(config.state), is_required=is_standalone and bool(process.outputs))
        )
        stack.push_async_callback(_drain, node)
        _log_startup(node, process)
        yield node


async def _drain(node: Node) -> None:
    """Hand over while the control socket is still open, because the application may need it for that."""
    try:
        if await node.handover.drain():
            await node.disk.flush()
            await asyncio.sleep(REPLY_SECONDS)
    finally:
        node.handover.limit_seconds = 0.0  # The rest of the shutdown must not wait a second time.


async def serve_http(node: Node, stack: contextlib.AsyncExitStack) -> None:
    """Serve HTTP until `stack` is closed, if the node is configured to. May raise `OSError`."""
    if (where := node.settings.config.http) is not None:
        address = await stack.enter_async_context(serving(node, parse_listen_address(where)))
        log.info("%s serves HTTP at http://%s", node.settings.me, address)


def _log_startup(node: Node, process: Process[Any, Any]) -> None:
    settings, config = node.settings, node.settings.config
    spec_label = f"{process.protocol}, spec {process.spec_sha256[:12]}"
    relation = "is listening on" if config.coordination is None else "uses the lock service at"
    log.info("%s of cluster %s %s %s (%s)", settings.me, config.cluster, relation, node.transport.address, spec_label)
    if settings.timers:
        log.info("%s uses the timers %s", settings.me, format_timers(settings.timers, config.timers))
    if node.mode is not None:
        node.mode.log_startup()
    if config.coordination is not None:
        default_note = "" if LEASE in config.timers else " (spec default)"
        log.info("%s requests leases of %s%s", settings.me, format_duration_range(settings.lease), default_note)
