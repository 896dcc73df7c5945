"""Read the value of a `production_register` cluster, and raise it: `python register.py PORT PORT PORT`."""

import asyncio
import contextlib
import json
import sys

from production_register_election import AsyncElection

STEP = 2**53 + 1


async def raise_value(election):
    async for term in election.leadership():
        async with term as token:
            before = (await election.wait_for(lambda now: now.outputs.committed_term == token)).outputs
            await election.inputs.write(before.committed_version, before.committed_value + STEP)
            after = await election.wait_for(
                lambda now, old=before.committed_version: now.outputs.committed_version > old
            )
            term.keep()
            return {"token": token, "read": before.committed_value, "written": after.outputs.committed_value}
    return None


async def main(ports):
    members = {f"node{number}": f"127.0.0.1:{port}" for number, port in enumerate(ports, 1)}
    timers = {"election": "1 s .. 2 s", "heartbeat": "300 ms"}
    config = {"cluster": "orders", "state": "{node}.state", "members": members, "timers": timers}
    async with contextlib.AsyncExitStack() as stack:
        elections = [await stack.enter_async_context(AsyncElection(config | {"node": name})) for name in members]
        tasks = [asyncio.create_task(raise_value(election)) for election in elections]
        for task in tasks:
            stack.callback(task.cancel)
        print(json.dumps(await next(asyncio.as_completed(tasks))))


asyncio.run(main(sys.argv[1:]))
