"""python-redis-lock, renewed by itself: PORT EXPIRE."""

import os
import sys
import time
from pathlib import Path

import redis
import redis_lock

port, expire = sys.argv[1:]
with redis_lock.Lock(redis.Redis(port=int(port)), "job", expire=int(expire), auto_renewal=True):
    while True:
        with Path(os.environ["ONELEADER_WORK"]).open("a") as file:
            file.write("at work\n")
        time.sleep(0.02)
