"""Read and write the register while this node leads, and append each operation to NODE.history.

Usage: recording.py CONFIG NODE. SIGUSR1 begins a hand-over. The processes of one host share the monotonic clock.
"""

import asyncio
import random
import signal
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from time import monotonic_ns

from elector import AsyncElection  # type: ignore[import-not-found]

MAX_IDLE_SECONDS = 0.01


async def keep_reading(election: AsyncElection, record: Callable[..., None]) -> None:
    while True:
        start, outputs = monotonic_ns(), election.snapshot().outputs
        if outputs.committed_term == election.token():
            record("read", outputs.committed_version, outputs.committed_value, start, monotonic_ns())
        await asyncio.sleep(random.uniform(0, MAX_IDLE_SECONDS))


async def write(election: AsyncElection, token: int, record: Callable[..., None]) -> bool:
    now = await election.wait_for(lambda now: now.outputs.committed_term == token)
    version, value, start = now.outputs.committed_version, random.getrandbits(62), monotonic_ns()
    record("invoked", version + 1, value, start, start)
    if is_taken := await election.inputs.write(version, value):
        await election.wait_for(
            lambda now: now.outputs.committed_term == token and now.outputs.committed_version > version
        )
    record("committed" if is_taken else "refused", version + 1, value, start, monotonic_ns())
    return bool(is_taken)


async def keep_writing(election: AsyncElection, me: str, record: Callable[..., None]) -> None:
    async for term in election.leadership():
        async with term as token:
            count = 0
            while True:
                if await write(election, token, record):
                    if count % 20 == 0:
                        print("writing", me, token, flush=True)
                    count += 1
                await asyncio.sleep(random.uniform(0, MAX_IDLE_SECONDS))


async def main(config: str, me: str, record: Callable[..., None]) -> None:
    async with AsyncElection(config, node=me) as election:
        asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, election.node.resign)
        await election.wait_for()
        await asyncio.gather(keep_reading(election, record), keep_writing(election, me, record))


if __name__ == "__main__":
    with Path(f"{sys.argv[2]}.history").open("a") as history:
        asyncio.run(main(sys.argv[1], sys.argv[2], partial(print, file=history, flush=True)))
