"""A service that uses the emitted package of `duty.elect`: `python duty_service.py roster.toml worker.toml`."""

import asyncio
import dataclasses
import json
import sys
from pathlib import Path

from duty import NodeFailedError
from duty.roster import PROCESS as ROSTER
from duty.runtime.config import read_settings
from duty.runtime.node import open_node
from duty.worker import PROCESS as WORKER

KINDS = {"worker": WORKER, "roster": ROSTER}


async def volunteer(node):
    while node.token() is None:
        node.ask("volunteer")
        await asyncio.sleep(0.05)


async def main(roster, worker):
    changes = []
    settings = [read_settings(Path(file), KINDS) for file in (roster, worker)]
    async with open_node(settings[0], ROSTER), open_node(settings[1], WORKER) as node:
        node.on_change(changes.append)
        asking = asyncio.create_task(volunteer(node))
        async for term in node.leadership():
            async with term as token:
                await asking
                found = {"token": token, "same": node.token(), "status": dataclasses.asdict(node.status())}
            break
    print(json.dumps({**found, "changes": changes}, default=sorted))


try:
    asyncio.run(main(*sys.argv[1:]))
except NodeFailedError as problem:
    sys.exit(str(problem))
