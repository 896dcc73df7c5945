"""A client of `Lock` and `Once` that answers each command on standard input in JSON: lock_client.py URL NAME"""

import contextlib
import json
import sys
from datetime import UTC, datetime
from time import sleep

import oneleader

TTL_SECONDS = 600


def bill(customer, details, claim, currency="EUR"):
    return claim.token


def execute(blocks, url, name, command):
    """Enter or leave a block. Return the fencing token, or None if the lock or the slot is taken."""
    match command:
        case ["version"]:
            return oneleader.__version__
        case ["acquire", timeout]:
            try:
                return blocks.enter_context(oneleader.Lock(url, name, ttl=TTL_SECONDS, timeout=float(timeout))).token
            except TimeoutError:
                return None
        case ["claim", hour, guarantee]:
            at = datetime(2020, 1, 1, int(hour), tzinfo=UTC)
            once = oneleader.Once(url, name, per="1h", at=at, guarantee=guarantee, ttl=TTL_SECONDS)
            claim = blocks.enter_context(once)
            return None if claim is None else claim.token
        case ["claim-calendar", time, per]:
            at = datetime.fromisoformat(time)
            calendar = {"per": per.replace("_", " "), "timezone": "Europe/Berlin"}
            claim = blocks.enter_context(oneleader.Once(url, f"{name} {per}", **calendar, at=at, ttl=TTL_SECONDS))
            return None if claim is None else claim.token
        case ["call", customer]:
            at = datetime(2020, 1, 1, tzinfo=UTC)
            once = oneleader.Once(url, name, per="1h", at=at, by_arguments=True, ttl=TTL_SECONDS)
            return once(bill)(int(customer), {"é": [1.5, None], "due": at.date()})
        case ["call-by-key", customer, remark]:
            at = datetime(2020, 1, 1, tzinfo=UTC)
            once = oneleader.Once(url, f"{name} by key", per="1h", at=at, key=lambda who, _: who, ttl=TTL_SECONDS)
            return once(bill)(int(customer), remark)
        case ["claim-early"]:
            sleep((3 - datetime.now(UTC).timestamp()) % 4)  # The next slot then starts in a second.
            once = oneleader.Once(url, f"{name} early", per="4s", tolerance="2s", ttl=TTL_SECONDS)
            return blocks.enter_context(once).slot.isoformat()
        case ["leave"]:
            return blocks.close()
    raise ValueError(command)


with contextlib.ExitStack() as stack:
    for line in sys.stdin:
        print(json.dumps(execute(stack, *sys.argv[1:], line.split())), flush=True)
