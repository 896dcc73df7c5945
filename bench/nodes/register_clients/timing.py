"""Time as many sequential writes as the file `writes` says, if this node leads. Usage: timing.py CONFIG NODE"""

import asyncio
import sys
import time
from pathlib import Path

from elector import AsyncElection  # type: ignore[import-not-found]

SETTLE_SECONDS = 0.5


async def time_write(election: AsyncElection, token: int) -> float:
    start = time.perf_counter()
    await election.write(token, time.time_ns())
    return time.perf_counter() - start


async def time_input(election: AsyncElection) -> float:
    start = time.perf_counter()
    version = election.snapshot().outputs.committed_version
    if not await election.inputs.write(version, time.time_ns()):
        raise RuntimeError("the leader has refused a write")
    await election.wait_for(lambda now: now.outputs.committed_version > version)
    return time.perf_counter() - start


async def main(config: str, me: str, count: int) -> None:
    async with AsyncElection(config, node=me) as election:
        async for term in election.leadership():
            async with term as token:
                await asyncio.sleep(SETTLE_SECONDS)
                await election.read(token)
                pairs = [(await time_write(election, token), await time_input(election)) for _ in range(count)]
                print("inputs", *(by_input for _, by_input in pairs), flush=True)
                print("seconds", *(by_call for by_call, _ in pairs), flush=True)
                await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], sys.argv[2], int(Path("writes").read_text())))
