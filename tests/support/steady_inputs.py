"""Give a spec a durable position, and keep a node busy with reports of it."""

import asyncio
import contextlib
import itertools
import time

from oneleader.runtime.node.api import Node, NodeFailedError, NotParticipatingError

INPUT = "reached"


def add_position(text: str) -> str:
    """Return a spec with a position on which no vote or message depends, so that it keeps its guarantees."""
    declaration = "\nprocess node:\n"
    assert declaration in text
    text = text.replace(declaration, f"{declaration}    durable output checkpoint: nat = 0\n")
    return f"{text}\ninput {INPUT}(position: nat) if position > checkpoint:\n    checkpoint := position\n"


async def report_steadily(node: Node, callers: int = 2, pause_seconds: float = 0.005) -> None:
    """Report rising positions until cancelled."""
    positions = itertools.count(time.time_ns())

    async def report(delay: float) -> None:
        await asyncio.sleep(delay)
        for position in positions:
            with contextlib.suppress(NodeFailedError, NotParticipatingError):
                await node.exchange.call(INPUT, (position,))
            await asyncio.sleep(pause_seconds)

    await asyncio.gather(*(report(number * pause_seconds) for number in range(callers)))
