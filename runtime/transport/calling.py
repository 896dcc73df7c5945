"""Make a single handshake with a node that need not be a peer, and hang up."""

import time
from collections.abc import Callable
from dataclasses import replace
from random import Random
from typing import Any, NamedTuple

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.connection import Connection
from oneleader.runtime.transport.dialling import ConnectionContext, Dialler
from oneleader.runtime.transport.handshake import Handshake, Refusal
from oneleader.runtime.transport.link import Link
from oneleader.runtime.transport.stats import Stats


class FailedCall(NamedTuple):
    """Why a call failed, and the refusal if anything answered."""

    trouble: str
    refusal: Refusal | None


class _HangingUp:
    """A `connection.Owner` that closes its connection once it is established."""

    def on_established(self, connection: Connection) -> None:
        connection.close()

    def _ignore(self, *_: Any, **__: Any) -> None:
        pass

    on_open = on_payload = on_writable = on_invalid_data = on_close = _ignore


async def call_once(
    context: ConnectionContext, node: Name, where: Address, begin: Callable[[Any], Handshake], random: Random
) -> FailedCall | None:
    """Return None if the handshake that `begin` starts succeeds. The call is neither logged nor counted."""
    context = replace(
        context,
        stats=Stats(),
        connection=lambda _: Connection(_HangingUp(), context.limits, begin),
        refused=lambda *_: None,
    )
    link = Link(context.limits, context.stats, time.monotonic)
    if await Dialler(context, node, where, link, random).dial() is None:
        return FailedCall(link.trouble, link.refusal)
    return None
