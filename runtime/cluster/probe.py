"""Probe a peer whose connection broke, to tell a dead process from a failed link."""

import asyncio

from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.sockets import resolve

PROBES = 5
"""The maximum number of connection attempts."""
PROBED_SECONDS = 0.5
ALIVE_SECONDS = 0.05
"""A peer that keeps a connection open for this long is alive."""


async def is_dead(address: Address) -> bool:
    """Return True if nothing listens at `address` any more. Otherwise, only the link may have failed.

    The probe is repeated because a process that is exiting may still accept connections for a moment.
    """
    try:
        async with asyncio.timeout(PROBED_SECONDS):
            hosts = await resolve(address)
    except OSError, UnicodeError:
        return False
    for host in hosts:
        if not await _refuses_connections(Address(host, address.port)):
            return False
    return True


async def _refuses_connections(address: Address) -> bool:
    for _ in range(PROBES):
        try:
            async with asyncio.timeout(PROBED_SECONDS):
                reader, writer = await asyncio.open_connection(*address)
        except ConnectionRefusedError:
            return True
        except OSError, TimeoutError:
            return False
        try:
            async with asyncio.timeout(ALIVE_SECONDS):
                if await reader.read(1):
                    return False
        except TimeoutError:
            return False
        except OSError:
            pass  # the peer has gone in the meantime
        finally:
            writer.transport.abort()
    return False
