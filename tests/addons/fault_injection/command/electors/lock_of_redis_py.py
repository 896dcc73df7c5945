"""An elector that uses redis-py's Lock with a socket timeout, and renews it three times per lease: PORT TIMEOUT."""

import contextlib
import os
import sys
import threading
import time
from pathlib import Path

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

port, timeout = int(sys.argv[1]), float(sys.argv[2])
client = redis.Redis(port=port, socket_timeout=timeout / 3, retry=Retry(NoBackoff(), 0))
lock = client.lock("job of redis-py", timeout=timeout, thread_local=False)


def renew() -> None:
    try:
        while True:
            time.sleep(timeout / 3)
            lock.reacquire()
    finally:
        os._exit(1)


taken = False
while not taken:
    with contextlib.suppress(redis.RedisError):
        taken = lock.acquire(blocking_timeout=timeout / 4)
threading.Thread(target=renew).start()
while True:
    with Path(os.environ["ONELEADER_WORK"]).open("a") as file:
        file.write("at work\n")
    time.sleep(0.02)
