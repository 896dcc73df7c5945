"""Carry out `confirm-restored` in the node."""

import asyncio
import contextlib
from collections.abc import Callable, Mapping

from oneleader.runtime.cluster.rejoin.rejoiner import FIRST_WARNING_SECONDS, RETRY_SECONDS, Rejoiner
from oneleader.runtime.node.api import Node, NodeFailedError
from oneleader.runtime.persistence.storage import StorageError

CATCH_UP_SECONDS = 3.0
"""How long a node that has rejoined by itself may take to receive an entry that an operator has seen elsewhere."""


class ConfirmationRefusedError(Exception):
    """The values are invalid or wrong, or the node needs none. It has not stored them."""


async def confirm_and_wait(
    node: Node, values: Mapping[str, object], report: Callable[[str], None], *, from_peers: bool
) -> str:
    """Let the node rejoin with `values`, and return the reply once that is on disk.

    Raises:
        ConfirmationRefusedError: The node has not stored the values.
        NodeFailedError: The node has stopped.
    """
    me, admission, rejoiner = node.settings.me, node.admission, node.rejoiner
    try:
        if admission is None or rejoiner is None or not admission.confirm_restored(values, from_peers=from_peers):
            raise ValueError(node.explain_failure() or f"{me} is not waiting for restored data, so nothing was changed")
        node.exchange.publish()
        if rejoiner.is_rejoining:
            await _wait_for_answers(node, rejoiner, report)
        elif rejoiner.restoration.codec is not None:
            parsed = rejoiner.restoration.parse(node.settings.addresses, values, from_peers=from_peers)
            await _wait_for_entry(node, rejoiner, parsed)
    except ValueError as problem:
        raise ConfirmationRefusedError(problem) from None
    with contextlib.suppress(StorageError):  # It becomes the replica's failure.
        await node.disk.flush()
    if node.replica.failure is not None:
        raise NodeFailedError(node.replica.failure)
    if (codec := rejoiner.restoration.codec) is None:
        return f"{me} has rejoined the cluster"
    return f"{me} has rejoined the cluster, and has the entry {codec.format(codec.read_state(node.replica.state))}"


async def _wait_for_answers(node: Node, rejoiner: Rejoiner, report: Callable[[str], None]) -> None:
    report_from, reported = node.loop.time() + FIRST_WARNING_SECONDS, ""
    restoration = rejoiner.restoration
    while node.replica.failure is None and not restoration.refusal and (status := rejoiner.describe()) is not None:
        if node.loop.time() >= report_from and status.reason != reported:
            report(reported := status.reason)
        await asyncio.sleep(RETRY_SECONDS)
    if restoration.refusal:
        remedy = "" if restoration.entryless else ". To take that entry, pass --from-peers"
        raise ValueError(f"{restoration.refusal}{'' if restoration.is_automatic else remedy}")


async def _wait_for_entry(node: Node, rejoiner: Rejoiner, values: Mapping[str, object]) -> None:
    deadline = node.loop.time() + CATCH_UP_SECONDS
    while True:
        try:
            return rejoiner.verify_restored(values, is_current=True)
        except ValueError:
            if node.loop.time() >= deadline:
                raise
        await asyncio.sleep(RETRY_SECONDS)
