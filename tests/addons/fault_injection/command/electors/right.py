"""An elector that works only while its lease lasts by its own clock, counted from before it asked for it. Its argument
says where the lock is; if there is none, it is a Lease."""

import asyncio
import json
import os
import sys
import time
from pathlib import Path

from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.service import UnavailableError

LEASE, SPARE = 2.0, 0.7


def address() -> str:
    if len(sys.argv) > 1:
        return sys.argv[1]
    server = json.loads(Path(os.environ["KUBECONFIG"]).read_text())["clusters"][0]["cluster"]["server"]
    return f"kubernetes{server.removeprefix('http')}/default/right"


async def main() -> None:
    lock = service_at(address(), os.environ["POD_NAME"], 0.5, None)
    until, token = 0.0, None

    async def ask() -> None:
        nonlocal until, token
        while True:
            asked = time.monotonic()
            try:
                if token is None:
                    if (grant := await lock.acquire(LEASE)) is not None:
                        until, token = asked + grant.time_to_live, grant.token
                elif (lasts := await lock.renew(token)) is not None:
                    until = asked + lasts
                else:
                    until, token = 0.0, None
            except UnavailableError:
                pass
            await asyncio.sleep(0.1)

    asking = asyncio.create_task(ask())
    while not asking.done():
        if time.monotonic() < until - SPARE:
            with Path(os.environ["ONELEADER_WORK"]).open("a") as file:
                file.write("work\n")
        await asyncio.sleep(0.02)
    await asking


asyncio.run(main())
