"""A replica that `test_faults.py` runs: python -m tests.locks.replica HISTORY URL NAME [FIRST SLOTS GUARANTEE...]"""

import contextlib
import json
import logging
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import oneleader

TTL_SECONDS = 1.5
SLOT_SECONDS = 0.25
MAX_SKEW_SECONDS = 0.4
THREADS_PER_JOB = 3
"""Without a limit, the calls that pile up during a fault overload a busy machine."""


def record(**event: object) -> None:
    """Append one line with one system call, so that a kill cannot tear it."""
    with open(sys.argv[1], "ab", buffering=0) as history:  # noqa: PTH123
        history.write(json.dumps({"pid": os.getpid(), **event}).encode() + b"\n")


def hold_repeatedly(url: str, name: str) -> None:
    lock = oneleader.Lock(url, name, ttl=TTL_SECONDS)
    while True:
        with contextlib.suppress(oneleader.LockLostError), lock as lease:
            record(event="granted", token=lease.token)
            for _ in range(random.randrange(1, 20)):
                now = time.monotonic()
                if not lease.wait(0.02):
                    break
                record(event="held", token=lease.token, at=now)
        time.sleep(0.1)


def call_job(url: str, name: str, guarantee: str, slot: int) -> None:
    job = {"guarantee": guarantee, "slot": slot}
    at = datetime.fromtimestamp(slot * SLOT_SECONDS, UTC)
    once = oneleader.Once(url, f"{name} {guarantee}", per=SLOT_SECONDS, at=at, guarantee=guarantee, ttl=TTL_SECONDS)
    record(event="called", **job)
    try:
        with once.claim_or_none() as claim:
            if claim is not None:
                record(event="started", token=claim.token, **job)
                if claim.connection is not None:
                    claim.connection.execute("INSERT INTO effects VALUES (%s, %s)", [name, slot])
                time.sleep(0.6 * SLOT_SECONDS)
                record(event="finished", **job)
    except Exception as error:
        record(event="raised", error=type(error).__name__, **job)
    else:
        record(event="returned", ran=claim is not None, **job)


def schedule(url: str, name: str, first: int, count: int, guarantees: list[str]) -> None:
    """Fire every slot by a skewed clock. Slots missed in a pause fire late, and those before a restart never do."""
    skew = random.uniform(-MAX_SKEW_SECONDS, MAX_SKEW_SECONDS)
    pools = {guarantee: ThreadPoolExecutor(THREADS_PER_JOB) for guarantee in guarantees}
    for slot in range(max(first, int((time.time() + skew) / SLOT_SECONDS)), first + count):
        time.sleep(max(0.0, slot * SLOT_SECONDS - time.time() - skew))
        for guarantee, pool in pools.items():
            pool.submit(call_job, url, name, guarantee, slot)
    for pool in pools.values():
        pool.shutdown()


if __name__ == "__main__":
    logging.disable()
    if len(sys.argv) == 4:
        hold_repeatedly(*sys.argv[2:])
    schedule(sys.argv[2], sys.argv[3], int(sys.argv[4]), int(sys.argv[5]), sys.argv[6:])
