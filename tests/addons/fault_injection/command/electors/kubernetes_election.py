"""`kubernetes.leaderelection`: LEASE RENEW RETRY, in seconds. The process ends when it does not lead any more."""

import os
import sys
import time
from pathlib import Path

from kubernetes import config
from kubernetes.leaderelection.electionconfig import Config
from kubernetes.leaderelection.leaderelection import LeaderElection
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

lease, renew, retry = map(int, sys.argv[1:])


def work() -> None:
    while True:
        with Path(os.environ["ONELEADER_WORK"]).open("a") as file:
            file.write("at work\n")
        time.sleep(0.02)


config.load_kube_config()
lock = LeaseLock("job", "default", os.environ["POD_NAME"])
LeaderElection(
    Config(
        lock,
        lease_duration=lease,
        renew_deadline=renew,
        retry_period=retry,
        onstarted_leading=work,
        onstopped_leading=lambda: os._exit(1),
    )
).run()
