"""A program that asks its node over HTTP how long it leads, and reports each answer for `tests.chaos.blocks`."""

import asyncio
import json
import time
from collections.abc import Callable

from oneleader.runtime.hosting.http import serving
from oneleader.runtime.node.api import Node
from tests.runtime.hosting.http_support import ANYWHERE, ask

INTERVAL_SECONDS = 0.02
PATHS = ("/leader", "/leader?seconds=0.03")
"""Leaderships alternate between these, because a long assurance would hide a block that the node does not wait for."""


async def ask_sidecar(node: Node, report: Callable[..., None]) -> None:
    async with serving(node, ANYWHERE) as address:
        while True:
            await asyncio.sleep(INTERVAL_SECONDS)
            if (token := node.token()) is not None:
                asked_at = time.monotonic()
                leader = json.loads((await ask(address, PATHS[token % 2]))[1])
                if leader is not None and leader["leads"]:
                    report("assured", asked_at + leader["seconds_left"], leader["token"])
