"""Read and write the register while this node leads, and append each operation to NODE.history.

Usage: recording.py CONFIG NODE. SIGUSR1 begins a hand-over. The processes of one host share the monotonic clock.
"""

import asyncio
import contextlib
import random
import signal
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from time import monotonic_ns

from elector import AsyncElection, RefusedError, RegisterError  # type: ignore[import-not-found]

MAX_IDLE_SECONDS = 0.01


async def keep_reading(election: AsyncElection, record: Callable[..., None]) -> None:
    while True:
        start = monotonic_ns()
        with contextlib.suppress(RegisterError):
            entry = await election.read(election.token())
            record("read", entry.version, entry.value, start, monotonic_ns())
        await asyncio.sleep(random.uniform(0, MAX_IDLE_SECONDS))


async def write(election: AsyncElection, token: int, record: Callable[..., None]) -> bool:
    version, value, start = (await election.read(token)).version, random.getrandbits(62), monotonic_ns()
    record("invoked", version + 1, value, start, start)
    try:
        await election.write(token, value, version=version)
    except RefusedError:
        record("refused", version + 1, value, start, monotonic_ns())
        return False
    record("committed", version + 1, value, start, monotonic_ns())
    return True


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
        print("joined", me, flush=True)
        await asyncio.gather(keep_reading(election, record), keep_writing(election, me, record))


if __name__ == "__main__":
    with Path(f"{sys.argv[2]}.history").open("a") as history:
        asyncio.run(main(sys.argv[1], sys.argv[2], partial(print, file=history, flush=True)))
