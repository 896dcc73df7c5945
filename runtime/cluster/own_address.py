"""Detect a host that resolves its own name to a loopback address, as Debian and Ubuntu do by default."""

import asyncio
import logging

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.transport.addresses import Address, is_loopback
from oneleader.runtime.transport.sockets import resolve

log = logging.getLogger("oneleader")

LOOKUP_SECONDS = 5.0


async def warn_of_loopback(settings: Settings) -> None:
    """Log a warning if the node listens only on a loopback address by accident, while a peer is on another host."""
    if settings.config.listen is not None or not settings.peers:
        return
    name, port = settings.listen
    own = await _try_resolve(settings.listen)
    if not own or name in own or not all(map(is_loopback, own)):
        return
    peers = await asyncio.gather(*(_try_resolve(settings.addresses[peer]) for peer in settings.peers))
    if not all(hosts and all(map(is_loopback, hosts)) for hosts in peers):
        log.warning(
            "%s resolves to the loopback address %s on this host, so peers on other hosts cannot reach %s. Set "
            '`listen = "0.0.0.0:%d"`, or correct the name in /etc/hosts',
            name,
            own[0],
            settings.me,
            port,
        )


async def _try_resolve(address: Address) -> list[str]:
    try:
        async with asyncio.timeout(LOOKUP_SECONDS):
            return await resolve(address)
    except OSError, UnicodeError:
        return []
