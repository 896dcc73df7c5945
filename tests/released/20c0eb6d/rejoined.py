"""Wait until all nodes of a `production_register` cluster take part: `python rejoined.py PORT PORT PORT`."""

import asyncio
import contextlib
import json
import sys

from production_register_election import AsyncElection


def describe(node):
    return {"value": node.status().state["stored_value"], "has_rejoined": node.rejoiner.has_rejoined}


async def main(ports):
    members = {f"node{number}": f"127.0.0.1:{port}" for number, port in enumerate(ports, 1)}
    timers = {"election": "1 s .. 2 s", "heartbeat": "300 ms"}
    config = {"cluster": "orders", "state": "{node}.state", "members": members, "timers": timers}
    async with contextlib.AsyncExitStack() as stack:
        elections = [await stack.enter_async_context(AsyncElection(config | {"node": name})) for name in members]
        for election in elections:
            await election.wait_for(lambda now: now.leader is not None and now.unavailable is None)
        while len({election.node.status().state["stored_value"] for election in elections}) > 1:
            await asyncio.sleep(0.05)
        print(json.dumps([describe(election.node) for election in elections]))


asyncio.run(main(sys.argv[1:]))
