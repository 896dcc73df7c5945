"""kazoo's Election: HOSTS TIMEOUT [listens]. Who listens stops when the connection is lost, as kazoo's documentation
asks for."""

import os
import sys
import time
from pathlib import Path

from kazoo.client import KazooClient, KazooState

hosts, timeout, *listens = sys.argv[1:]
client = KazooClient(hosts=hosts, timeout=float(timeout))


def work() -> None:
    while not listens or client.state == KazooState.CONNECTED:
        with Path(os.environ["ONELEADER_WORK"]).open("a") as file:
            file.write("at work\n")
        time.sleep(0.02)


client.start()
client.Election("/job", os.environ["POD_NAME"]).run(work)
