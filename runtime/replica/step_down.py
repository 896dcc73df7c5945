"""Make a leader step down on request, using only steps that its spec allows.

The spec's own inputs are preferred: `transfer(to: ...)`, which names the successor, or `give_up()`. Failing that, the
process restarts as if it had crashed, which discards its volatile state, including its leadership. That requires a spec
whose faults include `restart` or `crash`.
"""

import asyncio
from collections.abc import Callable, Iterable
from typing import Any

from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.replica.replica import Replica

TRANSFER, GIVE_UP = "transfer", "give_up"
TRANSFER_RETRY_SECONDS = 0.002
"""Seconds between attempts at a leadership transfer that the spec does not allow yet."""


class CannotStepDownError(Exception):
    """The spec has no step with which a leader can step down in the requested way."""


def resign(replica: Replica, likely: Iterable[Name]) -> bool:
    """Step down, transferring leadership to the first peer in `likely` that the spec allows.

    Returns:
        True if the process was leader according to the protocol.

    Raises:
        CannotStepDownError: The spec has no step with which a leader can step down.
    """
    process = replica.process
    if not _is_leader(replica):
        return False
    hand_over(replica, likely)
    if _is_leader(replica) and GIVE_UP in process.inputs and not process.arguments.get(GIVE_UP):
        replica.ask(GIVE_UP)
    if _is_leader(replica):
        if not process.restarts:
            raise CannotStepDownError(
                f"a {process.kind} of {process.protocol} cannot step down: its spec has no `{TRANSFER}(to: "
                f"{process.kind})` or `{GIVE_UP}()` input, and no `restart` or `crash` fault"
            )
        replica.restart()
    return True


def hand_over(replica: Replica, likely: Iterable[Name]) -> Name | None:
    """Transfer leadership to the first peer in `likely` that the spec allows right now.

    Return that peer, or None if there is none or the spec does not support leadership transfer.
    """
    process = replica.process
    if not _is_leader(replica) or not can_choose_successor(process):
        return None
    peers = (peer for peer in likely if peer.kind == process.kind)
    return next((peer for peer in peers if replica.ask(TRANSFER, peer.number)), None)


async def hand_over_soon(replica: Replica, list_successors: Callable[[], list[Name]], seconds: float) -> Name | None:
    """Retry `hand_over` for up to `seconds`, or until there is no possible successor.

    A spec may allow only peers that have answered recently, and a leader may just have reset its list of those. The
    leader therefore sends its next heartbeat at once if the first attempt fails.
    """
    loop = asyncio.get_running_loop()
    deadline = loop.time() + seconds
    is_first_attempt = True
    while (successor := hand_over(replica, peers := list_successors())) is None:
        if not peers or not _is_leader(replica) or loop.time() > deadline:
            return None
        if is_first_attempt:
            replica.hasten_heartbeat()
            is_first_attempt = False
        await asyncio.sleep(TRANSFER_RETRY_SECONDS)
    return successor


def can_choose_successor(process: Process[Any, Any]) -> bool:
    """Return whether the spec lets a leader choose its successor."""
    return TRANSFER in process.inputs and process.arguments.get(TRANSFER) == ((process.kind,),)


def _is_leader(replica: Replica) -> bool:
    return replica.token is not None
