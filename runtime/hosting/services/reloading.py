"""Reload a running node's files, for SIGHUP and for the `reload` command."""

import logging
from typing import NamedTuple

from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.node.api import Node
from oneleader.runtime.transport.tls import TlsFilesError

log = logging.getLogger("oneleader")

MOVE_WAIT_SECONDS = 5.0


class ReloadResult(NamedTuple):
    done: list[str]
    problems: list[str]


def reload_files(node: Node) -> ReloadResult:
    """Reload the certificates, the addresses and `wanted-members`, each regardless of the others, and log that."""
    done, problems = [], []
    if node.settings.config.tls is not None:
        try:
            node.reload()
            done.append("reloaded the certificates")
        except (TlsFilesError, ValueError) as problem:
            problems.append(f"cannot reload the certificates, so the previous ones stay in use: {problem}")
    if node.reloader is not None and node.settings.origin.file is not None:
        try:
            node.reload_addresses()
            done.append("reloaded the addresses")
        except ConfigError as problem:
            problems.append(f"cannot reload the addresses, so the previous ones stay in use: {problem}")
    if node.reloader is not None and node.reloader.reconciler is not None:
        try:
            if node.reloader.reconciler.reload():
                done.append("began to apply wanted-members; the `members` command shows the progress")
        except ConfigError as problem:
            problems.append(f"cannot apply wanted-members: {problem}")
    for text in done:
        log.info("%s", text)
    for text in problems:
        log.error("%s", text)
    return ReloadResult(done, problems)


async def reload_and_wait(node: Node) -> ReloadResult:
    """Call `reload_files`, and wait for the members that have to answer before their new addresses apply."""
    done, problems = reload_files(node)
    if node.reloader is not None:
        problems += await node.reloader.wait_for_moves(MOVE_WAIT_SECONDS)
    return ReloadResult(done, problems)
