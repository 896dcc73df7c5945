"""Disconnect the nodes that were removed, and keep telling the founders among them (see `runtime.cluster.removals`)."""

import asyncio
import contextlib
from collections.abc import Iterator

from oneleader.runtime.cluster.address_book import AddressKeeper
from oneleader.runtime.cluster.removals import CALL_INTERVAL_SECONDS, Removals
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address, AddressError, parse_address
from oneleader.runtime.transport.tcp import TcpTransport

FOREIGN_PAUSE_SECONDS = 60.0
"""How long to leave an address alone after another node has answered there, because it logs each call."""


async def watch_departed(settings: Settings, transport: TcpTransport, book: AddressKeeper, removals: Removals) -> None:
    """Run until cancelled, but do nothing while this node is itself removed."""
    calls: dict[tuple[Name, Address], asyncio.Task[None]] = {}

    async def call(founder: Name, where: Address) -> None:
        failure = await transport.call(founder, where, is_welcome=False)
        if failure is not None and failure.refusal is not None and failure.refusal.by_peer:
            await asyncio.sleep(FOREIGN_PAUSE_SECONDS)

    try:
        while True:
            if not removals.is_removed:
                for target in _iter_founder_addresses(settings, book, removals):
                    if target not in calls or calls[target].done():
                        calls[target] = asyncio.create_task(call(*target))
            removed = removals.list_refused()
            await asyncio.sleep(CALL_INTERVAL_SECONDS)
            # The command that removed a node may have been interrupted.
            for name in book.find_names(removed.keys() & removals.list_refused()):
                if name in settings.peers:
                    book.set_address(name, None)
    finally:
        for task in calls.values():
            task.cancel()


def _iter_founder_addresses(
    settings: Settings, book: AddressKeeper, removals: Removals
) -> Iterator[tuple[Name, Address]]:
    """Yield the founders that have left, with their last and their configured addresses, unless a member is there."""
    for founder in settings.founder_names:
        if founder in book.known and founder not in settings.addresses:
            last = (text for number, text in removals.departures.founder_addresses if number == founder.number)
            for text in filter(None, (*last, settings.config.members.get(str(founder)))):
                with contextlib.suppress(AddressError):
                    if (where := parse_address(text)) not in settings.addresses.values():
                        yield founder, where
